//! Programs whose UDP and TCP sockets are simulated. `tests/fixtures/unchanged/try.sh` tests other runtimes than Python.

use crate::program::{CommandOutput, TRACING, Workspace, skip_without};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const TEST: &str = "\"$RUMORMILL\" test --verbose --virtual --sockets";
const STORM: &str = "-w broadcast --node-count 3 --time-limit 3 --rate 4 --latency 20 --nemesis partition --nemesis-interval 1";

/// Asserts that the nodes print these lines in a case of tests/fixtures/socket_cases.py.
#[track_caller]
fn assert_case_prints(case: &str, options: &str, lines: &[&str]) {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let output = Workspace::new().shell(&format!(
        "{TEST} -w echo --node-count 2 --rate 1 --time-limit 3 --latency 10 --log-stderr {options} \
         --bin python3 -- \"{ROOT}/tests/fixtures/socket_cases.py\" {case}"
    ));
    assert!(output.code == 0 && lines.iter().all(|line| output.stderr.contains(line)), "{output:?}");
}

#[test]
fn calls_give_the_results_of_real_sockets() {
    if skip_without(&["cc", TRACING]) {
        return;
    }
    let workspace = Workspace::new();
    let real =
        workspace.shell(&format!("cc -w \"{ROOT}/tests/fixtures/socket_calls.c\" && ./a.out < /dev/null"));
    assert!(real.code == 0 && real.stderr.lines().count() > 50, "{real:?}");
    workspace.shell(&format!("{TEST} -w echo --node-count 1 --time-limit 1 --logs logs --bin ./a.out"));
    let simulated = workspace.read("logs/n0.log");
    real.stderr.lines().zip(simulated.lines()).for_each(|(real, simulated)| assert_eq!(real, simulated));
    assert_eq!(real.stderr, simulated);
}

#[test]
fn a_thousand_datagrams_wait_for_the_first_read() {
    assert_case_prints("datagrams", "", &["n1: 1000000"]);
}

#[test]
fn datagrams_beyond_64_mebibytes_do_not_wait() {
    assert_case_prints("unread", "", &["n0: 1118"]);
}

#[test]
fn a_flood_of_datagrams_stops_at_the_limit_on_bytes_in_flight() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let output = Workspace::new().shell(&format!(
        "{TEST} -w echo --node-count 2 --time-limit 2 --bin python3 -- \"{ROOT}/tests/fixtures/socket_cases.py\" flood"
    ));
    assert!(output.code == 1 && output.contains("sent more than 256 MiB through its sockets"), "{output:?}");
}

#[test]
fn ten_mebibytes_arrive_each_way_despite_loss_duplicates_and_reordering() {
    let network =
        "--profile ideal --loss 0.03 --latency-dist exponential --set network.duplicate=0.03 --settle 60";
    assert_case_prints("bulk", network, &["n0: True", "n1: True"]);
}

#[test]
fn a_restarted_node_resets_its_old_connections() {
    let kill = r#"--set 'faults=[{"at": "500ms", "for": "200ms", "fault": {"kill": ["n1"]}}]'"#;
    assert_case_prints("restart", kill, &["n0: ECONNRESET"]);
}

#[test]
fn no_real_socket_can_be_opened() {
    assert_case_prints("escapes", "", &["n0: ['EAFNOSUPPORT', 'EPERM', 'EPERM', 'ENOSYS', 'ENOSYS']"]);
}

#[test]
fn only_nodes_have_names_and_routes() {
    assert_case_prints("names", "", &["n0: ('n0', '10.0.1.1', 'gaierror', 'ENETUNREACH')"]);
}

#[test]
fn runs_are_the_same_in_a_namespace_without_interfaces() {
    let workspace = Workspace::new();
    let unshare = if workspace.shell("unshare -rn true").code == 0 { "unshare" } else { "user namespaces" };
    if skip_without(&["python3", TRACING, unshare]) {
        return;
    }
    for node in ["udp.py", "web.py"] {
        let test = format!("{TEST} {STORM} --loss 0.1 --bin python3 -- \"{ROOT}/examples/sockets/{node}\"");
        let runs = ["", "unshare -rn"].map(|prefix| workspace.shell(&format!("{prefix} {test}")));
        assert!(runs.iter().all(|run| run.code == 0), "{runs:?}");
        assert_eq!(runs[0].digest(), runs[1].digest());
    }
}

#[test]
fn a_lost_datagram_is_shrunk_drawn_and_replayed() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::new();
    let output = workspace.shell(&format!(
        "{TEST} -w broadcast --node-count 2 --time-limit 2 --settle 0 --rate 2 --latency 20 --nemesis partition --nemesis-interval 1 \
         --shrink --budget 1h --bin python3 -- \"{ROOT}/tests/fixtures/udp_once.py\""
    ));
    let line = |output: &CommandOutput, word| {
        output.stdout.lines().rfind(|line| line.contains(word)).unwrap().to_owned()
    };
    assert!(
        line(&output, "operations").ends_with("-> 1") && line(&output, "faults").ends_with("-> 1"),
        "{output:?}"
    );
    let value = line(&output, "→ lacks").split_whitespace().nth_back(1).unwrap().to_owned();
    assert!(line(&output, "╳").contains(&format!("udp:7000 {value}")), "{output:?}");
    let replayed = workspace.shell_verbose(output.row("replay"));
    assert_eq!(line(&replayed, "digest"), line(&output, "digest"));
}

#[test]
fn replicas_of_redis_return_stale_values_and_the_primary_does_not() {
    if skip_without(&["python3", "redis-server", TRACING]) {
        return;
    }
    let test = format!(
        "{TEST} -w lin-kv --node-count 3 --time-limit 6 --settle 0 --rate 20 --latency 20 --nemesis partition --nemesis-interval 2"
    );
    let run = |reads| {
        Workspace::new()
            .shell(&format!("{test} --bin python3 -- \"{ROOT}/examples/sockets/redis_adapter.py\" {reads}"))
    };
    let (replica, primary) = (run(""), run("read-primary"));
    assert!(
        replica.code == 1 && replica.contains("repeatable yes") && primary.code == 0,
        "{replica:?} {primary:?}"
    );
}
