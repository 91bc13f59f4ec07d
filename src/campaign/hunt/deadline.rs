//! The end of `--for` for runs that are under way. A run of servers can take as long as the whole hunt, so it cannot always be awaited.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::campaign::progress::now;

/// The least time for which a hunt waits for its runs after `--for`. A long hunt waits for a tenth of its time.
const MIN_GRACE: Duration = Duration::from_secs(2);

/// Returns the time after which a hunt of this duration abandons its runs.
pub(crate) fn with_grace(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_GRACE)
}

/// The time at which one run is abandoned.
#[derive(Debug, Default)]
pub(super) struct Deadline {
    at: Option<Instant>,
    has_ended_run: AtomicBool,
}

impl Deadline {
    pub(super) fn new(at: Option<Instant>) -> Deadline {
        Deadline { at, ..Deadline::default() }
    }

    /// Returns whether the run must end now.
    pub(super) fn check(&self) -> bool {
        let is_over = self.at.is_some_and(|at| now() >= at);
        self.has_ended_run.store(is_over, Ordering::Relaxed);
        is_over
    }

    pub(super) fn has_ended_run(&self) -> bool {
        self.has_ended_run.load(Ordering::Relaxed)
    }
}
