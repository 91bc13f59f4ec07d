//! The real clock, which no simulated run can see.

use std::time::Instant;

/// Returns the real time, for real processes, progress lines and time limits.
#[expect(clippy::disallowed_methods, reason = "these need real time, which no simulated run can see")]
pub fn now() -> Instant {
    Instant::now()
}
