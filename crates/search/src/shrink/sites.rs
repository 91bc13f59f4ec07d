//! The settings of a scenario that the shrinker simplifies, such as latencies, durations and times.
//!
//! Each proposed value is smaller than the current one by some measure, so the search terminates. The settle
//! time and the client timeout are never shortened, because every scenario fails if they are short enough.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::groups::nodes_without_clients;
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::DiskConfig;
use rumormill_engine::sim::bandwidth::Bandwidth;
use rumormill_engine::sim::fault::{AimedFault, Fault, FaultKind};
use rumormill_engine::sim::network::{Latency, LinkOverride, NetworkConfig, Profile};

use super::costly_times::{is_worth_a_run, without_idle_time};
use super::flows::list_shorter_flows;
use super::guarantees::keeps_guarantees;
use super::lists::{targets_mut, without_references};
use super::rates::has_settings;
use super::request_count;
use super::times::{
    MILLISECOND, UNITS_MS, edit_settings, end_of, instants, load_start, min_gap, round_all, round_down,
    round_up, set_storm_end, start_times, storm_end, with_gaps,
};

/// A value, or a group of values, that can be simplified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    /// The network: loss, duplicates, latencies and link overrides.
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
        match self {
            Setting::TimeLimit => Some(Setting::Variation),
            Setting::Variation => Some(Setting::ClusterShape),
            Setting::ClusterShape => Some(Setting::AllGaps),
            Setting::AllGaps => Some(Setting::gap_or_later(scenario, 0)),
            Setting::Gap(index) => Some(Setting::gap_or_later(scenario, index + 1)),
            Setting::Network => Some(Setting::Disk),
            Setting::Disk => Some(Setting::AllTimes),
            Setting::AllTimes => Setting::fault_or_later(scenario, 0),
            Setting::FaultDuration(index) => Some(Setting::FaultTargets(index)),
            Setting::FaultTargets(index) => Some(Setting::FaultStart(index)),
            Setting::FaultStart(index) => Setting::fault_or_later(scenario, index + 1),
            Setting::Operation(index) => Setting::operation_or_later(scenario, index + 1),
            Setting::FaultRemoval(index) => Setting::removal(scenario, index + 1),
        }
    }

    /// Returns the gap with this index, or else the setting after all gaps.
    fn gap_or_later(scenario: &Scenario, index: usize) -> Setting {
        if index + 1 < instants(scenario).len() { Setting::Gap(index) } else { Setting::Network }
    }

    /// Returns the first setting of the fault with this index, or else the setting after all faults.
    fn fault_or_later(scenario: &Scenario, index: usize) -> Option<Setting> {
        if is_small(scenario) && index < scenario.faults.len() {
            return Some(Setting::FaultDuration(index));
        }
        Setting::operation_or_later(scenario, 0)
    }

    /// Returns the operation with this index, or else the setting after all operations.
    fn operation_or_later(scenario: &Scenario, index: usize) -> Option<Setting> {
        if is_small(scenario) && index < request_count(scenario) {
            return Some(Setting::Operation(index));
        }
        Setting::removal(scenario, 0)
    }

    /// Returns the removal of the fault with this index, if that is worth trying.
    fn removal(scenario: &Scenario, index: usize) -> Option<Setting> {
        // These many candidates would cost a program more time than all others.
        let has_removals = is_small(scenario) && scenario.faults.len() > 1 && !scenario.traits.is_costly();
        if has_removals && index < scenario.faults.len() { Some(Setting::FaultRemoval(index)) } else { None }
    }

    /// Returns one scenario for each simpler value of this setting that is worth a run, the simplest first.
    pub(super) fn candidates(self, scenario: &Scenario) -> Vec<Scenario> {
        let mut candidates = self.list_simpler(scenario);
        candidates
            .retain(|candidate| is_worth_a_run(scenario, candidate) && keeps_guarantees(scenario, candidate));
        candidates
    }

    fn list_simpler(self, scenario: &Scenario) -> Vec<Scenario> {
        match self {
            Setting::Network => shrink_network_and_profile(scenario),
            Setting::Variation => crate::variation::list_simpler(scenario),
            Setting::Disk => shrink_disk(scenario),
            Setting::ClusterShape if scenario.traits.knows_spare_nodes => shrink_system(scenario),
            Setting::ClusterShape => shrink_cluster_shape(scenario),
            Setting::AllGaps => shrink_all_gaps(scenario),
            Setting::Gap(index) => shrink_gap(scenario, index),
            Setting::AllTimes => UNITS_MS.iter().filter_map(|millis| round_all(scenario, *millis)).collect(),
            // An entry is gone if the scenario was cut at an earlier violation.
            Setting::FaultDuration(index)
            | Setting::FaultTargets(index)
            | Setting::FaultStart(index)
            | Setting::FaultRemoval(index)
                if index >= scenario.faults.len() =>
            {
                Vec::new()
            }
            Setting::FaultRemoval(index) => list_removals(scenario, index),
            Setting::FaultDuration(index) => {
                with_each_fault(scenario, index, shrink_fault_duration(&scenario.faults[index]))
            }
            Setting::FaultTargets(index) => {
                let fault = &scenario.faults[index];
                let kinds = shrink_fault_targets(&fault.fault).into_iter();
                with_each_fault(scenario, index, kinds.map(|kind| Fault { fault: kind, ..*fault }))
            }
            Setting::FaultStart(index) => {
                with_each_fault(scenario, index, shrink_fault_start(scenario, &scenario.faults[index]))
            }
            Setting::Operation(index) => shrink_operation(scenario, index),
            Setting::TimeLimit => {
                let ends = earlier_storm_ends(scenario).into_iter();
                ends.map(|end| edited(scenario, |copy| set_storm_end(copy, end))).collect()
            }
        }
    }
}

