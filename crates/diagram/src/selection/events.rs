//! The events of a run up to its violation, with the indices that answer questions about them.
//! This module knows what each event is and which request it serves, but not how much it matters.

use std::cmp::Reverse;

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::wire::{JsonBody, Payload as _};
use rumormill_engine::sim::Cause;
use rumormill_engine::sim::fault::Fault;

use super::Focus;
use super::timeline::tally::{RowKind, Tally};
use super::timeline::{Entry, Event, Fate, Note, Outcome, Timeline};
use super::wording::changes::{list_keys, summarize_changes};
use super::wording::event_kind::{has_digit, words};
use super::wording::labels::Labeller;

pub(crate) mod connections;
pub mod contrast;
mod delays;
pub(crate) mod differing;
pub mod exchanges;
mod fatal_line;
pub(crate) mod followed;
pub mod identifiers;
pub mod indices;
pub(crate) mod lives;
mod mentions;
pub(crate) mod origins;
pub mod remarks;
pub(crate) mod repeats;
pub mod requests;
pub(crate) mod texts;

use connections::Connections;
use contrast::Contrast;
use delays::{find_deviated, find_overtaken, find_usual_latency};
use fatal_line::find_fatal_line;
use followed::{Followed, Sought};
use identifiers::{find_owners, find_request_ids};
use indices::{Position, RequestId};
use lives::Lives;
use origins::{Origin, find_origins};
use remarks::Remarks;
use repeats::{Repeats, find_repeats};
use requests::{Request, Role, find_chains, find_requests, mark_cited, mark_suspects};
use texts::Texts;

/// Maximum length of the causal chain from a request to an event that is attributed to it.
const MAX_DEPTH: u32 = 12;
/// Time after which an error is taken for the timeout of a client program, and not for an answer of its
/// server.
pub const MIN_HANG: Span = Span::from_millis(450);

/// A fault with the positions at which it begins and ends.
#[derive(Clone, Copy, Debug)]
pub struct FaultPeriod<'a> {
    pub fault: &'a Fault,
    pub(super) begin: Position,
    pub end: Option<Position>,
    /// The number of messages that it has dropped.
    pub(super) dropped: usize,
}

/// The indexed events of a run.
pub struct Events<'a> {
    pub focus: &'a Focus,
    /// The events up to the violation.
    pub entries: &'a [Entry],
    /// The serial number of the first event after them, or `u64::MAX`.
    pub end_serial: u64,
    /// The time after which messages and log lines were not kept, if that is before the violation.
    pub full_at: Option<Time>,
    /// Whether no message was discarded.
    pub(super) is_whole: bool,
    /// All nodes, in order.
    pub(super) cluster: Vec<NodeId>,
    pub requests: Vec<Request>,
    /// The values such as "order-38" that only one request has, each with its index in `requests`.
    pub request_ids: IndexMap<&'a str, RequestId>,
    /// The faults, by their index in the schedule.
    pub faults: IndexMap<usize, FaultPeriod<'a>>,
    pub lives: Lives<'a>,
    pub texts: Texts,
    pub(super) origins: Vec<Origin>,
    /// The position of the first fault, or of the first cited request of the load.
    /// What happens before it is harmless.
    pub(super) first_disturbance: Position,
    pub(super) contrast: Contrast,
    pub(super) followed: Followed,
    /// The position of the log line with which a program fails.
    pub fatal_line: Option<Position>,
    /// The positions of the messages that arrive after a later one between the same nodes.
    pub(super) overtaken: IndexSet<Position>,
    /// For each answer of a service that can belong to only one question: the position of that question.
    pub(super) questions: IndexMap<Position, Position>,
    /// How often the run has each kind of change.
    pub(super) change_counts: IndexMap<u64, usize>,
    pub(super) repeats: Repeats,
    pub(super) remarks: Remarks,
    pub(super) connections: Connections,
    pub(super) has_rust_nodes: bool,
    shows_all_writes: bool,
    /// A message that takes longer than this is late.
    pub usual_latency: Span,
    /// The messages that deviations have lost, delayed or repeated.
    pub(super) deviated: IndexSet<Position>,
    /// Whether the clients are programs that send packets.
    pub(super) has_clients: bool,
    pub(super) total: Tally,
    /// For the chains of events that begin or answer a request that matters: its index in `requests`.
    chains: IndexMap<Position, RequestId>,
    /// For each identifier of a request: the position of that request.
    owners: IndexMap<u64, Position>,
}

