//! Overlays for flood: a star or a tree that replaces the neighbours from the scenario's topology.

use std::num::NonZeroU32;

use rumormill_node::base::topology;
use rumormill_node::id::{Members, NodeId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Which nodes are neighbours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Overlay {
    /// The neighbours in the topology.
    Given,
    /// All nodes have the first node as their only neighbour.
    Star,
    /// A tree, numbered breadth first from n0, with this many children for each node.
    Tree(NonZeroU32),
}

/// Returns the first node: the centre of a star, and the node to which the setting `hub_batch` applies.
pub(super) fn hub(members: &Members) -> Option<NodeId> {
    members.iter().next()
}

/// Returns the neighbours of a node in the overlay. Empty if the topology defines them.
/// Also empty for the hub of a star: its neighbours are all other nodes, which are not listed.
pub(super) fn overlay_peers(overlay: Overlay, me: NodeId, members: &Members) -> Vec<NodeId> {
    let mut peers = match overlay {
        Overlay::Given => Vec::new(),
        Overlay::Star => hub(members).into_iter().collect(),
        Overlay::Tree(branches) => topology::tree(me, members.id_count(), branches.get()),
    };
    peers.retain(|node| *node != me && members.contains(*node));
    peers
}
