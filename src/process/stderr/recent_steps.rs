//! Decides which earlier steps of a process may have logged the error of its crash.
//!
//! A program may wait between its error and its exit, for example for its threads. But it may also survive an
//! error, and later end for another reason. This module does not interpret the lines.

use std::collections::VecDeque;

use rumormill_core::internal::ProcessEnd;
use signal_hook::consts::{SIGBUS, SIGFPE, SIGILL, SIGSEGV};

use super::to_texts;
use crate::base::time::{Span, Time};

/// Maximum time from the error of a crash to the exit.
const MAX_SHUTDOWN_TIME: Span = Span::from_secs(1);

/// Maximum number of steps whose lines are kept.
const MAX_STEPS: usize = 32;

/// The signals with which the processor ends a program at once, so that no wait lies between cause and end.
const SUDDEN_SIGNALS: [i32; 4] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE];

/// The present step of a process, and the last ones in which it has logged.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentSteps {
    now: Time,
    /// The time and the last lines of each finished step that has any, the latest first.
    logged: VecDeque<(Time, Vec<Vec<u8>>)>,
}

impl RecentSteps {
    pub(super) fn begin_step(&mut self, now: Time) {
        self.now = now;
    }

    pub(super) fn end_step(&mut self, lines: &[Vec<u8>]) {
        if !lines.is_empty() {
            self.logged.push_front((self.now, lines.to_vec()));
            self.logged.truncate(MAX_STEPS);
        }
    }

    /// Returns the last lines of each earlier step that may explain this end, the latest first.
    pub(super) fn list_lines(&self, end: ProcessEnd) -> Vec<Vec<String>> {
        if matches!(end, ProcessEnd::Signaled(signal) if SUDDEN_SIGNALS.contains(&signal)) {
            return Vec::new();
        }

        let recent = self.logged.iter().take_while(|(time, _)| self.now.since(*time) <= MAX_SHUTDOWN_TIME);
        recent.map(|(_, lines)| to_texts(lines)).collect()
    }
}