impl<'a> Events<'a> {
    /// Returns how many rows of a diagram with this height are left for events.
    /// The height counts only up to `MAX_ROWS`, and one row is reserved if the problem needs its own.
    pub fn count_free_rows(&self, height: usize) -> usize {
        let problem_rows = if self.focus.problem.is_some() { 1 } else { 0 };
        height.min(super::MAX_ROWS).saturating_sub(problem_rows)
    }

    /// Indexes the events of a timeline up to the violation that `focus` describes.
    pub fn new(timeline: &'a Timeline, focus: &'a Focus) -> Events<'a> {
        let entries = until_violation(&timeline.entries, focus);
        let mut requests = find_requests(entries);
        let sought = Sought::new(entries, &requests, focus);
        let texts = Texts::new(entries, Labeller { followed: &sought.words });

        mark_cited(&mut requests, entries, &texts, focus);
        let followed = Followed::new(sought, entries, &requests, &texts, focus);
        mark_suspects(&mut requests, &followed.writes);

        let origins = find_origins(entries);
        let chains = find_chains(&requests, &origins);
        let first_disturbance =
            Position(entries.iter().position(|entry| is_disturbance(entry, focus)).unwrap_or(0));
        let full_at = timeline.full_at.or_else(|| timeline.packets.as_ref()?.full_at());

        // The fields that are empty here are derived from the others below.
        let mut events = Events {
            focus,
            entries,
            end_serial: timeline.entries.get(entries.len()).map_or(u64::MAX, |entry| entry.serial),
            full_at: full_at.filter(|at| focus.until.is_none_or(|until| *at <= until)),
            is_whole: timeline.discarded[RowKind::Message] == 0,
            cluster: find_cluster(&timeline.entries),
            faults: find_faults(entries),
            lives: Lives::new(entries),
            contrast: Contrast::new(timeline, entries, &texts, first_disturbance),
            first_disturbance,
            followed,
            overtaken: find_overtaken(entries, &texts),
            questions: find_questions(entries),
            fatal_line: None,
            change_counts: count_changes(entries),
            connections: Connections::new(entries),
            has_rust_nodes: timeline.has_rust_nodes(),
            shows_all_writes: timeline.shows_all_writes,
            repeats: Repeats::default(),
            remarks: Remarks::new(timeline),
            usual_latency: find_usual_latency(entries),
            deviated: find_deviated(entries),
            has_clients: timeline.has_clients(),
            total: count_events(entries, timeline.discarded),
            owners: find_owners(entries, &texts, &origins),
            request_ids: find_request_ids(entries, &requests),
            requests,
            texts,
            origins,
            chains,
        };

