//! A sequence diagram of a small run for the terminal: a column for each node, time from top to bottom, and only the relevant events.
//!
//! This module knows no protocol. A diagram can follow certain values. Then a message is relevant if it carries one of them, or if it is
//! the next message in the opposite direction, which may be an acknowledgement. A wrong acknowledgement is often the cause of a failure.
//! Without values to follow, all messages are relevant. Repeated lines are folded, and omitted lines are counted.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use crate::base::id::{Members, NodeId};
use crate::base::text::{cut_short, printable};
use crate::base::time::Time;
use crate::base::value::Value;
pub use crate::former_names::sequence_diagram::*;
use crate::node::Rejection;
use crate::node::wire::Payload;
use crate::sim::{Envelope, Observer, TraceEvent};
use crate::watch::descriptions::{PacketKind, brief, describe_drop_of, fault, kind_of, packet_kind, seconds};
use crate::watch::recording::is_about_values;
use crate::workload::ReadOrWrite;

mod draw;
mod fold;

use fold::fold_repeats;

const MAX_DIAGRAM_LINES: usize = 40;
/// A diagram that follows values also shows unrelated delivered messages if everything fits in this many lines.
const MAX_UNFILTERED_LINES: usize = 20;
const MAX_CHARS: usize = 44;

/// An observer that collects the events of a run and draws the relevant ones.
#[derive(Debug)]
pub struct SequenceDiagram<'a> {
    values: &'a [Value],
    operations: BTreeMap<usize, DiagramOp>,
    /// Nodes that have one of the values, according to messages and requests.
    holders: BTreeSet<NodeId>,
    /// For each sender and receiver: number of messages with a value that the receiver has not replied to.
    unanswered: BTreeMap<(NodeId, NodeId), u32>,
    down: BTreeSet<NodeId>,
    /// Nodes that were up at the beginning of the run.
    initially_up: Vec<NodeId>,
    lines: Vec<DiagramLine>,
    /// Number of lines before the gap, if the middle of the diagram must be omitted.
    head_lines: usize,
}

#[derive(Clone, Copy, Debug)]
struct DiagramOp {
    rank: Relevance,
    effects: ReadOrWrite,
    /// Index of the line that shows the request.
    line: usize,
}

/// The relevance of an event, most relevant first. The least relevant events are omitted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// The event concerns a followed value, or it is a fault.
    Key,
    /// A message that could have carried a followed value but did not: the sender has a followed value, and the receiver has none.
    CouldCarry,
    /// The reply to a message with a followed value, if it does not carry such a value itself.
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
    Bookkeeping,
}

