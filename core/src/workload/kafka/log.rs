//! Everything that clients learned about each log: the offset of each message, which client sent it, and which poll showed it.
//!
//! Offsets may have gaps. So messages are compared by *rank*: their position in the log if empty offsets are not counted. This
//! module applies no rule.

use std::collections::BTreeMap;

use indexmap::IndexMap;

use super::{Request, Response, polled_messages};
use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;
use crate::workload::{EntryOf, Outcome};

type Entry = EntryOf<super::Kafka>;

/// The logs of all keys, in the order in which clients first used them.
#[derive(Debug, Default)]
pub(super) struct KeyLogs<'a>(IndexMap<&'a str, KeyLog<'a>, BuildWordHasher>);

/// Everything that is known about the log of one key.
#[derive(Debug, Default)]
pub(super) struct KeyLog<'a> {
    /// The distinct messages, in order of first appearance in the history. A *message index* is an index into this map.
    messages: IndexMap<&'a Value, LogMessage<'a>, BuildWordHasher>,
    /// Maps each offset to the indexes of the messages seen there. A correct log has one message per offset.
    offsets: BTreeMap<i64, Vec<usize>>,
    /// The log without gaps: for each used offset in ascending order, the index of the first message seen there.
    ranked: Vec<usize>,
    /// Whether any poll response has this key, even with an empty list.
    pub(super) is_polled: bool,
}

/// Everything that is known about a message.
#[derive(Debug, Default)]
pub(super) struct LogMessage<'a> {
    /// The request that sent the message. `None` if no client sent it.
    pub(super) send: Option<&'a Entry>,
    /// The earliest-completed poll that returned the message.
    pub(super) poll: Option<&'a Entry>,
    /// Offsets at which clients saw the message. In a correct log there is only one.
    pub(super) offsets: Vec<i64>,
    /// Lowest and highest rank of the offsets that this message owns. An offset belongs to the first message that was seen there.
    pub(super) own_ranks: Option<(usize, usize)>,
    /// Lowest and highest rank of all offsets of the message, including offsets that another message owns.
    pub(super) all_ranks: Option<(usize, usize)>,
}

impl<'a> KeyLogs<'a> {
    /// Collects the messages and offsets of each key from all sends and polls.
    pub(super) fn from_history(history: &'a [Entry]) -> KeyLogs<'a> {
        let mut logs = KeyLogs::default();
        for entry in history {
            if let Request::Send { key, msg } = &entry.request {
                let log = logs.0.entry(key).or_default();
                let index = log.intern(msg);
                log.messages[index].send.get_or_insert(entry);
                if let Outcome::Ok(Response::SendOk { offset }) = entry.outcome {
                    log.add_offset(index, offset);
                }
            }
            for (key, entries) in polled_messages(entry).into_iter().flatten() {
                let log = logs.0.entry(key).or_default();
                log.is_polled = true;
                for (offset, message) in entries {
                    let index = log.intern(message);
                    log.add_offset(index, *offset);
                    let earliest_poll = log.messages[index].poll.get_or_insert(entry);
                    if entry.completed < earliest_poll.completed {
                        *earliest_poll = entry;
                    }
                }
            }
        }
        logs.0.values_mut().for_each(KeyLog::assign_ranks);
        logs
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a str, &KeyLog<'a>)> {
        self.0.iter().map(|(key, log)| (*key, log))
    }

    /// Returns whether clients saw a message at this offset of a key.
    pub(super) fn has_offset(&self, key: &str, offset: i64) -> bool {
        self.0.get(key).is_some_and(|log| log.offsets.contains_key(&offset))
    }

    /// Returns the log of a key. Panics if the history does not mention the key.
    pub(super) fn log(&self, key: &str) -> &KeyLog<'a> {
        &self.0[key]
    }
}

impl<'a> KeyLog<'a> {
    /// Returns the index of `message`, inserting it if it is new.
    fn intern(&mut self, message: &'a Value) -> usize {
        let entry = self.messages.entry(message);
        let index = entry.index();
        entry.or_default();
        index
    }

    /// Records that the message at `index` was seen at `offset`.
    fn add_offset(&mut self, index: usize, offset: i64) {
        let message = &mut self.messages[index];
        if !message.offsets.contains(&offset) {
            message.offsets.push(offset);
            self.offsets.entry(offset).or_default().push(index);
        }
    }

    /// Numbers the used offsets 0, 1, 2, ... (their ranks), and records the lowest and highest rank of each message.
    fn assign_ranks(&mut self) {
        let widen_range = |range: &mut Option<(usize, usize)>, rank| {
            *range = Some((range.map_or(rank, |(first, _)| first), rank));
        };
        self.ranked = self.offsets.values().map(|indexes| indexes[0]).collect();
        for (rank, indexes) in self.offsets.values().enumerate() {
            widen_range(&mut self.messages[indexes[0]].own_ranks, rank);
            indexes.iter().for_each(|index| widen_range(&mut self.messages[*index].all_ranks, rank));
        }
    }

    /// Returns every message with its index.
    pub(super) fn messages(&self) -> impl Iterator<Item = (usize, &LogMessage<'a>)> {
        self.messages.values().enumerate()
    }

    /// Returns each used offset with the indexes of the messages seen there.
    pub(super) fn offsets(&self) -> impl Iterator<Item = (i64, &[usize])> {
        self.offsets.iter().map(|(offset, indexes)| (*offset, &indexes[..]))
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

    /// Returns how many log positions the message `to` is after the message `from`, ignoring gaps between offsets.
    /// Returns 1, as for adjacent messages, if the position of either message is unknown.
    pub(super) fn distance(&self, from: usize, to: usize) -> i64 {
        match (self.messages[from].own_ranks, self.messages[to].own_ranks) {
            (Some((_, from)), Some((_, to))) => to as i64 - from as i64,
            (None, _) | (_, None) => 1,
        }
    }

    /// Returns the indexes of the messages that lie strictly between the messages `from` and `to` in log order.
    pub(super) fn between(&self, from: usize, to: usize) -> &[usize] {
        match (self.messages[from].own_ranks, self.messages[to].own_ranks) {
            (Some((_, from)), Some((_, to))) if from < to => &self.ranked[from + 1..to],
            _ => &[],
        }
    }

    /// Returns the furthest log position of any polled message, ignoring gaps. A duplicated message counts at its first position.
    pub(super) fn max_polled_rank(&self) -> Option<usize> {
        let polled = self.messages.values().filter(|message| message.poll.is_some());
        polled.filter_map(|message| message.all_ranks.map(|(first, _)| first)).max()
    }
}
