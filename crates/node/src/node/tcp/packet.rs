//! The packets of TCP and UDP. This module does not know their form as messages.

use core::net::SocketAddr;

use super::FlowHeader;

/// Combined length of the IPv4 and TCP headers.
pub const TCP_HEADER_BYTES: u32 = 40;

/// A datagram, or a segment of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Packet {
    pub kind: PacketType,
    pub from: SocketAddr,
    pub to: SocketAddr,
    /// Sequence and acknowledgement numbers as in TCP, except that they count segments, not bytes.
    pub seq: u64,
    pub ack: u64,
    pub flow: FlowHeader,
    pub data: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PacketType {
    Udp,
    /// A datagram from a connected socket.
    /// Only such a socket notices `Unreachable`, so only this type is answered with it.
    ConnectedUdp,
    /// A multicast or broadcast for the other hosts. The copy that returns to the sender's own host is `Udp`.
    GroupUdp,
    /// ICMP's "port unreachable".
    Unreachable,
    Open,
    Accept,
    Data,
    Ack,
    Keepalive,
    Close,
    Reset,
}

impl Packet {
    pub fn datagram(from: SocketAddr, to: SocketAddr, data: Vec<u8>) -> Packet {
        Packet { kind: PacketType::Udp, from, to, seq: 0, ack: 0, flow: FlowHeader::default(), data }
    }

    #[inline]
    pub fn is_datagram(&self) -> bool {
        matches!(self.kind, PacketType::Udp | PacketType::ConnectedUdp | PacketType::GroupUdp)
    }

    /// Returns the report that answers a datagram which has found no socket, if its sender would notice one.
    pub fn to_unreachable(&self) -> Option<Packet> {
        let empty = Packet::datagram(self.to, self.from, Vec::new());
        (self.kind == PacketType::ConnectedUdp).then_some(Packet { kind: PacketType::Unreachable, ..empty })
    }

    /// Returns the reset that answers a segment which belongs to no connection.
    pub fn to_reset(&self) -> Packet {
        let empty = Packet::datagram(self.to, self.from, Vec::new());
        Packet { kind: PacketType::Reset, seq: self.ack, ack: self.seq + 1, ..empty }
    }
}