/// An event as a line of the diagram.
#[derive(Clone, Debug)]
struct DiagramLine {
    at: Time,
    rank: Relevance,
    kind: LineKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum LineKind {
    /// A fault or deviation that concerns several nodes.
    Fault(String),
    /// A change of a node's state.
    State(NodeId, LaneState, String),
    /// A request or response between a node and a client or service.
    Client(NodeId, String),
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
    DiagramLine(&'a DiagramLine),
    /// The number of further lines that repeat the lines above, and the time of the last one.
    Folded(usize, Time),
    /// The number of lines that are omitted here.
    Gap(usize),
}

impl<'a> SequenceDiagram<'a> {
    /// Creates a diagram that follows these values, or shows all messages if `values` is empty.
    pub fn new(values: &'a [Value]) -> SequenceDiagram<'a> {
        let (operations, initially_up) = (BTreeMap::new(), Vec::new());
        let (holders, unanswered, down) = (BTreeSet::new(), BTreeMap::new(), BTreeSet::new());
        let (lines, head_lines) = (Vec::new(), MAX_DIAGRAM_LINES / 2);
        SequenceDiagram { values, operations, holders, unanswered, down, initially_up, lines, head_lines }
    }

    /// Keeps the last distinct messages in a long diagram. Call it for a run that stopped at its failure, because these messages led to it.
    pub fn keep_last_messages(&mut self) {
        let mut kept: Vec<&LineKind> = Vec::new();
        for DiagramLine { rank, kind, .. } in self.lines.iter_mut().rev() {
            if *rank == Relevance::Message && kept.len() < MAX_DIAGRAM_LINES / 2 && !kept.contains(&&*kind) {
                *rank = Relevance::Key;
                kept.push(kind);
            }
        }
        self.head_lines = MAX_DIAGRAM_LINES / 8;
    }

    /// Renders the diagram, omitting the least relevant kinds of events until it fits the line limit.
    pub fn tell(self, members: &Members) -> String {
        let max_unfiltered = if self.values.is_empty() { MAX_DIAGRAM_LINES } else { MAX_UNFILTERED_LINES };
        let choices = [
            (Relevance::Message, max_unfiltered),
            (Relevance::Sync, MAX_DIAGRAM_LINES),
            (Relevance::Drop, MAX_DIAGRAM_LINES),
            (Relevance::Request, MAX_DIAGRAM_LINES),
            (Relevance::Reply, MAX_DIAGRAM_LINES),
            (Relevance::CouldCarry, MAX_DIAGRAM_LINES),
        ];
        let fits =
            |(cutoff, max_lines): &(Relevance, usize)| fold_repeats(&self.lines, *cutoff).len() <= *max_lines;
        let cutoff = choices.into_iter().find(fits).map_or(Relevance::Key, |(cutoff, _)| cutoff);
        let mut rows = fold_repeats(&self.lines, cutoff);
        if rows.len() > MAX_DIAGRAM_LINES {
            let (first, last) = (self.head_lines, rows.len() - (MAX_DIAGRAM_LINES - self.head_lines) + 1);
            let gap = last - first;
            rows.splice(first..last, [DiagramRow::Gap(gap)]);
        }
        let nodes: Vec<NodeId> = members.iter().collect();
        let mut text = draw::draw(&nodes, &self.initially_up, &rows);
        if let Some(omitted) = self.describe_omitted(cutoff) {
            _ = writeln!(text, "not shown: {omitted}");
        }
        text
    }

    /// Returns how many events of each kind are omitted because they are less relevant than `cutoff`.
    fn describe_omitted(&self, cutoff: Relevance) -> Option<String> {
        let count = |rank| self.lines.iter().filter(|line| line.rank == rank && rank > cutoff).count();
        let counts = [
            (count(Relevance::Message), "messages delivered"),
            (count(Relevance::Bookkeeping), "acknowledgements of TCP"),
            (count(Relevance::Sync), "beginnings and ends of syncs"),
            (count(Relevance::Drop), "messages dropped"),
            (count(Relevance::Request), "requests and answers"),
            (count(Relevance::Reply), "replies"),
            (count(Relevance::CouldCarry), "messages that could have carried a value"),
        ];
        let parts: Vec<String> = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, text)| format!("{count} {text}"))
            .collect();
        let suffix =
            if self.values.is_empty() { "" } else { "; none carries a value that this diagram follows" };
        (!parts.is_empty()).then(|| format!("{}{suffix}", parts.join(", ")))
    }

    fn add(&mut self, at: Time, rank: Relevance, kind: LineKind) {
        self.lines.push(DiagramLine { at, rank, kind });
    }

    /// Returns the followed values that a payload mentions, as text.
    fn values_in(&self, payload: &dyn Payload) -> Option<String> {
        let values = self.values.iter().filter(|value| payload.mentions(value));
        let values: Vec<String> = values.map(|value| printable(&value.text())).collect();
        (!values.is_empty()).then(|| cut_short(&values.join(", "), MAX_CHARS).into_owned())
    }

    /// Returns a message's label and relevance: `Key` if it carries a followed value, otherwise `default`.
    fn label_payload(&self, message: &dyn Payload, default: Relevance) -> (String, Relevance) {
        match self.values_in(message) {
            Some(values) => (format!("{} {values}", kind_of(message)), Relevance::Key),
            None if self.values.is_empty() => (brief(message, MAX_CHARS), default),
            None => (kind_of(message), default),
        }
    }

    /// Returns the relevance of a request or response between a node and a service.
    fn service_rank(&self, payload: &dyn Payload) -> Relevance {
        if self.values_in(payload).is_some() { Relevance::Key } else { Relevance::Message }
    }

    /// Adds the outcome of an operation. It is appended to the line of the request if both have the same timestamp.
    fn add_outcome(&mut self, at: Time, operation: usize, node: NodeId, text: String, rank: Relevance) {
        let DiagramOp { rank: request_rank, line, .. } = self.operations[&operation];
        let rank = rank.min(request_rank);
        match &mut self.lines[line] {
            DiagramLine { at: invoked_at, rank: line_rank, kind: LineKind::Client(_, line) }
                if *invoked_at == at =>
            {
                *line_rank = rank.min(*line_rank);
                // The line already names the client and the node.
                *line +=
                    &format!("; {}", text.split_once(", ").map_or(text.as_str(), |(_, outcome)| outcome));
            }
            _ => self.add(at, rank, LineKind::Client(node, text)),
        }
    }

    /// Returns a message's label and relevance. After a message with a followed value, the next one back without one ranks as `Reply`.
    fn label_message(
        &mut self,
        envelope: &Envelope,
        message: &dyn Payload,
        default: Relevance,
    ) -> (String, Relevance) {
        let (label, rank) = self.label_payload(message, default);
        let Envelope { src, dst, .. } = *envelope;
        match packet_kind(&message.body()) {
            Some(PacketKind::Bookkeeping) => return (label, Relevance::Bookkeeping),
            Some(PacketKind::Opaque) => return (label, rank),
            Some(_) | None => {}
        }
        if rank == Relevance::Key {
            *self.unanswered.entry((src, dst)).or_default() += 1;
        } else if let Some(count) = self.unanswered.get_mut(&(dst, src)).filter(|count| **count > 0) {
            *count -= 1;
            return (brief(message, MAX_CHARS), Relevance::Reply);
        }
        (label, rank)
    }

    /// Like `label_message`, but also tracks which nodes hold a followed value, and flags messages that could have carried one.
    fn label_delivery(&mut self, envelope: &Envelope, message: &dyn Payload) -> (String, Relevance) {
        let (label, rank) = self.label_message(envelope, message, Relevance::Message);
        let Envelope { src, dst, .. } = *envelope;
        match rank {
            Relevance::Key => _ = self.holders.insert(dst),
            _ if packet_kind(&message.body()).is_some_and(|kind| kind != PacketKind::Decoded) => {}
            _ if !self.values.is_empty() && self.holders.contains(&src) && !self.holders.contains(&dst) => {
                return (format!("{label} without {}", self.followed_values()), Relevance::CouldCarry);
            }
            _ => {}
        }
        (label, rank)
    }

    fn followed_values(&self) -> String {
        let values: Vec<String> = self.values.iter().map(|value| printable(&value.text())).collect();
        cut_short(&values.join(", "), MAX_CHARS).into_owned()
    }

    /// Returns a response's label and relevance. A read that lacks the followed values is `Key`, too.
    fn label_response(&self, response: &dyn Payload, effects: ReadOrWrite) -> (String, Relevance) {
        match (self.values_in(response), effects) {
            (Some(values), _) => (format!("{} with {values}", kind_of(response)), Relevance::Key),
            (None, _) if self.values.is_empty() => (brief(response, MAX_CHARS), Relevance::Request),
            (None, ReadOrWrite::Reads) => {
                (format!("{} without {}", kind_of(response), self.followed_values()), Relevance::Key)
            }
            (None, ReadOrWrite::Changes) => (brief(response, MAX_CHARS), Relevance::Request),
        }
    }
}

/// Returns the outcome of an operation that failed, in Jepsen's terms: `fail` if it certainly had no effect, otherwise `info`.
fn failure_type(effects: ReadOrWrite, is_definite: bool) -> &'static str {
    if is_definite || effects == ReadOrWrite::Reads { "fail" } else { "info" }
}

