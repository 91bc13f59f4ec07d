//! The settings of a scenario that the shrinker simplifies, such as latencies, durations and times.
//!
//! Each proposed value is smaller than the current one by some measure, so the search terminates. The settle time and the client timeout are
//! never shortened, because every scenario fails if they are short enough.

use super::lists::{targets_mut, without_references};
use super::without_range;
use crate::base::id::{NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::time::{Span, Time};
use crate::scenario::document::{Document, Raw};
use crate::scenario::{Choice, ExplicitOperation, Scenario};
use crate::sim::DiskConfig;
use crate::sim::bandwidth::Bandwidth;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::network::{Latency, NetworkConfig, Order, Profile};

/// A value, or a group of values, that can be simplified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setting {
    /// The network: loss, duplicates, latencies, link overrides and order.
    Network,
    /// The duration of syncs.
    Disk,
    /// The number of nodes, the edges, the regions and the clients.
    ClusterShape,
    /// All times and durations, rounded together.
    AllTimes,
    /// All times, moved earlier by the same amount.
    Shift,
    /// The duration of a fault.
    FaultDuration(usize),
    /// The nodes of a fault.
    FaultTargets(usize),
    /// The start time of a fault.
    FaultStart(usize),
    /// The time of an operation.
    Operation(usize),
    /// The end of the storm.
    TimeLimit,
}

/// Units for rounding times and durations, in milliseconds, the coarsest first.
const UNITS_MS: [u64; 5] = [10_000, 1_000, 100, 10, 1];

impl Setting {
    pub(super) const FIRST: Setting = Setting::Network;

    /// Returns the next setting to simplify: global settings come first, then each fault, each operation, and the time limit.
    pub(super) fn next(self, scenario: &Scenario) -> Option<Setting> {
        let (faults, operations) = (scenario.faults.len(), scenario.operations.as_ref().map_or(0, Vec::len));
        let operation = |i| if i < operations { Setting::Operation(i) } else { Setting::TimeLimit };
        let fault = |i| if i < faults { Setting::FaultDuration(i) } else { operation(0) };
        Some(match self {
            Setting::Network => Setting::Disk,
            Setting::Disk => Setting::ClusterShape,
            Setting::ClusterShape => Setting::AllTimes,
            Setting::AllTimes => Setting::Shift,
            Setting::Shift => fault(0),
            Setting::FaultDuration(i) => Setting::FaultTargets(i),
            Setting::FaultTargets(i) => Setting::FaultStart(i),
            Setting::FaultStart(i) => fault(i + 1),
            Setting::Operation(i) => operation(i + 1),
            Setting::TimeLimit => return None,
        })
    }

