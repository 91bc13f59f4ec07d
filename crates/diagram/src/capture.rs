//! The packets of a run as a pcapng file, for Wireshark. This module knows no protocol above TCP and UDP.
//!
//! Each packet has the time at which it was sent, so a decoder sees each stream in order even if the network
//! has reordered it. The comment of a packet says when it has arrived, or why it has not.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use rumormill_engine::base::host_ip::to_host_ip;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::node::wire::Payload;
use rumormill_engine::sim::{Observer, PacketHost, TraceEvent};
use rumormill_engine::watch::descriptions::describe_drop;
use rumormill_node::node::tcp::{Packet, PacketType};

use crate::transcript::{Window, format_time};

pub(super) mod bodies;
mod ip;
mod pcapng;

use ip::ByteOffsets;

/// The number of bytes that a packet is taken to need besides its data, while packets are collected.
const PACKET_OVERHEAD_BYTES: usize = 128;
/// Maximum length of the name of a host, in characters.
const MAX_NAME_CHARS: usize = 63;

/// An observer that collects the packets of hosts, byte streams and traced programs.
#[derive(Debug)]
pub struct Capture {
    /// The names of n0, n1 and so on, as far as they have any.
    names: Vec<String>,
    window: Window,
    max_bytes: usize,
    packets: Vec<SeenPacket>,
    byte_count: usize,
}

/// A finished capture.
#[derive(Debug)]
pub struct CaptureFile {
    /// The content of the file.
    pub bytes: Vec<u8>,
    /// Whether later packets had no room.
    pub is_cut: bool,
}

#[derive(Debug)]
struct SeenPacket {
    packet: Packet,
    src: PacketHost,
    dst: PacketHost,
    sent: Time,
    /// When it has arrived or was dropped.
    ended: Time,
    /// Why it was dropped, if it was.
    loss: Option<String>,
}

impl SeenPacket {
    /// Returns its rank among the packets that were sent at the same instant. Those without any latency have
    /// none, because they were seen in their order, and may answer each other.
    fn rank(&self) -> Option<(SocketAddr, SocketAddr, u64, u64, bool)> {
        let Packet { from, to, seq, ack, kind, .. } = self.packet;
        (self.ended > self.sent).then_some((from, to, seq, ack, kind != PacketType::Ack))
    }
}

impl Capture {
    /// Creates a capture of the packets that are sent within a window, for a file of at most `max_bytes`.
    pub fn new(names: &[String], window: Window, max_bytes: usize) -> Capture {
        Capture { names: names.to_vec(), window, max_bytes, packets: Vec::new(), byte_count: 0 }
    }

    /// Returns the file, or `None` if it would have no packet.
    pub fn finish(mut self) -> Option<CaptureFile> {
        if self.packets.is_empty() {
            return None;
        }

        self.packets.sort_by_key(|seen| (seen.sent, seen.rank()));
        let offsets = ByteOffsets::new(self.packets.iter().map(|seen| &seen.packet));
        let mut bytes = pcapng::begin_file(&self.list_addresses());

        // The file ends before the first packet that does not fit as a whole.
        for seen in &self.packets {
            let length = bytes.len();
            for frame in ip::to_frames(&seen.packet, &offsets) {
                pcapng::push_packet(&mut bytes, seen.sent, &frame, &self.describe(seen));
            }
            if bytes.len() > self.max_bytes {
                bytes.truncate(length);
                return Some(CaptureFile { bytes, is_cut: true });
            }
        }
        Some(CaptureFile { bytes, is_cut: self.is_full() })
    }

    fn is_full(&self) -> bool {
        self.byte_count > self.max_bytes
    }

    fn name_host(&self, host: PacketHost) -> String {
        let PacketHost::Node(node) = host else { return host.to_string() };
        match self.names.get(node.index()) {
            Some(name) => truncate_chars(&printable(name), MAX_NAME_CHARS).into_owned(),
            None => format!("n{}", node.0),
        }
    }

    /// Returns the name of each address. The destination of a datagram may be a group, so it gets none.
    fn list_addresses(&self) -> BTreeMap<IpAddr, String> {
        let mut names = BTreeMap::new();
        for SeenPacket { packet, src, dst, .. } in &self.packets {
            names.entry(packet.from.ip()).or_insert_with(|| self.name_host(*src));
            if !packet.is_datagram() {
                names.entry(packet.to.ip()).or_insert_with(|| self.name_host(*dst));
            }
        }
        names
    }

    fn describe(&self, seen: &SeenPacket) -> String {
        let route = format!("{} -> {}", self.name_host(seen.src), self.name_host(seen.dst));
        match &seen.loss {
            Some(loss) => format!("{route}, dropped: {loss}"),
            None => format!("{route}, arrives at {}", format_time(seen.ended)),
        }
    }

    fn is_selected(&self, hosts: [PacketHost; 2], sent: Time) -> bool {
        let Window { from, until, node } = self.window;
        (from..=until).contains(&sent) && node.is_none_or(|node| hosts.contains(&PacketHost::Node(node)))
    }

    /// Reads a packet. The body of a byte stream has only ports, so its addresses follow from the names.
    fn read_packet(&self, body: &dyn Payload, src: PacketHost, dst: PacketHost) -> Option<Packet> {
        let mut packet = bodies::read_packet(body)?;
        if packet.from.ip().is_unspecified() && packet.to.ip().is_unspecified() {
            packet.from.set_ip(to_host_ip(&self.name_host(src)));
            packet.to.set_ip(to_host_ip(&self.name_host(dst)));
        }
        Some(packet)
    }
}

impl Observer for Capture {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let (src, dst, sent, body) = match *event {
            TraceEvent::Deliver(envelope, body) | TraceEvent::Drop(envelope, _, body) => {
                (PacketHost::Node(envelope.src), PacketHost::Node(envelope.dst), envelope.sent, body)
            }
            TraceEvent::Packet { src, dst, sent, body } => (src, dst, sent, body),
            _ => return,
        };
        if self.is_full() || !self.is_selected([src, dst], sent) {
            return;
        }

        let Some(packet) = self.read_packet(body, src, dst) else { return };
        let loss = match *event {
            TraceEvent::Drop(_, cause, _) => Some(describe_drop(cause)),
            _ => None,
        };
        self.byte_count += PACKET_OVERHEAD_BYTES + packet.data.len();
        self.packets.push(SeenPacket { packet, src, dst, sent, ended: now, loss });
    }
}
