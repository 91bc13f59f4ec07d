//! The limits on the real time of a hunt, all of which follow from `--for` and `--budget`.
//!
//! After `--for`, no further seed begins. After a grace period, the runs are abandoned, because
//! one of them can take as long as the whole hunt. Shrinking then has `--budget`, and after a margin every
//! run ends. This module reads no clock: its callers pass the time.

use std::time::{Duration, Instant};

use rumormill_programs::test_mode::extend_in_tests;

use crate::campaign::findings::budget::Budget;
use crate::campaign::runner::Deadlines;

/// The real time of a hunt that has neither `--for` nor a last seed.
const DEFAULT_DURATION: Duration = Duration::from_secs(300);

/// The shortest `--for` that may end a hunt before its first run.
/// No program is that quick, so less means one run.
const MIN_STRICT_DURATION: Duration = Duration::from_secs(1);

/// The least time for which a hunt waits for its seeds after `--for`. A long hunt waits for a tenth of it.
const MIN_GRACE: Duration = Duration::from_secs(2);

/// The least time by which a hunt may outlast `--for` and `--budget` together.
/// A long hunt may outlast them by a tenth.
const MIN_MARGIN: Duration = Duration::from_secs(5);

/// The start of a hunt, and the options that decide when each of its phases ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeLimits {
    pub(crate) started_at: Instant,
    /// The value of `--for`.
    pub(crate) given_duration: Option<Duration>,
    /// The limit for shrinking: a time that all failures share, or a number of runs for each.
    pub(crate) budget: Budget,
    /// Whether the seeds have no end, so that only a time can stop the hunt.
    pub(crate) has_endless_seeds: bool,
    /// Whether the nodes are programs. Only their runs have a deadline during the shrinking.
    pub(crate) has_programs: bool,
}

/// The ends of the phase in which a hunt shrinks its failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::campaign) struct ShrinkingEnds {
    /// When the search for smaller scenarios stops.
    pub(in crate::campaign) stop_at: Option<Instant>,
    /// When all runs of programs end, also those that check and draw the result.
    pub(in crate::campaign) deadline: Option<Instant>,
}

impl TimeLimits {
    /// Returns `--for`, or its default.
    pub(crate) fn duration(self) -> Duration {
        self.given_duration.unwrap_or(DEFAULT_DURATION)
    }

    /// Returns whether a time can stop the hunt before its last seed.
    pub(crate) fn is_timed(self) -> bool {
        self.has_endless_seeds || self.given_duration.is_some()
    }

    /// Returns whether `--for` is too short for a system whose first result takes this long.
    pub(crate) fn is_too_short_for(self, first_result: Duration) -> bool {
        self.is_timed() && !self.duration().is_zero() && first_result > with_grace(self.duration())
    }

    /// Returns for how much longer seeds may begin, or `None` if all of them do.
    pub(in crate::campaign) fn time_left_for_seeds(self, now: Instant) -> Option<Duration> {
        Some(self.search_time()?.saturating_sub(now - self.started_at))
    }

    /// Returns when the runs of the calibration and of the seeds are abandoned.
    pub(in crate::campaign) fn run_deadlines(self) -> Deadlines {
        let later_runs = self.search_time().map(|time| self.started_at + with_grace(time));
        let first_runs = if self.is_strict() { later_runs } else { None };
        Deadlines { first_runs, later_runs }
    }

    /// Returns whether the calibration and the first seed must be abandoned.
    pub(crate) fn is_too_late_for_first_runs(self, now: Instant) -> bool {
        self.run_deadlines().first_runs.is_some_and(|deadline| now >= deadline)
    }

    /// Returns the deadline of the whole hunt, unless its first runs are completed however long they take.
    pub(in crate::campaign) fn strict_deadline(self) -> Option<Instant> {
        if self.is_strict() { self.planned_end() } else { None }
    }

    /// Returns the ends of the shrinking that begins at `now`.
    ///
    /// The result of a search takes further runs. `reserve` is about the time that they need.
    pub(in crate::campaign) fn shrinking_ends(self, now: Instant, reserve: Duration) -> ShrinkingEnds {
        let Some(budget) = self.budget.to_duration() else {
            return ShrinkingEnds { stop_at: None, deadline: None };
        };

        let mut deadline = match self.planned_end() {
            Some(end) if self.has_programs => end,
            Some(_) | None => return ShrinkingEnds { stop_at: now.checked_add(budget), deadline: None },
        };
        if !self.is_strict() {
            // The first runs may have taken all the time.
            deadline = deadline.max(now + with_margin(budget));
        }

        let time_left = deadline.saturating_duration_since(now);
        let reserve = reserve.min(time_left / 2);
        let stop_at = now + budget.min(time_left - reserve);
        ShrinkingEnds { stop_at: Some(stop_at), deadline: Some(deadline) }
    }

    /// Returns whether the limits also hold for the first runs.
    /// Only a time that the user has chosen may leave a hunt without a result.
    fn is_strict(self) -> bool {
        self.given_duration.is_some_and(|given| given >= MIN_STRICT_DURATION)
    }

    /// Returns the time for the calibration and the seeds together, if it is limited.
    fn search_time(self) -> Option<Duration> {
        if self.is_timed() { Some(extend_in_tests(self.duration())) } else { None }
    }

