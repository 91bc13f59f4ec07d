//! What nodes in Rust [say that they wait for](rumormill_engine::node::Node::explain_silence), when a run
//! ends without an answer or without some data. This module does not know which of the waits is the cause.

use std::cmp::Reverse;

use rumormill_engine::base::id::{NodeId, abbreviate_nodes};
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;

use super::Summary;

/// Maximum number of nodes that a report quotes.
const MAX_NODES: usize = 3;
/// Maximum number of clauses for one node.
const MAX_CLAUSES: usize = 6;
/// Maximum length of a clause, in characters.
const MAX_CLAUSE_CHARS: usize = 160;

/// What one node waits for.
#[derive(Clone, Debug)]
pub struct NodeWaits {
    pub(crate) node: NodeId,
    pub(crate) observed_at: Time,
    pub(crate) clauses: Vec<String>,
}

impl NodeWaits {
    fn describe(&self) -> String {
        let mut clauses = Vec::new();
        for clause in self.clauses.iter().take(MAX_CLAUSES) {
            clauses.push(printable(&truncate_chars(clause, MAX_CLAUSE_CHARS)));
        }
        if self.clauses.len() > MAX_CLAUSES {
            clauses.push(format!("and {} more", self.clauses.len() - MAX_CLAUSES));
        }
        format!("{} at {}: {}", self.node, format_time(self.observed_at), clauses.join("; "))
    }
}

impl Summary {
    /// Returns whether the problem is that something has not happened, and not that something wrong has.
    pub(crate) fn is_about_absence(&self) -> bool {
        let Some(problem) = self.problems.first() else { return true };
        ProblemKind::of(problem).is_some_and(|kind| {
            kind.is_missing_data() || kind.is_missing_answer() || kind == ProblemKind::NothingWasAnswered
        })
    }

    /// Returns whether a node that is stuck could explain the verdict.
    pub(super) fn may_have_stuck_node(&self) -> bool {
        let is_late = self.problems.first().is_some_and(|first| self.eventual.contains(first));
        self.verdict != Verdict::Pass && (is_late || self.is_about_absence())
    }
}

/// Returns the rows `waiting` with their labels.
///
/// The offending node comes first. It may wait for a peer that is stuck, so those follow that have the most
/// to say.
pub fn list_waiting_rows(summary: &Summary) -> Vec<(&'static str, String)> {
    let offender = summary.evidence().and_then(|evidence| evidence.nodes.first());
    let mut all: Vec<&NodeWaits> = summary.waits.iter().collect();
    all.sort_by_key(|waits| (Some(&waits.node) != offender, Reverse(waits.clauses.len())));

    let mut texts: Vec<String> = all.iter().take(MAX_NODES).map(|waits| waits.describe()).collect();
    let mut others: Vec<NodeId> = all.iter().skip(MAX_NODES).map(|waits| waits.node).collect();
    if !others.is_empty() {
        others.sort_unstable();
        texts.push(format!("not shown: {}", abbreviate_nodes(&others)));
    }
    texts.into_iter().map(|text| ("waiting", text)).collect()
}
