//! The messages of SWIM.

use serde::{Deserialize, Serialize};

use super::News;
use crate::base::id::NodeId;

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
        /// The member.
        #[serde(with = "crate::base::id::by_name")]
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
    /// Lifeguard: the sender probes the member, but has no answer yet.
    Nack {
        /// Sequence number of the probe.
        number: u64,
    },
    /// The whole table of the sender.
    State {
        /// Whether members that `entries` leaves out are alive in their first incarnation.
        everybody: bool,
        /// The state of members, including the sender.
        entries: Vec<News>,
        /// Whether the receiver should send its own table.
        asks: bool,
    },
}