    /// Returns when `--for`, `--budget` and their margin have passed, if both are times.
    fn planned_end(self) -> Option<Instant> {
        let total = self.search_time()? + self.budget.to_duration()?;
        self.started_at.checked_add(with_margin(total))
    }
}

fn with_grace(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_GRACE)
}

fn with_margin(duration: Duration) -> Duration {
    duration + (duration / 10).max(MIN_MARGIN)
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use rumormill_node::time::Span;

    use super::*;

    /// An `Instant` can only come from the clock. No test depends on its value.
    static START: LazyLock<Instant> = LazyLock::new(rumormill_programs::clock::now);

    fn secs(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn at(seconds: u64) -> Instant {
        *START + secs(seconds)
    }

    /// Returns the limits of `--for 10s --budget 8s` for programs.
    fn of_programs() -> TimeLimits {
        TimeLimits {
            started_at: at(0),
            given_duration: Some(secs(10)),
            budget: Budget::Time(Span::from_secs(8)),
            has_endless_seeds: true,
            has_programs: true,
        }
    }

    fn ends(stop_at: u64, deadline: u64) -> ShrinkingEnds {
        ShrinkingEnds { stop_at: Some(at(stop_at)), deadline: Some(at(deadline)) }
    }

    #[test]
    fn seeds_get_the_time_that_the_calibration_has_left() {
        assert_eq!(of_programs().time_left_for_seeds(at(3)), Some(secs(7)));
        assert_eq!(of_programs().time_left_for_seeds(at(11)), Some(Duration::ZERO));
    }

    #[test]
    fn runs_are_abandoned_after_a_grace_period_and_all_ends_after_a_margin() {
        let limits = of_programs();
        assert_eq!(limits.run_deadlines().later_runs, Some(at(12)));
        assert!(!limits.is_too_late_for_first_runs(at(11)));
        assert!(limits.is_too_late_for_first_runs(at(12)));
        assert_eq!(limits.strict_deadline(), Some(at(23)));
    }

    #[test]
    fn the_grace_period_and_the_margin_of_a_long_hunt_are_a_tenth() {
        let limits = TimeLimits { given_duration: Some(secs(3_592)), ..of_programs() };
        assert_eq!(limits.strict_deadline(), Some(at(3_960)));

        let limits = TimeLimits { given_duration: Some(secs(3_600)), ..of_programs() };
        assert_eq!(limits.run_deadlines().later_runs, Some(at(3_960)));
    }

    #[test]
    fn the_first_runs_are_completed_unless_they_were_given_a_second_or_more() {
        for limits in [
            TimeLimits { given_duration: None, ..of_programs() },
            TimeLimits { given_duration: Some(Duration::from_millis(999)), ..of_programs() },
        ] {
            assert!(limits.run_deadlines().later_runs.is_some(), "{limits:?}");
            assert!(!limits.is_too_late_for_first_runs(at(100_000)), "{limits:?}");
            assert_eq!(limits.strict_deadline(), None, "{limits:?}");
        }
    }

    #[test]
    fn a_range_of_seeds_without_a_time_limits_only_the_shrinking() {
        let limits = TimeLimits { given_duration: None, has_endless_seeds: false, ..of_programs() };
        assert_eq!(limits.time_left_for_seeds(at(1_000)), None);
        assert_eq!(limits.run_deadlines().later_runs, None);
        assert!(!limits.is_too_short_for(secs(1_000)));

        let expected = ShrinkingEnds { stop_at: Some(at(1_008)), deadline: None };
        assert_eq!(limits.shrinking_ends(at(1_000), secs(1)), expected);
    }

    #[test]
    fn shrinking_leaves_time_to_check_its_result_but_keeps_half() {
        assert_eq!(of_programs().shrinking_ends(at(11), secs(1)), ends(19, 23));
        assert_eq!(of_programs().shrinking_ends(at(11), secs(5)), ends(18, 23));
        assert_eq!(of_programs().shrinking_ends(at(11), secs(60)), ends(17, 23));
        assert_eq!(of_programs().shrinking_ends(at(30), secs(1)), ends(30, 23));
    }

    #[test]
    fn shrinking_gets_its_budget_after_first_runs_that_had_no_limit() {
        let limits = TimeLimits { given_duration: Some(Duration::ZERO), ..of_programs() };
        assert_eq!(limits.shrinking_ends(at(100), secs(1)), ends(108, 113));
    }

    #[test]
    fn nodes_in_rust_get_the_whole_budget_and_no_deadline() {
        let limits = TimeLimits { has_programs: false, ..of_programs() };
        let expected = ShrinkingEnds { stop_at: Some(at(38)), deadline: None };
        assert_eq!(limits.shrinking_ends(at(30), secs(60)), expected);
    }

    #[test]
    fn a_budget_of_runs_sets_no_deadline() {
        let limits = TimeLimits { budget: Budget::Runs(200), ..of_programs() };
        assert_eq!(limits.strict_deadline(), None);
        assert_eq!(limits.shrinking_ends(at(11), secs(1)), ShrinkingEnds { stop_at: None, deadline: None });
    }

    #[test]
    fn a_time_is_too_short_if_the_first_result_comes_after_the_grace_period() {
        assert!(!of_programs().is_too_short_for(secs(12)));
        assert!(of_programs().is_too_short_for(secs(13)));

        let one_run = TimeLimits { given_duration: Some(Duration::ZERO), ..of_programs() };
        assert!(!one_run.is_too_short_for(secs(13)));
    }
}
