//! Statistics over the seeds of `rumormill test`: failures, fault events, and the distribution of figures.
//!
//! Details are kept only for the first failure, the first unknown verdict and the first warning.

use std::fmt;

use super::columns::Column;
use crate::results::tally::VerdictCount;
use crate::run::Summary;
use crate::workload::{Metric, Verdict};

/// Result of one seed.
#[derive(Clone, Debug, PartialEq)]
pub struct SeedOutcome {
    /// Seed of the run.
    pub seed: u64,
    /// Why the run failed, or why its verdict is unknown, in a sentence. `None` if it passed.
    pub reason: Option<String>,
    /// Whether the verdict is unknown.
    pub is_unknown: bool,
    /// Whether each of the events in [`FAULT_EVENTS`] happened.
    pub acted: [bool; FAULT_EVENTS.len()],
    /// Conditions that [should hold sometimes](crate::node::Invariants::sometimes), and whether they did.
    pub reached: Vec<(&'static str, bool)>,
    /// The first warning of the report.
    pub warning: Option<String>,
    /// The run's value for each column of the table; `None` if it has none.
    pub figures: Vec<Option<f64>>,
}

/// Effects of faults, as (description, name of the figure that counts the effect).
/// A pass proves little if none of these effects occurred.
pub const FAULT_EVENTS: [(&str, &str); 8] = [
    ("a message was lost", "dropped_by_loss"),
    ("a cut link dropped a message", "dropped_by_cut"),
    ("a message was dropped because its receiver was down", "dropped_by_down"),
    ("a node went down", "crashes"),
    ("a disk was wiped", "wipes"),
    ("a paused node delayed a message, request or timer", "held"),
    ("a message was duplicated", "duplicates"),
    ("a repair delivered a value", "repaired"),
];

impl SeedOutcome {
    /// Creates the result of a run. `unmet` lists the expectations that the run does not meet.
    pub fn new(seed: u64, summary: &Summary, unmet: &[String], columns: &[Column]) -> SeedOutcome {
        let problem = summary.problems.first().map(|problem| problem.text.clone());
        let reason = match summary.verdict {
            Verdict::Pass => unmet.first().cloned(),
            verdict => Some(problem.unwrap_or_else(|| format!("the verdict is {verdict}"))),
        };

        let has_occurred =
            |name: &str| summary.metric(name).and_then(Metric::as_f64).is_some_and(|figure| figure > 0.0);
        SeedOutcome {
            warning: summary.warnings.first().cloned(),
            reached: summary.reached.clone(),
            seed,
            reason,
            is_unknown: summary.verdict == Verdict::Unknown,
            acted: FAULT_EVENTS.map(|(_, name)| has_occurred(name)),
            figures: columns.iter().map(|column| column.value_in(summary)).collect(),
        }
    }
}

/// Statistics over all seeds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SeedStats {
    /// Number of seeds.
    pub runs: u64,
    /// Number of failing seeds.
    pub failures: u64,
    /// The first failing seed, and the reason.
    pub first: Option<(u64, String)>,
    /// Number of seeds with an unknown verdict. They do not count as failures.
    pub unknown: u64,
    /// The first seed with an unknown verdict, and the reason.
    pub first_unknown: Option<(u64, String)>,
    /// Number of seeds with a warning, and the first warning.
    pub warned: (u64, Option<String>),
    /// Number of seeds in which each of the events in [`FAULT_EVENTS`] happened.
    pub acted: [u64; FAULT_EVENTS.len()],
    /// Conditions that [should hold sometimes](crate::node::Invariants::sometimes), and the number of seeds
    /// in which they did.
    pub reached: Vec<(&'static str, u64)>,
    /// `values[i]` holds the value of column `i` in each run that has one.
    pub values: Vec<Vec<f64>>,
}

impl SeedStats {
    /// Adds the result of a seed. Must be called in the order of the seeds.
    pub fn add(&mut self, outcome: &SeedOutcome) {
        self.runs += 1;
        if let Some(reason) = &outcome.reason {
            let (count, first) = if outcome.is_unknown {
                (&mut self.unknown, &mut self.first_unknown)
            } else {
                (&mut self.failures, &mut self.first)
            };
            *count += 1;
            first.get_or_insert_with(|| (outcome.seed, reason.clone()));
        }

        if let Some(warning) = &outcome.warning {
            let (count, first_warning) = &mut self.warned;
            *count += 1;
            first_warning.get_or_insert_with(|| warning.clone());
        }

        for (count, has_occurred) in self.acted.iter_mut().zip(outcome.acted) {
            *count += u64::from(has_occurred);
        }

        if self.reached.is_empty() {
            self.reached = outcome.reached.iter().map(|(name, _)| (*name, 0)).collect();
        }

        for ((_, count), (_, has_held)) in self.reached.iter_mut().zip(&outcome.reached) {
            *count += u64::from(*has_held);
        }

        self.values.resize(outcome.figures.len(), Vec::new());
        for (values, figure) in self.values.iter_mut().zip(&outcome.figures) {
            values.extend(figure);
        }
    }

    pub(crate) fn verdicts(&self) -> VerdictCount {
        VerdictCount { runs: self.runs, failures: self.failures, unknown: self.unknown }
    }

    /// Returns the share of failures among the seeds with a known verdict.
    pub fn failure_rate(&self) -> Rate {
        self.verdicts().failure_rate()
    }

    /// Returns the exit code of the command: 0 if all seeds pass, 1 if any fails, 2 if none fails but a
    /// verdict is unknown.
    pub fn exit_code(&self) -> u8 {
        crate::report::exit_code(self.verdicts().verdict())
    }
}

/// A proportion with its 95 % confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rate {
    /// Observed proportion.
    pub estimate: f64,
    /// Lower end of the interval.
    pub low: f64,
    /// Upper end of the interval.
    pub high: f64,
}

impl Rate {
    /// Computes the proportion of `failures` in `runs` with the Wilson score interval (1927), which stays
    /// accurate near zero.
    pub fn from_counts(failures: u64, runs: u64) -> Rate {
        /// The 97.5th percentile of the standard normal distribution, for a two-sided 95 % interval.
        const Z: f64 = 1.959_963_984_540_054;
        let n = runs.max(1) as f64;
        let p = failures as f64 / n;
        let centre = (p + Z * Z / (2.0 * n)) / (1.0 + Z * Z / n);
        let half_width = Z / (1.0 + Z * Z / n) * libm::sqrt(p * (1.0 - p) / n + Z * Z / (4.0 * n * n));
        let low = if failures == 0 { 0.0 } else { (centre - half_width).max(0.0) };
        let high = if failures == runs { 1.0 } else { (centre + half_width).min(1.0) };
        Rate { estimate: p, low, high }
    }

    rumormill_core::former_name!(of => from_counts(failures: u64, runs: u64) -> Rate);
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [estimate, low, high] = [self.estimate, self.low, self.high].map(|share| 100.0 * share);
        write!(f, "{estimate:.3} % (95 % interval {low:.3} to {high:.3} %)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_are_wilsons() {
        let Rate { estimate, low, high } = Rate::from_counts(10, 100);
        assert!(
            (estimate - 0.1).abs() < 1e-12 && (low - 0.0552).abs() < 1e-4 && (high - 0.1744).abs() < 1e-4,
            "{low} {high}"
        );
        let Rate { low, high, .. } = Rate::from_counts(0, 1_000);
        assert!(low == 0.0 && (high - 0.003_827).abs() < 1e-5, "{high}");
        assert_eq!(Rate::from_counts(5, 5).high, 1.0);
    }
}
