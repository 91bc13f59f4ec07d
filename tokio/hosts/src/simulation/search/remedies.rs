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

/// Adds a hint with the remedy for the failure of a run, if that works.
pub(super) fn advise(session: &Session, scenario: &Scenario) {
    lock(&session.last_remedy).take();
    let verdict = of::<Machine>().run_for(scenario, &[]).verdict;
    let Some(remedy) = lock(&session.last_remedy).take() else { return };
    if verdict != Verdict::Fail {
        return;
    }

    // What the hosts notice in this run does not belong to the failure.
    let mut hints = std::mem::take(&mut *lock(&session.hints));
    let trial = of::<Machine>().run_for(&with_remedy(scenario, remedy), &[]);
    if trial.verdict != Verdict::Fail && !has_doubts(&trial) {
        hints.insert(Hint::Remedy(remedy));
    }
    *lock(&session.hints) = hints;
}

fn has_doubts(summary: &Summary) -> bool {
    Forgivable::ILLUSTRATED.iter().any(|kind| count_forgiven(summary).count(*kind) > 0)
}
