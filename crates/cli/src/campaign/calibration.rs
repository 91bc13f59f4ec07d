//! Makes the first runs of a hunt, and the plan that follows from them. The engine chooses the trials, as it
//! does for tests. A hunt of programs may add one that counts the reads of the clock.
//!
//! Each result decides which run follows. Spare jobs make the likely ones ahead, which changes no result.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::machine::ClockStep;
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::fault::{Fault, FaultKind, NemesisKind};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::core_count;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::{Offset, Span, Time};
use rumormill_programs::deployment::Deployment;
use rumormill_search::lookahead::with_lookahead;
use rumormill_search::plan as shared;
use rumormill_search::plan::loads::Load;
use rumormill_search::plan::pace::{Cost, Pace, RequestLog};
use rumormill_search::plan::trials::{
    CALM_LOADS, CALM_SECONDS, Calibration, Observation, Outage, Redundancy, TrialEnd, TrialRunner,
    choose_outage,
};
use rumormill_search::walks::OpenSettings;

use super::hunt_setup::Hunt;
use super::measured_run::MeasuredRun;
use super::plan::Plan;
use super::settings::Settings;
use super::settings::event_budget::EventBudget;
use super::strategy_parts::planner::Measurements;
use crate::failure::Failure;
use crate::results::progress::StatusLine;

mod trials;

use trials::{Trial, Trials};

const OUTAGE_START: Time = Time::from_nanos(CALM_SECONDS * 1_000_000_000);

/// Maximum number of servers that are taken away in turn, as long as the clients of the others notice
/// nothing.
const MAX_TRIED_SERVERS: usize = 4;

/// From this unit on, a run has room for so few rounds that most would have no failover.
/// Then every other one begins with one.
const SLOW_UNIT: Span = Span::from_secs(10);

struct HuntTrials<'a, 'scope, 'env> {
    hunt: &'a Hunt<'a>,
    /// The settings as the user has given them, and their scenario.
    settings: &'a Settings,
    scenario: &'a Scenario,
    count_run: &'a dyn Fn(MeasuredRun),
    trials: Trials<'scope, 'env>,
    status: StatusLine,
    /// What the run without faults has cost, once it is known and if runs have a budget.
    cost: Option<Cost>,
    /// Whether the system has used TCP in any trial.
    has_tcp: bool,
    /// The error that has ended the calibration.
    failure: Option<Failure>,
}

/// Returns the plan of a hunt, or `None` if the hunt ends here.
///
/// `count_run` gets the trials that fail, or that keep the hunt from passing.
pub(super) fn calibrate(hunt: &Hunt<'_>, count_run: &dyn Fn(MeasuredRun)) -> Result<Option<Plan>, Failure> {
    let mut settings = hunt.settings.clone();
    let scenario = (hunt.load)(&settings)?;

    // The timeout of a command follows from the time limit, which the hunt changes.
    settings.load.timeout = Some(scenario.timeout);

    // Trials of nodes in Rust are mostly too short to repay a guess.
    let jobs = if hunt.subject.program.is_some() { hunt.batch.jobs.unwrap_or_else(core_count) } else { 1 };
    let run = |trial: &Trial| trial.run(hunt, &settings);

    let measured = with_lookahead(jobs, &run, |lookahead| {
        let mut runner = HuntTrials {
            hunt,
            settings: &settings,
            scenario: &scenario,
            count_run,
            trials: Trials::new(hunt, lookahead),
            status: StatusLine::new(hunt.batch.progress),
            cost: None,
            has_tcp: false,
            failure: None,
        };
        runner.status.show("running without faults");
        Trial { load: CALM_LOADS[0], fault: None, cost: None }.log(hunt, &settings)?;

        let measurements = runner.measure();
        runner.failure.map_or(Ok(measurements), Err)
    })?;
    measured.map(|measurements| Plan::new(hunt, &settings, measurements)).transpose()
}

