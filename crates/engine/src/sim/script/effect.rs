//! What a line of a script does, and to which node.
//! Only the run shows that node, so an effect becomes a fault when its line fires.

use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::Stream;
use crate::sim::fault::scope::FaultScope;
use crate::sim::fault::system::Stop;
use crate::sim::fault::{FaultKind, NemesisKind};

/// What a line does.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Takes the target away from the others.
    Absence(Absence),
    /// This fault, in which the target and `stand_in` swap places if they have one role.
    Given {
        /// The fault.
        fault: FaultKind,
        /// The node of the fault that stands for the target.
        stand_in: NodeId,
    },
    /// Pauses the client of the step.
    ClientPause {
        /// The number of client programs. With `None`, the pause hits the next busy one.
        client_count: Option<u32>,
    },
    /// Resets the connections of the target.
    Reset,
    /// Cuts the power of the nodes that have not synced the write of the step, for a hundredth of the line's
    /// time. Those that have synced it stay down for the whole time, because they would bring it back.
    PowerLoss,
}

/// The node that a line hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// This node.
    Node(NodeId),
    /// The node of the step.
    Actor,
    /// The sender of the step's message, or else the node of the step.
    Sender,
    /// The busiest replica, or a random other one if it has just been away.
    Leader,
    /// A random replica that is not the busiest.
    Follower,
    /// The node of this round's fault that ends last.
    Same,
}

/// A way to take a node away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absence {
    /// The fault `pause`.
    Pause,
    /// The fault `suspend`.
    Suspension,
    /// A partition between the node and all its peers.
    Isolation,
    /// A partition between the node and one peer.
    OneLinkCut,
    /// A partition between the node with fewer than half of its peers, and the others.
    Minority,
    /// A partition between two halves of its peers, which the node still reaches.
    Bridge,
    /// Its messages to its peers are lost.
    LostMessages,
    /// Its messages to its peers arrive when the fault ends.
    HeldMessages,
    /// The fault `stop`.
    Stop,
    /// The fault `kill`.
    Kill,
    /// The fault `crash`.
    Crash,
    /// A crash of all nodes of its role, so that no replica brings back what the others have lost.
    CrashOfRole,
}

impl Absence {
    /// Returns the absences that correspond to a kind of the nemesis, the simplest first. There may be none.
    pub fn list_of(kind: NemesisKind) -> &'static [Absence] {
        use Absence::*;
        match kind {
            NemesisKind::Pause => &[Pause],
            NemesisKind::Suspend => &[Suspension],
            NemesisKind::Partition => &[Isolation, Minority, Bridge, OneLinkCut, LostMessages, HeldMessages],
            NemesisKind::Stop => &[Stop],
            NemesisKind::Kill => &[Kill],
            NemesisKind::Crash => &[Crash],
            NemesisKind::CrashAll => &[CrashOfRole],
            _ => &[],
        }
    }

    /// Returns whether the node starts again afterwards.
    pub fn is_outage(self) -> bool {
        matches!(self, Absence::Stop | Absence::Kill | Absence::Crash | Absence::CrashOfRole)
    }

    /// Returns whether the scope allows this absence for `node`.
    pub fn is_allowed(self, node: NodeId, scope: &FaultScope) -> bool {
        use Absence::*;
        match self {
            Isolation | Minority | Bridge | OneLinkCut | LostMessages | HeldMessages => {
                !scope.peers_of(node).is_empty()
            }
            Pause | Suspension | Stop | Kill | Crash | CrashOfRole => scope.nodes.contains(node),
        }
    }

    /// Returns the two sides of the partition for a `Bridge`, a `Minority` or a `OneLinkCut` of `node`.
    /// `peers` is shuffled and not empty. With a single peer, all three cut the link to that peer.
    fn divide(self, node: NodeId, mut peers: Vec<NodeId>) -> [Vec<NodeId>; 2] {
        match self {
            Absence::Bridge if peers.len() > 1 => {
                // The node is on neither side, so it keeps its links.
                let second_half = peers.split_off(peers.len() / 2);
                [second_half, peers]
            }
            Absence::Minority => {
                // The node keeps fewer than half of its peers on its side.
                let others = peers.split_off((peers.len() - 1) / 2);
                peers.push(node);
                [peers, others]
            }
            _ => [vec![node], vec![peers[0]]],
        }
    }

    /// Returns the fault for a node, if the scope allows it. `role` has the members of its role.
    pub(super) fn to_fault(
        self,
        node: NodeId,
        role: &[NodeId],
        scope: &FaultScope,
        stream: &mut Stream,
    ) -> Option<FaultKind> {
        if !self.is_allowed(node, scope) {
            return None;
        }

        let own = NodeSet::from_nodes([node]);
        Some(match self {
            Absence::Pause => FaultKind::Pause(own),
            Absence::Suspension => FaultKind::Suspend(own),
            Absence::Isolation => scope.to_isolation(node),
            Absence::Minority | Absence::Bridge | Absence::OneLinkCut => {
                let mut peers: Vec<_> = scope.peers_of(node).iter().collect();
                stream.shuffle(&mut peers);
                let [side, other_side] = self.divide(node, peers);
                FaultKind::partition_between(NodeSet::from_nodes(side), NodeSet::from_nodes(other_side))
            }
            Absence::LostMessages => FaultKind::Cut { from: own, to: scope.peers_of(node) },
            Absence::HeldMessages => FaultKind::Hold { from: own, to: scope.peers_of(node) },
            Absence::Stop => FaultKind::Stop(Stop::new(own)),
            Absence::Kill => FaultKind::Kill(own),
            Absence::Crash => FaultKind::Crash(own),
            Absence::CrashOfRole => FaultKind::Crash(NodeSet::from_nodes(role.iter().copied())),
        })
    }
}
