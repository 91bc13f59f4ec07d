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
    /// Cites the operations that show a finding. The sends of the finding's first two messages are added for
    /// comparison.
    pub(super) fn cite(&self, finding: &Finding<'a>) -> Citation {
        let Finding { kind, indexes, operation, offset, .. } = finding;
        let index = indexes[0];
        let message = self.log.message(index);
        let offending = match operation {
            Some(operation) => Citation::of(operation.invoked),
            None => Citation::default(),
        };

        let citation = match kind {
            LogAnomaly::Invented | LogAnomaly::G1a | LogAnomaly::G1cRealtime => {
                offending.noting(self.note("has", index)).with_all(message.send.map(|send| send.invoked))
            }
            LogAnomaly::InconsistentOffsets => {
                self.cite_placements([(index, *offset), (indexes[1], *offset)])
            }
            LogAnomaly::Duplicate => {
                let first = message.offsets.first().copied();
                let second = message.offsets.get(1).copied();
                self.cite_placements([(index, first), (index, second)])
            }
            LogAnomaly::LostWrite | LogAnomaly::Unseen => self.cite_loss(index),
            LogAnomaly::NonmonotonicSend => {
                let sightings = indexes.iter().filter_map(|index| self.first_sighting(*index));
                let citation = offending.with_all(message.send.map(|send| send.invoked));
                citation.with_all(sightings.map(|operation| operation.invoked))
            }
            LogAnomaly::IntPollSkip | LogAnomaly::IntNonmonotonicPoll => self.cite_step(offending, indexes),
            LogAnomaly::SkippedStart => {
                // The rule counts only a message that another poll has returned.
                let sightings = self.first_sighting(index).into_iter().chain(message.poll);
                offending.noting(self.note("skips", index)).with_all(sightings.map(|shown| shown.invoked))
            }
            LogAnomaly::PollSkip | LogAnomaly::NonmonotonicPoll => {
                let previous = operation.and_then(|poll| self.previous_poll(poll));
                self.cite_step(offending, indexes).with_all(previous.map(|poll| poll.invoked))
            }
        };

        self.with_sends(citation, &indexes[..indexes.len().min(2)])
    }

    /// Cites `final_poll` as lacking the message at `index`, and another poll that returned the message.
    /// `final_poll` is the last final poll of a node whose final polls all lack the message.
    pub(super) fn cite_missing(&self, final_poll: &Entry, index: usize) -> Citation {
        let mut citation = Citation::of(final_poll.invoked).noting(self.note("lacks", index));
        if let Some(poll) = self.log.message(index).poll {
            citation = citation.with(poll.invoked).noting(self.note("has", index));
        }
        self.with_sends(citation, &[index])
    }

    /// Adds the sends of the messages at `indexes` for comparison, and names the key.
    fn with_sends(&self, mut citation: Citation, indexes: &[usize]) -> Citation {
        for index in indexes {
            if let Some(send) = self.log.message(*index).send {
                citation = citation.compared_with(send.invoked);
            }
        }
        citation.about_key(key_to_value(self.key))
    }

    /// Cites the operations that show two conflicting placements, each given as `(message index, offset)`.
    /// The operation that ended later is the offending one. A placement is left out if it has no offset, or
    /// if no operation shows it.
    fn cite_placements(&self, placements: [(usize, Option<i64>); 2]) -> Citation {
        let mut sightings: Vec<&Entry> = Vec::new();
        for (index, offset) in placements {
            if let Some(offset) = offset
                && let Some(sighting) = self.sighting(index, offset)
            {
                sightings.push(sighting);
            }
        }
        sightings.sort_by_key(|operation| operation.completed);

        let Some(last) = sightings.pop() else { return Citation::default() };
        let citation = Citation::of(last.invoked);
        citation.with_all(sightings.iter().map(|operation| operation.invoked))
    }

    /// Cites the send of a message that was never polled, and the last poll that should have returned it.
    /// The citation is empty if the message has no send or no known offset.
    fn cite_loss(&self, index: usize) -> Citation {
        let message = self.log.message(index);
        let (Some(send), Some(&offset)) = (message.send, message.offsets.first()) else {
            return Citation::default();
        };

        let citation = match self.find_missing_poll(send, offset) {
            Some(poll) => Citation::of(poll.invoked).noting(self.note("lacks", index)).with(send.invoked),
            None => Citation::of(send.invoked),
        };
        // The loss is certain only after the last poll of the run, which could still have returned the
        // message.
        let last_poll_end = self.answered_polls().map(|poll| poll.completed.at).max();
        citation.not_before(last_poll_end.unwrap_or(Time::ZERO))
    }

    /// Returns a poll that should have returned the message that `send` put at `offset`.
    /// Such a poll was answered, began after `send` had ended, and asked for the key from `offset` or
    /// earlier. The result is the last one whose messages reach `offset`, or else the last one of all.
    fn find_missing_poll(&self, send: &Entry, offset: i64) -> Option<&'a Entry> {
        let mut last_asking = None;
        for poll in self.answered_polls().rev() {
            let Request::Poll { offsets } = &poll.request else { continue };
            let is_asking =
                poll.invoked > send.completed && offsets.get(self.key).is_some_and(|start| *start <= offset);
            if !is_asking {
                continue;
            }
            if self.polled(poll).and_then(max_offset).is_some_and(|reached| reached >= offset) {
                return Some(poll);
            }
            last_asking.get_or_insert(poll);
        }
        last_asking
    }

    fn answered_polls(&self) -> impl DoubleEndedIterator<Item = &'a Entry> {
        self.history.iter().filter(|operation| polled_messages(operation).is_some())
    }

    /// Adds to `citation` the first message that a poll skipped between the two messages at `indexes`.
    /// It cites an operation that shows the skipped message, and the message's send. If the log has nothing
    /// between the two, as when the poll went backwards, `citation` stays unchanged.
    fn cite_step(&self, citation: Citation, indexes: &[usize]) -> Citation {
        let Some(&skipped) = self.log.messages_between(indexes[0], indexes[1]).first() else {
            return citation;
        };
        let citation = citation.noting(self.note("skips", skipped));
        let sighting = self.first_sighting(skipped).map(|shown| shown.invoked);
        self.with_sends(citation.with_all(sighting), &[skipped])
    }

    /// Returns the last earlier poll of the same client that returned messages of the key.
    fn previous_poll(&self, poll: &Entry) -> Option<&'a Entry> {
        self.history.iter().rfind(|earlier| {
            earlier.client == poll.client
                && earlier.invoked < poll.invoked
                && self.polled(earlier).is_some_and(|messages| !messages.is_empty())
        })
    }

    /// Returns an operation whose response shows the message at `index` at the first of its known offsets.
    fn first_sighting(&self, index: usize) -> Option<&'a Entry> {
        self.sighting(index, *self.log.message(index).offsets.first()?)
    }

    /// Returns an operation whose response shows the message at `index` at this offset, if possible its send.
    fn sighting(&self, index: usize, offset: i64) -> Option<&'a Entry> {
        let message = self.log.message(index);
        let mut candidates = message.send.into_iter().chain(message.poll).chain(self.history);
        candidates.find(|operation| self.shows(operation, index, offset))
    }

    /// Returns whether the response to `operation` shows the message at `index` at this offset.
    fn shows(&self, operation: &Entry, index: usize, offset: i64) -> bool {
        let payload = self.log.payload(index);
        if let Request::Send { key, msg } = &operation.request
            && let Outcome::Ok(Response::SendOk { offset: given }) = &operation.outcome
        {
            return *given == offset && key == self.key && msg == payload;
        }

        let Some(messages) = self.polled(operation) else { return false };
        messages.iter().any(|(at, shown)| *at == offset && shown == payload)
    }

    /// Returns the messages of this key in the response to `operation`, if it is a poll that was answered.
    fn polled<'e>(&self, operation: &'e Entry) -> Option<&'e Entries> {
        polled_messages(operation)?.get(self.key)
    }

    /// Returns a text such as `lacks 7 of key "3"`.
    fn note(&self, verb: &str, index: usize) -> String {
        format!("{verb} {} of key {:?}", self.log.payload(index).to_short_text(), self.key)
    }
}
