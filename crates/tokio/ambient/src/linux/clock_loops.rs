//! Notices a handler that waits for a clock in a loop. Clocks stand still during a handler, so that loop
//! would never end.

use std::cell::Cell;
use std::sync::OnceLock;
use std::time::Duration;

/// Number of readings of the clocks between two calls of the reporter.
const READINGS_PER_REPORT: u64 = 10_000;

/// The time by which each further reading advances the clocks, once the reporter has given up the run.
const STEP: Duration = Duration::from_millis(1);

static REPORTER: OnceLock<fn(u64) -> bool> = OnceLock::new();

// These have no destructors, so the C library's functions can read them at any time.
thread_local! {
    static READING_COUNT: Cell<u64> = const { Cell::new(0) };
    /// The count at which the reporter has given up the run.
    static LAST_COUNT: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Sets the function that is called now and then within such a loop, with the number of readings since the
/// clocks were set. It must not panic. If it returns true, the run counts for nothing, and the clocks advance
/// so that the loop ends. What it has measured is then wrong.
pub fn report_clock_loops_with(reporter: fn(u64) -> bool) {
    _ = REPORTER.set(reporter);
}

pub(super) fn begin_handler() {
    READING_COUNT.set(0);
    LAST_COUNT.set(None);
}

/// Counts a reading of a virtual clock, and returns the time to add to it. The reporter may set the clocks.
pub(super) fn count_reading() -> Duration {
    let count = READING_COUNT.get() + 1;
    READING_COUNT.set(count);
    if let Some(last_count) = LAST_COUNT.get() {
        return STEP * u32::try_from(count - last_count).unwrap_or(u32::MAX);
    }

    if count.is_multiple_of(READINGS_PER_REPORT) && REPORTER.get().is_some_and(|report| report(count)) {
        LAST_COUNT.set(Some(READING_COUNT.get()));
    }
    Duration::ZERO
}
