//! A set of small indices, with one bit for each.

/// A bit set that grows on demand. Two sets are equal only if they have also grown to the same size.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct BitSet(Vec<u64>);

impl BitSet {
    /// Creates an empty set with room for the indices below `capacity`.
    pub fn with_capacity(capacity: usize) -> BitSet {
        BitSet(vec![0; capacity.div_ceil(64)])
    }

    /// Returns whether the index is in the set.
    #[inline]
    pub fn contains(&self, index: usize) -> bool {
        self.0.get(index / 64).is_some_and(|word| word & (1 << (index % 64)) != 0)
    }

    /// Adds an index. Returns whether it was not in the set.
    #[inline]
    pub fn insert(&mut self, index: usize) -> bool {
        let is_new = !self.contains(index);
        if index / 64 >= self.0.len() {
            self.0.resize(index / 64 + 1, 0);
        }
        self.0[index / 64] |= 1 << (index % 64);
        is_new
    }

    /// Removes an index. Returns whether it was in the set.
    #[inline]
    pub fn remove(&mut self, index: usize) -> bool {
        let was_present = self.contains(index);
        if was_present {
            self.0[index / 64] &= !(1 << (index % 64));
        }
        was_present
    }

    /// Returns whether this set contains all indices of `other`.
    #[inline]
    pub fn is_superset(&self, other: &BitSet) -> bool {
        let (shared, beyond) = other.0.split_at(self.0.len().min(other.0.len()));
        self.0.iter().zip(shared).all(|(ours, theirs)| ours & theirs == *theirs)
            && beyond.iter().all(|word| *word == 0)
    }
}
