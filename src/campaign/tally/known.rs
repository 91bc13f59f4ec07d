//! The count of the failures that `[[known]]` accepts. It is part of a stored hunt, and adds up over shards.

use serde::{Deserialize, Serialize};

use crate::deployment::KnownFailure;

/// The known failures of some runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct KnownTally {
    /// The entries of the system file.
    #[serde(rename = "known")]
    pub(crate) entries: Vec<CountedEntry>,
    /// Number of runs with a known failure.
    #[serde(rename = "known_runs")]
    pub(crate) runs: u64,
    /// Number of runs in which a known failure has kept checks from running.
    pub(crate) unjudged_runs: u64,
}

/// An entry of `[[known]]`, with the runs that it has matched.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CountedEntry {
    pub(crate) failure: String,
    pub(crate) needs: Option<Vec<String>>,
    pub(crate) text: Option<String>,
    pub(crate) because: String,
    pub(crate) runs: u64,
    /// The first of these runs.
    pub(crate) first: Option<KnownRun>,
}

/// A run with a known failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct KnownRun {
    pub(crate) seed: u64,
    /// The cause, in a sentence.
    pub(crate) message: String,
}

impl KnownTally {
    /// Returns the tally before any run.
    pub(crate) fn new(entries: &[KnownFailure]) -> KnownTally {
        let to_counted = |entry: &KnownFailure| CountedEntry {
            failure: entry.failure.clone(),
            needs: entry.needs.clone(),
            text: entry.text.as_ref().map(|pattern| pattern.0.as_str().to_owned()),
            because: entry.because.clone(),
            runs: 0,
            first: None,
        };
        KnownTally { entries: entries.iter().map(to_counted).collect(), ..KnownTally::default() }
    }

    /// Adds later runs of the same system file.
    pub(crate) fn merge(&mut self, other: &KnownTally) {
        self.runs += other.runs;
        self.unjudged_runs += other.unjudged_runs;
        for (entry, added) in self.entries.iter_mut().zip(&other.entries) {
            entry.runs += added.runs;
            entry.first = entry.first.take().or_else(|| added.first.clone());
        }
        self.entries.extend(other.entries.iter().skip(self.entries.len()).cloned());
    }
}
