//! The diagram of a failure: which events it selects, and how the terminal and the page draw them.

use expect_test::expect;
use rumormill::Value;
use rumormill::run::{of, read};
use rumormill_diagram::sequence_diagram::SequenceDiagram;
use rumormill_protocols::flood::Flood;
use support::{BASIC_TRACING, Workspace, root, skip_without};

mod absences;
mod causes;
mod floods;
mod laws;
mod remarks;
mod replicas;
mod scripted;
mod states;
mod streams;
mod truth;

/// Returns the diagram of a run of `flood` on a line of nodes, in which n0 broadcasts 3.
fn flood(nodes: u32, retry: &str, fault: &str) -> String {
    let text = format!(
        r#"{{ "name": "tiny", "nodes": {nodes}, "topology": "line", "protocol": {{ "flood": {{ "retry": {retry} }} }},
          "network": {{ "latency": {{ "constant": "10ms" }} }}, "workload": {{ "broadcast": {{ "time_limit": "6s" }} }},
          "operations": [{{ "at": "1s", "client": 0, "node": "n0", "request": {{ "type": "broadcast", "message": 3 }} }}],
          "faults": [{fault}], "settle": "1s" }}"#
    );

    let scenario = read(of::<Flood>(), "tiny", &text).unwrap();
    let values = [Value::from(3)];
    let mut diagram = SequenceDiagram::new(&values);
    of::<Flood>().run(&scenario, None, Some(&mut diagram));

    // `expect!` removes the common indentation of all lines. A first line without indentation prevents that.
    format!(".\n{}", diagram.render(&scenario.members()))
}

#[test]
fn without_evidence_a_diagram_follows_a_value() {
    let fault = r#"{ "at": "500ms", "for": "1s", "fault": { "partition": [["n0..n1"], ["n2"]] } }"#;
    expect![[r#"
        .
                   n0     n1     n2
          0.500 s  │      │      │  n2 is cut off
          1.000 s  ●      │      │  broadcast 3 → ok
          1.010 s  ├─────▶│      │  tell [{message 3, hops 1}]
          1.020 s  │      ├─────╳│  tell [{message 3, hops 2}]  (dropped)
          1.500 s  │      │      │  the network heals
                   ┆      ┆      ┆  5.5 s without a message
          7.000 s  │      │      ●  read → lacks 3
                   ●      │      │  read → has 3
                   │      ●      │  read → has 3
    "#]]
    .assert_eq(&flood(3, "null", fault));
}

#[test]
fn retries_are_folded_and_a_crash_ends_a_lane() {
    let fault = r#"{ "at": "500ms", "for": "4s", "fault": { "crash": ["n2"] } }"#;
    expect![[r#"
        .
                   n0  n1  n2
          0.500 s  │   │   ┴  n2 crashes
          1.000 s  ●   │      broadcast 3 → ok
          1.010 s  ├──▶│      tell messages [{message 3, hops 1}], receipt {disk 4353769842675481,
                   │   │        numbers [2532024999437496]}
          1.020 s  │◀──┤      ack numbers [2532024999437496]
                   │   ├──╳   tell messages [{message 3, hops 2}], receipt {disk 6784146465268187,
                   │   │        numbers [3594173038505374]}  (dropped: n2 is down, x7, until 4.020 s)
                   ┆   ┆      3.48 s later
          4.500 s  │   │   ┬  n2 restarts
          4.520 s  │   ├──▶│  tell messages [{message 3, hops 2}], receipt {disk 6784146465268187,
                   │   │   │    numbers [3594173038505374]}
          4.530 s  │   │◀──┤  ack numbers [3594173038505374]
                   ┆   ┆   ┆  2.47 s without a message
          7.000 s  │   │   ●  read → has 3
                   ●   │   │  read → has 3
                   │   ●   │  read → has 3
    "#]]
    .assert_eq(&flood(3, r#""500ms""#, fault));
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_program_has_its_log_and_its_answers_on_the_lane_that_wrote_them() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let scenario = r#"{ "name": "stale", "nodes": 3, "protocol": { "caspaxos": {} }, "workload": { "lin-kv": { "time_limit": "4s" } },
      "operations": [{ "at": "1s", "node": "n1", "request": { "type": "write", "key": 0, "value": 7 } },
                     { "at": "3s", "node": "n2", "request": { "type": "read", "key": 0 } }],
      "faults": [{ "at": "0s", "for": "2s", "fault": { "partition": [["n2"], ["rest"]] } },
                 { "at": "3.5s", "for": "100ms", "fault": { "pause": ["n0"] } }] }"#;
    let workspace = Workspace::with("s.json", scenario);
    let node = root().join("tests/fixtures/late_copies.py");
    let output =
        workspace.run(["view", "s.json", "--svg", "s.svg", "--bin", node.to_str().unwrap(), "--virtual"]);
    let svg = workspace.read("s.svg");
    let all_rows: Vec<&str> = svg.lines().filter(|line| line.contains("data-at")).collect();

    // The rows of the proof follow those of the diagram.
    let rows = all_rows.split_inclusive(|row| row.contains("offending")).next().unwrap_or_default();
    let describe = |row: &&str| {
        let between = |start: &str, end: &str| row.split_once(start).unwrap().1.split_once(end).unwrap().0;
        format!(
            "{} {}: {}\n",
            between("class=\"", "\""),
            between("data-at=\"", "\""),
            between("<title>", "<")
        )
    };

    assert!(!rows.is_empty(), "{output:?}");
    expect![[r#"
        row 0: n2 is cut off
        row 1000000000: write key 0 = 7
        row 1000000000: forward request {id 3, src c0, dest n1, body {write key 0, value 7}}
        row 1000000000: write key 0 = 7 → ok
        row 1000000000: copy key 0, value 7  (dropped to n2)
        row 2000000000: the network heals
        row 3000000000: read key 0
        row 3000000000: reading the local copy
        row offending 3000000000: read key 0 → null  ✗
    "#]]
    .assert_eq(&rows.iter().map(describe).collect::<String>());

    workspace.run(["run", "s.json", "--trace", "s.jsonl", "--bin", node.to_str().unwrap(), "--virtual"]);
    let replay = workspace.run(["replay", "s.jsonl"]);
    assert!(
        replay.stdout.lines().any(|line| line.contains("n0 -> c0") && line.contains("write_ok")),
        "{replay:?}"
    );

    workspace.run(["view", "s.jsonl", "--svg", "trace.svg"]);
    let of_trace = workspace.read("trace.svg");
    assert_eq!(of_trace.lines().filter(|line| line.contains("data-at")).collect::<Vec<_>>(), all_rows);
}
