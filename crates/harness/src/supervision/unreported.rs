//! The failures that tests are still shrinking. If a stuck call ends the process meanwhile, its report saves
//! them as they are.

use std::sync::{Arc, Mutex};

use crate::thread_pool::lock;

/// Saves a failure, and returns its report.
type Save = Arc<dyn Fn() -> String + Send + Sync>;

static FAILURES: Mutex<Vec<Save>> = Mutex::new(Vec::new());

/// A guard during which the report of a stuck call includes a failure.
pub struct UnreportedFailure(Save);

impl UnreportedFailure {
    /// Keeps a function that saves the failure, and returns its report.
    pub fn keep(save: impl Fn() -> String + Send + Sync + 'static) -> UnreportedFailure {
        let save: Save = Arc::new(save);
        lock(&FAILURES).push(Arc::clone(&save));
        UnreportedFailure(save)
    }
}

impl Drop for UnreportedFailure {
    fn drop(&mut self) {
        lock(&FAILURES).retain(|save| !Arc::ptr_eq(save, &self.0));
    }
}

/// Saves all failures that are kept, and returns their reports.
pub(super) fn save_unreported() -> String {
    let failures = lock(&FAILURES).clone();
    failures.iter().map(|save| save()).collect()
}
