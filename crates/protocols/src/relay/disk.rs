//! The persistent state of a relay node: all its values, accessible by stream.
//! It knows nothing about the node's behaviour.

use std::hash::{Hash, Hasher};

use rumormill_node::base::hash::IndexMap;
use rumormill_node::value::{Value, ValueSet};
use serde::{Deserialize, Serialize};

use super::stream::{Stream, StreamId, StreamInterner, ensure_capacity};
use super::vector::VersionVector;

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Durable {
    /// The nonce that identifies the disk; `None` on a blank disk.
    pub(super) disk: Option<u64>,
    /// All known streams.
    #[serde(rename = "roster")]
    interner: StreamInterner,
    /// How many values of each stream are on this disk. They are always the stream's first values.
    #[serde(rename = "here")]
    lengths: VersionVector,
    chains: WriteChains,
    /// All values in order of arrival, without duplicates.
    values: ValueSet,
}

/// For each stream, the positions of its values in the list of all values.
///
/// Each append to a stream is a numbered *write*, and the writes of a stream form a backward linked list. A
/// separate `Vec` for each stream would take too much memory, because a large cluster has very many short
/// streams.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct WriteChains {
    /// For each write, the previous write to the same stream.
    #[serde(rename = "before")]
    previous: Vec<u32>,
    /// The last write to each stream, by stream index.
    last: Vec<u32>,
    /// The writes whose value was already in the list of all values, as (write number, position in that
    /// list).
    #[serde(rename = "again")]
    duplicates: Vec<(u32, u32)>,
}

/// Ends a linked list in [`WriteChains`]: the stream has no earlier write.
const NO_WRITE: u32 = u32::MAX;

impl WriteChains {
    /// Appends a value to a stream. `position` is the value's index in the list of all values.
    /// `novelty` is `Known` if that list already held the value.
    fn append(&mut self, id: StreamId, position: u32, novelty: Novelty) {
        if id.index() >= self.last.len() {
            ensure_capacity(&mut self.last, id.index() + 1);
            self.last.resize(id.index() + 1, NO_WRITE);
        }

        let write = u32::try_from(self.previous.len()).expect("a disk holds fewer than 2^32 values");
        ensure_capacity(&mut self.previous, write as usize + 1);
        // Each append is a numbered write, and a stream's writes form a list that `previous` links backwards.
        // Link the new write to the stream's last one, and make it the last.
        self.previous.push(self.last[id.index()]);
        self.last[id.index()] = write;

        if novelty == Novelty::Known {
            self.duplicates.push((write, position));
        }
    }

    /// Returns the positions of a stream's values, from the last to the first.
    fn positions(&self, id: StreamId) -> impl Iterator<Item = u32> {
        let mut write = self.last.get(id.index()).copied().unwrap_or(NO_WRITE);
        std::iter::from_fn(move || {
            if write == NO_WRITE {
                return None;
            }
            let position = self.position_of(write);
            write = self.previous[write as usize];
            Some(position)
        })
    }

