//! Finds out which pairs of a step and a fault a run has tried.

use std::collections::BTreeSet;

use rumormill_core::internal::script::{StepLog, TaskClass};
use rumormill_core::internal::{Driver, FaultEffect, fault_effects};

use crate::campaign::plan::PlannedRun;
use crate::results::step_coverage::StepCoverage;
use crate::run::Summary;
use crate::workload::Verdict;

/// Returns the steps of a run. A trial counts if its fault has taken effect, and the run has a verdict.
pub(super) fn list_tried_steps(planned: &PlannedRun, driver: &Driver, summary: &Summary) -> StepCoverage {
    let mut coverage = StepCoverage::default();
    if planned.trials.is_empty() {
        return coverage;
    }
    let log = driver.to_log();
    add_unforeseen_steps(&mut coverage, planned, log);

    let effects = Vec::from_iter(summary.faults.iter().zip(fault_effects(summary, &planned.scenario)));
    for fired in driver.fired() {
        let (Some(label), Some(step)) = (fired.label, &fired.step) else { continue };
        let trial = &planned.trials[label];
        let names = trial.step.clone();
        let [task, step] =
            names.unwrap_or_else(|| [log.finder.task_of(step).to_owned(), log.finder.name_of(step)]);
        let took_effect = effects.contains(&(&fired.fault, FaultEffect::TookEffect));
        *coverage.entry(&task, trial.fault, &step) |= took_effect && summary.verdict != Verdict::Unknown;
    }
    coverage
}

/// Adds what the run without faults could not show: the steps of restarts and actions, if this run interrupts
/// them, and the rarer types of requests.
fn add_unforeseen_steps(coverage: &mut StepCoverage, planned: &PlannedRun, log: StepLog<'_>) {
    let interruptions = planned.trials.iter().filter(|trial| trial.step.is_none());
    let faults = BTreeSet::from_iter(interruptions.map(|trial| trial.fault));
    let load_end = planned.to_time(100);
    let mut instants = BTreeSet::new();
    for step in log.steps.iter().take_while(|step| step.at < load_end) {
        let task = log.finder.task_of(step);
        match step.class {
            TaskClass::Request(_) if step.position == 1 => _ = coverage.0.entry(task.to_owned()).or_default(),
            TaskClass::Maintenance(node)
                if node == step.node && step.is_of_node() && instants.insert((step.at, node)) =>
            {
                for fault in &faults {
                    coverage.entry(task, *fault, &log.finder.name_of(step));
                }
            }
            TaskClass::Request(_) | TaskClass::Timer | TaskClass::Maintenance(_) => {}
        }
    }
}