        events.fatal_line = find_fatal_line(&events);
        events.repeats = find_repeats(&events);
        events
    }

    /// Returns whether a request is none of the user's, and is not cited. It is neither shown nor counted.
    pub(super) fn is_routine(&self, request: &Request) -> bool {
        request.role < Role::Cited
            && self.focus.routine_request == Some(&self.texts.at(request.invoke).label.head)
    }

    /// Returns whether a request gets exactly one row, whatever its role is.
    pub(super) fn must_show(&self, request: &Request) -> bool {
        self.shows_all_writes && request.is_write()
    }

    /// Returns the positions of the earlier events that [explain](Remarks::list_related) this one.
    pub(super) fn list_related(&self, position: Position) -> Vec<Position> {
        let serials = self.remarks.list_related(&self.entries[position]).iter();
        let found = serials.map(|serial| self.entries.binary_search_by_key(serial, |entry| entry.serial));
        found.flatten().map(Position).collect()
    }

    /// Returns whether an event carries a followed value, or what a cited request wrote.
    pub fn has_mention(&self, position: Position) -> bool {
        !self.followed.mentions[position.0].is_empty()
    }

    /// Returns the index of the request that an event serves, if that request has a role in the failure.
    /// An identifier in the event decides which request that is. Only an event without one is attributed by
    /// its chain of causes.
    pub(super) fn request_behind(&self, position: Position) -> Option<RequestId> {
        match self.named_request(position) {
            Some(index) if self.requests[index].role > Role::Other => Some(index),
            Some(_) => None,
            None => self.request_of_chain(position),
        }
    }

    /// Returns the index of the request whose identifier an event has.
    /// Of several, it is the one that matters most.
    pub(super) fn named_request(&self, position: Position) -> Option<RequestId> {
        let invokes = self.texts.at(position).identifiers.iter().filter_map(|id| self.owners.get(id));
        let indices = invokes.filter_map(|invoke| self.find_request(*invoke));
        indices.max_by_key(|index| self.requests[*index].role)
    }

    /// Returns the index of the request that is sent at this position.
    pub(super) fn find_request(&self, invoke: Position) -> Option<RequestId> {
        self.requests.binary_search_by_key(&invoke, |request| request.invoke).ok().map(RequestId)
    }

    /// Returns the index of the request whose beginning or outcome is in the same chain of causes as an
    /// event.
    /// Only requests with a role in the failure count, and only events from the request on.
    pub(super) fn request_of_chain(&self, position: Position) -> Option<RequestId> {
        let Origin { chain, depth, .. } = self.origins[position];
        let index = *self.chains.get(&chain)?;
        let Request { invoke, end, .. } = self.requests[index];
        // A chain that the request begins counts up to a depth. A chain that begins elsewhere, such as at a
        // timer, counts until it has produced the outcome.
        let is_near =
            if chain == invoke { depth <= MAX_DEPTH } else { end.is_some_and(|end| position < end) };
        if position >= invoke && is_near { Some(index) } else { None }
    }

    /// Returns whether an event is in the first part of a chain of causes that a request begins.
    pub(super) fn is_caused_by_request(&self, position: Position) -> bool {
        let Origin { chain, depth, .. } = self.origins[position];
        depth <= MAX_DEPTH && self.find_request(chain).is_some()
    }

    /// Returns the request with which the node of the offending request began to hang, if it did.
    /// The search goes back from the offending request through the requests to that node, and stops at a
    /// success with the same access (read or write). The result is the earliest one on the way that has hung.
    pub(super) fn first_unanswered(&self) -> Option<&Request> {
        let last = self.requests.iter().rposition(|request| request.role == Role::Offending)?;
        let Request { node, access, .. } = self.requests[last];

        let mut first = None;
        for request in self.requests[..=last].iter().rev().filter(|request| request.node == node) {
            // A node that is stuck in its writes may still answer reads.
            if request.access == access && self.outcome_of(request) == Some(Outcome::Ok) {
                break;
            }
            if self.has_hung(request) {
                first = Some(request);
            }
        }
        first
    }

    pub(super) fn outcome_of(&self, request: &Request) -> Option<Outcome> {
        match self.entries[request.end?].event {
            Event::Ends { outcome, .. } => Some(outcome),
            _ => None,
        }
    }

    /// Returns whether the handler that got a request has answered it, in the instant in which it was sent.
    pub(super) fn is_answered_at_once(&self, request: &Request) -> bool {
        let Some(end) = request.end else { return false };
        // The chain is the request, its arrival and the answer.
        let Origin { chain, depth, .. } = self.origins[end];
        chain == request.invoke && depth == 2 && self.entries[request.invoke].at == self.entries[end].at
    }

    /// Returns whether a request got no answer, or an error so late that it is probably a timeout.
    fn has_hung(&self, request: &Request) -> bool {
        let Some(end) = request.end else { return true };
        match self.outcome_of(request) {
            None | Some(Outcome::TimedOut) => true,
            Some(Outcome::Error(_)) => {
                self.entries[end].at.since(self.entries[request.invoke].at) >= MIN_HANG
            }
            Some(Outcome::Ok | Outcome::Dropped) => false,
        }
    }

    /// Returns whether a message lacks the followed values, although its sender has one and its receiver has
    /// none.
    pub(super) fn withholds_value(&self, position: Position) -> bool {
        let Event::Message(envelope, Fate::Delivered) = self.entries[position].event else { return false };
        let Some(&sender_since) = self.followed.holders.get(&envelope.src) else { return false };

        // The sender must have had the value when it sent the message, not just when the message arrived.
        let sender_has_value = sender_since <= position && self.entries[sender_since].at <= envelope.sent;
        let receiver_has_value =
            self.followed.holders.get(&envelope.dst).is_some_and(|since| *since <= position);
        sender_has_value && !receiver_has_value && self.lacks_values(position)
    }

    /// Returns whether there are followed values, and a message certainly has none of them.
    pub(super) fn lacks_values(&self, position: Position) -> bool {
        self.followed.is_lacked_by(&self.entries[position], self.texts.at(position))
    }

    /// Returns the followed values that the successful response at `position` lacks.
    /// The list is empty for any other event, and for a response whose body was not kept.
    pub(super) fn lacked_values(&self, position: Position) -> Vec<&str> {
        let Entry { event, body, .. } = &self.entries[position];
        if self.focus.values.is_empty()
            || body.is_empty()
            || !matches!(event, Event::Ends { outcome: Outcome::Ok, .. })
        {
            return Vec::new();
        }

        let response = JsonBody::new(body.to_string());
        let lacked = self
            .followed
            .values
            .iter()
            .zip(&self.focus.values)
            .filter(|(_, value)| !response.mentions(value));
        lacked.map(|(text, _)| text.as_str()).collect()
    }

    /// Returns whether a message took much longer than most.
    pub(super) fn is_late(&self, position: Position) -> bool {
        let entry = &self.entries[position];
        let Event::Message(envelope, Fate::Delivered | Fate::Dropped(Cause::UnderWay)) = entry.event else {
            return false;
        };
        entry.at.since(envelope.sent) > self.usual_latency || self.deviated.contains(&position)
    }

    /// Returns whether a message was in flight when the run ended, and had no reason to have arrived by then.
    /// A write at the instant of the failure gives false, so that it can have a row.
    pub(super) fn is_not_yet_due(&self, position: Position) -> bool {
        self.entries[position].event.is_in_flight()
            && !self.entries[position].is_last_write
            && !self.is_late(position)
            && !self.overtaken.contains(&position)
    }

    /// Returns the changes of the handler at `position` in one text. Those that come closest to the followed
    /// writes are named first, then those of a field that the verdict names, and then the rarest.
    pub(super) fn describe_changes(&self, position: Position) -> String {
        let named: IndexSet<&str> = words(&self.focus.sentence).collect();
        summarize_changes(&self.entries[position].changes, |change| {
            let closeness = self.followed.measure_closeness(change);
            let is_named = list_keys(&change.path).any(|key| !has_digit(key) && named.contains(key));
            (!change.is_of_view, Reverse(closeness), !is_named, self.change_counts[&change.kind])
        })
    }
}

