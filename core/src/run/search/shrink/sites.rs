//! The settings of a scenario that the shrinker simplifies, such as latencies, durations and times.
//!
//! Each proposed value is smaller than the current one by some measure, so the search terminates. The settle
//! time and the client timeout are never shortened, because every scenario fails if they are short enough.

use super::costly_times::{is_worth_a_run, without_idle_time};
use super::flows::list_shorter_flows;
use super::lists::{targets_mut, without_references};
use super::times::{
    MILLISECOND, UNITS_MS, edit_settings, end_of, instants, load_start, min_gap, round_all, round_down,
    round_up, set_storm_end, start_times, storm_end, with_gaps,
};
use crate::base::id::{NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::time::{Span, Time};
use crate::scenario::groups::nodes_without_clients;
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::DiskConfig;
use crate::sim::bandwidth::Bandwidth;
use crate::sim::fault::{AimedFault, Fault, FaultKind};
use crate::sim::network::{Latency, NetworkConfig, Order, Profile};

/// A value, or a group of values, that can be simplified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    /// The network: loss, duplicates, latencies, link overrides and order.
    Network,
    /// The duration of syncs.
    Disk,
    /// The number of nodes, the edges, the regions and the clients. For a system, its drawn settings.
    ClusterShape,
    /// All idle gaps between the steps, shortened together.
    AllGaps,
    /// The idle gap with this index.
    Gap(usize),
    /// All times and durations, rounded together.
    AllTimes,
    /// The duration of the fault with this index.
    FaultDuration(usize),
    /// The nodes of the fault with this index.
    FaultTargets(usize),
    /// The start time of the fault with this index.
    FaultStart(usize),
    /// The time of the operation with this index, and the tail of its flow of HTTP requests.
    Operation(usize),
    /// The fault with this index, removed together with a change that may keep the timing of the failure.
    FaultRemoval(usize),
    /// The varied settings and the rare paths of a Rust node.
    Variation,
    /// The end of the storm.
    TimeLimit,
}

/// Maximum number of requests and faults whose times are simplified one by one.
/// That would not make a larger scenario readable.
const MAX_STEPS_TO_POLISH: usize = 24;

/// A gap, a fault or a latency is halved only if it is longer than this.
/// Each try takes a run, and gains little for a reader.
const SHORT_GAP: Span = Span::from_millis(100);

/// Number of other seeds, and of shorter gaps, with which the removal of a fault is tried.
/// Failures of Raft then keep a third fewer faults.
const REMOVAL_TRIES: u64 = 32;

impl Setting {
    pub(super) const FIRST: Setting = Setting::TimeLimit;
    /// The settings up to this one take few runs, and often follow from the removal of a single entry.
    pub(super) const LAST_OF_EVERY_ROUND: Setting = Setting::ClusterShape;

    /// Returns the next setting to simplify: first those that shorten all later runs, then global ones, each
    /// fault, and each operation.
    pub(super) fn next(self, scenario: &Scenario) -> Option<Setting> {
        let operation_count = scenario.operations.as_ref().map_or(0, Vec::len);
        let is_small = operation_count + scenario.faults.len() <= MAX_STEPS_TO_POLISH;

        // These many candidates would cost a program more time than all others.
        let has_removals = is_small && scenario.faults.len() > 1 && scenario.program.is_none();
        let removal = |i| (has_removals && i < scenario.faults.len()).then_some(Setting::FaultRemoval(i));
        let operation =
            |i| if is_small && i < operation_count { Some(Setting::Operation(i)) } else { removal(0) };
        let fault = |i| {
            if is_small && i < scenario.faults.len() { Some(Setting::FaultDuration(i)) } else { operation(0) }
        };

        let gap = |i| if i + 1 < instants(scenario).len() { Setting::Gap(i) } else { Setting::Network };
        Some(match self {
            Setting::TimeLimit => Setting::Variation,
            Setting::Variation => Setting::ClusterShape,
            Setting::ClusterShape => Setting::AllGaps,
            Setting::AllGaps => gap(0),
            Setting::Gap(i) => gap(i + 1),
            Setting::Network => Setting::Disk,
            Setting::Disk => Setting::AllTimes,
            Setting::AllTimes => fault(0)?,
            Setting::FaultDuration(i) => Setting::FaultTargets(i),
            Setting::FaultTargets(i) => Setting::FaultStart(i),
            Setting::FaultStart(i) => fault(i + 1)?,
            Setting::Operation(i) => operation(i + 1)?,
            Setting::FaultRemoval(i) => removal(i + 1)?,
        })
    }

