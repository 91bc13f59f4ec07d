//! A recording of a run for pictures: messages, the values that each node learned and when, client
//! operations, crashes and pauses of nodes.
//!
//! This module knows no protocol. It uses the events in which nodes report their values. Without such events,
//! as with real processes, it assumes that a node has each value that it received or returned in a read,
//! until a later read lacks the value.

use std::collections::BTreeMap;
use std::sync::Arc;

use rumormill_diagram::selection::Timeline;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::{Cause, Envelope};
use rumormill_engine::watch::states::recorded::RecordedStates;
use rumormill_engine::workload::{ReadOrWrite, membership};
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::Time;
use rumormill_node::value::Value;

#[cfg(all(unix, feature = "programs"))]
pub mod chain;
mod claims;
mod logs;
pub mod lost_values;
#[cfg(all(unix, feature = "programs"))]
mod observations;
mod reads;
mod recorder;
mod sightings;
pub mod spread;
mod texts;
mod value_paths;
mod values;

pub use logs::RecordedLine;
#[cfg(all(unix, feature = "programs"))]
pub use observations::Observations;
pub use recorder::Recorder;
pub use rumormill_engine::watch::descriptions::bodies::body_type;
pub use rumormill_engine::watch::lost_values::evidence::Evidence;
pub use rumormill_engine::watch::node_events::UpdateKind;
pub use texts::{Names, Texts};
pub use values::value_label as label;

/// All data of a run that a picture may show. Lists are in order of time.
///
/// Messages, values and names are referred to by their index in the lists of this struct.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    /// Messages between nodes, ordered by the time at which they were delivered or dropped.
    pub messages: Vec<Message>,
    /// Each arrival or loss of a value at a node, including duplicate arrivals.
    pub news: Vec<ValueUpdate>,
    /// Dropped messages with a value that the receiver lacked at that time: the index of the message and the
    /// index of the value.
    pub missed: Vec<(u32, u32)>,
    /// Starts, crashes and pauses of nodes.
    pub lives: Vec<(Time, NodeId, Lifecycle)>,
    /// What the crashes of programs have lost, by the index in `lives`.
    pub lost_files: BTreeMap<usize, String>,
    /// The timers that fired, as (time, node, index into `timers`).
    /// A recording for a page keeps only the first 100,000.
    pub firings: Vec<(Time, NodeId, u16)>,
    /// Membership events: changes in a node's view of which peers are alive.
    pub beliefs: Vec<(Time, NodeId, membership::Event)>,
    /// Other events of nodes that are not about values. The number is an index into `event_texts`.
    pub events: Vec<(Time, NodeId, u16)>,
    /// Client operations.
    pub operations: Vec<Operation>,
    /// Injected deviations.
    pub deviations: Vec<(Time, Deviation)>,
    /// Faults, by their index in the schedule.
    pub faults: BTreeMap<usize, RecordedFault>,
    /// Message types.
    pub kinds: Names,
    /// Timer names.
    pub timers: Names,
    /// Descriptions of events.
    pub event_texts: Names,
    /// Request types.
    pub functions: Names,
    /// Labels of the values that spread.
    pub values: Vec<String>,
    /// Bodies of messages, from the start of the recorder's time window until a memory limit is reached.
    pub bodies: Texts,
    /// The time of the last event.
    pub ended: Time,
    /// The value that each label in `values` stands for. Empty if nodes emit events about their values.
    pub given: Vec<Value>,
    /// When a read first returned a value after a start of the node, as (time, node, value index).
    /// Empty if nodes emit events about values.
    pub shown: Vec<(Time, NodeId, u32)>,
    /// The last successful read of each node. Empty if nodes emit events about their values.
    pub last_reads: BTreeMap<NodeId, LastRead>,
    /// The events for the diagram of a failure. Empty unless the recording is for a page.
    pub timeline: Arc<Timeline>,
    /// The last 50,000 log lines, and before them one more for each node that has earlier lines.
    pub logs: Vec<RecordedLine>,
    /// Number of log lines that are not in `logs`.
    pub logs_left_out: u64,
    /// The last file operations and waits of programs, in words. They are limited like `logs`.
    pub activity: Vec<RecordedLine>,
    /// The states of nodes that offer them.
    pub states: RecordedStates,
}

impl Recording {
    /// Iterates over the times at which a node started or resumed.
    fn recoveries(&self) -> impl Iterator<Item = (Time, NodeId)> {
        self.lives
            .iter()
            .filter(|(.., change)| matches!(change, Lifecycle::Starts | Lifecycle::Resumes))
            .map(|&(time, node, _)| (time, node))
    }
}

/// The result of a node's last successful read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastRead {
    /// When the client sent the request.
    pub asked: Time,
    /// Sorted indices of the values in the response.
    pub shown: Vec<u32>,
}

/// A message between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// Sender, receiver and send time.
    pub passage: Envelope,
    /// When the message was delivered or dropped.
    pub at: Time,
    /// Index of its type in [`Recording::kinds`].
    pub kind: u16,
    /// Why the message was dropped, if it was.
    pub dropped: Option<Cause>,
}

/// A node receives or loses a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ValueUpdate {
    /// When it happens.
    pub at: Time,
    /// The node.
    pub node: NodeId,
    /// Index of the value in [`Recording::values`].
    pub value: u32,
    /// What happened to the value at the node.
    pub how: UpdateKind,
    /// Index of the message that delivered the value, if any.
    pub message: Option<u32>,
}

/// A change of a node's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifecycle {
    /// The node starts.
    Starts,
    /// The node crashes and keeps its disk.
    Crashes,
    /// The node loses its disk.
    IsWiped,
    /// The node is paused.
    Pauses,
    /// The pause ends. The node may be down at that time.
    Resumes,
    /// A service response is dropped because the node is down.
    MissesAnswer,
    /// The node begins a blocking sync.
    WaitsForSync,
    /// The blocking sync of the node has finished.
    HasSynced,
    /// The crash of the node has lost unsynced writes.
    LosesWrites,
}

/// A client operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The number of the operation in traces and evidence.
    /// The requests of an operation with several steps share it.
    pub index: usize,
    /// When the client sent the request.
    pub asked: Time,
    /// The client.
    pub client: ClientId,
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The node that sent the response, if there is one. It differs from `node` if the request was forwarded.
    pub responder: Option<NodeId>,
    /// Index of the request type in [`Recording::functions`].
    pub function: u16,
    /// Whether the request only reads or may change something.
    pub effects: ReadOrWrite,
    /// Index of the value that the request contains.
    pub value: Option<u32>,
    /// When the client received the response or timed out.
    pub ended: Option<Time>,
    /// The outcome.
    pub outcome: Outcome,
    /// Number of values that the response lacks although they were acknowledged before the request was sent.
    pub lacks: u32,
    /// The request body, truncated.
    pub request: Box<str>,
    /// The response body, truncated.
    pub answer: Box<str>,
}

/// The outcome of an operation, in Jepsen's terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The operation has no outcome yet.
    Open,
    /// The operation succeeded.
    Ok,
    /// The operation certainly had no effect.
    Fail,
    /// It is unknown whether the operation had an effect.
    Info,
}

/// A fault and the time during which it was active.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordedFault {
    /// When the fault began.
    pub from: Time,
    /// When the fault ended, if it did.
    pub until: Option<Time>,
    /// The fault.
    pub fault: Fault,
}

#[cfg(test)]
mod tests;
