//! Broadcast: clients send values to any node, and every node must get them (Maelstrom's broadcast workload).
//!
//! The workload knows no protocol. The judge reports the figures of Jepsen's set-full checker and the strict verdict of
//! [`set_full`](crate::workload::set_full).

use serde::{Deserialize, Serialize};

use crate::base::id::Members;
use crate::base::ratio::Quotient;
use crate::base::rng::Key;
use crate::base::value::{Value, ValueList};
use crate::node::Interface;
use crate::workload::deliveries::PropagationLog;
use crate::workload::load::Load;
use crate::workload::set_figures;
use crate::workload::set_full::{Add, Read, unacknowledged};
use crate::workload::{
    EntryOf, FaultClass, Figure, Judged, Operation, Outcome, Problem, ReadOrWrite, RunContext, Verdict,
    Workload,
};

pub use super::deliveries::Event;
#[doc(hidden)]
pub use super::set_figures::Figures;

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

impl Interface for Broadcast {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for Broadcast {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "broadcast";
    const ABOUT: &'static str = "clients send values; every node must get all of them";
    const METRICS: &'static [Figure] = set_figures::METRICS;
    const ANNOUNCED: &'static [&'static str] = set_figures::ANNOUNCED;
    const SURVIVES: &'static [FaultClass] = &FaultClass::ALL;
    const GREETINGS: u64 = 4;
    type Config = Load;
    type Witness = PropagationLog;
    type Figures = Figures;

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut next_value = 0;
        load.draw(members, clients, key, |stream| match stream.below(2) {
            0 => {
                next_value += 1;
                (Request::Broadcast { message: Value::from(next_value - 1) }, ReadOrWrite::Changes)
            }
            _ => (Request::Read, ReadOrWrite::Reads),
        })
    }

    fn final_request() -> Option<Request> {
        Some(Request::Read)
    }

    fn is_read(request: &Request) -> bool {
        match request {
            Request::Broadcast { .. } => false,
            Request::Read | Request::GossipStats => true,
        }
    }

    fn answers(request: &Request, response: &Response) -> bool {
        match request {
            Request::Broadcast { .. } => matches!(response, Response::BroadcastOk),
            Request::Read => matches!(response, Response::ReadOk { .. }),
            Request::GossipStats => matches!(response, Response::GossipStatsOk { .. }),
        }
    }

    fn function(request: &Request) -> &'static str {
        match request {
            Request::Broadcast { .. } => "broadcast",
            Request::Read => "read",
            Request::GossipStats => "gossip_stats",
        }
    }

    fn witness(members: &Members) -> PropagationLog {
        PropagationLog::new(members)
    }

    fn judge(
        history: &[EntryOf<Broadcast>],
        log: &PropagationLog,
        run_context: &RunContext<'_>,
    ) -> Judged<Figures> {
        let reads = reads(history);
        set_figures::judge(&adds(history), &reads, log, run_context, None).with_problems(unacked_problems(
            history,
            &reads,
            log,
            run_context,
        ))
    }

    fn judge_for(
        _: &Load,
        history: &[EntryOf<Broadcast>],
        log: &PropagationLog,
        run_context: &RunContext<'_>,
        figures: &[&str],
    ) -> Judged<Figures> {
        let reads = reads(history);
        set_figures::judge(&adds(history), &reads, log, run_context, Some(figures))
            .with_problems(unacked_problems(history, &reads, log, run_context))
    }

    fn verdict(
        _: &Load,
        history: &[EntryOf<Broadcast>],
        log: &PropagationLog,
        run_context: &RunContext<'_>,
    ) -> Verdict {
        let reads = reads(history);
        match set_figures::verdict(&adds(history), &reads, log, run_context) {
            Verdict::Pass | Verdict::Unknown
                if !unacked_problems(history, &reads, log, run_context).is_empty() =>
            {
                Verdict::Fail
            }
            verdict => verdict,
        }
    }
}

fn adds(history: &[EntryOf<Broadcast>]) -> Vec<Add<'_>> {
    let ack_index = |entry: &'_ EntryOf<Broadcast>| {
        matches!(entry.outcome, Outcome::Ok(Response::BroadcastOk)).then_some(entry.completed)
    };
    let adds = history.iter().filter_map(|entry| match &entry.request {
        Request::Broadcast { message } => Some(Add {
            value: message,
            node: entry.node,
            invoked: entry.invoked,
            acknowledged: ack_index(entry),
        }),
        Request::Read | Request::GossipStats => None,
    });
    adds.collect()
}

fn reads(history: &[EntryOf<Broadcast>]) -> Vec<Read<'_>> {
    let requests = history.iter().filter(|entry| entry.request == Request::Read);
    let reads = requests.filter_map(|entry| match &entry.outcome {
        Outcome::Ok(Response::ReadOk { messages }) => Some(Read {
            node: entry.node,
            phase: entry.phase,
            invoked: entry.invoked,
            completed: entry.completed,
            values: messages,
        }),
        Outcome::Ok(_) | Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => None,
    });
    reads.collect()
}

/// Returns the value that a request adds.
fn added_value(request: &Request) -> Option<&Value> {
    match request {
        Request::Broadcast { message } => Some(message),
        Request::Read | Request::GossipStats => None,
    }
}

/// Returns problems with values that no node acknowledged: they may not vanish once a read has shown them.
fn unacked_problems(
    history: &[EntryOf<Broadcast>],
    reads: &[Read<'_>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    unacknowledged::problems::<Broadcast>(history, added_value, reads, run_context, |value| {
        log.first_two(value)
    })
}

#[cfg(test)]
mod tests;
