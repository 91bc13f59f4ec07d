//! The scenario behind "After many nodes have failed at once" in xtask/results/published-figures.md.
//! A test repeats it with fewer nodes.

use std::fmt::Write as _;

use crate::pages::seeded_runs::shuffled;

/// Returns a scenario in which random nodes fail permanently, `percent` of all.
/// From `wait` seconds after that on, random live nodes send 20 values over Plumtree and HyParView.
pub fn after_failures(nodes: u32, percent: u32, wait: u32, seed: u64) -> String {
    /// When the nodes fail, in seconds. Before that the overlay forms.
    const FAILURE: u32 = 20;
    let all = shuffled(nodes, seed);
    let (victims, live) = all.split_at((nodes * percent / 100) as usize);

    let mut operations = String::new();
    for (value, node) in (0_u32..20).zip(live.iter().cycle()) {
        let at = 1_000 * (FAILURE + wait) + 100 * value;
        let comma = if value == 0 { "" } else { ", " };
        _ = write!(
            operations,
            r#"{comma}{{ "at": "{at}ms", "node": "{node}", "request": {{ "type": "broadcast", "message": {value} }} }}"#
        );
    }

    format!(
        r#"{{ "name": "failures", "nodes": {nodes}, "protocol": {{ "plumtree": {{ "hyparview": {{}}, "anti_entropy": null }} }},
             "network": {{ "latency": {{ "uniform": {{ "min": "5ms", "max": "50ms" }} }} }}, "warmup": "{}s",
             "workload": {{ "broadcast": {{ "rate": 0, "time_limit": "2s" }} }}, "settle": "5s", "operations": [{operations}],
             "faults": [{{ "at": "{FAILURE}s", "for": "ever", "fault": {{ "crash": {victims:?} }} }}] }}"#,
        FAILURE + wait
    )
}
