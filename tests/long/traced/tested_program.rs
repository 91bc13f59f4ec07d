//! Scenarios of external programs: each form of a command runs the program that it is given, saved failures
//! ask for it, and smaller scenarios can be passed by a correct program.

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, skip_without};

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
    workspace.run_verbose(words.split_whitespace())
}

#[test]
fn a_saved_run_keeps_its_clean_environment() {
    if skip_without(&[TRACING]) {
        return;
    }

    let saved =
        LINE.replace(r#""settle""#, r#""tested_program": { "bin": "sh", "clean_env": true }, "settle""#);
    let workspace = Workspace::with("saved.json", saved);
    workspace.write("node.sh", "test -n \"$INHERITED\" && exit 3; exit 4");
    let output =
        workspace.shell("INHERITED=1 \"$RUMORMILL\" run saved.json --verbose --bin sh --virtual -- node.sh");
    assert!(output.stderr.contains("exit status: 4"), "{output:?}");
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

    assert_eq!(
        run(&workspace, &format!("run {saved} --set protocol=null")).code,
        64,
        "null names no protocol"
    );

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
    let output = run(&workspace, &format!("shrink line.json --out small.json {LAZY}"));
    assert!(output.code == 0 && output.contains("operations      7 -> 1"), "{output:?}");
    let correct = run(&workspace, "run small.json --bin python3 --virtual -- node.py");
    assert!(correct.code == 0 && correct.contains("PASS"), "{correct:?}\n{}", workspace.read("small.json"));
}

#[test]
fn every_saved_scenario_has_its_program_as_data() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = workspace();
    let swept = run(&workspace, &format!("sweep line.json --seeds 0..1 {LAZY} it's;"));
    let saved = swept.row("saved");
    run(&workspace, &format!("shrink {saved} --budget 3runs --out small.json {LAZY} it's;"));
    workspace.write("checked.json", run(&workspace, &format!("check {saved}")).stdout);

    for file in [saved, "small.json", "checked.json"] {
        let mut scenario: Value = serde_json::from_str(&workspace.read(file)).unwrap();
        scenario["tested_program"].as_object_mut().unwrap().remove("variables");
        assert_eq!(
            scenario["tested_program"],
            json!({ "bin": "python3", "arguments": ["node.py", "lazy", "it's;"] })
        );
        assert!(!scenario["about"].to_string().contains("--bin"), "{scenario}");
    }
}

/// Returns `LINE` with a further key.
fn line_with(key: &str, value: Value) -> String {
    let mut scenario: Value = serde_json::from_str(LINE).unwrap();
    scenario[key] = value;
    scenario.to_string()
}

#[test]
fn a_file_starts_no_program_and_its_words_stay_words_in_a_shell() {
    let words = ["./node; touch started", "$(touch started)", "it's", "", "*"];
    let program = json!({ "bin": words[0], "sockets": true, "arguments": words[1..] });
    let workspace = Workspace::with("s.json", line_with("tested_program", program));
    let output = run(&workspace, "run s.json");
    assert_eq!(output.code, 64, "{output:?}");

    let (_, options) = output.stderr.lines().next().unwrap().split_once("; add ").unwrap();
    let echoed = workspace.shell(&format!("printf '%s|' {options}")).stdout;
    assert_eq!(echoed, format!("--bin|{}|--virtual|--sockets|--|{}|", words[0], words[1..].join("|")));
    assert!(!workspace.path("started").exists());
    assert_eq!(run(&workspace, "run s.json --set tested_program=null").code, 0);
}

#[test]
fn the_sentence_of_released_versions_becomes_data() {
    let unknown = json!({ "bin": "PROGRAM" });
    for (options, expected) in [
        ("--bin ./x.py --virtual", json!({ "bin": "./x.py" })),
        (
            r#"--bin 'a b' --virtual --sockets -- -v '' 'it'\''s' "$(printf 'caf\351 5%% \\ \047')""#,
            json!({ "bin": "a b", "sockets": true, "arguments": ["-v", "", "it's", "caf\u{10ffe9} 5% \\ '"] }),
        ),
        ("--bin ./x.py --virtual; echo text", unknown.clone()),
        ("--bin ./x.py --virtual -- $(echo text)", unknown.clone()),
        ("--bin 'x --virtual", unknown.clone()),
        ("--bin x --virtual --trace text", unknown),
    ] {
        let about = format!(
            "Mine. Saved from a run with the program x.py as the nodes. To repeat this run: run FILE {options}"
        );
        let workspace = Workspace::with("s.json", line_with("about", about.into()));
        let checked = run(&workspace, "check s.json").json();
        assert_eq!((&checked["about"], &checked["tested_program"]), (&json!("Mine."), &expected));

        let output = run(&workspace, "run s.json");
        assert!(output.code == 64 && !output.stderr.contains("text"), "{output:?}");
        assert!(expected["bin"] == "PROGRAM" || output.stderr.contains(options), "{output:?}");
    }
}

#[test]
fn a_program_needs_no_protocol() {
    let workspace = workspace();
    workspace.write("s.json", LINE.replace(r#""protocol": { "gossip": {} }, "#, ""));
    for command in ["run s.json", "check s.json", "run line.json --set protocol=null"] {
        let output = run(&workspace, command);
        assert!(output.code == 65 && output.stderr.contains("--bin PROGRAM --virtual"), "{output:?}");
        assert!(output.stderr.contains(r#"add "protocol": {"gossip":{}}"#), "{output:?}");
    }

    if skip_without(&["python3", TRACING]) {
        return;
    }

    for command in ["run", "replay", "view", "sweep --seeds 0..1 --out kept", "explore --deviations 0"] {
        let output = run(&workspace, &format!("{command} s.json --bin python3 --virtual -- node.py"));
        assert!(output.code == 0 && output.contains("python3"), "{command}: {output:?}");
    }

    assert_eq!(run(&workspace, "view kept").code, 0);
}
