//! Shrinks a non-linearizable history to a minimal counterexample.
//!
//! An operation is left out if there is no linearization even when it is optional, so that it may or may not have happened. The
//! result is minimal: without any of its operations there would be a linearization. In addition it contains the operations that wrote
//! the values which were read, to make it easier to understand. This module knows no client and creates no text.

use super::register::{Certainty, Linearization, NULL, Op, RegisterAction, search};
use crate::base::sort;

/// Maximum number of steps of each search. If a search gives up, the result keeps an operation that might be unnecessary.
const MAX_MINIMIZE_STEPS: u64 = 50_000;

/// Returns a minimal counterexample to linearizability, as indexes into `ops` in invocation order. `last` is the index of the operation
/// that could not be linearized.
pub(super) fn minimal_conflict(ops: &[Op], last: usize) -> Vec<usize> {
    let Some(end) = ops[last].ended else { return vec![last] };
    let is_candidate =
        |op: &Op| op.certainty == Certainty::Definite && op.ended.is_some_and(|ended| ended < end);
    let mut candidates: Vec<usize> = (0..ops.len()).filter(|i| is_candidate(&ops[*i])).collect();
    // Start with the operations that ended last, because they are closest to the contradiction.
    candidates.sort_unstable_by_key(|i| std::cmp::Reverse(ops[*i].ended));
    let is_impossible =
        |conflict: &[usize], extra: &[usize]| is_impossible(ops, &[conflict, extra].concat(), end);
    let prefix_lens = std::iter::successors(Some(1), |count| Some(count * 2))
        .take_while(|count| *count < 2 * candidates.len());
    let prefix_len = prefix_lens
        .map(|count| count.min(candidates.len()))
        .find(|count| is_impossible(&[last], &candidates[..*count]));
    candidates.truncate(prefix_len.unwrap_or(0));
    let mut conflict = vec![last];
    while !candidates.is_empty() && !is_impossible(&conflict, &[]) {
        // Binary search for the shortest prefix of `candidates` that breaks linearizability. Its last operation is part of the conflict.
        let (mut low, mut high) = (0, candidates.len());
        while high - low > 1 {
            let middle = usize::midpoint(low, high);
            *if is_impossible(&conflict, &candidates[..middle]) { &mut high } else { &mut low } = middle;
        }
        conflict.push(candidates[high - 1]);
        candidates.truncate(high - 1);
    }
    with_writers(ops, conflict)
}

/// Returns whether `ops` up to the history index `end` is not linearizable, even if only the `required` indexes must take effect.
fn is_impossible(ops: &[Op], required: &[usize], end: u64) -> bool {
    let relax = |(i, op): (usize, &Op)| match required.contains(&i) {
        true => Some(*op),
        false if op.invoked > end || op.action.is_read_only() => None,
        false => {
            let ended = op.ended.filter(|ended| *ended <= end);
            Some(Op { ended, certainty: Certainty::Indeterminate, ..*op })
        }
    };
    let relaxed: Vec<Op> = ops.iter().enumerate().filter_map(relax).collect();
    matches!(search(&relaxed, MAX_MINIMIZE_STEPS), Linearization::Invalid(_))
}

/// Extends `conflict` (indexes into `ops`) with the latest possible writer of each value read in it, unless it already has a writer.
fn with_writers(ops: &[Op], mut conflict: Vec<usize>) -> Vec<usize> {
    for i in conflict.clone() {
        let Some(observed) = ops[i].action.required_value().filter(|value| *value != NULL) else { continue };
        let writes_value = |other: &usize| {
            let op = &ops[*other];
            *other != i
                && op.action.written_value() == Some(observed)
                && !op.action.is_read_only()
                && Some(op.invoked) < ops[i].ended
        };
        if !conflict.iter().any(writes_value) {
            let source =
                (0..ops.len()).filter(writes_value).max_by_key(|other| ops[*other].ended.unwrap_or(u64::MAX));
            conflict.extend(source);
        }
    }
    sort::by_key(&mut conflict, |i| ops[*i].invoked);
    conflict
}

/// Returns whether any client had tried to write the value that an operation read, before that operation ended.
pub(super) fn was_ever_written(ops: &[Op], index: usize) -> bool {
    let Some(observed) = ops[index].action.required_value() else { return true };
    let writes_value = |op: &Op| {
        matches!(op.action, RegisterAction::Write(_) | RegisterAction::Cas(..))
            && op.action.written_value() == Some(observed)
    };
    let others =
        ops.iter().enumerate().filter(|(other, op)| *other != index && Some(op.invoked) < ops[index].ended);
    observed == NULL || others.into_iter().any(|(_, op)| writes_value(op))
}
