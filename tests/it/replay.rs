//! The command `replay` prints the events of a run, and compares them with a saved trace.

use expect_test::expect;
use rumormill_engine::sim::ENGINE;
use support::{CommandOutput, Workspace, choose_cases};

/// Two values spread along a line of three nodes, and a partition loses one of them.
const LINE: &str = r#"{
  "name": "line", "seed": 5, "nodes": 3, "topology": "line",
  "protocol": { "flood": { "retry": null } },
  "network": { "latency": { "constant": "10ms" } },
  "workload": { "broadcast": { "time_limit": "6s" } },
  "operations": [
    { "at": "1s", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 3 } },
    { "at": "5.01s", "client": 2, "node": "n2", "request": { "type": "broadcast", "message": 4 } }
  ],
  "faults": [{ "at": "500ms", "for": "1s", "fault": { "partition": [["n0..n1"], ["n2"]] } }],
  "settle": "1s",
  "expect": { "verdict": "fail" }
}
"#;

fn workspace() -> Workspace {
    Workspace::with("line.json", LINE)
}

/// Returns the output without the line with the path of the program.
fn without_replay_command(output: &CommandOutput) -> String {
    let lines: Vec<&str> = output.stdout.lines().filter(|line| !line.starts_with("replay ")).collect();
    lines.join("\n") + "\n"
}

