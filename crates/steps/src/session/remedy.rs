//! The calls with which a test says that an error is expected, and the trial that shows whether one works.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::variation::set_setting;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::lock;
use rumormill_search::Protocol;
use rumormill_search::cures::is_clean;
use serde::{Deserialize, Serialize};

use super::Session;
use crate::judge::workload::Failure;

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
    Retry,
    TryCall,
    WithTimeout,
    /// All requests go to the node with this number.
    At(u32),
    Warmup,
    PollInCheck,
}

/// Repeats a run, and returns the error of a closure for which it fails, if any.
pub fn find_failure(session: &dyn Session, protocol: &dyn Protocol, scenario: &Scenario) -> Option<Failure> {
    lock(&session.findings().last_failure).take();
    let verdict = protocol.run_for(scenario, &[]).verdict;
    lock(&session.findings().last_failure).take().filter(|_| verdict == Verdict::Fail)
}

impl Remedy {
    /// Returns whether a run passes as if its test had this call.
    pub fn cures(self, protocol: &dyn Protocol, scenario: &Scenario) -> bool {
        // These change no run, and excuse the error by definition.
        if matches!(self, Remedy::RecoversWithin | Remedy::Retry | Remedy::TryCall | Remedy::PollInCheck) {
            return true;
        }

        let mut cured = scenario.clone();
        set_setting(&mut cured.protocol, "remedy", self);
        if self == Remedy::WithoutCrashes {
            set_setting(&mut cured.protocol, "syncing_roles", [(); 0]);
        }
        is_clean(&protocol.run_for(&cured, &[]))
    }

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
                "look for a lost wake-up, or for a connection or a lock that stays broken. If the system may \
                 need this long, as with a backoff, add `.recovers_within(time)`"
            }
            Remedy::WithoutCrashes => {
                "a host that syncs a file is also killed and crashed. If it does not claim to survive that, \
                 add `.without_faults([Fault::Kill, Fault::Crash])`"
            }
            Remedy::Retry => "if a right system may fail like this without a fault, let the step retry",
            Remedy::TryCall => "if a right node may reject this request, handle that with `client.try_call`",
            Remedy::WithTimeout => {
                "the run passes if the clients wait longer. If an answer may take that long, use \
                 `client.with_timeout(time)`"
            }
            Remedy::At(_) => {
                "the run passes if all requests go to one node. If the others need not serve them, use \
                 `client.at(node)`"
            }
            Remedy::Warmup => {
                "the run passes if the clients begin later. If the nodes may need that long to start, add \
                 `sim.warmup(time)`. If they also do after a restart, add `.recovers_within(time)` instead"
            }
            Remedy::PollInCheck => {
                "a step that sends messages is not repeated while one is missing. If the same step polls for \
                 them, also poll in `.eventually`"
            }
        }
    }
}
