//! Notices loops that the tracer cannot park, because they compute something new in each round.

use std::io::{self, Write as _};
use std::time::Duration;

use rumormill_linux::Tracer;
use rumormill_node::time::Span;

use crate::process::virtual_time::stepped_process::STEP_TIMEOUT;
use crate::report::ci_log::escape_commands;

/// Virtual time within which a program that never waits must not use up the real time of one input.
const WINDOW: Span = Span::from_secs(1);

/// Real time in the steps of a window between two samples of the CPU time, which are slow.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct LoopWatch {
    window: Option<Window>,
    has_announced: bool,
}

/// Successive steps without output that have ended only because a thread was forced to sleep.
#[derive(Debug, Default)]
struct Window {
    /// In nanoseconds of virtual time.
    start: u64,
    unsampled_time: Duration,
    first_cpu_time: Option<Duration>,
}

impl LoopWatch {
    /// Notes that the program has sent something, and so makes progress.
    pub(super) fn note_output(&mut self) {
        self.window = None;
    }

    /// Follows a step that took `elapsed` of real time.
    /// Returns whether the program has computed for `limit` without a wait of its own.
    ///
    /// A loop that reads the clock now and then, as a garbage collector does, ends each step in time, but
    /// virtual time only crawls.
    pub(super) fn is_over_limit(&mut self, tracer: &Tracer, elapsed: Duration, limit: Duration) -> bool {
        self.window.take_if(|window| tracer.now() > window.start + WINDOW.as_nanos());
        if !tracer.has_throttled_thread() {
            self.window = None;
            return false;
        }

        let window = self.window.get_or_insert(Window { start: tracer.now(), ..Window::default() });
        window.unsampled_time += elapsed;
        if window.unsampled_time < SAMPLE_INTERVAL {
            return false;
        }

        window.unsampled_time = Duration::ZERO;
        let cpu_time = tracer.read_cpu_time();
        let used = cpu_time.saturating_sub(*window.first_cpu_time.get_or_insert(cpu_time));
        self.announce(tracer, used, limit);
        used >= limit
    }

    /// Names the busy thread once on stderr if the limit is still far away, so that the user need not wait
    /// for the report.
    pub(super) fn announce(&mut self, tracer: &Tracer, used: Duration, limit: Duration) {
        if self.has_announced || used < STEP_TIMEOUT || limit <= STEP_TIMEOUT {
            return;
        }

        self.has_announced = true;
        let Some((host, thread)) = tracer.host_name().zip(tracer.name_busy_thread()) else { return };
        let note = format!(
            "on {host}, {thread} computes and never waits, so virtual time stands still; the run ends after {} s of that",
            limit.as_secs()
        );

        // A failed write to stderr cannot be reported anywhere.
        _ = writeln!(io::stderr(), "{}", escape_commands(&note));
    }
}
