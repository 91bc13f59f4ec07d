//! Finds the call that would excuse a failure. It is advised only if the run passes with it.

use rumormill_core::base::thread_pool::lock;
use rumormill_core::internal::{Forgivable, count_forgiven};
use rumormill_core::run::{Summary, of};
use rumormill_core::scenario::Scenario;
use rumormill_core::workload::Verdict;

use super::scenarios::with_remedy;
use crate::simulation::host::machine::Machine;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;
use crate::simulation::session::remedy::Remedy;

/// Adds a hint with the remedy for the failure of a run, if that works.
pub(super) fn advise(session: &Session, scenario: &Scenario) {
    lock(&session.last_remedy).take();
    let verdict = of::<Machine>().run_for(scenario, &[]).verdict;
    let Some(remedy) = lock(&session.last_remedy).take() else { return };
    // Without a fault, nothing that a closure waits for was lost, so a timeout would only hide a deadlock.
    if verdict != Verdict::Fail || (remedy == Remedy::Timeout && !has_faults(scenario)) {
        return;
    }

    // What the hosts notice in this run does not belong to the failure.
    let mut hints = std::mem::take(&mut *lock(&session.hints));
    let trial = of::<Machine>().run_for(&with_remedy(scenario, remedy), &[]);
    if is_clean(&trial) {
        hints.insert(Hint::Remedy(remedy));
    }
    *lock(&session.hints) = hints;
}

fn has_faults(scenario: &Scenario) -> bool {
    !scenario.faults.is_empty() || !scenario.deviations.is_empty() || scenario.nemesis.is_some()
}

/// Returns whether a run has reached its end without a problem or a warning. A shrunk run often has no step
/// that succeeds before that end, and so no verdict, but each step has then succeeded once at the end.
fn is_clean(summary: &Summary) -> bool {
    let has_doubts = Forgivable::ILLUSTRATED.iter().any(|kind| count_forgiven(summary).count(*kind) > 0);
    summary.verdict != Verdict::Fail && summary.problems.is_empty() && !has_doubts
}
