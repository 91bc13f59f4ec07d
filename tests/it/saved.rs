//! Files can be saved by editors, shells, spreadsheets and git without a change of the result.
//! Otherwise the error names the cause and its line.

use support::{CommandOutput, Workspace};

const SCENARIO: &str = r#"{
  "name": "saved", "nodes": 3, "seed": 7,
  "protocol": { "gossip": {} },
  "workload": { "broadcast": { "rate": 5.0, "time_limit": "1s" } },
  "settle": "1s"
}
"#;

/// Returns a text in all encodings and line endings that keep its meaning.
fn encodings(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let windows = text.replace('\n', "\r\n");
    let utf16 = |text: &str, unit: fn(u16) -> [u8; 2]| -> Vec<u8> {
        "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(unit).collect()
    };

    vec![
        ("with a byte-order mark", format!("\u{feff}{text}").into_bytes()),
        ("with Windows' ends of lines", windows.clone().into_bytes()),
        ("in UTF-16, as PowerShell writes it", utf16(&windows, u16::to_le_bytes)),
        ("in UTF-16, the other way round", utf16(text, u16::to_be_bytes)),
        ("with blank lines at its end", format!("{text}\n\r\n").into_bytes()),
        ("without an end of its last line", text.trim_end().as_bytes().to_vec()),
    ]
}

fn run(workspace: &Workspace, line: &str) -> CommandOutput {
    workspace.run_verbose(line.split(' '))
}

#[test]
fn a_scenario_does_not_depend_on_its_encoding() {
    let plain = run(&Workspace::with("s.json", SCENARIO), "run s.json");
    let edited = SCENARIO
        .replace("\"seed\": 7", "\"seed\": 7.0")
        .replace("\"settle\": \"1s\"\n", "\"settle\": \"1s\", // long enough\n  /* that is all */\n")
        .replace("{ \"gossip\": {} }", "{ “gossip”:\u{a0}{}, }");
    assert_ne!(edited, SCENARIO);

    for (how, bytes) in encodings(SCENARIO).into_iter().chain(encodings(&edited)) {
        let workspace = Workspace::with("s.json", bytes);
        let output = run(&workspace, "run s.json");
        assert_eq!((output.code, &output.stdout), (0, &plain.stdout), "{how}: {output:?}");
    }
}

#[test]
fn invalid_json_is_reported_with_line_and_advice() {
    for (text, expected) in [
        ("name: saved\nnodes: 3\n", "s.json:1:1: not JSON: this looks like YAML"),
        ("<!DOCTYPE html>\n<html>", "s.json:1:1: not JSON: this is a web page"),
        ("```json\n{}\n```", "s.json:1:1: not JSON: this is part of a Markdown page"),
        ("{\n  \"nodes\": NaN\n}", "s.json:2:12: not JSON: write a number"),
        ("", "s.json:1:1: not JSON: the file is empty"),
        ("{\n  name: \"x\"\n}", "s.json:2:3: not JSON: write keys in double quotes"),
        ("{\n  \"name\": 'x'\n}", "s.json:2:11: not JSON: write strings in double quotes"),
        ("{\n  \"name\": \"x\"\n  \"nodes\": 3\n}", "s.json:3:3: not JSON: a comma is missing before this"),
        ("{\n  \"name\": \"x\",\n", "not JSON: the text ends too early"),
        ("{", "not JSON: the text ends too early"),
        ("{ \"name\"", "not JSON: the text ends too early"),
    ] {
        let output = run(&Workspace::with("s.json", text), "run s.json");
        assert!(output.code == 65 && output.stderr.contains(expected), "{text}: {output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_trace_does_not_depend_on_its_encoding() {
    let workspace = Workspace::with("s.json", SCENARIO);
    run(&workspace, "run s.json --trace t.jsonl");
    let told = run(&workspace, "replay t.jsonl");
    let trace = workspace.read("t.jsonl");

    for (how, bytes) in encodings(&trace) {
        workspace.write("saved.jsonl", bytes);
        let output = run(&workspace, "replay saved.jsonl");
        assert_eq!((output.code, &output.stdout), (0, &told.stdout), "{how}: {output:?}");
        let output = run(&workspace, "replay s.json --against saved.jsonl");
        assert!(output.code == 0 && output.contains("every event the same"), "{how}: {output:?}");
        assert_eq!(run(&workspace, "view saved.jsonl --out v.html").code, 0, "{how}");
    }

    // After a full disk or a killed process.
    let half = trace.lines().count() / 2;
    let (at, _) = trace.match_indices('\n').nth(half).unwrap();
    workspace.write("cut.jsonl", &trace[..at + 30]);
    let output = run(&workspace, "replay cut.jsonl");
    let cut_off = format!("the trace is truncated in line {}", half + 2);
    assert!(
        output.code == 0 && output.contains(&format!("{half} events")) && output.contains(&cut_off),
        "{output:?}"
    );
}

#[test]
fn a_stored_sweep_does_not_depend_on_its_encoding() {
    let workspace = Workspace::with("s.json", SCENARIO);
    let whole = run(&workspace, "sweep s.json --seeds 0..4 --out kept");
    let files = ["manifest.json", "runs.jsonl"].map(|name| workspace.read(&format!("kept/{name}")));
    for (manifest, runs) in encodings(&files[0]).into_iter().zip(encodings(&files[1])) {
        workspace.write("kept/manifest.json", manifest.1);
        workspace.write("kept/runs.jsonl", runs.1);
        let output = run(&workspace, "sweep s.json --seeds 0..4 --out kept");
        assert_eq!((output.code, &output.stdout), (whole.code, &whole.stdout), "{}: {output:?}", runs.0);
        assert!(output.stderr.contains("all 4 runs are stored already"), "{output:?}");
    }

    // An interrupted sweep continues after its stored runs.
    let half: String = files[1].split_inclusive('\n').take(2).collect();
    for (how, runs) in encodings(&half).into_iter().filter(|(how, _)| !how.starts_with("without an end")) {
        _ = std::fs::remove_file(workspace.path("kept/runs.jsonl"));
        workspace.write("kept/runs.jsonl.part", runs);
        let output = run(&workspace, "sweep s.json --seeds 0..4 --out kept");
        let goes_on = output.stderr.contains("2 of 4 runs are stored; continuing");
        assert!(goes_on && output.stdout == whole.stdout, "{how}: {output:?}");
    }
}
