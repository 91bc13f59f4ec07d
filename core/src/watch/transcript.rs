//! A readable transcript of a run: one line for each event, optionally only for a time window or a node.
//!
//! Lines have the same order and the same event names as the [`trace`](crate::watch::trace). This module knows no protocol.

use std::io::{self, Write};

use crate::base::id::NodeId;
use crate::base::text::printable;
use crate::base::time::Time;
use crate::sim::{Cause, Observer, TraceEvent};
use crate::watch::descriptions::{brief, describe_drop, describe_drop_of, fault};
use crate::watch::trace::DROP_ANSWER;

/// Maximum length of a payload's description in characters.
const MAX_CHARS: usize = 100;

/// A filter for events: a time window, and optionally a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// The first timestamp that is included.
    pub from: Time,
    /// The last timestamp that is included.
    pub until: Time,
    /// If set, only events of this node are included. The beginnings and ends of faults always are.
    pub node: Option<NodeId>,
}

impl Window {
    /// A window that includes all events.
    pub const ALL: Window = Window { from: Time::ZERO, until: Time::MAX, node: None };

    /// A window that includes no event.
    pub const NONE: Window = Window { from: Time::MAX, until: Time::ZERO, node: None };
}

/// An observer that writes a transcript.
///
/// The first write error stops the output. [`finish`](Transcript::finish) returns it.
#[derive(Debug)]
pub struct Transcript<W: Write> {
    out: W,
    window: Window,
    error: Option<io::Error>,
    lines_written: u64,
    events: u64,
}

impl<W: Write> Transcript<W> {
    /// Creates a transcript of the events in a window.
    pub fn new(out: W, window: Window) -> Transcript<W> {
        Transcript { out, window, error: None, lines_written: 0, events: 0 }
    }

    /// Flushes the output. Returns the number of events written, and the number of all events.
    ///
    /// # Errors
    /// The first write error.
    pub fn finish(mut self) -> io::Result<(u64, u64)> {
        match self.error.take() {
            Some(error) => Err(error),
            None => self.out.flush().map(|()| (self.lines_written, self.events)),
        }
    }

    fn line(&mut self, time: Time, actors: &str, kind: &str, detail: &str) {
        self.lines_written += 1;
        let line = format!("{:>12}  {actors:<12}  {kind:<12}  {detail}", format_time(time));
        if self.error.is_none() {
            self.error = writeln!(self.out, "{}", line.trim_end()).err();
        }
    }
}

