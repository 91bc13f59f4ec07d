//! The first runs of a hunt, and the plan that follows from them: one run without faults, and then some without a node that matters.

use rumormill_core::internal::FaultScope;

use super::hunt::{Hunt, MeasuredRun};
use super::hunt_result::Calibrated;
use super::pace::{Pace, RequestLog};
use super::plan::{Measurements, Plan};
use super::progress::StatusLine;
use super::settings::Settings;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::deployment::Deployment;
use crate::failure::Failure;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};
use crate::workload::Verdict;

/// Seconds of requests without faults: in the first run, and before most outages.
const CALM_SECONDS: u64 = 3;

const OUTAGE_START: Time = Time::from_nanos(CALM_SECONDS * 1_000_000_000);

/// Maximum number of servers that are taken away in turn, as long as the clients of the others notice nothing.
const MAX_TRIED_SERVERS: usize = 4;

/// Maximum number of requests in a run with an outage.
const TRIAL_REQUESTS: f64 = 130.0;

/// Requests per second without faults. The second rate is tried if too few succeed for a verdict.
const CALM_RATES: [f64; 2] = [10.0, 20.0];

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

/// The outages of a node without peers. The second one is tried if no request succeeds after the first.
const OUTAGES_WITHOUT_PEERS: [OutageSeconds; 2] = [
    OutageSeconds { before: 1, during: 1, after: 2 },
    OutageSeconds { before: CALM_SECONDS, during: 1, after: 6 },
];

/// From this unit on, a run has room for so few rounds that most would have no failover. Then every other one begins with one.
const SLOW_UNIT: Span = Span::from_secs(10);

/// What the outage of one node has shown.
#[derive(Default)]
struct OutageTrial {
    pace: Pace,
    /// Whether it has made a difference to requests. Otherwise the pace says nothing about the system.
    is_noticed: bool,
    has_failed: bool,
    has_new_failure: bool,
    spins: bool,
}

/// The outage from which the system took longest to recover.
#[derive(Default)]
struct SlowestOutage {
    pace: Pace,
    /// The outage with which some runs begin, if the failover after it is slow.
    opening: Option<Fault>,
}

struct Calibration<'a> {
    hunt: &'a Hunt<'a>,
    /// The settings as the user has given them, and their scenario.
    settings: Settings,
    scenario: Scenario,
    count_run: &'a dyn Fn(MeasuredRun),
    status: StatusLine,
}

/// Returns the plan of a hunt and the settings that were chosen for it, or `None` if the hunt ends here.
///
/// `count_run` gets the trials that fail, or that keep the hunt from passing.
pub(super) fn calibrate(
    hunt: &Hunt<'_>,
    count_run: &dyn Fn(MeasuredRun),
) -> Result<Option<(Plan, Calibrated)>, Failure> {
    let mut settings = hunt.settings.clone();
    let scenario = (hunt.load)(&settings)?;
    // The timeout of a command follows from the time limit, which the hunt changes.
    settings.load.timeout = Some(scenario.timeout);
    let calibration =
        Calibration { hunt, settings, scenario, count_run, status: StatusLine::new(hunt.batch.progress) };

    calibration.status.show("running without faults");
    let run_calm = |rate| calibration.run_trial(Span::from_secs(CALM_SECONDS), rate, None);
    let mut trial = run_calm(CALM_RATES[0])?;
    if trial.as_ref().is_some_and(|(run, _)| run.is_too_small) && hunt.settings.load.rate.is_none() {
        trial = run_calm(CALM_RATES[1])?;
    }
    let Some((run, calm)) = trial else { return Ok(None) };
    let busiest = run.busiest;
    let goes_on = match run.outcome.verdict {
        _ if run.outcome.known.unjudged_runs > 0 => false,
        Verdict::Pass => true,
        // Faults may break the checks that pass without them.
        Verdict::Fail => run.has_passed_check && !hunt.batch.stop.fail_fast,
        Verdict::Unknown => false,
    };
    if run.has_failed || !goes_on {
        count_run(run);
    }
    if !goes_on {
        return Ok(None);
    }

    let Some(SlowestOutage { pace, opening }) = calibration.find_slowest_outage(busiest)? else {
        return Ok(None);
    };
    Plan::new(hunt, &calibration.settings, Measurements { calm, pace, opening }).map(Some)
}

