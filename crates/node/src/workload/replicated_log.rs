//! A replicated log: clients propose values, and nodes report what they commit.
//! The workload knows nothing of leaders, terms or the storage of entries.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::node::{Call, Context, Interface, Node};

/// The workload `replicated-log`.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ReplicatedLog;

/// A request of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks to append a value. A node may forward it, drop it, or reject it with a definite error.
    Propose {
        /// The value, which also identifies the proposal.
        value: u64,
    },
}

/// A response to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The value is committed.
    ProposeOk {
        /// Its position in the log.
        index: u64,
    },
}

/// What a node reports about its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Event {
    /// The node knows that an entry is committed. It may report that again, for example after a restart.
    Committed {
        /// The position of the entry in the log.
        index: u64,
        /// The proposed value, or `None` for an entry of the protocol itself, such as a no-op.
        value: Option<u64>,
    },
    /// The node has installed a snapshot, so it need not report the entries in it.
    Restored {
        /// The index of the last entry in the snapshot.
        index: u64,
    },
}

impl Interface for ReplicatedLog {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

/// The proposals that a node has accepted from clients, and not answered yet.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Proposals(BTreeMap<u64, Call>);

impl Proposals {
    /// Keeps the call of a proposal until its value is committed.
    pub fn insert(&mut self, value: u64, call: Call) {
        self.0.insert(value, call);
    }

    /// Reports a [committed](Event::Committed) entry, and answers the client that waits for its value here.
    pub fn commit<N: Node<Workload = ReplicatedLog>>(
        &mut self,
        index: u64,
        value: Option<u64>,
        ctx: &mut Context<'_, N>,
    ) {
        ctx.emit(Event::Committed { index, value });
        if let Some(call) = value.and_then(|value| self.0.remove(&value)) {
            ctx.reply(call, Response::ProposeOk { index });
        }
    }
}
