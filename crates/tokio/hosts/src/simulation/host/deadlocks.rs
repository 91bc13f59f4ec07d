//! Finds the host whose threads have been waiting for locks for so long that they are in a deadlock.
//!
//! Only the end of a process proves that, and it comes after the verdict. So what this module finds fails no
//! run, and only explains a step that fails anyway.

use std::collections::BTreeMap;
use std::sync::Arc;

use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_steps::judge::workload::StuckThreads;

use crate::simulation::os::current::SharedKernel;
use crate::simulation::os::threads::lifecycle::describe_lock_waits_in;

/// Minimum time for which a thread in a deadlock has waited. The first run of a test ends so soon after its
/// last step.
const MIN_WAIT: Span = Span::from_secs(2);

#[derive(Default)]
pub(super) struct Deadlocks {
    suspects: BTreeMap<NodeId, Suspect>,
    has_found: bool,
}

/// A process of which a thread waits for a lock.
struct Suspect {
    kernel: SharedKernel,
    /// The beginning of that wait on the clock of its host, which tells it from the next wait.
    wait: Time,
    /// The same as a time of the run.
    since: Time,
}

impl Deadlocks {
    /// Looks at the threads of a process after one of its handlers.
    pub(super) fn observe(&mut self, host: NodeId, kernel: &SharedKernel, now: Time) {
        let Some(wait) = lock(kernel).threads.mark_suspect_waits() else { return self.forget(host) };
        if self.suspects.get(&host).is_none_or(|suspect| suspect.wait != wait) {
            self.suspects.insert(host, Suspect { kernel: Arc::clone(kernel), wait, since: now });
        }
    }

    pub(super) fn forget(&mut self, host: NodeId) {
        self.suspects.remove(&host);
    }

    /// Returns the threads of a deadlock, but only once in a run.
    pub(super) fn take_first(&mut self, now: Time) -> Option<StuckThreads> {
        if self.has_found {
            return None;
        }

        let (host, suspect) = self.suspects.iter().find(|(_, it)| now.since(it.since) >= MIN_WAIT)?;
        let places = describe_lock_waits_in(&lock(&suspect.kernel).threads)?;
        self.has_found = true;
        Some(StuckThreads { host: *host, places })
    }
}
