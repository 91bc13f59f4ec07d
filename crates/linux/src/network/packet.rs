//! The form of packets as messages between nodes.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill_node::node::tcp::{Packet, PacketType, TCP_HEADER_BYTES};
use rumormill_node::node::wire::JsonBody as Body;
use serde::{Deserialize, Serialize};

use super::content;
use crate::PACKET_SENDER;

/// The name of each type, in the order of the variants.
const TYPE_NAMES: [(PacketType, &str); 11] = [
    (PacketType::Udp, "udp"),
    (PacketType::ConnectedUdp, "udp"),
    (PacketType::GroupUdp, "udp"),
    (PacketType::Unreachable, "udp_refused"),
    (PacketType::Open, "tcp_open"),
    (PacketType::Accept, "tcp_accept"),
    (PacketType::Data, "tcp"),
    (PacketType::Ack, "tcp_ack"),
    (PacketType::Keepalive, "tcp_keepalive"),
    (PacketType::Close, "tcp_close"),
    (PacketType::Reset, "tcp_reset"),
];

/// Ends the header of a [`PacketType::ConnectedUdp`].
const CONNECTED_SUFFIX: &str = " connected";
/// Ends the header of a [`PacketType::GroupUdp`].
const GROUP_SUFFIX: &str = " group";

/// Combined length of the IPv4 and UDP headers.
const UDP_HEADER_BYTES: u32 = 28;

/// A packet as the JSON body of a message between nodes.
/// Its data is in `text` if it is short, readable text, and otherwise in `base64`.
#[derive(Serialize, Deserialize)]
struct PacketBody {
    /// The packet type and the lower of the two ports, such as `udp:7946`.
    /// The lower port usually identifies the service.
    #[serde(rename = "type")]
    name: String,
    /// The decoded data, in which reports look for values.
    #[serde(skip_serializing_if = "Option::is_none", skip_deserializing)]
    content: Option<serde_json::Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
    /// Addresses, `seq` and `ack`, in one string so that reports do not mistake these numbers for workload
    /// values.
    packet_header: String,
}

pub(super) fn to_body(packet: &Packet) -> Body {
    let Packet { kind, from, to, seq, ack, data, .. } = packet;
    let (packet_header, header_bytes) = match kind {
        PacketType::Udp | PacketType::Unreachable => (format!("{from} > {to}"), UDP_HEADER_BYTES),
        PacketType::ConnectedUdp => (format!("{from} > {to}{CONNECTED_SUFFIX}"), UDP_HEADER_BYTES),
        PacketType::GroupUdp => (format!("{from} > {to}{GROUP_SUFFIX}"), UDP_HEADER_BYTES),
        _ => (format!("{from} > {to} seq {seq} ack {ack}"), TCP_HEADER_BYTES),
    };

    let text = content::as_text(data);
    let body = PacketBody {
        name: format!("{}:{}", TYPE_NAMES[*kind as usize].1, from.port().min(to.port())),
        content: content::decode(data),
        base64: (text.is_none() && !data.is_empty()).then(|| STANDARD.encode(data)),
        text: text.map(str::to_owned),
        packet_header,
    };

    let text = serde_json::to_string(&body).expect("a packet can be written as JSON");
    let line_length = Some(header_bytes + data.len() as u32);
    Body { text, sender: Some(PACKET_SENDER.to_owned()), line_length }
}

/// Reads what [`to_body`] has written.
pub(super) fn parse(body: &str) -> Option<Packet> {
    let PacketBody { name, text, base64, packet_header, .. } = serde_json::from_str(body).ok()?;
    let (name, _) = name.split_once(':')?;
    let (kind, _) = *TYPE_NAMES.iter().find(|(_, type_name)| *type_name == name)?;
    let kind = match kind {
        _ if packet_header.ends_with(CONNECTED_SUFFIX) => PacketType::ConnectedUdp,
        _ if packet_header.ends_with(GROUP_SUFFIX) => PacketType::GroupUdp,
        kind => kind,
    };

    // The header is "FROM > TO seq SEQ ack ACK", so every second word is a value.
    let mut fields = packet_header.split(' ').step_by(2);
    let from = fields.next()?.parse().ok()?;
    let to = fields.next()?.parse().ok()?;
    let mut next_number = || fields.next().and_then(|number| number.parse().ok()).unwrap_or(0);
    let seq = next_number();
    let ack = next_number();
    let data = text.map(String::into_bytes).or_else(|| STANDARD.decode(base64?).ok()).unwrap_or_default();
    Some(Packet { kind, seq, ack, ..Packet::datagram(from, to, data) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_packet_round_trips_through_its_message_body() {
        let from = "10.0.0.1:40000".parse().unwrap();
        let to = "10.0.1.1:80".parse().unwrap();
        for (kind, name) in TYPE_NAMES {
            for data in [&b""[..], b"say \"7\"\r\n", b"\xff\0[1]"] {
                let (seq, ack) = if name.starts_with("udp") { (0, 0) } else { (3, 5) };
                let packet = Packet { kind, seq, ack, ..Packet::datagram(from, to, data.to_vec()) };
                assert_eq!(parse(&to_body(&packet).text), Some(packet));
            }
        }
    }
}
