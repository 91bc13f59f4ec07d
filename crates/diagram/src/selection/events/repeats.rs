//! Finds the messages and notes that say nothing new, such as heartbeats and retries.
//!
//! A *stream* is what one node says with one template, to one receiver, with one fate. An event repeats the
//! previous one of its stream if it follows at the usual pace, and differs only in numbers that change nearly
//! every time, such as a sequence number. Events with the ids of different requests are never in one stream,
//! and those that carry different writes never in one series.

use rumormill_engine::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};

use super::Events;
use super::contrast::Novelty;
use super::identifiers::find_values;
use super::indices::Position;
use super::texts::{Text, Texts};
use crate::selection::timeline::{Event, Fate, Life, Note};
use crate::selection::wording::labels::Content;

/// A stream needs this many events before a number in it can count as always changing.
const MIN_PERIODIC: usize = 5;
/// A pause of this many usual intervals ends a series of repeats.
const MAX_INTERVALS: u64 = 3;
/// A longer pause ends a series in a stream that is too short to have a usual interval.
const MAX_RETRY_PAUSE: Span = Span::from_secs(2);

/// An event that is not a repeat, with the repeats that follow it.
#[derive(Clone, Copy, Debug)]
pub struct Series {
    pub position: Position,
    /// The number of events, with the first.
    pub count: usize,
    /// Whether a periodic timer caused it, as far as its time shows.
    pub(crate) is_on_schedule: bool,
    /// Whether it stands for messages that repeat until the end of the run.
    pub(crate) keeps_repeating: bool,
}

impl Series {
    fn single(position: Position) -> Series {
        Series { position, count: 1, is_on_schedule: false, keeps_repeating: false }
    }
}

/// All series of a run.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    /// The series, in order of position.
    pub(crate) series: Vec<Series>,
    /// For each event that is repeated, the position of its next repeat.
    next: IndexMap<Position, Position>,
}

impl Repeats {
    /// Returns whether a series of a periodic timer begins at this position.
    pub(crate) fn is_on_schedule(&self, position: Position) -> bool {
        let index = self.series.binary_search_by_key(&position, |series| series.position);
        index.is_ok_and(|index| self.series[index].is_on_schedule)
    }

    /// Returns the position of the next repeat of an event.
    pub(crate) fn find_next(&self, position: Position) -> Option<Position> {
        self.next.get(&position).copied()
    }

    /// Returns the series, split so that a new one begins at each of the positions `firsts`.
    pub(crate) fn split_at(&self, firsts: &IndexSet<Position>) -> Vec<Series> {
        let mut parts: Vec<Series> = Vec::new();
        for series in &self.series {
            for position in self.list_members(series) {
                match parts.last_mut() {
                    Some(part) if position != series.position && !firsts.contains(&position) => {
                        part.count += 1
                    }
                    Some(_) | None => parts.push(Series { position, count: 1, ..*series }),
                }
            }
        }

        parts.sort_by_key(|series| series.position);
        parts
    }

