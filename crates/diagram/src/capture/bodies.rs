//! Reads packets from the JSON bodies of messages, so that stored traces have them, too.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill_engine::node::wire::Payload;
use rumormill_node::node::streams::{STREAM_PREFIX, SegmentBody};
use rumormill_node::node::tcp::{Packet, PacketType};
use serde::Deserialize;

#[derive(Deserialize)]
struct PacketBody {
    #[serde(rename = "type")]
    name: String,
    text: Option<String>,
    base64: Option<String>,
    packet_header: String,
}

/// Returns `None` for a message that is no packet. The addresses of hosts and byte streams are unspecified.
pub(crate) fn read_packet(message: &dyn Payload) -> Option<Packet> {
    // This saves serializing the ordinary messages of Rust nodes.
    if message.type_name().is_some_and(|name| !name.starts_with(STREAM_PREFIX) && !name.starts_with("udp")) {
        return None;
    }

    let json = message.body();
    let body: PacketBody = serde_json::from_str(&json).ok()?;
    if body.packet_header.contains('>') {
        return read_packet_of_program(body);
    }
    Some(serde_json::from_str::<SegmentBody>(&json).ok()?.into_segment(&body.name)?.as_packet().clone())
}

fn read_packet_of_program(body: PacketBody) -> Option<Packet> {
    let kind = match body.name.split_once(':')?.0 {
        "udp" => PacketType::Udp,
        "udp_refused" => PacketType::Unreachable,
        "tcp_open" => PacketType::Open,
        "tcp_accept" => PacketType::Accept,
        "tcp" => PacketType::Data,
        "tcp_ack" => PacketType::Ack,
        "tcp_keepalive" => PacketType::Keepalive,
        "tcp_close" => PacketType::Close,
        "tcp_reset" => PacketType::Reset,
        _ => return None,
    };
    let data = match body.base64 {
        Some(base64) => STANDARD.decode(base64).ok()?,
        None => body.text.unwrap_or_default().into_bytes(),
    };

    // The header is "FROM > TO seq SEQ ack ACK". That of a datagram has no numbers.
    let mut values = body.packet_header.split(' ').step_by(2);
    let from = values.next()?.parse().ok()?;
    let to = values.next()?.parse().ok()?;
    let mut numbers = values.map_while(|number| number.parse().ok());
    let seq = numbers.next().unwrap_or(0);
    let ack = numbers.next().unwrap_or(0);
    Some(Packet { kind, seq, ack, ..Packet::datagram(from, to, data) })
}