/// Returns the entries up to the time of the violation, or all of them if the focus has no such time.
/// If the last event of the cited operations is an outcome at that very time, the entries end with it.
fn until_violation<'a>(entries: &'a [Entry], focus: &Focus) -> &'a [Entry] {
    let Some(until) = focus.until else { return entries };
    let len = entries.iter().rposition(|entry| entry.at <= until).map_or(0, |last| last + 1);
    let entries = &entries[..len];

    match entries.iter().rposition(|entry| is_of_cited_operation(entry, focus)) {
        Some(last) if entries[last].at == until && matches!(entries[last].event, Event::Ends { .. }) => {
            &entries[..=last]
        }
        Some(_) | None => entries,
    }
}

fn is_of_cited_operation(entry: &Entry, focus: &Focus) -> bool {
    match entry.event {
        Event::Invoke { operation, .. } | Event::Ends { operation, .. } => focus.cited(operation).is_some(),
        _ => false,
    }
}

/// Returns whether an event is a fault, or a cited request of the load.
fn is_disturbance(entry: &Entry, focus: &Focus) -> bool {
    match entry.event {
        Event::Invoke { operation, .. } => focus.cited(operation).is_some_and(|cited| !cited.is_final),
        Event::FaultBegins(..) | Event::Deviates(_) => true,
        _ => false,
    }
}

