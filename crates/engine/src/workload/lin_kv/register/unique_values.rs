//! A shortcut to a valid order: a value that only one operation writes must stay in the register until all
//! its readers are placed.
//!
//! The plain search notices a wrong order of two writes only at the end of the read, and then tries all
//! orders of the operations in between. It is still needed, because only it finds the first operation that
//! fits nowhere.

use super::{Certainty, NULL, Op, OpEnd, SearchNode};
use crate::base::hash::IndexMap;

/// The values that enter the register at most once, each with the last invocation of an operation that must
/// read it.
pub(super) struct UniqueValues(IndexMap<u32, u64>);

/// Returns for each value how many operations write it. The initial value counts as written once.
pub(super) fn count_writers(ops: &[Op]) -> IndexMap<u32, u32> {
    let mut counts: IndexMap<u32, u32> = IndexMap::default();
    for value in ops.iter().filter_map(|op| op.action.written_value()).chain([NULL]) {
        *counts.entry(value).or_default() += 1;
    }
    counts
}

impl UniqueValues {
    /// Finds the values that are written only once, each with the last invocation of a definite operation
    /// that reads it.
    /// Returns `None` if there is no such value apart from the initial one.
    pub(super) fn find(ops: &[Op]) -> Option<UniqueValues> {
        let writer_counts = count_writers(ops);
        let mut last_readers = IndexMap::<u32, u64>::default();
        for op in ops.iter().filter(|op| op.certainty == Certainty::Definite) {
            if let Some(value) = op.action.required_value()
                && writer_counts.get(&value) == Some(&1)
            {
                let last = last_readers.entry(value).or_default();
                *last = op.invoked.max(*last);
            }
        }

        if last_readers.keys().all(|value| *value == NULL) {
            return None;
        }
        Some(UniqueValues(last_readers))
    }

    /// Returns whether `next` has replaced the value `previous` although an operation must still read it.
    /// If `previous` is written only once, it cannot come back, so `next` leads to no valid order. For other
    /// values the answer is `false`.
    pub(super) fn is_replaced_early(&self, previous: u32, next: &SearchNode, end: &OpEnd) -> bool {
        if next.state.value == previous {
            return false;
        }
        let Some(last_reader) = self.0.get(&previous) else { return false };
        // A reader of the value has not even been invoked yet.
        if *last_reader > end.time {
            return true;
        }

        // A pending compare-and-set may need the value, too. Pending reads of it are already placed.
        end.updates.iter().any(|update| {
            update.certainty == Certainty::Definite
                && update.action.required_value() == Some(previous)
                && !next.has_placed_update(update.slot)
        })
    }
}
