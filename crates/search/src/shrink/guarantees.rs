//! What a scenario promises its nodes, such as ordered links or a topology without cycles.
//!
//! A correct node may rely on that. A candidate that promised less could fail with the same symptom for
//! another cause, and would still fail after the fix. This module compares scenarios, and runs none.
//!
//! `fifo` links stay in order, a tree stays a tree, and no link or disk gets slower. Other parts of the
//! shrinker keep `warmup`, `timeout` and `settle`, and each node to which another one sends, such as a fixed
//! primary. If a fix sends to a node that was removed, a test reruns the file with all its nodes, unless the
//! file has `edges` or still shows a wrong answer.
//!
//! If a run only misses a bound in `expect`, only faults are removed, because with another load or fewer
//! nodes even a correct node could miss that bound. The exception is an upper limit on a count, such as
//! `"duplicates": 0`, which less load makes easier to meet.

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::Span;
use rumormill_engine::base::topology::{Adjacency, Topology};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::network::{Latency, LinkOverride, NetworkConfig, Profile};

use super::request_count;

/// Returns whether a candidate with the same nodes promises all that the scenario does.
pub(super) fn keeps_guarantees(scenario: &Scenario, candidate: &Scenario) -> bool {
    candidate.network.order == scenario.network.order
        && is_no_slower(candidate.disk.sync, scenario.disk.sync)
        && keeps_better_links(scenario, candidate)
        && (!scenario.traits.has_steps || suits_hosts(candidate.network.latency))
        && keeps_shape(scenario, candidate)
        && (!has_serial_requests(scenario) || has_serial_requests(candidate))
}

/// Returns whether right hosts work with a latency. They may send in a loop, which only the latency slows
/// down, and their deadlines may rely on its mean.
fn suits_hosts(latency: Latency) -> bool {
    match latency {
        Latency::Constant(span) => (Span::from_millis(1)..=Span::from_millis(3)).contains(&span),
        Latency::Uniform { .. } | Latency::Exponential { .. } | Latency::Lognormal { .. } => true,
    }
}

/// Returns whether a latency stays within the upper bound of another one, if that has any.
fn is_no_slower(new: Latency, old: Latency) -> bool {
    find_maximum(new) <= find_maximum(old)
}

fn find_maximum(latency: Latency) -> Span {
    match latency {
        Latency::Constant(max) | Latency::Uniform { max, .. } => max,
        Latency::Exponential { .. } | Latency::Lognormal { .. } => Span::FOREVER,
    }
}

/// Returns whether no link gets worse by falling back from its own settings to those of the whole network.
fn keeps_better_links(scenario: &Scenario, candidate: &Scenario) -> bool {
    let network = &candidate.network;
    if network.links.is_empty() && scenario.network.links.iter().any(|link| is_better(link, network)) {
        return false;
    }

    if list_edge_latencies(candidate).next().is_none()
        && list_edge_latencies(scenario).any(|latency| !is_no_slower(network.latency, latency))
    {
        return false;
    }

    let is_perfect = network.latency == Latency::ZERO && network.loss == Chance::NEVER;
    if scenario.regions.is_some() && candidate.regions.is_none() && !is_perfect {
        return false;
    }

    network.bandwidth.is_none() || count_own_rates(candidate) == count_own_rates(scenario)
}

/// Returns whether some links are better in any way than the rest of the network.
fn is_better(link: &LinkOverride, network: &NetworkConfig) -> bool {
    link.loss.is_some_and(|loss| loss < network.loss)
        || link.duplicate.is_some_and(|duplicate| duplicate < network.duplicate)
        || link.latency.is_some_and(|latency| !is_no_slower(network.latency, latency))
}

fn list_edge_latencies(scenario: &Scenario) -> impl Iterator<Item = Latency> {
    scenario.edges.iter().flat_map(|edges| edges.latencies()).map(|(_, span)| Latency::Constant(span))
}

fn count_own_rates(scenario: &Scenario) -> usize {
    scenario.groups.iter().filter(|group| group.up.is_some()).count()
}

/// Returns whether a tree or a full mesh that the user has chosen is still one.
/// Both graphs are taken to be connected, so the number of links decides.
pub(super) fn keeps_shape(scenario: &Scenario, candidate: &Scenario) -> bool {
    use Topology::{Line, Tree, Tree2, Tree3, Tree4};
    if scenario.edges.is_none() && !matches!(scenario.topology, Line | Tree | Tree2 | Tree3 | Tree4) {
        return true;
    }

    let old = GraphSize::of(scenario);
    let new = GraphSize::of(candidate);
    (!old.is_tree() || new.is_tree()) && (!old.is_mesh() || new.is_mesh())
}

struct GraphSize {
    nodes: u64,
    links: u64,
}

impl GraphSize {
    fn of(scenario: &Scenario) -> GraphSize {
        let members = scenario.members();
        let nodes = u64::from(members.present_count());
        let adjacency =
            scenario.explicit_adjacency().unwrap_or_else(|| Adjacency::new(scenario.topology, &members));

        let mut ends = 0;
        for node in members.iter() {
            ends += match adjacency.neighbours_of(node) {
                Some(peers) => peers.iter().filter(|peer| members.contains(**peer)).count() as u64,
                None => nodes - 1,
            };
        }
        GraphSize { nodes, links: ends / 2 }
    }

    fn is_tree(&self) -> bool {
        self.links + 1 == self.nodes
    }

    fn is_mesh(&self) -> bool {
        2 * self.links == self.nodes * (self.nodes - 1)
    }
}

/// Returns whether the scenario rules out that two requests of the load overlap.
fn has_serial_requests(scenario: &Scenario) -> bool {
    request_count(scenario) <= 1
        || (scenario.profile == Profile::Maelstrom && scenario.concurrency == Some(1))
}