    /// Iterates over the positions of the events of a series.
    pub(crate) fn list_members(&self, series: &Series) -> impl Iterator<Item = Position> + use<'_> {
        std::iter::successors(Some(series.position), |position| self.find_next(*position)).take(series.count)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Stream {
    node: NodeId,
    receiver: Option<(NodeId, Fate)>,
    note: Option<Note>,
    frame: u64,
    /// The hash of the ids of requests that its events have.
    ids: u64,
}

/// Divides the messages and notes of a run into series of repeats.
/// Packets that only manage a TCP connection are left out, except a dropped attempt to open one.
pub(crate) fn find_repeats(events: &Events<'_>) -> Repeats {
    let Events { entries, texts, .. } = events;
    let mut streams: IndexMap<Stream, Vec<Position>> = IndexMap::default();
    let mut repeats = Repeats::default();
    let mut restarts: IndexMap<NodeId, Vec<Position>> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        let Text { frame, content, .. } = *texts.at(position);
        let (node, receiver, note) = match entry.event {
            Event::Message(..) if content == Content::TcpControl || events.is_not_yet_due(position) => {
                continue;
            }
            Event::Message(_, Fate::Delivered) if content == Content::TcpOpen => continue,
            Event::Message(envelope, fate) => (envelope.src, Some((envelope.dst, fate)), None),
            // What the simulator does to a program is no repeat, and the order of file operations matters.
            Event::Note(
                _,
                Note::Stalls(_) | Note::Waits | Note::Split | Note::OwnPath | Note::File { .. },
            ) => {
                repeats.series.push(Series::single(position));
                continue;
            }
            Event::Note(node, note) => (node, None, Some(note)),
            Event::Life(node, Life::Restarts) => {
                restarts.entry(node).or_default().push(position);
                continue;
            }
            _ => continue,
        };

        let ids = hash_request_ids(events, position);
        streams.entry(Stream { node, receiver, note, frame, ids }).or_default().push(position);
    }

    for (stream, positions) in &streams {
        let restarts = restarts.get(&stream.node).map_or(&[][..], Vec::as_slice);
        split_stream(events, positions, restarts, &mut repeats);
    }

    repeats.series.sort_by_key(|series| series.position);
    repeats
}

/// Returns the hash of the ids of requests in the label of an event.
fn hash_request_ids(events: &Events<'_>, position: Position) -> u64 {
    let label = &events.texts.at(position).label;
    let values = label.fields.iter().chain([&label.head]).flat_map(|text| find_values(text));
    let ids = values.filter(|value| events.request_ids.contains_key(*value));
    ids.fold(0, |hash, id| hash_of(&(hash, id)))
}

/// Divides the events of one stream, at `positions`, into series, and adds those to `repeats`.
/// A new series begins when an event has news, follows a restart or a pause, or stands out otherwise.
/// `restarts` are the positions at which the node of the stream restarts.
fn split_stream(events: &Events<'_>, positions: &[Position], restarts: &[Position], repeats: &mut Repeats) {
    let Events { entries, texts, followed, .. } = events;
    let is_counter = find_counters(texts, positions);
    let departures: Vec<Time> = positions.iter().map(|position| entries[*position].departure()).collect();
    let pace = Pace::new(&departures);

    let mut series = Series { is_on_schedule: pace.is_on_schedule(0), ..Series::single(positions[0]) };
    for index in 1..positions.len() {
        let previous = positions[index - 1];
        let position = positions[index];
        let single = Series { is_on_schedule: pace.is_on_schedule(index), ..Series::single(position) };

        // A counter, such as a sequence number, changes nearly every time, so its change is no news.
        let has_news = changed_numbers(texts, previous, position).any(|number| !is_counter[number])
            || followed.mentions[previous.0] != followed.mentions[position.0];
        // A restart lies between the two events if they have different numbers of restarts before them.
        let follows_restart = restarts.partition_point(|restart| *restart < previous)
            != restarts.partition_point(|restart| *restart < position);
        if has_news
            || follows_restart
            || pace.follows_pause(index)
            || stands_out(events, series, previous, single)
        {
            repeats.series.push(series);
            series = single;
        } else {
            series.count += 1;
            repeats.next.insert(previous, position);
        }
    }

    repeats.series.push(series);
}

/// Iterates over the indices of the numbers that differ between the texts of two events.
fn changed_numbers(texts: &Texts, earlier: Position, later: Position) -> impl Iterator<Item = usize> {
    let old = &texts.at(earlier).numbers;
    let new = &texts.at(later).numbers;
    (0..old.len().max(new.len())).filter(|index| old.get(*index) != new.get(*index))
}

