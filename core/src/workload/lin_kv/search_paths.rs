//! The best search paths to a state, as a Pareto frontier. This module knows no register.
//!
//! Path A *dominates* path B if A has placed a superset of B's reads, and has used a subset of B's optional updates. Every continuation of
//! B is then also possible from A.

/// A bit set of pending operations. Each pending operation has a *slot*, which is the index of its bit.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct SlotSet(Box<[u64]>);

impl SlotSet {
    /// Creates an empty set with room for this many slots.
    pub(super) fn empty(slots: usize) -> SlotSet {
        SlotSet(vec![0; slots.div_ceil(64)].into())
    }

    pub(super) fn contains(&self, slot: usize) -> bool {
        self.0[slot / 64] >> (slot % 64) & 1 == 1
    }

    pub(super) fn insert(&mut self, slot: usize) {
        self.0[slot / 64] |= 1 << (slot % 64);
    }

    pub(super) fn remove(&mut self, slot: usize) {
        self.0[slot / 64] &= !(1 << (slot % 64));
    }

    fn is_superset(&self, other: &SlotSet) -> bool {
        self.0.iter().zip(&*other.0).all(|(ours, theirs)| ours & theirs == *theirs)
    }
}

/// The choices by which two search paths to the same register state can differ.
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
    /// Returns whether this path has placed all reads that `other` has placed, and used only updates that `other` has used too.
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
