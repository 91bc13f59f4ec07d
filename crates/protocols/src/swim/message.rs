//! The messages of SWIM.

use rumormill_node::id::NodeId;
use serde::{Deserialize, Serialize};

use super::News;

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Asks whether the receiver is alive.
    Ping {
        /// Sequence number of the probe. The `Ack` echoes it.
        number: u64,
        /// Incarnation of the sender.
        incarnation: u32,
        /// Piggybacked membership updates.
        news: Vec<News>,
    },
    /// Asks the receiver to probe another member.
    PingFor {
        /// Sequence number of the probe.
        number: u64,
        /// The member to probe.
        #[serde(with = "rumormill_node::id::by_name")]
        member: NodeId,
        /// Piggybacked membership updates.
        news: Vec<News>,
    },
    /// The reply to a probe, sent directly or relayed by the node that probed indirectly.
    Ack {
        /// Sequence number of the probe.
        number: u64,
        /// Incarnation of the sender.
        incarnation: u32,
        /// Piggybacked membership updates.
        news: Vec<News>,
    },
    /// A reply to `PingFor`: the sender has probed the member, but has no answer yet.
    /// Part of the Lifeguard extensions.
    Nack {
        /// Sequence number of the probe.
        number: u64,
    },
    /// The sender's whole membership table.
    State {
        /// If `true`, each member that is not listed in `entries` is alive and in its first incarnation.
        everybody: bool,
        /// The state of members, including the sender.
        entries: Vec<News>,
        /// Whether the receiver should send its own table.
        asks: bool,
    },
}