impl<W: Write> Observer for Transcript<W> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        self.events += 1;
        let Window { from, until, node } = self.window;
        let matches_node = node.is_none_or(|node| concerns(event, node));
        if time < from || time > until || !matches_node {
            return;
        }
        let mut line = |actors: String, kind: &str, detail: String| self.line(time, &actors, kind, &detail);
        match event {
            TraceEvent::Deviates(index, deviation) => {
                line(String::new(), "deviation", format!("deviation {index}, {deviation}"))
            }
            TraceEvent::FaultBegins(index, spec) => line(String::new(), "fault_begins", fault(*index, spec)),
            TraceEvent::FaultEnds(index, spec) => line(String::new(), "fault_ends", fault(*index, spec)),
            TraceEvent::Start(node, incarnation) => {
                line(node.to_string(), "start", format!("incarnation {incarnation}"))
            }
            TraceEvent::Crash(node) => line(node.to_string(), "crash", String::new()),
            TraceEvent::Wipe(node) => line(node.to_string(), "wipe", String::new()),
            TraceEvent::Pause(node) => line(node.to_string(), "pause", String::new()),
            TraceEvent::Resume(node) => line(node.to_string(), "resume", String::new()),
            TraceEvent::PauseEnds(node) => line(node.to_string(), "resume", "the node is down".to_owned()),
            TraceEvent::Invoke(_, client, node, request, _) => {
                line(format!("{client} -> {node}"), "invoke", brief(*request, MAX_CHARS));
            }
            TraceEvent::Request(_, client, node) => {
                line(format!("{client} -> {node}"), "request", String::new())
            }
            TraceEvent::RequestDropped(_, client, node) => {
                line(format!("{client} -> {node}"), "drop_request", describe_drop(Cause::Down))
            }
            TraceEvent::RequestUnread(_, client, node) => {
                line(format!("{client} -> {node}"), "drop_request", describe_drop(Cause::Unread))
            }
            TraceEvent::Response(_, client, node, Ok(response)) => {
                line(format!("{node} -> {client}"), "ok", brief(*response, MAX_CHARS));
            }
            TraceEvent::Response(_, client, node, Err(rejection)) => {
                let (code, text) = rejection.code_and_text();
                let text = format!("{code}: {}", printable(text));
                line(format!("{node} -> {client}"), "error", text);
            }
            TraceEvent::Late(_, client, node) => line(format!("{node} -> {client}"), "late", String::new()),
            TraceEvent::TimedOut(_, client, node) => {
                line(format!("{client} -> {node}"), "timeout", String::new())
            }
            TraceEvent::Deliver(envelope, message) => {
                let detail = format!("{} (sent {})", brief(*message, MAX_CHARS), format_time(envelope.sent));
                line(format!("{} -> {}", envelope.src, envelope.dst), "deliver", detail);
            }
            TraceEvent::Drop(envelope, cause, message) => {
                let detail = format!(
                    "{}: {} (sent {})",
                    describe_drop_of(*message, *cause),
                    brief(*message, MAX_CHARS),
                    format_time(envelope.sent)
                );
                line(format!("{} -> {}", envelope.src, envelope.dst), "drop", detail);
            }
            TraceEvent::Asks(node, service, request) => {
                line(format!("{node} -> {service}"), "ask", brief(*request, MAX_CHARS));
            }
            TraceEvent::Told(node, service, answer) => {
                line(format!("{service} -> {node}"), "answer", brief(*answer, MAX_CHARS));
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let detail = format!("{}: {}", describe_drop(Cause::Down), brief(*answer, MAX_CHARS));
                line(format!("{service} -> {node}"), DROP_ANSWER, detail);
            }
            TraceEvent::Timer(node, timer) => {
                line(node.to_string(), "timer", printable(&format!("{timer:?}")))
            }
            TraceEvent::Event(node, event) => line(node.to_string(), "event", brief(*event, MAX_CHARS)),
        }
    }
}

/// Returns a timestamp in seconds with six decimals.
fn format_time(time: Time) -> String {
    let (secs, micros) = (time.as_nanos() / 1_000_000_000, time.as_nanos() / 1_000 % 1_000_000);
    format!("{secs}.{micros:06}s")
}

/// Returns whether a record concerns this node. Beginnings and ends of faults concern every node.
fn concerns(event: &TraceEvent<'_>, node: NodeId) -> bool {
    match event {
        TraceEvent::Deviates(_, deviation) => deviation.nodes().any(|other| other == node),
        TraceEvent::FaultBegins(..) | TraceEvent::FaultEnds(..) => true,
        TraceEvent::Start(subject, _)
        | TraceEvent::Crash(subject)
        | TraceEvent::Wipe(subject)
        | TraceEvent::Pause(subject)
        | TraceEvent::Resume(subject)
        | TraceEvent::PauseEnds(subject)
        | TraceEvent::Invoke(_, _, subject, ..)
        | TraceEvent::Request(_, _, subject)
        | TraceEvent::RequestDropped(_, _, subject)
        | TraceEvent::RequestUnread(_, _, subject)
        | TraceEvent::Response(_, _, subject, _)
        | TraceEvent::Late(_, _, subject)
        | TraceEvent::TimedOut(_, _, subject)
        | TraceEvent::Asks(subject, ..)
        | TraceEvent::Told(subject, ..)
        | TraceEvent::AnswerDropped(subject, ..)
        | TraceEvent::Timer(subject, _)
        | TraceEvent::Event(subject, _) => *subject == node,
        TraceEvent::Deliver(envelope, _) | TraceEvent::Drop(envelope, _, _) => {
            [envelope.src, envelope.dst].contains(&node)
        }
    }
}