    /// Returns one scenario for each simpler value of this setting that is worth a run, the simplest first.
    pub(super) fn candidates(self, scenario: &Scenario) -> Vec<Scenario> {
        let mut candidates = self.list_simpler(scenario);
        candidates.retain(|candidate| is_worth_a_run(scenario, candidate));
        candidates
    }

    fn list_simpler(self, scenario: &Scenario) -> Vec<Scenario> {
        let mut candidates = Vec::new();
        let start = load_start(scenario);
        let mut propose = |edit: &dyn Fn(&mut Scenario)| {
            let mut copy = scenario.clone();
            edit(&mut copy);
            candidates.push(copy);
        };

        match self {
            Setting::Network => {
                for network in shrink_network(&scenario.network) {
                    propose(&|copy| copy.network = network.clone());
                }
                if scenario.profile != Profile::Ideal {
                    propose(&|copy| copy.profile = Profile::Ideal);
                }
            }
            Setting::Variation => return crate::run::search::variation::list_simpler(scenario),
            Setting::Disk if scenario.disk.is_default() => {}
            Setting::Disk => {
                propose(&|copy| copy.disk.sync = DiskConfig::default().sync);
                for latency in shrink_latency(scenario.disk.sync) {
                    propose(&|copy| copy.disk.sync = latency);
                }
            }
            Setting::ClusterShape => match &scenario.system {
                None => return shrink_cluster_shape(scenario),
                Some(system) => {
                    if system.strict_disk {
                        propose(&|copy| copy.system.get_or_insert_default().strict_disk = false);
                    }
                    for (name, values) in &system.vary {
                        if let Some(first) =
                            values.first().filter(|first| system.settings.get(name) != Some(first))
                        {
                            propose(&|copy| {
                                _ = copy
                                    .system
                                    .get_or_insert_default()
                                    .settings
                                    .insert(name.clone(), first.clone())
                            });
                        }
                    }
                }
            },
            Setting::AllGaps => {
                let squeezed = |max: Span| {
                    with_gaps(scenario, |index, length| {
                        length.min(if max == MILLISECOND { min_gap(scenario, index) } else { max })
                    })
                };

                candidates.extend(without_idle_time(scenario));
                candidates
                    .extend([MILLISECOND, SHORT_GAP, Span::from_secs(1)].into_iter().filter_map(squeezed));
            }
            Setting::Gap(index) => return shrink_gap(scenario, index),
            Setting::AllTimes => {
                return UNITS_MS.iter().filter_map(|millis| round_all(scenario, *millis)).collect();
            }
            // An entry is gone if the scenario was cut at an earlier violation.
            Setting::FaultDuration(index)
            | Setting::FaultTargets(index)
            | Setting::FaultStart(index)
            | Setting::FaultRemoval(index)
                if index >= scenario.faults.len() => {}
            Setting::FaultRemoval(index) => return list_removals(scenario, index),
            Setting::FaultDuration(index) => {
                if let Some(duration) = scenario.faults[index].lasts.filter(|span| *span != Span::FOREVER) {
                    for shorter in shorter_spans(duration, MILLISECOND) {
                        propose(&|copy| copy.faults[index].lasts = Some(shorter));
                    }
                }
                if let FaultKind::Aimed(aimed) = &scenario.faults[index].fault {
                    if aimed.nth > 1 {
                        let first = FaultKind::Aimed(AimedFault { nth: 1, ..aimed.clone() });
                        propose(&|copy| copy.faults[index].fault = first.clone());
                    }
                    for down in shorter_spans(aimed.down, MILLISECOND) {
                        let shorter = FaultKind::Aimed(AimedFault { down, ..aimed.clone() });
                        propose(&|copy| copy.faults[index].fault = shorter.clone());
                    }
                }
            }
            Setting::FaultTargets(index) => {
                for kind in shrink_fault_targets(&scenario.faults[index].fault) {
                    propose(&|copy| copy.faults[index].fault = kind.clone());
                }
            }
            // An earlier start would add stalls.
            Setting::FaultStart(index) if matches!(scenario.faults[index].fault, FaultKind::Stall(_)) => {
                for fault in narrow_to_requests(scenario, &scenario.faults[index]) {
                    propose(&|copy| copy.faults[index] = fault.clone());
                }
            }
            Setting::FaultStart(index) => {
                if scenario.faults[index].at > start {
                    propose(&|copy| copy.faults[index].at = start);
                }
            }
            Setting::Operation(index) => {
                let operation = scenario.operations.iter().flatten().nth(index);
                for request in operation.into_iter().flat_map(|it| list_shorter_flows(&it.request)) {
                    propose(&|copy| copy.operations.get_or_insert_default()[index].request = request.clone());
                }

                if scenario
                    .operations
                    .iter()
                    .flatten()
                    .nth(index)
                    .is_some_and(|operation| operation.at > start)
                {
                    propose(&|copy| {
                        let operations = copy.operations.get_or_insert_default();
                        operations[index].at = start;
                        operations.sort_by_key(|operation| operation.at);
                    });
                }
            }
            Setting::TimeLimit => {
                for end in earlier_storm_ends(scenario) {
                    propose(&|copy| set_storm_end(copy, end));
                }
            }
        }
        candidates
    }
}

