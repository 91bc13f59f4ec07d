//! Divides the chosen events into rows, which have no words yet.
//!
//! Events share a row only if no shown event lies between them: a request and its outcome, a fault and its
//! end, equal lines of several nodes, equal messages to one node. The copies of a message share one unless an
//! event of their receiver lies between.

use rumormill_engine::base::hash::IndexSet;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::sim::Envelope;

use super::call_rows::CallPlaces;
use super::candidates::{Candidate, Subject};
use crate::selection::SMALL_CLUSTER;
use crate::selection::events::Events;
use crate::selection::events::indices::Position;
use crate::selection::events::repeats::Series;
use crate::selection::events::requests::Role;
use crate::selection::timeline::{Event, Fate, Life, Note};

/// A chosen event. A request gives two if it has an outcome, and a message one for each drawn copy.
#[derive(Clone, Copy)]
pub(crate) struct Item<'a> {
    pub position: Position,
    pub candidate: &'a Candidate,
}

impl Item<'_> {
    pub(crate) fn is_message(self) -> bool {
        matches!(self.candidate.subject, Subject::Messages(_))
    }

    /// Returns the series that begins with the item, if it is a message or a note.
    pub(crate) fn series(self) -> Option<Series> {
        self.candidate.series().iter().copied().find(|series| series.position == self.position)
    }

    /// Returns whether the item may have an effect at a node, or may result from one there.
    fn concerns(self, events: &Events<'_>, node: NodeId) -> bool {
        match events.entries[self.position].event {
            Event::Message(envelope, _) => envelope.src == node || envelope.dst == node,
            _ => self.candidate.nodes.is_empty() || self.candidate.nodes.contains(&node),
        }
    }
}

/// Returns the nodes to which copies of the chosen messages are drawn.
/// These are the nodes that the candidates need lanes for, and in a small cluster also all other receivers.
pub(crate) fn list_receivers(events: &Events<'_>, chosen: &[&Candidate]) -> IndexSet<NodeId> {
    let mut nodes: IndexSet<NodeId> = chosen.iter().flat_map(|candidate| &candidate.nodes).copied().collect();
    for candidate in chosen {
        if let Subject::Messages(copies) = &candidate.subject
            && events.cluster.len() <= SMALL_CLUSTER
        {
            nodes.extend(copies.iter().map(|copy| envelope_at(events, copy.position).dst));
        }
    }
    nodes
}

/// Returns the number of rows that the candidates need.
pub fn count_rows(events: &Events<'_>, calls: &CallPlaces, chosen: &[&Candidate]) -> usize {
    group(events, calls, chosen).len()
}

/// Divides the events of the chosen candidates into rows, and returns the items of each row.
/// An item joins the row with the other copies of its message, or else the last row, or else begins a new
/// one. It never joins a row across the row of a call.
pub(crate) fn group<'a>(
    events: &Events<'_>,
    calls: &CallPlaces,
    chosen: &[&'a Candidate],
) -> Vec<Vec<Item<'a>>> {
    let mut items = list_items(events, chosen);
    items.retain(|item| !calls.replaced.contains(&item.position));
    items.sort_by_key(|item| item.position);
    move_immediate_answers_up(events, &mut items);

    let mut rows: Vec<Vec<Item<'_>>> = Vec::new();
    for item in items {
        if let Some(index) = find_row_of_copies(events, &rows, item)
            && !has_call_between(calls, rows[index][0], item)
        {
            rows[index].push(item);
        } else if let Some(row) = rows.last_mut()
            && joins(events, row, item)
            && !has_call_between(calls, row[0], item)
        {
            row.push(item);
        } else {
            rows.push(vec![item]);
        }
    }
    rows
}

/// Returns the events that the chosen candidates show, in no particular order.
/// A message gives an item for each drawn copy, and a request a second item for its outcome, unless its
/// one row must show both.
fn list_items<'a>(events: &Events<'_>, chosen: &[&'a Candidate]) -> Vec<Item<'a>> {
    let receivers = list_receivers(events, chosen);
    let mut items = Vec::new();
    for candidate in chosen {
        if let Subject::Messages(copies) = &candidate.subject {
            let drawn =
                copies.iter().filter(|copy| receivers.contains(&envelope_at(events, copy.position).dst));
            items.extend(drawn.map(|copy| Item { position: copy.position, candidate }));
            continue;
        }

        items.push(Item { position: candidate.position, candidate });
        if let Subject::Request(index) = candidate.subject
            && let Some(end) = events.requests[index].end
            && !events.must_show(&events.requests[index])
        {
            items.push(Item { position: end, candidate });
        }
    }
    items
}

/// Moves each immediate answer up to its request. The handler has answered before the messages that it sent
/// have arrived. It stays below the notes of the handler, and below requests whose overlap a proof may need.
fn move_immediate_answers_up(events: &Events<'_>, items: &mut [Item<'_>]) {
    for index in 1..items.len() {
        let answer = items[index];
        if !is_immediate_answer(events, answer) {
            continue;
        }

        let passed = items[..index].iter().rev().take_while(|item| match item.candidate.subject {
            Subject::Request(other) => {
                item.position != answer.candidate.position && events.requests[other].role < Role::Cited
            }
            _ => {
                matches!(item.candidate.subject, Subject::Messages(_) | Subject::Burst(_) | Subject::Load(_))
            }
        });
        let passed_count = passed.count();
        items[index - passed_count..=index].rotate_right(1);
    }
}

