//! Decides without a search whether a history is linearizable, if each value that is read has one writer.
//!
//! A write, its reads, the compare-and-set that replaces its value, the reads of that one and so on then form
//! a *block*, which no other operation can interrupt. So it is enough to sort the blocks by their times.
//! A valid history of n operations takes O(n log n), and an invalid one O(n log² n).

use super::{Certainty, Linearization, NULL, Op, RegisterAction};
use crate::base::hash::IndexMap;

/// A history in which it is known whose value each operation has read.
pub(super) struct UniqueWrites<'a> {
    ops: &'a [Op],
    /// For each value that an operation reads, the index of its writer, if it has one.
    writers: IndexMap<u32, Option<usize>>,
}

/// Operations that follow each other directly in every valid order.
struct Block {
    ops: Vec<usize>,
    first_end: u64,
    last_invocation: u64,
}

impl<'a> UniqueWrites<'a> {
    /// Returns `None` if a value that is read has two writers, or if a compare-and-set was refused, which
    /// does not tell what it has read. The initial value counts as written.
    pub(super) fn new(ops: &'a [Op]) -> Option<UniqueWrites<'a>> {
        if ops.iter().any(|op| matches!(op.action, RegisterAction::Differs(_))) {
            return None;
        }

        let read_values = ops.iter().filter_map(|op| op.action.required_value());
        let mut writers: IndexMap<_, _> = read_values.map(|value| (value, None)).collect();
        for (index, op) in ops.iter().enumerate().filter(|(_, op)| !op.action.is_read_only()) {
            if let Some(value) = op.action.written_value()
                && let Some(writer) = writers.get_mut(&value)
            {
                if value == NULL || writer.is_some() {
                    return None;
                }
                *writer = Some(index);
            }
        }
        Some(UniqueWrites { ops, writers })
    }

    /// Returns the verdict of a search that never gives up, with the same operation as the first misfit.
    pub(super) fn decide(&self) -> Linearization {
        if let Some(order) = self.find_order(u64::MAX) {
            let last_value = order.iter().rev().find_map(|op| self.ops[*op].action.written_value());
            return Linearization::Valid(last_value.unwrap_or(NULL));
        }

        let mut definite = self.list_definite(u64::MAX);
        definite.sort_unstable_by_key(|op| self.end_of(*op));
        let valid_count = definite.partition_point(|op| self.find_order(self.end_of(*op)).is_some());
        Linearization::Invalid(definite[valid_count])
    }

    /// Returns a valid order of the history before the end of its first misfit.
    pub(super) fn find_order_before(&self, misfit: usize) -> Vec<usize> {
        self.find_order(self.end_of(misfit) - 1).expect("a history is valid before its first misfit")
    }

    /// Returns a valid order of the operations that must have taken effect by the position `until`.
    fn find_order(&self, until: u64) -> Option<Vec<usize>> {
        let needed = self.list_needed(until);
        let mut writes = Vec::new();
        let mut readers = IndexMap::<u32, Vec<usize>>::default();
        for &op in &needed {
            match self.ops[op].action.required_value() {
                Some(value) => readers.entry(value).or_default().push(op),
                None => writes.push(op),
            }
        }

        let mut order = self.take_block(None, &mut readers).ops;
        let mut blocks = Vec::new();
        for write in writes {
            blocks.push(self.take_block(Some(write), &mut readers));
        }

        // Each block begins as late as it can. It overtakes a block that cannot be over by then.
        blocks.sort_by_key(|block| block.first_end);
        for index in 1..blocks.len() {
            if blocks[index].first_end < blocks[index - 1].last_invocation {
                blocks.swap(index - 1, index);
            }
        }
        order.extend(blocks.into_iter().flat_map(|block| block.ops));

        // An operation is in no block if no write leads to the value that it has read.
        (order.len() == needed.len() && self.is_legal(&order)).then_some(order)
    }

    /// Returns the definite operations that have ended by `until`, and the updates that lead to the values
    /// which they have read. Any other update explains nothing, so it need not take effect.
    fn list_needed(&self, until: u64) -> Vec<usize> {
        let mut is_needed = vec![false; self.ops.len()];
        let mut stack = self.list_definite(until);
        while let Some(op) = stack.pop() {
            if !is_needed[op] {
                is_needed[op] = true;
                stack.extend(self.ops[op].action.required_value().and_then(|value| self.writers[&value]));
            }
        }
        (0..self.ops.len()).filter(|op| is_needed[*op]).collect()
    }

    fn list_definite(&self, until: u64) -> Vec<usize> {
        let definite = (0..self.ops.len()).filter(|op| self.ops[*op].certainty == Certainty::Definite);
        definite.filter(|op| self.end_of(*op) <= until).collect()
    }

    /// Returns the block of a write, or else of the initial value, and removes its operations from `readers`.
    fn take_block(&self, write: Option<usize>, readers: &mut IndexMap<u32, Vec<usize>>) -> Block {
        let mut ops: Vec<usize> = write.into_iter().collect();
        while let Some(value) = ops.last().map_or(Some(NULL), |op| self.ops[*op].action.written_value())
            && let Some(mut next) = readers.swap_remove(&value)
        {
            // The compare-and-set that replaces the value comes after its reads.
            next.sort_unstable_by_key(|op| (!self.ops[*op].action.is_read_only(), self.ops[*op].invoked));
            ops.append(&mut next);
        }

        let first_end = ops.iter().map(|op| self.end_of(*op)).min().unwrap_or_default();
        let last_invocation = ops.iter().map(|op| self.ops[*op].invoked).max().unwrap_or_default();
        Block { ops, first_end, last_invocation }
    }

    /// Returns whether each operation finds its value, and follows none that began after its end.
    fn is_legal(&self, order: &[usize]) -> bool {
        let mut value = NULL;
        let mut last_invocation = 0;
        for &op in order {
            let Some(next) = self.ops[op].action.apply(value) else { return false };
            if self.end_of(op) < last_invocation {
                return false;
            }

            value = next;
            last_invocation = last_invocation.max(self.ops[op].invoked);
        }
        true
    }

    fn end_of(&self, op: usize) -> u64 {
        self.ops[op].ended.unwrap_or(u64::MAX)
    }
}
