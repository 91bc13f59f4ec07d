//! Echo: a node sends the value of each request back.

use serde::{Deserialize, Serialize};

use crate::base::value::Value;
use crate::node::Interface;

/// The echo workload.
#[derive(Clone, Copy, Debug)]
pub struct Echo;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks the node to send this value back.
    Echo {
        /// Any JSON value.
        echo: Value,
    },
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The echo of a request.
    EchoOk {
        /// The value of the request.
        echo: Value,
    },
}

/// Nodes emit no events.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Event {}

impl Interface for Echo {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
