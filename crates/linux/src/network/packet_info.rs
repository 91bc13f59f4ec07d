//! The control messages IP_PKTINFO and IPV6_PKTINFO: where a datagram has arrived, and from where one is sent
//! (ip(7), cmsg(3)).

use std::io;
use std::net::{IpAddr, Ipv4Addr};

use nix::libc::{self, IP_PKTINFO, IPPROTO_IP, IPPROTO_IPV6, IPV6_PKTINFO};
use rumormill_node::node::tcp::Packet;

use super::addresses::Family;
use super::caller::fail;
use super::groups::is_group_address;
use super::interfaces::{Interface, interface_for, list_interfaces};
use super::{SocketId, SocketTable};
use crate::Gap;

const HEADER_BYTES: usize = size_of::<libc::cmsghdr>();

/// What a program has chosen for one datagram.
#[derive(Clone, Copy, Debug)]
pub(super) struct Origin {
    interface: Option<Interface>,
    address: Option<IpAddr>,
}

impl Origin {
    /// Returns the source of a datagram, or `None` if that is the socket's.
    /// For a group, the source also tells the interface.
    pub(super) fn source_for(self, destination: IpAddr) -> Option<IpAddr> {
        match self.interface {
            Some(interface) if is_group_address(destination) => Some(interface.address.into()),
            _ => self.address.filter(|address| address.is_ipv4() && destination.is_ipv4()),
        }
    }
}

fn bytes_at<const COUNT: usize>(bytes: &[u8], offset: usize) -> io::Result<[u8; COUNT]> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().map_or(fail(libc::EINVAL), Ok)
}

impl SocketTable {
    /// Reads the control messages of a datagram that the program sends.
    pub(super) fn parse_origin(&mut self, mut control: &[u8]) -> io::Result<Option<Origin>> {
        let mut origin = None;
        while control.len() >= HEADER_BYTES {
            let length = usize::from_le_bytes(bytes_at(control, 0)?);
            let Some(data) = control.get(HEADER_BYTES..length) else { return fail(libc::EINVAL) };
            match [bytes_at(control, 8)?, bytes_at(control, 12)?].map(i32::from_le_bytes) {
                [IPPROTO_IP, IP_PKTINFO] => {
                    origin = Some(self.find_origin(bytes_at(data, 0)?, bytes_at::<4>(data, 4)?.into())?)
                }
                [IPPROTO_IPV6, IPV6_PKTINFO] => {
                    origin = Some(self.find_origin(bytes_at(data, 16)?, bytes_at::<16>(data, 0)?.into())?)
                }
                _ => self.gaps.push(Gap::Named("control messages in sendmsg")),
            }

            control = control.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(origin)
    }

    fn find_origin(&self, index: [u8; 4], address: IpAddr) -> io::Result<Origin> {
        let index = u32::from_le_bytes(index);
        let interface = list_interfaces(self.address).into_iter().find(|interface| interface.index == index);
        if index != 0 && interface.is_none() {
            return fail(libc::ENODEV);
        }

        let address = Some(address.to_canonical()).filter(|address| !address.is_unspecified());
        if address.is_some_and(|address| !self.is_local(address)) {
            return fail(libc::ENETUNREACH);
        }

        Ok(Origin { interface, address })
    }

    /// Returns as much of the control messages of a received datagram as fits into `room` bytes, and the
    /// flags for that.
    pub(super) fn describe_arrival(&self, id: SocketId, packet: &Packet, room: usize) -> (Vec<u8>, i32) {
        let mut control = Vec::new();
        let mut flags = 0;
        for (kind, data) in self.list_arrival_messages(id, packet) {
            let start = control.len().next_multiple_of(8).min(room);
            let length = (HEADER_BYTES + data.len()).min(room - start);
            if length < HEADER_BYTES + data.len() {
                flags = libc::MSG_CTRUNC;
            }

            if length >= HEADER_BYTES {
                control.resize(start, 0);
                control.extend(length.to_le_bytes());
                control.extend(kind.map(i32::to_le_bytes).as_flattened());
                control.extend(&data[..length - HEADER_BYTES]);
            }
        }
        (control, flags)
    }

    /// Returns the level and the type of each message that a socket has asked for, with its data.
    fn list_arrival_messages(&self, id: SocketId, packet: &Packet) -> Vec<([i32; 2], Vec<u8>)> {
        let options = &self.sockets[id].options;
        let is_for_group = is_group_address(packet.to.ip());
        let interface =
            interface_for(self.address, if is_for_group { packet.from.ip() } else { packet.to.ip() });
        let index = interface.index.to_le_bytes();

        let mut messages = Vec::new();
        if options.is_set(IPPROTO_IPV6, libc::IPV6_RECVPKTINFO) {
            messages.push((
                [IPPROTO_IPV6, IPV6_PKTINFO],
                [&Family::Ipv6.encode_ip(packet.to.ip())[..], &index].concat(),
            ));
        }

        if let IpAddr::V4(destination) = packet.to.ip()
            && options.is_set(IPPROTO_IP, IP_PKTINFO)
        {
            let local: Ipv4Addr = if is_for_group { interface.address } else { destination };
            messages.push(([IPPROTO_IP, IP_PKTINFO], [index, local.octets(), destination.octets()].concat()));
        }
        messages
    }
}
