//! Detects busy-polling threads, and forces or lengthens their sleeps so that virtual time advances quickly.
//!
//! Everything here counts system calls, and nothing measures time.
//! So the decisions are the same in every run.

use crate::table::Syscall;

/// Number of consecutive polls that a thread may make before it is forced to sleep.
const FREE_POLLS: u32 = 2_000;
/// Number of polls between two forced sleeps.
const POLLS_PER_SLEEP: u32 = 4;

/// Duration of a forced sleep, in nanoseconds.
pub(crate) const THROTTLE_NANOS: u64 = 100_000;

/// A sleep after a poll counts as an iteration of a polling loop if it is at most this long.
const POLL_SLEEP_NANOS: u64 = 2_500_000;
/// Any wait with a timeout up to this many nanoseconds counts as an iteration of a polling loop, even without
/// a poll.
const TINY_WAIT_NANOS: u64 = 200_000;

/// Number of iterations of a polling loop whose sleeps keep their exact length. Later sleeps are extended.
const EXACT_ITERATIONS: u32 = 100;
const MAX_OVERSLEEP_NANOS: u64 = 20_000_000;

/// The recent system calls of a thread.
#[derive(Debug, Default)]
pub(crate) struct PollHistory {
    /// Number of polls since the last wait.
    /// A poll is a yield, a call with a zero timeout, or a read that finds no data.
    poll_count: u32,
    /// Number of iterations of a polling loop so far.
    iteration_count: u32,
}

impl PollHistory {
    /// Counts a poll. Returns whether the thread has to sleep now.
    pub(crate) fn count_poll(&mut self) -> bool {
        self.poll_count += 1;
        let must_sleep = self.poll_count > FREE_POLLS;
        if must_sleep {
            self.poll_count -= POLLS_PER_SLEEP;
            self.iteration_count = self.iteration_count.saturating_add(1);
        }
        must_sleep
    }

    /// Records a wait.
    /// A short timeout counts as an iteration of a polling loop; any other wait resets the count.
    pub(crate) fn count_wait(&mut self, call: &Syscall, timeout_nanos: Option<u64>) {
        let max_timeout =
            if self.poll_count > 0 && call.is_pure_sleep() { POLL_SLEEP_NANOS } else { TINY_WAIT_NANOS };
        let is_iteration = timeout_nanos.is_some_and(|nanos| nanos <= max_timeout);
        self.iteration_count = if is_iteration { self.iteration_count.saturating_add(1) } else { 0 };
        self.poll_count = 0;
    }

    pub(crate) fn is_polling(&self) -> bool {
        self.iteration_count >= EXACT_ITERATIONS
    }

    /// Returns the nanoseconds to add to the next wait of a polling loop: half the time since the node's last
    /// input, up to a limit.
    pub(crate) fn oversleep(&self, idle_nanos: u64) -> u64 {
        if self.is_polling() { (idle_nanos / 2).min(MAX_OVERSLEEP_NANOS) } else { 0 }
    }
}