/// Returns whether a scenario has so few requests and faults that each is simplified.
fn is_small(scenario: &Scenario) -> bool {
    request_count(scenario) + scenario.faults.len() <= MAX_STEPS_TO_POLISH
}

/// Returns a changed copy of a scenario.
fn edited(scenario: &Scenario, edit: impl FnOnce(&mut Scenario)) -> Scenario {
    let mut copy = scenario.clone();
    edit(&mut copy);
    copy
}

/// Returns a copy of the scenario for each replacement of the fault with this index.
fn with_each_fault(
    scenario: &Scenario,
    index: usize,
    replacements: impl IntoIterator<Item = Fault>,
) -> Vec<Scenario> {
    replacements.into_iter().map(|fault| edited(scenario, |copy| copy.faults[index] = fault)).collect()
}

/// Returns copies of the scenario with a simpler network, or with the ideal profile.
fn shrink_network_and_profile(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for network in shrink_network(&scenario.network) {
        candidates.push(Scenario { network, ..scenario.clone() });
    }
    if scenario.profile != Profile::Ideal {
        candidates.push(Scenario { profile: Profile::Ideal, ..scenario.clone() });
    }
    candidates
}

/// Returns copies of the scenario with the default duration of syncs, or with a simpler one.
fn shrink_disk(scenario: &Scenario) -> Vec<Scenario> {
    if scenario.disk.is_default() {
        return Vec::new();
    }

    let mut durations = vec![DiskConfig::default().sync];
    durations.extend(shrink_latency(scenario.disk.sync));
    durations.into_iter().map(|sync| edited(scenario, |copy| copy.disk.sync = sync)).collect()
}

/// Returns copies of a system without its strict disk, or with the first value of one varied setting.
fn shrink_system(scenario: &Scenario) -> Vec<Scenario> {
    let Some(system) = &scenario.system else { return Vec::new() };
    let mut candidates = Vec::new();
    if system.strict_disk {
        candidates.push(edited(scenario, |copy| copy.system.get_or_insert_default().strict_disk = false));
    }

    for (name, values) in &system.vary {
        if let Some(first) = values.first()
            && system.settings.get(name) != Some(first)
        {
            let mut copy = scenario.clone();
            copy.system.get_or_insert_default().settings.insert(name.clone(), first.clone());
            candidates.push(copy);
        }
    }
    candidates
}

/// Returns copies of the scenario in which no gap exceeds some length, the shortest first.
fn shrink_all_gaps(scenario: &Scenario) -> Vec<Scenario> {
    let candidates = [
        without_idle_time(scenario),
        with_gaps(scenario, |index, length| length.min(min_gap(scenario, index))),
        with_gaps(scenario, |_, length| length.min(SHORT_GAP)),
        with_gaps(scenario, |_, length| length.min(Span::from_secs(1))),
    ];
    candidates.into_iter().flatten().collect()
}

/// Returns shorter copies of a fault.
/// An aimed fault may also hit sooner, or keep its node down for less time.
fn shrink_fault_duration(fault: &Fault) -> Vec<Fault> {
    let mut candidates = Vec::new();
    if fault.lasts == Some(Span::FOREVER) {
        candidates.push(Fault { lasts: None, ..fault.clone() });
    } else if let Some(duration) = fault.lasts {
        for shorter in shorter_spans(duration, MILLISECOND) {
            candidates.push(Fault { lasts: Some(shorter), ..fault.clone() });
        }
    }

    if let FaultKind::Aimed(aimed) = &fault.fault {
        if aimed.nth > 1 {
            let first = AimedFault { nth: 1, ..aimed.clone() };
            candidates.push(Fault { fault: FaultKind::Aimed(first), ..*fault });
        }
        for down in shorter_spans(aimed.down, MILLISECOND) {
            let shorter = AimedFault { down, ..aimed.clone() };
            candidates.push(Fault { fault: FaultKind::Aimed(shorter), ..*fault });
        }
    }
    candidates
}

