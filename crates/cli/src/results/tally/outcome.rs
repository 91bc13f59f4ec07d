//! What a tally needs to know about one run.

use std::collections::BTreeSet;

use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgiven;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_search::judging::fault_effects::FaultCoverage;
use rumormill_search::judging::summary::programs::WrongWrites;
use rumormill_search::tally::CountedRun;
use rumormill_search::unknown_runs::UnknownCause;

use super::{KnownTally, WarningGroup};
use crate::results::reach::FaultGroup;

/// The verdict, the warnings and the faults of a run.
#[derive(Clone, Debug)]
pub(crate) struct RunOutcome {
    pub(crate) seed: u64,
    /// A run that misses an expectation fails, although its judge lets it pass.
    pub(crate) verdict: Verdict,
    /// Why the run does not pass. Its texts are empty if it does.
    pub(crate) cause: Cause,
    /// The other failures of a run that has several.
    pub(crate) further_causes: Vec<Cause>,
    pub(crate) known: KnownTally,
    pub(crate) warnings: Vec<WarningGroup>,
    pub(crate) forgiven: Forgiven,
    /// The names of the kinds of faults, each with whether a fault of that kind took effect.
    pub(crate) fault_kinds: IndexMap<&'static str, bool>,
    /// The faults that took effect.
    pub(crate) fault_groups: BTreeSet<FaultGroup>,
    pub(crate) coverage: FaultCoverage,
    pub(crate) untried_paths: Vec<&'static str>,
}

/// The reason for a failure, or for an unknown verdict.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cause {
    /// Equal for runs with the same problem: see [`identify_failure`].
    pub(crate) identity: String,
    /// A few words, such as "value lost".
    pub(crate) title: String,
    /// The part of the identity that tells it from others with this title.
    pub(crate) words: Option<String>,
    /// The kind of the first problem. It is empty for a missed bound.
    pub(crate) kind: String,
    /// The first log that is quoted with it.
    pub(crate) log: Vec<String>,
    /// The servers that have failed by themselves, as by an exit.
    pub(crate) servers: Vec<NodeId>,
    pub(crate) wrong_writes: BTreeSet<WrongWrites>,
    pub(crate) message: String,
}

impl RunOutcome {
    /// Returns what a tally counts. Only a hunt looks for the cause of an unknown verdict.
    pub(crate) fn to_counted(&self, unknown_cause: Option<UnknownCause>) -> CountedRun<'_> {
        CountedRun {
            verdict: self.verdict,
            unknown_cause: unknown_cause.unwrap_or(UnknownCause::Other),
            unknown_text: &self.cause.message,
            warnings: &self.warnings,
            forgiven: self.forgiven,
        }
    }
}