    /// Returns the position of a write's value in the list of all values.
    fn position_of(&self, write: u32) -> u32 {
        match self.duplicates.binary_search_by_key(&write, |(duplicate, _)| *duplicate) {
            Ok(index) => {
                let (_, position) = self.duplicates[index];
                position
            }
            // Not a duplicate. Only such writes append a value, so its position is the number of earlier
            // writes minus the duplicates among them.
            Err(earlier_duplicates) => write - earlier_duplicates as u32,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Novelty {
    New,
    Known,
}

impl Durable {
    pub(super) fn values(&self) -> &ValueSet {
        &self.values
    }

    /// Returns the number of values of each stream.
    pub(super) fn lengths(&self) -> &VersionVector {
        &self.lengths
    }

    /// Returns the id of a stream. A new stream gets the next free id.
    pub(super) fn intern(&mut self, stream: Stream) -> StreamId {
        self.interner.intern(stream)
    }

    /// Returns all known streams in ascending order.
    pub(super) fn streams(&self) -> impl Iterator<Item = (Stream, StreamId)> {
        self.interner.iter()
    }

    /// Returns each `(id, length)` as `(stream, id, length)`, sorted by stream.
    /// Unlike ids, streams sort the same on every node.
    pub(super) fn sort_by_stream(
        &self,
        mut lengths: Vec<(StreamId, u64)>,
    ) -> impl Iterator<Item = (Stream, StreamId, u64)> {
        lengths.sort_unstable_by_key(|(id, _)| self.interner.stream(*id));
        lengths.into_iter().map(|(id, length)| (self.interner.stream(id), id, length))
    }

    /// Returns the values of a stream from index `start` on.
    pub(super) fn values_from(&self, start: u64, id: StreamId) -> impl Iterator<Item = &Value> {
        let count = self.lengths.len_of(id).saturating_sub(start);
        // The positions come newest first, so take the last `count` of them and restore their order.
        let reversed: Vec<u32> = self.chains.positions(id).take(count as usize).collect();
        reversed.into_iter().rev().filter_map(|index| self.values.nth(index))
    }

    /// Appends a value to a stream. Returns `Known` if the disk already had the value; the stream grows in
    /// either case.
    pub(super) fn append(&mut self, id: StreamId, value: &Value) -> Novelty {
        self.lengths.raise(id, self.lengths.len_of(id) + 1);
        let (index, is_new) = self.values.insert_cloned(value);
        let novelty = if is_new { Novelty::New } else { Novelty::Known };
        self.chains.append(id, index, novelty);
        novelty
    }
}

/// The hash ignores streams without values, because a node writes nothing to disk when it only learns that a
/// stream exists.
impl Hash for Durable {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.disk.hash(state);
        for (stream, id) in self.streams() {
            let length = self.lengths.len_of(id);
            if length > 0 {
                (stream, length).hash(state);
            }
        }
        self.values.hash(state);
    }
}

/// Batches that arrived before earlier values of their streams.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OutOfOrderBatches {
    /// For each stream, its waiting batches as (start offset, values).
    batches: IndexMap<Stream, Vec<(u64, Vec<Value>)>>,
    len: usize,
}

/// Maximum number of batches that wait for earlier values.
/// Further batches are dropped, and their values are queried from a peer later.
const MAX_OUT_OF_ORDER_BATCHES: usize = 1_000;

impl OutOfOrderBatches {
    /// Buffers a batch whose first value has the index `start` in its stream. Drops it if the buffer is full.
    pub(super) fn insert(&mut self, stream: Stream, start: u64, values: Vec<Value>) {
        if self.len < MAX_OUT_OF_ORDER_BATCHES {
            self.len += 1;
            self.batches.entry(stream).or_default().push((start, values));
        }
    }

    /// Removes a batch that can be appended without a gap to a stream of this `length`.
    /// Returns its start offset and its values.
    pub(super) fn take(&mut self, stream: Stream, length: u64) -> Option<(u64, Vec<Value>)> {
        let batches = self.batches.get_mut(&stream)?;
        let index = batches.iter().position(|(start, _)| *start <= length)?;
        let batch = batches.swap_remove(index);
        self.len -= 1;
        if batches.is_empty() {
            self.batches.swap_remove(&stream);
        }
        Some(batch)
    }
}

#[cfg(test)]
mod tests {
    use rumormill_node::id::NodeId;

    use super::*;

    #[test]
    fn a_value_in_two_streams_is_stored_once() {
        let mut disk = Durable::default();
        let [a, b] = [1, 2].map(|node| disk.intern(Stream { node: NodeId(node), disk: 7 }));
        let writes = [(a, 10), (b, 11), (b, 10), (a, 12), (a, 11), (b, 13)];
        let novelties = writes.map(|(id, value)| disk.append(id, &Value::from(value)));
        let new = Novelty::New;
        let known = Novelty::Known;
        assert_eq!(novelties, [new, new, known, new, known, new]);

        let values = |id, start| disk.values_from(start, id).cloned().collect::<Vec<Value>>();
        assert_eq!(values(a, 0), [10, 12, 11].map(Value::from));
        assert_eq!(values(b, 1), [10, 13].map(Value::from));
        assert_eq!(disk.values().len(), 4);
    }
}
