//! The first runs of a hunt, and the plan that follows from them: one run without faults, some without a node
//! that matters, and perhaps one that counts the reads of the clock.
//!
//! Each result decides which run follows. Spare jobs make the likely ones ahead, which changes no result.

use std::cell::Cell;
use std::ops::Range;

use rumormill_core::internal::plan::{
    CALM_LOADS, CALM_SECONDS, Cost, OutageRun, Pace, Redundancy, choose_outage, list_outage_runs,
};
use rumormill_core::internal::script::UsualTask;
use rumormill_core::internal::{ClockStep, FaultScope, with_lookahead};

use super::hunt_setup::Hunt;
use super::measured_run::MeasuredRun;
use super::plan::Plan;
use super::settings::Settings;
use super::settings::event_budget::EventBudget;
use super::strategy_parts::planner::Measurements;
use crate::base::id::{NodeId, NodeSet};
use crate::base::thread_pool::core_count;
use crate::base::time::{Offset, Span, Time};
use crate::deployment::Deployment;
use crate::failure::Failure;
use crate::results::progress::StatusLine;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};
use crate::workload::Verdict;

mod trials;

use trials::{Trial, Trials};

const OUTAGE_START: Time = Time::from_nanos(CALM_SECONDS * 1_000_000_000);

/// Maximum number of servers that are taken away in turn, as long as the clients of the others notice
/// nothing.
const MAX_TRIED_SERVERS: usize = 4;

/// From this unit on, a run has room for so few rounds that most would have no failover.
/// Then every other one begins with one.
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
    settings: &'a Settings,
    scenario: &'a Scenario,
    count_run: &'a dyn Fn(MeasuredRun),
    status: StatusLine,
    /// What the run without faults has cost, once it is known and if runs have a budget.
    cost: Cell<Option<Cost>>,
    /// Whether the system has used TCP in a run with an outage.
    has_tcp_in_outage: Cell<bool>,
}

/// Returns the plan of a hunt, or `None` if the hunt ends here.
///
/// `count_run` gets the trials that fail, or that keep the hunt from passing.
pub(super) fn calibrate(hunt: &Hunt<'_>, count_run: &dyn Fn(MeasuredRun)) -> Result<Option<Plan>, Failure> {
    let mut settings = hunt.settings.clone();
    let scenario = (hunt.load)(&settings)?;

    // The timeout of a command follows from the time limit, which the hunt changes.
    settings.load.timeout = Some(scenario.timeout);
    let status = StatusLine::new(hunt.batch.progress);
    let calibration = Calibration {
        hunt,
        settings: &settings,
        scenario: &scenario,
        count_run,
        status,
        cost: Cell::new(None),
        has_tcp_in_outage: Cell::new(false),
    };

    // A run of nodes in Rust cannot be abandoned, so a wrong guess would cost time.
    let jobs = if hunt.subject.program.is_some() { hunt.batch.jobs.unwrap_or_else(core_count) } else { 1 };
    let run = |trial: &Trial| trial.run(hunt, &settings);

    let measured =
        with_lookahead(jobs, &run, |lookahead| measure(&calibration, &mut Trials::new(hunt, lookahead)))?;
    measured.map(|measurements| Plan::new(hunt, &settings, measurements)).transpose()
}

