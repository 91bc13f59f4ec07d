//! Type-erased events of a run, which observers receive and the digest covers.

use std::fmt;

use serde::Serialize;

use crate::base::id::{ClientId, NodeId};
use crate::base::time::{Span, Time};
use crate::node::Rejection;
use crate::node::client_hosts::PacketHost;
use crate::node::file_operation::FileOperation;
use crate::node::service::Service;
use crate::node::wire::Payload;
use crate::sim::deviations::Deviation;
use crate::sim::fault::Fault;
use crate::workload::ReadOrWrite;

/// A type-erased event of a run. A trace has one line for each event, and the digest combines their hashes.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum TraceEvent<'a> {
    /// A deviation (a single fault at one message or input) is applied.
    /// The number is its index in the scenario.
    Deviates(usize, &'a Deviation),
    /// A fault begins. The number is its index in the schedule.
    /// A deviation that stops or pauses a node is appended to the schedule.
    FaultBegins(usize, &'a Fault),
    /// A fault ends.
    FaultEnds(usize, &'a Fault),
    /// A node starts. The number says how often it has started before.
    Start(NodeId, u32),
    /// A node goes down and keeps its disk.
    Crash(NodeId),
    /// A node loses its disk. The node goes down unless it is down already.
    Wipe(NodeId),
    /// A node is paused.
    Pause(NodeId),
    /// A paused node resumes.
    Resume(NodeId),
    /// The pause of a node ends while the node is down.
    PauseEnds(NodeId),
    /// A client sends a request: the operation's index in the schedule, the client, the node, the request,
    /// and whether it may change state. One operation can send several requests, one after the other.
    Invoke(usize, ClientId, NodeId, &'a dyn Payload, ReadOrWrite),
    /// A request arrives at its node.
    Request(usize, ClientId, NodeId),
    /// A request is dropped, because its node is down.
    RequestDropped(usize, ClientId, NodeId),
    /// A request is dropped, because its node is a suspended process whose queue is full.
    RequestUnread(usize, ClientId, NodeId),
    /// A client receives a response before its timeout.
    /// The node is the one that sent the response, which may not be the one that was asked.
    Response(usize, ClientId, NodeId, Result<&'a dyn Payload, &'a Rejection>),
    /// A response arrives after the client's timeout.
    Late(usize, ClientId, NodeId),
    /// A client's request times out.
    TimedOut(usize, ClientId, NodeId),
    /// A message is delivered.
    Deliver(Envelope, &'a dyn Payload),
    /// A message is dropped.
    Drop(Envelope, Cause, &'a dyn Payload),
    /// A node's request arrives at a service.
    Asks(NodeId, Service, &'a dyn Payload),
    /// A service's response arrives at the node.
    Told(NodeId, Service, &'a dyn Payload),
    /// A service's response is dropped, because the node is down or has restarted since its request.
    AnswerDropped(NodeId, Service, &'a dyn Payload),
    /// A timer fires.
    Timer(NodeId, &'a dyn fmt::Debug),
    /// A node emits an event.
    Event(NodeId, &'a dyn Payload),
    /// A node requests a sync of its disk.
    Sync {
        /// The node.
        node: NodeId,
        /// Whether the node waits for this sync.
        blocks: bool,
    },
    /// The oldest unfinished sync of a node finishes.
    Synced {
        /// The node.
        node: NodeId,
        /// Whether the node has waited for this sync.
        blocks: bool,
    },
    /// The crash of a node at this instant has lost writes that were not synced.
    WritesLost(NodeId),
    /// Like `WritesLost`, for a node with simulated files. The text lists all that is lost, separated by
    /// "; ", such as "3 unsynced bytes of data/log". It has no control characters, and is no part of the
    /// digest.
    FilesLost(NodeId, &'a str),
    /// A change of a node's durable state that the `WritesLost` before it has undone, such as "term: 2 -> 3".
    /// The text has no control characters. It is an [annotation](TraceEvent::is_annotation).
    ChangeLost(NodeId, &'a str),
    /// A fault `split` cuts the TCP data that a program receives. The text says where, and has no control
    /// characters. For a client of the node, it begins with a name such as "c3: ". It is an
    /// [annotation](TraceEvent::is_annotation).
    Split(NodeId, &'a str),
    /// A node writes a line to its log: a [note](crate::node::Context::note), or a line on a program's
    /// stderr. The text has no control characters. It follows the input that caused it. It is an
    /// [annotation](TraceEvent::is_annotation).
    Log(NodeId, &'a str),
    /// A thread of a traced program begins to wait before a system call, because of a fault `stall`.
    Stall {
        /// The node.
        node: NodeId,
        /// The id of the thread, as the program sees it.
        thread: u32,
        /// The name of the system call.
        call: &'a str,
        /// How long the thread waits.
        lasts: Span,
    },
    /// A node changes or syncs a simulated file. A program's writes to one file that follow each other in
    /// one instant are merged. It follows the input that caused it, and is an
    /// [annotation](TraceEvent::is_annotation).
    File(NodeId, &'a FileOperation),
    /// Threads of a traced program still wait at the end of a run that fails because a node no longer
    /// answers. It is an [annotation](TraceEvent::is_annotation). The texts have no control characters.
    Wait {
        /// The node.
        node: NodeId,
        /// Who waits, such as "3 threads in append".
        waiter: &'a str,
        /// What for, such as "a reply from n0:7000".
        awaited: &'a str,
        /// When the wait began, if that is known.
        since: Option<Time>,
    },
    /// A packet of a client program or of a check arrives, or one for them. The packets that servers have
    /// exchanged during their boot are reported at time 0. It is an [annotation](TraceEvent::is_annotation).
    Packet {
        /// The sender.
        src: PacketHost,
        /// The receiver. A node may be down or paused.
        dst: PacketHost,
        /// When it was sent.
        sent: Time,
        /// The packet, in the same form as one between nodes.
        body: &'a dyn Payload,
    },
}

impl TraceEvent<'_> {
    /// Returns whether the event only shows what happens inside a node or outside the cluster.
    /// Such events are not counted, and are no part of the digest.
    pub fn is_annotation(&self) -> bool {
        matches!(
            self,
            TraceEvent::Log(..)
                | TraceEvent::File(..)
                | TraceEvent::Wait { .. }
                | TraceEvent::Packet { .. }
                | TraceEvent::ChangeLost(..)
                | TraceEvent::Split(..)
        )
    }
}

/// Sender, receiver and send time of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// Sender.
    pub src: NodeId,
    /// Receiver.
    pub dst: NodeId,
    /// Time at which the message was sent.
    pub sent: Time,
}

/// Reason why a message was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[non_exhaustive]
pub enum Cause {
    /// The message was lost at random.
    Loss,
    /// The link was cut when the message was due. The number is the index of the fault in the schedule.
    Cut(usize),
    /// The receiver was down when the message was due.
    Down,
    /// The receiver was paused when the message was due, and went down before it resumed.
    CrashedWhilePaused,
    /// The receiver is not a member of the cluster.
    Absent,
    /// The receiver is a suspended process whose queue is full.
    Unread,
    /// The message was still in flight when the run ended.
    UnderWay,
    /// The message would have waited too long for bandwidth.
    QueueFull,
    /// The message is longer than the network allows.
    TooLong,
}

impl Cause {
    /// Returns whether the message has left its sender, which a limit of bandwidth or size prevents.
    pub const fn was_sent(self) -> bool {
        !matches!(self, Cause::QueueFull | Cause::TooLong)
    }
}
