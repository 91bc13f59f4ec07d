//! The budget of a test that has begun: which cases may still begin, when runs are abandoned, and for how
//! long a failure is shrunk.
//!
//! The clock decides only which runs are made, and never what happens in one.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::variables::{read_budget_variable, read_cases_variable};
use crate::abandonment::{EVENTS_PER_CHECK, with_abandonment};

/// The time after a budget of seconds in which the runs that are under way may still end.
const GRACE: Duration = Duration::from_secs(1);

/// After a failure, the search for a different one gets at most the budget divided by this number.
const FURTHER_SEARCH_DIVISOR: u32 = 10;

/// Maximum time by which shrinking may exceed a budget of seconds.
const MAX_SHRINK_OVERTIME: Duration = Duration::from_secs(15);

/// The runs with other timing that the saved failures of a test share, for each case of its budget.
const RETEST_RUNS_PER_CASE: u64 = 20;

/// Minimum number of such runs for each file: with a budget of cases, and with one of seconds.
const MIN_RETEST_RUNS: u64 = 20;
const MIN_TIMED_RETEST_RUNS: u64 = 3;

/// The events that work with a reserve may have although the time is over. They are counted, and not timed,
/// so that the first runs of ordinary hosts also end on a busy machine.
const RESERVED_EVENTS: u64 = 50_000;

/// How long `assert_pass_within` searches.
/// It goes on for longer while too few of its cases have a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Budget {
    /// This many cases, most of which make dozens of walks. The result does not depend on the machine.
    Cases(u32),
    /// The cases that fit into this many seconds of real time. A slow or busy machine tries fewer, but it
    /// first makes 40 runs with faults, or else 10 cases. On Linux, if those need more CPU time than 10 s
    /// plus three budgets, the test is UNKNOWN. Later runs that are still under way a second after the time
    /// are abandoned.
    Seconds(u32),
}

/// Panics if a budget is 0.
#[track_caller]
pub fn assert_positive(budget: Budget) {
    let (Budget::Cases(size) | Budget::Seconds(size)) = budget;
    assert!(size > 0, "a test without a budget proves nothing; write one such as Budget::Seconds(10)");
}

/// A budget, and the time at which its test has begun.
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    budget: Budget,
    started_at: Instant,
    /// The time that replaces a budget of seconds and its grace, in a stage with a share of its own.
    part: Option<Duration>,
    /// Is set once something other than the budget is used up.
    is_cut_short: Option<&'static AtomicBool>,
}

#[expect(clippy::disallowed_methods, reason = "no run can see this clock")]
impl Allowance {
    /// Begins to spend a budget, or the one of the variable `RUMORMILL_BUDGET` or `PROPTEST_CASES`.
    pub fn start(budget: Budget) -> Allowance {
        let chosen =
            read_budget_variable().map(Budget::Seconds).or_else(|| read_cases_variable().map(Budget::Cases));
        Allowance::start_exactly(chosen.unwrap_or(budget))
    }

    /// Begins to spend a budget that no variable replaces.
    pub fn start_exactly(budget: Budget) -> Allowance {
        Allowance { budget, started_at: Instant::now(), part: None, is_cut_short: None }
    }

    /// Returns the same allowance, which lets no further case begin once a flag is set.
    pub fn until(self, is_cut_short: &'static AtomicBool) -> Allowance {
        Allowance { is_cut_short: Some(is_cut_short), ..self }
    }

    /// Begins the search for a further failure. It gets a tenth of the budget, but no more time than the test
    /// has taken so far.
    pub fn start_further(self) -> Allowance {
        let (Budget::Cases(size) | Budget::Seconds(size)) = self.budget;
        let tenth = self.start_part(FURTHER_SEARCH_DIVISOR, size / FURTHER_SEARCH_DIVISOR);
        Allowance { part: tenth.part.map(|time| time.min(self.elapsed())), ..tenth }
    }

    /// Begins a stage that gets a budget of seconds divided by `divisor`, or else so many cases.
    pub fn start_part(self, divisor: u32, case_count: u32) -> Allowance {
        let started_at = Instant::now();
        match self.budget {
            Budget::Cases(_) => Allowance { budget: Budget::Cases(case_count), started_at, ..self },
            Budget::Seconds(seconds) => {
                Allowance { part: Some(Duration::from_secs(seconds.into()) / divisor), started_at, ..self }
            }
        }
    }

    /// Begins to spend the same budget once more.
    pub fn start_again(self) -> Allowance {
        Allowance { started_at: Instant::now(), ..self }
    }

    /// Returns the same allowance with this many times its cases.
    pub fn multiply_cases(self, factor: u32) -> Allowance {
        let Budget::Cases(count) = self.budget else { return self };
        Allowance { budget: Budget::Cases(count.saturating_mul(factor)), ..self }
    }