/// Returns for each number in the texts of a stream whether it is a counter, such as a sequence number.
/// A counter changes at least two times out of three, in a stream of at least `MIN_PERIODIC` events. The list
/// ends with the last number that ever changes.
fn find_counters(texts: &Texts, positions: &[Position]) -> Vec<bool> {
    let mut change_counts: Vec<usize> = Vec::new();
    for &[earlier, later] in positions.array_windows() {
        for index in changed_numbers(texts, earlier, later) {
            change_counts.resize(change_counts.len().max(index + 1), 0);
            change_counts[index] += 1;
        }
    }

    let is_long = positions.len() >= MIN_PERIODIC;
    change_counts.iter().map(|count| is_long && 3 * count >= 2 * (positions.len() - 1)).collect()
}

/// Returns whether the event `next` must begin a new series although its text is no news.
/// `series` is the series that it would join, and `previous` is the position of the last event of that.
fn stands_out(events: &Events<'_>, series: Series, previous: Position, next: Series) -> bool {
    let old_novelty = events.contrast.novelties[previous];
    let novelty = events.contrast.novelties[next.position];
    let was_late = events.is_late(previous);
    let is_late = events.is_late(next.position);
    if [previous, next.position].map(Some).contains(&events.fatal_line) || is_late != was_late {
        return true;
    }

    // An event that changes the state or was overtaken shares a series with neither of its neighbours.
    for position in [previous, next.position] {
        if !events.entries[position].changes.is_empty() || events.overtaken.contains(&position) {
            return true;
        }
    }

    let is_equal = events.texts.at(previous).hash == events.texts.at(next.position).hash;
    // A heartbeat serves no request, even if it is sent in the same instant.
    if series.is_on_schedule && next.is_on_schedule {
        return false;
    }
    // A late or duplicated message joins only an equal one that is unusual in the same way.
    if (is_late || novelty == Some(Novelty::Duplicate)) && (!is_equal || novelty != old_novelty) {
        return true;
    }

    // If either event serves a request, the texts must be equal. If `next` serves one, the previous event
    // must also serve the same.
    let old_request = events.request_behind(previous);
    match events.request_behind(next.position) {
        None => old_request.is_some() && !is_equal,
        request => request != old_request || !is_equal,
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
    /// Measures the intervals between these times, and whether they are regular enough for a periodic timer.
    fn new(times: &[Time]) -> Pace {
        let intervals: Vec<u64> =
            times.array_windows().map(|[time, next]| next.as_nanos().abs_diff(time.as_nanos())).collect();
        let mut sorted: Vec<u64> = intervals.iter().copied().filter(|interval| *interval > 0).collect();
        sorted.sort_unstable();
        // The usual interval is the median of those that are not zero.
        let usual = if times.len() >= MIN_PERIODIC { sorted.get(sorted.len() / 2).copied() } else { None };

        let pace = Pace { intervals, usual, is_regular: false };
        let usual_count = sorted.iter().filter(|interval| pace.is_usual(**interval)).count();
        // `MIN_PERIODIC` counts events, which are one more than the intervals between them.
        Pace { is_regular: usual_count + 1 >= MIN_PERIODIC && 2 * usual_count >= sorted.len(), ..pace }
    }

    /// Returns whether an interval is within 5 % of the usual one.
    fn is_usual(&self, interval: u64) -> bool {
        self.usual.is_some_and(|usual| interval.abs_diff(usual) <= usual / 20)
    }

    /// Returns whether an event comes at the usual interval after the previous one, or, if it is the first,
    /// before the next.
    fn is_on_schedule(&self, index: usize) -> bool {
        self.is_regular && self.is_usual(self.intervals[index.saturating_sub(1)])
    }

    /// Returns whether the event with this index comes so long after the previous one that it ends a series.
    fn follows_pause(&self, index: usize) -> bool {
        let longest =
            self.usual.map_or(MAX_RETRY_PAUSE.as_nanos(), |usual| usual.saturating_mul(MAX_INTERVALS));
        self.intervals[index - 1] > longest
    }
}
