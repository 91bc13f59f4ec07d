//! Programs whose UDP and TCP sockets are simulated.
//! `tests/fixtures/unchanged/try.sh` tests other runtimes than Python.

use support::{CommandOutput, ROOT, TRACING, WITHOUT_NETWORK, Workspace, skip_without};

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
    for (real, simulated) in real.stderr.lines().zip(simulated.lines()) {
        assert_eq!(real, simulated);
    }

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
fn split_data_arrives_complete_and_in_order() {
    let split =
        r#"--settle 60 --set 'faults=[{"at": "0s", "for": "ever", "fault": {"split": {"nodes": ["n0"]}}}]'"#;
    assert_case_prints("bulk", split, &["n0: True", "n1: True"]);
}

#[test]
fn a_reset_reaches_a_program_with_sockets() {
    let reset = r#"--set 'faults=[{"at": "0s", "fault": {"reset": {"nodes": ["n0"]}}}]'"#;
    assert_case_prints("first_read", reset, &["n0: ECONNRESET", "n1: ECONNRESET"]);
}

#[test]
fn a_slow_reader_gets_all_data_of_a_peer_that_has_closed() {
    assert_case_prints(
        "slow_reader",
        "--profile ideal --set network.duplicate=0.9 --settle 10",
        &["n0: True"],
    );
}

#[test]
fn a_restarted_node_resets_its_old_connections() {
    let crash = r#"--set 'faults=[{"at": "500ms", "for": "200ms", "fault": {"crash": ["n1"]}}]'"#;
    assert_case_prints("restart", crash, &["n0: ECONNRESET"]);
}

/// Runs a case of tests/fixtures/dead_peers.py under these faults.
/// Returns the sorted lines of all logs of n0, and the output.
fn watch_peer(case: &str, seconds: u32, faults: &str) -> Option<(Vec<String>, CommandOutput)> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }

    let workspace = Workspace::new();
    let output = workspace.shell(&format!(
        "{TEST} -w echo --node-count 2 --rate 0.01 --time-limit {seconds} --latency 10 --logs logs --log-net-send \
         --set 'faults=[{faults}]' --bin python3 -- \"{ROOT}/tests/fixtures/dead_peers.py\" {case}"
    ));

    let mut lines: Vec<_> = workspace.shell("cat logs/n0*.log").stdout.lines().map(str::to_owned).collect();
    lines.sort();
    Some((lines, output))
}

#[test]
fn connections_to_a_silent_peer_time_out_as_their_options_say() {
    let partition = r#"{"at": "1s", "fault": {"partition": [["n0"], ["n1"]]}}"#;
    let Some((lines, _)) = watch_peer("timeouts", 1_000, partition) else { return };
    let expected = [
        "connect: ETIMEDOUT at 129 s",
        "keepalive: ETIMEDOUT at 10 s",
        "retransmission: ETIMEDOUT at 927 s",
        "send timeout: EINPROGRESS at 4 s",
        "two SYN retries: ETIMEDOUT at 9 s",
        "user timeout: ETIMEDOUT at 5 s",
    ];

    assert_eq!(lines, expected);
}

