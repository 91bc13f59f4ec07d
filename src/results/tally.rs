//! The sum of many runs: their verdicts, their warnings and their faults.
//! Every command that makes many runs counts them here.
//!
//! A tally knows no scenario and no command.
//! What it serializes is part of a stored hunt, and adds up over shards.

use std::collections::BTreeSet;

use rumormill_core::internal::{FaultCoverage, Forgiven};
use serde::{Deserialize, Serialize};

use crate::base::hash::{IndexMap, hash_of};
use crate::results::seed_stats::{SeedOutcome, SeedStats};
use crate::workload::Verdict;

mod known;
mod outcome;
mod verdict_count;

pub(crate) use known::{CountedEntry, KnownRun, KnownTally};
pub(crate) use outcome::{Cause, RunOutcome, WarningGroup};
pub(crate) use verdict_count::VerdictCount;

/// Maximum number of kinds of warnings, and of failures, that are counted apart.
const MAX_KINDS: usize = 32;

/// The outcomes of runs so far.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) runs: u64,
    #[serde(default)]
    pub(crate) failed_runs: u64,
    /// Number of runs without a verdict.
    pub(crate) unknown: u64,
    /// The cause of the first of them.
    pub(crate) first_unknown: Option<String>,
    /// Number of runs with a warning.
    pub(crate) warned: u64,
    /// One of each kind, the most important first.
    #[serde(default)]
    pub(crate) warnings: Vec<CountedWarning>,
    #[serde(default, skip_serializing_if = "Forgiven::is_empty")]
    pub(crate) forgiven: Forgiven,
    /// The failures by their identity, in the order of their first seeds.
    #[serde(skip)]
    pub(crate) failures: IndexMap<String, CountedFailure>,
    #[serde(flatten)]
    pub(crate) known: KnownTally,
    /// For each kind of fault, the number of runs in which it took effect.
    #[serde(default)]
    pub(crate) fault_kinds: IndexMap<String, u64>,
    /// Number of runs that ask for faults, but in which none took effect.
    #[serde(skip)]
    pub(crate) idle_runs: u64,
    /// The rare paths about which nodes have asked, and which the scenario never takes.
    #[serde(skip)]
    pub(crate) untried_paths: BTreeSet<&'static str>,
}

/// A tally with the figures of each seed, for tables. Unlike a tally, it grows with the number of runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeedResults {
    pub(crate) tally: Tally,
    pub(crate) stats: SeedStats,
    pub(crate) failing_seeds: Vec<u64>,
    pub(crate) unknown_seeds: Vec<u64>,
}

/// A kind of warning, with the runs that have it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CountedWarning {
    /// Equal for similar warnings. It begins with the rank of their topic.
    pub(crate) kind: String,
    pub(crate) runs: u64,
    /// The warning of the first of these runs.
    pub(crate) text: String,
    /// Whether all these runs are known to have this very text.
    #[serde(skip)]
    pub(crate) is_uniform: bool,
}

impl CountedWarning {
    /// Returns the text after words such as "in 3 of 9 runs". If the runs differ, it is marked as an example.
    pub(crate) fn format_after(&self, count: &str) -> String {
        let caveat = if self.is_uniform || self.runs == 1 { "" } else { ", for example" };
        format!("{count}{caveat}: {}", self.text)
    }
}

/// A failure, with the runs that have it.
#[derive(Clone, Debug)]
pub(crate) struct CountedFailure {
    pub(crate) title: String,
    pub(crate) runs: u64,
    pub(crate) first_seed: u64,
}

impl SeedResults {
    pub(crate) fn add(&mut self, outcome: &RunOutcome, figures: &SeedOutcome) {
        self.tally.add(outcome);
        self.stats.add(figures);
        match outcome.verdict {
            Verdict::Pass => {}
            Verdict::Fail => self.failing_seeds.push(outcome.seed),
            Verdict::Unknown => self.unknown_seeds.push(outcome.seed),
        }
    }
}

impl Tally {
    /// Adds a run. Runs must be added in the order of their seeds.
    pub(crate) fn add(&mut self, outcome: &RunOutcome) {
        self.runs += 1;
        match outcome.verdict {
            Verdict::Pass => {}
            Verdict::Fail => self.add_failure(outcome),
            Verdict::Unknown => {
                self.unknown += 1;
                self.first_unknown.get_or_insert_with(|| outcome.cause.message.clone());
            }
        }

        self.known.merge(&outcome.known);
        if !self.known.entries.is_empty() && outcome.verdict != Verdict::Unknown {
            self.known.judged_faults.extend(outcome.fault_groups.difference(&outcome.known.unjudged_faults));
        }

        self.forgiven.merge(outcome.forgiven);
        self.warned += u64::from(!outcome.warnings.is_empty());
        for warning in &outcome.warnings {
            let kind = format!("{}-{:016x}", warning.kind.topic as u8, hash_of(&warning.kind));
            self.add_warning(CountedWarning { kind, runs: 1, text: warning.text.clone(), is_uniform: true });
        }

        for (name, took_effect) in &outcome.fault_kinds {
            *self.fault_kinds.entry((*name).to_owned()).or_default() += u64::from(*took_effect);
        }

        self.untried_paths.extend(&outcome.untried_paths);
        self.idle_runs += u64::from(outcome.coverage == FaultCoverage::NoneTookEffect);
    }

