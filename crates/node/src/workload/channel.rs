//! A channel between two nodes: clients give messages to either, and the other reports what it receives.
//! The workload knows nothing of packets, so it suits byte streams as well as transports of messages.

use serde::{Deserialize, Serialize};

use crate::base::rng::Key;
use crate::node::{Context, Interface, Node};

/// The workload `channel`.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Channel;

/// A message of a client. Its bytes follow from its fields, so scenarios and reports need not contain them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Message {
    /// The number of the message.
    pub id: u32,
    /// Its length in bytes. A value below [`MIN_SIZE`](Message::MIN_SIZE) counts as that.
    pub size: u32,
}

impl Message {
    /// The length of the header, in bytes. It has the id, the size and a checksum of both.
    pub const MIN_SIZE: u32 = 12;

    /// Creates the message with this number and this length in bytes.
    pub const fn new(id: u32, size: u32) -> Message {
        Message { id, size }
    }

    /// Returns the bytes to send. An [`Inbox`] turns them into the message again.
    pub fn to_bytes(self) -> Vec<u8> {
        let fields = [self.id, self.size].into_iter().flat_map(u32::to_le_bytes);
        fields.chain(self.draw_content()).take(self.length()).collect()
    }

    fn length(self) -> usize {
        self.size.max(Message::MIN_SIZE) as usize
    }

    /// Returns the endless bytes after the id and the size. The first four serve as the checksum.
    fn draw_content(self) -> impl Iterator<Item = u8> {
        let mut stream = Key::new(u64::from(self.id), "message").with(u64::from(self.size)).stream();
        std::iter::repeat_with(move || stream.below(256) as u8)
    }
}

/// A request of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks to send a message to the other node.
    /// A node that has no connection, or no room for the whole message, rejects it with a definite error.
    Send {
        /// The message.
        message: Message,
    },
}

/// A response to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The node has accepted the message. It need not have arrived yet.
    SendOk,
}

/// What a node reports about the channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Event {
    /// The node has received a whole message.
    Received {
        /// The message.
        message: Message,
    },
    /// The node has received bytes that do not continue any message.
    Corrupted,
    /// The node has given up the connection, so its messages may be lost. A crash implies this event.
    Disconnected,
    /// The node has a new connection. The first one needs no such event.
    Connected,
}

impl Interface for Channel {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

/// The received bytes that do not make a whole message yet. Use a new inbox for each connection.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Inbox(Vec<u8>);

impl Inbox {
    /// Takes the next bytes from the transport, in pieces of any length, and reports each whole message.
    pub fn receive<N: Node<Workload = Channel>>(&mut self, bytes: &[u8], ctx: &mut Context<'_, N>) {
        self.receive_with(bytes, |event| ctx.emit(event));
    }

    /// Like [`receive`](Inbox::receive), for code without a context. `emit` must report each event.
    pub fn receive_with(&mut self, bytes: &[u8], mut emit: impl FnMut(Event)) {
        self.0.extend_from_slice(bytes);
        while let Some(event) = self.take_event() {
            emit(event);
        }
    }

    /// Removes the next whole message from the inbox, and returns its event.
    /// Returns `None` if more bytes are needed. If the header or the content is wrong, it discards all bytes
    /// and returns `Corrupted`.
    fn take_event(&mut self) -> Option<Event> {
        let (id, rest) = self.0.split_first_chunk()?;
        let (size, rest) = rest.split_first_chunk()?;
        let message = Message { id: u32::from_le_bytes(*id), size: u32::from_le_bytes(*size) };

        // The content is drawn from the id and the size, so its first four bytes are a checksum of both.
        // Check them first: a damaged size must not make the inbox wait for bytes that never come.
        let checksum = rest.first_chunk::<4>()?;
        let has_valid_header = message.draw_content().take(checksum.len()).eq(*checksum);
        if has_valid_header {
            let bytes = self.0.get(..message.length())?;
            if bytes == message.to_bytes() {
                self.0.drain(..message.length());
                return Some(Event::Received { message });
            }
        }

        self.0.clear();
        Some(Event::Corrupted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list_events(bytes: &[u8], piece_length: usize) -> Vec<Event> {
        let mut inbox = Inbox::default();
        let mut events = Vec::new();
        for piece in bytes.chunks(piece_length) {
            inbox.0.extend(piece);
            events.extend(std::iter::from_fn(|| inbox.take_event()));
        }
        events
    }

    #[test]
    fn messages_arrive_in_pieces_of_any_length() {
        let messages = [Message { id: 1, size: 30 }, Message { id: 2, size: 0 }, Message { id: 3, size: 13 }];
        let bytes = messages.map(Message::to_bytes).concat();
        for piece_length in 1..=bytes.len() {
            assert_eq!(
                list_events(&bytes, piece_length),
                messages.map(|message| Event::Received { message })
            );
        }
    }

    #[test]
    fn any_damaged_byte_is_noticed() {
        for position in 0..30 {
            let mut bytes = Message { id: 1, size: 30 }.to_bytes();
            bytes[position] ^= 0x80;
            assert_eq!(list_events(&bytes, 30), [Event::Corrupted]);
        }
    }
}
