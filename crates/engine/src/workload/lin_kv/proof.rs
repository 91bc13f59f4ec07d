//! The evidence for a key that is not linearizable: the operations in conflict, and the end of the longest
//! legal order.

use super::keys::KeyHistory;
use super::register::{Linearization, NULL, check, longest_order};
use super::{Request, Response};
use crate::workload::evidence::{LinearizabilityProof, OrderStep, Proof};
use crate::workload::linearizability::select_shown;
use crate::workload::{Citation, Entry, HistoryIndex, Outcome};

/// Maximum number of rejected updates that the evidence cites.
const MAX_CITED_REJECTIONS: usize = 8;
/// Maximum number of steps of the search that checks whether a violation depends on later rejections.
const MAX_RECHECK_STEPS: u64 = 100_000;

/// Cites the operations in `conflict`, among which `failing_op` fits nowhere.
/// `rejected` are the rejected updates of the key.
pub(super) fn cite(
    history: &KeyHistory<'_>,
    failing_op: usize,
    conflict: &[usize],
    rejected: &[&Entry<Request, Response>],
) -> Citation {
    let failing = history.entries[failing_op];
    let (proof, shown) = prove(history, failing_op, conflict);
    let mut citation = Citation::of(failing.invoked)
        .about_key(history.key.clone())
        .with_proof(Proof::Linearizability(proof), shown);

    for entry in conflict.iter().map(|op| history.entries[*op]) {
        // An operation that was still open shows only where a value came from.
        citation = if entry.completed < failing.completed {
            citation.with(entry.invoked)
        } else {
            citation.compared_with(entry.invoked)
        };
    }

    citation.with_all(decisive_rejections(history, failing, rejected))
}

/// Returns the invocations of the updates whose late rejection is needed to prove that `failing` is illegal.
/// An update that was still open when `failing` ended could have explained its response. The violation is
/// then certain only once that update is rejected. Returns at most `MAX_CITED_REJECTIONS`, the latest first.
fn decisive_rejections(
    history: &KeyHistory<'_>,
    failing: &Entry<Request, Response>,
    rejected: &[&Entry<Request, Response>],
) -> Vec<HistoryIndex> {
    let end = failing.completed;
    let mut late = rejected.to_vec();
    late.retain(|entry| entry.invoked < end && end < entry.completed);
    late.sort_by_key(|entry| entry.completed);

    // Once the first `count` rejections are known, only the updates in `late[count..]` are still open. Search
    // for the lowest `count` at which those can no longer explain the response.
    let counts: Vec<usize> = (0..late.len()).collect();
    let needed_count = counts.partition_point(|count| is_legal_if_open(history, &late[*count..], end));
    late[..needed_count].iter().rev().take(MAX_CITED_REJECTIONS).map(|entry| entry.invoked).collect()
}

/// Returns whether the history may be linearizable as it was known at the position `end`.
/// The updates in `rejected` and all other operations that ended after `end` count as still open, except that
/// other late failures are left out. A search that gives up counts as linearizable.
fn is_legal_if_open(
    history: &KeyHistory<'_>,
    rejected: &[&Entry<Request, Response>],
    end: HistoryIndex,
) -> bool {
    let mut entries = Vec::new();
    for &entry in &history.entries {
        let is_rejected_later = entry.completed > end && matches!(entry.outcome, Outcome::Fail(_));
        if entry.invoked < end && !is_rejected_later {
            entries.push(entry.clone());
        }
    }
    entries.extend(rejected.iter().copied().cloned());

    for entry in entries.iter_mut().filter(|entry| entry.completed > end) {
        entry.outcome = Outcome::Open;
    }

    let keys = KeyHistory::split_by_key(&entries);
    keys.iter().all(|key| !matches!(check(&key.ops, MAX_RECHECK_STEPS), Linearization::Invalid(_)))
}

/// Returns the proof that `failing_op` fits nowhere, and the invocations of the operations that it shows.
/// The proof has the steps of the longest legal order that belong to these operations, and counts the steps
/// in between as skipped. Its `operations` stay empty, to be filled in later from the invocations.
fn prove(
    history: &KeyHistory<'_>,
    failing_op: usize,
    conflict: &[usize],
) -> (LinearizabilityProof, Vec<HistoryIndex>) {
    let ops = &history.ops;
    let order = longest_order(ops, failing_op);
    let shown = select_shown(ops, &order, failing_op, conflict);

    let mut steps = Vec::new();
    let mut value = NULL;
    let mut skipped = 0;
    for op in order {
        let before = value;
        value = ops[op].action.written_value().unwrap_or(value);
        let Ok(operation) = shown.binary_search(&op) else {
            skipped += 1;
            continue;
        };

        let before = history.value(before).to_short_text();
        let after = history.value(value).to_short_text();
        steps.push(OrderStep { operation, skipped, before, after });
        skipped = 0;
    }

    let proof = LinearizabilityProof {
        key: history.key.clone(),
        is_of_model: false,
        operations: Vec::new(),
        order: steps,
        misfit: shown.partition_point(|op| *op < failing_op),
    };

    (proof, shown.iter().map(|op| history.entries[*op].invoked).collect())
}