    /// Returns one scenario for each simpler value of this setting, the simplest first.
    pub(super) fn candidates(self, scenario: &Scenario) -> Vec<Scenario> {
        let edit = |change: &dyn Fn(&mut Scenario)| {
            let mut copy = scenario.clone();
            change(&mut copy);
            copy
        };
        let edit_fault = |i: usize, change: &dyn Fn(&mut Fault)| edit(&|copy| change(&mut copy.faults[i]));
        match self {
            Setting::Network => shrink_network(&scenario.network)
                .into_iter()
                .map(|network| edit(&|copy| copy.network = network.clone()))
                .chain(
                    (scenario.profile != Profile::Ideal).then(|| edit(&|copy| copy.profile = Profile::Ideal)),
                )
                .collect(),
            Setting::Disk if scenario.disk.is_default() => Vec::new(),
            Setting::Disk => {
                let times =
                    [DiskConfig::default().sync].into_iter().chain(shrink_latency(scenario.disk.sync));
                times.map(|sync| edit(&|copy| copy.disk.sync = sync)).collect()
            }
            Setting::ClusterShape => shrink_cluster_shape(scenario),
            Setting::AllTimes => {
                UNITS_MS.into_iter().filter_map(|millis| round_all_times(scenario, millis)).collect()
            }
            Setting::Shift => shift_earlier(scenario),
            Setting::FaultDuration(i) => match scenario.faults[i].lasts {
                None | Some(Span::FOREVER) => Vec::new(),
                Some(lasts) => shorter_spans(lasts, Span::from_millis(1))
                    .map(|lasts| edit_fault(i, &|copy| copy.lasts = Some(lasts)))
                    .collect(),
            },
            Setting::FaultTargets(i) => shrink_fault_targets(&scenario.faults[i].fault)
                .into_iter()
                .map(|kind| edit_fault(i, &|copy| copy.fault = kind.clone()))
                .collect(),
            Setting::FaultStart(i) => earlier_times(scenario.faults[i].at)
                .map(|time| edit_fault(i, &|copy| copy.at = time))
                .collect(),
            Setting::Operation(i) => {
                let operations = scenario.operations.as_deref().unwrap_or_default();
                let with_time = |time| {
                    edit(&|copy| {
                        if let Some(operations) = &mut copy.operations {
                            operations[i].at = time;
                        }
                    })
                };
                earlier_times(operations[i].at).map(with_time).collect()
            }
            Setting::TimeLimit => shrink_time_limit(scenario),
        }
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
    let mut spans: Vec<Span> = shorter_spans(typical, Span::ZERO).collect();
    spans.extend((!is_constant).then_some(typical));
    spans.into_iter().map(Latency::Constant).collect()
}

/// Returns the scenario without regions and without the bandwidth limit between them.
fn without_regions(scenario: &Scenario) -> Scenario {
    let mut copy = Scenario { regions: None, ..scenario.clone() };
    if let Some(limits) = &mut copy.network.bandwidth {
        limits.between_regions = None;
    }
    copy
}

/// Returns candidates that each drop one thing: trailing absent nodes, edges, regions, client ids above their node's id, or `concurrency`.
fn shrink_cluster_shape(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    let last_id = scenario.members().iter().last().map_or(0, |node| node.0);
    if last_id + 1 < scenario.nodes {
        let absent = NodeSet::of(scenario.absent.iter().filter(|node| node.0 <= last_id));
        // Faults and links can name nodes that were absent from the start.
        let removed = NodeSet::of((last_id + 1..scenario.nodes).map(NodeId));
        candidates.push(Scenario { nodes: last_id + 1, absent, ..without_references(scenario, &removed) });
    }
    if scenario.edges.is_some() {
        candidates.push(Scenario { edges: None, ..scenario.clone() });
    }
    if scenario.topology_seed.is_some() {
        candidates.push(Scenario { topology_seed: None, ..scenario.clone() });
    }
    for index in 0..scenario.groups.len() {
        let mut groups = without_range(&scenario.groups, index..index + 1);
        // Explicit operations need no weights, and those of the remaining groups alone may be invalid.
        groups.iter_mut().for_each(|group| group.clients = None);
        candidates.push(Scenario { groups, ..scenario.clone() });
    }
    if scenario.value_sizes().is_some() {
        candidates.push(Scenario {
            workload: edit_settings(&scenario.workload, &|settings| settings.leave_out("size")),
            ..scenario.clone()
        });
    }
    if scenario.regions.is_some() {
        candidates.push(without_regions(scenario));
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

/// Returns shorter durations, the shortest first: the minimum, half of the duration, and rounded values.
fn shorter_spans(length: Span, min: Span) -> impl Iterator<Item = Span> {
    let half = Span::from_nanos(length.as_nanos() / 2);
    let round = |millis: u64| Span::from_millis(length.as_millis() / millis * millis);
    let mut shorter: Vec<Span> = UNITS_MS.into_iter().map(round).chain([half, min]).collect();
    shorter.retain(|span| *span < length && *span >= min);
    shorter.sort_unstable();
    shorter.dedup();
    shorter.into_iter()
}

/// Returns earlier times, the earliest first: the start of the run, and rounded values.
fn earlier_times(time: Time) -> impl Iterator<Item = Time> {
    let round =
        move |millis: u64| Time::from_nanos(time.as_nanos() / (millis * 1_000_000) * (millis * 1_000_000));
    let earlier = std::iter::once(Time::ZERO).chain(UNITS_MS.map(round));
    let mut earlier: Vec<Time> = earlier.filter(|earlier| *earlier < time).collect();
    earlier.dedup();
    earlier.into_iter()
}

/// Rounds the times of operations and faults down to multiples of `millis`. Returns `None` if nothing changes.
fn round_all_times(scenario: &Scenario, millis: u64) -> Option<Scenario> {
    let unit = millis * 1_000_000;
    let round = |time: Time| Time::from_nanos(time.as_nanos() / unit * unit);
    let mut copy = scenario.clone();
    for operation in copy.operations.iter_mut().flatten() {
        operation.at = round(operation.at);
    }
    for fault in &mut copy.faults {
        fault.at = round(fault.at);
        fault.lasts = fault.lasts.map(|lasts| {
            if lasts == Span::FOREVER {
                return lasts;
            }
            let rounded = Span::from_nanos(lasts.as_nanos() / unit * unit);
            if rounded == Span::ZERO { lasts } else { rounded }
        });
    }
    (!event_times(&copy).eq(event_times(scenario)) || copy.faults != scenario.faults).then_some(copy)
}

/// Returns the times of all operations, faults and deviations.
fn event_times(scenario: &Scenario) -> impl Iterator<Item = Time> {
    let operations = scenario.operations.iter().flatten().map(|operation| operation.at);
    let deviations = scenario.deviations.iter().map(|deviation| deviation.injection_point().at);
    operations.chain(scenario.faults.iter().map(|fault| fault.at)).chain(deviations)
}

/// Moves all times earlier: by the whole time before the first event, or by half of it.
fn shift_earlier(scenario: &Scenario) -> Vec<Scenario> {
    let first = event_times(scenario).min().unwrap_or_default() - Time::ZERO;
    let shift_by = |span: Span| {
        let shift = |time: Time| Time::from_nanos(time.as_nanos() - span.as_nanos());
        let mut copy = scenario.clone();
        copy.operations.iter_mut().flatten().for_each(|operation| operation.at = shift(operation.at));
        copy.faults.iter_mut().for_each(|fault| fault.at = shift(fault.at));
        copy.deviations.iter_mut().for_each(|deviation| *deviation = deviation.map_times(shift));
        copy
    };
    let spans = [first, Span::from_nanos(first.as_nanos() / 2)];
    spans.into_iter().filter(|span| *span > Span::from_millis(1)).map(shift_by).collect()
}

/// Returns copies of the fault, each with one node less.
fn shrink_fault_targets(kind: &FaultKind) -> Vec<FaultKind> {
    let mut candidates = Vec::new();
    for (set_index, nodes) in targets_mut(&mut kind.clone()).into_iter().enumerate() {
        let nodes: Vec<NodeId> = nodes.iter().collect();
        if nodes.len() < 2 {
            continue;
        }
        for index in 0..nodes.len() {
            let mut smaller = kind.clone();
            *targets_mut(&mut smaller)[set_index] = NodeSet::of(without_range(&nodes, index..index + 1));
            candidates.push(smaller);
        }
    }
    candidates
}

/// Returns scenarios whose storm ends earlier, but not before the last operation, fault or deviation has started.
fn shrink_time_limit(scenario: &Scenario) -> Vec<Scenario> {
    let Some(limit) = time_limit(&scenario.workload) else { return Vec::new() };
    let last = event_times(scenario).max().unwrap_or_default() - Time::ZERO;
    let end = |fault: &Fault| match fault.lasts {
        None | Some(Span::FOREVER) => Span::ZERO,
        Some(lasts) => fault.at + lasts - Time::ZERO,
    };
    let faults_end = scenario.faults.iter().map(end).max().unwrap_or_default();
    let round_up = |span: Span, millis: u64| Span::from_millis((span.as_millis() / millis + 1) * millis);
    let ends =
        [last, faults_end.max(last)].into_iter().flat_map(|end| UNITS_MS.map(|millis| round_up(end, millis)));
    let mut limits: Vec<Span> = ends.filter(|end| *end < limit).collect();
    limits.sort_unstable();
    limits.dedup();
    let candidate = |limit| Scenario {
        workload: edit_settings(&scenario.workload, &|settings| {
            settings.set(&format!("time_limit={limit}")).expect("settings are an object")
        }),
        ..scenario.clone()
    };
    limits.into_iter().map(candidate).collect()
}

/// Reads `time_limit`, the length of the storm, from the workload's settings.
pub(super) fn time_limit(workload: &Choice) -> Option<Span> {
    let config = Document::parse("the workload", &workload.config.0).ok()?;
    config.get("time_limit")?.ok()
}

fn edit_settings(workload: &Choice, edit: &dyn Fn(&mut Document)) -> Choice {
    let mut settings =
        Document::parse("the workload", &workload.config.0).expect("its settings were read before");
    edit(&mut settings);
    Choice { name: workload.name.clone(), config: Raw(settings.root().json()) }
}
