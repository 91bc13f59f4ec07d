//! The failures that tests of hosts are still shrinking. If a stuck handler ends the process meanwhile, its
//! report saves them as they are.

use std::sync::{Arc, Mutex};

use crate::base::thread_pool::lock;
use crate::scenario::Scenario;

static FAILURES: Mutex<Vec<Arc<FailedRun>>> = Mutex::new(Vec::new());

#[derive(Debug)]
pub(super) struct FailedRun {
    pub(super) scenario: Scenario,
    pub(super) problem: String,
}

/// A guard during which the report of a stuck handler includes a failure.
#[derive(Debug)]
pub(crate) struct UnreportedFailure(Arc<FailedRun>);

impl UnreportedFailure {
    /// Keeps a scenario that fails with this problem.
    pub(crate) fn keep(scenario: &Scenario, problem: &str) -> UnreportedFailure {
        let run = Arc::new(FailedRun { scenario: scenario.clone(), problem: problem.to_owned() });
        lock(&FAILURES).push(Arc::clone(&run));
        UnreportedFailure(run)
    }
}

impl Drop for UnreportedFailure {
    fn drop(&mut self) {
        lock(&FAILURES).retain(|run| !Arc::ptr_eq(run, &self.0));
    }
}

pub(super) fn list_unreported() -> Vec<Arc<FailedRun>> {
    lock(&FAILURES).clone()
}
