//! Lists of values that are cheap to copy, because the copies share all blocks of 64 values except the last,
//! incomplete block.
//!
//! The answer to a read is a copy of the node's list of values.
//! The history of a run holds thousands of such copies, each as long as the node's set was at that time.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::slice;
use std::sync::{Arc, OnceLock};

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Value;
use crate::base::hash::{WordHasher, absorb};

const BLOCK_LEN: usize = 64;

/// An immutable list of values. It compares, prints and serializes like a plain list.
#[derive(Clone, Default)]
pub struct ValueList(Arc<Blocks>);

/// An append-only list of values, stored in blocks of [`BLOCK_LEN`].
/// A copy shares all full blocks with the original.
#[derive(Clone, Debug, Default)]
pub(super) struct Blocks {
    len: usize,
    /// `None` as long as no block is full.
    full: Option<Arc<FullBlocks>>,
    /// The values after the last full block, fewer than [`BLOCK_LEN`].
    tail: Vec<Value>,
}

#[derive(Clone, Debug, Default)]
struct FullBlocks {
    blocks: Vec<Arc<[Value]>>,
    /// The hasher's state after all `blocks`, computed on first use.
    /// Without this cache, the digest would rehash them for every read.
    hash_state: OnceLock<WordHasher>,
    /// `(n, hash state after the first n blocks)`, from which hashing resumes when blocks have been added.
    checkpoint: (usize, WordHasher),
}

impl FullBlocks {
    /// Appends a block. The cached hash state is then out of date, and becomes the checkpoint.
    fn push(&mut self, block: Arc<[Value]>) {
        if let Some(hash_state) = self.hash_state.take() {
            self.checkpoint = (self.blocks.len(), hash_state);
        }
        self.blocks.push(block);
    }

    /// Returns the hasher's state after all blocks.
    /// Resumes from `checkpoint`, so that earlier blocks are not hashed again.
    fn hash_state(&self) -> &WordHasher {
        self.hash_state.get_or_init(|| {
            let (hashed_blocks, mut hasher) = self.checkpoint.clone();
            for block in &self.blocks[hashed_blocks..] {
                for value in block.iter() {
                    absorb(value, &mut hasher);
                }
            }
            hasher
        })
    }
}

/// An iterator over values in blocks.
/// It can also wrap a plain slice, which nested iterator adapters could not do in one type.
pub(super) struct BlockIter<'a> {
    current: slice::Iter<'a, Value>,
    full: slice::Iter<'a, Arc<[Value]>>,
    tail: &'a [Value],
}

impl<'a> BlockIter<'a> {
    pub(super) fn from_slice(values: &'a [Value]) -> BlockIter<'a> {
        BlockIter { current: values.iter(), full: [].iter(), tail: &[] }
    }
}

impl<'a> Iterator for BlockIter<'a> {
    type Item = &'a Value;

    #[inline]
    fn next(&mut self) -> Option<&'a Value> {
        loop {
            if let Some(value) = self.current.next() {
                return Some(value);
            }
            self.current = match self.full.next() {
                Some(block) => block.iter(),
                None if self.tail.is_empty() => return None,
                None => std::mem::take(&mut self.tail).iter(),
            };
        }
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        let len = self.current.len() + self.full.len() * BLOCK_LEN + self.tail.len();
        (len, Some(len))
    }
}

impl Blocks {
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    fn full_blocks(&self) -> &[Arc<[Value]>] {
        self.full.as_ref().map_or(&[], |full| &full.blocks)
    }

    fn hash_of_full_blocks(&self) -> u64 {
        match &self.full {
            Some(full) => full.hash_state().finish(),
            None => WordHasher::default().finish(),
        }
    }

    #[inline]
    pub(super) fn push(&mut self, value: Value) {
        self.tail.push(value);
        self.len += 1;
        if self.tail.len() == BLOCK_LEN {
            self.seal_block();
        }
    }

    /// Moves the values of `tail` into a new shared block.
    #[inline(never)]
    fn seal_block(&mut self) {
        let block = self.tail.drain(..).collect();
        Arc::make_mut(self.full.get_or_insert_default()).push(block);
    }

    #[inline]
    pub(super) fn get(&self, index: usize) -> &Value {
        let full = self.full_blocks();
        match full.get(index / BLOCK_LEN) {
            Some(block) => &block[index % BLOCK_LEN],
            None => &self.tail[index - full.len() * BLOCK_LEN],
        }
    }

    /// Returns the values from index `start` on.
    pub(super) fn iter_from(&self, start: usize) -> BlockIter<'_> {
        let full = self.full_blocks();
        // If no full block contains `start`, only values of the tail remain.
        let Some([first, later @ ..]) = full.get(start / BLOCK_LEN..) else {
            let start_in_tail = start - full.len() * BLOCK_LEN;
            return BlockIter::from_slice(self.tail.get(start_in_tail..).unwrap_or_default());
        };
        BlockIter { current: first[start % BLOCK_LEN..].iter(), full: later.iter(), tail: &self.tail }
    }

    /// Returns the values from index `start` on as consecutive slices.
    pub(super) fn slices_from(&self, start: usize) -> impl Iterator<Item = &[Value]> {
        // `mem::take` resets the offset to 0, so only the first slice is shortened.
        let mut offset = start % BLOCK_LEN;
        let slices = self.slices().skip(start / BLOCK_LEN);
        slices.map(move |slice| slice.get(std::mem::take(&mut offset)..).unwrap_or_default())
    }

    /// Returns the values as consecutive slices; all but the last are full blocks.
    fn slices(&self) -> impl Iterator<Item = &[Value]> {
        self.full_blocks().iter().map(|block| &**block).chain([&*self.tail])
    }

    pub(super) fn to_list(&self) -> ValueList {
        ValueList(Arc::new(self.clone()))
    }
}

