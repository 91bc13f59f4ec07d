//! The scenario behind "The φ accrual detector" in xtask/results/published-figures.md.
//! A test repeats it with fewer runs.

use rumormill::rng::Key;

/// Returns a scenario with two nodes, which send each other a heartbeat each second. The intervals between
/// the arrivals are nearly normally distributed, with a deviation of 200 ms. With `fails`, one node fails
/// after about a minute.
pub fn two_nodes(phi: u32, secs: u32, fails: bool, seed: u64) -> String {
    let failure = Key::new(seed, "failure").stream().below(1_000);
    let fault = if fails {
        format!(r#"{{ "at": "{}ms", "for": "ever", "fault": {{ "crash": ["n0"] }} }}"#, 60_000 + failure)
    } else {
        String::new()
    };

    format!(
        r#"{{ "name": "late", "nodes": 2, "protocol": {{ "heartbeat": {{ "period": "1s", "phi": {phi} }} }},
             "network": {{ "latency": {{ "lognormal": {{ "median": "700ms", "sigma": 0.2 }} }} }},
             "workload": {{ "membership": {{ "rate": 0, "time_limit": "{secs}s" }} }}, "settle": "1s", "faults": [{fault}] }}"#
    )
}
