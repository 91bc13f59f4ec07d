//! Index of which reads show which elements.
//! This part of the judge takes time proportional to reads x elements, so it uses flat arrays.
//!
//! It knows elements and reads only by their indexes, and does not interpret the result.

use super::{IndexScope, Read};
use crate::base::id::NodeId;
use crate::base::value::Value;
use crate::workload::node_slot;

mod growing_reads;

pub(super) use growing_reads::scan_incrementally;

/// Records for each element which reads show it and which reads lack it.
#[derive(Debug)]
pub(super) struct VisibilityMatrix {
    scope: IndexScope,
    /// For each element, the history index of the first request to add it.
    pub(super) add_invoked: Vec<u64>,
    present: Vec<PresentRanks>,
    /// For each element, the index of the last processed read that shows it; `u32::MAX` if none.
    last_read: Vec<u32>,
    /// For each element, the latest-invoked read that lacks it, as its position in `by_invocation` plus 1; 0
    /// if there is none.
    last_absent: Vec<u32>,
    by_invocation: Ranks,
    by_completion: Ranks,
}

/// The first and the last read that show an element.
/// They are stored as [`Ranks`], so that an update is just `min` and `max`.
#[derive(Clone, Copy, Debug)]
struct PresentRanks {
    /// Rank of the first-completed read that shows the element; `u32::MAX` if there is none.
    first: u32,
    /// Rank of the latest-invoked read that shows the element, plus 1; 0 if there is none.
    last: u32,
}

/// The first and last reads that show or lack an element. Each field is the index of a read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Visibility {
    /// The first-completed read that shows the element.
    pub(super) first_present: Option<usize>,
    /// The latest-invoked read that shows the element.
    pub(super) last_present: Option<usize>,
    /// The latest-invoked read that lacks the element.
    pub(super) last_absent: Option<usize>,
}

impl VisibilityMatrix {
    /// Creates a matrix in which no read is recorded yet.
    /// `add_invoked` has, for each element, the history index of the first request to add it.
    pub(super) fn new(add_invoked: Vec<u64>, reads: &[Read<'_>], scope: IndexScope) -> VisibilityMatrix {
        let element_count = add_invoked.len();
        // Both `u32::MAX` and 0 mean "no read yet" here. The fields that start at 0 store a rank plus 1.
        VisibilityMatrix {
            scope,
            add_invoked,
            present: vec![PresentRanks { first: u32::MAX, last: 0 }; element_count],
            last_read: vec![u32::MAX; element_count],
            last_absent: vec![0; element_count],
            by_invocation: Ranks::new(reads, |read| read.invoked.index),
            by_completion: Ranks::new(reads, |read| read.completed.index),
        }
    }

    /// Records that `read` shows `element` (both are indexes).
    /// Returns `true` if the element is a duplicate within this read.
    #[inline]
    pub(super) fn record_present(&mut self, element: usize, read: usize) -> bool {
        // Keep the first-completed and the latest-invoked read. `last` is a rank plus 1, so that 0 means
        // none.
        let PresentRanks { first, last } = &mut self.present[element];
        *first = (*first).min(self.by_completion.ranks[read]);
        *last = (*last).max(self.by_invocation.ranks[read] + 1);

        let is_duplicate = self.last_read[element] == read as u32;
        self.last_read[element] = read as u32;
        is_duplicate
    }

    /// Records which elements the read lacks. Call it after `record_present` for all values of the read.
    /// Ignores elements whose add was invoked after the read completed.
    /// Does nothing if only the strict rules are checked, which do not need this.
    pub(super) fn record_missing(&mut self, read_id: usize, read: &Read<'_>) {
        if self.scope == IndexScope::StrictRules {
            return;
        }

        // `last_absent` stores a rank plus 1, so that 0 means no read, and `max` keeps the latest-invoked
        // one.
        let rank = self.by_invocation.ranks[read_id] + 1;
        let completed = read.completed.index;
        let elements = self.last_absent.iter_mut().zip(&self.last_read).zip(&self.add_invoked);
        for ((last_absent, last_read), add_invoked) in elements {
            // `&` instead of `&&` keeps the loop free of branches.
            let is_absent = (*last_read != read_id as u32) & (*add_invoked < completed);
            *last_absent = (*last_absent).max(if is_absent { rank } else { 0 });
        }
    }

    /// Returns the first and the last read that show the element, and the last read that lacks it.
    pub(super) fn visibility(&self, element: usize) -> Visibility {
        // If there is no such read, `first` is out of range, and the others, which are ranks plus 1, are 0.
        let PresentRanks { first, last } = self.present[element];
        Visibility {
            first_present: self.by_completion.read_at(Some(first)),
            last_present: self.by_invocation.read_at(last.checked_sub(1)),
            last_absent: self.by_invocation.read_at(self.last_absent[element].checked_sub(1)),
        }
    }
}

/// A sort order of all reads, by invocation or by completion. A read's *rank* is its position in this order.
#[derive(Debug)]
struct Ranks {
    /// Maps a read index to its rank.
    ranks: Vec<u32>,
    /// Maps a rank to its read index.
    read_ids: Vec<usize>,
}

impl Ranks {
    fn new(reads: &[Read<'_>], key: fn(&Read<'_>) -> u64) -> Ranks {
        let read_ids = sorted_read_ids(reads, key);
        let mut ranks = vec![0; reads.len()];
        for (rank, read_id) in (0..).zip(&read_ids) {
            ranks[*read_id] = rank;
        }
        Ranks { ranks, read_ids }
    }

    fn read_at(&self, rank: Option<u32>) -> Option<usize> {
        self.read_ids.get(rank? as usize).copied()
    }
}

/// Returns the indexes of all reads, sorted by `key`. Reads with equal keys keep their order.
fn sorted_read_ids(reads: &[Read<'_>], key: fn(&Read<'_>) -> u64) -> Vec<usize> {
    let keys: Vec<u64> = reads.iter().map(key).collect();
    let mut read_ids: Vec<usize> = (0..reads.len()).collect();
    read_ids.sort_by_key(|read_id| keys[*read_id]);
    read_ids
}

/// Caches the element indexes of the values in each node's last read, since the next read mostly repeats
/// them.
#[derive(Debug, Default)]
pub(super) struct ElementCache<'a>(Vec<Vec<CachedBlock<'a>>>);

#[derive(Clone, Debug, Default)]
struct CachedBlock<'a> {
    values: &'a [Value],
    elements: Vec<Option<usize>>,
}

impl<'a> ElementCache<'a> {
    /// Returns the element index of each of `values`, or `None` for a value that is not an element.
    ///
    /// `values` is block number `block_index` of a read of `node`. `look_up` is called only where it differs
    /// from the same block of the node's previous read. The cache then holds the new block.
    pub(super) fn look_up_block(
        &mut self,
        node: NodeId,
        block_index: usize,
        values: &'a [Value],
        look_up: impl Fn(&Value) -> Option<usize>,
    ) -> &[Option<usize>] {
        let blocks = node_slot(&mut self.0, node);
        blocks.resize(blocks.len().max(block_index + 1), CachedBlock::default());
        let block = &mut blocks[block_index];
        if !std::ptr::eq(block.values, values) {
            block.elements.resize(values.len(), None);
            for (index, value) in values.iter().enumerate() {
                if block.values.get(index) != Some(value) {
                    block.elements[index] = look_up(value);
                }
            }
            block.values = values;
        }
        &block.elements
    }
}
