//! Unique ids: no two responses in the cluster may have the same id.

use serde::{Deserialize, Serialize};

use crate::base::value::Value;
use crate::node::Interface;

/// The unique-ids workload.
#[derive(Clone, Copy, Debug)]
pub struct UniqueIds;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for a new id.
    Generate,
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The new id.
    GenerateOk {
        /// Any JSON value.
        id: Value,
    },
}

/// The type of node events. It has no values, because this workload needs none.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Event {}

impl Interface for UniqueIds {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
