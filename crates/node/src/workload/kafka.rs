//! Logs: clients append messages to one log for each key, and poll the messages of all clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

use crate::base::hash::IndexMap;
use crate::base::value::Value;
use crate::node::Interface;

/// The kafka workload.
#[derive(Clone, Copy, Debug)]
pub struct Kafka;

/// An offset for each of several keys.
pub type Offsets = BTreeMap<String, i64>;

/// Messages in the order of a log, each with its offset.
pub type Entries = Vec<(i64, Value)>;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Append a message to the log of a key.
    Send {
        /// The key.
        key: String,
        /// Any JSON value.
        msg: Value,
    },
    /// Return messages of these logs. A client that has already subscribed to keys ignores the offsets given
    /// in a scenario file, and continues from its own position.
    Poll {
        /// The first offset to return, for each key.
        offsets: Offsets,
    },
    /// Commit offsets: the client has processed all messages up to these offsets.
    CommitOffsets {
        /// The greatest processed offset of each key.
        offsets: Offsets,
    },
    /// Return the committed offsets of these keys. The client also replaces its subscription by these keys.
    ListCommittedOffsets {
        /// The keys.
        keys: Vec<String>,
    },
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The message was appended to the log.
    SendOk {
        /// Offset of the message.
        offset: i64,
    },
    /// Messages of the requested logs.
    PollOk {
        /// Consecutive messages from the log of each key. A key without messages may be left out.
        #[serde(deserialize_with = "deserialize_messages")]
        msgs: BTreeMap<String, Entries>,
    },
    /// The offsets were committed.
    CommitOffsetsOk,
    /// The committed offsets.
    ListCommittedOffsetsOk {
        /// The committed offset of each requested key that has one.
        offsets: Offsets,
    },
}

/// Deserializes the messages of a poll.
/// Accepts `null` for an empty list, as Maelstrom does, because Go writes a nil slice as `null`.
fn deserialize_messages<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, Entries>, D::Error> {
    let mut messages_by_key = BTreeMap::new();
    for (key, messages) in IndexMap::<String, Option<Entries>>::deserialize(deserializer)? {
        messages_by_key.insert(key, messages.unwrap_or_default());
    }
    Ok(messages_by_key)
}

/// The type of node events. It has no values, because this workload needs none.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Event {}

impl Interface for Kafka {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
