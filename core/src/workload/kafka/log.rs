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
    /// Each distinct message, in the order in which the history first mentions it. Other fields refer to messages by their position
    /// in this list.
    messages: IndexMap<&'a Value, LogMessage<'a>, BuildWordHasher>,
    /// Positions of the messages that clients saw at each offset.
    offsets: BTreeMap<i64, Vec<usize>>,
    /// Position of one message for each offset, in the order of offsets.
    ranked: Vec<usize>,
    /// Whether any poll response has this key, even with an empty list.
    pub(super) is_polled: bool,
}

/// Everything that is known about a message.
#[derive(Debug, Default)]
pub(super) struct LogMessage<'a> {
    /// The request that sent the message. `None` if no client sent it.
    pub(super) send: Option<&'a Entry>,
    /// Of the polls that showed the message, the one that completed first.
    pub(super) poll: Option<&'a Entry>,
    /// Offsets at which clients saw the message. In a correct log there is only one.
    pub(super) offsets: Vec<i64>,
    /// First and last rank of the message. A rank is a position in the log if empty offsets are not counted. `None` if the log has
    /// another message at each of its offsets.
    pub(super) ranks: Option<(usize, usize)>,
    /// First and last rank of the message, even if other messages have the same offsets.
    pub(super) shared_ranks: Option<(usize, usize)>,
}

impl<'a> KeyLogs<'a> {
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
                    let first = log.messages[index].poll.get_or_insert(entry);
                    if entry.completed < first.completed {
                        *first = entry;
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
    fn intern(&mut self, message: &'a Value) -> usize {
        let entry = self.messages.entry(message);
        let index = entry.index();
        entry.or_default();
        index
    }

    fn add_offset(&mut self, index: usize, offset: i64) {
        let message = &mut self.messages[index];
        if !message.offsets.contains(&offset) {
            message.offsets.push(offset);
            self.offsets.entry(offset).or_default().push(index);
        }
    }

    /// Ranks one message for each offset: the first that was seen there.
    fn assign_ranks(&mut self) {
        let extend = |ranks: &mut Option<(usize, usize)>, rank| {
            *ranks = Some((ranks.map_or(rank, |(first, _)| first), rank));
        };
        self.ranked = self.offsets.values().map(|indexes| indexes[0]).collect();
        for (rank, indexes) in self.offsets.values().enumerate() {
            extend(&mut self.messages[indexes[0]].ranks, rank);
            indexes.iter().for_each(|index| extend(&mut self.messages[*index].shared_ranks, rank));
        }
    }

    /// Returns every message with its position.
    pub(super) fn messages(&self) -> impl Iterator<Item = (usize, &LogMessage<'a>)> {
        self.messages.values().enumerate()
    }

    /// Returns the positions of the messages at each offset.
    pub(super) fn offsets(&self) -> impl Iterator<Item = (i64, &[usize])> {
        self.offsets.iter().map(|(offset, indexes)| (*offset, &indexes[..]))
    }

    /// Returns the position of a message. Panics if the history does not mention it.
    pub(super) fn index_of(&self, message: &Value) -> usize {
        self.messages.get_index_of(message).expect("the log contains every message of the history")
    }

    /// Returns the message at a position.
    pub(super) fn message(&self, index: usize) -> (&'a Value, &LogMessage<'a>) {
        let (value, message) =
            self.messages.get_index(index).expect("the log has a message at this position");
        (value, message)
    }

    /// Returns how many messages further `to` is in the log than `from` (negative if `to` comes first), or 1 if one of the
    /// positions is unknown.
    pub(super) fn distance(&self, from: usize, to: usize) -> i64 {
        match (self.messages[from].ranks, self.messages[to].ranks) {
            (Some((_, from)), Some((_, to))) => to as i64 - from as i64,
            (None, _) | (_, None) => 1,
        }
    }

    /// Returns the messages that are between two messages in the log, by their positions in `messages`.
    pub(super) fn between(&self, from: usize, to: usize) -> &[usize] {
        match (self.messages[from].ranks, self.messages[to].ranks) {
            (Some((_, from)), Some((_, to))) if from < to => &self.ranked[from + 1..to],
            _ => &[],
        }
    }

    /// Returns the rank of the polled message that is furthest in the log. Of a message with several ranks, the first one counts.
    pub(super) fn max_polled_rank(&self) -> Option<usize> {
        let polled = self.messages.values().filter(|message| message.poll.is_some());
        polled.filter_map(|message| message.shared_ranks.map(|(first, _)| first)).max()
    }
}