/// Returns simpler networks: with default values, without randomness, or with shorter latencies.
fn shrink_network(network: &NetworkConfig) -> Vec<NetworkConfig> {
    let mut candidates = Vec::new();
    let mut add = |candidate: NetworkConfig| candidates.extend((candidate != *network).then_some(candidate));
    add(NetworkConfig::default());
    add(NetworkConfig { loss: Chance::NEVER, ..network.clone() });
    add(NetworkConfig { duplicate: Chance::NEVER, ..network.clone() });
    add(NetworkConfig { links: Vec::new(), ..network.clone() });
    add(NetworkConfig { bandwidth: None, ..network.clone() });

    let unshared = network.bandwidth.clone().map(|limits| Bandwidth { share: false, ..limits });
    add(NetworkConfig { bandwidth: unshared, ..network.clone() });
    add(NetworkConfig { longest: None, ..network.clone() });
    add(NetworkConfig { order: Order::Any, ..network.clone() });
    add(NetworkConfig { client_latency: Latency::ZERO, ..network.clone() });
    for latency in shrink_latency(network.latency) {
        add(NetworkConfig { latency, ..network.clone() });
    }

    for pair_latency in shrink_latency(network.pair_latency) {
        add(NetworkConfig { pair_latency, ..network.clone() });
    }
    candidates
}

/// Returns simpler latencies: shorter constant ones, and a constant version of a random latency.
fn shrink_latency(latency: Latency) -> Vec<Latency> {
    let (typical, is_constant) = match latency {
        Latency::Constant(span) => (span, true),
        Latency::Uniform { max, .. } => (max, false),
        Latency::Exponential { mean } => (mean, false),
        Latency::Lognormal { median, .. } => (median, false),
    };
    let mut spans = shorter_spans(typical, Span::ZERO);
    spans.extend((!is_constant).then_some(typical));
    spans.into_iter().map(Latency::Constant).collect()
}

