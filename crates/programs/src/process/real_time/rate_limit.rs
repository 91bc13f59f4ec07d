//! A rate limit for the output of a process. The thread that reads the process's pipe applies the limit, so a
//! flood of lines is detected even if the runner handles lines more slowly than they arrive.

use std::time::{Duration, Instant};

/// Maximum number of lines that a node may print in one second. A busy node prints about 200.
pub(super) const MAX_LINES_PER_SECOND: u32 = 20_000;

/// A counter of the lines that a process has printed in the current window of one second.
#[derive(Debug)]
pub(super) struct OutputRateLimiter {
    lines: u32,
    window_start: Instant,
}

/// What to do with a line that a process has printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LineAction {
    Handle,
    /// Report a flood: this line is the first one above the limit.
    ReportFlood,
    /// Skip the line: the flood has already been reported.
    Skip,
}

impl OutputRateLimiter {
    pub(super) fn new(now: Instant) -> OutputRateLimiter {
        OutputRateLimiter { lines: 0, window_start: now }
    }

    /// Returns whether the process has exceeded the limit in the current window of one second.
    pub(super) fn is_exceeded(&self) -> bool {
        self.lines > MAX_LINES_PER_SECOND
    }

    /// Counts a line that was read at `now`, and returns what to do with the line.
    pub(super) fn count_line(&mut self, now: Instant) -> LineAction {
        if now.duration_since(self.window_start) >= Duration::from_secs(1) {
            *self = OutputRateLimiter::new(now);
        }
        self.lines = self.lines.saturating_add(1);
        match self.lines {
            ..=MAX_LINES_PER_SECOND => LineAction::Handle,
            lines if lines == MAX_LINES_PER_SECOND + 1 => LineAction::ReportFlood,
            _ => LineAction::Skip,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_limit_counts_lines_per_second() {
        let start = crate::process::read_clock();
        let at = |millis| start + Duration::from_millis(millis);
        let mut limiter = OutputRateLimiter::new(start);
        let mut count_actions = |lines: u32, now| -> [u32; 3] {
            let actions: Vec<LineAction> = (0..lines).map(|_| limiter.count_line(now)).collect();
            [LineAction::Handle, LineAction::ReportFlood, LineAction::Skip]
                .map(|expected| actions.iter().filter(|action| **action == expected).count() as u32)
        };
        assert_eq!(count_actions(MAX_LINES_PER_SECOND, at(0)), [MAX_LINES_PER_SECOND, 0, 0]);
        assert_eq!(count_actions(5, at(999)), [0, 1, 4]);
        assert_eq!(count_actions(MAX_LINES_PER_SECOND + 5, at(1_000)), [MAX_LINES_PER_SECOND, 1, 4]);
    }
}
