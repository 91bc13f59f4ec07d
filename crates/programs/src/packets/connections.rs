//! Reads the requests and responses in the TCP packets of a run: SQL with its results, HTTP, and the commands
//! of Redis.
//!
//! Only observers use this module, so nothing here can change a verdict or a digest. This file puts the
//! segments of each connection in order, and `dialogue` finds their protocol. Any bytes are valid input: what
//! cannot be read is described by its size.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill_diagram::packets::{Arrival, PacketText};
use rumormill_node::base::hash::IndexMap;
use serde::Deserialize;

mod bytes;
mod dialogue;
mod http;
pub(super) mod message;
mod mysql;
mod postgres;
mod redis;
pub(super) mod sql;

use dialogue::Dialogue;
use message::{Message, Protocol, Side};

/// Maximum number of segments that wait for an earlier one. A sender has no more than this in flight.
const MAX_WAITING_SEGMENTS: usize = 1_024;

/// The state of all connections of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections {
    /// The latest connection between two addresses, the lower one first.
    by_addresses: IndexMap<[SocketAddr; 2], Connection>,
    count: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SegmentKind {
    Open,
    Accept,
    Data,
    Close,
    Reset,
    /// A reset whose sequence number shows that its sender has written data which no packet has carried.
    ResetWithLoss,
}

/// What a packet means.
#[derive(Clone, Debug)]
pub(super) struct Segment {
    /// The number of its connection in the run.
    pub(super) connection: usize,
    pub(super) sender: Side,
    pub(super) kind: SegmentKind,
    pub(super) protocol: Protocol,
    /// The messages that it completes, or would have completed if it had arrived.
    pub(super) messages: Vec<Message>,
    /// Whether the server's latest response has left a transaction open.
    pub(super) is_in_transaction: bool,
}

impl Segment {
    /// Returns the words for its packet, which has this JSON body.
    pub(super) fn to_text(&self, body: &str) -> PacketText {
        PacketText { messages: self.describe(), readable_body: self.to_readable_body(body) }
    }

    /// Returns its messages in one line, if it has any in a known protocol.
    fn describe(&self) -> Option<String> {
        let texts: Vec<&str> = self.messages.iter().map(|message| message.text.as_str()).collect();
        (self.protocol.is_known() && !texts.is_empty()).then(|| texts.join("; "))
    }

