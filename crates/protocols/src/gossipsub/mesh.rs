//! The mesh: the neighbours to which a node forwards every value.
//! This module keeps its size within bounds, and knows no values.

use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::{Config, Ctx, Message};

/// The mesh neighbours of a node, and the removed neighbours that it may not add again yet.
/// Both lists are short, so searches are linear.
#[derive(Clone, Debug, Default)]
pub(super) struct Mesh {
    members: Vec<Member>,
    backoffs: Vec<Backoff>,
}

#[derive(Clone, Copy, Debug)]
struct Member {
    id: NodeId,
    /// When the neighbour joined, or last confirmed that it has this node in its own mesh.
    confirmed_at: Time,
}

#[derive(Clone, Copy, Debug)]
struct Backoff {
    peer: NodeId,
    until: Time,
    reason: Removal,
}

/// Why a neighbour left the mesh.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Removal {
    /// One of the two nodes sent PRUNE. Neither may graft the other until the back-off ends.
    Pruned,
    /// The neighbour was silent for too long.
    /// This node does not choose it until the back-off ends, but accepts its GRAFT.
    Silent,
}

impl Mesh {
    pub(super) fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().map(|member| member.id)
    }

    pub(super) fn contains(&self, peer: NodeId) -> bool {
        self.peers().any(|other| other == peer)
    }

    /// Adds the sender of a GRAFT to the mesh, or only confirms it if it is already a member. Refuses with
    /// PRUNE if the mesh is full, or if the back-off from an earlier PRUNE has not ended.
    pub(super) fn on_graft(&mut self, from: NodeId, ctx: &mut Ctx<'_>) {
        let now = ctx.now();
        if self.contains(from) {
            self.confirm(from, now);
            return;
        }

        let is_pruned = self
            .backoffs
            .iter()
            .any(|backoff| backoff.peer == from && backoff.until > now && backoff.reason == Removal::Pruned);
        if is_pruned || self.members.len() >= ctx.config().d_high as usize {
            self.prune(from, ctx);
        } else {
            self.members.push(Member { id: from, confirmed_at: now });
        }
    }

    pub(super) fn on_prune(&mut self, from: NodeId, ctx: &Ctx<'_>) {
        self.remove(from, Removal::Pruned, ctx);
    }

    /// Records that a neighbour has this node in its mesh.
    pub(super) fn confirm(&mut self, peer: NodeId, now: Time) {
        if let Some(member) = self.members.iter_mut().find(|member| member.id == peer) {
            member.confirmed_at = now;
        }
    }

    /// Removes the mesh members that are no longer neighbours in the topology.
    pub(super) fn on_topology(&mut self, ctx: &Ctx<'_>) {
        self.members.retain(|member| ctx.neighbours().contains(member.id));
    }

    /// Removes silent neighbours, and then grafts or prunes random ones if the mesh is too small or too
    /// large.
    /// If the setting `alive` is on, also sends `Alive` to every member.
    pub(super) fn maintain(&mut self, ctx: &mut Ctx<'_>) {
        let now = ctx.now();
        let &Config { d, d_low, d_high, alive, .. } = ctx.config();
        self.backoffs.retain(|backoff| backoff.until > now);
        if let Some(timeout) = alive {
            while let Some(silent) =
                self.members.iter().find(|member| now.since(member.confirmed_at) > timeout)
            {
                self.remove(silent.id, Removal::Silent, ctx);
            }
        }

        let mesh_size = self.members.len();
        if mesh_size < d_low.min(d) as usize {
            self.graft_random(d as usize - mesh_size, ctx);
        } else if mesh_size >= d_high as usize {
            // Keep `d` random members. Each `prune` removes the member at index `d`, until there is none.
            ctx.rng().shuffle(&mut self.members);
            while let Some(surplus) = self.members.get(d as usize) {
                self.prune(surplus.id, ctx);
            }
        }

        if alive.is_some() {
            for peer in self.peers() {
                ctx.send(peer, Message::Alive);
            }
        }
    }

    /// Adds up to `count` random neighbours that have no back-off.
    fn graft_random(&mut self, count: usize, ctx: &mut Ctx<'_>) {
        let candidates: Vec<NodeId> = ctx
            .neighbours()
            .iter()
            .filter(|peer| !self.contains(*peer) && !self.has_backoff(*peer))
            .collect();
        for peer in ctx.rng().pick_many(candidates, count) {
            self.members.push(Member { id: peer, confirmed_at: ctx.now() });
            ctx.send(peer, Message::Graft);
        }
    }

    fn has_backoff(&self, peer: NodeId) -> bool {
        self.backoffs.iter().any(|backoff| backoff.peer == peer)
    }

    fn prune(&mut self, peer: NodeId, ctx: &mut Ctx<'_>) {
        self.remove(peer, Removal::Pruned, ctx);
        ctx.send(peer, Message::Prune);
    }

    /// Removes a neighbour if it is in the mesh, and begins or renews its back-off.
    fn remove(&mut self, peer: NodeId, reason: Removal, ctx: &Ctx<'_>) {
        self.members.retain(|member| member.id != peer);
        self.backoffs.retain(|backoff| backoff.peer != peer);
        self.backoffs.push(Backoff { peer, until: ctx.now() + ctx.config().prune_backoff, reason });
    }
}
