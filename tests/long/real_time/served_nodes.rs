//! The built-in protocols and the example node, as processes in real time.

use support::skip_without;

use crate::commands::assert_test_passes;

const LOAD: &str = "--rate 20 --time-limit 6 --settle 3";
const FAULTS: &str = "--latency 10 --nemesis-interval 1 --nemesis";

fn assert_survives(faults: &str, protocol: &str, workload: &str) {
    assert_test_passes(&format!(
        "-w {workload} {LOAD} {FAULTS} {faults} --bin \"$RUMORMILL\" -- serve {protocol}"
    ));
}

macro_rules! protocols {
    ($($name:ident: $protocol:literal, $workload:literal;)*) => {$(
        mod $name {
            #[test]
            fn survives_partitions_and_pauses() {
                super::assert_survives("partition,pause", $protocol, $workload);
            }

            #[test]
            fn survives_wipes() {
                super::assert_survives("wipe", $protocol, $workload);
            }
        }
    )*};
}

protocols! {
    gossip: "gossip", "broadcast";
    flood: "flood", "broadcast";
    relay: "relay", "broadcast";
    echo: "echo", "echo";
    unique_ids: "unique-ids", "unique-ids";
    g_set: "g-set", "g-set";
    g_counter: "g-counter", "g-counter";
    pn_counter: "pn-counter", "pn-counter";
    kv_g_counter: "kv-g-counter", "g-counter";
    txn_list_append: "txn-list-append", "txn-list-append";
    log: "log", "kafka";
}

/// It gets no wipes, because a node that forgets its promises can vote twice.
#[test]
fn caspaxos_survives_partitions_and_pauses() {
    assert_survives("partition,pause", "caspaxos --memory", "lin-kv");
}

#[test]
fn flood_serves_25_nodes() {
    assert_test_passes(&format!(
        "-w broadcast {LOAD} --node-count 25 --latency 100 --bin \"$RUMORMILL\" -- serve flood"
    ));
}

#[test]
fn the_example_in_python_survives_partitions_and_pauses() {
    if !skip_without(&["python3"]) {
        assert_test_passes(&format!(
            "-w broadcast {LOAD} {FAULTS} partition,pause --bin $REPOSITORY/examples/broadcast.py"
        ));
    }
}
