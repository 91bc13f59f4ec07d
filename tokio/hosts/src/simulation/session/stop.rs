//! What ends all runs of a test without a verdict.

use std::fmt;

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
