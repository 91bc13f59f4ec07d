//! The option `--budget` of a search for a smaller scenario.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use rumormill_node::time::Span;
use rumormill_programs::test_mode::extend_in_tests;

/// The default of `--budget`.
pub(crate) const DEFAULT_BUDGET: &str = "60s";

/// The number of events from which a run is costly. Such a run is not repeated beyond the budget only to say
/// more about its failure.
pub(super) const COSTLY_EVENTS: u64 = 1_000_000;

/// The cost of checking and drawing the result of a search, in runs without an observer.
const CLOSING_RUNS: u32 = 10;

/// Decides when a search of nodes in Rust must stop. Their runs cannot be abandoned, so it leaves time for
/// those that follow the search. It reads no clock.
#[derive(Debug)]
pub(super) struct Reserve {
    /// The time of the run that came before the search.
    first_run: Duration,
    /// The hash of the smallest scenario so far. `None` before the first candidate.
    smallest: Option<u64>,
    /// Whether a candidate has replaced the original.
    is_shrunk: bool,
    /// The time of each closing run: the longer of the runs before and after that scenario was accepted.
    /// The first alone would not do, because an earlier batch may have run the scenario.
    smallest_run: Option<Duration>,
    /// The time of the slowest run since the search last found a smaller scenario.
    slowest_run: Duration,
    last_elapsed: Duration,
}

impl Reserve {
    pub(super) fn new(first_run: Duration) -> Reserve {
        Reserve {
            first_run,
            smallest: None,
            is_shrunk: false,
            smallest_run: None,
            slowest_run: Duration::ZERO,
            last_elapsed: Duration::ZERO,
        }
    }

    /// Notes that a run has ended after `elapsed`, and returns whether there is time for another.
    /// Any budget admits the first candidate, which usually makes the closing runs much cheaper.
    pub(super) fn admit_run(&mut self, smallest: u64, elapsed: Duration, max_time: Duration) -> bool {
        let last_run = elapsed.saturating_sub(std::mem::replace(&mut self.last_elapsed, elapsed));
        let Some(earlier) = self.smallest.replace(smallest) else { return !max_time.is_zero() };

        if earlier == smallest {
            self.slowest_run = self.slowest_run.max(last_run);
            if self.is_shrunk {
                self.smallest_run.get_or_insert(self.slowest_run);
            }
        } else {
            self.is_shrunk = true;
            self.smallest_run = None;
            self.slowest_run = last_run;
        }

        let closing_time = self.smallest_run.unwrap_or(self.slowest_run) * CLOSING_RUNS;
        self.first_run + elapsed + self.slowest_run + closing_time <= max_time
    }
}

/// When a search stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Budget {
    /// After this much real time.
    Time(Span),
    /// After this many candidates. The result is then the same on every machine, and with any number of jobs.
    Runs(u64),
}

impl Budget {
    pub(crate) const NONE: Budget = Budget::Runs(0);

    pub(crate) fn is_zero(self) -> bool {
        self == Budget::NONE || self == Budget::Time(Span::ZERO)
    }

    /// Returns its real time, or `None` if it counts runs.
    pub(crate) fn to_duration(self) -> Option<Duration> {
        match self {
            Budget::Time(span) => Some(extend_in_tests(Duration::from_nanos(span.as_nanos()))),
            Budget::Runs(_) => None,
        }
    }

    /// Returns the budget for going on: five times as much.
    pub(crate) fn enlarge(self) -> Budget {
        match self {
            Budget::Time(span) => {
                Budget::Time(Span::from_secs((span.as_millis() / 200).clamp(60, u32::MAX.into())))
            }
            Budget::Runs(count) => Budget::Runs(count.saturating_mul(5).max(100)),
        }
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Budget::Time(span) => write!(f, "{}s", span.as_millis().div_ceil(1_000)),
            Budget::Runs(count) => write!(f, "{count}runs"),
        }
    }
}

impl FromStr for Budget {
    type Err = String;

    fn from_str(text: &str) -> Result<Budget, String> {
        let budget = match text.strip_suffix("runs").or_else(|| text.strip_suffix("run")) {
            Some(count) => {
                count.trim_end().parse().map(Budget::Runs).map_err(|_| "write a whole number".to_owned())
            }
            None => text.parse::<Span>().map(Budget::Time).map_err(|error| error.to_string()),
        };
        budget.map_err(|error| format!("{error}; a budget is a time such as 5m, or a number such as 200runs"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns after how many seconds a search stops, if each run takes one.
    fn find_end(budget_seconds: u64) -> Option<u64> {
        let mut reserve = Reserve::new(Duration::from_secs(1));
        let budget = Duration::from_secs(budget_seconds);
        (0..=budget_seconds).find(|seconds| !reserve.admit_run(0, Duration::from_secs(*seconds), budget))
    }

    #[test]
    fn a_search_leaves_time_for_its_report_but_tries_one_candidate() {
        assert_eq!([60, 16, 5, 0].map(find_end), [Some(49), Some(5), Some(1), Some(0)]);
    }

    #[test]
    fn a_scenario_that_is_accepted_without_a_run_still_needs_time_for_its_report() {
        let mut reserve = Reserve::new(Duration::ZERO);
        let admitted = [(0, 0), (1, 0), (1, 6)].map(|(smallest, seconds)| {
            reserve.admit_run(smallest, Duration::from_secs(seconds), Duration::from_secs(60))
        });
        assert_eq!(admitted, [true, true, false]);
    }

    #[test]
    fn a_smaller_scenario_needs_less_time_for_its_report_even_if_a_candidate_is_slow() {
        let mut reserve = Reserve::new(Duration::ZERO);
        for (smallest, seconds) in [(0, 0), (0, 5), (1, 6), (1, 7), (1, 17)] {
            assert!(reserve.admit_run(smallest, Duration::from_secs(seconds), Duration::from_secs(60)));
        }
    }
}
