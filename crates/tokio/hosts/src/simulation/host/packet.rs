//! What hosts send to each other: the segments of byte streams, and datagrams in the same form.

use rumormill_node::node::streams::{Segment, SegmentBody};
use rumormill_node::node::wire::variant::read_variant;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Packet(pub(super) Box<Segment>);

impl Packet {
    pub(super) fn new(segment: Segment) -> Packet {
        Packet(Box::new(segment))
    }

    pub(crate) fn data(&self) -> &[u8] {
        &self.0.as_packet().data
    }
}

impl Serialize for Packet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_newtype_variant("Packet", 0, self.0.type_name(), &self.0)
    }
}

impl<'de> Deserialize<'de> for Packet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Packet, D::Error> {
        let (name, body): (String, SegmentBody) = read_variant(deserializer)?;
        body.into_segment(&name).map(Packet::new).ok_or_else(|| D::Error::custom("invalid packet"))
    }
}
