//! What commands count besides the [`Tally`] of their runs: the different failures, the known ones, and the
//! faults that took effect. What it serializes is part of a stored hunt, and adds up over shards.

use std::collections::BTreeSet;

use rumormill_engine::workload::Verdict;
use rumormill_node::base::hash::IndexMap;
use rumormill_search::judging::fault_effects::FaultCoverage;
pub(crate) use rumormill_search::judging::warnings::groups::WarningGroup;
pub(crate) use rumormill_search::tally::{CountedWarning, Tally};
use serde::{Deserialize, Serialize};

use crate::results::seed_stats::{SeedOutcome, SeedStats};

mod known;
mod outcome;
mod verdict_count;

pub(crate) use known::{CountedEntry, KnownRun, KnownTally};
pub(crate) use outcome::{Cause, RunOutcome};
pub(crate) use verdict_count::VerdictCount;

/// Why a test has no verdict although nothing has failed.
pub(crate) const NO_FAULT_BEGAN: &str = "the test asks for faults, but none began; raise --time-limit, lower --nemesis-interval, or try more seeds";

/// Maximum number of kinds of failures that are counted apart.
const MAX_KINDS: usize = 32;

/// The runs so far, by their failures and their faults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Breakdown {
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
    pub(crate) breakdown: Breakdown,
    pub(crate) stats: SeedStats,
    pub(crate) failing_seeds: Vec<u64>,
    pub(crate) unknown_seeds: Vec<u64>,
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
        self.tally.add(outcome.to_counted(None));
        self.breakdown.add(outcome);
        self.stats.add(figures);
        match outcome.verdict {
            Verdict::Pass => {}
            Verdict::Fail => self.failing_seeds.push(outcome.seed),
            Verdict::Unknown => self.unknown_seeds.push(outcome.seed),
        }
    }

    /// Returns whether known failures have left too little judged for a pass.
    pub(crate) fn has_judged_too_little(&self) -> bool {
        let known = &self.breakdown.known;
        (self.tally.runs > 0 && known.unjudged_runs == self.tally.runs) || known.has_judged_too_little()
    }

    /// Returns whether the runs ask for faults, but none began in any of them.
    pub(crate) fn lacks_faults(&self) -> bool {
        self.has_only_idle_faults() && self.breakdown.fault_kinds.is_empty()
    }

    /// Returns whether the runs ask for faults, but none took effect in any of them.
    pub(crate) fn has_only_idle_faults(&self) -> bool {
        self.breakdown.idle_runs > 0 && self.breakdown.idle_runs == self.tally.runs
    }
}

impl Breakdown {
    /// Adds a run. Runs must be added in the order of their seeds.
    pub(crate) fn add(&mut self, outcome: &RunOutcome) {
        if outcome.verdict == Verdict::Fail {
            self.add_failure(outcome);
        }

        self.known.merge(&outcome.known);
        if !self.known.entries.is_empty() && outcome.verdict != Verdict::Unknown {
            self.known.judged_faults.extend(outcome.fault_groups.difference(&outcome.known.unjudged_faults));
        }

        for (name, took_effect) in &outcome.fault_kinds {
            *self.fault_kinds.entry((*name).to_owned()).or_default() += u64::from(*took_effect);
        }

        self.untried_paths.extend(&outcome.untried_paths);
        self.idle_runs += u64::from(outcome.coverage == FaultCoverage::NoneTookEffect);
    }

    fn add_failure(&mut self, RunOutcome { seed, cause, further_causes, .. }: &RunOutcome) {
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

    /// Adds what another shard has stored.
    pub(crate) fn merge(&mut self, other: Breakdown) {
        for (name, runs) in other.fault_kinds {
            *self.fault_kinds.entry(name).or_default() += runs;
        }
        self.known.merge(&other.known);
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::workload::forgiven::Forgiven;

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

    #[test]
    fn a_failure_outweighs_an_unknown_verdict_which_outweighs_a_pass() {
        let mut tally = Tally::default();
        for verdict in [Verdict::Pass, Verdict::Unknown, Verdict::Fail] {
            tally.add(outcome(verdict, "").to_counted(None));
            tally.add(outcome(Verdict::Pass, "").to_counted(None));
            assert_eq!(VerdictCount::of(&tally).verdict(), verdict);
        }
    }

    #[test]
    fn failures_with_one_title_are_counted_by_their_identity() {
        let mut breakdown = Breakdown::default();
        for identity in ["a", "b", "a"] {
            breakdown.add(&outcome(Verdict::Fail, identity));
        }
        assert_eq!(breakdown.failures.values().map(|failure| failure.runs).collect::<Vec<_>>(), [2, 1]);
    }
}
