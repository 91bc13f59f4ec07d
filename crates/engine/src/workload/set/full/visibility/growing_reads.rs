//! Fast path for reads that extend the previous read of the same node.
//! Most reads are such extensions, because a set only grows.
//!
//! The fast path looks only at the new and the missing values of a read. It stops at a node's first read that
//! lacks a value of the previous read, shows a value twice, or shows an invented value.

use super::{VisibilityMatrix, sorted_read_ids};
use crate::base::value::Value;
use crate::workload::set_full::{IndexScope, Read};

/// Records each node's reads in `matrix`, as long as each read extends the previous one.
/// Returns the sorted indexes of the other reads.
///
/// `look_up` maps a value to its element index.
/// Elements must be numbered in the order in which their adds were invoked.
pub(in super::super) fn scan_incrementally(
    reads: &[Read<'_>],
    matrix: &mut VisibilityMatrix,
    look_up: impl Fn(&Value) -> Option<usize>,
) -> Vec<usize> {
    let by_node = sorted_read_ids(reads, |read| read.node.0.into());
    let mut remaining = Vec::new();
    let mut growing_reads = GrowingReads::default();
    for node_reads in by_node.chunk_by(|a, b| reads[*a].node == reads[*b].node) {
        growing_reads.clear();
        let mut scanned_count = 0;
        for &read_id in node_reads {
            if !growing_reads.try_extend(read_id, &reads[read_id], matrix, &look_up) {
                break;
            }
            scanned_count += 1;
        }

        if matrix.scope == IndexScope::Everything {
            growing_reads.record_present(matrix);
        }

        remaining.extend_from_slice(&node_reads[scanned_count..]);
    }

    remaining.sort_unstable();
    remaining
}

/// Consecutive reads of one node, each of which extends the previous one.
#[derive(Debug, Default)]
struct GrowingReads<'a> {
    reads: Vec<u32>,
    /// The values of the last read, in the blocks in which it stores them.
    blocks: Vec<&'a [Value]>,
    /// History index of the completion of the last read.
    completed: u64,
    /// Whether the last read showed each element.
    present: Vec<bool>,
    /// Pairs of an element and the position in `reads` of the first read that shows it, in order of
    /// appearance.
    first_reads: Vec<(u32, u32)>,
    /// Number of elements that clients had tried to add when the last read completed.
    add_count: usize,
    /// The elements below `add_count` that the last read lacked.
    missing: Vec<u32>,
}

impl<'a> GrowingReads<'a> {
    /// Appends the read if it extends the previous one, and returns whether it did.
    /// Also notes in `matrix` which elements the read lacks, unless only the strict rules are checked. After
    /// a result of `false`, no more reads may be appended until `clear` is called.
    fn try_extend(
        &mut self,
        read_id: usize,
        read: &Read<'a>,
        matrix: &mut VisibilityMatrix,
        look_up: impl Fn(&Value) -> Option<usize>,
    ) -> bool {
        let old_len = self.first_reads.len();
        let is_extension = self.record_new_values(read, matrix, look_up);
        if !is_extension {
            // Forget the values that were recorded before the mismatch was found.
            self.first_reads.truncate(old_len);
            return false;
        }

        self.reads.push(read_id as u32);
        if matrix.scope == IndexScope::Everything {
            self.record_missing(matrix.by_invocation.ranks[read_id] + 1, matrix);
        }
        true
    }

    /// Records the values that the read shows beyond the previous read, and returns whether it extends that
    /// read.
    ///
    /// It does if it completed no earlier, begins with all values of the previous read, and continues only
    /// with distinct values that clients had tried to add by then. After `false`, `self` is left partly
    /// updated.
    fn record_new_values(
        &mut self,
        read: &Read<'a>,
        matrix: &VisibilityMatrix,
        look_up: impl Fn(&Value) -> Option<usize>,
    ) -> bool {
        let completed = read.completed.index;
        let position = self.reads.len() as u32;
        let is_in_order = completed >= self.completed;
        self.completed = completed;
        self.present.resize(matrix.add_invoked.len(), false);

        let mut block_count = 0;
        for (index, block) in read.values.blocks().enumerate() {
            block_count += 1;
            let previous = self.blocks.get(index).copied().unwrap_or_default();

            // Successive reads share most blocks, so compare pointers first.
            if std::ptr::eq(previous, block) {
                continue;
            }

            let Some(new_values) = block.strip_prefix(previous) else { return false };
            for value in new_values {
                let Some(element) = look_up(value) else { return false };
                let is_invented = matrix.add_invoked[element] >= completed;
                if is_invented || self.present[element] {
                    return false;
                }
                self.present[element] = true;
                self.first_reads.push((element as u32, position));
            }

            match self.blocks.get_mut(index) {
                Some(last) => *last = block,
                None => self.blocks.push(block),
            }
        }

        // A read with fewer blocks than the previous one has lost values.
        is_in_order && block_count >= self.blocks.len()
    }

    /// Updates `matrix.last_absent` for the elements that the last read lacks.
    /// `rank` is that read's invocation rank plus 1.
    fn record_missing(&mut self, rank: u32, matrix: &mut VisibilityMatrix) {
        let GrowingReads { add_count, missing, present, completed, .. } = self;
        // Elements are numbered in the order of their adds, and earlier calls have handled the first
        // `add_count`. Each further one that was invoked by now stays in `missing` until a read shows it.
        while matrix.add_invoked.get(*add_count).is_some_and(|index| index < completed) {
            missing.push(*add_count as u32);
            *add_count += 1;
        }

        missing.retain(|element| !present.get(*element as usize).is_some_and(|present| *present));
        for element in missing {
            let last_absent = &mut matrix.last_absent[*element as usize];
            *last_absent = (*last_absent).max(rank);
        }
    }

    /// Forgets all reads, but keeps the allocations for the next node.
    fn clear(&mut self) {
        let GrowingReads { reads, blocks, completed, present, first_reads, add_count, missing } = self;
        reads.clear();
        blocks.clear();
        present.clear();
        first_reads.clear();
        missing.clear();
        *completed = 0;
        *add_count = 0;
    }

    /// Writes to `matrix` the first-completed and the latest-invoked read that show each element. Once an
    /// element appears, all later reads show it. So one backward pass with a running minimum and maximum
    /// suffices.
    fn record_present(&self, matrix: &mut VisibilityMatrix) {
        let mut first_rank = u32::MAX;
        let mut last_rank = 0;
        let mut end = self.reads.len();
        // `position` is that of the first read that shows the element. The reads from `end` on are already
        // included in both ranks, so each read is visited once.
        for (element, position) in self.first_reads.iter().copied().rev() {
            for read in self.reads[position as usize..end].iter().rev().map(|read| *read as usize) {
                first_rank = first_rank.min(matrix.by_completion.ranks[read]);
                last_rank = last_rank.max(matrix.by_invocation.ranks[read] + 1);
            }

            end = end.min(position as usize);
            let present = &mut matrix.present[element as usize];
            present.first = present.first.min(first_rank);
            present.last = present.last.max(last_rank);
        }
    }
}
