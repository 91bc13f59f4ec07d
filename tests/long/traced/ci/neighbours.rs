//! `regress` stays red after a change that only moves a bug, and says when a file tests nothing.
//!
//! `tests/fixtures/regress/measure.py` has more cases, whose failures it finds and shrinks first.

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, root, skip_without};

use super::run;

/// Returns a workspace whose `saved.json` has these keys, and one node unless they say otherwise.
fn with_saved(keys: &Value) -> Workspace {
    let mut scenario = json!({ "name": "saved", "nodes": 1, "settle": "1s" });
    scenario.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    Workspace::with("saved.json", scenario.to_string())
}

fn request(at: &str, request: &Value) -> Value {
    json!({ "at": at, "node": "n0", "request": request })
}

fn two_adds() -> Value {
    let add = |at, element| request(at, &json!({ "type": "add", "element": element }));
    json!([add("100ms", 1), add("200ms", 2)])
}

fn fixture(name: &str) -> String {
    format!("-S -B \"{}\"", root().join("tests/fixtures/regress").join(name).display())
}

/// Checks that only a neighbour of `saved.json` shows the bug of the changed program, and that the fixed
/// program passes.
fn assert_red_until_fixed(workspace: &Workspace, program: impl Fn(&str) -> String, bug: &str, change: &str) {
    let red = run(workspace, &format!("regress saved.json {}", program(&format!("{bug} {change}"))));
    assert!(red.code == 1 && red.contains("with other timing"), "{change}: {red:?}");
    assert_eq!(workspace.shell(red.row("rerun")).code, 1, "{change}: {red:?}");
    let fixed = run(workspace, &format!("regress saved.json --neighbours 16 {}", program(change)));
    assert!(fixed.code == 0 && fixed.row("tried").contains(" runs"), "{change}: {fixed:?}");
}

#[test]
fn a_crash_follows_the_sync_that_it_hit() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let program = |words: &str| format!("--client 'python3 {} {words}'", fixture("file_set.py"));
    let aimed = json!({ "aimed": { "fault": "kill", "nodes": ["n0"], "during": "sync", "down": "1ms" } });
    let deviation = json!({ "crash": { "node": "n0", "at": "201ms", "when": "after sync", "for": "1ms" } });
    for (key, entry, change) in [
        ("faults", json!({ "at": "200ms", "for": "1ms", "fault": aimed }), "syncs=1"),
        ("deviations", deviation, "start=0.3"),
    ] {
        let workload = json!({ "g-set": { "time_limit": "203ms" } });
        let workspace = with_saved(&json!({ "workload": workload, "operations": two_adds(), key: [entry] }));
        assert_red_until_fixed(&workspace, program, "empties", change);
    }
}

#[test]
fn a_partition_waits_for_a_slower_node() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = with_saved(&json!({
        "nodes": 2, "workload": { "broadcast": { "time_limit": "102ms" } },
        "operations": [request("100ms", &json!({ "type": "broadcast", "message": 1 }))],
        "faults": [{ "at": "99ms", "for": "3ms", "fault": { "partition": [["n0"], ["n1"]] } }],
    }));

    let program = |words: &str| format!("--bin python3 --virtual --disk -- {} {words}", fixture("node.py"));
    assert_red_until_fixed(&workspace, program, "sends-once", "slow=0.02");
}

fn read_json(workspace: &Workspace, path: &str) -> Value {
    serde_json::from_str(&workspace.read(path)).unwrap()
}

/// Returns `saved.json` as the shrinker writes it, without a change of its run.
fn save_again(workspace: &Workspace, program: &str) -> Value {
    let output = run(workspace, &format!("shrink saved.json --out again.json --budget 0s {program}"));
    assert_eq!(output.code, 0, "{output:?}");
    read_json(workspace, "again.json")
}

/// Checks that the first neighbour of a saved failure shows the bug, and that it needs the anchors for that.
fn assert_found_by_anchors(workspace: &Workspace, saved: &Value, program: &str) {
    let mut older = saved.clone();
    assert!(older.as_object_mut().unwrap().remove("anchors").is_some(), "{saved}");
    for (file, codes) in [(saved, &[1][..]), (&older, &[0, 2])] {
        workspace.write("copy.json", file.to_string());
        let output = run(workspace, &format!("regress copy.json --neighbours 1 {program}"));
        assert!(codes.contains(&output.code), "{file}: {output:?}");
    }
}

/// Returns a workspace in which a short partition begins while the only message of a broadcast is in flight.
fn with_cut_after_request() -> Workspace {
    with_saved(&json!({
        "nodes": 2, "protocol": { "gossip": { "anti_entropy": null } }, "network": { "latency": "2ms" },
        "workload": { "broadcast": { "time_limit": "200ms" } },
        "operations": [request("100ms", &json!({ "type": "broadcast", "message": 1 }))],
        "faults": [{ "at": "100.5ms", "for": "5ms", "fault": { "partition": [["n0"], ["n1"]] } }],
    }))
}

