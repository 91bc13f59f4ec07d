//! Finds the messages that the network has held up or reordered.
//! This module looks at links and times, and does not know what a message says.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::Cause;
use rumormill_engine::sim::deviations::Deviation;

use super::indices::Position;
use super::texts::Texts;
use crate::selection::timeline::{Entry, Event, Fate};

/// When a message was sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Departure {
    at: Time,
    /// This orders the messages of one instant, if it is known.
    number: Option<u64>,
}

impl Departure {
    fn is_certainly_before(self, other: Departure) -> bool {
        self.at < other.at || (self.number.is_some() && self < other)
    }
}

/// Returns the positions of the messages that arrive after a message which was sent later on the same link.
/// Packets that only manage a connection do not count, because no program notices their order.
pub(super) fn find_overtaken(entries: &[Entry], texts: &Texts) -> IndexSet<Position> {
    let mut number_counts: IndexMap<u64, usize> = IndexMap::default();
    for number in entries.iter().filter_map(|entry| entry.send_number) {
        *number_counts.entry(number).or_default() += 1;
    }

    let mut latest_delivered: IndexMap<(NodeId, NodeId), Departure> = IndexMap::default();
    let mut overtaken = IndexSet::default();
    for (position, entry) in Position::enumerate(entries) {
        let Event::Message(envelope, fate @ (Fate::Delivered | Fate::Dropped(Cause::UnderWay))) = entry.event
        else {
            continue;
        };

        if !texts.at(position).has_data() {
            continue;
        }

        // Equal messages that have waited for one sync all have the number of the last.
        let number = entry.send_number.filter(|number| number_counts[number] == 1);
        let departure = Departure { at: envelope.sent, number };
        let link = (envelope.src, envelope.dst);
        let latest = latest_delivered.get(&link).copied().unwrap_or(departure);
        if departure.is_certainly_before(latest) {
            overtaken.insert(position);
        } else if fate == Fate::Delivered {
            latest_delivered.insert(link, departure.max(latest));
        }
    }
    overtaken
}

/// Returns a latency that few messages exceed unless something holds them up.
/// It is a multiple of the median, which a few delayed messages do not move, plus a fixed margin.
pub(super) fn find_usual_latency(entries: &[Entry]) -> Span {
    const MEDIAN_FACTOR: u64 = 4;
    const MARGIN: Span = Span::from_millis(20);

    let mut latencies = Vec::new();
    for entry in entries {
        if let Event::Message(envelope, Fate::Delivered) = entry.event {
            latencies.push(entry.at.since(envelope.sent).as_nanos());
        }
    }

    latencies.sort_unstable();
    let median = latencies.get(latencies.len().saturating_sub(1) / 2).copied().unwrap_or(0);
    Span::from_nanos(median.saturating_mul(MEDIAN_FACTOR).saturating_add(MARGIN.as_nanos()))
}

/// Returns the messages that deviations have lost, delayed or repeated, each known by its link and its times.
pub(super) fn find_deviated(entries: &[Entry]) -> IndexSet<Position> {
    let mut arrivals: IndexMap<_, Vec<Option<Time>>> = IndexMap::default();
    for entry in entries {
        let Event::Deviates(deviation) = &entry.event else { continue };
        let (send, arrival) = match **deviation {
            Deviation::Lose(sent) => ((sent.from, sent.to, sent.at), None),
            Deviation::Delay(late) | Deviation::Duplicate(late) => {
                ((late.from, late.to, late.at), Some(late.until))
            }
            Deviation::Crash(_) | Deviation::Wipe(_) | Deviation::Pause(_) => continue,
        };
        arrivals.entry(send).or_default().push(arrival);
    }

    let mut deviated = IndexSet::default();
    for (position, entry) in Position::enumerate(entries) {
        if let Event::Message(envelope, fate) = entry.event
            && let Some(arrivals) = arrivals.get(&(envelope.src, envelope.dst, envelope.sent))
            && (fate != Fate::Delivered || arrivals.contains(&Some(entry.at)))
        {
            deviated.insert(position);
        }
    }
    deviated
}
