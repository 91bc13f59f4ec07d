//! Ends runs of external programs at the first signal. They may take minutes, while built-in protocols are left to finish their runs.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use crate::workload::Problem;

/// The flag that a signal sets.
pub(crate) static IS_REQUESTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

static HAS_CANCELLED: AtomicBool = AtomicBool::new(false);

/// Returns whether a run has been cancelled. Outcomes since then must not be counted or stored.
pub(crate) fn has_cancelled() -> bool {
    HAS_CANCELLED.load(Ordering::SeqCst)
}

/// A run's view of the signal.
pub(crate) struct Cancellation {
    /// Runs that begin after the signal are needed to print what has been found, and go on.
    began_before: bool,
}

impl Cancellation {
    pub(crate) fn watch() -> Cancellation {
        Cancellation { began_before: !IS_REQUESTED.load(Ordering::SeqCst) }
    }

    /// Returns the problem with which the run ends, if it has to.
    pub(crate) fn check(&self) -> Option<Problem> {
        (self.began_before && IS_REQUESTED.load(Ordering::SeqCst)).then(|| {
            HAS_CANCELLED.store(true, Ordering::SeqCst);
            Problem::new("interrupted", "a signal ended the run".to_owned())
        })
    }
}
