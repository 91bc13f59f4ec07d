//! Keeps the real clock out of the results of rumormill's own tests, which set `RUMORMILL_TEST_MODE=1`.
//!
//! Options could do the same, but tests also run commands that they must not change: those of the manual,
//! those of released scripts, and those that a report prints.

use std::time::Duration;

/// The shortest limit that is extended.
/// All defaults are at least as long, and a test that wants a limit to expire sets a shorter one.
const MIN_EXTENDED_LIMIT: Duration = Duration::from_secs(20);

/// The length of an extended limit. It ends before the timeout of a test, so that the test can show a report.
const EXTENDED_LIMIT: Duration = Duration::from_secs(1_500);

/// Returns whether this is such a test. It gets no notes that depend on the time or the machine.
pub fn is_on() -> bool {
    std::env::var_os("RUMORMILL_TEST_MODE").is_some_and(|value| value == "1")
}

/// Returns this limit on real time, or in tests one that a busy machine does not reach.
pub fn extend_in_tests(limit: Duration) -> Duration {
    if limit >= MIN_EXTENDED_LIMIT && is_on() { limit.max(EXTENDED_LIMIT) } else { limit }
}

/// Returns this time since 1970, or in tests always the start of 2026-12-29.
#[cfg(unix)]
pub fn freeze_in_tests(since_1970: Duration) -> Duration {
    if is_on() { Duration::from_secs(1_798_502_400) } else { since_1970 }
}
