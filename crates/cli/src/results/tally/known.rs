//! The count of the failures that `[[known]]` accepts. It is part of a stored hunt, and adds up over shards.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::results::reach::FaultGroup;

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
    /// Number of runs that known failures have kept from being judged in full.
    pub(crate) unjudged_runs: u64,
    /// The faults after which known failures have kept a run from being judged in full.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unjudged_faults: BTreeSet<FaultGroup>,
    /// The faults after which a run was judged in full. Empty without entries.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) judged_faults: BTreeSet<FaultGroup>,
}

/// An entry of `[[known]]`, with the runs that it has matched.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CountedEntry {
    pub(crate) failure: String,
    pub(crate) needs: Option<Vec<String>>,
    pub(crate) text: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) requests: Option<Vec<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) role: Option<String>,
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
    /// Returns the faults that took effect, but after which no run was judged in full.
    pub(crate) fn list_never_judged(&self) -> BTreeSet<FaultGroup> {
        &self.unjudged_faults - &self.judged_faults
    }

    /// Returns whether no run was judged after any fault, or after one that the `needs` of no entry names.
    pub(crate) fn has_judged_too_little(&self) -> bool {
        let keys = self.entries.iter().flat_map(|entry| entry.needs.iter().flatten());
        let mut named: BTreeSet<_> = keys.filter_map(|key| FaultGroup::from_key(key)).collect();
        // A crash is a kill, too.
        if named.contains(&FaultGroup::Kill) {
            named.insert(FaultGroup::Crash);
        }
        let never_judged = self.list_never_judged();
        !never_judged.is_empty() && (self.judged_faults.is_empty() || !never_judged.is_subset(&named))
    }

    /// Adds later runs of the same system file.
    pub(crate) fn merge(&mut self, other: &KnownTally) {
        self.runs += other.runs;
        self.unjudged_runs += other.unjudged_runs;
        self.unjudged_faults.extend(&other.unjudged_faults);
        self.judged_faults.extend(&other.judged_faults);
        for (entry, added) in self.entries.iter_mut().zip(&other.entries) {
            entry.runs += added.runs;
            entry.first = entry.first.take().or_else(|| added.first.clone());
        }
        self.entries.extend(other.entries.iter().skip(self.entries.len()).cloned());
    }
}
