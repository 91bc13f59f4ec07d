//! The two byte streams of one connection: finds their protocol, passes them to its reader, and pairs
//! responses with requests.
//!
//! A protocol is known by its first bytes, and never by a port.

use std::collections::VecDeque;

use super::bytes::{Bytes, Stop};
use super::http::Http;
use super::message::{Effect, Message, MessageKind, Protocol, Side, as_text, describe_value, find_words};
use super::mysql::MySql;
use super::postgres::Postgres;
use super::redis::Redis;

/// Maximum length of a frame, in bytes. After a longer one, the connection is not read any more.
const MAX_FRAME_BYTES: usize = 4 << 20;
/// Number of bytes within which a protocol shows.
const MAX_GREETING_BYTES: usize = 16;
/// The same for HTTP, whose name follows the path.
const MAX_REQUEST_LINE_BYTES: usize = 8_192;

#[derive(Clone, Debug, Default)]
pub(super) struct Dialogue {
    reader: Reader,
    /// The incomplete frame of each [`Side`].
    unread: [Vec<u8>; 2],
    /// Whether its first bytes were not seen.
    is_joined_late: bool,
    call_count: usize,
    /// The calls that have no response yet, the oldest first.
    open_calls: VecDeque<usize>,
}

#[derive(Clone, Debug)]
enum Reader {
    Postgres(Box<Postgres>),
    MySql(Box<MySql>),
    Redis(Redis),
    Http(Box<Http>),
    /// The protocol may still turn out to be a known one.
    Undecided(Protocol),
    Unknown(Protocol),
}

impl Default for Reader {
    fn default() -> Reader {
        Reader::Undecided(Protocol::Text)
    }
}

impl Dialogue {
    pub(super) fn joined_late() -> Dialogue {
        Dialogue { is_joined_late: true, ..Dialogue::default() }
    }

    /// Forgets all that missing bytes may have changed.
    pub(super) fn skip_gap(&mut self) {
        *self = Dialogue { call_count: self.call_count, ..Dialogue::joined_late() };
    }

    pub(super) fn protocol(&self) -> Protocol {
        match self.reader {
            Reader::Postgres(_) | Reader::MySql(_) => Protocol::Sql,
            Reader::Redis(_) => Protocol::Redis,
            Reader::Http(_) => Protocol::Http,
            Reader::Undecided(protocol) | Reader::Unknown(protocol) => protocol,
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        match &self.reader {
            Reader::Postgres(reader) => reader.is_in_transaction,
            Reader::MySql(reader) => reader.is_in_transaction,
            Reader::Redis(_) | Reader::Http(_) | Reader::Undecided(_) | Reader::Unknown(_) => false,
        }
    }

    /// Returns the messages that the next data of a side completes. Empty data is the end of its stream.
    pub(super) fn read(&mut self, sender: Side, data: &[u8]) -> Vec<Message> {
        let mut messages = Vec::new();
        if !data.is_empty() {
            self.unread[sender as usize].extend_from_slice(data);
            self.find_protocol(sender);
            self.read_frames(sender, &mut messages);
            messages.extend(self.read_unknown(sender, data));
        } else if let Reader::Http(reader) = &mut self.reader {
            messages.extend(reader.end_stream(sender));
        }

        for message in &mut messages {
            self.call_count += 1;
            message.call = self.call_count;
            match message.kind {
                MessageKind::Request(_) => self.open_calls.push_back(message.call),
                MessageKind::Response | MessageKind::Error => {
                    message.call = self.open_calls.pop_front().unwrap_or(message.call);
                }
                MessageKind::Push => {}
            }
        }
        messages
    }

    fn find_protocol(&mut self, sender: Side) {
        let Reader::Undecided(protocol) = self.reader else { return };
        self.unread[sender.other() as usize].clear();
        let start = &self.unread[sender as usize][..];
        self.reader = match sender {
            Side::Server if MySql::is_greeting(start) => Reader::MySql(Box::default()),
            Side::Client if Postgres::is_startup(start) => Reader::Postgres(Box::default()),
            Side::Client if Redis::is_command(start) => Reader::Redis(Redis::default()),
            Side::Client if Http::is_request(start) => Reader::Http(Box::default()),
            Side::Client if matches!(start, [0x16 | 0x17, 3, 1..=3, ..]) => Reader::Unknown(Protocol::Tls),
            Side::Client if self.is_joined_late && Postgres::is_query(start) => {
                Reader::Postgres(Box::default())
            }
            Side::Client if self.is_joined_late && MySql::is_query(start) => Reader::MySql(Box::default()),
            _ if self.is_joined_late => return self.unread[sender as usize].clear(),
            _ if start.len() < MAX_GREETING_BYTES => return,
            _ if start.len() < MAX_REQUEST_LINE_BYTES && Http::may_begin_request(start) => return,
            _ => Reader::Unknown(protocol),
        };

        if self.protocol().is_known() {
            self.open_calls.clear();
        }
    }

    fn read_frames(&mut self, sender: Side, messages: &mut Vec<Message>) {
        let unread = &mut self.unread[sender as usize];
        let mut rest = Bytes(unread);
        let stop = loop {
            let mut cursor = rest;
            let result = match &mut self.reader {
                Reader::Undecided(_) => return,
                Reader::Unknown(_) => return unread.clear(),
                _ if rest.0.is_empty() => Err(Stop::Incomplete),
                Reader::Postgres(reader) => reader.read_frame(sender, &mut cursor, messages),
                Reader::MySql(reader) => reader.read_frame(sender, &mut cursor, messages),
                Reader::Redis(reader) => reader.read_frame(sender, &mut cursor, messages),
                Reader::Http(reader) => reader.read_frame(sender, &mut cursor, messages),
            };

            match result {
                Ok(()) => rest = cursor,
                Err(stop) => break stop,
            }
        };

        let read_count = unread.len() - rest.0.len();
        unread.drain(..read_count);
        match stop {
            Stop::Incomplete if unread.is_empty() => unread.shrink_to_fit(),
            Stop::Incomplete if unread.len() <= MAX_FRAME_BYTES => {}
            Stop::Incomplete | Stop::Unreadable => self.reader = Reader::Unknown(Protocol::Text),
            Stop::Encrypted => self.reader = Reader::Unknown(Protocol::Tls),
        }
    }

    /// Makes a message of a segment, if the protocol is not known. A response then belongs to the latest
    /// request.
    fn read_unknown(&mut self, sender: Side, data: &[u8]) -> Option<Message> {
        let (Reader::Undecided(protocol) | Reader::Unknown(protocol)) = &mut self.reader else { return None };
        let (text, effect) = match as_text(data) {
            _ if *protocol == Protocol::Tls => ("<encrypted>".to_owned(), Effect::Prepares),
            Some(text) => (text.trim().lines().collect::<Vec<_>>().join("; "), Effect::Writes),
            None => {
                *protocol = Protocol::Binary;
                (
                    describe_value(data),
                    if find_words(data).is_some() { Effect::Writes } else { Effect::Prepares },
                )
            }
        };

        if sender == Side::Server {
            return Some(Message::new(MessageKind::Response, &text));
        }

        self.open_calls.clear();
        Some(Message::new(MessageKind::Request(effect), &text))
    }
}