    /// Returns what is left after so many cases.
    pub fn without_cases(self, case_count: u64) -> Allowance {
        let Budget::Cases(count) = self.budget else { return self };
        Allowance { budget: Budget::Cases(u64::from(count).saturating_sub(case_count) as u32), ..self }
    }

    pub fn budget(self) -> Budget {
        self.budget
    }

    /// Returns whether the result of the test may depend on the speed of the machine.
    pub fn is_timed(self) -> bool {
        matches!(self.budget, Budget::Seconds(_))
    }

    /// Returns whether a further case may begin after so many.
    pub fn allows_case(self, case_count: u64) -> bool {
        if self.is_cut_short.is_some_and(|flag| flag.load(Ordering::Relaxed)) {
            return false;
        }
        match self.budget {
            Budget::Cases(count) => case_count < u64::from(count),
            Budget::Seconds(_) => !self.is_exceeded_by(Duration::ZERO),
        }
    }

    /// Returns whether the runs that are under way must end.
    pub fn is_over(self) -> bool {
        self.is_exceeded_by(GRACE)
    }

    /// Returns whether a budget of seconds and this margin after it have passed. That never holds for a
    /// budget of cases.
    fn is_exceeded_by(self, margin: Duration) -> bool {
        match self.budget {
            Budget::Cases(_) => false,
            Budget::Seconds(seconds) => {
                self.elapsed() >= self.part.unwrap_or(Duration::from_secs(seconds.into()) + margin)
            }
        }
    }

    /// Returns the real time since the test has begun.
    pub fn elapsed(self) -> Duration {
        self.started_at.elapsed()
    }

    /// Returns a warning if a case that was abandoned after this time has taken most of the budget.
    pub fn warn_of_abandonment(self, duration: Duration) -> Option<String> {
        let Budget::Seconds(seconds) = self.budget else { return None };
        if duration < Duration::from_secs(seconds.into()) / 2 + GRACE {
            return None;
        }

        Some(format!(
            "a case took most of the budget, and was abandoned without a verdict after {} s. It may \
             hang; `Budget::Cases` lets every case end",
            duration.as_secs()
        ))
    }

    /// Begins to shrink a failure, and returns a function that says whether that may go on.
    ///
    /// Shrinking gets the rest of a budget of seconds, but at least half of that budget or
    /// `MAX_SHRINK_OVERTIME`, whichever is less. A budget of cases does not limit it, because its result must
    /// not depend on the machine.
    pub fn limit_shrinking(self) -> impl Fn() -> bool + Copy {
        let deadline = match self.budget {
            Budget::Cases(_) => Duration::MAX,
            Budget::Seconds(seconds) => {
                let budget = Duration::from_secs(seconds.into());
                budget.max(self.elapsed() + MAX_SHRINK_OVERTIME.min(budget / 2))
            }
        };
        move || self.elapsed() < deadline
    }

    /// Returns whether the retest of a saved failure may go on after so many runs. It has this `index` among
    /// `file_count` files, which share half of a budget of seconds.
    pub fn allows_retest_run(self, run_count: u64, index: u32, file_count: u32) -> bool {
        match self.budget {
            Budget::Cases(count) => {
                let share = RETEST_RUNS_PER_CASE * u64::from(count) / u64::from(file_count);
                run_count < share.max(MIN_RETEST_RUNS)
            }
            Budget::Seconds(seconds) => {
                let end = Duration::from_secs(seconds.into()) / 2 / file_count * (index + 1);
                run_count < MIN_TIMED_RETEST_RUNS || self.elapsed() < end
            }
        }
    }

    /// Calls `work`. Returns `None` if the time was over before its runs had ended.
    pub fn spend<T>(self, work: impl FnOnce() -> T) -> Option<T> {
        with_abandonment(move || self.is_over(), work)
    }

    /// Like [`spend`](Allowance::spend), but short runs end even if the time is over.
    pub fn spend_with_reserve<T>(self, work: impl FnOnce() -> T) -> Option<T> {
        let event_count = Cell::new(0);
        let is_over = move || {
            event_count.update(|count| count + EVENTS_PER_CHECK);
            event_count.get() > RESERVED_EVENTS && self.is_over()
        };
        with_abandonment(is_over, work)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_search_gets_no_more_time_than_the_test_has_taken() {
        let whole = Allowance::start_exactly(Budget::Seconds(u32::MAX));
        let further = whole.start_further();
        assert!(further.part.is_some_and(|time| time <= whole.elapsed()));
        assert_eq!(Allowance::start_exactly(Budget::Cases(100)).start_further().budget(), Budget::Cases(10));
    }
}
