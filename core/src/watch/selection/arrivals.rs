//! Finds when each followed write first reaches the replicas that a problem compares.
//!
//! Replicas that differ have got other updates, or the same ones in another order. Later copies and
//! acknowledgements change neither.

use super::analysis::Analysis;
use super::labels::Content;
use super::mentions::Written;
use super::timeline::{Event, Fate};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::time::Time;

/// Returns the positions of the first arrivals, and then of the first copies that were dropped before them.
/// Those for the offending node lead.
pub(super) fn find_arrivals(analysis: &Analysis<'_>, followed: &[Written]) -> Vec<usize> {
    let Analysis { focus, entries, .. } = analysis;
    if !focus.compares_replicas {
        return Vec::new();
    }

    let writes = followed.iter().enumerate().take(super::MAX_FOLLOWED_VALUES);
    let mut positions: Vec<usize> =
        writes.flat_map(|(index, written)| follow(analysis, index, written.since)).collect();
    positions.sort_by_key(|position| match entries[*position].event {
        Event::Message(envelope, fate) => {
            (fate != Fate::Delivered, focus.nodes.first() != Some(&envelope.dst))
        }
        _ => unreachable!("only messages arrive"),
    });
    positions
}

/// Follows the write with this index from its request at `start`.
/// If no message shows its value, any message from a node that has it is taken for its carrier.
fn follow(analysis: &Analysis<'_>, index: usize, start: usize) -> Vec<usize> {
    let Analysis { focus, entries, mentions, texts, .. } = analysis;
    let messages = (start..entries.len()).filter_map(|position| match entries[position].event {
        Event::Message(envelope, fate) => Some((position, envelope, fate)),
        _ => None,
    });
    let is_visible = messages.clone().any(|(position, ..)| mentions[position].contains(&index));

    // The nodes that have the write, each with the time at which it got it.
    let mut holders: IndexMap<_, Time> = IndexMap::default();
    if let Some(node) = entries[start].event.actor() {
        holders.insert(node, entries[start].at);
    }

    let mut missed = IndexSet::default();
    let mut positions = Vec::new();
    for (position, envelope, fate) in messages {
        let carries = if is_visible {
            mentions[position].contains(&index)
        } else {
            holders.get(&envelope.src).is_some_and(|since| *since <= envelope.sent)
                && !matches!(texts.at(position).content, Content::TcpOpen | Content::TcpControl)
        };

        if !carries || holders.contains_key(&envelope.dst) {
            continue;
        }

        if fate == Fate::Delivered {
            holders.insert(envelope.dst, entries[position].at);
        } else if !missed.insert(envelope.dst) {
            continue;
        }

        if focus.is_check || focus.nodes.contains(&envelope.dst) {
            positions.push(position);
        }
    }
    positions
}
