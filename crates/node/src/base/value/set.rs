//! A set of values in order of arrival, with their fingerprints.

use std::hash::{Hash, Hasher};

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Value;
use super::index::{self, Index};
use super::list::{BlockIter, Blocks, ValueList};
use crate::base::hash::{hash_of, mix};

/// An insertion-ordered set with constant-time lookup, 16 bytes inline. A set of one value does not allocate,
/// which saves memory in very large clusters, where nodes often hold a single value.
///
/// Two sets with the same values are equal, whatever their order. So replicas can be compared by their sets.
#[derive(Clone, Default)]
pub struct ValueSet(SetRepr);

#[derive(Clone, Debug, Default)]
enum SetRepr {
    #[default]
    Empty,
    One(Value),
    Many(Box<IndexedValues>),
}

#[derive(Clone, Debug, Default)]
struct IndexedValues {
    values: Blocks,
    /// Lookup table for small integers: `small_ints[n]` is the position of `n` in `values` plus 1, or 0 if
    /// `n` is absent. Most workloads number their values, and this table is several times as fast as the hash
    /// table.
    small_ints: Vec<u32>,
    /// Positions in `values` of all values that `small_ints` does not cover. To save memory in very large
    /// clusters, hashes are not stored: an entry takes four bytes and a control byte.
    positions: HashTable<u32>,
    /// Index by fingerprint. Built and updated lazily by `update_index`, so it may lack the newest values.
    index: Option<Box<Index>>,
}

impl IndexedValues {
    /// Inserts the value if it is absent. Returns its position, and whether it is new.
    #[inline]
    fn insert_full(&mut self, value: &Value) -> (u32, bool) {
        let Some(integer) = value.as_index().filter(|integer| *integer < self.small_ints.len()) else {
            return self.insert_slow(value);
        };

        // An entry is the integer's position plus 1, or 0 if the integer is absent.
        match self.small_ints[integer].checked_sub(1) {
            Some(pos) => (pos, false),
            None => {
                let pos = self.next_position();
                self.small_ints[integer] = pos + 1;
                self.values.push(value.clone());
                (pos, true)
            }
        }
    }

    fn next_position(&self) -> u32 {
        u32::try_from(self.values.len()).expect("a set holds fewer than 2^32 values")
    }

    /// Inserts a value that `small_ints` does not cover.
    /// Grows `small_ints` if that table stays dense, and otherwise uses the hash table.
    /// Returns the position of the value, and whether it is new.
    #[inline(never)]
    fn insert_slow(&mut self, value: &Value) -> (u32, bool) {
        const MAX_SLOTS_PER_VALUE: usize = 4;
        const MIN_SLOTS: usize = 8;
        let max_slots = MAX_SLOTS_PER_VALUE * self.values.len() + MIN_SLOTS;
        if let Some(integer) = value.as_index().filter(|integer| *integer < max_slots) {
            self.grow_small_ints((integer + 1).next_power_of_two().max(MIN_SLOTS));
            return self.insert_full(value);
        }

        let pos = self.next_position();
        let IndexedValues { values, positions, .. } = self;
        let entry = positions.entry(
            hash_of(value),
            |pos| values.get(*pos as usize) == value,
            |pos| hash_of(values.get(*pos as usize)),
        );
        match entry {
            Entry::Occupied(entry) => return (*entry.get(), false),
            Entry::Vacant(vacant) => vacant.insert(pos),
        };

        values.push(value.clone());
        (pos, true)
    }

    /// Grows `small_ints`, and enters the integers that it now covers, each as its position plus 1.
    /// Their hash table entries remain, but are no longer used.
    fn grow_small_ints(&mut self, new_len: usize) {
        let old_len = self.small_ints.len();
        self.small_ints.resize(new_len, 0);

        for (pos, member) in (0..).zip(self.values.iter_from(0)) {
            if let Some(integer) = member.as_index()
                && (old_len..new_len).contains(&integer)
            {
                self.small_ints[integer] = pos + 1;
            }
        }
    }

    /// Adds the newest values to the index of fingerprints, and returns the index and the values.
    fn update_index(&mut self) -> (&mut Index, &Blocks) {
        let index = self.index.get_or_insert_default();
        index.catch_up(self.values.slices_from(index.len()));
        (index, &self.values)
    }

