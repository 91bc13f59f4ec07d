//! Walks in hunts, what a scenario file leaves open, and the runs that keep a hunt from ending without a
//! reason.

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

fn hunt(scenario: &Value, options: &str) -> CommandOutput {
    Workspace::with("s.json", scenario.to_string()).shell(&format!("\"$RUMORMILL\" hunt s.json {options}"))
}

fn to_scenario(protocol: &str, workload: &Value) -> Value {
    json!({ "name": "s", "nodes": 3, "protocol": { protocol: {} }, "workload": workload })
}

#[test]
fn a_hunt_with_a_file_has_walks_and_does_not_depend_on_its_jobs() {
    let scenario = to_scenario("caspaxos", &json!({ "lin-kv": { "rate": 20.0, "time_limit": "5s" } }));
    let [one, three] =
        [1, 3].map(|jobs| hunt(&scenario, &format!("--seeds 0..20 --json --jobs {jobs}")).json());
    assert_eq!(one, three);
    assert_eq!(one["verdict"], "pass");
    assert!(one["reached"]["walks"].as_u64().unwrap() > 100, "{one}");
}

#[test]
fn a_file_fixes_only_the_keys_that_it_writes() {
    let open = hunt(&to_scenario("caspaxos", &json!({ "lin-kv": {} })), "--seeds 0..50 --json").json();
    assert_eq!(open["not_tried"], json!([]));
    assert!(open["reached"]["faults"]["long_outage"].as_u64().is_some(), "{open}");

    let mut fixed = to_scenario("caspaxos", &json!({ "lin-kv": { "time_limit": "5s" } }));
    fixed["nemesis"] = json!({ "kinds": ["pause"] });
    let result = hunt(&fixed, "--seeds 0..20 --json").json();
    assert_eq!(result["reached"]["faults"].as_object().unwrap().keys().collect::<Vec<_>>(), ["pause"]);
    assert_says(&hunt(&fixed, "--seeds 0..5"), 0, &["not tried", "partition, crash", "long-outage"]);
}

#[test]
fn walks_apply_to_clients_with_state_and_to_the_profile_of_maelstrom() {
    let mut maelstrom = to_scenario("gossip", &json!({ "broadcast": { "time_limit": "5s" } }));
    maelstrom["profile"] = json!("maelstrom");
    maelstrom["warmup"] = json!("1s");
    for scenario in [maelstrom, to_scenario("log", &json!({ "kafka": { "time_limit": "5s" } }))] {
        let result = hunt(&scenario, "--seeds 0..20 --json").json();
        assert!(result["verdict"] == "pass" && result["strategies"]["walks"].as_u64() > Some(2), "{result}");
    }
}

#[test]
fn a_calibration_without_a_verdict_is_made_longer() {
    // No request is drawn in the first seconds, or it is only a read.
    let scenario = to_scenario("caspaxos", &json!({ "lin-kv": { "rate": 0.4, "time_limit": "60s" } }));
    let result = hunt(&scenario, "--seeds 0..2 --json").json();
    assert!(result["calibration_runs"] == 0 && result["runs"] == 2, "{result}");
}

#[test]
fn a_program_that_uses_up_its_events_leaves_a_hunt_without_a_verdict() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::with("node.py", include_str!("../../fixtures/passes_requests.py"));
    let options = "-w echo --bin ./node.py --virtual --node-count 3 --nemesis partition --seeds 0..20";
    let output = workspace.shell(&format!("chmod +x node.py; \"$RUMORMILL\" hunt {options}"));
    assert_says(&output, 2, &["mostly sending `pass`", "--latency"]);
}
