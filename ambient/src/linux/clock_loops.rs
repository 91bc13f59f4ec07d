//! Notices a handler that waits for a clock in a loop. Clocks stand still during a handler, so that loop
//! would never end. On a thread that may block, the clocks advance instead.

use std::cell::Cell;
use std::sync::OnceLock;
use std::time::Duration;

/// Number of readings of the clocks in one handler from which it is taken to wait for them.
pub const MAX_CLOCK_READINGS: u64 = 2_000_000;

/// The time by which each further reading advances the clocks, once the loop has been reported.
const STEP: Duration = Duration::from_millis(1);

/// Number of readings after which the clocks of a thread that may block advance, and by how much at each.
const FREE_READINGS: u64 = 10_000;
const BUSY_STEP: Duration = Duration::from_micros(10);

static REPORTER: OnceLock<fn() -> bool> = OnceLock::new();

// These have no destructors, so the C library's functions can read them at any time.
thread_local! {
    static READING_COUNT: Cell<u64> = const { Cell::new(0) };
    static IS_REPORTED: Cell<bool> = const { Cell::new(false) };
    /// The time for which the thread has waited in its present scope. `None` unless it may block.
    static WAITED: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Lets the clocks of the calling thread advance when a wait times out, or when a loop keeps reading them.
/// The next scope takes that time back.
pub fn let_waits_end() {
    WAITED.set(Some(Duration::ZERO));
}

/// Notes that a wait of this length has timed out.
pub(super) fn note_wait(length: Duration) {
    WAITED.set(WAITED.get().map(|waited| waited.saturating_add(length)));
}

/// Sets the function that is called within such a loop. It must not panic. If it returns true, the run counts
/// for nothing, and the clocks advance so that the loop ends. What it has measured is then wrong.
pub fn report_clock_loops_with(reporter: fn() -> bool) {
    _ = REPORTER.set(reporter);
}

pub(super) fn begin_handler() {
    READING_COUNT.set(0);
    WAITED.set(WAITED.get().map(|_| Duration::ZERO));
}

/// Counts a reading of a virtual clock, and returns the time to add to it.
pub(super) fn count_reading() -> Duration {
    let count = READING_COUNT.get() + 1;
    READING_COUNT.set(count);
    if let Some(waited) = WAITED.get() {
        return waited + BUSY_STEP * u32::try_from(count.saturating_sub(FREE_READINGS)).unwrap_or(u32::MAX);
    }
    if count < MAX_CLOCK_READINGS {
        return Duration::ZERO;
    }

    if count == MAX_CLOCK_READINGS {
        // The reporter may read the clock, too.
        IS_REPORTED.set(false);
        IS_REPORTED.set(REPORTER.get().is_some_and(|report| report()));
    }
    let step_count = if IS_REPORTED.get() { count - MAX_CLOCK_READINGS } else { 0 };
    STEP * u32::try_from(step_count).unwrap_or(u32::MAX)
}
