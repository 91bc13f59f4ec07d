//! A sequence diagram of a small run for the terminal: a column for each node, time from top to bottom, and only the relevant events.
//!
//! A diagram can *follow* some values, such as the lost ones. It then prefers the messages that carry one of them, and the next message
//! in the opposite direction, which may be the wrong acknowledgement that caused the failure. Otherwise all messages are equally relevant.
//! Repeated lines are folded, and omitted lines are counted. This module knows no protocol.

use std::fmt::Write as _;

use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{Members, NodeId};
use crate::base::text::{printable, truncate_chars};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::Rejection;
use crate::node::wire::Payload;
use crate::sim::{Observer, TraceEvent};
use crate::watch::descriptions::{describe_message_drop, describe_payload, fault};
use crate::watch::recording::is_about_values;
use crate::workload::ReadOrWrite;

mod draw;
mod fold;
mod labels;

use fold::fold_repeats;

const MAX_DIAGRAM_LINES: usize = 40;
/// Maximum length in lines of a diagram that is about certain values but also shows the delivered messages without them.
const MAX_UNFILTERED_LINES: usize = 20;
const MAX_LABEL_CHARS: usize = 44;

/// An observer that collects the events of a run and draws the relevant ones.
#[derive(Debug)]
pub struct SequenceDiagram<'a> {
    /// The followed values: those that the diagram is about. Empty if it is about all messages.
    values: &'a [Value],
    operations: IndexMap<usize, InvokedOperation>,
    /// Nodes that have a followed value, as far as messages and requests show.
    holders: IndexSet<NodeId>,
    /// For each (sender, receiver): the number of messages with a followed value that the receiver has not replied to.
    unanswered: IndexMap<(NodeId, NodeId), u32>,
    down: IndexSet<NodeId>,
    /// Nodes that were up at the beginning of the run.
    initially_up: Vec<NodeId>,
    lines: Vec<DiagramLine>,
    /// Number of lines that are kept at the top when a diagram is too long and its middle is cut out.
    head_lines: usize,
}

#[doc(hidden)]
pub use SequenceDiagram as Lanes;

#[derive(Clone, Copy, Debug)]
struct InvokedOperation {
    relevance: Relevance,
    access: ReadOrWrite,
    /// Index of the line that shows the request.
    line: usize,
}

/// The relevance of an event, most relevant first. The least relevant events are omitted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// The event concerns a followed value, or it is a fault.
    Essential,
    /// A message that could have carried a followed value but did not: the sender has a followed value, and the receiver has none.
    CouldCarry,
    /// A message without a followed value that replies to a message with one.
    Reply,
    /// A request or response without a followed value.
    Request,
    /// A dropped message without a followed value.
    Drop,
    /// The beginning or the end of a sync.
    Sync,
    /// A delivered message without a followed value.
    Message,
    /// A TCP control packet, such as an acknowledgement. Never shown.
    TcpControl,
}

/// An event as a line of the diagram.
#[derive(Clone, Debug)]
struct DiagramLine {
    time: Time,
    relevance: Relevance,
    kind: LineKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum LineKind {
    /// A fault or deviation that concerns several nodes.
    Fault(String),
    /// A change of a node's state.
    State(NodeId, LaneState, String),
    /// A note on one node's lane: a request, a response, a sync, or an event that the node emitted.
    Note(NodeId, String),
    /// A message between nodes. The send time is ignored when two messages are compared.
    Message { src: NodeId, dst: NodeId, label: String, dropped: Option<String>, sent: SentAt },
}

/// The send time of a message. All values compare as equal, so that retries of a message can be folded.
#[derive(Clone, Copy, Debug)]
struct SentAt(Time);

impl PartialEq for SentAt {
    fn eq(&self, _: &SentAt) -> bool {
        true
    }
}

impl Eq for SentAt {}

/// The state of a node after an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LaneState {
    Up,
    Down,
    Paused,
}

#[derive(Clone, Debug)]
enum DiagramRow<'a> {
    Line(&'a DiagramLine),
    /// Replaces lines that repeat the lines above. Holds their number, and the time of the last one.
    Folded(usize, Time),
    /// The number of lines that are omitted here.
    Gap(usize),
}

