//! A bit set of nodes that grows on demand.

use crate::base::id::NodeId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeBitSet(Vec<u64>);

impl NodeBitSet {
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.0.get(node.index() / 64).is_some_and(|word| word & (1 << (node.0 % 64)) != 0)
    }

    /// Adds a node. Returns whether it was not in the set.
    pub(super) fn insert(&mut self, node: NodeId) -> bool {
        let is_new = !self.contains(node);
        self.0.resize(self.0.len().max(node.index() / 64 + 1), 0);
        self.0[node.index() / 64] |= 1 << (node.0 % 64);
        is_new
    }

    /// Removes a node. Returns whether it was in the set.
    pub(super) fn remove(&mut self, node: NodeId) -> bool {
        let was_present = self.contains(node);
        if was_present {
            self.0[node.index() / 64] &= !(1 << (node.0 % 64));
        }
        was_present
    }
}
