//! The messages of byte streams, and their form on the wire.

use std::hash::{Hash, Hasher};

use rumormill_node::library::Packet;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A message of one stream. `stream` is the id that its receiver has for that stream.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Segment {
    Connect {
        port: u16,
        stream: StreamId,
    },
    Accept {
        stream: StreamId,
    },
    Data {
        text: Bytes,
        stream: StreamId,
    },
    /// The sender has read so many more bytes.
    Window {
        byte_count: u32,
        stream: StreamId,
    },
    /// The sender writes no more.
    End {
        stream: StreamId,
    },
    /// The sender has no such stream, or no listener.
    Reset {
        stream: StreamId,
    },
}

impl Segment {
    pub(super) fn stream(&self) -> StreamId {
        match *self {
            Segment::Connect { stream, .. }
            | Segment::Accept { stream }
            | Segment::Data { stream, .. }
            | Segment::Window { stream, .. }
            | Segment::End { stream }
            | Segment::Reset { stream } => stream,
        }
    }

    pub(super) fn byte_count(&self) -> usize {
        if let Segment::Data { text, .. } = self { text.0.len() } else { 0 }
    }

    /// Removes the first bytes of a segment with data, and returns them as a segment of their own.
    pub(super) fn take_front(&mut self, byte_count: usize) -> Segment {
        let Segment::Data { text, stream } = self else { unreachable!("only data is split") };
        Segment::Data { text: Bytes(text.0.drain(..byte_count).collect()), stream: *stream }
    }
}

/// The number that the connecting node has given to a stream.
/// It is negative at that node, so that both nodes can choose numbers without a conflict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct StreamId(pub(super) i64);

impl StreamId {
    /// Returns the id that the other end has for this stream.
    pub(super) fn to_remote(self) -> StreamId {
        StreamId(self.0.wrapping_neg())
    }
}

/// Bytes that are written as Latin-1, so that reports show the text of a protocol such as HTTP.
#[derive(Clone, Debug)]
pub(crate) struct Bytes(pub(super) Vec<u8>);

/// Only the length is part of a run's digest. Streams carry dates and nonces that have no effect on a run,
/// and that no seed can control: hyper keeps its `Date` header in a cache for each thread.
impl Hash for Bytes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // The hash of a packet tells reports that they cannot see which values the message carries.
        Packet::new([]).hash(state);
        state.write_u64(self.0.len() as u64);
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0.iter().copied().map(char::from).collect::<String>())
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        let text = String::deserialize(deserializer)?;
        let bytes: Result<_, _> = text.chars().map(u8::try_from).collect();
        bytes.map(Bytes).map_err(|_| de::Error::custom("the text of a stream must be in Latin-1"))
    }
}
