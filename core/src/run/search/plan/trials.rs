//! The runs that show the [pace](super::pace) of a system: one without faults, and longer and longer outages
//! of its busiest node until there is a failover.

use std::ops::Range;

use super::loads::Load;
use super::pace::{Cost, Pace, RequestLog};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::run::judging::Summary;
use crate::run::search::protocol::Protocol;
use crate::run::search::unknown_runs::is_too_small;
use crate::run::search::walks::OpenSettings;
use crate::run::search::walks::size::find_rate;
use crate::scenario::Scenario;
use crate::sim::fault::scope::FaultScope;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};
use crate::sim::reactive::busiest::BusiestFinder;
use crate::sim::reactive::steering::Steering;
use crate::sim::{MultiObserver, Observer, TraceEvent};
use crate::workload::Verdict;

/// Seconds of requests without faults: in the first run, and before most outages.
pub const CALM_SECONDS: u64 = 3;

/// The loads of the runs without faults. Each follows if the one before is too little for a verdict.
pub const CALM_LOADS: [Load; 4] = [
    Load { time_limit: Span::from_secs(CALM_SECONDS), rate: 10.0 },
    Load { time_limit: Span::from_secs(CALM_SECONDS), rate: 20.0 },
    Load { time_limit: Span::from_secs(12), rate: 20.0 },
    Load { time_limit: Span::from_secs(48), rate: 20.0 },
];

/// The most requests per second that these runs take from the scenario of a test.
/// A higher rate was meant for a short run.
const MAX_KEPT_RATE: f64 = 100.0;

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
    pub fn is_measured(self, pace: Pace) -> bool {
        pace.failover_ns.is_some() || (self == Redundancy::Alone && pace.restart_ns.is_some())
    }
}

/// A run in which one node is away for a while.
#[derive(Debug)]
pub struct OutageRun {
    /// Its rate applies unless the user has chosen one.
    pub load: Load,
    /// Its only fault.
    pub fault: Fault,
    /// The time of that fault.
    pub period: Range<Time>,
}

/// Returns the runs that take a node away with a fault, the shortest first.
pub fn list_outage_runs(scenario: &Scenario, fault: &FaultKind, redundancy: Redundancy) -> Vec<OutageRun> {
    let lengths = match redundancy {
        Redundancy::Alone => OUTAGES_WITHOUT_PEERS.to_vec(),
        Redundancy::WithPeers if scenario.program.is_some() => OUTAGES_WITH_PEERS.to_vec(),
        Redundancy::WithPeers => [&[SHORT_OUTAGE], &OUTAGES_WITH_PEERS[..]].concat(),
    };

    let mut runs = Vec::new();
    for OutageSeconds { before, during, after } in lengths {
        let at = Time::ZERO + scenario.warmup + Span::from_secs(before);
        let lasts = Span::from_secs(during);
        let time_limit = Span::from_secs(before + during + after);
        let rate = (TRIAL_REQUESTS / time_limit.as_secs_f64()).round().min(CALM_LOADS[0].rate);
        runs.push(OutageRun {
            load: Load { time_limit, rate },
            fault: Fault { at, lasts: Some(lasts), fault: fault.clone() },
            period: at..at + lasts,
        });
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

/// Makes the runs that the open settings of a scenario need. They have the seed 0, as those of a hunt do.
pub(super) fn measure(protocol: &dyn Protocol, scenario: &Scenario, open: OpenSettings) -> (Pace, Cost) {
    if !open.interval && !open.rate {
        return (Pace::default(), Cost::default());
    }

    let mut calm = run_trial(protocol, scenario, open, CALM_LOADS[0], None);
    for load in &CALM_LOADS[1..] {
        if is_too_small(&calm.summary) {
            calm = run_trial(protocol, scenario, open, *load, None);
        }
    }

    let mut pace = Pace::default();
    let kinds = scenario.nemesis.as_ref().map(|nemesis| nemesis.kinds_to_mix()).unwrap_or_default();
    if open.interval
        && calm.summary.verdict != Verdict::Fail
        && let Some(fault) = choose_outage(&FaultScope::all(&scenario.members()), calm.busiest, &kinds)
    {
        let redundancy = Redundancy::among(scenario.nodes as usize);
        for OutageRun { load, fault, period } in list_outage_runs(scenario, &fault, redundancy) {
            let EndedTrial { log, summary, .. } = run_trial(protocol, scenario, open, load, Some(fault));
            pace = log.measure(calm.busiest, &period);
            if summary.verdict == Verdict::Fail || !log.has_requests() || redundancy.is_measured(pace) {
                break;
            }
        }
    }
    (pace, calm.log.measure_cost())
}

struct EndedTrial {
    log: RequestLog,
    busiest: NodeId,
    summary: Summary,
}

/// Runs the nodes of a scenario with a drawn load, and without its own faults.
fn run_trial(
    protocol: &dyn Protocol,
    given: &Scenario,
    open: OpenSettings,
    load: Load,
    fault: Option<Fault>,
) -> EndedTrial {
    let mut scenario = Scenario {
        seed: 0,
        nemesis: None,
        operations: None,
        faults: fault.into_iter().collect(),
        deviations: Vec::new(),
        ..given.clone()
    };
    let is_costly = find_rate(given).is_some_and(|rate| rate > MAX_KEPT_RATE);
    load.apply(&mut scenario, OpenSettings { time_limit: true, rate: open.rate || is_costly, ..open });

    let mut log = RequestLog::default();
    let mut finder =
        BusiestFinder::new(scenario.nodes, scenario.members().iter().next().unwrap_or(NodeId(0)));
    let mut messages = MessageObserver(&mut finder);
    let mut observers = MultiObserver(vec![&mut log, &mut messages]);
    let summary = protocol.run_steered(&scenario, &Steering::default(), &mut observers);
    EndedTrial { log, busiest: finder.busiest(), summary }
}

struct MessageObserver<'a>(&'a mut BusiestFinder);

impl Observer for MessageObserver<'_> {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        self.0.see(event);
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
