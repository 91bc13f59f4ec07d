//! How many successes in a row show that failures have ended, and do not only come at intervals.

/// Minimum number of successes that must follow a failure.
const MIN_LENGTH: u32 = 3;

/// Maximum of that number.
const MAX_LENGTH: u32 = 32;

/// The successes since the last failure. They must be twice as many as those between the last two failures.
#[derive(Clone, Copy, Default)]
pub(crate) struct Series {
    length: u32,
    /// 0 before the first failure.
    needed: u32,
}

impl Series {
    pub(crate) fn add_success(&mut self) {
        self.length = self.length.saturating_add(1);
    }

    pub(crate) fn add_failure(&mut self) {
        let interval = if self.needed == 0 { 0 } else { self.length };
        self.needed = interval.saturating_mul(2).clamp(MIN_LENGTH, MAX_LENGTH);
        self.length = 0;
    }

    pub(crate) fn is_long_enough(self) -> bool {
        self.length >= self.needed
    }
}
