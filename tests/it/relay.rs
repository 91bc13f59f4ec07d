//! Relay meets the goals for efficient broadcast: 25 nodes, rate 100, latency 100 ms, 20 s.
//!
//! `survive` and `convergence` test it in storms, like all protocols.

use rumormill::workload::{Metric, Verdict};
use rumormill_protocols::relay::Relay;
use support::{few_or_many, run_text};

/// Returns the mean number of messages per operation, and the greatest median and maximum of stable latency
/// in ms.
fn figures(profile: &str, period: u64, faults: &str) -> (f64, u64, u64) {
    let mut messages = 0.0;
    let mut median = 0;
    let mut most = 0;
    let seeds = few_or_many(8, 100);

    for seed in 0..seeds {
        let summary = run_text::<Relay>(&format!(
            r#"{{ "name": "goal", "seed": {seed}, "nodes": 25, "protocol": {{ "relay": {{ "period": "{period}ms" }} }},
                  "network": {{ "latency": {{ "constant": "100ms" }} }}, "profile": "{profile}", "faults": [{faults}],
                  "workload": {{ "broadcast": {{ "rate": 100, "time_limit": "20s", "workers": "rotating" }} }} }}"#
        ));
        assert_eq!(summary.verdict, Verdict::Pass, "{profile}, {period} ms, seed {seed}");

        let Some(Metric::Number(number)) = summary.metric("msgs_per_op") else {
            panic!("messages are counted")
        };

        messages += number;
        let millis = |name| match summary.metric(name) {
            Some(Metric::Span(span)) => span.as_millis(),
            _ => panic!("values were stable"),
        };
        median = median.max(millis("stable_latency_p50"));
        most = most.max(millis("stable_latency_max"));
    }

    (messages / seeds as f64, median, most)
}

#[test]
#[ignore = "slow without the optimiser"]
fn one_message_per_operation_is_enough_for_a_latency_of_600_ms() {
    for (profile, period, messages, median, most) in [
        ("maelstrom", 440, 1.0, 320, 590),
        ("maelstrom", 1_700, 0.34, 1_000, 1_900),
        ("ideal", 360, 1.1, 400, 600),
        ("ideal", 1_550, 0.36, 1_000, 1_900),
    ] {
        let found = figures(profile, period, "");
        assert!(
            found.0 <= messages && found.1 < median && found.2 < most,
            "{profile}, {period} ms: {found:?}"
        );
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_node_that_missed_its_flush_does_not_wait_for_the_next() {
    // Some nodes pause for 50 ms when they should flush, like a program during garbage collection.
    let hiccup = r#"{ "at": "8205ms", "for": "50ms", "fault": { "pause": ["n5..n9"] } }"#;
    let (messages, _, most) = figures("maelstrom", 1_640, hiccup);
    assert!(most < 1_900 && messages <= 0.35, "{most} ms, {messages}");
}
