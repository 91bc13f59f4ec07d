//! Detects busy-polling threads, and forces or lengthens their sleeps so that virtual time advances quickly.
//!
//! Everything here counts system calls, and nothing measures time. So the decisions are the same in every run.

use super::calls::Syscall;

/// After `FREE_POLLS` consecutive polls, a thread is forced to sleep once every `POLLS_PER_SLEEP` polls.
const FREE_POLLS: u32 = 2_000;
const POLLS_PER_SLEEP: u32 = 4;

/// Duration of the sleep of a thread that polls without pause, in nanoseconds.
pub(super) const FORCED_SLEEP: u64 = 100_000;

/// Longest sleep after a poll that counts as an iteration of a polling loop, in nanoseconds.
const MAX_POLL_SLEEP: u64 = 2_500_000;
/// Any wait with a timeout up to this many nanoseconds counts as an iteration of a polling loop, even without a poll.
const MAX_TINY_WAIT: u64 = 200_000;

/// After `EXACT_ITERATIONS` iterations, the sleeps of a polling loop are extended by up to `MAX_OVERSLEEP` nanoseconds.
const EXACT_ITERATIONS: u32 = 100;
const MAX_OVERSLEEP: u64 = 20_000_000;

/// The recent system calls of a thread.
#[derive(Debug, Default)]
pub(super) struct PollHistory {
    /// Number of polls since the last wait. A poll is a yield, a call with a zero timeout, or a read that finds no data.
    polls: u32,
    /// Number of iterations of a polling loop so far.
    iterations: u32,
}

impl PollHistory {
    /// Counts a poll. Returns whether the thread has to sleep now.
    pub(super) fn count_poll(&mut self) -> bool {
        self.polls += 1;
        let must_sleep = self.polls > FREE_POLLS;
        if must_sleep {
            self.polls -= POLLS_PER_SLEEP;
            self.iterations = self.iterations.saturating_add(1);
        }
        must_sleep
    }

    /// Records a wait. A short `timeout` (nanoseconds) counts as an iteration of a polling loop; any other wait resets the count.
    pub(super) fn count_wait(&mut self, call: &Syscall, timeout: Option<u64>) {
        let max_timeout = if self.polls > 0 && call.only_sleeps() { MAX_POLL_SLEEP } else { MAX_TINY_WAIT };
        let is_iteration = timeout.is_some_and(|timeout| timeout <= max_timeout);
        self.iterations = if is_iteration { self.iterations.saturating_add(1) } else { 0 };
        self.polls = 0;
    }

    pub(super) fn is_polling(&self) -> bool {
        self.iterations >= EXACT_ITERATIONS
    }

    /// Returns the nanoseconds by which to extend the next wait. `idle_time` is the time since the node's last input.
    pub(super) fn oversleep(&self, idle_time: u64) -> u64 {
        if self.is_polling() { (idle_time / 2).min(MAX_OVERSLEEP) } else { 0 }
    }
}
