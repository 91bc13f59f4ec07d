//! What the report of replicas shows, and when it is ready.

use rumormill::run::assert_fixed;
use rumormill::strategy::{Budget, storms};
use serde_json::json;
use support::{capture_notes, catch_message};

use super::map::{Map, put, to_scenario};
use super::test_failures::between;

#[test]
fn a_report_has_each_update_once_and_the_views_instead_of_saved_bytes() {
    let mut operations: Vec<_> =
        (0..40).zip('A'..).map(|(index, key)| put(10 * index, "n0", key, 7)).collect();
    operations.push(put(450, "n1", 'z', 1));
    let network = json!({ "latency": "20ms", "client_latency": "15ms" });
    let keys = json!({ "nodes": 2, "operations": operations, "network": network, "settle": "1s" });
    let scenario = to_scenario(json!({ "merge": { "stops_at_keys": 40 } }), keys);
    let message = catch_message(|| assert_fixed::<Map>(&scenario));

    let report = between(&message, "FAIL", "\n  events");
    assert_eq!(report.matches("update {key").count(), 41, "{report}");
    assert!(report.contains("⇒ view.B nothing → 7\n") && !report.contains("state "), "{report}");
    assert_eq!(report.matches(r#"  view    {"A":7,"B":7,"#).count(), 2, "{report}");
}

/// A run takes at least 70 ms, and complete shrinking needs more than 30 runs.
#[test]
fn a_budget_of_seconds_cuts_shrinking_short_and_the_failure_is_saved() {
    capture_notes(|| {
        let settings = json!({ "reconciles_at": "update", "sleep_micros": 500 });
        let scenario = to_scenario(settings, json!({ "network": {} }));
        let message = catch_message(|| storms::<Map>(&scenario).assert_pass_within(Budget::Seconds(1)));
        for part in ["answer each other without end", "shrinking was cut short", "  saved   "] {
            assert!(message.contains(part), "{message}");
        }
    });
}