/// Returns a copy of the fault that begins with the load, unless it begins that early already.
/// A stall is instead narrowed to the times of requests.
fn shrink_fault_start(scenario: &Scenario, fault: &Fault) -> Vec<Fault> {
    // An earlier start would add stalls.
    if matches!(fault.fault, FaultKind::Stall(_)) {
        return narrow_to_requests(scenario, fault);
    }

    let start = load_start(scenario);
    if fault.at > start { vec![Fault { at: start, ..fault.clone() }] } else { Vec::new() }
}

/// Returns copies of the scenario in which the operation with this index has a shorter flow, or comes first.
fn shrink_operation(scenario: &Scenario, index: usize) -> Vec<Scenario> {
    let Some(operation) = scenario.operations.iter().flatten().nth(index) else { return Vec::new() };
    let mut candidates = Vec::new();
    for request in list_shorter_flows(&operation.request) {
        let mut copy = scenario.clone();
        copy.operations.get_or_insert_default()[index].request = request;
        candidates.push(copy);
    }

    let start = load_start(scenario);
    if operation.at > start {
        let mut copy = scenario.clone();
        let operations = copy.operations.get_or_insert_default();
        operations[index].at = start;
        operations.sort_by_key(|operation| operation.at);
        candidates.push(copy);
    }
    candidates
}

/// Returns simpler networks: with default values, without randomness, or with shorter latencies.
fn shrink_network(network: &NetworkConfig) -> Vec<NetworkConfig> {
    let unshared = network.bandwidth.clone().map(|limits| Bandwidth { share: false, ..limits });
    let mut candidates = vec![
        NetworkConfig { order: network.order, ..NetworkConfig::default() },
        NetworkConfig { loss: Chance::NEVER, ..network.clone() },
        NetworkConfig { duplicate: Chance::NEVER, ..network.clone() },
        NetworkConfig { links: Vec::new(), ..network.clone() },
        NetworkConfig { bandwidth: None, ..network.clone() },
        NetworkConfig { bandwidth: unshared, ..network.clone() },
        NetworkConfig { longest: None, ..network.clone() },
        NetworkConfig { client_latency: Latency::ZERO, ..network.clone() },
    ];
    for latency in shrink_latency(network.latency) {
        candidates.push(NetworkConfig { latency, ..network.clone() });
    }
    for pair_latency in shrink_latency(network.pair_latency) {
        candidates.push(NetworkConfig { pair_latency, ..network.clone() });
    }

    candidates.retain(|candidate| candidate != network);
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
    if !is_constant {
        spans.push(typical);
    }
    spans.into_iter().map(Latency::Constant).collect()
}

