//! Membership: each node keeps a list of the nodes that are alive.

use serde::{Deserialize, Serialize};

use crate::base::id::{NodeId, by_name};
use crate::node::Interface;

mod listed;

pub use listed::Listed;

/// The workload `membership`.
#[derive(Clone, Copy, Debug)]
pub enum Membership {}

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks the node for its list.
    Members,
    /// Asks the node to leave the cluster. It may return only after a restart.
    Leave,
}

/// The response to a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The members that the node knows, including itself.
    MembersOk {
        /// Members that are alive as far as the node knows.
        alive: Listed,
        /// Members that may have failed.
        #[serde(default)]
        suspect: Listed,
    },
    /// The node has announced that it leaves.
    LeaveOk,
}

/// A change of the list of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The node starts with a new list, which has either all initial nodes of the cluster or none.
    Began {
        /// Whether the list contains all nodes.
        everybody: bool,
    },
    /// A node was added to the list.
    Joined {
        /// The new member.
        #[serde(with = "by_name")]
        peer: NodeId,
    },
    /// A member may have failed.
    Suspected {
        /// The suspected member.
        #[serde(with = "by_name")]
        peer: NodeId,
    },
    /// A suspected member is alive.
    Refuted {
        /// The member.
        #[serde(with = "by_name")]
        peer: NodeId,
    },
    /// A member was removed, because it failed or left.
    Removed {
        /// The former member.
        #[serde(with = "by_name")]
        peer: NodeId,
    },
    /// The node joins again under a new identity, because it believes that others have removed it.
    Renewed,
}

impl Interface for Membership {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
