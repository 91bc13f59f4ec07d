//! Finds the messages and notes that say nothing new, such as heartbeats and retries.
//!
//! A *stream* is what one node says with one template, to one receiver, with one fate. An event repeats the previous one of its stream
//! if it follows at the usual pace, and differs only in numbers that change nearly every time, such as a sequence number.
//! Events with the ids of different requests are never in one stream.

use super::contrast::Novelty;
use super::event_kind::EventKind;
use super::identifiers::find_values;
use super::labels::Content;
use super::texts::{Text, Texts};
use super::timeline::{Entry, Event, Fate, Life, Note};
use crate::base::hash::{IndexMap, IndexSet, hash_of};
use crate::base::id::NodeId;
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};

/// A stream needs this many events before a number in it can count as always changing.
const MIN_PERIODIC: usize = 5;
/// A pause of this many usual intervals ends a series of repeats.
const MAX_INTERVALS: u64 = 3;
/// A longer pause ends a series in a stream that is too short to have a usual interval.
const MAX_RETRY_PAUSE: Span = Span::from_secs(2);

/// An event that is not a repeat, with the repeats that follow it.
#[derive(Clone, Copy, Debug)]
pub struct Series {
    pub position: usize,
    /// The number of events, with the first.
    pub count: usize,
    /// The position of the last one.
    pub last: usize,
    /// Whether a periodic timer caused it, as far as its time shows.
    pub(super) is_on_schedule: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Stream {
    node: NodeId,
    receiver: Option<(NodeId, bool)>,
    template: EventKind,
    /// The hash of the ids of requests that its events have.
    ids: u64,
}

/// Returns all series in order of position. `request_behind` returns the request that an event serves: such an event begins a series.
/// So does each of `triggers`, the positions of events with an unusual effect.
pub(super) fn find_series(
    entries: &[Entry],
    texts: &Texts,
    request_ids: &IndexMap<&str, usize>,
    triggers: &IndexSet<usize>,
    novelties: &[Option<Novelty>],
    request_behind: &dyn Fn(usize) -> Option<usize>,
) -> Vec<Series> {
    let mut streams: IndexMap<Stream, Vec<usize>> = IndexMap::default();
    let mut all = Vec::new();
    let mut restarts: IndexMap<NodeId, Vec<usize>> = IndexMap::default();
    for (position, entry) in entries.iter().enumerate() {
        let Text { template, content, .. } = *texts.at(position);
        let (node, receiver) = match entry.event {
            Event::Message(..) if content == Content::TcpControl => continue,
            Event::Message(_, Fate::Delivered) if content == Content::TcpOpen => continue,
            Event::Message(envelope, fate) => (envelope.src, Some((envelope.dst, fate == Fate::Delivered))),
            // Stalls and waits do not repeat each other, and the order of file operations matters.
            Event::Note(_, Note::Stalls(_) | Note::Waits | Note::File { .. }) => {
                all.push(Series { position, count: 1, last: position, is_on_schedule: false });
                continue;
            }
            Event::Note(node, _) => (node, None),
            Event::Life(node, Life::Restarts) => {
                restarts.entry(node).or_default().push(position);
                continue;
            }
            _ => continue,
        };
        let label = &texts.at(position).label;
        let values = label.fields.iter().chain([&label.head]).flat_map(|text| find_values(text));
        let ids =
            values.filter(|value| request_ids.contains_key(*value)).fold(0, |hash, id| hash_of(&(hash, id)));
        streams.entry(Stream { node, receiver, template, ids }).or_default().push(position);
    }
    for (stream, positions) in &streams {
        let restarts = restarts.get(&stream.node).map_or(&[][..], Vec::as_slice);
        let phase =
            |position| (restarts.partition_point(|restart| *restart < position), request_behind(position));
        split_stream(entries, texts, positions, triggers, novelties, &phase, &mut all);
    }
    all.cold_sort_by_key(|series| series.position);
    all
}

/// Appends the series of one stream to `all`. `phase` returns the number of restarts before an event, and the request that it serves.
fn split_stream(
    entries: &[Entry],
    texts: &Texts,
    positions: &[usize],
    triggers: &IndexSet<usize>,
    novelties: &[Option<Novelty>],
    phase: &dyn Fn(usize) -> (usize, Option<usize>),
    all: &mut Vec<Series>,
) {
    let stream_length = positions.len();
    let changed = |pair: &[usize]| {
        let (old, new) = (&texts.at(pair[0]).numbers, &texts.at(pair[1]).numbers);
        (0..old.len().max(new.len())).filter(|index| old.get(*index) != new.get(*index))
    };
    let mut changes: Vec<usize> = Vec::new();
    for index in positions.windows(2).flat_map(changed) {
        changes.resize(changes.len().max(index + 1), 0);
        changes[index] += 1;
    }
    let is_counter =
        |index: &usize| stream_length >= MIN_PERIODIC && 3 * changes[*index] >= 2 * (stream_length - 1);
    let pace =
        Pace::new(&positions.iter().map(|position| departure(&entries[*position])).collect::<Vec<_>>());
    let begin = |index: usize| {
        let (position, is_on_schedule) = (positions[index], pace.is_on_schedule(index));
        Series { position, count: 1, last: position, is_on_schedule }
    };
    let mut series = begin(0);
    for (pair, index) in positions.windows(2).zip(1..) {
        let has_news = changed(pair).any(|index| !is_counter(&index));
        let [was_late, is_late] =
            [pair[0], pair[1]].map(|position| novelties[position] == Some(Novelty::Late));
        let is_duplicate = novelties[pair[1]] == Some(Novelty::Duplicate);
        let [(old_restarts, old_request), (restarts, request)] = [pair[0], pair[1]].map(phase);
        let is_equal = changed(pair).next().is_none();
        let is_own_story = match (old_request, request) {
            _ if triggers.contains(&pair[1]) || is_late != was_late => true,
            _ if pace.is_on_schedule(index) && series.is_on_schedule => false,
            _ if (is_late || is_duplicate) && (!is_equal || novelties[pair[0]] != novelties[pair[1]]) => true,
            (None, None) => false,
            (Some(_), None) => !is_equal,
            (_, Some(_)) => !is_equal || old_request != request,
        };
        if !has_news && old_restarts == restarts && !is_own_story && !pace.follows_pause(index) {
            (series.count, series.last) = (series.count + 1, pair[1]);
        } else {
            all.push(std::mem::replace(&mut series, begin(index)));
        }
    }
    all.push(series);
}

/// Returns when a node sent a message or wrote a note.
fn departure(entry: &Entry) -> Time {
    match entry.event {
        Event::Message(envelope, _) => envelope.sent,
        _ => entry.at,
    }
}

/// The intervals between the events of a stream, in nanoseconds.
struct Pace {
    intervals: Vec<u64>,
    /// The median of those that are not zero, if the stream is long enough to have a pace.
    usual: Option<u64>,
    /// Whether at least half of them are the usual one.
    is_regular: bool,
}

impl Pace {
    fn new(times: &[Time]) -> Pace {
        let intervals: Vec<u64> =
            times.windows(2).map(|pair| pair[1].as_nanos().abs_diff(pair[0].as_nanos())).collect();
        let mut sorted: Vec<u64> = intervals.iter().copied().filter(|interval| *interval > 0).collect();
        sorted.sort_unstable();
        let usual = sorted.get(sorted.len() / 2).copied().filter(|_| times.len() >= MIN_PERIODIC);
        let pace = Pace { intervals, usual, is_regular: false };
        let usual_count = sorted.iter().filter(|interval| pace.is_usual(**interval)).count();
        Pace { is_regular: usual_count + 1 >= MIN_PERIODIC && 2 * usual_count >= sorted.len(), ..pace }
    }

    fn is_usual(&self, interval: u64) -> bool {
        self.usual.is_some_and(|usual| interval.abs_diff(usual) <= usual / 20)
    }

    /// Returns whether an event comes at the usual interval after the previous one, or, if it is the first, before the next.
    fn is_on_schedule(&self, index: usize) -> bool {
        self.is_regular && self.is_usual(self.intervals[index.saturating_sub(1)])
    }

    fn follows_pause(&self, index: usize) -> bool {
        let longest =
            self.usual.map_or(MAX_RETRY_PAUSE.as_nanos(), |usual| usual.saturating_mul(MAX_INTERVALS));
        self.intervals[index - 1] > longest
    }
}