    fn add_failure(&mut self, RunOutcome { seed, cause, further_causes, .. }: &RunOutcome) {
        self.failed_runs += 1;
        for cause in std::iter::once(cause).chain(further_causes) {
            if let Some(counted) = self.failures.get_mut(&cause.identity) {
                counted.runs += 1;
            } else if self.failures.len() < MAX_KINDS {
                self.failures.insert(
                    cause.identity.clone(),
                    CountedFailure { title: cause.title.clone(), runs: 1, first_seed: *seed },
                );
            }
        }
    }

    fn add_warning(&mut self, warning: CountedWarning) {
        if let Some(known) = self.warnings.iter_mut().find(|known| known.kind == warning.kind) {
            known.runs += warning.runs;
            known.is_uniform &= warning.is_uniform && warning.text == known.text;
            return;
        }
        self.warnings.push(warning);
        self.warnings.sort_by_key(|warning| warning.kind.chars().next());
        self.warnings.truncate(MAX_KINDS);
    }

    /// Adds the stored tally of another shard.
    pub(crate) fn merge(&mut self, other: Tally) {
        self.runs += other.runs;
        self.failed_runs += other.failed_runs;
        self.unknown += other.unknown;
        self.first_unknown = self.first_unknown.take().or(other.first_unknown);
        for (name, runs) in other.fault_kinds {
            *self.fault_kinds.entry(name).or_default() += runs;
        }

        self.known.merge(&other.known);
        self.forgiven.merge(other.forgiven);
        self.warned += other.warned;
        for warning in other.warnings {
            self.add_warning(warning);
        }
    }

    pub(crate) fn verdicts(&self) -> VerdictCount {
        VerdictCount { runs: self.runs, failures: self.failed_runs, unknown: self.unknown }
    }

    /// Returns whether known failures have left too little judged for a pass.
    pub(crate) fn has_judged_too_little(&self) -> bool {
        (self.runs > 0 && self.known.unjudged_runs == self.runs) || self.known.has_judged_too_little()
    }

    /// Returns whether the runs ask for faults, but none took effect in any of them.
    pub(crate) fn has_only_idle_faults(&self) -> bool {
        self.idle_runs > 0 && self.idle_runs == self.runs
    }
}

#[cfg(test)]
mod tests {
    use rumormill_core::internal::{WarningKind, WarningTopic};

    use super::*;

    fn outcome(verdict: Verdict, identity: &str) -> RunOutcome {
        RunOutcome {
            seed: 0,
            verdict,
            cause: Cause { identity: identity.to_owned(), ..Cause::default() },
            further_causes: Vec::new(),
            known: KnownTally::default(),
            warnings: Vec::new(),
            forgiven: Forgiven::default(),
            fault_kinds: IndexMap::default(),
            fault_groups: Default::default(),
            coverage: FaultCoverage::SomeTookEffect,
            untried_paths: Vec::new(),
        }
    }

    fn warned(topic: WarningTopic, text: &str) -> RunOutcome {
        let warning = WarningGroup { kind: WarningKind::about(topic, &text), text: text.to_owned() };
        RunOutcome { warnings: vec![warning], ..outcome(Verdict::Pass, "") }
    }

    fn count(outcomes: &[RunOutcome]) -> Tally {
        let mut tally = Tally::default();
        for outcome in outcomes {
            tally.add(outcome);
        }
        tally
    }

    #[test]
    fn a_failure_outweighs_an_unknown_verdict_which_outweighs_a_pass() {
        let mut tally = Tally::default();
        for verdict in [Verdict::Pass, Verdict::Unknown, Verdict::Fail] {
            tally.add(&outcome(verdict, ""));
            tally.add(&outcome(Verdict::Pass, ""));
            assert_eq!(tally.verdicts().verdict(), verdict);
        }
    }

    #[test]
    fn failures_with_one_title_are_counted_by_their_identity() {
        let tally = count(&["a", "b", "a"].map(|identity| outcome(Verdict::Fail, identity)));
        assert_eq!(tally.failures.values().map(|failure| failure.runs).collect::<Vec<_>>(), [2, 1]);
    }

    #[test]
    fn many_minor_warnings_do_not_displace_an_important_one() {
        let mut outcomes: Vec<_> =
            (0..100).map(|number| warned(WarningTopic::Faults, &number.to_string())).collect();
        outcomes.push(warned(WarningTopic::Nodes, "stuck"));
        assert_eq!(count(&outcomes).warnings[0].text, "stuck");
    }

    #[test]
    fn stored_shards_add_up_to_the_whole() {
        let outcomes = [
            warned(WarningTopic::Faults, "idle"),
            outcome(Verdict::Unknown, ""),
            warned(WarningTopic::Nodes, "stuck"),
            warned(WarningTopic::Faults, "idle"),
            outcome(Verdict::Fail, "a"),
        ];

        let to_json = |tally: &Tally| serde_json::to_string(tally).unwrap();
        for split in 0..outcomes.len() {
            let mut merged = count(&outcomes[..split]);
            merged.merge(serde_json::from_str(&to_json(&count(&outcomes[split..]))).unwrap());
            assert_eq!(to_json(&merged), to_json(&count(&outcomes)));
        }
    }
}