/// Returns copies of the scenario that each lack one feature of the cluster, such as its regions, its edges
/// or one of its groups.
fn shrink_cluster_shape(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    let last_id = scenario.members().iter().last().map_or(0, |node| node.0);
    if last_id + 1 < scenario.nodes {
        let absent = NodeSet::from_nodes(scenario.absent.iter().filter(|node| node.0 <= last_id));
        // Faults and links may name the absent nodes that are cut off here, so these references must go too.
        let removed = NodeSet::from_nodes((last_id + 1..scenario.nodes).map(NodeId));
        let names = scenario.names.iter().take(last_id as usize + 1).cloned().collect();
        candidates.push(Scenario {
            nodes: last_id + 1,
            names,
            absent,
            ..without_references(scenario, &removed)
        });
    }

    if scenario.edges.is_some() {
        candidates.push(Scenario { edges: None, ..scenario.clone() });
    }
    if let Some(edges) = scenario.edges.as_ref().filter(|edges| edges.latencies().next().is_some()) {
        candidates.push(Scenario { edges: Some(edges.without_latencies()), ..scenario.clone() });
    }
    if scenario.topology_seed.is_some() {
        candidates.push(Scenario { topology_seed: None, ..scenario.clone() });
    }

    for index in 0..scenario.groups.len() {
        let mut groups = scenario.groups.clone();
        groups.remove(index);

        // Explicit operations ignore the weights of clients. But the same nodes must be excused from the
        // final request.
        for group in &mut groups {
            group.clients = group.clients.filter(|weight| *weight == 0);
        }

        let candidate = Scenario { groups, ..scenario.clone() };
        if nodes_without_clients(&candidate) == nodes_without_clients(scenario) {
            candidates.push(candidate);
        }
    }

    if scenario.value_sizes().is_some() {
        let workload = edit_settings(&scenario.workload, |settings| settings.remove_key("size"));
        candidates.push(Scenario { workload, ..scenario.clone() });
    }

    if scenario.regions.is_some() {
        let mut copy = Scenario { regions: None, ..scenario.clone() };
        if let Some(limits) = &mut copy.network.bandwidth {
            limits.between_regions = None;
        }
        candidates.push(copy);
    }

    let with_client_of_node =
        |operation: &ExplicitOperation| ExplicitOperation { client: operation.node.0, ..operation.clone() };
    let operations = scenario.operations.as_deref().unwrap_or_default();
    if operations.iter().any(|operation| operation.client > operation.node.0) {
        let operations = Some(operations.iter().map(with_client_of_node).collect());
        candidates.push(Scenario { operations, concurrency: None, ..scenario.clone() });
    }

    if scenario.concurrency.is_some() {
        candidates.push(Scenario { concurrency: None, ..scenario.clone() });
    }
    candidates
}

/// Returns shorter durations, the shortest first: the minimum, and about half of a duration that is not short
/// already.
fn shorter_spans(length: Span, min: Span) -> Vec<Span> {
    let half = (length > SHORT_GAP).then(|| round_fraction(length, 2));
    [min].into_iter().chain(half).filter(|span| *span < length).collect()
}

/// Returns `length / divisor`, rounded down to one significant digit of its milliseconds.
fn round_fraction(length: Span, divisor: u64) -> Span {
    let millis = length.as_millis() / divisor;
    let unit = 10_u64.pow(millis.checked_ilog10().unwrap_or(0));
    Span::from_millis(millis / unit * unit)
}

