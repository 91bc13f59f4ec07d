//! A node's member table. It is sparse: members that are still in their initial state are not stored.

use rumormill_node::id::{NodeId, by_name};
use serde::{Deserialize, Serialize};

/// What is known about a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// The member answers probes.
    Alive,
    /// The member missed a probe, but can still refute the suspicion.
    Suspect,
    /// The member was declared failed and removed.
    Dead,
    /// The member left voluntarily.
    Left,
}

impl Status {
    /// Returns whether a node with this status is listed as a member.
    pub(super) fn is_member(self) -> bool {
        matches!(self, Status::Alive | Status::Suspect)
    }
}

/// A membership update: the state of one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct News {
    /// The member.
    #[serde(with = "by_name")]
    pub node: NodeId,
    /// The member's new status.
    pub status: Status,
    /// A number that only the member itself raises: when it starts, and when it refutes a suspicion.
    pub incarnation: u32,
    /// The node that reported this status.
    #[serde(with = "by_name")]
    pub by: NodeId,
}

/// The state of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct MemberEntry {
    pub(super) status: Status,
    pub(super) incarnation: u32,
}

impl MemberEntry {
    /// The state of a member that has started once, and is alive.
    pub(super) const INITIAL: MemberEntry =
        MemberEntry { status: Status::Alive, incarnation: FIRST_INCARNATION };
}

/// The incarnation of a node that has started once.
pub(super) const FIRST_INCARNATION: u32 = 1;

/// Maximum cluster size at which [`MemberTable::by_id`] is used. At this size, it takes 2 MB over all nodes.
const MAX_INDEXED_NODES: u32 = 512;

/// The state of all members that a node knows.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberTable {
    /// Whether a node without an entry counts as alive in its first incarnation.
    /// If false, it counts as unknown.
    pub(super) assumes_alive: bool,
    /// Number of nodes in the cluster, known or not.
    pub(super) node_count: u32,
    /// Sorted by node.
    entries: Vec<(NodeId, MemberEntry)>,
    /// A copy of `entries`, indexed by node id, so that lookups need no binary search with its cache misses.
    /// Empty in large clusters.
    by_id: Vec<Option<MemberEntry>>,
    /// Number of members that are alive or suspected, without this node.
    peer_count: u32,
    /// Members with the status [`Status::Dead`], in ascending order.
    /// Cached, because the list is read much more often than it changes.
    dead: Vec<NodeId>,
}

impl MemberTable {
    /// Creates a table without entries. If `assumes_alive`, all other nodes count as alive members from the
    /// start; otherwise they are unknown.
    pub(super) fn new(node_count: u32, assumes_alive: bool) -> MemberTable {
        let peer_count = if assumes_alive { node_count - 1 } else { 0 };
        let indexed_count = if node_count <= MAX_INDEXED_NODES { node_count } else { 0 };
        let by_id = vec![None; indexed_count as usize];
        MemberTable { assumes_alive, node_count, entries: Vec::new(), by_id, peer_count, dead: Vec::new() }
    }

    /// Returns the state of a member, or `None` if the node is unknown.
    pub(super) fn get(&self, node: NodeId) -> Option<MemberEntry> {
        // `by_id` is empty in large clusters, which search `entries` instead.
        let stored = match self.by_id.get(node.index()) {
            Some(entry) => *entry,
            None => self.find(node).ok().map(|index| self.entries[index].1),
        };

        if stored.is_none() && self.assumes_alive { Some(MemberEntry::INITIAL) } else { stored }
    }

    /// Returns the index of a node's entry, or else its insertion point, like `binary_search`.
    fn find(&self, node: NodeId) -> Result<usize, usize> {
        // Entries are sorted by id and only `gaps` ids are missing, so the index is from `id - gaps` to `id`.
        // Search only there.
        let gaps = self.entries.last().map_or(0, |(last, _)| last.index() + 1 - self.entries.len());
        let end = self.entries.len().min(node.index() + 1);
        let start = node.index().saturating_sub(gaps).min(end);

        match self.entries[start..end].binary_search_by_key(&node, |(id, _)| *id) {
            Ok(offset) => Ok(start + offset),
            Err(offset) => Err(start + offset),
        }
    }

    /// Sets the state of a member, and keeps `dead` and `peer_count` up to date.
    pub(super) fn set(&mut self, node: NodeId, entry: MemberEntry) {
        let was_member = self.is_member(node);
        match self.find(node) {
            Ok(index) => self.entries[index].1 = entry,
            Err(index) => self.entries.insert(index, (node, entry)),
        }

        if let Some(slot) = self.by_id.get_mut(node.index()) {
            *slot = Some(entry);
        }

        let is_dead = entry.status == Status::Dead;
        match self.dead.binary_search(&node) {
            Err(index) if is_dead => self.dead.insert(index, node),
            Ok(index) if !is_dead => {
                self.dead.remove(index);
            }
            Ok(_) | Err(_) => {}
        }

        match (was_member, self.is_member(node)) {
            (false, true) => self.peer_count += 1,
            (true, false) => self.peer_count -= 1,
            _ => {}
        }
    }

    /// Returns whether the node is listed as alive or suspected.
    pub(super) fn is_member(&self, node: NodeId) -> bool {
        self.get(node).is_some_and(|entry| entry.status.is_member())
    }

    /// Returns the number of members that are alive or suspected, without this node.
    pub(super) fn peer_count(&self) -> u32 {
        self.peer_count
    }

    /// Returns the number of members that are alive or suspected, including this node.
    pub(super) fn member_count(&self) -> u32 {
        self.peer_count + 1
    }

    /// Iterates over the nodes that are listed as alive or suspected, in ascending order.
    pub(super) fn members(&self) -> impl Iterator<Item = NodeId> {
        (0..self.node_count).map(NodeId).filter(|node| self.is_member(*node))
    }

    /// Iterates over the stored entries, in ascending order. Members whose state was never set have none.
    pub(super) fn entries(&self) -> impl Iterator<Item = (NodeId, MemberEntry)> {
        self.entries.iter().copied()
    }

    /// Iterates over the members with the status `Alive`, in ascending order. Always includes `me`.
    pub(super) fn alive(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        // Walk through the ids and the sorted entries in step, so that no node needs a lookup.
        let mut entries = self.entries.iter().peekable();
        (0..self.node_count).map(NodeId).filter(move |node| {
            let is_alive = match entries.next_if(|(id, _)| id == node) {
                Some((_, entry)) => entry.status == Status::Alive,
                None => self.assumes_alive,
            };
            is_alive || *node == me
        })
    }

    pub(super) fn suspected(&self) -> impl Iterator<Item = NodeId> {
        self.entries.iter().filter(|(_, entry)| entry.status == Status::Suspect).map(|(node, _)| *node)
    }

    /// Returns the members that were removed, in ascending order.
    pub(super) fn dead(&self) -> &[NodeId] {
        &self.dead
    }
}