fn has_call_between(calls: &CallPlaces, earlier: Item<'_>, later: Item<'_>) -> bool {
    calls.places.iter().any(|&place| earlier.position < place && place <= later.position)
}

/// Returns the index of the last row that begins with another copy of the item's message.
/// Returns `None` if the item is no message, if there is no such row, or if a later row concerns the item's
/// receiver: joining the copies would then show the events of that node in the wrong order.
fn find_row_of_copies(events: &Events<'_>, rows: &[Vec<Item<'_>>], item: Item<'_>) -> Option<usize> {
    let Event::Message(envelope, _) = events.entries[item.position].event else { return None };
    let index = rows.iter().rposition(|row| row[0].candidate.position == item.candidate.position)?;
    let is_separated = rows[index + 1..].iter().flatten().any(|other| other.concerns(events, envelope.dst));
    if is_separated { None } else { Some(index) }
}

/// Returns whether an item is an answer that its node gave at once.
/// The wrong answer does not count, because it ends the diagram.
fn is_immediate_answer(events: &Events<'_>, item: Item<'_>) -> bool {
    let Subject::Request(index) = item.candidate.subject else { return false };
    let request = &events.requests[index];
    request.end == Some(item.position)
        && request.role != Role::Offending
        && events.is_answered_at_once(request)
}

/// Returns whether an item can share `row`, the row directly above it.
/// A row holds either one thing with its sequel, such as a request and its outcome, or the same event at
/// several nodes.
fn joins(events: &Events<'_>, row: &[Item<'_>], item: Item<'_>) -> bool {
    let first = row[0];
    let last = row[row.len() - 1];
    let earlier = &events.entries[first.position];
    let later = &events.entries[item.position];
    let is_same_text = events.texts.at(first.position).hash == events.texts.at(item.position).hash;
    let is_soon = later.at.since(earlier.at) <= events.usual_latency;
    let is_new_node = row.iter().all(|other| other.candidate.nodes.first() != item.candidate.nodes.first());

    match (&last.candidate.subject, &item.candidate.subject) {
        // A request and its outcome, at the same node.
        (Subject::Request(a), Subject::Request(b)) => a == b && earlier.event.actor() == later.event.actor(),
        (Subject::FaultBegins(a), Subject::FaultEnds(b)) => a == b,
        // The stages of one outage of one node.
        (Subject::Life(a, Life::Crashes), Subject::Life(b, Life::LosesWrites | Life::LosesDisk))
        | (
            Subject::Life(a, Life::Crashes | Life::LosesDisk | Life::LosesWrites),
            Subject::Life(b, Life::Restarts),
        )
        | (Subject::Life(a, Life::Pauses), Subject::Life(b, Life::Resumes)) => {
            a == b && row.iter().all(|other| other.candidate.nodes == [*a])
        }
        // The same happens to several nodes at once.
        (Subject::Life(_, a), Subject::Life(_, b)) => {
            let is_uniform = matches!(first.candidate.subject, Subject::Life(_, life) if life == *a);
            // A body lists lost writes, which differ from node to node.
            let has_details = !earlier.body.is_empty() || !later.body.is_empty();
            a == b && is_uniform && !has_details && earlier.at == later.at && is_new_node
        }
        // A question to a service and its answer.
        (Subject::Note(_, Note::Asks(_), asked), Subject::Note(_, Note::Told(_), told)) => {
            row.len() == 1 && events.questions.get(&told.position) == Some(&asked.position)
        }
        (Subject::Note(_, Note::Timer | Note::HasSynced, _), _) => false,
        (Subject::Note(_, a, _), Subject::Note(_, b, _)) => a == b && is_same_text && is_soon && is_new_node,
        // Equal messages from several nodes to one node.
        (Subject::Messages(a), Subject::Messages(b)) => {
            let has_same_receiver = first.candidate.nodes[1] == item.candidate.nodes[1];
            let has_same_fate = fate_at(events, first.position) == fate_at(events, item.position);
            let is_alike = a.len() == 1 && b.len() == 1 && has_same_receiver && has_same_fate;
            // A late message needs its own row, which says when it was sent.
            let is_late = events.is_late(first.position) || events.is_late(item.position);
            is_alike && is_same_text && is_soon && is_new_node && !is_late
        }
        _ => false,
    }
}

pub fn message(events: &Events<'_>, position: Position) -> (Envelope, Fate) {
    match events.entries[position].event {
        Event::Message(envelope, fate) => (envelope, fate),
        _ => unreachable!("the copies of a message are messages"),
    }
}

pub(crate) fn envelope_at(events: &Events<'_>, position: Position) -> Envelope {
    let (envelope, _) = message(events, position);
    envelope
}

pub(crate) fn fate_at(events: &Events<'_>, position: Position) -> Fate {
    let (_, fate) = message(events, position);
    fate
}
