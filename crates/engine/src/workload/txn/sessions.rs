//! Infers the version order of a register from session order: if a client accessed version A and later B,
//! then A is older.
//!
//! The rule holds if the store respects session order, and if each value is written only once.
//! Elle's option `:sequential-keys?` uses the same rule. This module knows no graph.

use super::evidence::OrderProof;
use super::history::Transaction;
use super::version_times::OrderedPair;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::value::Value;

/// A transaction that read or wrote a version.
pub(super) struct VersionUse<'a> {
    pub(super) txn: usize,
    pub(super) value: &'a Value,
    /// The transaction that wrote the version.
    pub(super) writer: usize,
}

/// Returns the pairs of versions that a client accessed consecutively.
/// The `uses` of one transaction must be in the order of its steps.
pub(super) fn session_pairs<'a>(txns: &[Transaction], mut uses: Vec<VersionUse<'a>>) -> Vec<OrderedPair<'a>> {
    let txn = |access: &VersionUse<'_>| &txns[access.txn];
    uses.sort_by_key(|access| (txn(access).client, access.txn));

    let mut pairs = Vec::new();
    for client_uses in uses.chunk_by(|a, b| txn(a).client == txn(b).client) {
        // The older access of a pair must be acknowledged: an unanswered transaction may take effect after
        // the client's later transactions.
        let mut last_acknowledged: Option<(&VersionUse<'a>, _)> = None;
        for newer in client_uses {
            if let Some((older, acknowledged_at)) = last_acknowledged
                && older.value != newer.value
                && acknowledged_at < txn(newer).invoked
            {
                let proof = OrderProof { earlier_txn: older.txn, later_txn: newer.txn };
                let newer_writer = newer.writer;
                pairs.push(OrderedPair { older: older.value, newer: newer.value, newer_writer, proof });
            }
            if let Some(acknowledged_at) = txn(newer).acknowledged_at() {
                last_acknowledged = Some((newer, acknowledged_at));
            }
        }
    }
    pairs
}

/// Returns a cycle in the version order, if there is one.
/// The newer version of each returned pair is the older version of the next.
pub(super) fn find_cycle<'a>(pairs: &[OrderedPair<'a>]) -> Option<Vec<OrderedPair<'a>>> {
    let mut successors: IndexMap<&Value, Vec<&OrderedPair<'a>>> = IndexMap::default();
    for pair in pairs {
        successors.entry(pair.older).or_default().push(pair);
    }

    // Depth-first search. `on_path` is the stack: each version with the index of its next edge to try.
    // `path` has the edges between them.
    let mut explored: IndexSet<&Value> = IndexSet::default();
    for start in successors.keys() {
        let mut path: Vec<&OrderedPair<'a>> = Vec::new();
        let mut on_path: IndexMap<&Value, usize> = IndexMap::default();
        on_path.insert(start, 0);
        while let Some((version, next_edge)) = on_path.last_mut() {
            // A version that is fully explored leads to no cycle, so its edges are not followed again.
            let next = successors.get(*version).and_then(|pairs| pairs.get(*next_edge));
            let next = if explored.contains(*version) { None } else { next };
            let Some(pair) = next else {
                explored.insert(*version);
                on_path.pop();
                path.pop();
                continue;
            };

            *next_edge += 1;
            path.push(pair);
            if let Some(first) = on_path.get_index_of(pair.newer) {
                return Some(path[first..].iter().map(|pair| **pair).collect());
            }
            on_path.insert(pair.newer, 0);
        }
    }
    None
}
