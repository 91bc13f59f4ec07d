//! Messages in a library's own encoding.

use std::fmt;
use std::hash::{Hash, Hasher};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::value::{Value, feed_unreadable};

/// A message that only a library can read.
/// It can be the whole [`Node::Message`](crate::node::Node::Message), or a part of it.
///
/// Reports show which messages carried a workload's value.
/// They cannot decode the bytes, so a node can declare what a packet contains:
///
/// ```
/// use rumormill_node::library::Packet;
///
/// let packet = Packet::new(vec![1, 2, 3]).with_text("ping").with_values([42.into()]);
/// assert_eq!(packet.bytes(), [1, 2, 3]);
/// ```
///
/// Without `with_values`, reports do not say which messages carried a value.
#[derive(Clone, PartialEq, Eq)]
pub struct Packet {
    text: String,
    values: Option<Vec<Value>>,
    bytes: Vec<u8>,
}

impl Packet {
    /// Returns a packet with these bytes.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Packet {
        Packet { text: String::new(), values: None, bytes: bytes.into() }
    }

    /// Adds a description, which traces and drawings show.
    #[must_use]
    pub fn with_text(mut self, text: impl Into<String>) -> Packet {
        self.text = text.into();
        self
    }

    /// Declares the workload's values that the packet contains.
    /// For a packet without values, pass an empty list.
    #[must_use]
    pub fn with_values(mut self, values: impl IntoIterator<Item = Value>) -> Packet {
        self.values = Some(values.into_iter().collect());
        self
    }

    /// Returns the bytes.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the description.
    pub fn text(&self) -> &str {
        &self.text
    }
}

impl fmt::Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Packet {{ ")?;
        if !self.text.is_empty() {
            write!(f, "text: {:?}, ", self.text)?;
        }
        if let Some(values) = &self.values {
            write!(f, "values: {values:?}, ")?;
        }
        write!(f, "{} bytes }}", self.bytes.len())
    }
}

/// Reports find the values in a message by hashing it.
/// So the hash includes the declared values or, if none were declared, a marker.
impl Hash for Packet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
        match &self.values {
            Some(values) => values.hash(state),
            None => feed_unreadable(state),
        }
        self.bytes.hash(state);
    }
}

/// The serialized form of a [`Packet`].
/// It is an enum because a message's `type` on the wire is the name of its variant.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum WirePacketRef<'a> {
    Packet {
        #[serde(skip_serializing_if = "str::is_empty")]
        text: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        values: &'a Option<Vec<Value>>,
        bytes: Base64Bytes<'a>,
    },
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum WirePacket {
    Packet {
        #[serde(default)]
        text: String,
        #[serde(default)]
        values: Option<Vec<Value>>,
        bytes: String,
    },
}

/// Bytes that are written to JSON in base64.
struct Base64Bytes<'a>(&'a [u8]);

impl Serialize for Base64Bytes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&BASE64_STANDARD.encode(self.0))
        } else {
            serializer.serialize_bytes(self.0)
        }
    }
}

impl Serialize for Packet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Packet { text, values, bytes } = self;
        WirePacketRef::Packet { text, values, bytes: Base64Bytes(bytes) }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Packet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Packet, D::Error> {
        let WirePacket::Packet { text, values, bytes } = WirePacket::deserialize(deserializer)?;
        let bytes = BASE64_STANDARD.decode(bytes).map_err(de::Error::custom)?;
        Ok(Packet { text, values, bytes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::value::{has_unreadable_parts, mentions};
    use crate::node::wire::{check_round_trip, encoded};

    #[test]
    fn a_packet_is_a_message_with_its_bytes_in_base64() {
        let packet = Packet::new([1, 2, 255]).with_text("ping").with_values([Value::from(4)]);
        let json = r#"{"type": "packet", "text": "ping", "values": [4], "bytes": "AQL/"}"#;
        assert_eq!(encoded(&packet).unwrap(), json);
        check_round_trip(&packet).unwrap();
        check_round_trip(&Packet::new([])).unwrap();
        assert_eq!(format!("{packet:?}"), r#"Packet { text: "ping", values: [4], 3 bytes }"#);
    }

    #[test]
    fn values_are_known_only_if_the_node_names_them() {
        let packet = || Packet::new([7]);
        let unknown = packet();
        let none = packet().with_values([]);
        let some = packet().with_values([7.into()]);
        assert!([&unknown, &none, &some].map(has_unreadable_parts) == [true, false, false]);
        assert!([&unknown, &none, &some].map(|packet| mentions(packet, &7.into())) == [false, false, true]);
    }
}
