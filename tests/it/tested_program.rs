//! Scenarios of external programs: each form of a command runs the program that it is given, saved failures ask for it, and smaller scenarios can
//! be passed by a correct program.

use crate::program::{CommandOutput, TRACING, Workspace, skip_without};

/// A node that forwards each new value to all neighbours, or with the argument `lazy` only to the first one.
const NODE: &str = r#"
import json, sys
seen, near, me = [], [], None
def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
for line in sys.stdin:
    message = json.loads(line)
    source, body = message["src"], message["body"]
    kind = body["type"]
    if kind == "init":
        me = body["node_id"]
    elif kind == "topology":
        near = sorted(body["topology"][me])
    elif kind in ("broadcast", "tell") and body["message"] not in seen:
        seen.append(body["message"])
        for peer in near[:1] if "lazy" in sys.argv else near:
            send(peer, type="tell", message=body["message"])
    if kind == "read":
        send(source, type="read_ok", in_reply_to=body["msg_id"], messages=seen)
    elif kind != "tell":
        send(source, type=kind + "_ok", in_reply_to=body["msg_id"])
"#;

/// Four nodes in a line. Without losses, a correct node needs no repairs.
const LINE: &str = r#"{
  "name": "line", "nodes": 4, "protocol": { "gossip": {} }, "topology": "line", "network": { "latency": "5ms" },
  "workload": { "broadcast": { "rate": 4, "time_limit": "2s" } }, "settle": "1s"
}"#;

const LAZY: &str = "--bin python3 --virtual -- node.py lazy";

fn workspace() -> Workspace {
    let workspace = Workspace::with("line.json", LINE);
    workspace.write("node.py", NODE);
    workspace
}

fn run(workspace: &Workspace, words: &str) -> CommandOutput {
    workspace.run(words.split_whitespace())
}

#[test]
fn each_form_of_a_command_runs_the_given_program() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = workspace();
    let told = |output: &CommandOutput| output.stdout.contains("tell");
    for command in [
        "run line.json --trace -",
        "replay line.json",
        "replay line.json --from 0s --until 1s",
        "view line.json --format csv",
        "view line.json --format mermaid --until 1s",
        "view line.json --format perfetto",
    ] {
        let output = run(&workspace, &format!("{command} {LAZY}"));
        assert!(told(&output), "{command}: {output:?}");
    }
    for command in
        ["run line.json", "view line.json --format csv", "why line.json", "sweep line.json --seeds 0..2"]
    {
        let output = run(&workspace, &format!("{command} --bin false --virtual"));
        assert!(output.code == 1 && output.stderr.contains("false ended"), "{command}: {output:?}");
    }
}

#[test]
fn a_saved_failure_asks_for_its_program() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = workspace();
    let swept = run(&workspace, &format!("sweep line.json --seeds 0..2 --out kept {LAZY}"));
    assert!(swept.code == 1 && swept.row("replay").ends_with(LAZY), "{swept:?}");
    let saved = swept.row("saved");
    for command in ["run", "replay", "view --format csv", "why", "shrink", "explore", "sweep --seeds 0..2"] {
        let output = run(&workspace, &format!("{command} {saved}"));
        assert!(output.code == 64 && output.stderr.contains(LAZY), "{command}: {output:?}");
    }
    assert!(run(&workspace, &format!("run {saved} {LAZY}")).contains("seed 0"));
    assert_eq!(run(&workspace, &format!("check {saved}")).code, 0, "nothing is run");
    let built_in = run(&workspace, &format!("run {saved} --set protocol={{\"gossip\":{{}}}}"));
    assert!(built_in.code == 0 && built_in.contains("gossip under broadcast"), "{built_in:?}");
    // A merged sweep names the program, and does not run the built-in protocol.
    let merged = run(&workspace, "merge kept --out merged");
    assert!(
        merged.contains("line: python3 under broadcast") && merged.row("replay").ends_with(LAZY),
        "{merged:?}"
    );
    assert_eq!(merged.row("saved"), saved, "the same scenario");
}

#[test]
fn a_correct_program_passes_the_smaller_scenario() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = workspace();
    let output = run(&workspace, &format!("shrink line.json --budget 1h --out small.json {LAZY}"));
    assert!(output.code == 0 && output.contains("operations      7 -> 1"), "{output:?}");
    let correct = run(&workspace, "run small.json --bin python3 --virtual -- node.py");
    assert!(
        correct.contains("PASS (a failure was expected)"),
        "{correct:?}\n{}",
        workspace.read("small.json")
    );
}
