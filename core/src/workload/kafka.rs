//! Kafka: clients append messages to logs, one for each key, and poll the messages of all clients (Maelstrom's kafka workload).
//!
//! Each client subscribes to some keys, and polls their logs from its next offsets. After each response it commits the offsets
//! that it has reached. The poll and the commit are one operation in the history. The workload knows no protocol.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

use crate::base::hash::IndexMap;
use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::value::Value;
use crate::node::Interface;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::{
    ClientSession, EntryOf, Figure, Judged, Operation, Outcome, RunContext, RunFigures, Synopsis, Workload,
};

mod citations;
mod client_state;
mod committed;
mod descriptions;
mod draw;
mod figures;
mod lag;
mod log;
mod results;
mod rules;

pub use draw::KafkaConfig;
pub use results::Figures;
pub(super) use rules::LogAnomaly;

// Names in earlier releases.
#[doc(hidden)]
pub use self::KafkaConfig as Knobs;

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
    /// Return messages of these logs. A client that has already subscribed to keys ignores the offsets given in a scenario file, and
    /// continues from its own position.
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

/// Deserializes the messages of a poll. Accepts `null` for an empty list, as Maelstrom does, because Go writes a nil slice as `null`.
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

impl Workload for Kafka {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "kafka";
    const ABOUT: &'static str =
        "clients append messages to logs and poll them; none may be lost, skipped or out of order";
    const METRICS: &'static [Figure] = figures::METRICS;
    type Config = KafkaConfig;
    type Witness = ();
    type Figures = Figures;

    fn problem(config: &KafkaConfig) -> Option<(&'static str, String)> {
        config.validation_error()
    }

    fn draw(config: &KafkaConfig, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        draw::draw(config, members, clients, key)
    }

    fn recovery_plan(_: &KafkaConfig, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        let sends = history.iter().filter_map(|entry| match &entry.request {
            Request::Send { key, msg } => Some((key, msg)),
            Request::Poll { .. } | Request::CommitOffsets { .. } | Request::ListCommittedOffsets { .. } => {
                None
            }
        });
        let key = sends.clone().next_back()?.0.clone();
        Some(RecoveryPlan::writing(sends.map(|(_, msg)| msg), move |msg| Request::Send {
            key: key.clone(),
            msg,
        }))
    }

    fn final_request() -> Option<Request> {
        Some(Request::Poll { offsets: Offsets::new() })
    }

    fn is_read(request: &Request) -> bool {
        match request {
            Request::Send { .. } | Request::Poll { .. } | Request::CommitOffsets { .. } => false,
            Request::ListCommittedOffsets { .. } => true,
        }
    }

    fn function(request: &Request) -> &'static str {
        match request {
            Request::Send { .. } => "send",
            Request::Poll { .. } => "poll",
            Request::CommitOffsets { .. } => "commit",
            Request::ListCommittedOffsets { .. } => "assign",
        }
    }

    fn keys(request: &Request) -> Vec<Value> {
        match request {
            Request::Send { key, .. } => vec![key_to_value(key)],
            Request::Poll { offsets } | Request::CommitOffsets { offsets } => {
                offsets.keys().map(|key| key_to_value(key)).collect()
            }
            Request::ListCommittedOffsets { keys } => keys.iter().map(|key| key_to_value(key)).collect(),
        }
    }

    fn describe_request(request: &Request) -> Option<String> {
        let Request::Send { key, msg } = request else { return None };
        Some(format!("send {} to key {key:?}", msg.to_short_text()))
    }

    fn describe_response(response: &Response) -> Option<String> {
        if let Response::SendOk { offset } = response { Some(format!("offset {offset}")) } else { None }
    }

    fn memory() -> Option<Box<dyn ClientSession<Request, Response>>> {
        Some(Box::new(client_state::Consumers::default()))
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        Synopsis {
            durations: Some(("lag", "lag")),
            ..Synopsis::new(run.describe_answers("right")).with_losses(run)
        }
    }

    fn witness(_: &Members) {}

    fn judge(history: &[Entry], (): &(), run_context: &RunContext<'_>) -> Judged<Figures> {
        figures::judge(history, run_context)
    }
}

/// An operation in the history.
type Entry = EntryOf<Kafka>;

/// Returns a key as a JSON string. All keys that are too long for a value become 0.
fn key_to_value(key: &str) -> Value {
    Value::from_serialize(&key).unwrap_or_else(|_| Value::from(0))
}

fn max_offset(messages: &Entries) -> Option<i64> {
    messages.iter().map(|(offset, _)| *offset).max()
}

/// Returns the messages by key if `op` is a poll that was answered.
fn polled_messages(op: &Entry) -> Option<&BTreeMap<String, Entries>> {
    match &op.outcome {
        Outcome::Ok(Response::PollOk { msgs }) => Some(msgs),
        Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => None,
    }
}

#[cfg(test)]
mod tests;
