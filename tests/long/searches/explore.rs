//! `explore` tries the states of a program's disk, and says when no crash could come during a recovery.

use serde_json::json;
use support::{CommandOutput, TRACING, Workspace, root, skip_without};

fn explore(options: &str) -> CommandOutput {
    let add =
        |at, element| json!({ "at": at, "node": "n0", "request": { "type": "add", "element": element } });
    let scenario = json!({
        "name": "adds", "nodes": 1, "protocol": { "g-set": {} }, "workload": { "g-set": { "time_limit": "1s" } }, "settle": "1s",
        "operations": [add("100ms", 1), add("200ms", 2)],
    });
    Workspace::with("adds.json", scenario.to_string())
        .shell(&format!("$RUMORMILL explore adds.json --kinds crash {options}"))
}

#[test]
fn a_crash_keeps_a_truncation_but_not_the_new_content() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let program = root().join("tests/fixtures/regress/file_set.py");
    let explore = |bug: &str, count: u32| {
        let client = format!("'python3 -S -B \"{}\" {bug}'", program.display());
        explore(&format!("--deviations {count} --lasting 100ms --within 200ms..200.5ms --client {client}"))
    };
    let broken = explore("overwrites", 1);
    let right = explore("", 0);
    assert!(broken.code == 1 && broken.contains("single fault breaks"), "{broken:?}");
    assert!(right.code == 0 && right.contains("on the program's disk"), "{right:?}");
}

#[test]
fn it_says_if_no_node_recovers_in_time_for_a_second_crash() {
    for (options, is_left_out) in [("", true), ("--seeds 0..2", true), ("--lasting 50ms", false)] {
        let output = explore(&format!("--deviations 2 {options}"));
        assert_eq!(
            (output.code, output.contains("a crash during a recovery")),
            (0, is_left_out),
            "{output:?}"
        );
    }
}
