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
        /// Number of the probe. The answer has the same.
        number: u64,
        /// Incarnation of the sender.
        incarnation: u32,
        /// News of members.
        news: Vec<News>,
    },
    /// Asks the receiver to probe another member.
    PingFor {
        /// Number of the probe.
        number: u64,
        /// The member.
        #[serde(with = "crate::base::id::by_name")]
        member: NodeId,
        /// News of members.
        news: Vec<News>,
    },
    /// The answer of a live node, or of a node that was asked to probe it.
    Ack {
        /// Number of the probe.
        number: u64,
        /// Incarnation of the sender.
        incarnation: u32,
        /// News of members.
        news: Vec<News>,
    },
    /// Lifeguard: the sender probes the member, but has no answer yet.
    Nack {
        /// Number of the probe.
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
