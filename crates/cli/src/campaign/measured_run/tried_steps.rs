//! Finds out which pairs of a step and a fault a run has tried.
//!
//! A restart can repair what an earlier fault has damaged. So a pair counts only if its fault took effect,
//! and a check could see the damage before the next restart.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::reactive::steering::count_restarts;
use rumormill_engine::sim::script::aftermath::ObservedPair;
use rumormill_engine::sim::script::driver::{Driver, FiredFault};
use rumormill_engine::sim::script::effect::{Absence, Effect};
use rumormill_engine::sim::step::TaskClass;
use rumormill_engine::workload::Verdict;
use rumormill_programs::deployment::UPGRADE;
use rumormill_search::Summary;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_effects};

use crate::campaign::strategy_parts::PlannedRun;
use crate::results::step_coverage::{StepCoverage, StepFault};

/// Returns the steps of a run. A trial counts if its fault has taken effect, a check could see its damage,
/// and the run has a verdict.
pub(super) fn list_tried_steps(planned: &PlannedRun, driver: &Driver, summary: &Summary) -> StepCoverage {
    let mut coverage = StepCoverage::default();
    for pair in driver.list_observed_pairs() {
        coverage.entry(&pair.task, to_fault(pair), &pair.step);
    }

    if !planned.trials.is_empty() {
        add_rare_requests(&mut coverage, planned, driver);
    }

    let effects: Vec<_> = summary.faults.iter().zip(fault_effects(summary, &planned.scenario)).collect();
    for fired in driver.fired() {
        let is_tried = match (&fired.pair, fired.label.map(|label| &planned.trials[label])) {
            (Some(pair), _) => coverage.entry(&pair.task, to_fault(pair), &pair.step),
            (None, Some(trial)) => coverage.entry(&trial.task, trial.fault, &trial.step),
            (None, None) => continue,
        };
        *is_tried |= effects.contains(&(&fired.fault, FaultEffect::TookEffect))
            && is_seen(fired, planned, summary)
            && summary.verdict != Verdict::Unknown;
    }
    coverage
}

/// Returns whether a check could see the damage of a fault before another restart could repair it.
fn is_seen(fired: &FiredFault, planned: &PlannedRun, summary: &Summary) -> bool {
    let is_upgrade = |fault: &FaultKind| matches!(fault, FaultKind::Action(action) if action.name == UPGRADE);
    let restarts =
        summary.faults.iter().filter(|fault| count_restarts(&fault.fault) > 0 || is_upgrade(&fault.fault));
    let Some(next_restart) = restarts.map(|fault| fault.at).filter(|at| *at > fired.fault.at).min() else {
        return true;
    };
    !planned.judges_only_at_end && fired.seen_at.is_some_and(|at| at <= next_restart)
}

fn to_fault(pair: &ObservedPair) -> StepFault {
    match pair.effect {
        Effect::Absence(Absence::Kill) => StepFault::Kill,
        Effect::Absence(Absence::Crash) => StepFault::Crash,
        Effect::Absence(Absence::Stop) => StepFault::Stop,
        Effect::Absence(Absence::Pause) => StepFault::Pause,
        Effect::Reset => StepFault::Reset,
        ref other => unreachable!("no strategy interrupts a restart or an action with {other:?}"),
    }
}

/// Adds the types of requests that the run without faults may have lacked.
fn add_rare_requests(coverage: &mut StepCoverage, planned: &PlannedRun, driver: &Driver) {
    let log = driver.to_log();
    let load_end = planned.to_time(100);
    for step in log.steps.iter().take_while(|step| step.at < load_end) {
        if matches!(step.class, TaskClass::Request(_)) && step.position == 1 {
            coverage.0.entry(log.finder.task_of(step).to_owned()).or_default();
        }
    }
}
