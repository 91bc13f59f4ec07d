//! The best search paths to a state, as a Pareto frontier. This module knows no object.
//!
//! Path A *dominates* path B if A has placed a superset of B's reads, and has used a subset of B's optional
//! updates. Every continuation of B is then also possible from A.

use crate::base::bit_set::BitSet;

/// A set of pending operations. Each pending operation has a *slot*, which is the index of its bit.
pub(super) type SlotSet = BitSet;

/// The choices by which two search paths to the same state can differ.
#[derive(Clone, Debug)]
pub(super) struct SearchPath {
    /// Slots of the pending read-only operations that are already linearized.
    pub(super) placed_reads: SlotSet,
    /// Slots of the pending updates with an unknown outcome that this path assumes to have taken effect.
    pub(super) used_updates: SlotSet,
    /// For each group of equal operations that never completed, how many this path has linearized.
    pub(super) used_unended: Box<[u32]>,
}

impl SearchPath {
    /// Returns whether this path has placed all reads that `other` has placed, and used only updates that
    /// `other` has used too.
    fn dominates(&self, other: &SearchPath) -> bool {
        self.used_unended.iter().zip(&*other.used_unended).all(|(ours, theirs)| ours <= theirs)
            && self.placed_reads.is_superset(&other.placed_reads)
            && other.used_updates.is_superset(&self.used_updates)
    }
}

/// Paths to one state, none of which dominates another.
#[derive(Default)]
pub(super) struct ParetoFrontier(Vec<SearchPath>);

pub(super) struct FrontierInsertion {
    /// Whether the path was kept, because no known path dominates it.
    pub(super) is_new: bool,
    /// Number of known paths that the new path was compared with.
    pub(super) comparisons: u64,
}

impl ParetoFrontier {
    /// Inserts `path` unless a known path is at least as good. Removes the known paths that `path` dominates.
    pub(super) fn add(&mut self, path: &SearchPath) -> FrontierInsertion {
        let comparisons = self.0.len() as u64;
        let is_new = !self.0.iter().any(|known| known.dominates(path));
        if is_new {
            self.0.retain(|known| !path.dominates(known));
            self.0.push(path.clone());
        }
        FrontierInsertion { is_new, comparisons }
    }
}
