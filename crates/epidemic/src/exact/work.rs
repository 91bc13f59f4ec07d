//! A limit on the cost of a computation.
//! It counts multiply-adds instead of time, so that every machine stops at the same point.

use crate::NoAnswer;

/// A computation budget, in multiply-add operations. A billion take about half a second.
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
    /// [`NoAnswer::TooLarge`] if the cost exceeds the remaining budget, which is then set to 0.
    pub(crate) fn spend(&mut self, multiply_adds: u64) -> Result<(), NoAnswer> {
        if multiply_adds > self.0 {
            self.0 = 0;
            return Err(NoAnswer::TooLarge);
        }

        self.0 -= multiply_adds;
        Ok(())
    }

    /// Runs `compute` with a sub-budget of at most `limit` multiply-adds.
    /// Whatever `compute` spends is subtracted from this budget.
    pub(crate) fn with_limit<T>(&mut self, limit: u64, compute: impl FnOnce(&mut Work) -> T) -> T {
        let mut sub_budget = Work(self.0.min(limit));
        self.0 -= sub_budget.0;
        let result = compute(&mut sub_budget);
        self.0 += sub_budget.0;
        result
    }

    /// Returns the number of multiply-adds.
    pub const fn multiply_adds(self) -> u64 {
        self.0
    }
}