/// Counts these events together with the discarded ones.
fn count_events(entries: &[Entry], discarded: Tally) -> Tally {
    let mut total = discarded;
    for entry in entries {
        total.add(&entry.event, 1);
    }
    total
}

/// Returns the answers whose node has asked their service only once since it last had no question open, each
/// with that question. Answers carry no id, and may overtake each other.
fn find_questions(entries: &[Entry]) -> IndexMap<Position, Position> {
    // For each node and service: the number of open questions, and the question if it is the only one.
    let mut open: IndexMap<_, (usize, Option<Position>)> = IndexMap::default();
    let mut questions = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        match entry.event {
            Event::Note(node, Note::Asks(service)) => {
                let (count, only) = open.entry((node, service)).or_default();
                *only = (*count == 0).then_some(position);
                *count += 1;
            }
            Event::Note(node, Note::Told(service) | Note::MissesAnswer(service)) => {
                let (count, only) = open.entry((node, service)).or_default();
                *count = count.saturating_sub(1);
                questions.extend(only.take().map(|question| (position, question)));
            }
            _ => {}
        }
    }
    questions
}

fn count_changes(entries: &[Entry]) -> IndexMap<u64, usize> {
    let mut counts = IndexMap::default();
    for change in entries.iter().flat_map(|entry| &entry.changes) {
        *counts.entry(change.kind).or_default() += 1;
    }
    counts
}

/// Returns the nodes that act or are sent a message, in order. An address without a node does not count.
fn find_cluster(entries: &[Entry]) -> Vec<NodeId> {
    let mut nodes: IndexSet<NodeId> = IndexSet::default();
    for entry in entries {
        if let Some(actor) = entry.event.actor() {
            nodes.insert(actor);
        }
        if let Event::Message(envelope, fate) = entry.event
            && fate != Fate::Dropped(Cause::Absent)
        {
            nodes.insert(envelope.dst);
        }
    }

    nodes.sort_unstable();
    nodes.into_iter().collect()
}

/// Returns the period of each fault and the number of messages it has dropped, by its index in the schedule.
fn find_faults(entries: &[Entry]) -> IndexMap<usize, FaultPeriod<'_>> {
    let mut faults: IndexMap<usize, FaultPeriod<'_>> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        match &entry.event {
            Event::FaultBegins(index, fault) => {
                faults.insert(*index, FaultPeriod { fault, begin: position, end: None, dropped: 0 });
            }
            Event::FaultEnds(index) => {
                faults.entry(*index).and_modify(|period| period.end = Some(position));
            }
            Event::Message(_, Fate::Dropped(Cause::Cut(index))) => {
                faults.entry(*index).and_modify(|period| period.dropped += 1);
            }
            _ => {}
        }
    }
    faults
}
