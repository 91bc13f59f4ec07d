//! An index of a set's values by fingerprint, for comparing two sets (anti-entropy).
//!
//! A comparison needs the sum of the fingerprints in each bucket, then the values in the few buckets that
//! differ. The index finds both without comparing all values. Callers choose the number of buckets,
//! `modulus`; a value is in bucket `fingerprint % modulus`.

use super::Value;
use super::set::{FINGERPRINTS, fingerprint};

/// A hash table with separate chaining, from fingerprints to positions in the set.
/// The low bits of a fingerprint select the chain.
#[derive(Clone, Debug, Default)]
pub(super) struct Index {
    /// Fingerprint of each value, by the value's position in the set.
    hashes: Vec<u64>,
    /// For each chain, the position of its last value.
    heads: Vec<u32>,
    /// For each position, the previous position in its chain.
    prev: Vec<u32>,
    /// For each group of chains, the sum of its fingerprints.
    /// It may wrap: it is used modulo [`FINGERPRINTS`], which divides 2^64.
    sums: Vec<u64>,
    /// Buffer for the result of [`bucket_sums`](Index::bucket_sums).
    bucket_sums: Vec<u64>,
    /// Reused buffer for the positions that the last search found.
    matches: PositionSet,
}

/// Maximum number of buckets for a scan that uses a table with a flag for each bucket.
const MAX_SCAN_BUCKETS: usize = 1_024;

/// Marks the end of a chain.
const END: u32 = u32::MAX;

/// Maximum number of chains.
/// Below this limit there are more chains than values, so most chains have at most one value.
const MAX_CHAINS: usize = 8_192;

/// Number of chains that share one entry of `sums`. Peers use one bucket per eight values and at most 1,024
/// buckets. So there are at least as many groups as buckets, and a bucket's sum can be added up from whole
/// groups.
const CHAINS_PER_GROUP: usize = 8;

impl Index {
    pub(super) fn len(&self) -> usize {
        self.hashes.len()
    }

