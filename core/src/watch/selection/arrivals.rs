//! Finds when each followed write first reaches the replicas that a problem compares.
//!
//! Replicas that differ have got other updates, or the same ones in another order. Later copies and
//! acknowledgements change neither.

use super::events::Events;
use super::indices::Position;
use super::labels::Content;
use super::mentions::Written;
use super::timeline::{Event, Fate};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::time::Time;

/// Returns the positions of the messages that first bring each followed write to a replica.
/// Delivered messages come first, and then the first dropped attempts. Within each part, messages to the
/// offending node lead. The list is empty unless the problem compares replicas.
pub(super) fn find_arrivals(events: &Events<'_>, followed: &[Written]) -> Vec<Position> {
    let Events { focus, entries, .. } = events;
    if !focus.compares_replicas {
        return Vec::new();
    }

    let writes = followed.iter().enumerate().take(super::MAX_FOLLOWED_VALUES);
    let mut positions: Vec<Position> =
        writes.flat_map(|(index, written)| follow(events, index, written.since)).collect();
    positions.sort_by_key(|position| match entries[*position].event {
        Event::Message(envelope, fate) => {
            (fate != Fate::Delivered, focus.nodes.first() != Some(&envelope.dst))
        }
        _ => unreachable!("only messages arrive"),
    });
    positions
}

/// Returns the positions of the messages that spread one write, whose request is at the position `start`.
/// For each node concerned, these are the first dropped copy, if one precedes the arrival, and the first
/// delivered one. `index` is that of the write among the followed ones. If no message shows its value, any
/// message with data from a node that has the write is assumed to carry it.
fn follow(events: &Events<'_>, index: usize, start: Position) -> Vec<Position> {
    let Events { focus, entries, mentions, texts, .. } = events;
    let messages =
        (start.0..entries.len()).map(Position).filter_map(|position| match entries[position].event {
            Event::Message(envelope, fate) => Some((position, envelope, fate)),
            _ => None,
        });
    let is_visible = messages.clone().any(|(position, ..)| mentions[position.0].contains(&index));

    // The nodes that have the write, each with the time at which it got it.
    let mut holders: IndexMap<_, Time> = IndexMap::default();
    if let Some(node) = entries[start].event.actor() {
        holders.insert(node, entries[start].at);
    }

    let mut missed = IndexSet::default();
    let mut positions = Vec::new();
    for (position, envelope, fate) in messages {
        let carries = if is_visible {
            mentions[position.0].contains(&index)
        } else {
            holders.get(&envelope.src).is_some_and(|since| *since <= envelope.sent)
                && !matches!(texts.at(position).content, Content::TcpOpen | Content::TcpControl)
        };

        if !carries || holders.contains_key(&envelope.dst) {
            continue;
        }

        if fate == Fate::Delivered {
            holders.insert(envelope.dst, entries[position].at);
        } else {
            let is_first_miss = missed.insert(envelope.dst);
            if !is_first_miss {
                continue;
            }
        }

        // A check may compare any nodes.
        if focus.is_check || focus.nodes.contains(&envelope.dst) {
            positions.push(position);
        }
    }
    positions
}