fn describe_rejection(effects: ReadOrWrite, rejection: &Rejection) -> String {
    let word = failure_type(effects, rejection.code.is_definite());
    let (code, text) = rejection.code_and_text();
    format!("{word}: error {code}, {}", cut_short(&printable(text), MAX_CHARS))
}

impl Observer for SequenceDiagram<'_> {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        match event {
            // Deviations that affect a node also produce an event of that node, so only those of messages are added here.
            TraceEvent::Deviates(index, deviation) if deviation.is_of_message() => {
                self.add(at, Relevance::Key, LineKind::Fault(format!("deviation {index}, {deviation}")));
            }
            TraceEvent::Deviates(..) => {}
            TraceEvent::FaultBegins(index, spec) => {
                let text = fault(*index, spec);
                self.add(at, Relevance::Key, LineKind::Fault(format!("begins: {text}")));
            }
            TraceEvent::FaultEnds(index, spec) => {
                let text = fault(*index, spec);
                self.add(at, Relevance::Key, LineKind::Fault(format!("ends: {text}")));
            }
            TraceEvent::Start(node, 0) if at == Time::ZERO => self.initially_up.push(*node),
            TraceEvent::Start(node, 0) => self.set_state(at, *node, LaneState::Up, "starts"),
            TraceEvent::Start(node, _) => self.set_state(at, *node, LaneState::Up, "restarts"),
            TraceEvent::Crash(node) => self.set_state(at, *node, LaneState::Down, "crashes"),
            TraceEvent::Wipe(node) => {
                self.holders.remove(node);
                self.set_state(at, *node, LaneState::Down, "is down, and its disk is lost");
            }
            TraceEvent::Pause(node) if self.down.contains(node) => {
                self.set_state(at, *node, LaneState::Down, "is paused while it is down");
            }
            TraceEvent::Pause(node) => self.set_state(at, *node, LaneState::Paused, "is paused"),
            TraceEvent::PauseEnds(node) => {
                self.set_state(at, *node, LaneState::Down, "is not paused any more, but is down")
            }
            TraceEvent::Resume(node) => self.set_state(at, *node, LaneState::Up, "resumes"),
            TraceEvent::Invoke(operation, client, node, request, effects) => {
                let is_followed = self.values.is_empty() || self.values_in(*request).is_some();
                let rank = if is_followed { Relevance::Key } else { Relevance::Request };
                let line = self.lines.len();
                self.operations.insert(*operation, DiagramOp { rank, effects: *effects, line });
                let text = format!("{client} asks {node}: {}", brief(*request, MAX_CHARS));
                self.add(at, rank, LineKind::Client(*node, text));
            }
            TraceEvent::RequestDropped(operation, client, node) => {
                let text = format!("request of {client} dropped, {node} is down");
                self.add_outcome(at, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::RequestUnread(operation, client, node) => {
                let text = format!("request of {client} dropped, {node} did not read it");
                self.add_outcome(at, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Response(operation, client, node, answer) => {
                let DiagramOp { effects, .. } = self.operations[operation];
                let (outcome, rank) = match answer {
                    Ok(response) => {
                        let (outcome, rank) = self.label_response(*response, effects);
                        (format!("ok: {outcome}"), rank)
                    }
                    Err(rejection) => (describe_rejection(effects, rejection), Relevance::Request),
                };
                let text = format!("{node} answers {client}, {outcome}");
                self.add_outcome(at, *operation, *node, text, rank);
            }
            TraceEvent::TimedOut(operation, client, node) => {
                let DiagramOp { effects, .. } = self.operations[operation];
                let text =
                    format!("{client} gives up on {node}, {}: timed out", failure_type(effects, false));
                self.add_outcome(at, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Late(operation, client, node) => {
                let text = format!("{node} answers {client} after the timeout");
                self.add_outcome(at, *operation, *node, text, Relevance::Request);
            }
            TraceEvent::Deliver(envelope, message) => {
                let (label, rank) = self.label_delivery(envelope, *message);
                let sent = SentAt(envelope.sent);
                let kind =
                    LineKind::Message { src: envelope.src, dst: envelope.dst, label, dropped: None, sent };
                self.add(at, rank, kind);
            }
            TraceEvent::Drop(envelope, cause, message) => {
                let (label, rank) = self.label_message(envelope, *message, Relevance::Drop);
                let (dropped, sent) = (Some(describe_drop_of(*message, *cause)), SentAt(envelope.sent));
                self.add(
                    at,
                    rank,
                    LineKind::Message { src: envelope.src, dst: envelope.dst, label, dropped, sent },
                );
            }
            TraceEvent::Request(operation, _, node) => {
                let op = self.operations.get(operation);
                if op.is_some_and(|op| (op.rank, op.effects) == (Relevance::Key, ReadOrWrite::Changes)) {
                    self.holders.insert(*node);
                }
            }
            TraceEvent::Asks(node, service, request) => {
                let text = format!("{node} asks {service}: {}", brief(*request, MAX_CHARS));
                self.add(at, self.service_rank(*request), LineKind::Client(*node, text));
            }
            TraceEvent::Told(node, service, answer) => {
                let text = format!("{service} answers {node}: {}", brief(*answer, MAX_CHARS));
                self.add(at, self.service_rank(*answer), LineKind::Client(*node, text));
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let text =
                    format!("answer of {service} dropped, {node} is down: {}", brief(*answer, MAX_CHARS));
                self.add(at, self.service_rank(*answer), LineKind::Client(*node, text));
            }
            TraceEvent::Event(node, event) if !is_about_values(*event) => {
                let rank = if self.values_in(*event).is_some() { Relevance::Key } else { Relevance::Request };
                self.add(at, rank, LineKind::Client(*node, format!("{node}: {}", brief(*event, MAX_CHARS))));
            }
            TraceEvent::Sync { node, .. } => {
                self.add(at, Relevance::Sync, LineKind::Client(*node, format!("{node} begins a sync")))
            }
            TraceEvent::Synced { node, .. } => {
                self.add(at, Relevance::Sync, LineKind::Client(*node, format!("{node} has synced")))
            }
            TraceEvent::WritesLost(node) => {
                self.set_state(at, *node, LaneState::Down, "loses unsynced writes")
            }
            TraceEvent::Timer(..) | TraceEvent::Event(..) => {}
        }
    }
}

impl SequenceDiagram<'_> {
    fn set_state(&mut self, at: Time, node: NodeId, state: LaneState, text: &str) {
        if state == LaneState::Down {
            self.down.insert(node);
        } else {
            self.down.remove(&node);
        }
        self.add(at, Relevance::Key, LineKind::State(node, state, format!("{node} {text}")));
    }
}

/// Returns a timestamp, padded to the width of the time column.
fn format_time(at: Time) -> String {
    format!("{:>9}", seconds(at))
}

#[cfg(test)]
mod tests;
