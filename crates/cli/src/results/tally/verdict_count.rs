//! The count of the verdicts of many runs, and what follows from it: the failure rate and the overall
//! verdict.
//!
//! Every command that runs many seeds, or reads their results, concludes from this count.
//! A run with an unknown verdict is no failure.

use rumormill_engine::workload::Verdict;

use super::Tally;
use crate::results::seed_stats::{Rate, format_excluded_rate};

/// The verdicts of many runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VerdictCount {
    pub(crate) runs: u64,
    pub(crate) failures: u64,
    pub(crate) unknown: u64,
}

impl VerdictCount {
    pub(crate) fn of(tally: &Tally) -> VerdictCount {
        VerdictCount { runs: tally.runs, failures: tally.failed_runs, unknown: tally.unknown }
    }

    /// Returns the number of runs that passed or failed.
    pub(crate) fn known(self) -> u64 {
        self.runs - self.unknown
    }

    /// Returns the share of failures among the runs with a known verdict.
    pub(crate) fn failure_rate(self) -> Rate {
        Rate::from_counts(self.failures, self.known())
    }

    /// Returns the verdict of all runs: they pass only if each one passes.
    pub(crate) fn verdict(self) -> Verdict {
        if self.failures > 0 {
            Verdict::Fail
        } else if self.unknown > 0 {
            Verdict::Unknown
        } else {
            Verdict::Pass
        }
    }

    /// Returns the verdict of a report. Fewer than `requested_runs` runs do not pass.
    pub(crate) fn verdict_of(self, requested_runs: u64) -> Verdict {
        match self.verdict() {
            Verdict::Pass if self.runs < requested_runs => Verdict::Unknown,
            verdict => verdict,
        }
    }

    /// Returns the first word of a report.
    pub(crate) fn headline(self, requested_runs: u64) -> String {
        self.verdict_of(requested_runs).to_string().to_uppercase()
    }

    /// Returns a text such as "3 of 100 runs failed, 2 unknown". `noun` is "runs" or "seeds".
    pub(crate) fn describe(self, noun: &str) -> String {
        let VerdictCount { runs, failures, unknown } = self;
        let unknown = if unknown > 0 { format!(", {unknown} unknown") } else { String::new() };
        format!("{failures} of {runs} {noun} failed{unknown}")
    }

    /// Returns the conclusion if no run failed.
    /// If all passed, it includes the upper confidence bound on the failure rate.
    pub(crate) fn describe_no_failure(self) -> String {
        let VerdictCount { runs, unknown, .. } = self;
        if unknown > 0 {
            return format!("No run failed, but {unknown} of {runs} runs prove nothing.");
        }

        let rate = format_excluded_rate(runs, 1);
        match runs {
            1 => "The only run passed.".to_owned(),
            _ => format!(
                "None of {runs} runs failed, so at most {rate} of all runs fail (with 95 % confidence)."
            ),
        }
    }
}
