//! The roles by which steps are named. Nodes of one role take each other's place when a task is repeated.

use std::collections::BTreeMap;

use crate::base::id::{Members, NodeId, NodeSet};
use crate::sim::PacketHost;

/// The name of each role, with its nodes. Nodes without a role are alike.
#[derive(Clone, Debug, Default)]
pub struct Roles(pub BTreeMap<String, NodeSet>);

impl Roles {
    /// Returns the name of a node's role.
    pub fn name_of(&self, node: NodeId) -> &str {
        self.0.iter().find(|(_, nodes)| nodes.contains(node)).map_or("node", |(name, _)| name)
    }

    pub(super) fn name_of_host(&self, host: PacketHost) -> &str {
        if let PacketHost::Node(node) = host { self.name_of(node) } else { "client" }
    }

    /// Returns the members that have the role of this node.
    pub fn list_alike(&self, node: NodeId, members: &Members) -> Vec<NodeId> {
        let name = self.name_of(node);
        members.iter().filter(|other| self.name_of(*other) == name).collect()
    }

    /// Groups these nodes by role. No group is empty.
    pub fn divide(&self, nodes: impl Iterator<Item = NodeId>) -> Vec<Vec<NodeId>> {
        let mut by_role: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for node in nodes {
            by_role.entry(self.name_of(node)).or_default().push(node);
        }
        by_role.into_values().collect()
    }
}