#[test]
fn the_kernel_closes_and_refuses_connections_after_a_kill_or_an_exit() {
    let expected = [
        "connect: ECONNREFUSED at 2 s",
        "datagram: ECONNREFUSED at 2 s",
        "idle: b'' at 1 s",
        "unread: ECONNRESET at 1 s",
    ];
    for (case, faults) in
        [("readers", r#"{"at": "1s", "for": "5s", "fault": {"kill": ["n1"]}}"#), ("exits both", "")]
    {
        let Some((lines, _)) = watch_peer(case, 10, faults) else { return };
        assert_eq!(lines, expected);
    }
}

#[test]
fn the_close_of_a_killed_node_outlasts_a_partition_and_a_restart() {
    for downtime in ["9s", "200ms"] {
        let faults = format!(
            r#"{{"at": "900ms", "for": "1s", "fault": {{"partition": [["n0"], ["n1"]]}}}},
               {{"at": "1s", "for": "{downtime}", "fault": {{"kill": ["n1"]}}}}"#
        );
        let Some((lines, _)) = watch_peer("readers", 10, &faults) else { return };
        assert!(lines.contains(&"idle: b'' at 2 s".to_owned()), "{lines:?}");
    }
}

#[test]
fn a_crash_is_silent_until_a_probe_reaches_the_restarted_node() {
    let crash = r#"{"at": "1s", "for": "4s", "fault": {"crash": ["n1"]}}"#;
    let Some((lines, _)) = watch_peer("readers", 10, crash) else { return };
    assert_eq!(lines, ["connect: True at 8 s", "idle: ECONNRESET at 6 s"]);
}

#[test]
fn keepalive_keeps_a_connection_to_a_live_peer_with_one_probe_for_each_period() {
    let Some((lines, output)) = watch_peer("readers", 100, "") else { return };
    assert_eq!(lines, ["connect: True at 2 s", "datagram: ECONNREFUSED at 2 s"]);
    assert!((24..=28).contains(&output.stderr.matches("tcp_keepalive").count()), "{output:?}");
}

#[test]
fn nodes_that_dial_each_other_from_their_listening_ports_get_one_connection() {
    let Some((lines, _)) = watch_peer("fixed_port both", 3, "") else { return };
    assert_eq!(lines, ["fixed port: 1 at 1 s"]);
}

#[test]
fn a_restarted_node_can_dial_from_the_port_of_its_half_open_connection() {
    for kind in ["crash", "kill"] {
        let fault = format!(r#"{{"at": "2s", "for": "1s", "fault": {{"{kind}": ["n0"]}}}}"#);
        let Some((lines, _)) = watch_peer("fixed_port", 6, &fault) else { return };
        assert_eq!(lines, ["fixed port: 1 at 1 s", "fixed port: 1 at 4 s"]);
    }
}

#[test]
fn a_connection_that_both_sides_write_to_and_close_ends() {
    let Some((_, output)) = watch_peer("both_close both", 30, "") else { return };
    assert_eq!(output.stderr.matches(r#""text":"last words""#).count(), 2, "{output:?}");
    assert!(
        output.stderr.contains("tcp_reset") && output.stderr.matches("packet_header").count() < 15,
        "{output:?}"
    );
}

#[test]
fn datagrams_to_groups_reach_servers_and_clients_over_their_links() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let program = format!("python3 -S {ROOT}/tests/fixtures/group_node.py");
    let output = Workspace::new().shell(&format!(
        r#""$RUMORMILL" test -w command --node-count 3 --time-limit 8 --log-stderr --server '{program}' --ready 'sleep 2' \
           --client '{program} client' --set 'faults=[{{"at": "0s", "for": "8s", "fault": {{"partition": [["n0", "n2"], ["n1"]]}}}}]'"#
    ));

    let expected = [
        // The servers boot before the partition.
        ("n1 got n0 > 239.1.2.3 early", true),
        ("n0 got n2 > 239.1.2.3 early", true),
        ("n2 got n0 > 10.255.255.255 early", true),
        ("n2 got n0 > 255.255.255.255 early", true),
        ("n0 got n2 > 239.1.2.3 late", true),
        ("n1 got n2 > 239.1.2.3 late", false),
        ("client got n1 > 239.1.2.3", true),
        ("n1 got client > 239.1.2.3", true),
        // n2 is no member, and only n0 has IP_MULTICAST_LOOP.
        ("n2 got n0 > 239.1.2.3", false),
        ("n0 got n0 > 239.1.2.3", true),
        ("n1 got n1 > 239.1.2.3", false),
    ];

    // The last `ready` runs after the partition has ended.
    let is_in_partition =
        |line: &&str| line.split_once('.').is_some_and(|(seconds, _)| seconds.parse().unwrap_or(0) < 8);
    let log: String = output.stderr.lines().filter(is_in_partition).collect();
    for (line, is_logged) in expected {
        assert_eq!(log.contains(line), is_logged, "{line}: {output:?}");
    }
}

#[test]
fn a_node_has_the_loopback_interface_and_one_with_its_address() {
    assert_case_prints("interfaces", "", &["n1: (['lo 127.0.0.1', 'eth0 10.0.1.1'], ['lo', 'eth0'])"]);
}

#[test]
fn only_a_failing_run_names_the_options_that_are_not_simulated() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let [passing, failing] = ["", "exit"].map(|argument| {
        Workspace::new().shell(&format!(
            "COLUMNS=200 \"$RUMORMILL\" test --virtual --sockets -w echo --node-count 1 --time-limit 2 \
             --bin python3 -- \"{ROOT}/tests/fixtures/socket_cases.py\" gaps {argument}"
        ))
    });

    assert!(passing.code == 0 && !passing.contains("simulate"), "{passing:?}");
    assert_eq!(
        failing.stdout.matches("does not simulate: TCP_CORK, TCP_THIN_LINEAR_TIMEOUTS, SO_RCVLOWAT").count(),
        1,
        "{failing:?}"
    );
}

#[test]
fn no_real_socket_can_be_opened() {
    assert_case_prints("escapes", "", &["n0: ['EPERM', 'EPERM', 'EPERM', 'ENOSYS', 'ENOSYS']"]);
}

#[test]
fn only_nodes_have_names_and_routes() {
    assert_case_prints("names", "", &["n0: ('n0', '10.0.1.1', 'n1', 'gaierror', 'ENETUNREACH')"]);
}

#[test]
fn a_query_from_the_port_of_the_name_server_gets_one_answer() {
    assert_case_prints("query_from_53", "", &["n0: 10.0.0.1"]);
}

#[test]
fn runs_are_the_same_in_a_namespace_without_interfaces() {
    let workspace = Workspace::new();
    if skip_without(&["python3", TRACING, WITHOUT_NETWORK]) {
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
         --shrink --bin python3 -- \"{ROOT}/tests/fixtures/udp_once.py\""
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
    let replica = run("");
    let primary = run("read-primary");
    assert!(
        replica.code == 1 && replica.contains("repeatable yes") && primary.code == 0,
        "{replica:?} {primary:?}"
    );
}
