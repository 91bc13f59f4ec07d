//! The messages between flood nodes, and their maximum size.

use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

use super::inline_list::InlineList;

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Values that the receiver may lack.
    Tell {
        /// The values, in the order in which the sender received them.
        messages: InlineList<Told>,
        /// What the receiver must acknowledge; `None` in an unreliable flood.
        receipt: Option<Receipt>,
    },
    /// Acknowledges a Tell: its values are on the sender's disk.
    Ack {
        /// The sequence numbers from the [`Receipt`] of the acknowledged `Tell`.
        numbers: InlineList<u64>,
    },
    /// The sender started with a blank disk and requests all values.
    Hello {
        /// Random id of the blank disk.
        disk: u64,
    },
    /// Acknowledges a Hello.
    Welcome {
        /// The disk id from the `Hello` that this message answers.
        disk: u64,
    },
}

/// A broadcast value with its hop count.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Told {
    /// The value.
    pub message: Value,
    /// Hop count from the origin, including this message; null if the value was ever sent as a repair.
    pub hops: Option<u32>,
}

/// Identifies a Tell for its acknowledgement.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Receipt {
    /// Random id of the sender's disk. A new id shows that the sender has lost its disk.
    pub disk: u64,
    /// The sequence numbers to acknowledge. There are several if a retransmission merges several messages.
    pub numbers: InlineList<u64>,
}

/// Maximum total size of the values in a message, in bytes. A single value that is larger is sent alone.
pub(super) const MAX_TELL_BYTES: usize = 1 << 20;

/// Returns the approximate size of a value in a message, in bytes.
pub(super) fn encoded_size(value: &Told) -> usize {
    const JSON_OVERHEAD_BYTES: usize = 32;
    value.message.size() + JSON_OVERHEAD_BYTES
}

/// Splits the values, in order, into chunks of at most [`MAX_TELL_BYTES`], one for each message.
pub(super) fn split_by_size(values: InlineList<Told>) -> Vec<Vec<Told>> {
    let mut chunks = Vec::new();
    let mut bytes_left = 0;
    for value in values {
        let size = encoded_size(&value);
        if size > bytes_left || chunks.is_empty() {
            chunks.push(Vec::new());
            bytes_left = MAX_TELL_BYTES;
        }

        bytes_left = bytes_left.saturating_sub(size);
        if let Some(chunk) = chunks.last_mut() {
            chunk.push(value);
        }
    }
    chunks
}