#[test]
fn a_fault_of_rust_nodes_follows_its_step() {
    let workspace = with_cut_after_request();
    let mut saved = save_again(&workspace, "");
    assert_eq!(saved["anchors"][0]["step"], "node has answered", "{saved}");

    saved["operations"][0]["at"] = json!("150ms");
    assert_found_by_anchors(&workspace, &saved, "");

    // An anchor that an edit has left without its node is ignored.
    saved["anchors"][0]["node"] = json!("n7");
    workspace.write("stale.json", saved.to_string());
    let stale = run(&workspace, "regress stale.json --neighbours 1");
    assert!(stale.code == 2 && stale.contains("none of its faults took effect"), "{stale:?}");

    saved["protocol"] = json!({ "gossip": { "anti_entropy": "100ms" } });
    saved["anchors"][0]["node"] = json!("n0");
    workspace.write("fixed.json", saved.to_string());
    let fixed = run(&workspace, "regress fixed.json --json").json();
    assert!(fixed["passed"] == 1 && fixed["files"][0]["neighbours"].as_u64() > Some(200), "{fixed}");
}

#[test]
fn a_fault_of_a_maelstrom_node_follows_its_step() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = with_cut_after_request();
    let program = format!("--bin python3 --virtual --disk -- {} sends-once", fixture("node.py"));
    let mut saved = save_again(&workspace, &program);
    saved["operations"][0]["at"] = json!("150ms");
    assert_found_by_anchors(&workspace, &saved, &program);
}

#[test]
fn a_fault_of_a_server_follows_its_step() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::new();
    let program = |words: &str| format!("--client 'python3 {} empties {words}'", fixture("file_set.py"));
    let load = "-w g-set --node-count 1 --time-limit 1 --settle 1 --rate 10";
    let hunt = run(&workspace, &format!("hunt {load} --nemesis kill --fail-fast --json {}", program("")));
    let saved = read_json(&workspace, hunt.json()["failures"][0]["file"].as_str().unwrap());
    assert_found_by_anchors(&workspace, &saved, &program("slow=0.003"));
}

#[test]
fn each_way_to_test_rust_nodes_saves_the_same_anchors() {
    let test = "test -w broadcast --protocol gossip --set protocol.gossip.anti_entropy=null --nemesis partition \
                --nemesis-interval 1 --time-limit 5 --rate 100";
    let [alone, logged, among_seeds] = ["--seed 0", "--seed 0 --logs logs", "--seeds 0..1"].map(|options| {
        let workspace = Workspace::new();
        let failure = run(&workspace, &format!("{test} {options}"));
        read_json(&workspace, failure.row("saved"))["anchors"].clone()
    });
    assert!(alone.is_array());
    assert_eq!([&logged, &among_seeds], [&alone; 2]);
}

#[test]
fn lost_messages_of_rust_nodes_are_found_again() {
    let workspace = Workspace::new();
    let found = run(&workspace, "explore two-losses --kinds lose");
    let mut saved: Value = serde_json::from_str(&workspace.read(found.row("saved"))).unwrap();
    saved["network"]["client_latency"] = json!("3ms");
    workspace.write("saved.json", saved.to_string());
    assert_eq!(run(&workspace, "regress saved.json --neighbours 0").code, 2);

    let [one, many] = [1, 4]
        .map(|jobs| run(&workspace, &format!("regress saved.json --json --junit red.xml --jobs {jobs}")));
    assert_eq!((one.code, &one.stdout), (1, &many.stdout));
    let file = &one.json()["files"][0];
    let rerun = file["replay"].as_str().unwrap();
    assert!(
        rerun.ends_with(file["saved"].as_str().unwrap()) && workspace.read("red.xml").contains(rerun),
        "{file}"
    );

    assert_eq!(workspace.shell(rerun).code, 1);

    saved["protocol"] = json!({ "gossip": { "anti_entropy": "100ms" } });
    workspace.write("saved.json", saved.to_string());
    assert_eq!(run(&workspace, "regress saved.json --junit green.xml").code, 0);
    assert!(workspace.read("green.xml").contains("runs with other timing"));
}

#[test]
fn a_file_whose_faults_test_nothing_has_no_verdict() {
    let regress = |fault: Value| -> CommandOutput {
        let echo = |at| request(at, &json!({ "type": "echo", "echo": "hello" }));
        let workspace = with_saved(&json!({
            "nodes": 2, "protocol": { "echo": {} }, "workload": { "echo": { "time_limit": "1s" } },
            "operations": [echo("100ms"), echo("900ms")], "faults": [fault],
        }));
        run(&workspace, "regress saved.json")
    };

    let no_effect = regress(json!({ "at": "0s", "fault": { "partition": [["n0"], ["n1"]] } }));
    assert!(no_effect.code == 2 && no_effect.contains("none of its faults took effect"), "{no_effect:?}");
    let no_answer = regress(json!({ "at": "500ms", "for": "ever", "fault": { "crash": ["n0", "n1"] } }));
    assert!(no_answer.code == 2 && no_answer.contains("no request was answered after"), "{no_answer:?}");
    assert_eq!(regress(json!({ "at": "500ms", "for": "1ms", "fault": { "crash": ["n0"] } })).code, 0);
}
