//! The first runs of a hunt, and the plan that follows from them: one run without faults, and then some without a node that matters.

use rumormill_core::internal::FaultScope;

use super::hunt::{Hunt, MeasuredRun};
use super::hunt_result::Calibrated;
use super::pace::{Pace, RequestLog, Stress, to_time_limit};
use super::plan::Plan;
use super::progress::StatusLine;
use super::settings::{LatencyShape, Settings};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::deployment::Deployment;
use crate::failure::Failure;
use crate::registry::command;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, Group, NemesisKind, Partition};
use crate::workload::Verdict;

/// Seconds of requests without faults: in the first run, and before and after the outage in the second.
const CALM_SECONDS: u64 = 3;

const OUTAGE_START: Time = Time::from_nanos(CALM_SECONDS * 1_000_000_000);

/// Maximum number of servers that are taken away in turn, as long as the clients of the others notice nothing.
const MAX_TRIED_SERVERS: usize = 4;

/// Maximum number of requests in each of these runs.
const TRIAL_REQUESTS: f64 = 250.0;

/// Seconds of the outage. The second one is tried if there is no failover in the first, although the node has peers.
const OUTAGE_SECONDS: [u64; 2] = [12, 72];

/// Seconds of the outage of a node without peers.
const SHORT_OUTAGE_SECONDS: [u64; 1] = [1];

/// From this unit on, a run has room for so few rounds that most would have no failover. Then every other one begins with one.
const SLOW_UNIT: Span = Span::from_secs(10);

/// The bounds of the number of requests that are sent almost at once. So they overlap in most runs, whatever their rate.
const BATCH_SIZES: [u32; 2] = [1, 8];

/// The least and the greatest number of keys of transactions in a stress run. A cycle needs two, and is rare among many.
const KEY_COUNTS: [u32; 2] = [2, 4];

/// The bounds of their maximum length. Long ones overlap more.
const TXN_LENGTHS: [u32; 2] = [4, 10];

/// The bounds of the writes of a key. With few, many are inserts, which conflict in other ways than updates.
const WRITES_PER_KEY: [u32; 2] = [2, 8];

/// What the outage of one node has shown.
#[derive(Default)]
struct OutageTrial {
    pace: Pace,
    /// Whether it has made a difference to requests. Otherwise the pace says nothing about the system.
    is_noticed: bool,
    has_failed: bool,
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
    let Some((run, calm)) = calibration.run_trial(Span::from_secs(CALM_SECONDS), None)? else {
        return Ok(None);
    };
    if run.outcome.verdict != Verdict::Pass {
        count_run(run);
        return Ok(None);
    }

    let Some(slowest) = calibration.find_slowest_outage(run.busiest)? else { return Ok(None) };
    calibration.to_plan(&calm, slowest).map(Some)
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
            if trial.has_failed && self.hunt.batch.stop.fail_fast {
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
        let start = OUTAGE_START + self.scenario.warmup;
        let mut trial = OutageTrial::default();
        for &seconds in if has_peers { &OUTAGE_SECONDS[..] } else { &SHORT_OUTAGE_SECONDS } {
            let period = start..start + Span::from_secs(seconds);
            let outage = Fault { at: start, lasts: Some(Span::from_secs(seconds)), fault: fault.clone() };
            let Some((run, log)) =
                self.run_trial(Span::from_secs(seconds + 3 * CALM_SECONDS), Some(outage))?
            else {
                return Ok(None);
            };

            trial.pace = log.measure(node, &period);
            trial.is_noticed |= trial.pace.failover_ns.is_none() || log.has_disturbance(node, &period);
            trial.has_failed = run.outcome.verdict == Verdict::Fail;
            trial.spins = run.spins;
            if trial.has_failed || trial.spins {
                (self.count_run)(run);
                break;
            }
            if run.reach.requests == 0 || trial.pace.failover_ns.is_some() {
                break;
            }
        }
        Ok(Some(trial))
    }

    /// Makes a run with one fault at most. Returns `None` after a signal.
    fn run_trial(
        &self,
        time_limit: Span,
        fault: Option<Fault>,
    ) -> Result<Option<(MeasuredRun, RequestLog)>, Failure> {
        let mut settings = self.settings.clone();
        settings.faults.kinds.clear();
        settings.load.time_limit = Some(time_limit);
        settings.load.rate.get_or_insert((TRIAL_REQUESTS / time_limit.as_secs_f64()).round().min(20.0));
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

        let subject = self.hunt.subject;
        self.hunt.interrupt.run_interruptible(move || MeasuredRun::of_trial(subject, &scenario))?.transpose()
    }