    fn contains(&self, value: &Value) -> bool {
        if let Some(pos) = value.as_index().and_then(|integer| self.small_ints.get(integer)) {
            return *pos > 0;
        }
        self.positions.find(hash_of(value), |pos| self.values.get(*pos as usize) == value).is_some()
    }
}

/// Returns the fingerprint of a value.
/// It is below 2^53, so that JSON readers that use floats do not round it.
pub fn fingerprint(value: &Value) -> u64 {
    mix(hash_of(value)) % FINGERPRINTS
}

/// All fingerprints are less than this number.
pub const FINGERPRINTS: u64 = 1 << 53;

impl ValueSet {
    /// Adds the value. Returns `false` if it was already in the set.
    #[inline]
    pub fn insert(&mut self, value: Value) -> bool {
        let (_, is_new) = self.insert_cloned(&value);
        is_new
    }

    /// Adds a copy of the value if it is not in the set. Returns its position, and whether it is new.
    #[inline]
    pub fn insert_cloned(&mut self, value: &Value) -> (u32, bool) {
        match &mut self.0 {
            SetRepr::Empty => {
                self.0 = SetRepr::One(value.clone());
                (0, true)
            }
            SetRepr::One(only) if only == value => (0, false),
            SetRepr::One(_) => self.insert_second(value),
            SetRepr::Many(set) => set.insert_full(value),
        }
    }

    /// Converts a set of one value to `Many`, and inserts `value`, which must be new.
    #[cold]
    fn insert_second(&mut self, value: &Value) -> (u32, bool) {
        let mut set = IndexedValues::default();
        for value in self.iter().chain([value]) {
            _ = set.insert_full(value);
        }
        self.0 = SetRepr::Many(Box::new(set));
        (1, true)
    }

    /// Returns the value at this position in the order of arrival.
    pub fn nth(&self, pos: u32) -> Option<&Value> {
        match &self.0 {
            SetRepr::One(only) if pos == 0 => Some(only),
            SetRepr::Many(set) if (pos as usize) < set.values.len() => Some(set.values.get(pos as usize)),
            SetRepr::Empty | SetRepr::One(_) | SetRepr::Many(_) => None,
        }
    }

    /// Returns whether the value is in the set.
    #[inline]
    pub fn contains(&self, value: &Value) -> bool {
        match &self.0 {
            SetRepr::Empty => false,
            SetRepr::One(only) => only == value,
            SetRepr::Many(set) => set.contains(value),
        }
    }

