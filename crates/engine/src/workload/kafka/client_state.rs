//! State of the clients of logs: the keys that each client polls, and the next offset to read for each key.
//!
//! The clients copy two quirks of Maelstrom's client. A client polls a new key from offset 0, not from the
//! committed offset. And a client whose commit was rejected still continues after the messages that it
//! polled.

use std::collections::BTreeMap;

use super::{Entries, Offsets, Request, Response, max_offset};
use crate::base::hash::IndexMap;
use crate::base::id::ClientId;
use crate::base::time::{Span, Time};
use crate::workload::{ClientSession, Phase, ResponseAction};

/// Time between two polls of a client in the final phase.
const FINAL_POLL_INTERVAL: Span = Span::from_millis(200);
/// Maximum time for which clients repeat their final polls.
const FINAL_POLL_TIMEOUT: Span = Span::from_secs(10);
/// Maximum number of consecutive final polls without a new message.
const MAX_EMPTY_POLLS: u32 = 5;

/// State of all clients, and the known end of each log.
#[derive(Debug, Default)]
pub(super) struct Consumers {
    clients: IndexMap<ClientId, Consumer>,
    /// The greatest offset of each key that any client has seen.
    max_offsets: Offsets,
    /// When the first of the final polls ended. A run that waits reads the logs again, with a new start.
    final_phase_start: Option<Time>,
    /// Number of final polls that `look_again` has asked for, and that have not begun.
    due_poll_count: usize,
}

#[derive(Debug, Default)]
struct Consumer {
    /// The keys that the client polls, each with the next offset to read.
    next_offsets: Offsets,
    /// Response to the last poll, held back until the commit that follows the poll has succeeded.
    pending_poll: Option<Response>,
    /// Number of consecutive polls without messages.
    empty_polls: u32,
}

/// Raises the offset of `key` to at least `min`, inserting the key if it is missing.
fn raise_offset(offsets: &mut Offsets, key: &str, min: i64) {
    match offsets.get_mut(key) {
        Some(offset) => *offset = min.max(*offset),
        None => _ = offsets.insert(key.to_owned(), min),
    }
}

impl Consumers {
    /// Moves a client past the messages that it has polled, and returns the last polled offset of each key.
    /// Also raises the known ends of the logs, and counts the client's consecutive empty polls.
    fn advance(&mut self, client: ClientId, msgs: &BTreeMap<String, Entries>) -> Offsets {
        let consumer = self.clients.entry(client).or_default();
        let mut offsets = Offsets::new();
        for (key, messages) in msgs {
            let Some(offset) = max_offset(messages) else { continue };
            offsets.insert(key.clone(), offset);
            raise_offset(&mut self.max_offsets, key, offset);
            raise_offset(&mut consumer.next_offsets, key, offset.saturating_add(1));
        }

        consumer.empty_polls = if offsets.is_empty() { consumer.empty_polls + 1 } else { 0 };
        offsets
    }
}

impl Consumer {
    /// Replaces the keys that the client polls. A key that stays keeps its offset, and a new one starts at 0.
    fn subscribe(&mut self, keys: &[String]) {
        let previous = std::mem::take(&mut self.next_offsets);
        for key in keys {
            self.next_offsets.insert(key.clone(), previous.get(key).copied().unwrap_or(0));
        }
    }

    /// Returns whether the client has yet to read this offset of a key.
    fn is_behind(&self, key: &str, offset: i64) -> bool {
        self.next_offsets.get(key).is_none_or(|next| *next <= offset)
    }
}

impl ClientSession<Request, Response> for Consumers {
    /// Replaces the offsets of a poll with those that the client should read next.
    /// A client that has no keys yet first adopts some: those of the request, or all known keys in the final
    /// phase. Other requests stay unchanged.
    fn complete(&mut self, client: ClientId, request: Request, phase: Phase) -> Request {
        let Request::Poll { offsets } = request else { return request };
        if phase == Phase::Final {
            // A final poll that continues no earlier one begins a new reading of the logs.
            match self.due_poll_count {
                0 => self.final_phase_start = None,
                _ => self.due_poll_count -= 1,
            }
        }

        let consumer = self.clients.entry(client).or_default();
        if consumer.next_offsets.is_empty() {
            match phase {
                Phase::Storm => consumer.next_offsets = offsets,
                // A client without keys reads all logs from the beginning in the final phase.
                Phase::Final => {
                    for key in self.max_offsets.keys() {
                        raise_offset(&mut consumer.next_offsets, key, 0);
                    }
                }
            }
        }

        Request::Poll { offsets: consumer.next_offsets.clone() }
    }

    /// Updates the client's next offsets and the known ends of the logs from a response.
    /// After a poll that returned messages, the client goes on to commit their offsets. When that commit
    /// succeeds, the operation ends with the response to the poll.
    fn hear(
        &mut self,
        client: ClientId,
        request: &Request,
        response: Response,
    ) -> ResponseAction<Request, Response> {
        match (request, &response) {
            (Request::Send { key, .. }, Response::SendOk { offset }) => {
                raise_offset(&mut self.max_offsets, key, *offset)
            }
            // A client switches to other keys by listing their committed offsets, but ignores those offsets.
            (Request::ListCommittedOffsets { keys }, Response::ListCommittedOffsetsOk { .. }) => {
                self.clients.entry(client).or_default().subscribe(keys);
            }
            (Request::Poll { .. }, Response::PollOk { msgs }) => {
                let offsets = self.advance(client, msgs);
                if !offsets.is_empty() {
                    self.clients[&client].pending_poll = Some(response);
                    return ResponseAction::AsksOn(Request::CommitOffsets { offsets });
                }
            }
            (Request::CommitOffsets { .. }, Response::CommitOffsetsOk) => {
                let pending_poll =
                    self.clients.get_mut(&client).and_then(|consumer| consumer.pending_poll.take());
                return ResponseAction::Ends(pending_poll.unwrap_or(response));
            }
            // A response of the wrong type ends the operation. The judge reports it.
            _ => {}
        }
        ResponseAction::Ends(response)
    }

    /// Copies the next offsets of a busy client to the client that replaces it.
    fn stand_in(&mut self, busy: ClientId, replacement: ClientId) {
        if let Some(consumer) = self.clients.get(&busy) {
            let next_offsets = consumer.next_offsets.clone();
            self.clients.insert(replacement, Consumer { next_offsets, ..Consumer::default() });
        }
    }

    /// Returns the delay until the client repeats its final poll, or `None` if the client has read all logs
    /// to the end or gives up.
    fn look_again(&mut self, client: ClientId, now: Time) -> Option<Span> {
        // The first call for any client starts the timeout of all clients.
        let start = *self.final_phase_start.get_or_insert(now);
        let consumer = self.clients.get(&client)?;
        let is_behind = self.max_offsets.iter().any(|(key, offset)| consumer.is_behind(key, *offset));
        let gives_up = consumer.empty_polls >= MAX_EMPTY_POLLS || now.since(start) >= FINAL_POLL_TIMEOUT;
        if !is_behind || gives_up {
            return None;
        }

        self.due_poll_count += 1;
        Some(FINAL_POLL_INTERVAL)
    }
}