/// The methods that return an option return `None` if the hunt ends.
impl HuntTrials<'_, '_, '_> {
    fn measure(&mut self) -> Option<Measurements> {
        let open = OpenSettings { rate: self.settings.load.rate.is_none(), ..OpenSettings::default() };
        let Calibration { calm_load, calm, slowest } = shared::trials::calibrate(self.scenario, open, self)?;
        let has_tcp = self.has_tcp;

        let pace = slowest.as_ref().map_or_default(|(_, pace)| *pace);
        let opening = slowest.and_then(|(outage, pace)| choose_opening(self.scenario, outage, pace));
        Some(Measurements { calm, has_tcp, clock_tasks: self.list_clock_reads(calm_load)?, pace, opening })
    }

    /// Returns the usual tasks with their reads of the wall clock, if the hunt steps clocks.
    ///
    /// Only a fault that waits for reads counts them, so the run without faults is made again with one.
    fn list_clock_reads(&mut self, load: Load) -> Option<Vec<UsualTask>> {
        let steps_clocks =
            self.scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::ClockStep));
        if !steps_clocks || self.hunt.subject.program.is_none() {
            return Some(Vec::new());
        }

        self.status.show("counting the reads of the clock");
        let nodes = NodeSet::from_nodes(self.scenario.members().iter());
        let step = ClockStep::between_reads(nodes, Offset::from_nanos(1), u32::MAX);
        let at = Time::ZERO + self.scenario.warmup;
        let fault = Fault { at, lasts: Some(load.time_limit), fault: FaultKind::ClockStep(step) };
        let (_, log) = self.take(&Trial { load, fault: Some(fault), cost: self.cost }, &[])?;
        Some(log.tasks)
    }

    fn to_trial(&self, trial: &shared::trials::Trial) -> Trial {
        Trial { load: trial.load, fault: trial.outage.clone().map(|(_, fault)| fault), cost: self.cost }
    }

    fn take(&mut self, trial: &Trial, likely: &[Trial]) -> Option<(MeasuredRun, RequestLog)> {
        self.trials.take(trial, likely).unwrap_or_else(|failure| {
            self.failure = Some(failure);
            None
        })
    }

    /// Counts the last run without faults if it has failed, ends the hunt, or was forgiven something.
    /// Returns `None` if the hunt ends with it.
    fn judge_calm_run(&self, run: MeasuredRun) -> Option<TrialEnd> {
        let goes_on = match run.outcome.verdict {
            _ if run.outcome.known.unjudged_runs > 0 => false,
            Verdict::Pass => true,
            // Faults may break the checks that pass without them.
            Verdict::Fail => run.has_passed_check && !self.hunt.batch.stop.fail_fast,
            Verdict::Unknown => false,
        };

        // No fault explains what this run was forgiven, so the report needs its warnings.
        if run.has_failed || !goes_on || !run.outcome.forgiven.is_empty() {
            (self.count_run)(run);
        }
        goes_on.then_some(TrialEnd::Measured)
    }

    /// Counts a run with an outage, if it matters.
    fn judge_outage_run(&self, run: MeasuredRun) -> Option<TrialEnd> {
        let ends_hunt = run.is_out_of_events || (!run.failures.is_empty() && self.hunt.batch.stop.fail_fast);
        if !ends_hunt && !run.has_failed && !run.spins {
            return Some(TrialEnd::Measured);
        }

        (self.count_run)(run);
        if ends_hunt { None } else { Some(TrialEnd::Failed) }
    }
}

impl TrialRunner for HuntTrials<'_, '_, '_> {
    /// There are none if the interval of the faults is given.
    fn list_outages(&self, busiest: NodeId) -> Vec<Outage> {
        if self.settings.faults.interval.is_some() {
            return Vec::new();
        }
        list_outages(self.scenario, self.settings.nodes.system_file(), busiest)
    }

    fn run(
        &mut self,
        trial: &shared::trials::Trial,
        likely: &[shared::trials::Trial],
    ) -> Option<Observation> {
        if let Some((node, _)) = &trial.outage {
            self.status.show(&format!("measuring how long the system takes to do without {node}"));
        }

        // Trials with a budget cannot be made ahead, because it follows from the cost of the first one.
        let lacks_cost = EventBudget::new(self.settings).is_some() && self.cost.is_none();
        let likely: Vec<_> =
            if lacks_cost { Vec::new() } else { likely.iter().map(|next| self.to_trial(next)).collect() };
        let (run, log) = self.take(&self.to_trial(trial), &likely)?;
        self.has_tcp |= log.has_tcp;

        let busiest = run.busiest;
        let end = if trial.outage.is_some() {
            self.judge_outage_run(run)?
        } else if run.is_too_small && trial.can_grow() {
            TrialEnd::TooSmall
        } else {
            self.cost = lacks_cost.then(|| log.measure_cost());
            self.judge_calm_run(run)?
        };
        Some(Observation { log, busiest, end })
    }
}

/// Returns the outage with which every other run begins, if the failover after it is slow.
fn choose_opening(scenario: &Scenario, Outage { node, fault, .. }: Outage, pace: Pace) -> Option<Fault> {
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
fn list_outages(scenario: &Scenario, file: Option<&Deployment>, busiest: NodeId) -> Vec<Outage> {
    let kinds = scenario.nemesis.as_ref().map_or(&[][..], |nemesis| &nemesis.kinds);
    let members = scenario.members();
    let scope = file.map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members));
    let is_first_of_role =
        |node| file.is_some_and(|file| file.nodes_of(file.role_of(node), &members).first() == Some(&node));

    let mut nodes: Vec<_> = scope.nodes.iter().collect();
    nodes.sort_by_cached_key(|&node| (node != busiest, !is_first_of_role(node)));

    let count_peers = |node| {
        file.map_or(scenario.nodes as usize, |file| file.nodes_of(file.role_of(node), &file.members()).len())
    };
    let outages = nodes.into_iter().filter_map(|node| {
        Some(Outage {
            node,
            fault: choose_outage(&scope, node, kinds)?,
            redundancy: Redundancy::among(count_peers(node)),
        })
    });
    outages.take(if file.is_some() { MAX_TRIED_SERVERS } else { 1 }).collect()
}
