//! The packets of byte streams as messages. They have the keys of a program's packets, so that reports read
//! both alike.
//!
//! Only the length of the data is part of a run's digest. Streams carry dates and nonces that have no effect
//! on a run, and that no seed can control: hyper keeps its `Date` header in a cache for each thread.

use core::net::{Ipv4Addr, SocketAddr};
use std::fmt::NumBuffer;
use std::hash::{Hash, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::ser::SerializeStruct as _;
use serde::{Deserialize, Serialize, Serializer};

use crate::node::library;
use crate::node::tcp::{FlowHeader, Packet, PacketType, TCP_HEADER_BYTES};

/// The beginning of each type of message. The colon keeps it apart from the names of the node's variants.
pub const STREAM_PREFIX: &str = "stream:";

/// The type of each message. Only `rumormill-hosts` sends those of UDP.
const TYPE_NAMES: [(PacketType, &str); 10] = [
    (PacketType::Data, "stream:data"),
    (PacketType::Ack, "stream:ack"),
    (PacketType::Keepalive, "stream:probe"),
    (PacketType::Open, "stream:connect"),
    (PacketType::Accept, "stream:accept"),
    (PacketType::Close, "stream:end"),
    (PacketType::Reset, "stream:reset"),
    (PacketType::Udp, "udp"),
    (PacketType::ConnectedUdp, "udp:connected"),
    (PacketType::Unreachable, "udp_refused"),
];

/// A packet of a byte stream. Of its addresses only the ports count, because its envelope names the nodes.
#[derive(Clone, Debug)]
pub struct Segment {
    pub(super) packet: Packet,
    /// Whether the stack has had it already, while its node was paused.
    pub(super) is_handled: bool,
    /// Whether the stack has then discarded its data.
    pub(super) is_discarded: bool,
}

/// The fields of a message whose type begins with `stream:`.
#[derive(Debug, Deserialize)]
pub struct SegmentBody {
    text: Option<String>,
    base64: Option<String>,
    /// One string, so that reports do not mistake its numbers for values. Traces of 0.1.8 lack it.
    packet_header: Option<String>,
}

impl SegmentBody {
    /// Returns the length on a link of the segment with this JSON body, or `None` for any other message.
    pub(crate) fn measure(json: &[u8]) -> Option<u64> {
        json.strip_prefix(br#"{"type": "stream:"#)?;
        let body: SegmentBody = serde_json::from_slice(json).ok()?;
        body.packet_header.as_ref()?;
        Some(u64::from(TCP_HEADER_BYTES) + body.into_data()?.len() as u64)
    }

    /// Returns whether it has the header of a packet. Any JSON object parses as a body without one.
    pub fn has_header(&self) -> bool {
        self.packet_header.is_some()
    }

    /// Returns `None` if the type or a field is invalid.
    pub fn into_segment(self, type_name: &str) -> Option<Segment> {
        let kind = Segment::find_kind(type_name)?;
        let words = self.packet_header.as_ref()?.split(' ');
        // The numbers leave room for what is added to them.
        let numbers = words.map(|word| word.parse().ok().filter(|number| *number < u64::MAX / 2));
        let numbers: Vec<u64> = numbers.collect::<Option<_>>()?;
        let [from, to, seq, ack, read_bytes, sent_at, echo] = numbers.try_into().ok()?;

        let [from, to] = [u16::try_from(from).ok()?, u16::try_from(to).ok()?]
            .map(|port| SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)));
        let flow = FlowHeader { read_bytes, sent_at, echo };
        Some(Segment::new(Packet { kind, from, to, seq, ack, flow, data: self.into_data()? }))
    }

    /// Returns the bytes that it carries, or `None` if their encoding is invalid.
    pub fn into_data(self) -> Option<Vec<u8>> {
        match self.base64 {
            Some(base64) => STANDARD.decode(base64).ok(),
            None => Some(self.text.unwrap_or_default().into_bytes()),
        }
    }
}

impl Segment {
    #[inline]
    pub fn new(packet: Packet) -> Segment {
        Segment { packet, is_handled: false, is_discarded: false }
    }

    #[inline]
    pub fn as_packet(&self) -> &Packet {
        &self.packet
    }

    /// Returns the packet if it is one of UDP that has not been handled. A stack has no socket for it.
    #[inline]
    pub fn as_datagram(&self) -> Option<&Packet> {
        let is_udp = self.packet.is_datagram() || self.packet.kind == PacketType::Unreachable;
        (is_udp && !self.is_handled).then_some(&self.packet)
    }

    /// Returns the kind of packet that messages of this type carry, if any.
    pub fn find_kind(type_name: &str) -> Option<PacketType> {
        TYPE_NAMES.iter().find(|(_, name)| *name == type_name).map(|(kind, _)| *kind)
    }

    pub fn type_name(&self) -> &'static str {
        let entry = TYPE_NAMES.iter().find(|(kind, _)| *kind == self.packet.kind);
        entry.expect("no node sends a multicast").1
    }

    fn list_header_numbers(&self) -> [u64; 7] {
        let Packet { from, to, seq, ack, flow, .. } = self.packet;
        [from.port().into(), to.port().into(), seq, ack, flow.read_bytes, flow.sent_at, flow.echo]
    }

    fn to_header(&self) -> String {
        let mut header = String::with_capacity(100);
        for number in self.list_header_numbers() {
            header.push_str(number.format_into(&mut NumBuffer::new()));
            header.push(' ');
        }
        header.pop();
        header
    }

    fn to_digested(&self) -> [u64; 4] {
        let Packet { kind, seq, ack, ref data, .. } = self.packet;
        [kind as u64, seq, ack, data.len() as u64]
    }
}

fn as_text(data: &[u8]) -> Option<&str> {
    let has_control = data.iter().any(|byte| byte.is_ascii_control() && !b"\t\r\n".contains(byte));
    if has_control { None } else { str::from_utf8(data).ok() }
}

impl Hash for Segment {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if !self.packet.data.is_empty() {
            // The hash of such a packet tells reports that they cannot see which values the message carries.
            library::Packet::new([]).hash(state);
        }
        for number in self.to_digested() {
            state.write_u64(number);
        }
    }
}

impl Serialize for Segment {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // The digest is such a serializer.
        if !serializer.is_human_readable() {
            return self.to_digested().serialize(serializer);
        }

        let data = &self.packet.data;
        let mut fields = serializer.serialize_struct("Segment", 1 + usize::from(!data.is_empty()))?;
        match as_text(data) {
            Some("") => {}
            Some(text) => fields.serialize_field("text", text)?,
            None => fields.serialize_field("base64", &STANDARD.encode(data))?,
        }
        fields.serialize_field("packet_header", &self.to_header())?;
        fields.end()
    }
}
