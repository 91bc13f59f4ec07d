//! Progress on stderr: a line that is updated in place and cleared at the end. Nothing is printed unless stderr is a terminal.

use std::io::Write as _;
use std::time::{Duration, Instant};

use super::supports_ansi;

/// Minimum time between two updates of the line.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);

/// A progress line for many runs. Dropping it clears the line.
#[derive(Debug)]
pub(super) struct ProgressBar {
    /// The unit of the counts, such as "seeds".
    unit: &'static str,
    total: u64,
    /// Number of runs that were already stored at the start. They do not count towards the speed.
    already_done: u64,
    started_at: Instant,
    /// Time from the start to the last update of the line.
    last_redraw: Duration,
    line: StatusLine,
}

impl ProgressBar {
    pub(super) fn new(unit: &'static str, total: u64, already_done: u64) -> ProgressBar {
        let line = StatusLine::new();
        ProgressBar { unit, total, already_done, started_at: now(), last_redraw: Duration::ZERO, line }
    }

    /// Redraws the line, at most once per [`REDRAW_INTERVAL`].
    pub(super) fn show(&mut self, done: u64, failures: Option<u64>) {
        if !self.line.is_visible {
            return;
        }
        let elapsed = now() - self.started_at;
        if elapsed - self.last_redraw >= REDRAW_INTERVAL {
            self.last_redraw = elapsed;
            self.line.show(&format_line(self.unit, done, self.already_done, self.total, failures, elapsed));
        }
    }
}

/// A line on stderr that is updated in place. Dropping it clears the line.
#[derive(Debug)]
pub(super) struct StatusLine {
    is_visible: bool,
}

impl StatusLine {
    pub(super) fn new() -> StatusLine {
        StatusLine { is_visible: supports_ansi(&std::io::stderr()) }
    }

    pub(super) fn show(&self, text: &str) {
        if self.is_visible {
            // A failed write to stderr cannot be reported anywhere.
            _ = write!(std::io::stderr(), "\r\x1b[K{text}");
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        self.show("");
    }
}

/// Returns the real time, for progress lines and time limits.
#[expect(clippy::disallowed_methods, reason = "progress and time limits use real time, which no run can see")]
pub(super) fn now() -> Instant {
    Instant::now()
}

fn format_line(
    unit: &str,
    done: u64,
    already_done: u64,
    total: u64,
    failures: Option<u64>,
    elapsed: Duration,
) -> String {
    let rate = (done - already_done) as f64 / elapsed.as_secs_f64().max(1e-9);
    let seconds_left = (total - done) as f64 / rate.max(1e-9);
    let rate = if rate < 10.0 { format!("{rate:.1}") } else { format!("{rate:.0}") };
    let failed = failures.map_or_else(String::new, |failures| format!(", {failures} failed"));
    format!("{done} of {total} {unit}{failed}; {rate} {unit}/s, {} to go", format_seconds(seconds_left))
}

fn format_seconds(seconds: f64) -> String {
    match seconds.ceil() as u64 {
        seconds @ 0..60 => format!("{seconds} s"),
        seconds @ 60..3_600 => format!("{} min {} s", seconds / 60, seconds % 60),
        seconds => format!("{} h {} min", seconds / 3_600, seconds % 3_600 / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_shows_rate_and_remaining_time() {
        let line =
            |done, elapsed| format_line("seeds", done, 0, 1_000, Some(2), Duration::from_secs(elapsed));
        assert_eq!(line(400, 10), "400 of 1000 seeds, 2 failed; 40 seeds/s, 15 s to go");
        assert_eq!(line(1, 2), "1 of 1000 seeds, 2 failed; 0.5 seeds/s, 33 min 18 s to go");
        assert_eq!(line(1, 60), "1 of 1000 seeds, 2 failed; 0.0 seeds/s, 16 h 39 min to go");
        assert_eq!(line(1_000, 25), "1000 of 1000 seeds, 2 failed; 40 seeds/s, 0 s to go");
        let resumed = format_line("trials", 600, 500, 1_000, None, Duration::from_secs(10));
        assert_eq!(resumed, "600 of 1000 trials; 10 trials/s, 40 s to go");
    }
}
