//! Finds the events in which something that is missing in the end should have happened.
//!
//! An absence has no step from which a search for causes could start, so these events take its place: the
//! messages that could have brought a write to a node, or the last contacts with a member.

use std::collections::BTreeMap;

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;

use super::cause_graph::CauseGraph;
use crate::selection::events::Events;
use crate::selection::events::contrast::FEW;
use crate::selection::events::indices::Position;
use crate::selection::timeline::{Event, Fate, Note};
use crate::selection::wording::event_kind::words;
use crate::selection::{Absence, MAX_FOLLOWED_VALUES};

/// The messages to one node from the nodes that have a write.
#[derive(Default)]
struct Offers {
    /// The first one that carries the write and is dropped, if none has arrived before.
    first_drop: Option<Position>,
    carrying: Vec<Position>,
    /// Those that arrive without the write, as far as their bodies show.
    lacking: Vec<Position>,
}

/// Returns the events that show an absence, the most telling first.
pub(super) fn list_chances(events: &Events<'_>, graph: &CauseGraph) -> Vec<Position> {
    match (events.focus.absence, &events.focus.nodes[..]) {
        (Some(Absence::Data), &[node, ..]) if events.followed.writes.is_empty() => {
            list_last_drops(events, node)
        }
        (Some(Absence::Data), _) => list_transfers(events, graph),
        (Some(Absence::Member), &[node, member, ..]) => {
            [list_contacts(events, node, member), list_contacts(events, member, node)].concat()
        }
        // A check may compare any replicas.
        (None, _) if events.focus.is_check => list_transfers(events, graph),
        (Some(Absence::Member | Absence::Progress) | None, _) => Vec::new(),
    }
}

/// Returns where the followed writes were made, their first dropped copies, how they first reach the
/// compared nodes, and then the exchanges that could have repaired the loss.
fn list_transfers(events: &Events<'_>, graph: &CauseGraph) -> Vec<Position> {
    let writes = &events.followed.writes;
    let writes = &writes[..writes.len().min(MAX_FOLLOWED_VALUES)];

    let mut arrivals = Vec::new();
    let mut drops = Vec::new();
    let mut exchanges = Vec::new();
    for write in 0..writes.len() {
        for (node, offers) in collect_offers(events, write) {
            if !events.focus.compares(node) {
                continue;
            }

            // If it is known what is missing, its arrival at a node that has it in the end explains nothing.
            let is_offender = events.focus.nodes.first() == Some(&node);
            if !events.followed.values.is_empty() && !is_offender && !offers.carrying.is_empty() {
                continue;
            }

            arrivals.extend(offers.carrying.first());
            drops.extend(offers.first_drop);
            for message in choose_exchanges(events, write, &offers) {
                exchanges.push(message);
                exchanges.extend(find_reply(events, graph, message));
            }
        }
    }

    let requests = writes.iter().map(|write| write.since).collect();
    [requests, drops, arrivals, exchanges].concat()
}

/// Returns the last few messages that a node has missed. They stand in if it is unknown which write it lacks.
fn list_last_drops(events: &Events<'_>, node: NodeId) -> Vec<Position> {
    let drops = Position::enumerate(events.entries).rev().filter(|(position, entry)| {
        matches!(entry.event, Event::Message(envelope, fate) if envelope.dst == node && fate != Fate::Delivered)
            && !events.is_not_yet_due(*position)
    });
    drops.map(|(position, _)| position).take(FEW).collect()
}

/// Follows the write with this index among the followed ones from node to node.
/// If no message shows its data, the first one from a node that has the write is assumed to carry it.
fn collect_offers(events: &Events<'_>, write: usize) -> IndexMap<NodeId, Offers> {
    let Events { entries, followed, texts, .. } = events;
    let start = followed.writes[write].since;
    let maker = entries[start].event.actor();
    let mut holders: IndexMap<_, _> = maker.map(|node| (node, entries[start].at)).into_iter().collect();

    let mut all_offers: IndexMap<NodeId, Offers> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries).skip(start.0) {
        let Event::Message(envelope, fate) = entry.event else { continue };
        let is_mentioned = followed.mentions[position.0].contains(&write);
        let is_from_holder = holders.get(&envelope.src).is_some_and(|since| *since <= envelope.sent);
        if !(is_mentioned || is_from_holder) || maker == Some(envelope.dst) || !texts.at(position).has_data()
        {
            continue;
        }

        let offers = all_offers.entry(envelope.dst).or_default();
        let is_new = offers.carrying.is_empty();
        let carries = is_mentioned || (is_new && !followed.is_visible(write));
        if fate != Fate::Delivered {
            if carries && is_new && !events.is_not_yet_due(position) {
                offers.first_drop.get_or_insert(position);
            }
        } else if carries {
            offers.carrying.push(position);
            holders.entry(envelope.dst).or_insert(entry.at);
        } else {
            offers.lacking.push(position);
        }
    }
    all_offers
}