impl Calibration<'_> {
    /// Takes nodes away in turn, unless the interval of the faults is given. Returns `None` if the hunt ends here.
    fn find_slowest_outage(&self, busiest: NodeId) -> Result<Option<SlowestOutage>, Failure> {
        if self.settings.faults.interval.is_some() {
            return Ok(Some(SlowestOutage::default()));
        }
        let mut slowest: Option<SlowestOutage> = None;
        for (node, fault) in list_outages(&self.scenario, self.settings.nodes.system_file(), busiest) {
            self.status.show(&format!("measuring how long the system takes to do without {node}"));
            let Some(trial) = self.try_outage(node, &fault)? else { return Ok(None) };
            if trial.has_new_failure && self.hunt.batch.stop.fail_fast {
                return Ok(None);
            }

            // A later node may be a proxy, whose restart says nothing about a failover behind it.
            let is_conclusive = trial.is_noticed && (slowest.is_none() || trial.pace.failover_ns.is_some());
            if slowest.as_ref().is_none_or(|slowest| trial.pace.to_unit() > slowest.pace.to_unit()) {
                let opening = choose_opening(&self.scenario, node, fault, trial.pace);
                slowest = Some(SlowestOutage { pace: trial.pace, opening });
            }
            if trial.has_failed || trial.spins || is_conclusive {
                break;
            }
        }
        Ok(Some(slowest.unwrap_or_default()))
    }

    /// Takes a node away for longer and longer, until there is a failover. Returns `None` after a signal.
    fn try_outage(&self, node: NodeId, fault: &FaultKind) -> Result<Option<OutageTrial>, Failure> {
        let has_peers = match self.settings.nodes.system_file() {
            Some(file) => file.nodes_of(file.role_of(node), &file.members()).len() > 1,
            None => self.scenario.nodes > 1,
        };
        let mut trial = OutageTrial::default();
        for OutageSeconds { before, during, after } in
            if has_peers { OUTAGES_WITH_PEERS } else { OUTAGES_WITHOUT_PEERS }
        {
            let start = Time::ZERO + self.scenario.warmup + Span::from_secs(before);
            let period = start..start + Span::from_secs(during);
            let outage = Fault { at: start, lasts: Some(Span::from_secs(during)), fault: fault.clone() };
            let time_limit = Span::from_secs(before + during + after);
            let rate = (TRIAL_REQUESTS / time_limit.as_secs_f64()).round().min(CALM_RATES[0]);
            let Some((run, log)) = self.run_trial(time_limit, rate, Some(outage))? else {
                return Ok(None);
            };

            trial.pace = log.measure(node, &period);
            trial.is_noticed |= trial.pace.failover_ns.is_none() || log.has_disturbance(node, &period);
            trial.has_failed = run.has_failed;
            trial.has_new_failure = !run.failures.is_empty();
            trial.spins = run.spins;
            if trial.has_failed || trial.spins {
                (self.count_run)(run);
                break;
            }
            let is_measured =
                trial.pace.failover_ns.is_some() || (!has_peers && trial.pace.restart_ns.is_some());
            if run.reach.requests == 0 || is_measured {
                break;
            }
        }
        Ok(Some(trial))
    }

    /// Makes a run with one fault at most. Returns `None` after a signal.
    fn run_trial(
        &self,
        time_limit: Span,
        rate: f64,
        fault: Option<Fault>,
    ) -> Result<Option<(MeasuredRun, RequestLog)>, Failure> {
        let mut settings = self.settings.clone();
        settings.faults.kinds.clear();
        settings.load.time_limit = Some(time_limit);
        settings.load.rate.get_or_insert(rate);
        if let Some(file) = &mut settings.scenario_file {
            file.remove_key("operations");
            file.remove_key("faults");
        }

        // An upgrade or a fault of --set would be measured, too, and a drawn count may leave out the node.
        let mut scenario = (self.hunt.load)(&settings)?;
        scenario.faults = Vec::from_iter(fault);
        if let Some(system) = &mut scenario.system {
            system.draws_counts = false;
        }

        let log = if scenario.faults.is_empty() && settings.nodes.has_client_programs() {
            RequestLog::with_client_work()
        } else {
            RequestLog::default()
        };
        let sorter = self.hunt.to_sorter();
        self.hunt
            .interrupt
            .run_interruptible(move || MeasuredRun::of_trial(sorter, &scenario, log))?
            .transpose()
    }
}

/// Returns the outage with which every other run begins, if the failover after it is slow.
fn choose_opening(scenario: &Scenario, node: NodeId, fault: FaultKind, pace: Pace) -> Option<Fault> {
    let may_be_absent = scenario.system.iter().any(|system| system.optional.contains(node));
    if pace.failover_ns.is_none() || pace.to_unit() < SLOW_UNIT || may_be_absent {
        return None;
    }
    Some(Fault { at: OUTAGE_START + scenario.warmup, lasts: Some(pace.to_unit()), fault })
}

/// Returns the nodes to take away one after another, each with a fault of the scenario's kinds that does so.
///
/// The busiest node comes first. Among servers it may be a replica that no request needs, so one node of each role follows, and then the others.
fn list_outages(scenario: &Scenario, file: Option<&Deployment>, busiest: NodeId) -> Vec<(NodeId, FaultKind)> {
    let kinds = scenario.nemesis.as_ref().map_or(&[][..], |nemesis| &nemesis.kinds);
    let members = scenario.members();
    let scope = file.map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members));
    let is_first_of_role =
        |node| file.is_some_and(|file| file.nodes_of(file.role_of(node), &members).first() == Some(&node));

    let mut nodes = Vec::from_iter(scope.nodes.iter());
    nodes.sort_by_cached_key(|&node| (node != busiest, !is_first_of_role(node)));
    let outages = nodes.into_iter().filter_map(|node| Some((node, choose_outage(&scope, node, kinds)?)));
    outages.take(if file.is_some() { MAX_TRIED_SERVERS } else { 1 }).collect()
}

fn choose_outage(scope: &FaultScope, node: NodeId, kinds: &[NemesisKind]) -> Option<FaultKind> {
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
