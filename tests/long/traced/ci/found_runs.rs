//! `regress` knows what the faults of a saved failure were like when it was found.

use serde_json::{Value, json};
use support::{TRACING, Workspace, assert_says, root, skip_without};

use super::run;

#[test]
fn more_retries_do_not_pass_a_shrunk_partition() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let scenario = json!({
        "name": "cut", "nodes": 2, "settle": "1s", "workload": { "broadcast": { "time_limit": "21s" } },
        "operations": [{ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
        "faults": [{ "at": "0s", "for": "20s", "fault": { "partition": [["n0"], ["n1"]] } }],
    });
    let workspace = Workspace::with("cut.json", scenario.to_string());
    let node = root().join("tests/fixtures/regress/node.py");
    let run_with = |command: &str, tries: u32| {
        run(
            &workspace,
            &format!(
                "{command} --bin python3 --virtual --disk --env TRIES={tries} -- -S -B \"{}\"",
                node.display()
            ),
        )
    };

    assert_says(&run_with("shrink cut.json --budget 8runs --out half.json", 3), 0, &[]);
    assert_says(&run_with("shrink half.json --budget 0s --out small.json", 3), 0, &[]);
    let small: Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    assert_eq!(small["found"], json!({ "lengths": ["20s"] }), "{small}");

    // The node tries five times a second. The first neighbour has the found length, and the second is longer.
    for (tries, neighbours, code) in [(80, 1, 1), (300, 1, 0), (300, 2, 1), (1_000_000, 2, 0)] {
        let output = run_with(&format!("regress small.json --neighbours {neighbours}"), tries);
        assert_eq!(output.code, code, "{tries} tries: {output:?}");
    }
}

#[test]
fn a_fault_needs_no_effect_if_it_had_none_in_the_failing_run() {
    // The partition begins when the only message has been lost.
    let scenario = json!({
        "name": "idle", "nodes": 2, "protocol": { "gossip": { "anti_entropy": null } }, "network": { "loss": 1 },
        "settle": "1s", "workload": { "broadcast": { "time_limit": "1s" } },
        "operations": [{ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
        "faults": [{ "at": "500ms", "for": "1ms", "fault": { "partition": [["n0"], ["n1"]] } }],
    });

    let workspace = Workspace::with("idle.json", scenario.to_string());
    assert_says(&run(&workspace, "shrink idle.json --budget 0s --out small.json"), 0, &[]);

    let mut fixed: Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    fixed["network"]["loss"] = json!(0);
    let regress = |file: &Value| {
        workspace.write("fixed.json", file.to_string());
        run(&workspace, "regress fixed.json --neighbours 1")
    };
    assert_says(&regress(&fixed), 0, &[]);
    fixed.as_object_mut().unwrap().remove("found");
    assert_says(&regress(&fixed), 2, &["none of its faults took effect"]);
}
