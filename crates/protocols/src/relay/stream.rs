//! Streams of values, and a compact id for each.
//!
//! A node keeps data for every pair of peer and stream.
//! To save memory, that data refers to a stream by its [`StreamId`].

use rumormill_node::id::NodeId;
use serde::{Deserialize, Serialize};

/// The sequence of values that one node received from clients.
/// A node that loses its disk starts a new stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stream {
    /// The node that received the values.
    pub node: NodeId,
    /// A random number that identifies the node's disk. It changes when the disk is lost.
    pub disk: u64,
}

/// Ensures capacity for `length` items.
/// Grows by an eighth instead of doubling, because large clusters have many long lists.
pub(super) fn ensure_capacity<T>(list: &mut Vec<T>, length: usize) {
    if length > list.capacity() {
        list.reserve_exact(length + length / 8 + 3 - list.len());
    }
}

/// The index that a node assigns to a stream. Lists with one entry for each stream are indexed by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StreamId(u32);

impl StreamId {
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

impl From<usize> for StreamId {
    fn from(index: usize) -> StreamId {
        StreamId(u32::try_from(index).expect("a node knows fewer than 2^32 streams"))
    }
}

/// All streams that a node knows, with an index for each ([`StreamId`]). The index of a stream never changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StreamInterner {
    /// The node of each stream, by id.
    /// Kept apart from `disks`, because a list of pairs would waste memory on padding.
    nodes: Vec<NodeId>,
    disks: Vec<u64>,
    /// The indices of all streams, sorted by stream.
    order: Vec<StreamId>,
}

impl StreamInterner {
    #[inline]
    pub(super) fn stream(&self, id: StreamId) -> Stream {
        Stream { node: self.nodes[id.index()], disk: self.disks[id.index()] }
    }

    fn find(&self, stream: Stream) -> Result<usize, usize> {
        self.order.binary_search_by_key(&stream, |id| self.stream(*id))
    }

    /// Interns a stream: returns its id, assigning the next free one if the stream is new.
    /// An id is an index into `nodes` and `disks`. `order` lists the ids, sorted by stream.
    pub(super) fn intern(&mut self, stream: Stream) -> StreamId {
        match self.find(stream) {
            Ok(index) => self.order[index],
            Err(index) => {
                let count = self.nodes.len() + 1;
                ensure_capacity(&mut self.nodes, count);
                ensure_capacity(&mut self.disks, count);
                ensure_capacity(&mut self.order, count);
                self.nodes.push(stream.node);
                self.disks.push(stream.disk);
                self.order.insert(index, StreamId::from(count - 1));
                self.order[index]
            }
        }
    }

    /// Returns all streams in ascending order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (Stream, StreamId)> {
        self.order.iter().map(|id| (self.stream(*id), *id))
    }
}

/// A map from stream indices ([`StreamId`]) to items.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ByStreamId<T>(Vec<Option<T>>);

impl<T> Default for ByStreamId<T> {
    fn default() -> ByStreamId<T> {
        ByStreamId(Vec::new())
    }
}

impl<T> ByStreamId<T> {
    pub(super) fn get(&self, id: StreamId) -> Option<&T> {
        self.0.get(id.index())?.as_ref()
    }

    pub(super) fn insert(&mut self, id: StreamId, item: T) {
        if id.index() >= self.0.len() {
            ensure_capacity(&mut self.0, id.index() + 1);
            self.0.resize_with(id.index() + 1, || None);
        }
        self.0[id.index()] = Some(item);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stream(node: u32) -> Stream {
        Stream { node: NodeId(node), disk: 7 }
    }

    #[test]
    fn ids_are_stable_and_streams_are_listed_in_order() {
        let mut interner = StreamInterner::default();
        let ids = [3, 1, 2, 3].map(|node| interner.intern(stream(node)));
        assert_eq!(ids.map(|id| id.0), [0, 1, 2, 0]);
        assert!(interner.iter().eq([(stream(1), ids[1]), (stream(2), ids[2]), (stream(3), ids[0])]));
    }
}