#[test]
fn a_transcript_has_a_line_per_event_and_a_verdict() {
    let workspace = workspace();
    let output = workspace.run(["replay", "line.json"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    let events = workspace.run_verbose(["run", "line.json", "--trace", "t"]);
    let told = output.stdout.lines().take_while(|line| !line.is_empty()).count();
    assert_eq!(
        told,
        workspace.read("t").lines().count() - 2,
        "its first line and its last tell of the run: {output:?}"
    );

    assert_eq!(output.digest(), events.digest());
    assert_eq!(workspace.run(["replay", "line.json", "--set", "expect.verdict=pass"]).code, 1);
}

#[test]
fn events_can_be_limited_to_a_window_and_a_node() {
    let output =
        workspace().run(["replay", "line.json", "--from", "400ms", "--until", "1.02s", "--node", "n1"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    expect![[r#"
           0.500000s                fault_begins  fault 0, partition n0..n1 | n2
           1.010000s  n0 -> n1      deliver       tell [{message 3, hops 1}] (sent 1.000000s)
           1.010000s  n1            event         delivered value 3, hops 1
           1.020000s  n1 -> n2      drop          cut by fault 0: tell [{message 3, hops 2}] (sent 1.010000s)

        4 of 29 events

        FAIL (as expected)  n0 acknowledged value 3, but n2 never got it,
              after a partition for 1 s.
              line: flood under broadcast, 3 nodes, seed 5
              strict verdict fail (decisive); Maelstrom says pass,
              since it looks for a value only in the last read, not in the final read of
              every node
          - n0 acknowledged value 3, but n2 never got it
            value 3: c0 sent it to n0 at 1.000s; it reached 2 of 3 nodes, all but n2
              last message dropped: n1 to n2, sent at 1.010s: the link was cut by
                faults[0], a partition

        digest          2065688d86620be4
        engine          15
    "#]]
    .assert_eq(&without_replay_command(&output));
}

#[test]
fn an_invalid_window_exits_with_64_and_shows_the_valid_range() {
    let workspace = workspace();
    for (args, part) in [
        (&["--from", "5"][..], "is not a length of time; write a number and a unit"),
        (&["--from", "2s", "--until", "1s"], "--from 2.000s is after --until 1.000s"),
        (&["--node", "n3"], "there is no n3; the nodes are n0 to n2"),
        (&["--node", "3"], "there is no 3; the nodes are n0 to n2"),
        (
            &["--node", "n1", "--set", r#"absent=["n1"]"#],
            "there is no n1; the nodes are n0 to n2, without the absent ones",
        ),
        (&["--against", "t", "--node", "n1"], "cannot be used with"),
    ] {
        let output = workspace.run(["replay", "line.json"].iter().chain(args));
        assert!(
            output.code == 64 && output.stdout.is_empty() && output.stderr.contains(part),
            "{args:?}: {output:?}"
        );
    }
}

#[test]
fn an_expected_digest_is_compared() {
    let digest = format!(r#""verdict": "fail", "digest": "0123456789abcdef", "engine": {ENGINE}"#);
    let pinned = LINE.replace(r#""verdict": "fail""#, &digest);
    let workspace = Workspace::with("line.json", pinned);
    let output = workspace.run(["replay", "line.json"]);
    assert!(
        output.code == 1 && output.in_one_line().contains("expected the digest 0123456789abcdef, but it is"),
        "{output:?}"
    );

    assert_eq!(
        workspace.run(["replay", "line.json", "--seed", "5"]).code,
        0,
        "what is overridden is not compared"
    );
}

#[test]
fn a_saved_trace_is_compared_event_by_event() {
    let workspace = workspace();
    workspace.run_verbose(["run", "line.json", "--trace", "kept"]);
    let output = workspace.run(["replay", "line.json", "--against", "kept"]);
    assert!(output.code == 0 && output.stdout.starts_with("kept: every event the same\n"), "{output:?}");

    let failing = ["replay", "line.json", "--against", "kept", "--set", "expect.verdict=pass"];
    let output = workspace.run_verbose(failing);
    assert!(
        output.code == 0 && output.contains("\nFAIL  n0 acknowledged value 3,"),
        "the verdict is not what was asked: {output:?}"
    );

    let output =
        workspace.run(["replay", "line.json", "--against", "kept", "--set", "network.latency.constant=11ms"]);
    assert_eq!((output.code, output.stderr.as_str()), (1, ""), "{output:?}");
    let (told, _) = output.stdout.split_once("\n\n").unwrap();
    expect![[r#"
        kept: event 9 differs
                  {"at_ns": 1000000000, "kind": "invoke", "src": "c0", "dst": "n0", "operation": 0, "changes": true, "body": {"type": "broadcast", "message": 3}}
                  {"at_ns": 1000000000, "kind": "request", "src": "c0", "dst": "n0", "operation": 0}
                  {"at_ns": 1000000000, "kind": "event", "node": "n0", "body": {"type": "delivered", "value": 3, "hops": 0}}
                  {"at_ns": 1000000000, "kind": "ok", "src": "n0", "dst": "c0", "operation": 0, "body": {"type": "broadcast_ok"}}
          theirs: {"at_ns": 1010000000, "kind": "deliver", "src": "n0", "dst": "n1", "sent_ns": 1000000000, "body": {"type": "tell", "messages": [{"message": 3, "hops": 1}], "receipt": null}}
          ours:   {"at_ns": 1011000000, "kind": "deliver", "src": "n0", "dst": "n1", "sent_ns": 1000000000, "body": {"type": "tell", "messages": [{"message": 3, "hops": 1}], "receipt": null}}
                               ^"#]].assert_eq(told);

    let kept = workspace.read("kept");
    let lines: Vec<&str> = kept.lines().collect();
    workspace.write("short", lines[..lines.len() - 2].join("\n"));
    let output = workspace.run(["replay", "line.json", "--against", "short"]);
    assert!(output.code == 1 && output.contains("theirs: (nothing more)"), "{output:?}");
}

#[test]
fn a_trace_of_another_run_is_refused() {
    let workspace = workspace();
    workspace.run_verbose(["run", "line.json", "--trace", "kept"]);
    let kept = workspace.read("kept");
    let altered = |from: &str, to: &str| {
        assert!(kept.contains(from), "{kept}");
        kept.replacen(from, to, 1)
    };

    workspace.write("empty", "");
    for (name, text, code, part) in [
        (
            "other",
            altered(r#""scenario":"line""#, r#""scenario":"ring""#),
            64,
            "of the scenario ring, and this run of line",
        ),
        (
            "seed",
            altered(r#""seed":5"#, r#""seed":6"#),
            64,
            "the trace is of seed 6, and this run of 5; give --seed 6",
        ),
        ("nodes", altered(r#""nodes":3"#, r#""nodes":4"#), 64, "of a cluster of 4, and this run of 3"),
        (
            "protocol",
            altered(r#""protocol":"flood""#, r#""protocol":"gossip""#),
            64,
            "of the protocol gossip",
        ),
        (
            "format",
            altered(r#""trace":2"#, r#""trace":3"#),
            65,
            "the trace has format 3, but this program reads only formats 1 to 2",
        ),
        (
            "none",
            LINE.to_owned(),
            65,
            "this is not a trace; `rumormill run SCENARIO --trace FILE` writes one",
        ),
        ("empty", String::new(), 65, "this is not a trace"),
    ] {
        workspace.write(name, text);
        let output = workspace.run(["replay", "line.json", "--against", name]);
        assert!(
            output.code == code && output.stdout.is_empty() && output.stderr.contains(part),
            "{name}: {output:?}"
        );
        assert!(output.stderr.starts_with(&format!("error: {name}: ")), "{output:?}");
    }

    let output = workspace.run(["replay", "line.json", "--against", "nowhere"]);
    assert!(output.code == 74 && output.stderr.starts_with("error: nowhere: "), "{output:?}");
    let newer = altered(&format!(r#""engine":{ENGINE}"#), r#""engine":99"#);
    workspace.write("newer", newer);

    let args = ["replay", "line.json", "--against", "newer", "--set", "network.latency.constant=11ms"];
    let output = workspace.run_verbose(args);
    assert!(
        output.code == 1
            && output.contains(&format!("(theirs is from engine 99, ours from engine {ENGINE})")),
        "{output:?}"
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_option_without_effect_is_named() {
    let workspace = Workspace::new();
    let scenario = "quickstart --set nodes=13 --set workload.broadcast.rate=0.2";
    workspace.run_verbose(format!("run {scenario} --trace t.jsonl").split(' '));
    workspace.run(format!("sweep {scenario} --seeds 0..1 --out swept").split(' '));

    for (command, options) in choose_cases(
        3,
        [
            ("replay t.jsonl", "--bytes"),
            ("view t.jsonl", "--bytes --within=1s"),
            ("view t.jsonl --format csv", "--bytes --seed=3 --set=nodes=3 --within=1s"),
            ("view swept", "--bytes --seed=3 --set=nodes=3 --from=1s --until=2s --value=1"),
            (&format!("view {scenario}"), "--within=1s --value=99999"),
            (&format!("view {scenario} --format csv"), "--bytes"),
            ("check --schema", "--seed=3"),
            ("compare swept swept", "--set=nodes=3 --seeds=0..5 --loss=0.1"),
        ],
    ) {
        let plain = workspace.run_verbose(command.split(' '));
        let output = workspace.run_verbose(command.split(' ').chain(options.split(' ')));
        assert!(output.code == plain.code && output.stdout == plain.stdout, "{command}: {}", output.stderr);
        for option in options.split(' ').filter_map(|option| option.split('=').next()) {
            let note = format!("{option} is not used: ");
            assert!(
                output.stderr.contains(&note) && !plain.stderr.contains(&note),
                "{command}: {}",
                output.stderr
            );
        }
    }
}

#[test]
fn nodes_are_selected_and_shown_by_their_names() {
    let run = |command: &str| {
        let names = ["line.json", "--set", r#"names=["web","app","db"]"#];
        workspace().run(command.split(' ').chain(names))
    };
    let output = run("replay --node db");
    assert!(output.contains("app -> db") && !output.contains("web -> app"), "{output:?}");
    assert_eq!(output.stdout, run("replay --node n2").stdout);
    assert_eq!(run("view --format csv --node db").stdout, run("view --format csv --node n2").stdout);
    assert!(run("replay --node cache").stderr.contains("there is no cache; the nodes are web, app, db"));
}
