//! A limit on the cost of an answer. It is counted in multiply-adds, so that every machine stops at the same point.

use crate::epidemic::NoAnswer;

/// A number of multiply-add operations. A billion take about half a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Work(u64);

impl Work {
    /// The default limit for an answer: about a second.
    pub const DEFAULT: Work = Work(2_000_000_000);

    /// Creates a limit of this number of multiply-adds.
    pub const fn new(multiply_adds: u64) -> Work {
        Work(multiply_adds)
    }

    /// Subtracts the cost of a step.
    ///
    /// # Errors
    /// [`NoAnswer::TooLarge`] if less than this is left. The remaining work is then 0.
    pub(in crate::epidemic) fn spend(&mut self, multiply_adds: u64) -> Result<(), NoAnswer> {
        let remaining = self.0.checked_sub(multiply_adds);
        self.0 = remaining.unwrap_or(0);
        remaining.map(|_| ()).ok_or(NoAnswer::TooLarge)
    }

    /// Runs a computation that may spend at most `limit`. Work that it does not spend stays available.
    pub(in crate::epidemic) fn with_limit<T>(
        &mut self,
        limit: u64,
        compute: impl FnOnce(&mut Work) -> T,
    ) -> T {
        let mut budget = Work(self.0.min(limit));
        self.0 -= budget.0;
        let result = compute(&mut budget);
        self.0 += budget.0;
        result
    }

    /// Returns the number of multiply-adds.
    pub const fn multiply_adds(self) -> u64 {
        self.0
    }
}
