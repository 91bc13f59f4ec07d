//! Finds the messages and notes that say nothing new, such as heartbeats and retries, and measures how unusual the others are.
//!
//! A *stream* is what one node says with one template, to one receiver, with one fate. An event repeats the previous one of its stream
//! if it follows at the usual pace, and differs only in numbers that change nearly every time, such as a sequence number.

use super::labels::Content;
use super::texts::{Text, Texts};
use super::timeline::{Entry, Event, Fate, Life};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};

/// A stream needs this many events before a number in it can count as always changing.
const MIN_PERIODIC: usize = 5;
/// A pause of this many usual intervals ends a series of repeats.
const MAX_INTERVALS: u64 = 3;

/// An event that is not a repeat, with the repeats that follow it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Series {
    pub(super) position: usize,
    /// The number of events, with the first.
    pub(super) count: usize,
    /// The time of the last one.
    pub(super) until: Time,
    /// The number of events in the whole stream.
    pub(super) stream_length: usize,
    /// How often the stream has news of this sort: 1 for its first event, and otherwise the number of changes of the rarest number
    /// that has changed.
    pub(super) frequency: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Stream {
    node: NodeId,
    receiver: Option<(NodeId, bool)>,
    template: u64,
}

/// Returns all series in order of position. An event for which `stands_alone` holds repeats only an equal one for which it holds too.
pub(super) fn find_series(
    entries: &[Entry],
    texts: &Texts,
    stands_alone: &dyn Fn(usize) -> Option<usize>,
) -> Vec<Series> {
    let mut streams: IndexMap<Stream, Vec<usize>> = IndexMap::default();
    let mut restarts: IndexMap<NodeId, Vec<usize>> = IndexMap::default();
    for (position, entry) in entries.iter().enumerate() {
        let Text { template, content, .. } = *texts.at(position);
        let (node, receiver) = match entry.event {
            Event::Message(..) if content == Content::TcpControl => continue,
            Event::Message(envelope, fate) => (envelope.src, Some((envelope.dst, fate == Fate::Delivered))),
            Event::Note(node, _) => (node, None),
            Event::Life(node, Life::Restarts) => {
                restarts.entry(node).or_default().push(position);
                continue;
            }
            _ => continue,
        };
        streams.entry(Stream { node, receiver, template }).or_default().push(position);
    }
    let mut all = Vec::new();
    for (stream, positions) in &streams {
        let restarts = restarts.get(&stream.node).map_or(&[][..], Vec::as_slice);
        let phase =
            |position| (restarts.partition_point(|restart| *restart < position), stands_alone(position));
        split_stream(entries, texts, positions, &phase, &mut all);
    }
    all.sort_by_key(|series| series.position);
    all
}

/// Appends the series of one stream to `all`. Events in different phases never belong to one series.
fn split_stream(
    entries: &[Entry],
    texts: &Texts,
    positions: &[usize],
    phase: &dyn Fn(usize) -> (usize, Option<usize>),
    all: &mut Vec<Series>,
) {
    let stream_length = positions.len();
    let changed = |pair: &[usize]| {
        let (old, new) = (&texts.at(pair[0]).numbers, &texts.at(pair[1]).numbers);
        (0..old.len().max(new.len())).filter(|index| old.get(*index) != new.get(*index))
    };
    let interval = |pair: &[usize]| entries[pair[1]].at.since(entries[pair[0]].at);
    let mut changes: Vec<usize> = Vec::new();
    for index in positions.windows(2).flat_map(changed) {
        changes.resize(changes.len().max(index + 1), 0);
        changes[index] += 1;
    }
    let mut intervals: Vec<Span> =
        positions.windows(2).map(interval).filter(|span| !span.is_zero()).collect();
    intervals.sort_unstable();
    let longest_pause = match intervals.get(intervals.len() / 2) {
        Some(usual) if stream_length >= MIN_PERIODIC => usual.as_nanos().saturating_mul(MAX_INTERVALS),
        Some(_) | None => Span::from_secs(2).as_nanos(),
    };
    let is_counter =
        |index: &usize| stream_length >= MIN_PERIODIC && 3 * changes[*index] >= 2 * (stream_length - 1);
    let begin = |position: usize, frequency| Series {
        position,
        count: 1,
        until: entries[position].at,
        stream_length,
        frequency,
    };
    let mut series = begin(positions[0], 1);
    for pair in positions.windows(2) {
        let news = changed(pair).filter(|index| !is_counter(index)).map(|index| changes[index]).min();
        let is_same_phase = phase(pair[0]) == phase(pair[1]);
        let is_equal_enough = phase(pair[1]).1.is_none() || changed(pair).next().is_none();
        if news.is_none() && is_same_phase && is_equal_enough && interval(pair).as_nanos() <= longest_pause {
            (series.count, series.until) = (series.count + 1, entries[pair[1]].at);
        } else {
            // A stream that only resumes is as surprising as one whose numbers change now and then.
            let frequency = news.unwrap_or(stream_length.isqrt() + 1);
            all.push(std::mem::replace(&mut series, begin(pair[1], frequency)));
        }
    }
    all.push(series);
}