/// Returns copies of the scenario that each lack one feature of the cluster, such as its regions, its edges
/// or one of its groups.
fn shrink_cluster_shape(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    if let Some(candidate) = without_trailing_absent_nodes(scenario) {
        candidates.push(candidate);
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
        if let Some(candidate) = without_group(scenario, index) {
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

    // Let each node have one client, with the same number as the node, if that lowers some client's number.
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

/// Returns the scenario without the ids after that of its last member, if it has any.
fn without_trailing_absent_nodes(scenario: &Scenario) -> Option<Scenario> {
    let nodes = 1 + scenario.members().iter().last().map_or(0, |node| node.0);
    if nodes >= scenario.nodes {
        return None;
    }

    let absent = NodeSet::from_nodes(scenario.absent.iter().filter(|node| node.0 < nodes));
    let names = scenario.names.iter().take(nodes as usize).cloned().collect();
    // Faults and links may name the absent nodes that are cut off here, so these references must go too.
    let removed = NodeSet::from_nodes((nodes..scenario.nodes).map(NodeId));
    Some(Scenario { nodes, names, absent, ..without_references(scenario, &removed) })
}

/// Returns the scenario without one group, unless that changes which nodes need not answer the final request.
fn without_group(scenario: &Scenario, index: usize) -> Option<Scenario> {
    let mut groups = scenario.groups.clone();
    groups.remove(index);
    // Explicit operations ignore the weights of clients. Only a weight of 0 still matters.
    for group in &mut groups {
        group.clients = group.clients.filter(|weight| *weight == 0);
    }

    let candidate = Scenario { groups, ..scenario.clone() };
    let excuses_same_nodes = nodes_without_clients(&candidate) == nodes_without_clients(scenario);
    if excuses_same_nodes { Some(candidate) } else { None }
}

/// Returns shorter durations, the shortest first: the minimum, and about half of a duration that is not short
/// already.
fn shorter_spans(length: Span, min: Span) -> Vec<Span> {
    let mut spans = vec![min];
    if length > SHORT_GAP {
        spans.push(round_fraction(length, 2));
    }
    spans.retain(|span| *span < length);
    spans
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
    let Some(&[start, end]) = instants.get(index..index + 2) else { return Vec::new() };
    let storm_length = instants[instants.len() - 1] - instants[0];

    let length = end - start;
    if length <= SHORT_GAP || length.as_nanos() < storm_length.as_nanos() / 8 {
        return Vec::new();
    }

    let min = min_gap(scenario, index);
    let with_length = |new| with_gaps(scenario, |gap, old| if gap == index { new } else { old });
    [min, round_fraction(length, 8), round_fraction(length, 2)].into_iter().filter_map(with_length).collect()
}

/// Returns copies of the scenario without the fault at `index`, each with one more change to make up for it.
///
/// Removing the fault alone has lost the failure. Often the fault only decides which node wins an election,
/// or when, and another change can have the same effect.
fn list_removals(scenario: &Scenario, index: usize) -> Vec<Scenario> {
    let mut without = scenario.clone();
    let at = without.faults.remove(index).at;

    // Two faults may go together.
    let mut candidates = Vec::new();
    for other in index..without.faults.len() {
        let mut copy = without.clone();
        copy.faults.remove(other);
        candidates.push(copy);
    }

    // Other random draws, or a shorter gap in its place, may restore the timing.
    for step in 1..=REMOVAL_TRIES {
        candidates.push(Scenario { seed: scenario.seed.wrapping_add(step), ..without.clone() });
    }

    // Try evenly spaced lengths for the gap in which the fault began.
    let gap = instants(&without).partition_point(|time| *time <= at).saturating_sub(1);
    for step in 0..REMOVAL_TRIES {
        let shortened = with_gaps(&without, |gap_index, old| {
            if gap_index != gap {
                return old;
            }
            Span::from_nanos(old.as_nanos() / REMOVAL_TRIES * step).max(MILLISECOND).min(old)
        });
        if let Some(candidate) = shortened {
            candidates.push(candidate);
        }
    }
    candidates
}

/// Returns copies of the fault, each with a simpler setting or with one node less.
fn shrink_fault_targets(kind: &FaultKind) -> Vec<FaultKind> {
    let mut candidates = kind.list_simpler();
    if let FaultKind::Link(link) = kind {
        candidates.extend(shrink_link(link).into_iter().map(FaultKind::Link));
    }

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

/// Returns copies of a link fault that each lack one of its several effects.
fn shrink_link(link: &LinkOverride) -> Vec<LinkOverride> {
    // A probability of 0 protects the links, so it stays.
    let [loss, duplicate] =
        [link.loss, link.duplicate].map(|chance| chance.filter(|chance| *chance == Chance::NEVER));
    let mut candidates = vec![
        LinkOverride { latency: None, ..link.clone() },
        LinkOverride { duplicate, ..link.clone() },
        LinkOverride { loss, ..link.clone() },
    ];
    candidates.retain(|candidate| candidate != link && has_settings(candidate));
    candidates
}

/// Returns shorter copies of a fault that begin or end at a request, the shortest first.
///
/// Each request during the fault gives two copies: one from the millisecond of the request to the old end,
/// and one from the old start to the end of that millisecond.
fn narrow_to_requests(scenario: &Scenario, fault: &Fault) -> Vec<Fault> {
    let Some(end) = end_of(fault).or(storm_end(scenario)) else { return Vec::new() };
    let requests = scenario.operations.iter().flatten().map(|operation| operation.at);
    let mut periods = Vec::new();
    for time in requests.filter(|time| (fault.at..end).contains(time)) {
        periods.extend([(round_down(time, 1), end), (fault.at, round_up(time, 1))]);
    }

    // Rounding may have moved a start before the old one, or left a period as long as before.
    periods.retain(|(from, until)| *from >= fault.at && until.since(*from) < end.since(fault.at));
    periods.sort_by_key(|(from, until)| (until.since(*from), *from));
    periods.dedup();
    let to_fault = |(at, until): (Time, Time)| Fault { at, lasts: Some(until.since(at)), ..fault.clone() };
    periods.into_iter().map(to_fault).collect()
}

/// Returns earlier ends of the storm, the earliest first. Each saves more than 1 ms.
///
/// They are the next whole millisecond after the last request, fault or deviation begins, and the one after
/// the last fault ends, if that is later.
fn earlier_storm_ends(scenario: &Scenario) -> Vec<Time> {
    let Some(end) = storm_end(scenario) else { return Vec::new() };
    let last_start = start_times(scenario).into_iter().fold(load_start(scenario), Time::max);
    let last_end = scenario.faults.iter().filter_map(end_of).fold(last_start, Time::max);
    let mut ends = vec![round_up(last_start, 1), round_up(last_end, 1)];
    ends.retain(|earlier| *earlier + MILLISECOND < end);
    ends.dedup();
    ends
}
