//! The option `--budget` of a search for a smaller scenario.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::base::time::Span;
use crate::test_mode::extend_in_tests;

/// The default of `--budget`.
pub(crate) const DEFAULT_BUDGET: &str = "60s";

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
