//! Makes the runs of the calibration, several at a time. It does not know what they measure.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_harness::abandonment::with_abandonment;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_programs::clock::now;
use rumormill_search::lookahead::Lookahead;
use rumormill_search::plan::loads::Load;
use rumormill_search::plan::pace::{Cost, RequestLog};

use crate::campaign::hunt_setup::Hunt;
use crate::campaign::measured_run::MeasuredRun;
use crate::campaign::settings::Settings;
use crate::campaign::settings::event_budget::EventBudget;
use crate::campaign::strategy_parts::planner::separate_steps;
use crate::failure::Failure;

/// A run with one fault at most.
#[derive(Clone, PartialEq)]
pub(super) struct Trial {
    /// Its rate applies unless the user has chosen one.
    pub(super) load: Load,
    pub(super) fault: Option<Fault>,
    /// What the run without faults has cost. `None` for that run, and if runs have no budget.
    pub(super) cost: Option<Cost>,
}

/// What a trial has shown. `None` if it was cut short.
pub(super) type TrialResult = Result<Option<(MeasuredRun, RequestLog)>, Failure>;

/// The trials that are under way, and those that have ended before they were needed.
pub(super) struct Trials<'scope, 'env> {
    hunt: &'env Hunt<'env>,
    lookahead: Lookahead<'scope, 'env, Trial, TrialResult>,
    ended: Vec<(Trial, TrialResult)>,
}

impl Trial {
    pub(super) fn run(&self, hunt: &Hunt<'_>, settings: &Settings) -> TrialResult {
        let scenario = self.to_scenario(hunt, settings)?;
        MeasuredRun::of_trial(hunt.to_sorter(), &scenario, settings.nodes).map(Some)
    }

    /// Makes the run once more to log it, if the hunt logs anything.
    pub(super) fn log(&self, hunt: &Hunt<'_>, settings: &Settings) -> Result<(), Failure> {
        if !hunt.logs.is_empty() {
            let scenario = self.to_scenario(hunt, settings)?;
            let time_limits = hunt.time_limits;
            let log = || hunt.logs.log_run(hunt.subject.protocol, &scenario);
            with_abandonment(move || time_limits.is_too_late_for_first_runs(now()), log);
        }
        Ok(())
    }

    fn to_scenario(&self, hunt: &Hunt<'_>, settings: &Settings) -> Result<Scenario, Failure> {
        let mut settings = settings.clone();
        settings.faults.kinds.clear();
        settings.load.time_limit = Some(self.load.time_limit);
        let rate = *settings.load.rate.get_or_insert(self.load.rate);

        // The steps of an outage are not used.
        if self.fault.as_ref().is_none_or(|fault| matches!(fault.fault, FaultKind::ClockStep(_))) {
            separate_steps(&mut settings);
        }

        if let Some(file) = &mut settings.scenario_file {
            // An empty list says that the nodes have no clients.
            if file.root().child("operations").is_some_and(|listed| listed.json() != "[]") {
                file.remove_key("operations");
            }
            file.remove_key("faults");
        }

        // An upgrade or a fault of --set would be measured, too, and a drawn count may leave out the node.
        let mut scenario = (hunt.load)(&settings)?;
        scenario.faults = self.fault.clone().into_iter().collect::<Vec<_>>();
        if let Some(budget) = EventBudget::new(&settings) {
            budget.apply(&mut scenario, self.cost, rate, self.load.time_limit.as_secs_f64());
        }
        if let Some(system) = &mut scenario.system {
            system.draws_counts = false;
        }
        Ok(scenario)
    }
}

impl<'scope, 'env> Trials<'scope, 'env> {
    pub(super) fn new(
        hunt: &'env Hunt<'env>,
        lookahead: Lookahead<'scope, 'env, Trial, TrialResult>,
    ) -> Self {
        Trials { hunt, lookahead, ended: Vec::new() }
    }

    /// Returns the result of a trial. Meanwhile, spare jobs make the trials that are `likely` to follow.
    pub(super) fn take(&mut self, trial: &Trial, likely: &[Trial]) -> TrialResult {
        loop {
            if self.hunt.interrupt.is_set() || is_past_deadline() {
                return Ok(None);
            }
            if let Some(index) = self.ended.iter().position(|(other, _)| other == trial) {
                return self.ended.swap_remove(index).1;
            }
            if self.hunt.time_limits.is_too_late_for_first_runs(now()) {
                return Ok(None);
            }

            let mut wanted = vec![trial.clone()];
            wanted.extend_from_slice(likely);
            wanted.retain(|wanted| self.ended.iter().all(|(other, _)| other != wanted));
            self.lookahead.schedule(&wanted);
            if let Some((ended, Some(result))) = self.lookahead.poll() {
                self.ended.push((ended, result));
            }
        }
    }
}