    /// Indexes the values that were added since the last call, and rebuilds with more chains if the chains
    /// have become long.
    pub(super) fn catch_up<'a>(&mut self, new_values: impl Iterator<Item = &'a [Value]>) {
        for values in new_values {
            self.hashes.extend(values.iter().map(fingerprint));
        }

        if self.hashes.len() >= self.heads.len() && self.heads.len() < MAX_CHAINS {
            let chains = (2 * self.hashes.len()).next_power_of_two().min(MAX_CHAINS);
            self.heads = vec![END; chains];
            self.sums = vec![0; chains.div_ceil(CHAINS_PER_GROUP)];
            self.prev.clear();
        }

        // Each new position becomes the head of its chain, and the old head becomes its entry in `prev`.
        // Its fingerprint is added to the sum of its group of chains. After a rebuild, all positions are new.
        let start = self.prev.len();
        let Index { heads, sums, .. } = self;
        self.prev.extend((start as u32..).zip(&self.hashes[start..]).map(|(pos, hash)| {
            let chain = *hash as usize & (heads.len() - 1);
            let group = *hash as usize & (sums.len() - 1);
            sums[group] = sums[group].wrapping_add(*hash);
            std::mem::replace(&mut heads[chain], pos)
        }));
    }

    pub(super) fn fingerprint_at(&self, pos: u32) -> u64 {
        self.hashes[pos as usize]
    }

    /// Returns whether each of `modulus` buckets consists of whole chains, so that a bucket can be read
    /// without scanning all values.
    fn has_aligned_buckets(&self, modulus: u64) -> bool {
        modulus.is_power_of_two() && modulus <= self.heads.len() as u64
    }

    /// Returns the sum of the fingerprints in each of `modulus` buckets.
    pub(super) fn bucket_sums(&mut self, modulus: u64) -> &[u64] {
        let Index { hashes, sums: group_sums, bucket_sums, .. } = self;
        // Unless each bucket consists of whole groups of chains, the sums of the groups are of no use.
        if !modulus.is_power_of_two() || modulus > group_sums.len() as u64 {
            *bucket_sums = sum_by_bucket(hashes, modulus);
            return bucket_sums;
        }

        // Group `g` belongs to bucket `g % modulus`, so add up the groups in rows of `modulus`.
        let (first_groups, later_groups) = group_sums.split_at(modulus as usize);
        bucket_sums.clear();
        bucket_sums.extend_from_slice(first_groups);
        for groups in later_groups.chunks_exact(modulus as usize) {
            for (sum, term) in bucket_sums.iter_mut().zip(groups) {
                *sum = sum.wrapping_add(*term);
            }
        }

        for sum in bucket_sums.iter_mut() {
            *sum %= FINGERPRINTS;
        }
        bucket_sums
    }

    /// Returns the fingerprints of all values in the given buckets, in the order of their positions.
    pub(super) fn fingerprints_in(&mut self, modulus: u64, buckets: &[u64]) -> Vec<u64> {
        self.find_buckets(modulus, buckets);
        self.matches.map(|pos| self.hashes[pos as usize])
    }

    /// Returns the positions of all values in the given buckets, in ascending order.
    pub(super) fn positions_in(&mut self, modulus: u64, buckets: &[u64]) -> Vec<u32> {
        self.find_buckets(modulus, buckets);
        self.matches.map(|pos| pos)
    }

    /// Returns the values that have these fingerprints, in the order of their positions and without
    /// duplicates.
    pub(super) fn find_by_fingerprints<T>(&mut self, hashes: &[u64], value_at: impl Fn(u32) -> T) -> Vec<T> {
        if hashes.is_empty() {
            return Vec::new();
        }

        self.matches.clear(self.hashes.len());
        for hash in hashes {
            // `END` is out of bounds, which ends the chain.
            let mut pos = self.heads[*hash as usize & (self.heads.len() - 1)];
            while let Some(previous) = self.prev.get(pos as usize) {
                if self.hashes[pos as usize] == *hash {
                    self.matches.insert(pos);
                }
                pos = *previous;
            }
        }
        self.matches.map(value_at)
    }

    /// Compares the given buckets with a peer's fingerprints, `remote`. Returns the values that the peer
    /// lacks, in the order of their positions, and the fingerprints that only the peer has.
    ///
    /// If two values have the same fingerprint, one of them may be returned although the peer has it.
    pub(super) fn diff_buckets<T>(
        &mut self,
        modulus: u64,
        buckets: &[u64],
        remote: &[u64],
        value_at: impl Fn(u32) -> T,
    ) -> (Vec<T>, Vec<u64>) {
        // Put all positions in the buckets into `matches`, and then remove those that the peer has.
        self.find_buckets(modulus, buckets);
        let mut remote_only = Vec::new();
        for hash in remote {
            match find_position(&self.hashes, &self.heads, &self.prev, *hash) {
                Some(pos) => self.matches.remove(pos),
                None => remote_only.push(*hash),
            }
        }
        (self.matches.map(value_at), remote_only)
    }

    /// Stores the positions of all values in the given buckets in `matches`.
    /// Either scans all fingerprints or walks the buckets' chains, whichever is cheaper.
    fn find_buckets(&mut self, modulus: u64, buckets: &[u64]) {
        /// Cost of visiting a chain, relative to scanning one fingerprint.
        /// It is high because of branch mispredictions.
        const COST_PER_CHAIN: usize = 16;
        /// Cost of visiting one value in a chain, in the same unit.
        const COST_PER_CHAIN_ENTRY: usize = 4;

        let len = self.hashes.len();
        let chains_to_walk = self.heads.len() * buckets.len() / modulus as usize;
        let expected_matches = len * buckets.len() / modulus as usize;
        let walk_cost = COST_PER_CHAIN * chains_to_walk + COST_PER_CHAIN_ENTRY * expected_matches;

        self.matches.clear(len);
        if !self.has_aligned_buckets(modulus) {
            self.scan_with_search(modulus, buckets);
        } else if modulus as usize <= MAX_SCAN_BUCKETS && len <= walk_cost {
            self.scan_with_flags(modulus, buckets);
            // That scan does not count its matches. An estimate is enough, because the count only
            // preallocates.
            self.matches.count = expected_matches;
        } else {
            self.walk_chains(modulus, buckets);
        }
    }

    /// Finds the values in the buckets by testing each fingerprint without a branch, 64 at a time.
    /// `modulus` is a power of two, and at most [`MAX_SCAN_BUCKETS`].
    fn scan_with_flags(&mut self, modulus: u64, buckets: &[u64]) {
        let mut wanted = [0_u8; MAX_SCAN_BUCKETS];
        for bucket in buckets.iter().filter(|bucket| **bucket < modulus) {
            wanted[*bucket as usize] = 1;
        }

        for (word, hashes) in self.matches.bits.iter_mut().zip(self.hashes.chunks(64)) {
            *word = pack_bits(hashes, |hash| {
                let bucket = (hash & (modulus - 1)) as usize;
                // The remainder changes nothing, but saves the bounds check.
                u64::from(wanted[bucket % MAX_SCAN_BUCKETS])
            });
        }
    }

    /// Finds the values in the buckets by following their chains. The buckets must be aligned.
    fn walk_chains(&mut self, modulus: u64, buckets: &[u64]) {
        let Index { heads, prev, matches, .. } = self;
        for bucket in buckets.iter().filter(|bucket| **bucket < modulus) {
            // The bucket consists of the chains `bucket`, `bucket + modulus`, and so on.
            let mut chain = *bucket as usize;
            while let Some(last) = heads.get(chain) {
                // `END` is out of bounds, which ends the chain.
                let mut pos = *last;
                while let Some(previous) = prev.get(pos as usize) {
                    matches.insert(pos);
                    pos = *previous;
                }
                chain += modulus as usize;
            }
        }
    }

    /// Finds the values in the buckets by a binary search for each fingerprint. Works for any `modulus`.
    fn scan_with_search(&mut self, modulus: u64, buckets: &[u64]) {
        let mut wanted = buckets.to_vec();
        wanted.sort_unstable();
        for (pos, hash) in (0..).zip(&self.hashes) {
            if wanted.binary_search(&(hash % modulus)).is_ok() {
                self.matches.insert(pos);
            }
        }
    }
}

