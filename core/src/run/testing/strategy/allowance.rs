//! The budget of a test that has begun: which cases may still begin, when runs are abandoned, and for how
//! long a failure is shrunk.
//!
//! The clock decides only which runs are made, and never what happens in one.

use std::time::{Duration, Instant};

use proptest::test_runner::{Config, contextualize_config};

use super::Budget;
use crate::base::abandonment::with_abandonment;

/// The time after a budget of seconds in which the runs that are under way may still end.
const GRACE: Duration = Duration::from_secs(1);

/// Maximum time by which shrinking may exceed a budget of seconds.
const MAX_SHRINK_OVERTIME: Duration = Duration::from_secs(15);

/// A budget, and the time at which its test has begun.
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    budget: Budget,
    started_at: Instant,
}

#[expect(clippy::disallowed_methods, reason = "no run can see this clock")]
impl Allowance {
    /// Begins to spend a budget, or the one of the variable `PROPTEST_CASES`.
    pub fn start(budget: Budget) -> Allowance {
        let cases = contextualize_config(Config { cases: 0, ..Config::default() }).cases;
        Allowance::start_exactly(if cases > 0 { Budget::Cases(cases) } else { budget })
    }

    pub(super) fn start_exactly(budget: Budget) -> Allowance {
        Allowance { budget, started_at: Instant::now() }
    }

    /// Returns whether the result of the test may depend on the speed of the machine.
    pub fn is_timed(self) -> bool {
        matches!(self.budget, Budget::Seconds(_))
    }

    /// Returns whether a further case may begin after so many.
    pub(super) fn allows_case(self, case_count: u64) -> bool {
        match self.budget {
            Budget::Cases(count) => case_count < u64::from(count),
            Budget::Seconds(_) => !self.is_exceeded_by(Duration::ZERO),
        }
    }

    /// Returns whether the runs that are under way must end.
    pub(super) fn is_over(self) -> bool {
        self.is_exceeded_by(GRACE)
    }

    fn is_exceeded_by(self, margin: Duration) -> bool {
        match self.budget {
            Budget::Cases(_) => false,
            Budget::Seconds(seconds) => self.elapsed() >= Duration::from_secs(seconds.into()) + margin,
        }
    }

    /// Returns the real time since the test has begun.
    pub(super) fn elapsed(self) -> Duration {
        self.started_at.elapsed()
    }

    /// Returns a warning if a case that was abandoned after this time has taken most of the budget.
    pub(super) fn warn_of_abandonment(self, duration: Duration) -> Option<String> {
        let Budget::Seconds(seconds) = self.budget else { return None };
        (duration >= Duration::from_secs(seconds.into()) / 2 + GRACE).then(|| {
            format!(
                "a case took most of the budget, and was abandoned without a verdict after {} s. It may \
                 hang; `Budget::Cases` lets every case end",
                duration.as_secs()
            )
        })
    }

    /// Begins to shrink a failure, and returns a function that says whether that may go on.
    ///
    /// Shrinking gets the rest of a budget of seconds, but at least half of that budget or
    /// `MAX_SHRINK_OVERTIME`, whichever is less. A budget of cases does not limit it, because its result must
    /// not depend on the machine.
    pub(crate) fn limit_shrinking(self) -> impl Fn() -> bool + Copy {
        let deadline = match self.budget {
            Budget::Cases(_) => Duration::MAX,
            Budget::Seconds(seconds) => {
                let budget = Duration::from_secs(seconds.into());
                budget.max(self.elapsed() + MAX_SHRINK_OVERTIME.min(budget / 2))
            }
        };
        move || self.elapsed() < deadline
    }

    /// Calls `work`. Returns `None` if the time was over before its runs had ended.
    pub fn spend<T>(self, work: impl FnOnce() -> T) -> Option<T> {
        with_abandonment(move || self.is_over(), work)
    }
}
