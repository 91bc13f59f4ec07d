//! Everything that clients learned about each log: the offset of each message, which client sent it, and
//! which poll showed it.
//!
//! Offsets may have gaps, so messages are compared by *rank*: their position among the used offsets.
//! This module applies no rule.

use std::ops::Range;

use super::{Entries, Entry, Request, Response, polled_keys};
use crate::base::hash::IndexMap;
use crate::base::value::Value;
use crate::workload::Outcome;

/// The logs of all keys, in the order in which clients first used them.
#[derive(Default)]
pub(super) struct KeyLogs<'a>(IndexMap<&'a str, KeyLog<'a>>);

/// Everything that is known about the log of one key.
#[derive(Default)]
pub(super) struct KeyLog<'a> {
    /// The distinct messages, in order of first appearance in the history.
    /// A *message index* is an index into this map.
    messages: IndexMap<&'a Value, LogMessage<'a>>,
    /// Each distinct `(offset, message index)` that clients saw, sorted by offset.
    /// A correct log has one message per offset.
    placements: Vec<(i64, usize)>,
    /// The log without gaps: for each used offset in ascending order, the index of the first message seen
    /// there.
    ranked: Vec<usize>,
    /// Whether any poll response has this key, even with an empty list.
    pub(super) is_polled: bool,
}

/// Everything that is known about a message.
#[derive(Default)]
pub(super) struct LogMessage<'a> {
    /// The request that sent the message. `None` if no client sent it.
    pub(super) send: Option<&'a Entry>,
    /// The earliest-completed poll that returned the message.
    pub(super) poll: Option<&'a Entry>,
    /// Offsets at which clients saw the message. In a correct log there is only one.
    pub(super) offsets: Vec<i64>,
    /// Like `all_ranks`, but only over the offsets at which this message was the first one seen.
    /// The two differ only if offsets collide.
    pub(super) owned_ranks: Option<(usize, usize)>,
    /// Lowest and highest rank of the message's offsets.
    /// The rank is the position among the used offsets: 3, 7, 9 have the ranks 0, 1, 2.
    pub(super) all_ranks: Option<(usize, usize)>,
}

impl<'a> KeyLogs<'a> {
    /// Collects the messages and offsets of each key from all sends and polls.
    pub(super) fn from_history(history: &'a [Entry]) -> KeyLogs<'a> {
        let mut logs = KeyLogs::default();
        for op in history {
            if let Request::Send { key, msg } = &op.request {
                logs.0.entry(key).or_default().add_send(op, msg);
            }
            for (key, messages) in polled_keys(op) {
                logs.0.entry(key).or_default().add_poll(op, messages);
            }
        }

        for log in logs.0.values_mut() {
            log.assign_ranks();
        }
        logs
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a str, &KeyLog<'a>)> {
        self.0.iter().map(|(key, log)| (*key, log))
    }

    /// Returns whether clients saw a message at this offset of a key.
    pub(super) fn has_offset(&self, key: &str, offset: i64) -> bool {
        let Some(log) = self.0.get(key) else { return false };
        log.placements.binary_search_by_key(&offset, |(offset, _)| *offset).is_ok()
    }

    /// Returns the log of a key. Panics if the history does not mention the key.
    pub(super) fn log(&self, key: &str) -> &KeyLog<'a> {
        &self.0[key]
    }
}

impl<'a> KeyLog<'a> {
    /// Records the operation that sent `message`, and the offset in its response.
    fn add_send(&mut self, send: &'a Entry, message: &'a Value) {
        let index = self.intern(message);
        self.messages[index].send.get_or_insert(send);
        if let Outcome::Ok(Response::SendOk { offset }) = send.outcome {
            self.add_offset(index, offset);
        }
    }

    /// Records the messages of this log that a poll returned.
    fn add_poll(&mut self, poll: &'a Entry, messages: &'a Entries) {
        self.is_polled = true;
        for (offset, message) in messages {
            let index = self.intern(message);
            self.add_offset(index, *offset);
            let earliest_poll = self.messages[index].poll.get_or_insert(poll);
            if poll.completed < earliest_poll.completed {
                *earliest_poll = poll;
            }
        }
    }

    /// Returns the index of `message`, inserting it if it is new.
    fn intern(&mut self, message: &'a Value) -> usize {
        let map_entry = self.messages.entry(message);
        let index = map_entry.index();
        map_entry.or_default();
        index
    }

