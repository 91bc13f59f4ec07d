//! Broadcast: clients send values to any node, and every node must get them.

use serde::{Deserialize, Serialize};

use crate::base::ratio::Quotient;
use crate::base::value::{Value, ValueList};
use crate::node::Interface;

/// The broadcast workload.
#[derive(Clone, Copy, Debug)]
pub struct Broadcast;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Spread this value to every node.
    Broadcast {
        /// Any JSON value.
        message: Value,
    },
    /// Return all values that the node knows.
    Read,
    /// Return statistics of the protocol.
    GossipStats,
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The node has accepted the value.
    BroadcastOk,
    /// The values that the node knows.
    ReadOk {
        /// Each value once, in order of arrival.
        messages: ValueList,
    },
    /// Statistics of the protocol on this node.
    GossipStatsOk {
        /// Number of broadcasts that clients sent to this node.
        broadcasts_received: u64,
        /// Number of gossip messages that this node sent.
        gossip_messages_sent: u64,
        /// Gossip messages sent for each broadcast received.
        messages_per_op: Quotient,
        /// Number of distinct values that the node knows.
        unique_messages: u64,
    },
}

/// An event of a node that spreads values.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The node got a value for the first time.
    Delivered {
        /// The value.
        value: Value,
        /// Number of hops that the value took; 0 at the node that received it from a client.
        hops: u32,
    },
    /// The node got a value for the first time, through a repair: an exchange in which nodes send each other
    /// missing values.
    Repaired {
        /// The value.
        value: Value,
    },
    /// The node got a value that it had already.
    Redundant {
        /// The value.
        value: Value,
    },
}

impl Interface for Broadcast {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
