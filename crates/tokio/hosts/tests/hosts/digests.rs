//! Prints the digests that `just arm` compares between x86-64 and ARM.
//! They are not pinned, because those of hosts also depend on the versions of Rust and tokio.

use std::collections::BTreeSet;
use std::ops::Range;

use rumormill::protocol::gossip::Gossip;
use rumormill::run::{of, read};
use rumormill::scenario::Scenario;
use rumormill_hosts::probes::digest_runs;
use rumormill_hosts::{Fault, Sim, Test};

use crate::files::{Sync, add_tcp_store, add_udp_counter};
use crate::store::{Bug, add_store};
use crate::thread_races::{Moment, add_closure_store, add_log_thread};

const SEEDS: Range<u64> = 0..3;

fn print_runs(name: &str, runs: &[String]) {
    let distinct: BTreeSet<_> = runs.iter().collect();
    assert_eq!(distinct.len(), SEEDS.count(), "each seed of {name} has a run of its own");
    println!("\ndigests of {name}: {}", runs.join(", "));
}

fn print_test(name: &str, describe: fn(&mut Sim)) {
    print_runs(name, &digest_runs(Test::new(name, describe).start_date("2030-05-17"), SEEDS, 1));
}

#[test]
#[ignore = "only `just arm` reads its output"]
fn of_scenarios() {
    let protocol = of::<Gossip>();
    for name in ["crash-and-wipe", "lossy-without-repair", "one-way-cut", "partition-heals", "quickstart"] {
        let path = format!("{}/../../../scenarios/{name}.json", env!("CARGO_MANIFEST_DIR"));
        let scenario = read(protocol, &path, &std::fs::read_to_string(&path).unwrap()).unwrap();

        let summaries = SEEDS.map(|seed| protocol.run(&Scenario { seed, ..scenario.clone() }, None, None));
        let runs: Vec<_> = summaries.map(|run| format!("{} {}", run.verdict, run.digest)).collect();
        print_runs(&format!("{name}.json"), &runs);
    }
}

#[test]
#[ignore = "only `just arm` reads its output"]
fn of_hosts() {
    print_test("tcp", |sim| _ = add_store(sim, Bug::None));
    print_test("udp", |sim| add_udp_counter(sim, Sync::BeforeReply));
    print_test("files", |sim| add_tcp_store(sim, Sync::BeforeReply));
    print_test("threads", |sim| add_log_thread(sim, Moment::AfterSync, &[Fault::Kill, Fault::Crash]));
    print_test("closures", |sim| add_closure_store(sim, Moment::AfterSync));
}