    /// Records that the message at `index` was seen at `offset`.
    fn add_offset(&mut self, index: usize, offset: i64) {
        let message = &mut self.messages[index];
        if !message.offsets.contains(&offset) {
            message.offsets.push(offset);
            self.placements.push((offset, index));
        }
    }

    /// Numbers the used offsets 0, 1, 2, ... (their ranks), and records the lowest and highest rank of each
    /// message.
    /// If several messages have one offset, the first that was seen there owns the rank.
    fn assign_ranks(&mut self) {
        self.placements.sort_by_key(|(offset, _)| *offset);
        for (rank, same_offset) in self.placements.chunk_by(has_same_offset).enumerate() {
            let (_, owner) = same_offset[0];
            self.ranked.push(owner);
            widen_range(&mut self.messages[owner].owned_ranks, rank);
            for (_, index) in same_offset {
                widen_range(&mut self.messages[*index].all_ranks, rank);
            }
        }
    }

    pub(super) fn messages(&self) -> impl Iterator<Item = (usize, &LogMessage<'a>)> {
        self.messages.values().enumerate()
    }

    /// For each offset at which clients saw several messages, returns the offset and the indexes of these
    /// messages.
    pub(super) fn offset_collisions(&self) -> impl Iterator<Item = (i64, Vec<usize>)> {
        let collisions = self.placements.chunk_by(has_same_offset).filter(|placements| placements.len() > 1);
        collisions.map(|placements| {
            let (offset, _) = placements[0];
            let indexes = placements.iter().map(|(_, index)| *index).collect();
            (offset, indexes)
        })
    }

    /// Returns the index of a message. Panics if the history does not mention it.
    pub(super) fn index_of(&self, message: &Value) -> usize {
        self.messages.get_index_of(message).expect("the log contains every message of the history")
    }

    pub(super) fn message(&self, index: usize) -> &LogMessage<'a> {
        &self.messages[index]
    }

    pub(super) fn payload(&self, index: usize) -> &'a Value {
        let (value, _) = self.messages.get_index(index).expect("the log has a message at this position");
        value
    }

    /// Returns how many log positions the message `to` is after the message `from`, ignoring gaps between
    /// offsets. Returns 1, as for adjacent messages, if the position of either message is unknown.
    pub(super) fn distance(&self, from: usize, to: usize) -> i64 {
        match (self.messages[from].owned_ranks, self.messages[to].owned_ranks) {
            (Some((_, from_rank)), Some((_, to_rank))) => to_rank as i64 - from_rank as i64,
            (None, _) | (_, None) => 1,
        }
    }

    /// Returns the indexes of the messages that lie strictly between the messages `from` and `to` in log
    /// order. The position of a message is the highest rank that it owns, as in `distance`.
    /// The result is empty if `to` is not after `from`, or if the position of either is unknown.
    pub(super) fn messages_between(&self, from: usize, to: usize) -> &[usize] {
        match (self.messages[from].owned_ranks, self.messages[to].owned_ranks) {
            (Some((_, from_rank)), Some((_, to_rank))) if from_rank < to_rank => {
                &self.ranked[from_rank + 1..to_rank]
            }
            _ => &[],
        }
    }

    /// Returns the index of the first message at these offsets that some poll has returned.
    /// Ignores messages with several offsets, which have no certain position.
    pub(super) fn find_polled_in(&self, offsets: Range<i64>) -> Option<usize> {
        let start = self.placements.partition_point(|(offset, _)| *offset < offsets.start);
        let placements = self.placements[start..].iter().take_while(|(offset, _)| *offset < offsets.end);
        placements.map(|(_, index)| *index).find(|index| {
            let message = &self.messages[*index];
            message.poll.is_some() && message.offsets.len() == 1
        })
    }

    /// Returns the furthest log position of any polled message, ignoring gaps.
    /// A duplicated message counts at its first position.
    pub(super) fn max_polled_rank(&self) -> Option<usize> {
        let polled = self.messages.values().filter(|message| message.poll.is_some());
        polled.filter_map(|message| message.all_ranks.map(|(first, _)| first)).max()
    }
}

fn has_same_offset((offset, _): &(i64, usize), (other_offset, _): &(i64, usize)) -> bool {
    offset == other_offset
}

/// Extends a range of ranks up to `rank`. An empty range starts there.
fn widen_range(range: &mut Option<(usize, usize)>, rank: usize) {
    let (first, _) = range.unwrap_or((rank, rank));
    *range = Some((first, rank));
}
