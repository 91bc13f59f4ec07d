//! Lookup structures for cut and overridden links, queried for each message.

use super::{Latency, LinkOverride};
use crate::base::bit_set::BitSet;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Chance;

/// A set of nodes as a bit set, for fast lookups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeBits(BitSet);

impl NodeBits {
    pub fn from_nodes(nodes: impl IntoIterator<Item = NodeId>, node_count: u32) -> NodeBits {
        let mut bits = BitSet::with_capacity(node_count as usize);
        for node in nodes {
            bits.insert(node.index());
        }
        NodeBits(bits)
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.0.contains(node.index())
    }
}

/// The links that a fault cuts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cut {
    /// All links between different groups.
    /// Holds the group index of each node; a node with `None` keeps its links.
    Groups(Vec<Option<u32>>),
    /// All links from the first set of nodes to the second set, in one direction.
    OneWay(NodeBits, NodeBits),
    /// All links between nodes that are more than `reach` steps apart on a ring of `len` nodes.
    /// `place` has each node's position.
    ///
    /// If that leaves each node short of a majority, it also hears the opposite node.
    /// Of three nodes, it hears the one before it instead.
    Ring { place: Vec<Option<u32>>, len: u32, reach: u32 },
}

impl Cut {
    /// Returns whether messages from `src` to `dst` are cut off. A node in no group, or not on the ring,
    /// keeps its links.
    pub(in crate::sim) fn cuts(&self, src: NodeId, dst: NodeId) -> bool {
        match self {
            Cut::Groups(groups) => match (groups[src.index()], groups[dst.index()]) {
                (Some(src_group), Some(dst_group)) => src_group != dst_group,
                _ => false,
            },
            Cut::OneWay(from, to) => src != dst && from.contains(src) && to.contains(dst),
            Cut::Ring { place, len, reach } => match (place[src.index()], place[dst.index()]) {
                (Some(from), Some(to)) => !is_heard_on_ring(from, to, *len, *reach),
                _ => false,
            },
        }
    }
}

/// Returns whether the node at position `to` of a [ring](Cut::Ring) hears the one at position `from`.
fn is_heard_on_ring(from: u32, to: u32, len: u32, reach: u32) -> bool {
    let distance = from.abs_diff(to);
    if distance.min(len - distance) <= reach {
        return true;
    }

    // With itself, a node hears `2 * reach + 1` nodes, and a majority is `len / 2 + 1`. If it is short of
    // that, it also hears the opposite node or, on a ring of three, the one before it.
    let lacks_majority = 2 * reach < len / 2;
    let completes_majority = if len == 3 { (from + 1) % 3 == to } else { distance == len / 2 };
    lacks_majority && completes_majority
}

/// A [`LinkOverride`] with bit sets of nodes, for fast lookups by each message.
#[derive(Clone, Debug, PartialEq)]
pub struct Override {
    pub between: Option<[NodeBits; 2]>,
    pub from: Option<NodeBits>,
    pub to: Option<NodeBits>,
    pub latency: Option<Latency>,
    pub loss: Option<Chance>,
    pub duplicate: Option<Chance>,
}

impl Override {
    pub fn new(change: &LinkOverride, members: &Members) -> Override {
        let to_bits = |nodes: &NodeSet| NodeBits::from_nodes(nodes.iter(), members.id_count());
        Override {
            between: change.between.as_ref().map(|[a, b]| [to_bits(a), to_bits(b)]),
            from: change.from.as_ref().map(to_bits),
            to: change.to.as_ref().map(to_bits),
            latency: change.latency,
            loss: change.loss,
            duplicate: change.duplicate,
        }
    }

    /// Returns whether the change applies to messages from `src` to `dst`.
    pub fn covers(&self, src: NodeId, dst: NodeId) -> bool {
        if let Some([a, b]) = &self.between {
            return (a.contains(src) && b.contains(dst)) || (a.contains(dst) && b.contains(src));
        }
        self.from.as_ref().is_none_or(|from| from.contains(src))
            && self.to.as_ref().is_none_or(|to| to.contains(dst))
    }
}
