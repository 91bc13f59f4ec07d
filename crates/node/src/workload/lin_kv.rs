//! A key-value store whose reads, writes and compare-and-sets must be linearizable.

use serde::{Deserialize, Serialize};

use crate::base::value::Value;
use crate::node::Interface;

/// The lin-kv workload.
#[derive(Clone, Copy, Debug)]
pub struct LinKv;

/// A request of a client. Keys and values are any JSON.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Return the value of a key.
    Read {
        /// The key.
        key: Value,
    },
    /// Write a value to a key.
    Write {
        /// The key.
        key: Value,
        /// The new value.
        value: Value,
    },
    /// Compare-and-set: write a value to a key if it holds the expected value.
    Cas {
        /// The key.
        key: Value,
        /// The expected value.
        from: Value,
        /// The new value.
        to: Value,
    },
}

impl Request {
    /// Returns the key that the request reads or writes.
    pub fn key(&self) -> &Value {
        match self {
            Request::Read { key } | Request::Write { key, .. } | Request::Cas { key, .. } => key,
        }
    }
}

/// A response to a client. A request that a node rejects with
/// [`KeyDoesNotExist`](crate::node::ErrorCode::KeyDoesNotExist) or
/// [`PreconditionFailed`](crate::node::ErrorCode::PreconditionFailed) had no effect, but the error must be
/// true: at some moment during the request the key did not exist, or did not hold the expected value.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The value of the key.
    ReadOk {
        /// Any JSON value.
        value: Value,
    },
    /// The value was written.
    WriteOk,
    /// The key held the expected value, and now holds the new one.
    CasOk,
}

/// The type of node events. It has no values, because this workload needs none.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Event {}

impl Interface for LinKv {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