    /// Fills the open settings from the measurements.
    fn to_plan(
        &self,
        calm: &RequestLog,
        SlowestOutage { pace, opening }: SlowestOutage,
    ) -> Result<(Plan, Calibrated), Failure> {
        let mut settings = self.settings.clone();
        let unit = *settings.faults.interval.get_or_insert(pace.to_unit());
        let limit_of_file = settings.nodes.system_file().and_then(|file| file.time_limit).unwrap_or_default();
        let time_limit = *settings.load.time_limit.get_or_insert(to_time_limit(unit).max(limit_of_file));
        let rate = *settings.load.rate.get_or_insert(calm.measure_cost().to_rate(time_limit.as_secs_f64()));
        settings
            .faults
            .delay
            .get_or_insert(Span::from_nanos((unit.as_nanos() / 2).min(time_limit.as_nanos() / 8)));
        settings.load.batch = Some(BATCH_SIZES);

        let usual = (self.hunt.load)(&settings)?;
        let capacity = self.count_stress_clients(&usual).map(|count| calm.measure_capacity(count));
        let stress = capacity.and_then(|capacity| Stress::new(capacity, time_limit.as_secs_f64(), rate));

        let mut plan = Plan::new(usual);
        plan.add_clock_runs();
        if self.settings.faults.delay.is_none() && Time::ZERO + time_limit > OUTAGE_START {
            // Faults end with the load, and a written one that would outlast it gets a warning.
            let room = (Time::ZERO + time_limit).since(OUTAGE_START);
            plan.opening = opening.map(|fault| Fault { lasts: fault.lasts.min(Some(room)), ..fault });
        }
        if let Some(load) = stress {
            plan.stress = Some(self.to_stress_scenario(settings, load)?);
        }
        Ok((
            plan,
            Calibrated { pace, unit_ns: unit.as_nanos(), time_limit_ns: time_limit.as_nanos(), rate, stress },
        ))
    }

    /// Returns the least number of clients in a stress run. `None` if the user has chosen the load, or no requests of programs can overlap.
    fn count_stress_clients(&self, usual: &Scenario) -> Option<u32> {
        let Settings { load, replaced_keys, scenario_file, nodes, workload, .. } = &self.settings;
        let is_load_open = load.time_limit.is_none()
            && load.rate.is_none()
            && load.availability.is_none()
            && replaced_keys.is_empty()
            && scenario_file.is_none();
        // An upgrade is part of every run, and takes its time.
        let has_upgrade = !usual.faults.is_empty();
        if !is_load_open || !nodes.has_client_programs() || has_upgrade || workload == command::NAME {
            return None;
        }
        let drawn = usual.load_ranges.and_then(|ranges| ranges.concurrency).map(to_upper_half);
        drawn.map(|[least, _]| least).or(usual.concurrency).filter(|count| *count > 1)
    }

    fn to_stress_scenario(&self, mut settings: Settings, load: Stress) -> Result<Scenario, Failure> {
        settings.load.time_limit = Some(Span::from_nanos(load.time_limit_ns));
        settings.load.rate = Some(load.rate);
        settings.network.latency_shape.get_or_insert(LatencyShape::Exponential);
        // The nemesis implies the ranges of the load, so it is loaded, too. For that its delay must fit into the time limit.
        settings.faults.delay = Some(Span::ZERO);

        let mut scenario = Scenario { nemesis: None, ..(self.hunt.load)(&settings)? };
        if let Some(ranges) = &mut scenario.load_ranges {
            ranges.concurrency = ranges.concurrency.map(to_upper_half);
            ranges.key_count = ranges.key_count.and(Some(KEY_COUNTS));
            ranges.max_txn_length = ranges.max_txn_length.and(Some(TXN_LENGTHS));
            ranges.max_writes_per_key = ranges.max_writes_per_key.and(Some(WRITES_PER_KEY));
        }
        Ok(scenario)
    }
}

fn to_upper_half([least, greatest]: [u32; 2]) -> [u32; 2] {
    [least.max(greatest / 2), greatest]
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
        Some(FaultKind::Partition(Partition::Groups(vec![Group::Nodes(nodes), Group::Nodes(peers)])))
    } else {
        None
    }
}
