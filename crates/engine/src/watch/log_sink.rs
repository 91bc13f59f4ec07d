//! The log of a run as users follow it: what nodes log, send and receive, line by line.
//! This module knows no file and no terminal.
//!
//! For Rust nodes an observer derives the lines from events.
//! Programs pass their own bytes, at once, so a program that hangs is heard, too.

use std::fmt;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::inspection::InspectedState;
use crate::sim::{Observer, TraceEvent};

/// A kind of line in the log of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineKind {
    /// A note, or a line on stderr.
    Log,
    /// A message that a node sends.
    Sent,
    /// A message that a node receives.
    Received,
}

/// The destination of the log of one run. In real time, several threads write to it.
pub trait LogSink: fmt::Debug + Send + Sync {
    /// Returns whether lines of this kind are written anywhere.
    fn wants(&self, kind: LineKind) -> bool;

    /// Writes a line, which has no control characters.
    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str);

    /// Writes a part of a node's own log, exactly as the node wrote it.
    fn write_bytes(&self, node: NodeId, bytes: &[u8]);
}

/// An observer that writes the log of a run of Rust nodes, and forwards all events to the next observer.
pub struct LogObserver<'a, 'b> {
    sink: &'a dyn LogSink,
    next: Option<&'b mut dyn Observer>,
    /// Bodies of the requests in flight, by operation.
    requests: IndexMap<usize, String>,
}

impl<'a, 'b> LogObserver<'a, 'b> {
    pub fn new(sink: &'a dyn LogSink, next: Option<&'b mut dyn Observer>) -> Self {
        LogObserver { sink, next, requests: IndexMap::default() }
    }

    /// Writes a line if a node receives a message, a request or the answer of a service in this event.
    /// The body of a request is only in its `Invoke` event, so it is stored until the request arrives.
    fn write_received(&mut self, now: Time, event: &TraceEvent<'_>) {
        let (dst, line) = match *event {
            TraceEvent::Deliver(envelope, message) => {
                (envelope.dst, format_message(&envelope.src, &envelope.dst, &message.body()))
            }
            TraceEvent::Told(node, service, answer) => {
                (node, format_message(&service, &node, &answer.body()))
            }
            TraceEvent::Request(operation, client, node) => {
                let Some(body) = self.requests.swap_remove(&operation) else { return };
                (node, format_message(&client, &node, &body))
            }
            TraceEvent::Invoke(operation, _, _, request, _) => {
                self.requests.insert(operation, request.body());
                return;
            }
            _ => return,
        };
        self.sink.write_line(now, dst, LineKind::Received, &line);
    }
}

/// Formats a message as Maelstrom's nodes exchange it.
fn format_message(src: &dyn fmt::Display, dst: &dyn fmt::Display, body: &str) -> String {
    crate::base::text::printable(&format!("{{\"src\": \"{src}\", \"dest\": \"{dst}\", \"body\": {body}}}"))
}

impl Observer for LogObserver<'_, '_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Log(node, text) = *event
            && self.sink.wants(LineKind::Log)
        {
            self.sink.write_line(now, node, LineKind::Log, text);
            self.sink.write_bytes(node, format!("{text}\n").as_bytes());
        } else if self.sink.wants(LineKind::Received) {
            self.write_received(now, event);
        }
        self.next.see(now, event);
    }

    fn wants_logs(&self) -> bool {
        self.sink.wants(LineKind::Log) || self.next.wants_logs()
    }

    fn wants_sends(&self) -> bool {
        self.sink.wants(LineKind::Sent)
    }

    fn see_send(&mut self, now: Time, src: NodeId, dst: &dyn fmt::Display, body: &str) {
        self.sink.write_line(now, src, LineKind::Sent, &format_message(&src, dst, body));
    }

    fn wants_states(&self) -> bool {
        self.next.wants_states()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        self.next.see_state(now, node, state);
    }
}
