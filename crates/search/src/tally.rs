//! The sum of many runs: their verdicts, their warnings, and what was forgiven.
//! Every command and every test that makes many runs counts them here.
//!
//! A tally knows no scenario. What it serializes is part of a stored hunt, and adds up over shards.

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::text::format_count;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgiven;
use serde::{Deserialize, Serialize};

use crate::judging::warnings::groups::WarningGroup;
use crate::unknown_runs::{UnknownCause, UnknownCount};

/// Maximum number of kinds of warnings that are counted apart.
const MAX_KINDS: usize = 32;

/// The outcomes of runs so far.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tally {
    /// Number of all runs.
    pub runs: u64,
    /// Number of runs that have failed.
    #[serde(default)]
    pub failed_runs: u64,
    /// Number of runs without a verdict.
    pub unknown: u64,
    /// Number of those whose own faults have left the judge too little.
    #[serde(default)]
    pub unknown_by_faults: u64,
    /// Why the first run without a verdict has none.
    pub first_unknown: Option<String>,
    /// Number of runs with a warning.
    pub warned: u64,
    /// One of each kind, the most important first.
    #[serde(default)]
    pub warnings: Vec<CountedWarning>,
    /// What the runs that pass were forgiven.
    #[serde(default, skip_serializing_if = "Forgiven::is_empty")]
    pub forgiven: Forgiven,
}

/// What a tally needs to know about one run.
#[derive(Clone, Copy, Debug)]
pub struct CountedRun<'a> {
    /// A run that misses an expectation fails, although its judge lets it pass.
    pub verdict: Verdict,
    /// Why it has no verdict, if it has none.
    pub unknown_cause: UnknownCause,
    /// The same in a sentence.
    pub unknown_text: &'a str,
    /// Its warnings.
    pub warnings: &'a [WarningGroup],
    /// What it was forgiven, together with the walks that it stands for.
    pub forgiven: Forgiven,
}

/// A kind of warning, with the runs that have it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CountedWarning {
    /// Equal for similar warnings. It begins with the rank of their topic.
    pub kind: String,
    /// Number of runs that have it.
    pub runs: u64,
    /// The warning of the first of these runs.
    pub text: String,
    /// Whether all these runs are known to have this very text.
    #[serde(skip)]
    pub is_uniform: bool,
}

impl CountedWarning {
    /// Returns the text after words such as "in 3 of 9 runs". If the runs differ, it is marked as an example.
    pub fn format_after(&self, count: &str) -> String {
        let caveat = if self.is_uniform || self.runs == 1 { "" } else { ", for example" };
        format!("{count}{caveat}: {}", self.text)
    }
}

impl Tally {
    /// Adds a run. Runs must be added in the order of their seeds.
    pub fn add(&mut self, run: CountedRun<'_>) {
        self.runs += 1;
        match run.verdict {
            Verdict::Pass => {}
            Verdict::Fail => self.failed_runs += 1,
            Verdict::Unknown => {
                self.unknown += 1;
                self.unknown_by_faults += u64::from(run.unknown_cause == UnknownCause::Faults);
                self.first_unknown.get_or_insert_with(|| run.unknown_text.to_owned());
            }
        }

        self.forgiven.merge(run.forgiven);
        self.warned += u64::from(!run.warnings.is_empty());
        for warning in run.warnings {
            let kind = format!("{}-{:016x}", warning.kind.topic as u8, hash_of(&warning.kind));
            self.add_warning(CountedWarning { kind, runs: 1, text: warning.text.clone(), is_uniform: true });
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
    pub fn merge(&mut self, other: Tally) {
        self.runs += other.runs;
        self.failed_runs += other.failed_runs;
        self.unknown += other.unknown;
        self.unknown_by_faults += other.unknown_by_faults;
        self.first_unknown = self.first_unknown.take().or(other.first_unknown);
        self.forgiven.merge(other.forgiven);
        self.warned += other.warned;
        for warning in other.warnings {
            self.add_warning(warning);
        }
    }

    /// Returns how many runs have no verdict, by their cause.
    pub fn count_unknown(&self) -> UnknownCount {
        let others = self.unknown.saturating_sub(self.unknown_by_faults);
        UnknownCount { runs: self.runs, by_faults: self.unknown_by_faults, others }
    }

    /// Returns each warning with the number of runs that have it. `noun` is the word for a run.
    pub fn describe_warnings(&self, noun: &str) -> Vec<String> {
        let total = format_count(self.runs, noun);
        self.warnings
            .iter()
            .map(|warning| warning.format_after(&format!("in {} of {total}", warning.runs)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judging::warnings::{WarningKind, WarningTopic};

    fn warned(topic: WarningTopic, text: &str) -> (Verdict, Vec<WarningGroup>) {
        (Verdict::Pass, vec![WarningGroup { kind: WarningKind::about(topic, &text), text: text.to_owned() }])
    }

    fn count(runs: &[(Verdict, Vec<WarningGroup>)]) -> Tally {
        let mut tally = Tally::default();
        for (verdict, warnings) in runs {
            tally.add(CountedRun {
                verdict: *verdict,
                unknown_cause: UnknownCause::Faults,
                unknown_text: "nothing was acknowledged",
                warnings,
                forgiven: Forgiven::default(),
            });
        }
        tally
    }

    #[test]
    fn many_minor_warnings_do_not_displace_an_important_one() {
        let mut runs: Vec<_> =
            (0..100).map(|number| warned(WarningTopic::Faults, &number.to_string())).collect();
        runs.push(warned(WarningTopic::Nodes, "stuck"));
        assert_eq!(count(&runs).describe_warnings("run")[0], "in 1 of 101 runs: stuck");
    }

    #[test]
    fn stored_shards_add_up_to_the_whole() {
        let runs = [
            warned(WarningTopic::Faults, "idle"),
            (Verdict::Unknown, Vec::new()),
            warned(WarningTopic::Nodes, "stuck"),
            warned(WarningTopic::Faults, "idle"),
            (Verdict::Fail, Vec::new()),
        ];

        let to_json = |tally: &Tally| serde_json::to_string(tally).unwrap();
        for split in 0..runs.len() {
            let mut merged = count(&runs[..split]);
            merged.merge(serde_json::from_str(&to_json(&count(&runs[split..]))).unwrap());
            assert_eq!(to_json(&merged), to_json(&count(&runs)));
        }
    }
}