    /// Returns the JSON body of its packet with SQL or a result in place of the bytes. `None` for other
    /// protocols, which are text.
    fn to_readable_body(&self, body: &str) -> Option<String> {
        if self.protocol != Protocol::Sql {
            return None;
        }
        let PacketBody { name, packet_header, .. } = serde_json::from_str(body).ok()?;
        let [name, text, header] = [name, self.describe()?, packet_header].map(serde_json::Value::from);
        Some(format!(r#"{{"type":{name},"text":{text},"packet_header":{header}}}"#))
    }
}

/// A packet as traces have it.
#[derive(Deserialize)]
struct PacketBody {
    #[serde(rename = "type")]
    name: String,
    text: Option<String>,
    base64: Option<String>,
    packet_header: String,
}

struct Packet {
    kind: SegmentKind,
    from: SocketAddr,
    to: SocketAddr,
    /// Sequence numbers count segments, not bytes.
    seq: u64,
    ack: u64,
    data: Vec<u8>,
}

/// Returns whether a JSON body may be that of a TCP packet which does more than acknowledge. This saves
/// parsing most others.
pub fn is_tcp_segment(body: &str) -> bool {
    body.strip_prefix(r#"{"type":"tcp"#).is_some_and(|rest| !rest.starts_with("_ack"))
}

impl Packet {
    fn parse(body: &str) -> Option<Packet> {
        if !is_tcp_segment(body) {
            return None;
        }

        let PacketBody { name, text, base64, packet_header } = serde_json::from_str(body).ok()?;
        let kind = match name.split_once(':')?.0 {
            "tcp_open" => SegmentKind::Open,
            "tcp_accept" => SegmentKind::Accept,
            "tcp" => SegmentKind::Data,
            "tcp_close" => SegmentKind::Close,
            "tcp_reset" => SegmentKind::Reset,
            _ => return None,
        };

        // The header is "FROM > TO seq SEQ ack ACK".
        let mut values = packet_header.split(' ').step_by(2);
        Some(Packet {
            kind,
            from: values.next()?.parse().ok()?,
            to: values.next()?.parse().ok()?,
            seq: values.next()?.parse().ok()?,
            ack: values.next()?.parse().ok()?,
            data: text.map(String::into_bytes).or_else(|| STANDARD.decode(base64?).ok()).unwrap_or_default(),
        })
    }
}

#[derive(Clone, Debug)]
struct Connection {
    number: usize,
    client: SocketAddr,
    /// The sequence number of the packet that has opened it, if that was seen.
    opened_with: Option<u64>,
    /// What each [`Side`] has sent.
    streams: [Stream; 2],
    dialogue: Dialogue,
}

/// One direction of a connection. A segment is read when it is first seen, so that a dropped one has a text,
/// too.
#[derive(Clone, Debug, Default)]
struct Stream {
    /// The sequence number of the first segment that has not been read.
    next_seq: Option<u64>,
    /// The segments that the receiving program cannot have got yet.
    waiting: BTreeMap<u64, WaitingSegment>,
}

#[derive(Clone, Debug)]
struct WaitingSegment {
    /// Empty for the end of the stream.
    data: Vec<u8>,
    messages: Vec<Message>,
    has_arrived: bool,
}

impl Connections {
    /// Reads the next packet of the run. Returns `None` for other messages, for acknowledgements, and for a
    /// segment that has arrived before or waits for an earlier one.
    pub(super) fn read(&mut self, body: &str, arrival: Arrival) -> Option<Segment> {
        let packet = Packet::parse(body)?;
        let connection = self.find_or_add(&packet);
        let sender = if packet.from == connection.client { Side::Client } else { Side::Server };

        let has_lost_data = packet.kind == SegmentKind::Reset
            && connection.streams[sender as usize].next_seq.is_some_and(|next| next < packet.seq);
        let kind = if has_lost_data { SegmentKind::ResetWithLoss } else { packet.kind };
        let messages = match kind {
            SegmentKind::Open | SegmentKind::Accept => {
                connection.streams[sender as usize].next_seq.get_or_insert(packet.seq.wrapping_add(1));
                Vec::new()
            }
            SegmentKind::Data | SegmentKind::Close => connection.receive(sender, packet, arrival)?,
            SegmentKind::Reset | SegmentKind::ResetWithLoss => Vec::new(),
        };

        Some(Segment {
            connection: connection.number,
            sender,
            kind,
            protocol: connection.dialogue.protocol(),
            messages,
            is_in_transaction: connection.dialogue.is_in_transaction(),
        })
    }

    fn find_or_add(&mut self, packet: &Packet) -> &mut Connection {
        let Packet { from, to, .. } = *packet;
        let key = [from.min(to), from.max(to)];
        let opened_with = (packet.kind == SegmentKind::Open).then_some(packet.seq);
        let is_same = |known: &Connection| opened_with.is_none() || known.opened_with == opened_with;

        if !self.by_addresses.get(&key).is_some_and(is_same) {
            let connection = Connection {
                number: self.count,
                client: if opened_with.is_some() || from.port() > to.port() { from } else { to },
                opened_with,
                streams: Default::default(),
                dialogue: if opened_with.is_some() { Dialogue::default() } else { Dialogue::joined_late() },
            };

            self.by_addresses.insert(key, connection);
            self.count += 1;
        }
        &mut self.by_addresses[&key]
    }
}

impl Connection {
    fn receive(&mut self, sender: Side, packet: Packet, arrival: Arrival) -> Option<Vec<Message>> {
        // What the sender acknowledges has arrived, so the events lack a part of this connection.
        let has_gap = self.streams[sender.other() as usize].next_seq.is_some_and(|next| next < packet.ack);
        if has_gap || self.streams[sender as usize].waiting.len() > MAX_WAITING_SEGMENTS {
            self.streams = Default::default();
            self.dialogue.skip_gap();
        }

        let Stream { next_seq, waiting } = &mut self.streams[sender as usize];
        let next_seq = next_seq.get_or_insert(packet.seq);
        if packet.seq >= *next_seq {
            let segment = WaitingSegment { data: packet.data, messages: Vec::new(), has_arrived: false };
            waiting.entry(packet.seq).or_insert(segment);
        }

        while let Some(segment) = waiting.get_mut(next_seq) {
            segment.messages = self.dialogue.read(sender, &std::mem::take(&mut segment.data));
            *next_seq = next_seq.wrapping_add(1);
        }

        let segment = waiting.get_mut(&packet.seq)?;
        if arrival == Arrival::Dropped {
            return Some(segment.messages.clone());
        }

        segment.has_arrived = true;
        let mut messages = Vec::new();
        while let Some(first) = waiting.first_entry()
            && first.get().has_arrived
            && first.key() < next_seq
        {
            messages.extend(first.remove().messages);
        }

        (!waiting.contains_key(&packet.seq)).then_some(messages)
    }
}