impl<'a> SequenceDiagram<'a> {
    /// Creates a diagram about the events that involve these values. With no values, it is about all messages.
    pub fn new(values: &'a [Value]) -> SequenceDiagram<'a> {
        SequenceDiagram {
            values,
            operations: IndexMap::default(),
            holders: IndexSet::default(),
            unanswered: IndexMap::default(),
            down: IndexSet::default(),
            initially_up: Vec::new(),
            lines: Vec::new(),
            head_lines: MAX_DIAGRAM_LINES / 2,
        }
    }

    /// Ensures that the last distinct messages are shown even if the diagram is cut. In a run that stopped at a failure, they led up to it.
    pub fn keep_last_messages(&mut self) {
        let mut kept: Vec<&LineKind> = Vec::new();
        for DiagramLine { relevance, kind, .. } in self.lines.iter_mut().rev() {
            if *relevance == Relevance::Message
                && kept.len() < MAX_DIAGRAM_LINES / 2
                && !kept.contains(&&*kind)
            {
                *relevance = Relevance::Essential;
                kept.push(kind);
            }
        }
        self.head_lines = MAX_DIAGRAM_LINES / 8;
    }

    /// Renders the diagram, omitting the least relevant kinds of events until it fits the line limit.
    pub fn render(self, members: &Members) -> String {
        let max_unfiltered = if self.values.is_empty() { MAX_DIAGRAM_LINES } else { MAX_UNFILTERED_LINES };
        let cutoffs = [
            (Relevance::Message, max_unfiltered),
            (Relevance::Sync, MAX_DIAGRAM_LINES),
            (Relevance::Drop, MAX_DIAGRAM_LINES),
            (Relevance::Request, MAX_DIAGRAM_LINES),
            (Relevance::Reply, MAX_DIAGRAM_LINES),
            (Relevance::CouldCarry, MAX_DIAGRAM_LINES),
        ];
        let fits =
            |(cutoff, max_lines): &(Relevance, usize)| fold_repeats(&self.lines, *cutoff).len() <= *max_lines;
        let cutoff = cutoffs.into_iter().find(fits).map_or(Relevance::Essential, |(cutoff, _)| cutoff);
        let mut rows = fold_repeats(&self.lines, cutoff);
        if rows.len() > MAX_DIAGRAM_LINES {
            // One row is needed for the gap itself.
            let tail_lines = MAX_DIAGRAM_LINES - self.head_lines - 1;
            let omitted = self.head_lines..rows.len() - tail_lines;
            rows.splice(omitted.clone(), [DiagramRow::Gap(omitted.len())]);
        }
        let nodes: Vec<NodeId> = members.iter().collect();
        let mut text = draw::draw(&nodes, &self.initially_up, &rows);
        if let Some(omitted) = self.describe_omitted(cutoff) {
            _ = writeln!(text, "not shown: {omitted}");
        }
        text
    }

    crate::former_name!(tell => render(self: Self, members: &Members) -> String);

    /// Describes the events that are less relevant than `cutoff`, such as "12 messages delivered, 3 replies". `None` if there are none.
    fn describe_omitted(&self, cutoff: Relevance) -> Option<String> {
        let count = |kind| self.lines.iter().filter(|line| line.relevance == kind && kind > cutoff).count();
        let counts = [
            (count(Relevance::Message), "messages delivered"),
            (count(Relevance::TcpControl), "acknowledgements of TCP"),
            (count(Relevance::Sync), "beginnings and ends of syncs"),
            (count(Relevance::Drop), "messages dropped"),
            (count(Relevance::Request), "requests and answers"),
            (count(Relevance::Reply), "replies"),
            (count(Relevance::CouldCarry), "messages that could have carried a value"),
        ];
        let nonzero = counts.iter().filter(|(count, _)| *count > 0);
        let parts: Vec<String> = nonzero.map(|(count, text)| format!("{count} {text}")).collect();
        let suffix =
            if self.values.is_empty() { "" } else { "; none carries a value that this diagram follows" };
        (!parts.is_empty()).then(|| format!("{}{suffix}", parts.join(", ")))
    }

    fn add(&mut self, time: Time, relevance: Relevance, kind: LineKind) {
        self.lines.push(DiagramLine { time, relevance, kind });
    }

    /// Adds the note "`prefix`: `payload`". Its relevance is `base`, or `Essential` if the payload has a followed value.
    fn add_note(&mut self, time: Time, base: Relevance, node: NodeId, prefix: &str, payload: &dyn Payload) {
        let relevance = if self.followed_values_in(payload).is_some() { Relevance::Essential } else { base };
        let text = format!("{prefix}: {}", describe_payload(payload, MAX_LABEL_CHARS));
        self.add(time, relevance, LineKind::Note(node, text));
    }

    fn add_fault(&mut self, time: Time, text: String) {
        self.add(time, Relevance::Essential, LineKind::Fault(text));
    }

    /// Records the new state of a node's lane, and adds a line that says "NODE `text`".
    fn set_state(&mut self, time: Time, node: NodeId, state: LaneState, text: &str) {
        if state == LaneState::Down {
            self.down.insert(node);
        } else {
            self.down.swap_remove(&node);
        }
        self.add(time, Relevance::Essential, LineKind::State(node, state, format!("{node} {text}")));
    }

    /// Adds the outcome of the operation with index `op`. If no time has passed since the request, both share one line.
    fn add_outcome(&mut self, time: Time, op: usize, node: NodeId, text: String, relevance: Relevance) {
        let InvokedOperation { relevance: request_relevance, line, .. } = self.operations[&op];
        let relevance = relevance.min(request_relevance);
        match &mut self.lines[line] {
            DiagramLine { time: invoked_at, relevance: line_relevance, kind: LineKind::Note(_, note) }
                if *invoked_at == time =>
            {
                *line_relevance = relevance.min(*line_relevance);
                // Drop the part before the comma: the request's line already names the client and the node.
                let outcome = text.split_once(", ").map_or(text.as_str(), |(_, outcome)| outcome);
                *note += &format!("; {outcome}");
            }
            _ => self.add(time, relevance, LineKind::Note(node, text)),
        }
    }
}

/// Returns the outcome of an operation that failed, in Jepsen's terms: `fail` if it certainly had no effect, otherwise `info`.
fn failure_type(access: ReadOrWrite, is_definite: bool) -> &'static str {
    if is_definite || access == ReadOrWrite::Reads { "fail" } else { "info" }
}

