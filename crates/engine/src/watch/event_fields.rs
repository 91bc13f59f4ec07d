//! The fields of each kind of event, as traces, transcripts and exports name them
//! (docs/reference/formats.md).
//!
//! This module knows no output format.

use std::fmt;

use super::trace::{CHANGE_LOST, CHECKS, DROP_ANSWER, FILE, LOG, PACKET, SPLIT, WAIT};
use crate::base::id::{ClientId, NodeId};
use crate::node::service::Service;
use crate::node::wire::Payload;
use crate::sim::{Cause, Envelope, PacketHost, TraceEvent};

/// The fields that several kinds of events have.
#[derive(Default)]
pub struct EventFields<'a> {
    pub kind: &'static str,
    /// The sender, or the only node of the event.
    pub src: Option<Endpoint>,
    pub dst: Option<Endpoint>,
    /// Index of the client operation in the schedule.
    pub operation: Option<usize>,
    pub dropped: Option<Cause>,
    pub body: Option<&'a dyn Payload>,
}

impl<'a> EventFields<'a> {
    /// Returns the name of the event's kind, and the common fields that the event has.
    #[inline]
    pub fn from_event(event: &TraceEvent<'a>) -> Self {
        use Endpoint::{Node, Service};

        match *event {
            TraceEvent::Deviates(..) => Self::global("deviation"),
            TraceEvent::FaultBegins(..) => Self::global("fault_begins"),
            TraceEvent::FaultEnds(..) => Self::global("fault_ends"),
            TraceEvent::Start(node, _) => Self::at_node("start", node),
            TraceEvent::Crash(node) => Self::at_node("crash", node),
            TraceEvent::Wipe(node) => Self::at_node("wipe", node),
            TraceEvent::Pause(node) => Self::at_node("pause", node),
            TraceEvent::Resume(node) | TraceEvent::PauseEnds(node) => Self::at_node("resume", node),
            TraceEvent::Invoke(op, client, node, body, _) => {
                Self::request("invoke", op, client, node).with_body(body)
            }
            TraceEvent::Request(op, client, node) => Self::request("request", op, client, node),
            TraceEvent::RequestDropped(op, client, node) => {
                Self::request("drop_request", op, client, node).dropped_by(Cause::Down)
            }
            TraceEvent::RequestUnread(op, client, node) => {
                Self::request("drop_request", op, client, node).dropped_by(Cause::Unread)
            }
            TraceEvent::Response(op, client, node, Ok(body)) => {
                Self::response("ok", op, client, node).with_body(body)
            }
            TraceEvent::Response(op, client, node, Err(_)) => Self::response("error", op, client, node),
            TraceEvent::Late(op, client, node) => Self::response("late", op, client, node),
            TraceEvent::TimedOut(op, client, node) => Self::request("timeout", op, client, node),
            TraceEvent::Deliver(envelope, body) => Self::message("deliver", envelope).with_body(body),
            TraceEvent::Drop(envelope, cause, body) => {
                Self::message("drop", envelope).with_body(body).dropped_by(cause)
            }
            TraceEvent::Asks(node, service, body) => {
                Self::between("ask", Node(node), Service(service)).with_body(body)
            }
            TraceEvent::Told(node, service, body) => {
                Self::between("answer", Service(service), Node(node)).with_body(body)
            }
            TraceEvent::AnswerDropped(node, service, body) => {
                Self::between(DROP_ANSWER, Service(service), Node(node))
                    .with_body(body)
                    .dropped_by(Cause::Down)
            }
            TraceEvent::Sync { node, .. } => Self::at_node("sync", node),
            TraceEvent::Synced { node, .. } => Self::at_node("synced", node),
            TraceEvent::WritesLost(node) | TraceEvent::FilesLost(node, _) => {
                Self::at_node("writes_lost", node)
            }
            TraceEvent::Stall { node, .. } => Self::at_node("stall", node),
            TraceEvent::Timer(node, _) => Self::at_node("timer", node),
            TraceEvent::Event(node, body) => Self::at_node("event", node).with_body(body),
            TraceEvent::Log(node, _) => Self::at_node(LOG, node),
            TraceEvent::ChangeLost(node, _) => Self::at_node(CHANGE_LOST, node),
            TraceEvent::Split(node, _) => Self::at_node(SPLIT, node),
            TraceEvent::File(node, _) => Self::at_node(FILE, node),
            TraceEvent::Wait { node, .. } => Self::at_node(WAIT, node),
            TraceEvent::Packet { src, dst, body, .. } => {
                Self::between(PACKET, src.into(), dst.into()).with_body(body)
            }
        }
    }

    fn global(kind: &'static str) -> Self {
        Self { kind, ..Self::default() }
    }

    fn at_node(kind: &'static str, node: NodeId) -> Self {
        Self { src: Some(Endpoint::Node(node)), ..Self::global(kind) }
    }

    fn between(kind: &'static str, src: Endpoint, dst: Endpoint) -> Self {
        Self { src: Some(src), dst: Some(dst), ..Self::global(kind) }
    }

    fn message(kind: &'static str, envelope: Envelope) -> Self {
        Self::between(kind, Endpoint::Node(envelope.src), Endpoint::Node(envelope.dst))
    }

    fn request(kind: &'static str, operation: usize, client: ClientId, node: NodeId) -> Self {
        let fields = Self::between(kind, Endpoint::Client(client), Endpoint::Node(node));
        Self { operation: Some(operation), ..fields }
    }

    fn response(kind: &'static str, operation: usize, client: ClientId, node: NodeId) -> Self {
        let fields = Self::between(kind, Endpoint::Node(node), Endpoint::Client(client));
        Self { operation: Some(operation), ..fields }
    }

    fn with_body(self, body: &'a dyn Payload) -> Self {
        Self { body: Some(body), ..self }
    }

    fn dropped_by(self, cause: Cause) -> Self {
        Self { dropped: Some(cause), ..self }
    }

    /// Returns whether the node takes part in the event. Faults and deviations involve all nodes.
    pub fn involves(&self, node: NodeId) -> bool {
        self.src.is_none() || [self.src, self.dst].contains(&Some(Endpoint::Node(node)))
    }
}

/// The source or destination of a message, request or response.
#[derive(Clone, Copy, PartialEq)]
pub enum Endpoint {
    Node(NodeId),
    Client(ClientId),
    Service(Service),
    Checks,
}

impl From<PacketHost> for Endpoint {
    fn from(host: PacketHost) -> Endpoint {
        match host {
            PacketHost::Node(node) => Endpoint::Node(node),
            PacketHost::Client(client) => Endpoint::Client(client),
            _ => Endpoint::Checks,
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Node(node) => write!(f, "{node:?}"),
            Endpoint::Client(client) => client.fmt(f),
            Endpoint::Service(service) => service.fmt(f),
            Endpoint::Checks => f.write_str(CHECKS),
        }
    }
}
