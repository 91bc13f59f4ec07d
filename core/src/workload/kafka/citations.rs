//! Cites the operations that prove the anomalies of the kafka judge.

use super::log::KeyLog;
use super::rules::{Finding, LogAnomaly};
use super::{Entries, Entry, Request, Response, key_to_value, max_offset, polled_messages};
use crate::base::time::Time;
use crate::workload::{Citation, Outcome};

/// The operations of a run, seen from the log of one key.
pub(super) struct KeyOperations<'a> {
    pub(super) history: &'a [Entry],
    pub(super) key: &'a str,
    pub(super) log: &'a KeyLog<'a>,
}

impl<'a> KeyOperations<'a> {
    pub(super) fn cite(&self, finding: &Finding<'a>) -> Citation {
        let Finding { kind, indexes, operation, offset, .. } = finding;
        let index = indexes[0];
        let message = self.log.message(indexes[0]);
        let shown = operation.map_or_else(Citation::default, |operation| Citation::of(operation.invoked));
        let citation = match kind {
            LogAnomaly::Invented | LogAnomaly::G1a | LogAnomaly::G1cRealtime => {
                shown.noting(self.note("has", index)).with_all(message.send.map(|send| send.invoked))
            }
            LogAnomaly::InconsistentOffsets => {
                self.cite_placements([(index, *offset), (indexes[1], *offset)])
            }
            LogAnomaly::Duplicate => {
                self.cite_placements([0, 1].map(|position| (index, message.offsets.get(position).copied())))
            }
            LogAnomaly::LostWrite | LogAnomaly::Unseen => self.cite_loss(index),
            LogAnomaly::NonmonotonicSend => {
                let sightings = indexes.iter().filter_map(|index| self.first_sighting(*index));
                shown.with_all(message.send.into_iter().chain(sightings).map(|operation| operation.invoked))
            }
            LogAnomaly::IntPollSkip | LogAnomaly::IntNonmonotonicPoll => self.cite_step(shown, indexes),
            LogAnomaly::PollSkip | LogAnomaly::NonmonotonicPoll => {
                let previous = operation.and_then(|poll| self.previous_poll(poll));
                self.cite_step(shown, indexes).with_all(previous.map(|poll| poll.invoked))
            }
        };

        self.with_sends(citation, &indexes[..indexes.len().min(2)])
    }

    /// Cites the last final poll of a node whose final polls lack the message at `index`, and a poll that has
    /// the message.
    pub(super) fn cite_missing(&self, final_poll: &Entry, index: usize) -> Citation {
        let mut citation = Citation::of(final_poll.invoked).noting(self.note("lacks", index));
        if let Some(poll) = self.log.message(index).poll {
            citation = citation.with(poll.invoked).noting(self.note("has", index));
        }
        self.with_sends(citation, &[index])
    }

    fn with_sends(&self, citation: Citation, indexes: &[usize]) -> Citation {
        let sends = indexes.iter().filter_map(|index| self.log.message(*index).send);
        sends
            .fold(citation, |citation, send| citation.compared_with(send.invoked))
            .about_key(key_to_value(self.key))
    }

    /// Cites an operation for each of two `(message index, offset)`.
    /// The one that ended later is the offending one.
    fn cite_placements(&self, placements: [(usize, Option<i64>); 2]) -> Citation {
        let mut sightings: Vec<&Entry> =
            placements.into_iter().filter_map(|(index, offset)| self.sighting(index, offset?)).collect();
        sightings.sort_by_key(|operation| operation.completed);
        let citation = sightings.pop().map_or_else(Citation::default, |last| Citation::of(last.invoked));
        citation.with_all(sightings.iter().map(|operation| operation.invoked))
    }

    /// Cites the send of a message that was never polled, and the last poll that should have returned it.
    /// Until the last poll of the run, some client could still have seen the message.
    fn cite_loss(&self, index: usize) -> Citation {
        let message = self.log.message(index);
        let (Some(send), Some(&offset)) = (message.send, message.offsets.first()) else {
            return Citation::default();
        };

        let polls = || self.history.iter().rev().filter(|operation| polled_messages(operation).is_some());
        let covers = |poll: &&Entry| {
            let Request::Poll { offsets } = &poll.request else { return false };
            poll.invoked > send.completed && offsets.get(self.key).is_some_and(|start| *start <= offset)
        };

        let passes = |poll: &&Entry| self.polled(poll).and_then(max_offset) >= Some(offset);
        let citation = match polls().filter(covers).find(passes).or_else(|| polls().find(covers)) {
            Some(poll) => Citation::of(poll.invoked).noting(self.note("lacks", index)).with(send.invoked),
            None => Citation::of(send.invoked),
        };
        citation.not_before(polls().map(|poll| poll.completed.at).max().unwrap_or(Time::ZERO))
    }

    /// Adds an operation that shows the first message between the two at `indexes`, which a poll has skipped.
    fn cite_step(&self, citation: Citation, indexes: &[usize]) -> Citation {
        let Some(&skipped) = self.log.messages_between(indexes[0], indexes[1]).first() else {
            return citation;
        };
        let citation = citation.noting(self.note("skips", skipped));
        self.with_sends(
            citation.with_all(self.first_sighting(skipped).map(|shown| shown.invoked)),
            &[skipped],
        )
    }

    /// Returns the last earlier poll of the same client that returned messages of the key.
    fn previous_poll(&self, poll: &Entry) -> Option<&'a Entry> {
        self.history.iter().rfind(|earlier| {
            earlier.client == poll.client
                && earlier.invoked < poll.invoked
                && self.polled(earlier).is_some_and(|messages| !messages.is_empty())
        })
    }

    fn first_sighting(&self, index: usize) -> Option<&'a Entry> {
        self.sighting(index, *self.log.message(index).offsets.first()?)
    }

    /// Returns an operation whose response shows the message at `index` at this offset, if possible its send.
    fn sighting(&self, index: usize, offset: i64) -> Option<&'a Entry> {
        let message = self.log.message(index);
        let payload = self.log.payload(index);
        let shows = |operation: &&Entry| match (&operation.request, &operation.outcome) {
            (Request::Send { key, msg }, Outcome::Ok(Response::SendOk { offset: given })) => {
                *given == offset && key == self.key && msg == payload
            }
            _ => self
                .polled(operation)
                .into_iter()
                .flatten()
                .any(|(at, shown)| *at == offset && shown == payload),
        };

        message.send.into_iter().chain(message.poll).chain(self.history).find(shows)
    }

    fn polled<'e>(&self, operation: &'e Entry) -> Option<&'e Entries> {
        polled_messages(operation)?.get(self.key)
    }

    /// Returns a text such as `lacks 7 of key "3"`.
    fn note(&self, verb: &str, index: usize) -> String {
        format!("{verb} {} of key {:?}", self.log.payload(index).to_short_text(), self.key)
    }
}
