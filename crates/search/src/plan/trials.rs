//! The first runs of every search, which show the [pace](super::pace) of a system: one without faults, and
//! longer and longer outages of its busiest node until there is a failover.
//!
//! This module decides which trial follows. A [`TrialRunner`] makes them, for a hunt or for a test.

use std::ops::Range;

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::fault::{Fault, FaultKind, NemesisKind};

use super::loads::Load;
use super::pace::{Pace, RequestLog};
use crate::walks::OpenSettings;

/// Seconds of requests without faults: in the first run, and before most outages.
pub const CALM_SECONDS: u64 = 3;

/// The loads of the runs without faults. Each follows if the one before is too little for a verdict.
pub const CALM_LOADS: [Load; 4] = [
    Load { time_limit: Span::from_secs(CALM_SECONDS), rate: 10.0 },
    Load { time_limit: Span::from_secs(CALM_SECONDS), rate: 20.0 },
    Load { time_limit: Span::from_secs(12), rate: 20.0 },
    Load { time_limit: Span::from_secs(48), rate: 20.0 },
];

/// Maximum number of requests in a run with an outage.
const TRIAL_REQUESTS: f64 = 130.0;

/// The seconds of requests before, during and after an outage.
#[derive(Clone, Copy)]
struct OutageSeconds {
    before: u64,
    during: u64,
    after: u64,
}

/// The outages of a node with peers. The second one is tried if there is no failover in the first.
const OUTAGES_WITH_PEERS: [OutageSeconds; 2] = [
    OutageSeconds { before: CALM_SECONDS, during: 12, after: 3 },
    OutageSeconds { before: CALM_SECONDS, during: 72, after: 6 },
];

/// The outage that nodes in Rust get before those.
/// It shows most failovers, and keeps the data of slow nodes small.
const SHORT_OUTAGE: OutageSeconds = OutageSeconds { before: 1, during: 3, after: 1 };

/// The outages of a node without peers. The second one is tried if no request succeeds after the first.
const OUTAGES_WITHOUT_PEERS: [OutageSeconds; 2] = [
    OutageSeconds { before: 1, during: 1, after: 2 },
    OutageSeconds { before: CALM_SECONDS, during: 1, after: 6 },
];

/// Whether other nodes can take the place of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redundancy {
    /// Its role has further nodes.
    WithPeers,
    /// Requests must wait for its return.
    Alone,
}

impl Redundancy {
    /// Returns that of a node whose role has this many.
    pub fn among(node_count: usize) -> Redundancy {
        if node_count > 1 { Redundancy::WithPeers } else { Redundancy::Alone }
    }

    /// Returns whether a longer outage would show no more than this pace.
    fn is_measured(self, pace: Pace) -> bool {
        pace.failover_ns.is_some() || (self == Redundancy::Alone && pace.restart_ns.is_some())
    }
}

/// Returns the trials of an outage, the shortest first, each with the time of its fault.
fn list_outage_trials(scenario: &Scenario, outage: &Outage) -> Vec<(Trial, Range<Time>)> {
    let lengths = match outage.redundancy {
        Redundancy::Alone => OUTAGES_WITHOUT_PEERS.to_vec(),
        Redundancy::WithPeers if scenario.traits.is_costly() => OUTAGES_WITH_PEERS.to_vec(),
        Redundancy::WithPeers => [&[SHORT_OUTAGE], &OUTAGES_WITH_PEERS[..]].concat(),
    };

    let mut runs = Vec::new();
    for OutageSeconds { before, during, after } in lengths {
        let at = Time::ZERO + scenario.warmup + Span::from_secs(before);
        let lasts = Span::from_secs(during);
        let time_limit = Span::from_secs(before + during + after);
        let rate = (TRIAL_REQUESTS / time_limit.as_secs_f64()).round().min(CALM_LOADS[0].rate);
        let fault = Fault { at, lasts: Some(lasts), fault: outage.fault.clone() };
        runs.push((
            Trial { load: Load { time_limit, rate }, outage: Some((outage.node, fault)) },
            at..at + lasts,
        ));
    }
    runs
}

/// Returns a fault of these kinds that takes a node away, if there is one.
pub fn choose_outage(scope: &FaultScope, node: NodeId, kinds: &[NemesisKind]) -> Option<FaultKind> {
    let nodes = NodeSet::from_nodes([node]);
    let peers = scope.peers_of(node);
    let has = |wanted: &[NemesisKind]| kinds.iter().any(|kind| wanted.contains(kind));
    if has(&[NemesisKind::Kill, NemesisKind::KillAll]) {
        Some(FaultKind::Kill(nodes))
    } else if has(&[NemesisKind::Crash, NemesisKind::CrashAll]) {
        Some(FaultKind::Crash(nodes))
    } else if has(&[NemesisKind::Pause, NemesisKind::Suspend]) {
        Some(FaultKind::Pause(nodes))
    } else if has(&[NemesisKind::Partition]) && !peers.is_empty() {
        Some(scope.to_isolation(node))
    } else {
        None
    }
}

/// A run that measures the nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct Trial {
    /// Its rate applies unless the user has chosen one.
    pub load: Load,
    /// The node that it takes away, with the fault that does so.
    pub outage: Option<(NodeId, Fault)>,
}

