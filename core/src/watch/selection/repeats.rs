//! Finds the messages and notes that say nothing new, such as heartbeats and retries.
//!
//! A *stream* is what one node says with one template, to one receiver, with one fate. An event repeats the
//! previous one of its stream if it follows at the usual pace, and differs only in numbers that change nearly
//! every time, such as a sequence number. Events with the ids of different requests are never in one stream,
//! and those that carry different writes never in one series.

use super::analysis::Analysis;
use super::contrast::Novelty;
use super::identifiers::find_values;
use super::labels::Content;
use super::texts::Text;
use super::timeline::{Entry, Event, Fate, Life, Note};
use crate::base::hash::{IndexMap, IndexSet, hash_of};
use crate::base::id::NodeId;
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
    /// Whether a periodic timer caused it, as far as its time shows.
    pub(super) is_on_schedule: bool,
}

/// All series of a run.
#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// The series, in order of position.
    pub(super) series: Vec<Series>,
    /// For each event that is repeated, the position of its next repeat.
    next: IndexMap<usize, usize>,
}

impl Repeats {
    /// Returns whether a series of a periodic timer begins at this position.
    pub(super) fn is_on_schedule(&self, position: usize) -> bool {
        let index = self.series.binary_search_by_key(&position, |series| series.position);
        index.is_ok_and(|index| self.series[index].is_on_schedule)
    }

    /// Returns the position of the next repeat of an event.
    pub(super) fn find_next(&self, position: usize) -> Option<usize> {
        self.next.get(&position).copied()
    }

    /// Lets a series begin at each of these positions.
    pub(super) fn split_at(&mut self, firsts: &IndexSet<usize>) {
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
        self.series = parts;
        self.next.retain(|_, next| !firsts.contains(next));
    }

    /// Iterates over the positions of the events of a series.
    pub(super) fn list_members(&self, series: &Series) -> impl Iterator<Item = usize> + use<'_> {
        std::iter::successors(Some(series.position), |position| self.find_next(*position))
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

/// Returns all series. An event that serves a request begins one, and so does each of `landmarks`.
pub(super) fn find_repeats(analysis: &Analysis<'_>, landmarks: &IndexSet<usize>) -> Repeats {
    let Analysis { entries, texts, request_ids, .. } = analysis;
    let mut streams: IndexMap<Stream, Vec<usize>> = IndexMap::default();
    let mut repeats = Repeats::default();
    let mut restarts: IndexMap<NodeId, Vec<usize>> = IndexMap::default();
    for (position, entry) in entries.iter().enumerate() {
        let Text { frame, content, .. } = *texts.at(position);
        let (node, receiver, note) = match entry.event {
            Event::Message(..) if content == Content::TcpControl => continue,
            Event::Message(_, Fate::Delivered) if content == Content::TcpOpen => continue,
            Event::Message(envelope, fate) => (envelope.src, Some((envelope.dst, fate)), None),
            // Stalls, waits and splits do not repeat each other, and the order of file operations matters.
            Event::Note(_, Note::Stalls(_) | Note::Waits | Note::Split | Note::File { .. }) => {
                repeats.series.push(Series { position, count: 1, is_on_schedule: false });
                continue;
            }
            Event::Note(node, note) => (node, None, Some(note)),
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
        streams.entry(Stream { node, receiver, note, frame, ids }).or_default().push(position);
    }

    for (stream, positions) in &streams {
        let restarts = restarts.get(&stream.node).map_or(&[][..], Vec::as_slice);
        split_stream(analysis, positions, restarts, landmarks, &mut repeats);
    }

    repeats.series.sort_by_key(|series| series.position);
    repeats
}

/// Adds the series of one stream to `repeats`. `restarts` are the positions at which its node restarts.
fn split_stream(
    analysis: &Analysis<'_>,
    positions: &[usize],
    restarts: &[usize],
    landmarks: &IndexSet<usize>,
    repeats: &mut Repeats,
) {
    let Analysis { entries, texts, mentions, .. } = analysis;
    let novelties = &analysis.contrast.novelties;
    let phase = |position| {
        (restarts.partition_point(|restart| *restart < position), analysis.request_behind(position))
    };

    let stream_length = positions.len();
    let changed = |pair: &[usize]| {
        let old = &texts.at(pair[0]).numbers;
        let new = &texts.at(pair[1]).numbers;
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
        let position = positions[index];
        let is_on_schedule = pace.is_on_schedule(index);
        Series { position, count: 1, is_on_schedule }
    };

    let mut series = begin(0);
    for (pair, index) in positions.windows(2).zip(1..) {
        let has_news =
            changed(pair).any(|index| !is_counter(&index)) || mentions[pair[0]] != mentions[pair[1]];
        let [was_late, is_late] =
            [pair[0], pair[1]].map(|position| novelties[position] == Some(Novelty::Late));
        let is_duplicate = novelties[pair[1]] == Some(Novelty::Duplicate);
        let [(old_restarts, old_request), (restarts, request)] = [pair[0], pair[1]].map(phase);
        let is_equal = texts.at(pair[0]).hash == texts.at(pair[1]).hash;
        let is_own_story = match (old_request, request) {
            _ if landmarks.contains(&pair[1]) || is_late != was_late => true,
            _ if pair.iter().any(|position| {
                !entries[*position].changes.is_empty() || analysis.overtaken.contains(position)
            }) =>
            {
                true
            }
            _ if landmarks.contains(&series.position) && !is_equal => true,
            _ if pace.is_on_schedule(index) && series.is_on_schedule => false,
            _ if (is_late || is_duplicate) && (!is_equal || novelties[pair[0]] != novelties[pair[1]]) => true,
            (None, None) => false,
            (Some(_), None) => !is_equal,
            (_, Some(_)) => !is_equal || old_request != request,
        };

        if !has_news && old_restarts == restarts && !is_own_story && !pace.follows_pause(index) {
            series.count += 1;
            repeats.next.insert(pair[0], pair[1]);
        } else {
            repeats.series.push(std::mem::replace(&mut series, begin(index)));
        }
    }

    repeats.series.push(series);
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

    /// Returns whether an event comes at the usual interval after the previous one, or, if it is the first,
    /// before the next.
    fn is_on_schedule(&self, index: usize) -> bool {
        self.is_regular && self.is_usual(self.intervals[index.saturating_sub(1)])
    }

    fn follows_pause(&self, index: usize) -> bool {
        let longest =
            self.usual.map_or(MAX_RETRY_PAUSE.as_nanos(), |usual| usual.saturating_mul(MAX_INTERVALS));
        self.intervals[index - 1] > longest
    }
}
