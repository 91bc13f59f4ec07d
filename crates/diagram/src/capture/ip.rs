//! Encodes simulated packets as IPv4 (RFC 791) with TCP (RFC 9293), UDP (RFC 768) or ICMP (RFC 792).

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};

use rumormill_node::node::tcp::{Packet, PacketType};

const ICMP: u8 = 1;
const TCP: u8 = 6;
const UDP: u8 = 17;

const FIN: u8 = 0x01;
const SYN: u8 = 0x02;
const RST: u8 = 0x04;
const PSH: u8 = 0x08;
const ACK: u8 = 0x10;

/// Maximum number of bytes of data in one frame. Longer segments are divided.
const MAX_SEGMENT_BYTES: usize = 65_000;
const MAX_DATAGRAM_BYTES: usize = 65_507;

/// The option that scales windows by 2^7, so that Wireshark never takes one for full.
const WINDOW_SCALE: [u8; 4] = [1, 3, 3, 7];

/// The sender and the receiver.
type Direction = (SocketAddr, SocketAddr);

/// Converts the sequence numbers of the simulator, which count segments, to those of TCP, which count bytes.
pub(super) struct ByteOffsets(BTreeMap<(Direction, u64), Extent>);

#[derive(Clone, Copy)]
struct Extent {
    start: u32,
    end: u32,
}

impl ByteOffsets {
    pub(super) fn new<'a>(packets: impl Iterator<Item = &'a Packet>) -> ByteOffsets {
        // As in TCP, the packets that open and close a connection count as one byte.
        let mut lengths = BTreeMap::new();
        for packet in packets {
            let length = match packet.kind {
                PacketType::Open | PacketType::Accept | PacketType::Close => 1,
                PacketType::Data => packet.data.len() as u32,
                _ => continue,
            };
            lengths.insert(((packet.from, packet.to), packet.seq), length);
        }

        // Each segment begins where the previous one of its direction ends.
        let mut extents = BTreeMap::new();
        for ((direction, seq), length) in lengths {
            let start = match extents.last_key_value() {
                // A segment that was never seen leaves a gap of one byte, so that no decoder reads across it.
                Some((&(other, previous), &Extent { end, .. })) if other == direction => {
                    end.wrapping_add(u32::from(previous + 1 < seq))
                }
                _ => 0,
            };
            extents.insert((direction, seq), Extent { start, end: start.wrapping_add(length) });
        }
        ByteOffsets(extents)
    }

    fn find(&self, direction: Direction, seq: u64) -> u32 {
        match self.0.range((direction, 0)..=(direction, seq)).next_back() {
            Some((&(_, found), extent)) if found == seq => extent.start,
            Some((_, extent)) => extent.end,
            None => 0,
        }
    }
}

/// Returns the frames of a packet. One of IPv6 has none.
pub(super) fn to_frames(packet: &Packet, offsets: &ByteOffsets) -> Vec<Vec<u8>> {
    let (SocketAddr::V4(from), SocketAddr::V4(to)) = (packet.from, packet.to) else { return Vec::new() };
    let flags = match packet.kind {
        PacketType::Udp | PacketType::ConnectedUdp | PacketType::GroupUdp => {
            return vec![to_udp(from, to, &packet.data)];
        }
        PacketType::Unreachable => return vec![to_port_unreachable(from, to)],
        PacketType::Open => SYN,
        PacketType::Accept => SYN | ACK,
        PacketType::Data => PSH | ACK,
        PacketType::Ack | PacketType::Keepalive => ACK,
        PacketType::Close => FIN | ACK,
        PacketType::Reset => RST | ACK,
    };

    // A probe repeats the number of the last byte.
    let is_probe = packet.kind == PacketType::Keepalive;
    let seq = offsets.find((packet.from, packet.to), packet.seq).wrapping_sub(is_probe.into());
    let ack = if flags == SYN { 0 } else { offsets.find((packet.to, packet.from), packet.ack) };
    let mut header = TcpHeader { from, to, seq, ack, flags };
    if packet.data.is_empty() {
        return vec![header.to_frame(&[])];
    }

    let mut frames = Vec::new();
    for data in packet.data.chunks(MAX_SEGMENT_BYTES) {
        frames.push(header.to_frame(data));
        header.seq = header.seq.wrapping_add(data.len() as u32);
    }
    frames
}

struct TcpHeader {
    from: SocketAddrV4,
    to: SocketAddrV4,
    seq: u32,
    ack: u32,
    flags: u8,
}

impl TcpHeader {
    fn to_frame(&self, data: &[u8]) -> Vec<u8> {
        let options: &[u8] = if self.flags & SYN == 0 { &[] } else { &WINDOW_SCALE };
        let word_count = 5 + options.len() as u8 / 4;

        let mut segment = [self.from.port().to_be_bytes(), self.to.port().to_be_bytes()].concat();
        segment.extend(self.seq.to_be_bytes());
        segment.extend(self.ack.to_be_bytes());
        segment.extend([word_count << 4, self.flags]);
        // The window, the checksum and the urgent pointer.
        segment.extend([0xff, 0xff, 0, 0, 0, 0]);
        segment.extend(options);
        segment.extend(data);

        // The checksum covers a pseudo header with the addresses, the protocol and the length.
        let mut checked = [self.from.ip().octets(), self.to.ip().octets()].concat();
        checked.extend([0, TCP]);
        checked.extend((segment.len() as u16).to_be_bytes());
        checked.extend(&segment);
        segment[16..18].copy_from_slice(&to_checksum(&checked));
        to_ip(self.from, self.to, TCP, &segment)
    }
}

fn to_udp(from: SocketAddrV4, to: SocketAddrV4, data: &[u8]) -> Vec<u8> {
    let data = &data[..data.len().min(MAX_DATAGRAM_BYTES)];
    // A checksum of 0 stands for none.
    let header = [from.port(), to.port(), 8 + data.len() as u16, 0].map(u16::to_be_bytes);
    to_ip(from, to, UDP, &[header.as_flattened(), data].concat())
}

/// Returns the answer of the closed port `from`, which quotes the headers of the datagram.
fn to_port_unreachable(from: SocketAddrV4, to: SocketAddrV4) -> Vec<u8> {
    let mut message = vec![3, 3, 0, 0, 0, 0, 0, 0];
    message.extend(to_udp(to, from, &[]));
    let checksum = to_checksum(&message);
    message[2..4].copy_from_slice(&checksum);
    to_ip(from, to, ICMP, &message)
}

fn to_ip(from: SocketAddrV4, to: SocketAddrV4, protocol: u8, content: &[u8]) -> Vec<u8> {
    // Version 4, a header of five words, and no type of service.
    let mut frame = vec![0x45, 0];
    frame.extend((20 + content.len() as u16).to_be_bytes());
    // No identification, "don't fragment", the time to live, and the checksum.
    frame.extend([0, 0, 0x40, 0, 64, protocol, 0, 0]);
    frame.extend(from.ip().octets());
    frame.extend(to.ip().octets());

    let checksum = to_checksum(&frame);
    frame[10..12].copy_from_slice(&checksum);
    frame.extend(content);
    frame
}

/// Returns the checksum of RFC 1071.
fn to_checksum(bytes: &[u8]) -> [u8; 2] {
    let mut sum = 0;
    for pair in bytes.chunks(2) {
        sum += u32::from(u16::from_be_bytes([pair[0], pair.get(1).copied().unwrap_or(0)]));
        sum = (sum & 0xffff) + (sum >> 16);
    }
    (!(sum as u16)).to_be_bytes()
}
