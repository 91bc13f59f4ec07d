//! The numbers of nodes and the latencies that the seeds of a search try.
//!
//! Jitter frees a retry that a steady network starves, so a random latency alone hides such bugs. Some bugs
//! need more than three nodes, and most others show sooner among three.

use rumormill_engine::base::rng::Key;
use rumormill_engine::base::rounded::format_span;
use rumormill_engine::base::text::format_count;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::network::Latency;

use crate::protocol::{Protocol, read_file};

/// One seed in so many has a steady latency in place of a random one.
const STEADY_PERIOD: u64 = 5;

/// One seed in so many has the larger number of nodes, if that is open.
const LARGER_PERIOD: u64 = 3;

/// The keys that name nodes, and so need their number.
const KEYS_WITH_NODES: [&str; 11] = [
    "nodes",
    "edges",
    "names",
    "absent",
    "regions",
    "groups",
    "faults",
    "operations",
    "deviations",
    "order",
    "network.links",
];

/// A scenario file that leaves the number of its nodes to the search.
pub struct OpenCluster {
    /// The file with the smallest cluster in which a majority outlasts the outages that it `tolerates`.
    pub document: Document,
    /// A number that is greater by two, unless the settings of the protocol rule it out.
    pub larger_count: Option<u32>,
}

impl OpenCluster {
    /// Returns `None` if the file has the number of its nodes, or needs it.
    pub fn find(protocol: &dyn Protocol, document: &Document) -> Option<OpenCluster> {
        if KEYS_WITH_NODES.iter().any(|key| document.root().find(key).is_some()) {
            return None;
        }

        let tolerated = document.get::<u16>("tolerates").and_then(Result::ok).unwrap_or(0).max(1);
        let count = 2 * u32::from(tolerated) + 1;
        let larger = read_file(protocol, &document.with_value("nodes", (count + 2).to_string()));
        // Roles name their nodes.
        let larger_count = larger.ok().filter(|file| file.scenario.names.is_empty()).map(|_| count + 2);
        Some(OpenCluster { document: document.with_value("nodes", count.to_string()), larger_count })
    }
}

/// Gives a scenario the latency and the number of nodes that its seed draws.
pub(super) fn vary(scenario: &mut Scenario, larger_count: Option<u32>) {
    let stream = &mut Key::new(scenario.seed, "variety").stream();
    if stream.below(STEADY_PERIOD) == 0 && may_be_steady(scenario) {
        scenario.network.latency = scenario.network.latency.to_steady();
    }
    if let Some(count) = larger_count
        && stream.below(LARGER_PERIOD) == 0
    {
        scenario.nodes = count;
    }
}

/// Returns whether a run may have a steady latency. Deviations and bounds hold only for the written one, and
/// the timers of TCP need their own.
fn may_be_steady(scenario: &Scenario) -> bool {
    scenario.nemesis.is_some()
        && scenario.deviations.is_empty()
        && scenario.expect.bounds.is_empty()
        && !scenario.traits.sends_packets
}

/// Names the numbers of nodes from which a search of this scenario draws, and its latency if that is fixed.
pub fn describe_clusters(scenario: &Scenario, larger_count: Option<u32>) -> String {
    let nodes = match larger_count {
        Some(count) => format!("{} or {count} nodes", scenario.nodes),
        None => format_count(scenario.nodes.into(), "node"),
    };
    let has_own_links = !scenario.network.links.is_empty()
        || scenario.network.pair_latency != Latency::ZERO
        || scenario.regions.is_some()
        || scenario.edges.is_some();
    match scenario.network.latency {
        _ if scenario.nodes == 1 || has_own_links => nodes,
        Latency::ZERO => format!("{nodes} without latency"),
        Latency::Constant(span) => format!("{nodes} with a constant latency of {}", format_span(span)),
        Latency::Uniform { .. } | Latency::Exponential { .. } | Latency::Lognormal { .. } => nodes,
    }
}
