//! Shrinks a non-linearizable history to a minimal counterexample.
//!
//! The counterexample keeps only the operations that the contradiction needs: making any one of them optional
//! would allow a linearization. To help the reader, the writes of the values that these operations read are
//! then added. This module creates no text.

use super::register::{Certainty, Linearization, NULL, Op, search};

/// Maximum number of steps of each search.
/// If a search gives up, the result keeps an operation that might be unnecessary.
const MAX_MINIMIZE_STEPS: u64 = 50_000;

/// Returns a minimal counterexample to linearizability, as indexes into `ops` in invocation order.
/// `failing_op` is the index of the operation that could not be linearized.
pub(super) fn minimal_conflict(ops: &[Op], failing_op: usize) -> Vec<usize> {
    let Some(end) = ops[failing_op].ended else { return vec![failing_op] };
    let is_candidate =
        |op: &Op| op.certainty == Certainty::Definite && op.ended.is_some_and(|ended| ended < end);
    let mut candidates: Vec<usize> = (0..ops.len()).filter(|index| is_candidate(&ops[*index])).collect();

    // Start with the operations that ended last, because they are closest to the contradiction.
    candidates.sort_by_key(|index| std::cmp::Reverse(ops[*index].ended));
    let contradicts = |kept: &[usize], extra: &[usize]| is_contradictory(ops, &[kept, extra].concat(), end);

    // Exponential search for a prefix of `candidates` that already contradicts the failing operation.
    let powers_of_two = std::iter::successors(Some(1), |len| Some(len * 2));
    let prefix_len = powers_of_two
        .take_while(|len| *len < 2 * candidates.len())
        .map(|len| len.min(candidates.len()))
        .find(|len| contradicts(&[failing_op], &candidates[..*len]));
    candidates.truncate(prefix_len.unwrap_or(0));

    let mut conflict = vec![failing_op];
    while !candidates.is_empty() && !contradicts(&conflict, &[]) {
        // Binary search for the shortest prefix of `candidates` that breaks linearizability.
        // Its last operation is part of the conflict.
        let mut low = 0;
        let mut high = candidates.len();
        while high - low > 1 {
            let middle = usize::midpoint(low, high);
            if contradicts(&conflict, &candidates[..middle]) { high = middle } else { low = middle }
        }

        conflict.push(candidates[high - 1]);
        candidates.truncate(high - 1);
    }
    with_writers(ops, conflict)
}

/// Returns whether the history up to position `end` has no linearization, even if only the operations in
/// `required` must take effect.
fn is_contradictory(ops: &[Op], required: &[usize], end: u64) -> bool {
    let make_optional = |(index, op): (usize, &Op)| match required.contains(&index) {
        true => Some(*op),
        false if op.invoked > end || op.action.is_read_only() => None,
        false => {
            let ended = op.ended.filter(|ended| *ended <= end);
            Some(Op { ended, certainty: Certainty::Indeterminate, ..*op })
        }
    };

    let relaxed: Vec<Op> = ops.iter().enumerate().filter_map(make_optional).collect();
    matches!(search(&relaxed, MAX_MINIMIZE_STEPS), Linearization::Invalid(_))
}

/// For each value that an operation in `conflict` read, adds the latest possible writer, unless `conflict`
/// already has a writer. `conflict` holds indexes into `ops`. The result is sorted by invocation.
fn with_writers(ops: &[Op], mut conflict: Vec<usize>) -> Vec<usize> {
    for reader in conflict.clone() {
        let Some(observed) = ops[reader].action.required_value().filter(|value| *value != NULL) else {
            continue;
        };

        let writes_value = |candidate: &usize| {
            let op = &ops[*candidate];
            let is_writer = op.action.written_value() == Some(observed) && !op.action.is_read_only();
            *candidate != reader && is_writer && Some(op.invoked) < ops[reader].ended
        };

        if !conflict.iter().any(writes_value) {
            let writers = (0..ops.len()).filter(writes_value);
            conflict.extend(writers.max_by_key(|writer| ops[*writer].ended.unwrap_or(u64::MAX)));
        }
    }

    conflict.sort_by_key(|index| ops[*index].invoked);
    conflict
}

/// Returns whether the value that `ops[index]` read can be explained: it is null, or a write of it began
/// before the read ended. Also true if the operation read nothing.
pub(super) fn was_ever_written(ops: &[Op], index: usize) -> bool {
    let Some(observed) = ops[index].action.required_value() else { return true };
    let is_writer = |(candidate, op): (usize, &Op)| {
        let began_in_time = Some(op.invoked) < ops[index].ended;
        candidate != index && began_in_time && op.action.written_value() == Some(observed)
    };
    observed == NULL || ops.iter().enumerate().any(is_writer)
}
