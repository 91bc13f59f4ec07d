//! Shrinks a non-linearizable history to a minimal counterexample.
//!
//! The counterexample keeps only the operations that the contradiction needs: making any one of them optional
//! would allow a linearization. To help the reader, the writes of the values that these operations read are
//! then added. This module creates no text.

use super::register::{Certainty, Linearization, NULL, Op, check};
use crate::base::hash::IndexSet;

/// Maximum number of steps of each search.
/// If a search gives up, the result keeps an operation that might be unnecessary.
const MAX_MINIMIZE_STEPS: u64 = 50_000;

/// Returns a minimal counterexample to linearizability, as indexes into `ops` in invocation order.
/// `failing_op` is the index of the operation that could not be linearized.
pub(super) fn minimal_conflict(ops: &[Op], failing_op: usize) -> Vec<usize> {
    let Some(end) = ops[failing_op].ended else { return vec![failing_op] };

    // Start with the operations that ended last, because they are closest to the contradiction.
    let mut candidates = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        if op.certainty == Certainty::Definite && op.ended.is_some_and(|ended| ended < end) {
            candidates.push(index);
        }
    }
    candidates.sort_by_key(|index| std::cmp::Reverse(ops[*index].ended));
    candidates.truncate(contradicting_prefix_len(ops, failing_op, &candidates, end));

    // Move one necessary candidate at a time into `conflict`, until `conflict` alone is contradictory.
    let mut conflict = vec![failing_op];
    while !candidates.is_empty() && !is_contradictory(ops, &conflict, end) {
        // Binary search for the shortest prefix of `candidates` that breaks linearizability.
        // Its last operation is part of the conflict.
        let mut low = 0;
        let mut high = candidates.len();
        while high - low > 1 {
            let middle = usize::midpoint(low, high);
            let required = [&conflict, &candidates[..middle]].concat();
            if is_contradictory(ops, &required, end) {
                high = middle;
            } else {
                low = middle;
            }
        }

        conflict.push(candidates[high - 1]);
        candidates.truncate(high - 1);
    }
    with_writers(ops, conflict)
}

/// Returns the length of a prefix of `candidates` that, together with `failing_op`, has no linearization up
/// to the history position `end`.
/// Tries the lengths 1, 2, 4 and so on, so the prefix need not be the shortest. Returns 0 if it finds none.
fn contradicting_prefix_len(ops: &[Op], failing_op: usize, candidates: &[usize], end: u64) -> usize {
    let mut len = 0;
    while len < candidates.len() {
        len = (2 * len).clamp(1, candidates.len());
        let required = [&[failing_op], &candidates[..len]].concat();
        if is_contradictory(ops, &required, end) {
            return len;
        }
    }
    0
}

/// Returns whether the history up to position `end` has no linearization, even if only the operations in
/// `required` must take effect.
/// The other updates become optional, and the other reads are left out. Returns `false` if the search gives
/// up.
fn is_contradictory(ops: &[Op], required: &[usize], end: u64) -> bool {
    let required: IndexSet<usize> = required.iter().copied().collect();
    let mut relaxed = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        if required.contains(&index) {
            relaxed.push(*op);
        } else if op.invoked <= end && !op.action.is_read_only() {
            let ended = op.ended.filter(|ended| *ended <= end);
            relaxed.push(Op { ended, certainty: Certainty::Indeterminate, ..*op });
        }
    }
    matches!(check(&relaxed, MAX_MINIMIZE_STEPS), Linearization::Invalid(_))
}

/// Extends `conflict` so that it has a possible writer of each non-null value that its operations read.
/// Of several writers, takes the one that ended last; a writer without a response counts as the latest.
/// `conflict` holds indexes into `ops`. The result is sorted by invocation.
fn with_writers(ops: &[Op], mut conflict: Vec<usize>) -> Vec<usize> {
    for reader in conflict.clone() {
        if ops[reader].action.required_value().is_none_or(|value| value == NULL) {
            continue;
        }

        let is_writer = |op: &usize| may_have_written(ops, *op, reader) && !ops[*op].action.is_read_only();
        if conflict.iter().any(is_writer) {
            continue;
        }

        let writers = (0..ops.len()).filter(is_writer);
        if let Some(latest) = writers.max_by_key(|writer| ops[*writer].ended.unwrap_or(u64::MAX)) {
            conflict.push(latest);
        }
    }

    conflict.sort_by_key(|index| ops[*index].invoked);
    conflict
}

/// Returns whether the value that `ops[index]` read can be explained: it is null, or a write of it began
/// before the read ended. Also true if the operation read nothing.
pub(super) fn was_ever_written(ops: &[Op], index: usize) -> bool {
    let Some(observed) = ops[index].action.required_value() else { return true };
    observed == NULL || (0..ops.len()).any(|writer| may_have_written(ops, writer, index))
}

/// Returns whether `writer` is another operation that writes the value which `reader` read, and began before
/// the read ended.
fn may_have_written(ops: &[Op], writer: usize, reader: usize) -> bool {
    let Some(observed) = ops[reader].action.required_value() else { return false };
    let began_in_time = ops[reader].ended.is_some_and(|ended| ops[writer].invoked < ended);
    writer != reader && began_in_time && ops[writer].action.written_value() == Some(observed)
}
