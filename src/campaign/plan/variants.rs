//! Variants of the scenario for nodes in Rust, whose runs are so many that each can differ in what the user
//! has left open.
//!
//! Fewer nodes need fewer faults to lose a quorum. A longer latency lets elections overlap. With few
//! requests, a node acts on old data before new data hides the mistake, and with many, requests meet in the
//! same failover.

use rumormill_core::internal::script::scale;

use super::planner::{Planner, TimedScenario};
use crate::base::time::Span;
use crate::campaign::settings::{DEFAULT_NODE_COUNT, NodeKind};
use crate::sim::fault::NemesisKind;

/// The number of nodes of each variant. Three have the smallest majority that can lack a node.
const NODE_COUNTS: [u32; 3] = [3, 3, DEFAULT_NODE_COUNT];

/// The long latency, in units.
const LATENCY_UNITS: f64 = 0.02;

/// The factors of the rate, each with that of the length of a run.
const LOADS: [(f64, f64); 4] = [(0.125, 1.5), (0.125, 1.5), (0.5, 1.0), (4.0, 0.5)];

/// Returns the variants, which have their nemesis. There are none for programs.
pub(super) fn list_variants(planner: &Planner<'_>) -> Vec<TimedScenario> {
    if !matches!(planner.given.nodes, NodeKind::Rust) || planner.require_open_load().is_err() {
        return Vec::new();
    }
    let mut variants = Vec::new();
    for node_count in NODE_COUNTS {
        for latency in [None, Some(LATENCY_UNITS)] {
            for (rate_factor, length_factor) in LOADS {
                let mut settings = planner.given.clone();
                settings.node_count.get_or_insert(node_count);
                // Only nodes that must survive slow links get a latency near their timeouts.
                if planner.basis.kinds.contains(&NemesisKind::Slow) {
                    let drawn = latency.map(|units| scale(planner.basis.unit, units));
                    settings.network.mean_latency = settings.network.mean_latency.or(drawn);
                }
                let seconds = (planner.time_limit.as_secs_f64() * length_factor).ceil();
                let rate = planner.choose_rate(rate_factor * planner.rate);
                // The settings of a protocol may need more nodes, and a delay a longer run.
                variants
                    .extend(planner.load_with_steps(settings, Span::from_secs(seconds as u64), rate).ok());
            }
        }
    }
    variants
}
