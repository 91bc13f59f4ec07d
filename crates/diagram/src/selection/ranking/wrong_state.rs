//! Finds the steps that have last changed the part of the state that is wrong.
//!
//! A node need not store its data in the shape of its responses, so the part is known only by its words.

use rumormill_engine::base::hash::{IndexMap, hash_of};

use crate::selection::events::Events;
use crate::selection::events::contrast::FEW;
use crate::selection::events::differing::WrongPart;
use crate::selection::events::indices::Position;
use crate::selection::wording::changes::{Change, list_keys};

/// How well a change fits the wrong part, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// It has this many of the wrong values. An item fits better than a number, which may be any counter.
    Values { count: usize, is_item: bool },
    /// Its place has this many of the keys.
    Keys(usize),
}

/// Returns the inputs whose handlers have last changed the wrong part at a few nodes, the main nodes first.
/// `failing` is the input of the step that has broken an invariant, if there is one.
pub(super) fn list_last_writers(events: &Events<'_>, failing: Option<Position>) -> Vec<Position> {
    let writers = match failing {
        Some(input) => list_writers_before(events, input),
        None => list_writers_of(events, &events.followed.wrong_part),
    };

    let mut last = IndexMap::default();
    for writer in writers.into_iter().rev() {
        last.entry(events.entries[writer].event.handler()).or_insert(writer);
    }

    let main_nodes = events.focus.list_main_nodes();
    let mut writers: Vec<Position> =
        main_nodes.iter().filter_map(|node| last.shift_remove(&Some(*node))).collect();
    if main_nodes.len() < 2 {
        writers.extend(last.into_values());
    }
    writers.truncate(FEW);
    writers
}

/// Returns the earlier inputs that have changed the place of the rarest change of the failing step.
fn list_writers_before(events: &Events<'_>, failing: Position) -> Vec<Position> {
    let changes = events.entries[failing].changes.iter();
    let Some(wrong) = changes.min_by_key(|change| events.change_counts[&change.kind]) else {
        return Vec::new();
    };

    let earlier = (0..failing.0).map(Position);
    earlier
        .filter(|input| events.entries[*input].changes.iter().any(|change| change.overlaps(wrong)))
        .collect()
}

/// Returns the inputs whose changes fit the wrong part best, in the order of the run.
fn list_writers_of(events: &Events<'_>, part: &WrongPart) -> Vec<Position> {
    let mut fits = Vec::new();
    for (position, entry) in Position::enumerate(events.entries) {
        fits.extend(entry.changes.iter().filter_map(|change| Some((measure_fit(change, part)?, position))));
    }

    let best = fits.iter().map(|(fit, _)| *fit).max();
    fits.into_iter().filter(|(fit, _)| Some(*fit) == best).map(|(_, position)| position).collect()
}

fn measure_fit(change: &Change, part: &WrongPart) -> Option<Fit> {
    let keys: Vec<&str> = list_keys(&change.path).collect();
    let key_count = keys.iter().filter(|key| part.keys.contains(**key)).count();
    if key_count > 0 {
        return Some(Fit::Keys(key_count));
    }

    let found = part
        .values
        .iter()
        .filter(|value| keys.contains(&value.as_str()) || change.data.contains(&hash_of(value)));
    let count = found.count();
    let is_enough = count >= part.values.len().clamp(1, 2);
    is_enough.then_some(Fit::Values { count, is_item: change.number.is_none() })
}
