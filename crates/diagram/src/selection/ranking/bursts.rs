//! Finds *bursts*: many similar messages on one link, or requests to one node, at almost the same time.
//!
//! Unlike repeats, the events of a burst may differ in any value, and may each change the state.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::time::Span;

use crate::selection::events::Events;
use crate::selection::events::indices::Position;
use crate::selection::timeline::Event;
use crate::selection::wording::folding::hash_shape;

/// Minimum number of events in a burst.
const MIN_BURST: usize = 8;
/// Maximum time between two neighbours in a burst that have no common cause.
const MAX_GAP: Span = Span::from_millis(1);

/// Returns the messages or the arrivals of the requests of each burst, in the order of the run.
pub(super) fn find_bursts(events: &Events<'_>) -> Vec<Vec<Position>> {
    let Events { entries, texts, origins, .. } = events;
    let mut groups: IndexMap<_, Vec<Position>> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        let (text, destination) = match (&entry.event, origins[position].input) {
            (Event::Message(envelope, fate), _) => (texts.at(position), Some((envelope.dst, *fate))),
            // The requests of client programs are shown with their calls.
            (Event::Arrives { .. }, Some(invoke)) if !events.has_clients => (texts.at(invoke), None),
            _ => continue,
        };

        if text.has_data() && !events.is_not_yet_due(position) {
            let likeness = (entry.event.actor(), destination, text.kind, hash_shape(&text.label));
            groups.entry(likeness).or_default().push(position);
        }
    }

    let mut bursts = Vec::new();
    for mut group in groups.into_values() {
        group.sort_by_key(|position| entries[*position].departure());
        let runs = group.chunk_by(|earlier, later| is_in_one_burst(events, *earlier, *later));
        bursts.extend(runs.filter(|run| run.len() >= MIN_BURST).map(<[Position]>::to_vec));
    }

    for burst in &mut bursts {
        burst.sort_unstable();
    }
    bursts
}

/// Returns whether two events leave or arrive together, or are equally far from one cause, as the replies to
/// a burst are. The turns of an exchange without latency are no burst.
fn is_in_one_burst(events: &Events<'_>, earlier: Position, later: Position) -> bool {
    let Events { entries, origins, .. } = events;
    let gap = entries[later].departure().since(entries[earlier].departure());
    if origins[later].chain == origins[earlier].chain {
        return origins[later].depth == origins[earlier].depth && gap <= events.usual_latency;
    }
    gap <= MAX_GAP || entries[later].at == entries[earlier].at
}
