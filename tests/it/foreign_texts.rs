//! Names, texts and files that other programs and systems write.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};

use support::{BASIC_TRACING, CommandOutput, NON_UTF8_NAMES, Workspace, skip_without};

/// A right-to-left override: a terminal shows the text after it in reverse order.
const OVERRIDE: char = '\u{202e}';

/// A scenario that loses a value. `more` are further keys.
fn failing_scenario(more: &str) -> String {
    format!(
        r#"{{ "name": "abc{OVERRIDE}def", "about": "abc{OVERRIDE}def", "nodes": 3, "settle": "1s", "seed": 1,
              "protocol": {{ "gossip": {{ "fanout": 1, "anti_entropy": null }} }}, "network": {{ "latency": "10ms", "loss": 0.5 }},
              "workload": {{ "broadcast": {{ "rate": 5.0, "time_limit": "2s" }} }}{more} }}"#
    )
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_name_cannot_reorder_the_text_on_a_terminal_or_a_page() {
    let workspace = Workspace::with("s.json", failing_scenario(""));
    let region = format!(r#", "regions": {{ "nodes": {{ "eu{OVERRIDE}": ["n0", "n1"], "us": ["n2"] }} }}"#);
    workspace.write("regions.json", failing_scenario(&region));
    for command in [
        "run s.json --html run.html",
        "view s.json --svg run.svg",
        "run s.json --trace trace.jsonl",
        "run regions.json --bytes",
        "replay s.json",
        "replay trace.jsonl",
        "view s.json --format mermaid",
        "why s.json --html why.html",
        "explore s.json --deviations 1",
        "sweep s.json --seeds 0..3 --html sweep.html --out swept",
        "sweep regions.json --seeds 0..3 --vary network.loss=0.1,0.5",
        "shrink s.json --html shrink.html",
        "check s.json",
        "run s.json --seed 1 --set nodes=x",
    ] {
        let output = workspace.run(command.split(' '));
        assert!(
            !output.stdout.contains(OVERRIDE) && !output.stderr.contains(OVERRIDE),
            "{command}: {output:?}"
        );
    }

    assert!(workspace.run(["run", "s.json"]).contains("abc\\u{202e}def"));
    for page in ["run.html", "run.svg", "why.html", "sweep.html", "shrink.html"] {
        assert!(!workspace.read(page).contains(OVERRIDE), "{page}");
    }
}

#[test]
fn warnings_of_one_kind_are_one_line() {
    let fault =
        |at: u32| format!(r#"{{ "at": "{at}ms", "for": "1ms", "fault": {{ "partition": "halves" }} }}"#);
    let faults: Vec<String> = (0..300).map(fault).collect();
    let text = format!(
        r#"{{ "name": "s", "nodes": 3, "protocol": {{ "echo": {{}} }}, "workload": {{ "echo": {{ "time_limit": "1s" }} }}, "faults": [{}] }}"#,
        faults.join(",")
    );
    let output = Workspace::with("s.json", text).run(["run", "s.json"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(output.items("  warning ").len(), 1, "{}", output.stdout);
    assert!(output.contains("(and 299 more like this)"), "{}", output.stdout);
}

/// Runs the command that a report prints behind `rerun`.
fn replay(workspace: &Workspace, output: &CommandOutput) -> CommandOutput {
    workspace.shell(output.row("rerun"))
}

#[test]
fn non_utf8_file_names_are_accepted() {
    if skip_without(&[NON_UTF8_NAMES]) {
        return;
    }

    let workspace = Workspace::new();
    let name = |text: &[u8]| OsStr::from_bytes(text).to_owned();
    let [scenario, small] = [name(b"caf\xe9.json"), name(b"100% caf\xe9's.json")];
    std::fs::write(workspace.path("").join(&scenario), failing_scenario("")).unwrap();

    let run = |args: &[&OsStr]| workspace.run(args);
    let ran = run(&["run".as_ref(), &scenario]);
    assert!(ran.code == 1 && ran.stdout.contains("FAIL"), "{ran:?}");
    assert_eq!(replay(&workspace, &ran).stdout, ran.stdout);

    let shrunk = run(&["shrink".as_ref(), &scenario, "--out".as_ref(), &small]);
    assert!(shrunk.contains("100% caf\\xe9's.json"), "{shrunk:?}");
    let replayed = replay(&workspace, &shrunk);
    assert!(replayed.code == 1 && replayed.contains("value lost"), "{replayed:?}");

    let trace = OsString::from_vec(b"tr\xe4ce.jsonl".to_vec());
    assert_eq!(run(&["run".as_ref(), &scenario, "--trace".as_ref(), &trace]).code, 1);
    assert!(run(&["replay".as_ref(), &trace]).stdout.contains("broadcast"));
    let viewed = run(&["view".as_ref(), &trace, "--format".as_ref(), "csv".as_ref()]);
    assert!(viewed.stdout.contains("broadcast"), "{viewed:?}");
    assert_eq!(run(&["run".as_ref(), &scenario, "--check-determinism".as_ref()]).code, 1);

    let missing = run(&["run".as_ref(), &name(b"\xe9")]);
    assert!(missing.code == 64 && missing.stderr.contains("\\xe9: no such file"), "{missing:?}");
}

#[test]
fn a_missing_folder_for_temporary_files_is_named() {
    let workspace = Workspace::with("s.json", failing_scenario(""));
    let output = workspace.shell("TMPDIR=/no/such/folder $RUMORMILL run s.json --check-determinism");
    assert!(output.code == 74 && output.stderr.contains("set TMPDIR to a folder that exists"), "{output:?}");
}

/// Answers each request with an error of its own, and prints the same to stderr.
const REFUSES: &str = r#"
import sys, json
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": "init_ok"} if body["type"] == "init" else {"type": "error", "code": 1001, "text": "mine"}
    answer["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
#[ignore = "slow without the optimiser"]
fn a_trace_keeps_error_codes_of_the_node() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", REFUSES);
    let command =
        "test -w echo --node-count 1 --time-limit 1 --trace t.jsonl --virtual --bin python3 -- node.py";
    let output = workspace.run(command.split(' '));
    assert_eq!(output.code, 2, "{output:?}");
    assert!(workspace.read("t.jsonl").contains("1001"));
    assert!(workspace.run(["replay", "t.jsonl"]).stdout.contains("1001: mine"));
}

#[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#[test]
fn a_program_for_another_system_is_named() {
    if skip_without(&[BASIC_TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let loader = b"/lib64/ld-linux-x86-64.so.2";
    let mut program = std::fs::read("/bin/true").unwrap();
    let place = program.windows(loader.len()).position(|part| part == loader).unwrap();
    program[place + loader.len() - 1] = b'9';
    workspace.write("node", program);

    let output = workspace.shell("chmod +x node; $RUMORMILL test -w echo --bin ./node --virtual");
    assert!(output.code == 74 && output.stderr.contains("its loader is not installed"), "{output:?}");
}

#[test]
fn drawings_and_pages_have_only_characters_that_xml_allows() {
    let text = r"a\uffff\ufffe\u0000\u001b<x>&y;]]>";
    let operations = format!(
        r#", "operations": [{{ "at": "0s", "node": "n0", "request": {{ "type": "broadcast", "message": "{text}" }} }}],
           "regions": {{ "nodes": {{ "{text}": "n0", "b": "n1..n2" }} }}"#
    );
    let scenario = failing_scenario(&operations).replace(OVERRIDE, r"\uffff<x>").replace("0.5", "1");
    let workspace = Workspace::with("s.json", scenario);
    let vary = format!(r#"sweep s.json --seeds 0..2 --vary about="{text}","b""#);

    for command in [
        "view s.json --svg out",
        "view s.json --out out",
        "shrink s.json --html out",
        "why s.json --html out",
        &format!("{vary} --svg out"),
        &format!("{vary} --html out"),
    ] {
        let output = workspace.run(command.split(' '));
        assert!(workspace.path("out").exists(), "{command}: {output:?}");
        let file = workspace.read("out");
        for forbidden in ["\u{ffff}", "\u{fffe}", "\0", "\u{1b}", "<x>"] {
            assert!(!file.contains(forbidden), "{command}: {forbidden:?}");
        }

        assert!(!output.stdout.contains(['\0', '\u{1b}']), "{command}: {output:?}");
        std::fs::remove_file(workspace.path("out")).unwrap();
    }
}

#[test]
fn a_value_is_no_markup_in_an_exported_table() {
    let workspace = Workspace::with("s.json", failing_scenario(""));
    let vary = r#"about="=<b>*a*|[b](c)\n`d`","e""#;
    workspace.run([
        "sweep",
        "s.json",
        "--seeds",
        "0..1",
        "--vary",
        vary,
        "--export-markdown",
        "md",
        "--export-csv",
        "csv",
    ]);

    let markdown = workspace.read("md");
    let csv = workspace.read("csv");
    assert!(markdown.contains(r"| =\<b>\*a\*\|[b\](c)\\n\`d\` |"), "{markdown}");
    assert!(csv.contains("\n\"'=<b>"), "{csv}");
}
