//! The messages between relay nodes.

use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

use super::stream::Stream;

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// The only kind of message. Its optional fields are present when needed.
    Relay(Box<Relayed>),
}

/// Values, acknowledgements and queries, combined in one message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Relayed {
    /// Random id of the sender's disk. A new id shows that the sender has lost its disk.
    pub disk: u64,
    /// The hub of the sender; the sender itself if it has no hub.
    pub hub: NodeId,
    /// Total number of values that the sender has.
    pub count: u64,
    /// Acknowledgement: for each stream (see [`Batch`]), its node, its disk id, and how many of its values
    /// the sender has. A stream is left out if the receiver already knows that count from an earlier message
    /// or from `data`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub have: Vec<(NodeId, u64, u64)>,
    /// Values that the receiver may lack.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub data: Vec<Batch>,
    /// The id of a query.
    /// If set, the receiver must answer at once with all values that the sender lacks according to `have`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub want: Option<u64>,
    /// The id of the query that this message answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<u64>,
    /// Set when a hub sends its collected values (a flush): the minimum time until its next flush, or zero
    /// for an extra, unscheduled flush.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flush: Option<Span>,
    /// The sender's clock at the time of sending. Only messages to the hub have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<Time>,
    /// Timestamp echo for measuring the round-trip time: the receiver's last `clock`, and how long the sender
    /// has held it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub echo: Option<(Time, Span)>,
}

/// Consecutive values of a stream.
/// A stream has the values that one node received from clients while it had one disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Batch {
    /// The node that received the values from clients.
    pub node: NodeId,
    /// Random id of the disk that `node` had when it received the values.
    pub disk: u64,
    /// Index of the first value in the stream.
    pub start: u64,
    /// Hop count from the origin, including this message; `None` if the values were ever sent in the answer
    /// to a query.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hops: Option<u32>,
    /// The values.
    pub messages: Vec<Value>,
}

impl Batch {
    /// Returns the stream.
    pub fn stream(&self) -> Stream {
        Stream { node: self.node, disk: self.disk }
    }

    /// Returns the index after the last value. The sender has at least this many values of the stream.
    pub fn end(&self) -> u64 {
        self.start.saturating_add(self.messages.len() as u64)
    }
}

impl Relayed {
    /// Returns the round-trip time, if the message echoes a timestamp of this node.
    /// `now` is the time of arrival.
    /// The time for which the peer held the timestamp is subtracted. Returns `None` if the result would be
    /// negative, as it can be after a change of a clock.
    pub(super) fn rtt(&self, now: Time) -> Option<Span> {
        let (sent_at, peer_delay) = self.echo?;
        let elapsed = now.as_nanos().checked_sub(sent_at.as_nanos())?;
        elapsed.checked_sub(peer_delay.as_nanos()).map(Span::from_nanos)
    }
}

/// Maximum total size of the values in a message, in bytes. A single value that is larger is sent alone.
pub(super) const MAX_RELAYED_BYTES: usize = 1 << 20;

/// Returns the approximate size of a value in a message, in bytes.
pub(super) fn encoded_size(value: &Value) -> usize {
    const SEPARATOR_BYTES: usize = 2;
    value.size() + SEPARATOR_BYTES
}
