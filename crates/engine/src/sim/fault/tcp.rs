//! The faults of TCP connections: resets, silent drops, and data that arrives in parts.
//! The simulator records their times, and the sockets of the nodes carry them out.

pub use rumormill_node::node::machine_settings::ResetMoment;
use rumormill_node::node::tcp::{ConnectionEffect, ConnectionFault, Peer};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultKind, NemesisKind};
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::{Key, Stream};

/// The kinds of faults that need a TCP connection.
pub const TCP_KINDS: [NemesisKind; 3] = [NemesisKind::Reset, NemesisKind::Split, NemesisKind::SilentDrop];

/// The TCP connections that a fault may hit.
/// Without `peers` and `clients`, these are all that the nodes have with other hosts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TcpFault {
    /// The nodes at one end of the connections.
    pub nodes: NodeSet,
    /// The nodes at the other end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peers: Option<NodeSet>,
    /// Whether client programs are at the other end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clients: bool,
    /// What a reset or a silent drop waits for.
    /// Without this key, it hits a connection as soon as there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<ResetMoment>,
}

impl TcpFault {
    /// Returns the fault of all connections that these nodes have with other hosts.
    pub fn new(nodes: NodeSet) -> TcpFault {
        TcpFault { nodes, peers: None, clients: false, on: None }
    }

    /// Returns the fault with a random moment at which it hits a connection.
    /// Half of the faults hit at a send and lose its data, because that leaves the peer in doubt.
    pub(crate) fn with_drawn_moment(self, stream: &mut Stream) -> TcpFault {
        use ResetMoment::{Open, Send};
        TcpFault {
            on: stream.pick_one(&[None, None, Some(Open), Some(Send), Some(Send), Some(Send)]),
            ..self
        }
    }

    /// Returns whether a node may be at the other end.
    pub fn has_peer(&self, node: NodeId) -> bool {
        match &self.peers {
            Some(peers) => peers.contains(node),
            None => !self.clients,
        }
    }

    /// Returns whether a client program may be at the other end.
    pub fn has_clients(&self) -> bool {
        self.clients || self.peers.is_none()
    }

    /// Returns words that follow "a connection", such as "of db with app".
    pub(crate) fn describe_ends(&self) -> String {
        let nodes = &self.nodes;
        match (&self.peers, self.clients) {
            (None, false) => format!("of {nodes}"),
            (None, true) => format!("of {nodes} with clients"),
            (Some(peers), false) if peers == nodes => format!("among {nodes}"),
            (Some(peers), false) => format!("of {nodes} with {peers}"),
            (Some(peers), true) => format!("of {nodes} with {peers} or clients"),
        }
    }

    /// Returns words for the moment that the fault waits for, with a leading space, or "" if it waits for
    /// none.
    pub(crate) fn describe_moment(&self) -> &'static str {
        match self.on {
            None => "",
            Some(ResetMoment::Open) => " when it opens",
            Some(ResetMoment::Send) => " at the next send",
        }
    }
}

impl FaultKind {
    #[doc(hidden)]
    pub fn as_tcp_fault(&self) -> Option<(ConnectionEffect, &TcpFault)> {
        match self {
            FaultKind::Reset(target) => Some((ConnectionEffect::Reset(target.on), target)),
            FaultKind::SilentDrop(target) => Some((ConnectionEffect::Drop(target.on), target)),
            FaultKind::Split(target) => Some((ConnectionEffect::Split, target)),
            _ => None,
        }
    }
}

/// Returns the part that a host has in a fault, if that is one of connections.
/// Each end splits what it receives.
pub fn to_connection_fault(
    fault: &FaultKind,
    id: usize,
    host: Peer,
    node_count: u32,
    key: Key,
) -> Option<ConnectionFault> {
    let (effect, target) = fault.as_tcp_fault()?;
    let is_target = matches!(host, Peer::Node(node) if target.nodes.contains(node));
    let is_other_end = match host {
        Peer::Node(node) => target.has_peer(node),
        Peer::Client => target.has_clients(),
    };

    let peers = NodeSet::from_nodes((0..node_count).map(NodeId).filter(|peer| {
        (is_target && target.has_peer(*peer))
            || (effect == ConnectionEffect::Split && is_other_end && target.nodes.contains(*peer))
    }));
    Some(ConnectionFault { id, effect, peers, has_clients: is_target && target.has_clients(), key })
}
