//! The failures that tests are still shrinking. If a stuck call ends the process meanwhile, its report names
//! them, too.

use std::sync::{Arc, Mutex};

use crate::thread_pool::lock;

static REPORTS: Mutex<Vec<Arc<str>>> = Mutex::new(Vec::new());

/// A guard during which the report of a stuck call includes a failure.
pub struct UnreportedFailure(Arc<str>);

impl UnreportedFailure {
    /// Keeps the report of a failure as it was found.
    pub fn keep(report: String) -> UnreportedFailure {
        let report = Arc::from(report);
        lock(&REPORTS).push(Arc::clone(&report));
        UnreportedFailure(report)
    }
}

impl Drop for UnreportedFailure {
    fn drop(&mut self) {
        lock(&REPORTS).retain(|report| !Arc::ptr_eq(report, &self.0));
    }
}

/// Returns the reports of all failures that are kept.
pub(super) fn describe_unreported() -> String {
    lock(&REPORTS).concat()
}