    /// Returns the values in order of arrival.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = &Value> {
        match &self.0 {
            SetRepr::Empty => BlockIter::from_slice(&[]),
            SetRepr::One(only) => BlockIter::from_slice(std::slice::from_ref(only)),
            SetRepr::Many(set) => set.values.iter_from(0),
        }
    }

    /// Groups the values into buckets by `fingerprint % modulus`.
    /// Returns each bucket's sum of fingerprints, modulo [`FINGERPRINTS`].
    ///
    /// # Panics
    /// If `modulus` is 0.
    pub fn bucket_sums(&mut self, modulus: u64) -> Vec<u64> {
        self.with_sums(modulus, <[u64]>::to_vec)
    }

    /// Calls `f` with the [`bucket_sums`](ValueSet::bucket_sums), and returns its result.
    /// This saves copying the sums.
    pub fn with_sums<T>(&mut self, modulus: u64, f: impl FnOnce(&[u64]) -> T) -> T {
        match &mut self.0 {
            SetRepr::Empty => f(&vec![0; modulus as usize]),
            SetRepr::One(only) => f(&index::sum_by_bucket(&[fingerprint(only)], modulus)),
            SetRepr::Many(set) => f(set.update_index().0.bucket_sums(modulus)),
        }
    }

    /// Returns the values whose `fingerprint % modulus` is in `buckets`, with their fingerprints, in order of
    /// arrival.
    ///
    /// # Panics
    /// If `modulus` is 0.
    pub fn values_in_buckets(&mut self, modulus: u64, buckets: &[u64]) -> Vec<(u64, &Value)> {
        match &mut self.0 {
            SetRepr::Empty => Vec::new(),
            SetRepr::One(only) => {
                let hash = fingerprint(only);
                if buckets.contains(&(hash % modulus)) { vec![(hash, only)] } else { Vec::new() }
            }
            SetRepr::Many(set) => {
                let (index, values) = set.update_index();
                let positions = index.positions_in(modulus, buckets);
                positions
                    .into_iter()
                    .map(|pos| (index.fingerprint_at(pos), values.get(pos as usize)))
                    .collect()
            }
        }
    }

    /// Returns the fingerprints for which `fingerprint % modulus` is in `buckets`, in order of arrival.
    pub fn fingerprints_in(&mut self, modulus: u64, buckets: &[u64]) -> Vec<u64> {
        match &mut self.0 {
            SetRepr::Many(set) => set.update_index().0.fingerprints_in(modulus, buckets),
            _ => self.values_in_buckets(modulus, buckets).into_iter().map(|(hash, _)| hash).collect(),
        }
    }

    /// Compares the values whose `fingerprint % modulus` is in `buckets` with `remote`, a peer's fingerprints
    /// in the same buckets. Returns the values that the peer lacks, in order of arrival, and the fingerprints
    /// that only the peer has.
    ///
    /// # Panics
    /// If `modulus` is 0.
    pub fn diff_buckets(&mut self, modulus: u64, buckets: &[u64], remote: &[u64]) -> (Vec<Value>, Vec<u64>) {
        if let SetRepr::Many(set) = &mut self.0 {
            let (index, values) = set.update_index();
            return index.diff_buckets(modulus, buckets, remote, |pos| values.get(pos as usize).clone());
        }

        // The set has at most one value.
        let mut local_only = Vec::new();
        let mut remote_only = remote.to_vec();
        for (hash, value) in self.values_in_buckets(modulus, buckets) {
            if remote.contains(&hash) {
                remote_only.retain(|other| *other != hash);
            } else {
                local_only.push(value.clone());
            }
        }
        (local_only, remote_only)
    }

    /// Returns the values with these fingerprints, in order of arrival.
    pub fn values_with_fingerprints(&mut self, hashes: &[u64]) -> Vec<Value> {
        match &mut self.0 {
            SetRepr::One(only) if hashes.contains(&fingerprint(only)) => vec![only.clone()],
            SetRepr::Empty | SetRepr::One(_) => Vec::new(),
            SetRepr::Many(set) => {
                let (index, values) = set.update_index();
                index.find_by_fingerprints(hashes, |pos| values.get(pos as usize).clone())
            }
        }
    }

    /// Returns a copy of the values in order of arrival. It shares all full blocks with the set.
    pub fn list(&self) -> ValueList {
        match &self.0 {
            SetRepr::Empty => ValueList::default(),
            SetRepr::One(only) => std::iter::once(only.clone()).collect(),
            SetRepr::Many(set) => set.values.to_list(),
        }
    }

    /// Returns the number of values.
    #[inline]
    pub fn len(&self) -> usize {
        match &self.0 {
            SetRepr::Empty => 0,
            SetRepr::One(_) => 1,
            SetRepr::Many(set) => set.values.len(),
        }
    }

    /// Returns whether the set is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl FromIterator<Value> for ValueSet {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> ValueSet {
        let mut set = ValueSet::default();
        for value in values {
            _ = set.insert(value);
        }
        set
    }
}

impl Serialize for ValueSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for ValueSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ValueSet, D::Error> {
        Vec::<Value>::deserialize(deserializer).map(|values| values.into_iter().collect())
    }
}

impl PartialEq for ValueSet {
    fn eq(&self, other: &ValueSet) -> bool {
        self.len() == other.len() && self.iter().all(|value| other.contains(value))
    }
}

impl std::fmt::Debug for ValueSet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

impl Eq for ValueSet {}

impl Hash for ValueSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        // A sum does not depend on the order.
        state.write_u64(self.iter().map(hash_of).fold(0, u64::wrapping_add));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_insertion_changes_neither_equality_nor_the_hash() {
        let to_set = |values: [i64; 3]| values.into_iter().map(Value::from).collect::<ValueSet>();
        let [set, reversed, other] = [[1, 2, 3], [3, 2, 1], [1, 2, 4]].map(to_set);

        assert_eq!(set, reversed);
        assert_eq!(hash_of(&set), hash_of(&reversed));
        assert_ne!(set, other);
        assert_eq!(format!("{reversed:?}"), "{3, 2, 1}");
    }
}