impl ValueList {
    /// Returns the number of values.
    #[inline]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether the list is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the values in order.
    pub fn iter(&self) -> impl Iterator<Item = &Value> {
        self.blocks().flatten()
    }

    /// Returns whether the list contains a value. Takes linear time.
    pub fn contains(&self, value: &Value) -> bool {
        self.iter().any(|other| other == value)
    }

    /// Returns the values as consecutive slices; all but the last are full blocks.
    /// If two lists share a block, both return the same slice in memory.
    pub fn blocks(&self) -> impl Iterator<Item = &[Value]> {
        self.0.slices()
    }
}

impl FromIterator<Value> for ValueList {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> ValueList {
        let mut blocks = Blocks::default();
        for value in values {
            blocks.push(value);
        }
        ValueList(Arc::new(blocks))
    }
}

impl fmt::Debug for ValueList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter_from(0)).finish()
    }
}

impl PartialEq for ValueList {
    fn eq(&self, other: &ValueList) -> bool {
        self.0.iter_from(0).eq(other.0.iter_from(0))
    }
}

impl Eq for ValueList {}

impl Hash for ValueList {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        for block in self.blocks() {
            Value::hash_slice(block, state);
        }
    }
}

/// Writes a JSON array. Serializers that are not human-readable, such as the digest's, get a cached hash in
/// place of the full blocks.
impl Serialize for ValueList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_seq(self.0.iter_from(0));
        }
        (self.len(), self.0.hash_of_full_blocks(), &self.0.tail).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ValueList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ValueList, D::Error> {
        deserializer.deserialize_any(ListOrNull)
    }
}

/// A visitor that reads null as an empty list, as Maelstrom does: Go serializes a nil slice as null.
/// A missing field is still an error.
struct ListOrNull;

impl<'de> Visitor<'de> for ListOrNull {
    type Value = ValueList;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of values")
    }

    fn visit_unit<E>(self) -> Result<ValueList, E> {
        Ok(ValueList::default())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<ValueList, A::Error> {
        let mut blocks = Blocks::default();
        while let Some(value) = list.next_element()? {
            blocks.push(value);
        }
        Ok(ValueList(Arc::new(blocks)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::hash::hash_of;

    #[test]
    fn a_value_is_found_anywhere_in_a_list() {
        let list: ValueList = (0..200).map(Value::from).collect();
        let contains = |value: i64| super::super::mentions(&list, &Value::from(value));
        assert!(contains(0) && contains(64) && contains(199) && !contains(200));
    }

    #[test]
    fn prints_and_serializes_like_a_vec() {
        for length in [0, 1, 63, 64, 65, 200] {
            let plain: Vec<Value> = (0..length).map(Value::from).collect();
            let list: ValueList = plain.iter().cloned().collect();
            assert_eq!(list.len(), plain.len());
            assert!(list.iter().eq(&plain));
            assert_eq!(format!("{list:?}"), format!("{plain:?}"));

            let json = serde_json::to_string(&list).unwrap();
            assert_eq!(json, serde_json::to_string(&plain).unwrap());
            assert_eq!(serde_json::from_str::<ValueList>(&json).unwrap(), list);
        }
    }

    #[test]
    fn lists_hash_alike_if_their_values_are_the_same() {
        let list = |values: &[i64]| values.iter().copied().map(Value::from).collect::<ValueList>();
        let values: Vec<_> = (0..200).collect();
        let mut grown = Blocks::default();
        for length in 0..values.len() {
            assert_eq!(hash_of(&grown.to_list()), hash_of(&list(&values[..length])), "{length} values");
            grown.push(Value::from(values[length]));
        }

        for index in values.clone() {
            let mut others = values.clone();
            others[index as usize] = 1_000;
            assert_ne!(
                hash_of(&list(&others)),
                hash_of(&list(&values)),
                "lists that differ at index {index} have different hashes"
            );
        }

        assert_ne!(hash_of(&list(&values[..64])), hash_of(&list(&values[..63])));
    }

    #[test]
    fn copies_of_a_growing_list_share_full_blocks() {
        let mut blocks = Blocks::default();
        let plain: Vec<_> = (0..140).map(Value::from).collect();
        for value in &plain[..130] {
            blocks.push(value.clone());
        }

        let first = blocks.to_list();
        for value in &plain[130..] {
            blocks.push(value.clone());
        }

        let second = blocks.to_list();
        assert!(second.iter().eq(&plain) && first.iter().eq(&plain[..130]));
        for start in [0, 1, 63, 64, 127, 128, 139, 140] {
            assert!(blocks.iter_from(start).eq(&plain[start..]), "beyond {start}");
            assert!(blocks.slices_from(start).flatten().eq(&plain[start..]), "slices beyond {start}");
        }

        assert!((0..140).all(|index| *blocks.get(index) == plain[index]));
        let shared = first.blocks().zip(second.blocks()).filter(|(a, b)| std::ptr::eq(*a, *b));
        assert_eq!(shared.count(), 2);
    }
}