/// Makes all runs of the calibration. Returns `None` if the hunt ends here.
fn measure(
    calibration: &Calibration<'_>,
    trials: &mut Trials<'_, '_>,
) -> Result<Option<Measurements>, Failure> {
    let Calibration { hunt, settings, scenario, count_run, .. } = *calibration;
    calibration.status.show("running without faults");
    let [slow, fast, longer @ ..] = CALM_LOADS.map(|load| Trial { load, fault: None, cost: None });
    slow.log(hunt, settings)?;

    // The busiest node is not known yet, but it only changes the order of the outages.
    let first_node = scenario.members().iter().next().unwrap_or(NodeId(0));
    let budget = EventBudget::new(settings);

    // Trials with a budget cannot be made ahead, because it follows from the cost of this one.
    let outages = if budget.is_some() { Vec::new() } else { calibration.list_outages(first_node) };
    let likely = calibration.list_first_trials(&outages);
    let mut trial = trials.take(&slow, &likely)?;
    let mut calm_trial = slow;
    for larger in hunt.settings.load.rate.is_none().then_some(fast).into_iter().chain(longer) {
        if trial.as_ref().is_some_and(|(run, _)| run.is_too_small) {
            trial = trials.take(&larger, &likely)?;
            calm_trial = larger;
        }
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

    // No fault explains what this run was forgiven, so the report needs its warnings.
    if run.has_failed || !goes_on || !run.outcome.forgiven.is_empty() {
        count_run(run);
    }
    if !goes_on {
        return Ok(None);
    }

    calibration.cost.set(budget.map(|_| calm.measure_cost()));
    let Some(SlowestOutage { pace, opening }) = calibration.find_slowest_outage(trials, busiest)? else {
        return Ok(None);
    };
    let Some(clock_tasks) = calibration.list_clock_reads(trials, &calm_trial)? else { return Ok(None) };
    let has_tcp = calm.has_tcp || calibration.has_tcp_in_outage.get();
    Ok(Some(Measurements { calm, has_tcp, clock_tasks, pace, opening }))
}

impl Calibration<'_> {
    /// Returns the usual tasks with their reads of the wall clock, if the hunt steps clocks.
    /// Returns `None` if the hunt ends here.
    ///
    /// Only a fault that waits for reads counts them, so the `calm` trial is made again with one.
    fn list_clock_reads(
        &self,
        trials: &mut Trials<'_, '_>,
        calm: &Trial,
    ) -> Result<Option<Vec<UsualTask>>, Failure> {
        let steps_clocks =
            self.scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::ClockStep));
        if !steps_clocks || self.hunt.subject.program.is_none() {
            return Ok(Some(Vec::new()));
        }

        self.status.show("counting the reads of the clock");
        let nodes = NodeSet::from_nodes(self.scenario.members().iter());
        let step = ClockStep::between_reads(nodes, Offset::from_nanos(1), u32::MAX);
        let at = Time::ZERO + self.scenario.warmup;
        let fault = Fault { at, lasts: Some(calm.load.time_limit), fault: FaultKind::ClockStep(step) };
        let trial = Trial { fault: Some(fault), cost: self.cost.get(), ..calm.clone() };
        Ok(trials.take(&trial, &[])?.map(|(_, log)| log.tasks))
    }

    /// Returns the nodes to take away, each with its fault.
    /// There are none if the interval of the faults is given.
    fn list_outages(&self, busiest: NodeId) -> Vec<(NodeId, FaultKind)> {
        if self.settings.faults.interval.is_some() {
            return Vec::new();
        }
        list_outages(self.scenario, self.settings.nodes.system_file(), busiest)
    }

    fn find_redundancy(&self, node: NodeId) -> Redundancy {
        Redundancy::among(match self.settings.nodes.system_file() {
            Some(file) => file.nodes_of(file.role_of(node), &file.members()).len(),
            None => self.scenario.nodes as usize,
        })
    }

    /// Returns the trials that take a node away, the shortest first, each with the period of its outage.
    fn list_trials(&self, node: NodeId, fault: &FaultKind) -> Vec<(Trial, Range<Time>)> {
        let mut trials = Vec::new();
        for OutageRun { load, fault, period } in
            list_outage_runs(self.scenario, fault, self.find_redundancy(node))
        {
            trials.push((Trial { load, fault: Some(fault), cost: self.cost.get() }, period));
        }
        trials
    }

    /// Returns the shortest trial of each outage.
    fn list_first_trials(&self, outages: &[(NodeId, FaultKind)]) -> Vec<Trial> {
        let mut trials = Vec::new();
        for (node, fault) in outages {
            let (shortest, _) = self.list_trials(*node, fault).swap_remove(0);
            trials.push(shortest);
        }
        trials
    }

    /// Takes nodes away in turn. Returns `None` if the hunt ends here.
    fn find_slowest_outage(
        &self,
        trials: &mut Trials<'_, '_>,
        busiest: NodeId,
    ) -> Result<Option<SlowestOutage>, Failure> {
        let outages = self.list_outages(busiest);
        let mut slowest: Option<SlowestOutage> = None;
        for (index, (node, fault)) in outages.iter().cloned().enumerate() {
            self.status.show(&format!("measuring how long the system takes to do without {node}"));
            let likely = self.list_first_trials(&outages[index + 1..]);
            let Some(trial) = self.try_outage(trials, node, &fault, &likely)? else { return Ok(None) };
            if trial.has_new_failure && self.hunt.batch.stop.fail_fast {
                return Ok(None);
            }

            // A later node may be a proxy, whose restart says nothing about a failover behind it.
            let is_conclusive = trial.is_noticed && (slowest.is_none() || trial.pace.failover_ns.is_some());
            if slowest.as_ref().is_none_or(|slowest| trial.pace.to_unit() > slowest.pace.to_unit()) {
                let opening = choose_opening(self.scenario, node, fault, trial.pace);
                slowest = Some(SlowestOutage { pace: trial.pace, opening });
            }

            if trial.has_failed || trial.spins || is_conclusive {
                break;
            }
        }

        Ok(Some(slowest.unwrap_or_default()))
    }

    /// Takes a node away for longer and longer, until there is a failover. `likely` are the trials that may
    /// follow. Returns `None` if the hunt ends here.
    fn try_outage(
        &self,
        trials: &mut Trials<'_, '_>,
        node: NodeId,
        fault: &FaultKind,
        likely: &[Trial],
    ) -> Result<Option<OutageTrial>, Failure> {
        let mut trial = OutageTrial::default();
        for (planned, period) in self.list_trials(node, fault) {
            let Some((run, log)) = trials.take(&planned, likely)? else { return Ok(None) };
            if log.has_tcp {
                self.has_tcp_in_outage.set(true);
            }

            trial.pace = log.measure(node, &period);
            trial.is_noticed |= trial.pace.failover_ns.is_none() || log.has_disturbance(node, &period);
            trial.has_failed = run.has_failed;
            trial.has_new_failure = !run.failures.is_empty();
            trial.spins = run.spins;
            if run.is_out_of_events {
                (self.count_run)(run);
                return Ok(None);
            }
            if trial.has_failed || trial.spins {
                (self.count_run)(run);
                break;
            }

            if run.reach.requests == 0 || self.find_redundancy(node).is_measured(trial.pace) {
                break;
            }
        }
        Ok(Some(trial))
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
/// The busiest node comes first. Among servers it may be a replica that no request needs, so one node of each
/// role follows, and then the others.
fn list_outages(scenario: &Scenario, file: Option<&Deployment>, busiest: NodeId) -> Vec<(NodeId, FaultKind)> {
    let kinds = scenario.nemesis.as_ref().map_or(&[][..], |nemesis| &nemesis.kinds);
    let members = scenario.members();
    let scope = file.map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members));
    let is_first_of_role =
        |node| file.is_some_and(|file| file.nodes_of(file.role_of(node), &members).first() == Some(&node));

    let mut nodes: Vec<_> = scope.nodes.iter().collect();
    nodes.sort_by_cached_key(|&node| (node != busiest, !is_first_of_role(node)));
    let outages = nodes.into_iter().filter_map(|node| Some((node, choose_outage(&scope, node, kinds)?)));
    outages.take(if file.is_some() { MAX_TRIED_SERVERS } else { 1 }).collect()
}
