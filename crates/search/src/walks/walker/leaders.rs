//! Partitions that are aimed at the node that seems to lead. This module knows no protocol: that node is the
//! last one that has sent several messages at once, which may also be a candidate. On TCP and UDP that says
//! nothing, so such replicas get `leader_changes` instead.
//!
//! In `benches/bugs`, the last failover was tuned on `StaleAck`. The partitions that depose one leader after
//! another were tuned on `OldTermCommit`, `AcceptsWithoutPromise`, `ChangesTooEarly` and
//! `KeepsDiscardedVoters`.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::rng::Stream;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::fault::{FaultKind, Group, Partition};
use rumormill_engine::sim::script::scale;

use super::Course;
use crate::walks::cluster::WalkedCluster;
use crate::walks::moves::{MIN_VOTERS, Move, to_partition};

/// The length of a failover in units. The others need up to one to elect a leader, and then serve.
const FAILOVER_UNITS: f64 = 1.5;

/// The most requests during a failover.
const REQUEST_COUNT: u32 = 15;

impl Course<'_> {
    /// Draws a partition that puts the leader into a largest minority of the voters, or into a half.
    ///
    /// The next leader then needs every vote of the other side, so a node with an old log can win, and two
    /// majorities share as little as possible. Other nodes stay connected to both sides.
    pub(super) fn draw_deposal(&self, cluster: &dyn WalkedCluster, stream: &mut Stream) -> FaultKind {
        let mut voters = self.list_voters(cluster);
        stream.shuffle(&mut voters);
        voters.sort_by_key(|node| Some(*node) != self.multicaster);

        let size = stream.pick_one(&[(voters.len() - 1) / 2, voters.len() / 2]);
        let others = voters.split_off(size);
        let sides = [voters, others].map(|mut side| {
            side.sort_unstable();
            Group::Nodes(NodeSet::from_nodes(side))
        });
        FaultKind::Partition(Partition::Groups(sides.into()))
    }

    /// Returns the replicas without clients if they are enough for a vote, and otherwise all replicas.
    pub(super) fn list_voters(&self, cluster: &dyn WalkedCluster) -> Vec<NodeId> {
        let mut inner = self.walks.replicas.clone();
        inner.retain(|node| !cluster.has_clients(*node));
        if inner.len() >= MIN_VOTERS { inner } else { self.walks.replicas.clone() }
    }

    pub(super) fn failover_length(&self) -> Span {
        scale(self.walks.unit, FAILOVER_UNITS)
    }

    /// Replaces the faults of earlier turns by a partition around the leader, and sends requests to any node.
    /// Does nothing if no node has acted like a leader.
    ///
    /// A late message may leave a leader with a wrong idea of its followers. That does no harm while they do
    /// follow it, so a calm walk alone would not show it.
    pub(super) fn fail_over(
        &mut self,
        at: Time,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let Some(leader) = self.multicaster else { return };
        let Some(partition) = to_partition(self.walks, draw_side(leader, cluster, stream)) else { return };
        self.end_faults_of_turns(at, cluster);
        self.begin_fault(at, partition, Some(Move::Isolate), key, cluster);

        let gap = scale(self.failover_length(), 1.0 / f64::from(REQUEST_COUNT));
        for _ in 0..REQUEST_COUNT {
            self.send_request(None, cluster, stream);
            let deadline = self.clock + gap;
            while self.next_step(deadline, cluster).is_some() {}
            if self.is_over(cluster) {
                return;
            }
        }
    }
}

/// Draws the side of the leader. If it has no clients, a node that has some stays with it.
fn draw_side(leader: NodeId, cluster: &dyn WalkedCluster, stream: &mut Stream) -> NodeSet {
    let requests = cluster.drawn_requests();
    if requests.is_empty() || cluster.has_clients(leader) {
        return NodeSet::from_nodes([leader]);
    }
    let gateway = stream.pick_one(requests).node;
    NodeSet::from_nodes([leader.min(gateway), leader.max(gateway)])
}
