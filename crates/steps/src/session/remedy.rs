//! The calls with which a test says that an error is expected.

use serde::{Deserialize, Serialize};

/// A call that may excuse a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Remedy {
    OrUnknown,
    Reconnect,
    Timeout,
    Restart,
    RecoversWithin,
    WithoutCrashes,
}

impl Remedy {
    pub fn describe(self) -> &'static str {
        match self {
            Remedy::OrUnknown => {
                "the network has failed before this error. If it reports no more than that, add `.or_unknown()`"
            }
            Remedy::Reconnect => {
                "a new client works. If this one is not meant to recover by itself, add `.reconnect()`"
            }
            Remedy::Timeout => {
                "the hosts recover if the wait is cancelled. If this code leaves timeouts to its caller, add \
                 `.timeout(time)`"
            }
            Remedy::Restart => {
                "a new start works. If a supervisor would restart the program after this error, add `.restart()`"
            }
            Remedy::RecoversWithin => {
                "look for a lost wake-up, or a broken connection that stays in a pool. If the hosts may need \
                 this long, as with a backoff, add `.recovers_within(time)`"
            }
            Remedy::WithoutCrashes => {
                "a host that syncs a file is also killed and crashed. If it does not claim to survive that, \
                 add `.without_faults([Fault::Kill, Fault::Crash])`"
            }
        }
    }
}