impl Trial {
    /// Returns whether a larger load follows if this one is too little for a verdict.
    pub fn can_grow(&self) -> bool {
        self.outage.is_none() && CALM_LOADS.last() != Some(&self.load)
    }
}

/// A way to take a node away.
#[derive(Clone, Debug)]
pub struct Outage {
    /// The node.
    pub node: NodeId,
    /// The fault that does so.
    pub fault: FaultKind,
    /// Whether other nodes can take its place.
    pub redundancy: Redundancy,
}

/// What a trial has shown.
#[derive(Debug)]
pub struct Observation {
    /// Its requests.
    pub log: RequestLog,
    /// The node with the most messages.
    pub busiest: NodeId,
    /// What follows from its verdict.
    pub end: TrialEnd,
}

/// What follows from the verdict of a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrialEnd {
    /// Its measurements can be used.
    Measured,
    /// Too few requests have succeeded for a verdict, and the trial [can grow](Trial::can_grow).
    TooSmall,
    /// It has failed, so no longer outage follows.
    Failed,
}

/// What makes the trials of a search, and counts those that fail.
pub trait TrialRunner {
    /// Returns the outages to measure one after another, the most telling first.
    fn list_outages(&self, busiest: NodeId) -> Vec<Outage>;

    /// Makes a trial. `likely` are those that may follow. Returns `None` if the search ends here.
    fn run(&mut self, trial: &Trial, likely: &[Trial]) -> Option<Observation>;
}

/// What the trials have shown.
#[derive(Debug)]
pub struct Calibration {
    /// The load of the last run without faults.
    pub calm_load: Load,
    /// The requests of that run.
    pub calm: RequestLog,
    /// The outage from which the system took longest to recover.
    pub slowest: Option<(Outage, Pace)>,
}

/// Makes the first runs of a search. Returns `None` if the search ends in one of them.
pub fn calibrate(
    scenario: &Scenario,
    open: OpenSettings,
    runner: &mut dyn TrialRunner,
) -> Option<Calibration> {
    // The busiest node is not known yet, but it only changes the order of the outages.
    let first_node = scenario.members().iter().next().unwrap_or(NodeId(0));
    let likely = list_first_trials(scenario, &runner.list_outages(first_node));

    let mut loads = CALM_LOADS.to_vec();
    if !open.rate {
        loads.dedup_by_key(|load| load.time_limit);
    }

    // The load without faults grows until it is large enough for a verdict.
    for load in loads {
        let Observation { log, busiest, end } = runner.run(&Trial { load, outage: None }, &likely)?;
        if end != TrialEnd::TooSmall {
            let outages = runner.list_outages(busiest);
            let mut calibration = Calibration { calm_load: load, calm: log, slowest: None };
            calibration.measure_outages(scenario, &outages, runner)?;
            return Some(calibration);
        }
    }
    unreachable!("the last load cannot grow")
}

impl Calibration {
    /// Takes nodes away in turn. Returns `None` if the search ends here.
    fn measure_outages(
        &mut self,
        scenario: &Scenario,
        outages: &[Outage],
        runner: &mut dyn TrialRunner,
    ) -> Option<()> {
        for (index, outage) in outages.iter().enumerate() {
            let likely = list_first_trials(scenario, &outages[index + 1..]);
            let MeasuredOutage { pace, is_noticed, has_failed } =
                measure_outage(scenario, outage, &likely, runner)?;

            // A later node may be a proxy, whose restart says nothing about a failover behind it.
            let is_conclusive = is_noticed && (self.slowest.is_none() || pace.failover_ns.is_some());
            if self.slowest.as_ref().is_none_or(|(_, slowest)| pace.to_unit() > slowest.to_unit()) {
                self.slowest = Some((outage.clone(), pace));
            }
            if has_failed || is_conclusive {
                break;
            }
        }
        Some(())
    }
}

/// What the outage of one node has shown.
#[derive(Default)]
struct MeasuredOutage {
    pace: Pace,
    /// Whether it has made a difference to requests. Otherwise the pace says nothing about the system.
    is_noticed: bool,
    has_failed: bool,
}

/// Takes a node away for longer and longer, until there is a failover.
fn measure_outage(
    scenario: &Scenario,
    outage: &Outage,
    likely: &[Trial],
    runner: &mut dyn TrialRunner,
) -> Option<MeasuredOutage> {
    let mut measured = MeasuredOutage::default();
    for (trial, period) in list_outage_trials(scenario, outage) {
        let Observation { log, end, .. } = runner.run(&trial, likely)?;
        measured.pace = log.measure(outage.node, &period);

        // Clients notice an outage if the cluster does not fail over, or if their requests are disturbed.
        measured.is_noticed |=
            measured.pace.failover_ns.is_none() || log.has_disturbance(outage.node, &period);
        measured.has_failed = end == TrialEnd::Failed;
        if measured.has_failed || !log.has_requests() || outage.redundancy.is_measured(measured.pace) {
            break;
        }
    }
    Some(measured)
}

/// Returns the shortest trial of each outage.
fn list_first_trials(scenario: &Scenario, outages: &[Outage]) -> Vec<Trial> {
    outages.iter().map(|outage| list_outage_trials(scenario, outage).swap_remove(0).0).collect()
}