/// Returns the position of the latest value with this fingerprint.
#[inline]
fn find_position(hashes: &[u64], heads: &[u32], prev: &[u32], hash: u64) -> Option<u32> {
    let mut pos = heads[hash as usize & (heads.len() - 1)];
    while *hashes.get(pos as usize)? != hash {
        pos = prev[pos as usize];
    }
    Some(pos)
}

/// Returns a bit mask whose bit `i` is `bit(words[i])`. Takes at most 64 words, and `bit` must return 0 or 1.
#[inline]
fn pack_bits(words: &[u64], bit: impl Fn(u64) -> u64) -> u64 {
    // Chunks of 8 make the shifts constant and avoid a data dependency between consecutive words.
    let (groups, tail) = words.as_chunks::<8>();
    let mut bits = 0;
    for (group_index, group) in groups.iter().enumerate() {
        let mut byte = 0;
        for (i, word) in group.iter().enumerate() {
            byte |= bit(*word) << i;
        }
        bits |= byte << (8 * group_index);
    }

    for (i, word) in tail.iter().enumerate() {
        bits |= bit(*word) << (8 * groups.len() + i);
    }
    bits
}

/// A bit set of positions. It lists the positions in ascending order without sorting.
#[derive(Clone, Debug, Default)]
struct PositionSet {
    bits: Vec<u64>,
    /// Approximate number of positions, used to preallocate the result of `map`.
    count: usize,
}

