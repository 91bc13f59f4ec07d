//! Programs that are killed and suspended like in Maelstrom, in real and in virtual time.

use serde_json::Value;
use support::{CommandOutput, Workspace, skip_without};

/// Sends each value to all peers, and answers whether it has a topology.
const NODE: &str = r#"
import json, sys
near, seen = False, []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answers = []
    if body["type"] == "init":
        me, others = body["node_id"], [node for node in body["node_ids"] if node != body["node_id"]]
    if body["type"] == "topology":
        near = True
    if body["type"] == "broadcast":
        seen.append(body["message"])
        answers = [(other, {"type": "tell", "value": body["message"]}) for other in others]
    if body["type"] == "tell":
        seen.append(body["value"])
        answers = [(message["src"], {"type": "told", "near": near})]
    if "msg_id" in body:
        answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        answers.append((message["src"], {**answer, "messages": seen} if body["type"] == "read" else answer))
    for dest, body in answers:
        print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
"#;

/// Runs two nodes, and n0 has this fault from 1 s to 2 s. Returns the lines of the trace.
fn run_with_trace(fault: &str, more: &[&str]) -> Option<Vec<Value>> {
    if skip_without(&["python3"]) {
        return None;
    }

    let workspace = Workspace::with("node.py", NODE);
    let faults = format!(r#"faults=[{{ "at": "1s", "for": "1s", "fault": {{ "{fault}": ["n0"] }} }}]"#);
    let test = ["test", "-w", "broadcast", "--node-count", "2", "--rate", "100", "--concurrency", "20n"];

    // Clients that wait for a node send no other requests.
    let rest =
        ["--timeout", "0.2", "--time-limit", "4", "--settle", "0", "--trace", "t.jsonl", "--set", &faults];
    let program = ["--bin", "python3", "--", "node.py"];
    let output: CommandOutput =
        workspace.run_verbose(test.into_iter().chain(rest).chain(more.iter().copied()).chain(program));
    if more.contains(&"--virtual") && skip_without(&[support::TRACING]) {
        return None;
    }

    assert!(!output.contains("ended"), "{output:?}");
    Some(workspace.read("t.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect())
}

/// Counts the messages from n1, and the requests, that were sent to n0 between two events of n0: those
/// delivered, and those dropped.
fn count_inputs(trace: &[Value], from: &str, to: &str) -> (usize, usize) {
    let instant = |kind: &str| {
        let is_it = |line: &&Value| line["kind"] == kind && line["node"] == "n0" && line["at_ns"] != 0;
        trace.iter().rev().find(is_it).and_then(|line| line["at_ns"].as_u64()).expect(kind)
    };
    let meanwhile = instant(from)..instant(to);
    let count = |kind: &str| {
        let is_it = |line: &&Value| line["kind"] == kind && line["dst"] == "n0" && line["src"] == "n1";
        let sent = trace.iter().filter(is_it).filter_map(|line| line["sent_ns"].as_u64());
        sent.filter(|sent| meanwhile.contains(sent)).count()
    };

    let is_sent_meanwhile = |request: &Value| {
        let mut invocations = trace.iter().filter(|line| line["kind"] == "invoke");
        let sent = invocations.find(|line| line["operation"] == request["operation"]).unwrap();
        meanwhile.contains(&sent["at_ns"].as_u64().unwrap())
    };

    let requests = |kind: &str| {
        let is_it = |line: &&Value| line["kind"] == kind && line["dst"] == "n0" && is_sent_meanwhile(line);
        trace.iter().filter(is_it).count()
    };
    (count("deliver") + requests("request"), count("drop") + requests("drop_request"))
}

/// Runs a fault that begins and ends with these events of n0, and asserts that n0 gets ten of the inputs that
/// were sent meanwhile. Returns the trace.
fn assert_ten_inputs(fault: &str, [from, to]: [&str; 2], more: &[&str]) -> Option<Vec<Value>> {
    // In real time, an input that was sent just before the fault may take one of the ten places, and the last
    // few may arrive after its end.
    let (expected, attempts) = if more.is_empty() { (7..=19, 3) } else { (10..=10, 1) };
    let mut counts = Vec::new();
    for _ in 0..attempts {
        let trace = run_with_trace(fault, more)?;
        let (delivered, dropped) = count_inputs(&trace, from, to);
        if expected.contains(&delivered) && dropped > 5 {
            return Some(trace);
        }
        counts.push((delivered, dropped));
    }

    panic!("{more:?}: delivered and dropped {counts:?}");
}

#[test]
fn a_killed_program_gets_ten_messages_or_requests_and_no_topology() {
    for more in [&[][..], &["--virtual"]] {
        let Some(trace) = assert_ten_inputs("kill", ["crash", "start"], more) else { continue };
        let told = |line: &&Value| {
            line["kind"] == "deliver" && line["body"]["type"] == "told" && line["src"] == "n0"
        };

        let mut knows: Vec<bool> =
            trace.iter().filter(told).map(|line| line["body"]["near"] == true).collect();
        knows.dedup();
        assert_eq!(knows, [true, false], "{more:?}: its new process is told no neighbours");
    }
}

#[test]
fn a_suspended_program_continues_with_ten_messages_or_requests() {
    for more in [&[][..], &["--virtual"]] {
        assert_ten_inputs("suspend", ["pause", "resume"], more);
    }
}

#[test]
fn a_wipe_of_a_node_that_is_down_is_recorded() {
    let faults = r#"faults=[{ "at": "100ms", "for": "300ms", "fault": { "kill": ["n0"] } },
                            { "at": "200ms", "for": "100ms", "fault": { "wipe": ["n0"] } }]"#;
    let test = "test -w echo --node-count 1 --time-limit 0.5 --timeout 2 --trace t.jsonl --set".split(' ');
    let workspace = Workspace::new();
    workspace.run(test.chain([faults, "--bin", super::rumormill(), "--", "serve", "echo"]));
    let trace = workspace.read("t.jsonl");
    let count = |kind: &str| trace.matches(&format!(r#""kind": "{kind}""#)).count();
    assert_eq!([count("crash"), count("wipe")], [1, 1], "{trace}");
}
