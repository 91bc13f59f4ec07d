//! Since when a thread has waited, for reports. No decision of the scheduler depends on it.

use crate::table::Syscall;

/// The start of a thread's latest wait.
/// One that has timed out and begins again for the same thing continues, as in a polling loop.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WaitStart {
    /// In nanoseconds.
    pub(crate) time: u64,
    /// Whether the wait has timed out before.
    pub(crate) has_timed_out: bool,
    /// The number and the first argument of the call, while the wait may continue.
    target: Option<(i64, u64)>,
}

impl WaitStart {
    pub(super) fn note_wait(&mut self, call: Option<Syscall>, now: u64) {
        let target = call.map(|call| (call.number, call.arguments[0]));
        if target.is_none() || target != self.target {
            *self = WaitStart { time: now, has_timed_out: false, target };
        }
    }

    /// Notes that a call has ended, by a timeout or not.
    pub(super) fn note_end(&mut self, pending_deadline: Option<u64>, now: u64) {
        self.has_timed_out = pending_deadline.is_some_and(|deadline| deadline <= now);
        self.target = self.target.filter(|_| self.has_timed_out);
    }
}
