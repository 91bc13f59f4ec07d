//! The operations of clients: planned operations, and the history of their outcomes.

use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;
use crate::node::{Interface, Rejection};

/// A planned operation of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Operation<Q> {
    /// When the client sends the request.
    pub at: Time,
    /// The client that is planned to send the request. If clients have state, a new client may take over for
    /// good. With 5 concurrent clients, for example, c2 is replaced by c7, then by c12.
    pub client: ClientId,
    /// The node that receives the request.
    pub node: NodeId,
    /// The request.
    pub request: Q,
    /// Whether the operation only reads.
    /// Without a response, a read counts as failed, and any other operation has an unknown outcome.
    pub effect: ReadOrWrite,
    /// Whether the operation belongs to the load or to the final reads.
    pub phase: Phase,
}

/// Whether an operation can change the state of the cluster. If not, a missing response counts as a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ReadOrWrite {
    /// The operation only reads.
    Reads,
    /// The operation may have taken effect even if no response arrived.
    Changes,
}

/// The phase of a run that an operation belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// The load, while faults can occur.
    Storm,
    /// The final reads, after the cluster has settled.
    Final,
}

/// The position and the time of an invocation or a completion in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HistoryIndex {
    /// Position in the history, from 0. Invocations and completions are numbered together.
    pub index: u64,
    /// Simulated or real time since the start of the run.
    pub at: Time,
}

/// Why an operation did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reason {
    /// No response arrived before the timeout.
    TimedOut,
    /// The node rejected the request with an error.
    Rejected(Rejection),
    /// The node sent a response that does not [belong](super::Workload::answers) to the request.
    NoAnswer,
}

/// Outcome of an operation, in Jepsen's terms.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome<A> {
    /// The operation was still open when the run stopped.
    Open,
    /// The node answered the request.
    Ok(A),
    /// The operation certainly had no effect.
    Fail(Reason),
    /// The operation may or may not have taken effect.
    Info(Reason),
}

/// One operation of the history.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry<Q, A> {
    /// The client that sent the request.
    /// If the planned client was still waiting for a response, this is its substitute.
    pub client: ClientId,
    /// The node that received the request.
    pub node: NodeId,
    /// The request.
    pub request: Q,
    /// The phase of the run.
    pub phase: Phase,
    /// When the client sent the request.
    pub invoked: HistoryIndex,
    /// When the client learned the outcome.
    pub completed: HistoryIndex,
    /// The outcome.
    pub outcome: Outcome<A>,
}

/// A history entry of workload `W`.
pub type EntryOf<W> = Entry<<W as Interface>::Request, <W as Interface>::Response>;
