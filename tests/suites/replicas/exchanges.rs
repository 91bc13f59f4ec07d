//! Exchanges of messages that never end stop their runs early, and long ones that end do not.

use rumormill::run::Summary;
use rumormill::workload::Verdict;
use serde_json::{Value as Json, json};

use super::map::{put, run_map};

fn run_with_latency(settings: Json, latency: &str) -> Summary {
    let operations = [put(100, "n0", 'a', 1), put(200, "n1", 'b', 2)];
    let keys =
        json!({ "operations": operations, "network": { "latency": latency }, "order_dependence": "ignore" });
    run_map(settings, keys)
}

#[test]
fn an_endless_exchange_fails_after_few_messages() {
    for (settings, latency, max_messages) in [
        (json!({ "reconciles_at": "timer" }), "0ms", 1_000),
        (json!({ "reconciles_at": "timer" }), "20ms", 5_000),
        (json!({ "reconciles_at": "update" }), "20ms", 1_000),
        (json!({ "reconciles_at": "update", "syncs": true }), "0ms", 15_000),
        (json!({ "reconciles_at": "timer", "syncs": true }), "20ms", 5_000),
        (json!({ "reconciles_at": "timer", "round_step": 1 }), "20ms", 10_000),
        (json!({ "reconciles_at": "update", "round_step": 1 }), "0ms", 15_000),
        (json!({ "reconciles_at": "start", "round_step": 1, "floods": true }), "20ms", 100_000),
    ] {
        let summary = run_with_latency(settings.clone(), latency);
        let problem = summary.problems.first().map_or("", |problem| &problem.text);
        assert!(problem.contains("answer each other without end"), "{settings} {latency}: {problem}");
        assert!(summary.counters.sent < max_messages, "{settings} {latency}: {:?}", summary.counters);
    }
}

#[test]
fn a_long_exchange_that_ends_passes() {
    for latency in ["0ms", "5ms"] {
        let settings = json!({ "reconciles_at": "update", "round_step": 1, "last_round": 1_000 });
        let summary = run_with_latency(settings, latency);
        assert_eq!((summary.verdict, summary.warnings), (Verdict::Pass, Vec::new()));
    }
}

#[test]
fn an_exchange_that_idle_nodes_have_too_passes() {
    let summary = run_with_latency(json!({ "reconciles_at": "start" }), "20ms");
    assert_eq!((summary.verdict, summary.warnings), (Verdict::Pass, Vec::new()));
}

#[test]
fn a_higher_limit_on_events_allows_any_exchange() {
    let keys = json!({ "max_events": 200_000_000, "operations": [put(100, "n0", 'a', 1)], "settle": "4s" });
    assert_eq!(run_map(json!({ "reconciles_at": "update" }), keys).verdict, Verdict::Pass);
}
