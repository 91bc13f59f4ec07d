//! Variants of the scenario for nodes in Rust, whose runs are so many that each can differ in what the user
//! has left open.
//!
//! Fewer nodes need fewer faults to lose a quorum. A longer latency lets elections overlap.

use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::script::scale;
use rumormill_search::plan::loads::Load;

use super::planner::{Planner, TimedScenario};
use crate::campaign::settings::{DEFAULT_NODE_COUNT, NodeKind};

/// The number of nodes of each variant. Three have the smallest majority that can lack a node.
const NODE_COUNTS: [u32; 3] = [3, 3, DEFAULT_NODE_COUNT];

/// The long latency, in units.
const LATENCY_UNITS: f64 = 0.02;

/// Returns the variants, which have their nemesis. There are none for programs.
pub(super) fn list_variants(planner: &Planner<'_>) -> Vec<TimedScenario> {
    // Bounds on figures, and what is listed at fixed times, need the usual settings.
    let given = &planner.given;
    let is_fixed = given.load.time_limit.is_none() && given.explain_fixed_length().is_some();
    if !matches!(given.nodes, NodeKind::Rust) || is_fixed || given.explain_bounds().is_some() {
        return Vec::new();
    }

    let mut variants = Vec::new();
    // Only nodes that must survive slow links get a latency near their timeouts.
    let has_long_latency = given.is_latency_open()
        && !["settle", "timeout"].iter().any(|key| given.replaces(key))
        && planner.basis.kinds.contains(&NemesisKind::Slow);
    let long_latency = has_long_latency.then(|| scale(planner.basis.unit, LATENCY_UNITS));
    let all_loads = Load { time_limit: planner.time_limit, rate: planner.rate }.list_variants();
    let loads = if given.load.rate.is_some() && given.load.time_limit.is_some() {
        &all_loads[..1]
    } else {
        &all_loads
    };

    for node_count in given.node_count.as_ref().map_or(&NODE_COUNTS[..], std::slice::from_ref) {
        for latency in std::iter::once(given.network.mean_latency).chain(long_latency.map(Some)) {
            for load in loads {
                let mut settings = given.clone();
                settings.node_count = Some(*node_count);
                settings.network.mean_latency = latency;
                let time_limit = given.load.time_limit.unwrap_or(load.time_limit);
                let rate = planner.choose_rate(load.rate);

                // The settings of a protocol may need more nodes, and a delay a longer run.
                variants.extend(planner.load_with_steps(settings, time_limit, rate).ok());
            }
        }
    }
    variants
}
