//! Keeps the text that may report the error of a crash, by the steps in which a process has logged it.
//!
//! A program may wait between its error and its exit, for example for its threads. But it may also survive an
//! error, and later end for another reason. A stall can hit a thread in the middle of a trace, so its step
//! goes on afterwards, while other threads take their own steps.

use std::collections::VecDeque;

use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::ProcessEnd;
use signal_hook::consts::{SIGBUS, SIGFPE, SIGILL, SIGSEGV};

use super::logged_text::{LoggedText, MAX_BYTES};
use crate::report::error_lines::find_error;

/// Maximum time from the error of a crash to the exit. CPython waits a second for a thread that reads stdin.
const MAX_SHUTDOWN_TIME: Span = Span::from_secs(2);

/// The signals with which the processor ends a program at once, so that no wait lies between cause and end.
const SUDDEN_SIGNALS: [i32; 4] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE];

/// The unfinished steps of a process, and the last ones in which it has logged.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentSteps {
    /// The virtual time, less that by which pauses have delayed timers.
    running_time: Time,
    last_input_at: Time,
    /// The time from the last input to the next timer of the process.
    wake_up: Option<Span>,
    /// The text of the present input, which is not yet in `present`.
    pub(super) new_text: LoggedText,
    present: Step,
    /// The steps with a stalled thread, also those without text, so that no other step adopts their stalls.
    stalled: Vec<Step>,
    /// The finished steps, each with the running time of its end, the oldest first.
    finished: VecDeque<(Time, Step)>,
    finished_bytes: usize,
}

#[derive(Clone, Debug, Default)]
struct Step {
    text: LoggedText,
    /// The running time of the last text.
    logged_at: Time,
    /// The running time of the last error, or else of the first text.
    error_at: Time,
    /// The end of `text` since then, which may have the frames of the next error.
    text_after_error: LoggedText,
    /// When the stalls of this step end, by the clock of the program.
    stall_ends: Vec<Time>,
}

impl RecentSteps {
    /// Advances the time to that of an input, and drops the steps that are too old.
    pub(super) fn begin_input(&mut self, now: Time) {
        let elapsed = now.since(std::mem::replace(&mut self.last_input_at, now));
        self.running_time = self.running_time + self.wake_up.map_or(elapsed, |delay| delay.min(elapsed));

        while let Some((ended_at, oldest)) = self.finished.front() {
            let later_bytes = self.finished_bytes - oldest.text.count_bytes();
            if self.running_time.since(*ended_at) <= MAX_SHUTDOWN_TIME && later_bytes <= MAX_BYTES {
                break;
            }
            self.finished_bytes = later_bytes;
            self.finished.pop_front();
        }
    }

    /// Continues the steps in which a stall has ended by this time of the program.
    pub(super) fn end_stalls(&mut self, now: Time) {
        for step in self.stalled.extract_if(.., |step| step.stall_ends.iter().any(|end| *end <= now)) {
            self.present.join(step);
        }
    }

    /// Assigns to the present step those stalls of the process that belong to no other step.
    pub(super) fn set_stalls(&mut self, ends: impl Iterator<Item = Time>) {
        let own_ends = ends.filter(|end| self.stalled.iter().all(|step| !step.stall_ends.contains(end)));
        self.present.stall_ends = own_ends.collect();
    }

    /// Finishes the present step, or sets it aside if it has a stalled thread.
    pub(super) fn end_input(&mut self, wake_up: Option<Span>) {
        self.wake_up = wake_up;

        let mut step = std::mem::take(&mut self.present);
        step.add_text(std::mem::take(&mut self.new_text), self.running_time);
        if !step.stall_ends.is_empty() {
            self.stalled.push(step);
        } else if !step.text.is_empty() {
            self.finished_bytes += step.text.count_bytes();
            self.finished.push_back((self.running_time, step));
        }
    }

    pub(super) fn drop_finished_steps(&mut self) {
        self.finished.clear();
        self.finished_bytes = 0;
    }

    /// Returns the lines of each step that may explain this end: in the order of their errors, and the
    /// present step last.
    pub(super) fn list_lines(&self, end: ProcessEnd) -> Vec<Vec<String>> {
        let mut present = self.present.clone();
        present.add_text(self.new_text.clone(), self.running_time);
        if matches!(end, ProcessEnd::Signaled(signal) if SUDDEN_SIGNALS.contains(&signal)) {
            return vec![present.text.to_lines()];
        }

        let mut steps: Vec<&Step> = self.finished.iter().map(|(_, step)| step).collect();
        let stalled = self.stalled.iter();
        steps.extend(stalled.filter(|step| self.running_time.since(step.logged_at) <= MAX_SHUTDOWN_TIME));
        steps.sort_by_key(|step| step.error_at);
        steps.push(&present);
        steps.iter().map(|step| step.text.to_lines()).collect()
    }
}

impl Step {
    /// Appends what the process has logged for one input.
    ///
    /// A thread that has fallen behind under stalls never blocks. So that its errors still age, they are
    /// dropped after a long silence, or when another error follows much later.
    fn add_text(&mut self, text: LoggedText, now: Time) {
        if text.is_empty() {
            return;
        }

        let silence = now.since(std::mem::replace(&mut self.logged_at, now));
        if self.text.is_empty() || silence > MAX_SHUTDOWN_TIME {
            self.text = text;
            self.text_after_error = LoggedText::default();
            self.error_at = now;
            return;
        }

        if find_error(&text.to_lines()).is_some() {
            let between_errors = std::mem::take(&mut self.text_after_error);
            if now.since(self.error_at) > MAX_SHUTDOWN_TIME {
                self.text = between_errors;
            }
            self.error_at = now;
        } else {
            self.text_after_error.append(text.clone());
        }
        self.text.append(text);
    }

    /// Joins a step whose stall ends in the same instant. `set_stalls` assigns their remaining stalls again.
    fn join(&mut self, other: Step) {
        if self.text.is_empty() {
            *self = other;
        } else {
            self.text.append(other.text);
            self.text_after_error.append(other.text_after_error);
            self.logged_at = self.logged_at.max(other.logged_at);
            self.error_at = self.error_at.max(other.error_at);
        }
    }
}
