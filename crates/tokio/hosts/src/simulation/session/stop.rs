//! What ends all runs of a test without a verdict.

use std::fmt;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_harness::thread_pool::lock;

use super::limit::Limit;
use super::refusal::{Refusal, list_callers};

/// The reason for which a test makes no further run.
#[derive(Clone)]
pub(crate) enum Stop {
    /// A host has done what cannot be simulated, in these functions.
    Refusal {
        host: &'static str,
        refusal: Refusal,
        callers: Vec<String>,
    },
    Limit {
        host: &'static str,
        limit: Limit,
    },
    /// The closure of `Test::new` has described another test than at its first call.
    ChangingTest,
}

impl Stop {
    /// Returns the stop for a refusal of the present call.
    pub(crate) fn refuse_call(host: &'static str, refusal: Refusal) -> Stop {
        Stop::Refusal { host, refusal, callers: list_callers() }
    }
}

/// The first [`Stop`] of a test.
#[derive(Default)]
pub(crate) struct StopCell {
    /// Spares each handler the lock.
    is_set: AtomicBool,
    stop: Mutex<Option<Stop>>,
}

impl StopCell {
    pub(crate) fn get(&self) -> Option<Stop> {
        if self.is_set.load(Ordering::Acquire) { lock(&self.stop).clone() } else { None }
    }

    pub(crate) fn get_or_init(&self, create: impl FnOnce() -> Stop) -> Stop {
        let new = self.get().unwrap_or_else(create);
        let mut stop = lock(&self.stop);
        self.is_set.store(true, Ordering::Release);
        stop.get_or_insert(new).clone()
    }

    /// Removes the stop if it concerns only its own run, so that the failure of another can be reported.
    /// A test that changes, and a thread that is shared or outside the hosts, concern all runs.
    pub(crate) fn take_if_local(&self) -> Option<Stop> {
        use Refusal::{ForeignThread, OutsideChange, OutsideWait, OutsideWake};
        lock(&self.stop).take_if(|stop| match stop {
            Stop::Limit { .. } => true,
            Stop::Refusal { refusal, .. } => {
                !matches!(refusal, ForeignThread | OutsideChange(_) | OutsideWait | OutsideWake)
            }
            Stop::ChangingTest => false,
        })
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stop::Refusal { host, refusal, callers } => f.write_str(&refusal.to_message(host, callers)),
            Stop::Limit { host, limit } => f.write_str(&limit.to_message(host)),
            Stop::ChangingTest => f.write_str(
                "REFUSED  The closure of `Test::new` must add the same hosts, steps and faults in each run.\n",
            ),
        }
    }
}
