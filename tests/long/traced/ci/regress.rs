//! `regress` passes only if every saved failure has been run, and passes.

use serde_json::{Value, json};
use support::{TRACING, Workspace, skip_without};

use super::{LOSSY, run};

/// Returns a workspace in which `kept/small.json` is a shrunk failure, and `kept/old/fixed.json` the same
/// with a repair.
fn with_saved_failures() -> Workspace {
    let workspace = Workspace::with("lossy.json", LOSSY);
    std::fs::create_dir_all(workspace.path("kept/old")).unwrap();
    let shrunk = run(&workspace, "shrink lossy-without-repair --out kept/small.json");
    assert!(shrunk.row("in CI").ends_with(" regress kept/small.json"), "{shrunk:?}");
    let mut fixed: Value = serde_json::from_str(&workspace.read("kept/small.json")).unwrap();
    fixed["protocol"] = json!({ "gossip": { "anti_entropy": "100ms" } });
    workspace.write("kept/old/fixed.json", fixed.to_string());
    workspace
}

#[test]
fn it_agrees_with_run_before_and_after_a_fix() {
    let workspace = with_saved_failures();
    let failure = run(&workspace, "run kept/small.json");
    assert_eq!((failure.code, workspace.shell(failure.row("in CI")).code), (1, 1));
    assert_eq!(run(&workspace, "run kept/old/fixed.json").code, 0);

    let fixed = run(&workspace, "regress kept/old");
    assert!(fixed.code == 0 && fixed.stdout.starts_with("PASS  1 of 1 saved failure passes"), "{fixed:?}");

    // Each file is run once, whatever leads to it.
    std::os::unix::fs::symlink("..", workspace.path("kept/old/cycle")).unwrap();
    workspace.write("kept/notes.txt", "");
    let [one, many] =
        [1, 4].map(|jobs| run(&workspace, &format!("regress kept ./kept/small.json --jobs {jobs}")));
    assert_eq!((one.code, &one.stdout), (1, &many.stdout));
    assert!(one.stdout.starts_with("FAIL  1 of 2 saved failures still fails · 1 passes"), "{one:?}");

    let json = run(&workspace, "regress kept/small.json kept --fail-fast --json").json();
    assert_eq!([&json["files"][0]["result"], &json["files"][1]["result"]], ["fail", "skipped"]);
}

#[test]
fn a_fix_that_answers_after_the_saved_crash_gets_more_time() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace =
        Workspace::with("client.py", include_str!("../../../../examples/servers/sqlite/client.py"));
    let scenario = json!({
        "name": "lost", "nodes": 1, "workload": { "g-set": { "rate": 5, "time_limit": "3ms" } }, "settle": "1s",
        "operations": [{ "at": "0s", "node": "n0", "request": { "type": "add", "element": 0 } }],
        "faults": [{ "at": "2ms", "for": "1ms", "fault": { "crash": ["n0"] } }],
    });
    workspace.write("lost.json", scenario.to_string());

    let run = |command: &str, setting: &str| {
        workspace.shell(&format!(
            "\"$RUMORMILL\" {command} lost.json --client 'python3 client.py' -- synchronous={setting}"
        ))
    };
    assert_eq!((run("regress", "OFF").code, run("run", "EXTRA").code), (1, 2));

    let fixed = run("regress --neighbours 8", "EXTRA");
    assert!(fixed.code == 0 && !fixed.contains("proves nothing"), "{fixed:?}");
}

#[test]
fn what_proves_nothing_does_not_pass() {
    let workspace = with_saved_failures();
    std::fs::create_dir(workspace.path("empty")).unwrap();
    workspace.write("cut.json", &LOSSY[..50]);
    workspace.write("idle.json", LOSSY.replace("\"rate\": 30", "\"rate\": 0"));

    let program = r#""tested_program": { "bin": "touch", "arguments": ["started"] }, "nodes""#;
    workspace.write("program.json", workspace.read("kept/old/fixed.json").replacen("\"nodes\"", program, 1));
    for (path, code, words) in [
        ("empty", 64, "has no saved failure"),
        ("missing", 64, "no such file"),
        ("cut.json", 65, "cut.json:1:"),
        ("idle.json", 2, "proves nothing"),
        ("program.json", 64, "add --bin touch --virtual -- started"),
    ] {
        let output = run(&workspace, &format!("regress kept/old {path}"));
        assert!(
            output.code == code && output.stdout.starts_with("UNKNOWN") && output.contains(words),
            "{output:?}"
        );
        assert_eq!(run(&workspace, &format!("regress {path} kept")).code, 1);
    }

    assert!(!workspace.path("started").exists());
}

#[test]
fn a_built_in_protocol_does_not_pass_in_place_of_a_program() {
    if support::skip_without(&["python3", support::TRACING]) {
        return;
    }

    let workspace = with_saved_failures();
    std::fs::copy(support::root().join("examples/forwards_once.py"), workspace.path("node.py")).unwrap();
    let mut written: Value = serde_json::from_str(&workspace.read("kept/old/fixed.json")).unwrap();
    written["expect"] = json!({});
    workspace.write("written.json", written.to_string());

    let regress =
        |path| run(&workspace, &format!("regress {path} --bin ./node.py --virtual --json --neighbours 0"));
    assert_eq!(regress("written.json").json()["files"][0]["protocol"], "node.py");
    assert_eq!(regress("kept/old").code, 64);
}

#[test]
fn a_missed_bound_still_fails() {
    let workspace = Workspace::new();
    let sweep = run(&workspace, "sweep quickstart --seeds 0..1 --set 'expect={\"msgs_per_value\":\"<1\"}'");
    let output = workspace.shell(sweep.row("in CI"));
    assert!(output.code == 1 && output.contains("msgs_per_value < 1"), "{output:?}");
}
