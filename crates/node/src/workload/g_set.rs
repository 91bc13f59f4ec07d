//! A set that only grows: clients add elements at any node, and every node must get them.

use serde::{Deserialize, Serialize};

pub use super::broadcast::Event;
use crate::base::value::{Value, ValueList};
use crate::node::Interface;

/// The g-set workload.
#[derive(Clone, Copy, Debug)]
pub struct GSet;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Add this element to the set.
    Add {
        /// Any JSON value.
        element: Value,
    },
    /// Return all elements that the node knows.
    Read,
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The node has accepted the element.
    AddOk,
    /// The elements that the node knows.
    ReadOk {
        /// Each element once.
        value: ValueList,
    },
}

impl Interface for GSet {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