impl PositionSet {
    /// Removes all positions, and makes room for positions below `capacity`.
    fn clear(&mut self, capacity: usize) {
        self.bits.clear();
        self.bits.resize(capacity.div_ceil(64), 0);
        self.count = 0;
    }

    #[inline]
    fn insert(&mut self, pos: u32) {
        self.bits[pos as usize / 64] |= 1 << (pos % 64);
        self.count += 1;
    }

    #[inline]
    fn remove(&mut self, pos: u32) {
        self.bits[pos as usize / 64] &= !(1 << (pos % 64));
        self.count = self.count.saturating_sub(1);
    }

    /// Calls `f` with each position, in ascending order, and returns the results.
    fn map<T>(&self, f: impl Fn(u32) -> T) -> Vec<T> {
        let mut mapped = Vec::with_capacity(self.count.min(64 * self.bits.len()));
        for (start, word) in (0..).step_by(64).zip(&self.bits) {
            let mut remaining_bits = *word;
            while remaining_bits != 0 {
                mapped.push(f(start + remaining_bits.trailing_zeros()));
                // Clear the lowest bit that is set.
                remaining_bits &= remaining_bits - 1;
            }
        }
        mapped
    }
}

/// Returns the sum of the fingerprints in each of `modulus` buckets, by scanning all fingerprints.
pub(super) fn sum_by_bucket(hashes: &[u64], modulus: u64) -> Vec<u64> {
    let mut sums = vec![0; modulus as usize];
    for hash in hashes {
        let sum = &mut sums[(hash % modulus) as usize];
        *sum = (*sum + hash) % FINGERPRINTS;
    }
    sums
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 60, failure_persistence: None, ..ProptestConfig::default() })]

        /// The index gives the same answers as a scan of all values, for any growth of the set and any
        /// request of a peer.
        #[test]
        fn the_index_agrees_with_a_full_scan(
            steps in prop::collection::vec(0_i64..300, 1..6),
            modulus in prop_oneof![Just(1_u64), Just(8), Just(64), Just(4_096), 1_u64..70],
            mut buckets in prop::collection::vec(0_u64..70, 0..9),
        ) {
            let mut index = Index::default();
            let mut values = Vec::<Value>::new();
            for step in steps {
                let len = values.len() as i64;
                values.extend((len..len + step).map(Value::from));
                index.catch_up([&values[len as usize..]].into_iter());
            }
            let hashes: Vec<u64> = values.iter().map(fingerprint).collect();
            prop_assert_eq!(index.bucket_sums(modulus), &*sum_by_bucket(&hashes, modulus));
            buckets.extend([u64::MAX]);
            let entries = || (0_u32..).zip(&hashes);
            let in_buckets: Vec<u32> =
                entries().filter(|(_, hash)| buckets.contains(&(*hash % modulus))).map(|(pos, _)| pos).collect();
            prop_assert_eq!(index.positions_in(modulus, &buckets), in_buckets.clone());
            let expected: Vec<_> = in_buckets.iter().map(|pos| hashes[*pos as usize]).collect();
            prop_assert_eq!(index.fingerprints_in(modulus, &buckets), expected);
            let mut sample: Vec<u64> = hashes.iter().copied().step_by(7).collect();
            sample.extend([sample.first().copied().unwrap_or(3), 3]);
            let in_sample: Vec<u32> =
                entries().filter(|(_, hash)| sample.contains(hash)).map(|(pos, _)| pos).collect();
            prop_assert_eq!(index.find_by_fingerprints(&sample, |pos| pos), in_sample.clone());
            let (local_only, missing) = index.diff_buckets(modulus, &buckets, &sample, |pos| pos);
            prop_assert_eq!(local_only, in_buckets.into_iter().filter(|pos| !in_sample.contains(pos)).collect::<Vec<_>>());
            prop_assert!(missing.iter().all(|hash| !hashes.contains(hash)) && missing.contains(&3));
        }
    }
}
