//! How many values of each stream a node has. Streams are identified by their indices ([`StreamId`]).
//!
//! A node stores several vectors for each peer, and most of them are equal to its own.
//! So vectors are copy-on-write.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::stream::StreamId;

/// For each stream, how many of its values a node has, counted from the start.
/// Indexed by [`StreamId`]; a missing entry means zero.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct VersionVector(Arc<[u32]>);

/// Sentinel for a reported length that overflows 32 bits.
/// No disk holds that many values, so such a report is wrong.
const IMPOSSIBLE_LENGTH: u32 = u32::MAX;

impl VersionVector {
    #[inline]
    fn len_at(&self, index: usize) -> u32 {
        self.0.get(index).copied().unwrap_or(0)
    }

    /// Returns the number of values of this stream.
    #[inline]
    pub(super) fn len_of(&self, id: StreamId) -> u64 {
        u64::from(self.len_at(id.index()))
    }

    /// Returns the stream lengths for modification, padded with zeros to at least `min_entries`.
    /// Copies them if they are shared.
    fn lengths_mut(&mut self, min_entries: usize) -> &mut [u32] {
        if min_entries > self.0.len() {
            // Streams are added one at a time.
            // Some spare entries avoid a copy of the list for each new stream.
            let padding = (min_entries + min_entries / 8).next_multiple_of(8) - self.0.len();
            self.0 = self.0.iter().copied().chain(std::iter::repeat_n(0, padding)).collect();
        }
        Arc::make_mut(&mut self.0)
    }

    /// Raises the number of values of this stream to at least `length`.
    pub(super) fn raise(&mut self, id: StreamId, length: u64) {
        if length > self.len_of(id) {
            self.lengths_mut(id.index() + 1)[id.index()] = u32::try_from(length).unwrap_or(IMPOSSIBLE_LENGTH);
        }
    }

    /// Lowers the number of values of this stream to at most `length`.
    pub(super) fn lower(&mut self, id: StreamId, length: u64) {
        if length < self.len_of(id) {
            self.lengths_mut(0)[id.index()] = length as u32;
        }
    }

    /// Sets this vector to the element-wise maximum of itself and `other`.
    pub(super) fn join(&mut self, other: &VersionVector) {
        // If `other` is already the maximum, share its storage instead of copying it.
        if other.covers(self) {
            self.0 = Arc::clone(&other.0);
        } else if !self.covers(other) {
            let lengths = self.lengths_mut(other.0.len());
            for (ours, other) in lengths.iter_mut().zip(&*other.0) {
                *ours = (*ours).max(*other);
            }
        }
    }

    /// Whether this vector has at least as many values of each stream as `other`.
    pub(super) fn covers(&self, other: &VersionVector) -> bool {
        if Arc::ptr_eq(&self.0, &other.0) {
            return true;
        }

        // Entries that this vector lacks count as 0, so `other` must have only zeros there.
        let beyond_ours = other.0.get(self.0.len()..).unwrap_or_default();
        self.0.iter().zip(&*other.0).all(|(ours, other)| ours >= other)
            && beyond_ours.iter().all(|length| *length == 0)
    }

    /// Returns (stream, length) for each stream that is longer in this vector than in all `others`.
    pub(super) fn ahead_of<'a, const N: usize>(
        &'a self,
        others: [&'a VersionVector; N],
    ) -> impl Iterator<Item = (StreamId, u64)> + 'a {
        // A vector is never ahead of one that shares its storage.
        let shares_storage = others.iter().any(|other| Arc::ptr_eq(&self.0, &other.0));
        let lengths = if shares_storage { &[] } else { &*self.0 };
        lengths
            .iter()
            .enumerate()
            .filter(move |&(index, &length)| others.iter().all(|other| length > other.len_at(index)))
            .map(|(index, length)| (StreamId::from(index), u64::from(*length)))
    }

    /// Returns whether some stream is longer in both `self` and `other` than in `base`.
    pub(super) fn both_exceed(&self, other: &VersionVector, base: &VersionVector) -> bool {
        // A shortcut: a vector that shares its storage with `base` is equal to it.
        if Arc::ptr_eq(&self.0, &base.0) {
            return false;
        }

        let common_lengths = self.0.iter().zip(&*other.0).map(|(ours, other)| *ours.min(other));
        common_lengths.enumerate().any(|(index, common)| common > base.len_at(index))
    }

    /// Returns the total number of values of all streams, or `u64::MAX` if a peer reported an impossible
    /// number.
    pub(super) fn sum(&self) -> u64 {
        let mut sum = 0;
        for length in self.0.iter() {
            if *length == IMPOSSIBLE_LENGTH {
                return u64::MAX;
            }
            sum += u64::from(*length);
        }
        sum
    }

    pub(super) fn clear(&mut self) {
        *self = VersionVector::default();
    }
}

/// Ignores trailing zeros.
impl PartialEq for VersionVector {
    fn eq(&self, other: &VersionVector) -> bool {
        self.covers(other) && other.covers(self)
    }
}

impl Eq for VersionVector {}

#[cfg(test)]
mod tests {
    use super::*;

    fn vector(lengths: &[u64]) -> VersionVector {
        let mut vector = VersionVector::default();
        for (id, length) in (0..).map(StreamId::from).zip(lengths) {
            vector.raise(id, *length);
        }
        vector
    }

    #[test]
    fn vectors_are_compared_and_joined_by_stream() {
        let id = StreamId::from;
        let mut a = VersionVector::default();
        for (index, length) in [(3, 4), (1, 2), (3, 1), (9, 0)] {
            a.raise(id(index), length);
        }

        assert_eq!(a, vector(&[0, 2, 0, 4]));
        let mut b = VersionVector::default();
        b.raise(id(1), 5);
        assert!(!a.covers(&b) && !b.covers(&a) && a.covers(&VersionVector::default()));
        assert!(a.both_exceed(&b, &VersionVector::default()) && !a.both_exceed(&b, &a));
        assert!(
            a.ahead_of([&b]).eq([(id(3), 4)]) && b.ahead_of([&a, &VersionVector::default()]).eq([(id(1), 5)])
        );

        assert_eq!(b.ahead_of([&a, &b]).next(), None);
        b.join(&a);
        assert!(b.covers(&a) && (b.sum(), b.len_of(id(9))) == (9, 0));
        b.lower(id(1), 1);
        b.lower(id(9), 1);
        assert_eq!(b, vector(&[0, 1, 0, 4]));
        b.raise(id(9), u64::MAX);
        assert_eq!(b.sum(), u64::MAX);
    }

    #[test]
    fn copies_share_their_numbers_until_one_changes() {
        let ours = vector(&[1, 2, 3]);
        let mut sent = vector(&[1, 1]);
        sent.join(&ours);
        assert!(Arc::ptr_eq(&sent.0, &ours.0));
        sent.raise(StreamId::from(0), 1);
        assert!(Arc::ptr_eq(&sent.0, &ours.0), "an unchanged number leaves the memory shared");
        sent.raise(StreamId::from(0), 2);
        assert_eq!((ours, sent), (vector(&[1, 2, 3]), vector(&[2, 2, 3])));
    }
}