fn describe_rejection(access: ReadOrWrite, rejection: &Rejection) -> String {
    let outcome = failure_type(access, rejection.code.is_definite());
    let (code, text) = rejection.code_and_text();
    format!("{outcome}: error {code}, {}", truncate_chars(&printable(text), MAX_LABEL_CHARS))
}

impl Observer for SequenceDiagram<'_> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        match event {
            // Only deviations of messages get a line. A deviation of a node is shown by the event that it causes, such as a crash.
            TraceEvent::Deviates(index, deviation) if deviation.affects_message() => {
                self.add_fault(time, format!("deviation {index}, {deviation}"));
            }
            TraceEvent::Deviates(..) => {}
            TraceEvent::FaultBegins(index, spec) => {
                self.add_fault(time, format!("begins: {}", fault(*index, spec)))
            }
            TraceEvent::FaultEnds(index, spec) => {
                self.add_fault(time, format!("ends: {}", fault(*index, spec)))
            }
            TraceEvent::Start(node, 0) if time == Time::ZERO => self.initially_up.push(*node),
            TraceEvent::Start(node, 0) => self.set_state(time, *node, LaneState::Up, "starts"),
            TraceEvent::Start(node, _) => self.set_state(time, *node, LaneState::Up, "restarts"),
            TraceEvent::Crash(node) => self.set_state(time, *node, LaneState::Down, "crashes"),
            TraceEvent::Wipe(node) => {
                self.holders.swap_remove(node);
                self.set_state(time, *node, LaneState::Down, "is down, and its disk is lost");
            }
            TraceEvent::Pause(node) if self.down.contains(node) => {
                self.set_state(time, *node, LaneState::Down, "is paused while it is down");
            }
            TraceEvent::Pause(node) => self.set_state(time, *node, LaneState::Paused, "is paused"),
            TraceEvent::PauseEnds(node) => {
                self.set_state(time, *node, LaneState::Down, "is not paused any more, but is down")
            }
            TraceEvent::Resume(node) => self.set_state(time, *node, LaneState::Up, "resumes"),
            TraceEvent::Invoke(operation, client, node, request, access) => {
                let is_followed = self.values.is_empty() || self.followed_values_in(*request).is_some();
                let relevance = if is_followed { Relevance::Essential } else { Relevance::Request };
                let line = self.lines.len();
                self.operations.insert(*operation, InvokedOperation { relevance, access: *access, line });
                let text = format!("{client} asks {node}: {}", describe_payload(*request, MAX_LABEL_CHARS));
                self.add(time, relevance, LineKind::Note(*node, text));
            }
            TraceEvent::RequestDropped(operation, client, node) => {
                let text = format!("request of {client} dropped, {node} is down");
                self.add_outcome(time, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::RequestUnread(operation, client, node) => {
                let text = format!("request of {client} dropped, {node} did not read it");
                self.add_outcome(time, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Response(operation, client, node, answer) => {
                let InvokedOperation { access, .. } = self.operations[operation];
                let (outcome, relevance) = match answer {
                    Ok(response) => {
                        let (outcome, relevance) = self.label_response(*response, access);
                        (format!("ok: {outcome}"), relevance)
                    }
                    Err(rejection) => (describe_rejection(access, rejection), Relevance::Request),
                };
                let text = format!("{node} answers {client}, {outcome}");
                self.add_outcome(time, *operation, *node, text, relevance);
            }
            TraceEvent::TimedOut(operation, client, node) => {
                let InvokedOperation { access, .. } = self.operations[operation];
                let text = format!("{client} gives up on {node}, {}: timed out", failure_type(access, false));
                self.add_outcome(time, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Late(operation, client, node) => {
                let text = format!("{node} answers {client} after the timeout");
                self.add_outcome(time, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Deliver(envelope, message) => {
                let (label, relevance) = self.label_delivery(envelope, *message);
                let sent = SentAt(envelope.sent);
                let kind =
                    LineKind::Message { src: envelope.src, dst: envelope.dst, label, dropped: None, sent };
                self.add(time, relevance, kind);
            }
            TraceEvent::Drop(envelope, cause, message) => {
                let (label, relevance) = self.label_message(envelope, *message, Relevance::Drop);
                let (dropped, sent) = (Some(describe_message_drop(*message, *cause)), SentAt(envelope.sent));
                let kind = LineKind::Message { src: envelope.src, dst: envelope.dst, label, dropped, sent };
                self.add(time, relevance, kind);
            }
            TraceEvent::Request(operation, _, node) => {
                if let Some(invoked) = self.operations.get(operation)
                    && invoked.relevance == Relevance::Essential
                    && invoked.access == ReadOrWrite::Changes
                {
                    self.holders.insert(*node);
                }
            }
            TraceEvent::Asks(node, service, request) => {
                self.add_note(time, Relevance::Message, *node, &format!("{node} asks {service}"), *request);
            }
            TraceEvent::Told(node, service, answer) => {
                let prefix = format!("{service} answers {node}");
                self.add_note(time, Relevance::Message, *node, &prefix, *answer);
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let prefix = format!("answer of {service} dropped, {node} is down");
                self.add_note(time, Relevance::Message, *node, &prefix, *answer);
            }
            TraceEvent::Event(node, event) if !is_about_values(*event) => {
                self.add_note(time, Relevance::Request, *node, &node.to_string(), *event);
            }
            TraceEvent::Sync { node, .. } => {
                self.add(time, Relevance::Sync, LineKind::Note(*node, format!("{node} begins a sync")))
            }
            TraceEvent::Synced { node, .. } => {
                self.add(time, Relevance::Sync, LineKind::Note(*node, format!("{node} has synced")))
            }
            TraceEvent::WritesLost(node) => {
                self.set_state(time, *node, LaneState::Down, "loses unsynced writes")
            }
            TraceEvent::Timer(..) | TraceEvent::Event(..) | TraceEvent::Log(..) => {}
        }
    }
}

#[cfg(test)]
mod tests;