/// Returns copies of the scenario in which the gap with this index is shorter, the shortest first.
/// A gap that is a small part of the storm stays.
fn shrink_gap(scenario: &Scenario, index: usize) -> Vec<Scenario> {
    let instants = instants(scenario);
    let (Some(&[start, end]), Some(&last)) = (instants.get(index..index + 2), instants.last()) else {
        return Vec::new();
    };

    let length = end - start;
    if length <= SHORT_GAP || length.as_nanos() < (last - instants[0]).as_nanos() / 8 {
        return Vec::new();
    }

    let min = min_gap(scenario, index);
    let with_length = |new| with_gaps(scenario, |gap, old| if gap == index { new } else { old });
    [min, round_fraction(length, 8), round_fraction(length, 2)].into_iter().filter_map(with_length).collect()
}

/// Returns copies of the scenario without a fault that cannot go alone.
/// Often it only decides which node wins an election, or when.
fn list_removals(scenario: &Scenario, index: usize) -> Vec<Scenario> {
    let mut without = scenario.clone();
    let at = without.faults.remove(index).at;
    let without_other = |other| {
        let mut copy = without.clone();
        copy.faults.remove(other);
        copy
    };

    let with_seed = |step| Scenario { seed: scenario.seed.wrapping_add(step), ..without.clone() };
    let gap = instants(&without).partition_point(|time| *time <= at).saturating_sub(1);
    let with_shorter_gap = |step| {
        let shorten =
            |old: Span| Span::from_nanos(old.as_nanos() / REMOVAL_TRIES * step).max(MILLISECOND).min(old);
        with_gaps(&without, |index, old| if index == gap { shorten(old) } else { old })
    };

    let pairs = (index..without.faults.len()).map(without_other);
    pairs
        .chain((1..=REMOVAL_TRIES).map(with_seed))
        .chain((0..REMOVAL_TRIES).filter_map(with_shorter_gap))
        .collect()
}

/// Returns copies of the fault, each with a simpler setting or with one node less.
fn shrink_fault_targets(kind: &FaultKind) -> Vec<FaultKind> {
    let mut candidates = kind.list_simpler();
    for (set_index, nodes) in targets_mut(&mut kind.clone()).into_iter().enumerate() {
        let nodes: Vec<NodeId> = nodes.iter().collect();
        if nodes.len() < 2 {
            continue;
        }

        for index in 0..nodes.len() {
            let mut smaller = kind.clone();
            let mut remaining = nodes.clone();
            remaining.remove(index);
            *targets_mut(&mut smaller)[set_index] = NodeSet::from_nodes(remaining);
            candidates.push(smaller);
        }
    }
    candidates
}

/// Returns copies of a fault that begin with the millisecond of a request, or end with it, the shortest
/// first.
fn narrow_to_requests(scenario: &Scenario, fault: &Fault) -> Vec<Fault> {
    let Some(end) = end_of(fault).or(storm_end(scenario)) else { return Vec::new() };
    let requests = scenario.operations.iter().flatten().map(|operation| operation.at);
    let mut periods = Vec::new();
    for time in requests.filter(|time| (fault.at..end).contains(time)) {
        periods.extend([(round_down(time, 1), end), (fault.at, round_up(time, 1))]);
    }

    periods.retain(|(from, until)| *from >= fault.at && until.since(*from) < end.since(fault.at));
    periods.sort_by_key(|(from, until)| (until.since(*from), *from));
    periods.dedup();
    let to_fault = |(at, until): (Time, Time)| Fault { at, lasts: Some(until.since(at)), ..fault.clone() };
    periods.into_iter().map(to_fault).collect()
}

/// Returns earlier ends of the storm, the earliest first: right after the last step begins, and right after
/// the last fault ends.
fn earlier_storm_ends(scenario: &Scenario) -> Vec<Time> {
    let Some(end) = storm_end(scenario) else { return Vec::new() };
    let last_start = start_times(scenario).into_iter().fold(load_start(scenario), Time::max);
    let last_end = scenario.faults.iter().filter_map(end_of).fold(last_start, Time::max);
    let mut ends = vec![round_up(last_start, 1), round_up(last_end, 1)];
    ends.retain(|earlier| *earlier + MILLISECOND < end);
    ends.dedup();
    ends
}
