//! Tests hold up when the timers of the nodes are not the usual ones.

use bugs::raft::Raft;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use rumormill::strategy::storms;
use rumormill::workload::Verdict;
use serde_json::{Value, json};

#[test]
fn a_property_test_measures_a_slow_raft_and_passes_it() {
    let mut scenario: Value = serde_json::from_str(include_str!("../../scenarios/raft.json")).unwrap();
    scenario["protocol"]["raft"] = json!({ "heartbeat": "1s", "election_timeout": ["5s", "10s"] });
    scenario["workload"]["lin-kv"] = json!({});
    scenario["nemesis"].as_object_mut().unwrap().remove("interval");

    let strategy = storms::<Raft>(&scenario.to_string()).with_walks();
    let mut runner = TestRunner::deterministic();
    for _ in 0..30 {
        let summary = strategy.new_tree(&mut runner).unwrap().current().run();
        assert_eq!(summary.verdict, Verdict::Pass);
        assert!(summary.storm_end.as_nanos() > 20_000_000_000, "a run must outlast several elections");
    }
}