/// Returns the messages in which a node should have got a write for good.
///
/// If it has got the write and still lacks it, these are the last copies. Otherwise they are the messages
/// that come closest: they change the same part of the state as the write, or are of a kind that carries
/// data. The first of those has usually skipped the write, and the last one was the last chance.
fn choose_exchanges(events: &Events<'_>, write: usize, offers: &Offers) -> Vec<Position> {
    let Events { entries, followed, texts, focus, .. } = events;
    if focus.is_check {
        return Vec::new();
    }
    if followed.is_visible(write) && !offers.carrying.is_empty() {
        let count = if followed.values.is_empty() { 0 } else { FEW };
        return offers.carrying.iter().rev().take(count).copied().collect();
    }

    let mut by_closeness: BTreeMap<_, Vec<Position>> = BTreeMap::new();
    for &message in &offers.lacking {
        let of_changes =
            entries[message].changes.iter().map(|change| followed.measure_closeness(change)).max();
        by_closeness
            .entry((of_changes, followed.has_data_kind(texts.at(message))))
            .or_default()
            .push(message);
    }

    let Some((_, closest)) = by_closeness.pop_last() else { return Vec::new() };
    vec![closest[0], closest[closest.len() - 1]]
}

/// Returns the reply to a message, which is often why the sender does not try again. If its handler changes
/// the state and sends none, the reply may wait for a sync, and is taken to be the next message of another
/// kind.
fn find_reply(events: &Events<'_>, graph: &CauseGraph, message: Position) -> Option<Position> {
    let Events { entries, texts, .. } = events;
    let step = &graph.steps[graph.find_by_input(message)?];
    let is_reply = |position: &Position| {
        let Event::Message(envelope, _) = entries[*position].event else { return false };
        envelope.src == step.node
            && Some(envelope.dst) == entries[message].event.actor()
            && envelope.sent >= step.at
    };

    let direct = step.effects.iter().copied().find(is_reply);
    if direct.is_some() || entries[message].changes.is_empty() {
        return direct;
    }
    (message.0..entries.len())
        .map(Position)
        .filter(is_reply)
        .find(|reply| texts.at(*reply).kind != texts.at(message).kind)
}

/// The ways in which a node has to do with a member, the most telling first.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Contact {
    /// It emits an event that names the member.
    Decides,
    Hears,
    /// Another node sends it a message that names the member.
    IsTold,
    Misses,
}

/// Returns the last event of each way in which a node has to do with a member.
fn list_contacts(events: &Events<'_>, node: NodeId, member: NodeId) -> Vec<Position> {
    let name = member.to_string();
    let mut last: IndexMap<Contact, Position> = IndexMap::default();
    for (position, entry) in Position::enumerate(events.entries) {
        let contact = match entry.event {
            Event::Note(actor, Note::Emits) if actor == node && has_word(&entry.body, &name) => {
                Contact::Decides
            }
            Event::Message(envelope, _) if envelope.dst != node || events.is_not_yet_due(position) => {
                continue;
            }
            Event::Message(envelope, Fate::Delivered) if envelope.src == member => Contact::Hears,
            Event::Message(envelope, _) if envelope.src == member => Contact::Misses,
            Event::Message(_, Fate::Delivered) if has_word(&entry.body, &name) => Contact::IsTold,
            _ => continue,
        };
        last.insert(contact, position);
    }

    last.sort_keys();
    last.into_values().collect()
}

fn has_word(text: &str, word: &str) -> bool {
    words(text).any(|other| other == word)
}
