//! What the tracer knows about a node that has stopped answering, as data for reports.
//!
//! Threads that were already waiting before the hang are usually idle workers, so the report hides them
//! unless they wait for a lock. For C and Go, the report also names the waiting function, unless the
//! executable is stripped.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::sim::TraceEvent;

/// A node that no longer answers at the end of a failing run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hang {
    /// The node.
    pub node: NodeId,
    /// When the waits were observed.
    pub observed_at: Time,
    /// The first of the requests that hang, in a few words, and when it was sent.
    pub first_request: Option<(String, Time)>,
    /// The waits of the node and of the peers that it waits for, the most telling first.
    pub waits: Vec<Wait>,
    /// How to make the node print its stacks, if that is known.
    pub stack_dump: Option<StackDump>,
}

/// Threads of a node that wait for the same thing. The texts have no control characters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The node.
    pub node: NodeId,
    /// Who waits, such as "3 threads in append".
    pub waiter: String,
    /// What for, such as "a reply from n0:7000".
    pub awaited: String,
    /// When the first of them began to wait, if that is known.
    pub since: Option<Time>,
}

/// A signal on which a runtime writes its stacks to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StackDump {
    /// The name of the signal, without SIG.
    pub signal: &'static str,
    /// The id of the process, as its node sees it.
    pub pid: i32,
    /// The variable that the runtime needs for it, as NAME=VALUE.
    pub variable: Option<&'static str>,
}

impl Wait {
    /// Returns the wait as observers get it.
    pub fn as_event(&self) -> TraceEvent<'_> {
        TraceEvent::Wait { node: self.node, waiter: &self.waiter, awaited: &self.awaited, since: self.since }
    }
}
