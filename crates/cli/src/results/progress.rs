//! The progress of long work, as a line of text. The caller says where that line goes.

use std::time::{Duration, Instant};

use rumormill_programs::clock::now;

/// Minimum time between two updates of the line.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);

/// The destination of lines of progress.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ProgressOutput {
    Silent,
    /// A terminal, on which each line replaces the one before.
    InPlace(fn(&str)),
    /// A log, which gets the latest line now and then.
    Log(fn(&str)),
}

/// A progress line for many runs. Dropping it clears the line.
#[derive(Debug)]
pub(crate) struct ProgressBar {
    /// The unit of the counts, such as "seeds".
    unit: &'static str,
    /// `None` if it is not known.
    total: Option<u64>,
    time_limit: Option<Duration>,
    /// Number of runs that were already stored at the start. They do not count towards the speed.
    already_done: u64,
    started_at: Instant,
    /// Time from the start to the last update of the line.
    last_redraw: Duration,
    line: StatusLine,
    /// What else the line says, if anything.
    pub(crate) remark: String,
}

impl ProgressBar {
    pub(crate) fn new(
        output: ProgressOutput,
        unit: &'static str,
        total: u64,
        already_done: u64,
    ) -> ProgressBar {
        ProgressBar::with_limits(output, unit, Some(total), already_done, None)
    }

    /// Returns a line for runs that end at a number, after a time, or at whichever comes first.
    pub(crate) fn with_limits(
        output: ProgressOutput,
        unit: &'static str,
        total: Option<u64>,
        already_done: u64,
        time_limit: Option<Duration>,
    ) -> ProgressBar {
        let bar = ProgressBar {
            unit,
            total,
            time_limit,
            already_done,
            started_at: now(),
            last_redraw: Duration::ZERO,
            line: StatusLine::new(output),
            remark: String::new(),
        };

        if time_limit.is_some() {
            bar.line.show(&bar.format_line(already_done, None, Duration::ZERO));
        } else if let Some(total) = total
            && matches!(output, ProgressOutput::Log(_))
        {
            bar.line.show(&format!("{already_done} of {total} {unit}"));
        }
        bar
    }

    /// Changes the number at which the runs end.
    pub(crate) fn set_total(&mut self, total: u64) {
        self.total = Some(total);
    }

    /// Redraws the line, at most once per [`REDRAW_INTERVAL`].
    pub(crate) fn show(&mut self, done: u64, failures: Option<u64>) {
        if matches!(self.line.output, ProgressOutput::Silent) {
            return;
        }
        let elapsed = now() - self.started_at;
        if elapsed - self.last_redraw >= REDRAW_INTERVAL {
            self.last_redraw = elapsed;
            self.line.show(&self.format_line(done, failures, elapsed));
        }
    }

    fn format_line(&self, done: u64, failures: Option<u64>, elapsed: Duration) -> String {
        let unit = self.unit;
        let rate = (done - self.already_done) as f64 / elapsed.as_secs_f64().max(1e-9);
        let by_count = self.total.map_or(f64::INFINITY, |total| (total - done) as f64 / rate.max(1e-9));
        let by_time =
            self.time_limit.map_or(f64::INFINITY, |limit| limit.saturating_sub(elapsed).as_secs_f64());
        let rate = if rate < 10.0 { format!("{rate:.1}") } else { format!("{rate:.0}") };
        let total = self.total.map_or_else(String::new, |total| format!(" of {total}"));
        let failed = failures.map_or_else(String::new, |failures| format!(", {failures} failed"));
        let remark = if self.remark.is_empty() { String::new() } else { format!("{}; ", self.remark) };
        let text = format!("{done}{total} {unit}{failed}; {remark}{rate} {unit}/s");
        let seconds_left = by_count.min(by_time);
        if seconds_left.is_finite() {
            format!("{text}, {} to go", format_seconds(seconds_left))
        } else {
            text
        }
    }
}

/// A line that is updated in place. Dropping it clears the line.
#[derive(Debug)]
pub(crate) struct StatusLine {
    output: ProgressOutput,
}

impl StatusLine {
    pub(crate) fn new(output: ProgressOutput) -> StatusLine {
        StatusLine { output }
    }

    pub(crate) fn show(&self, text: &str) {
        if let ProgressOutput::InPlace(write) | ProgressOutput::Log(write) = self.output {
            write(text);
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        self.show("");
    }
}

pub(crate) fn format_seconds(seconds: f64) -> String {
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
        let bar = ProgressBar::new(ProgressOutput::Silent, "seeds", 1_000, 0);
        let line = |done, elapsed| bar.format_line(done, Some(2), Duration::from_secs(elapsed));
        assert_eq!(line(400, 10), "400 of 1000 seeds, 2 failed; 40 seeds/s, 15 s to go");
        assert_eq!(line(1, 2), "1 of 1000 seeds, 2 failed; 0.5 seeds/s, 33 min 18 s to go");
        assert_eq!(line(1, 60), "1 of 1000 seeds, 2 failed; 0.0 seeds/s, 16 h 39 min to go");
        assert_eq!(line(1_000, 25), "1000 of 1000 seeds, 2 failed; 40 seeds/s, 0 s to go");

        let resumed = ProgressBar::new(ProgressOutput::Silent, "trials", 1_000, 500).format_line(
            600,
            None,
            Duration::from_secs(10),
        );
        assert_eq!(resumed, "600 of 1000 trials; 10 trials/s, 40 s to go");
    }

    #[test]
    fn the_nearer_limit_gives_the_remaining_time() {
        let line = |total| {
            let bar = ProgressBar::with_limits(
                ProgressOutput::Silent,
                "seeds",
                total,
                0,
                Some(Duration::from_secs(100)),
            );
            bar.format_line(400, None, Duration::from_secs(10))
        };

        assert_eq!(line(None), "400 seeds; 40 seeds/s, 1 min 30 s to go");
        assert_eq!(line(Some(100_000)), "400 of 100000 seeds; 40 seeds/s, 1 min 30 s to go");
        assert_eq!(line(Some(1_000)), "400 of 1000 seeds; 40 seeds/s, 15 s to go");
    }
}
