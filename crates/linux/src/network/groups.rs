//! Multicast and broadcast: memberships of groups, the interface through which a datagram leaves, and the
//! sockets that get it (ip(7)).
//!
//! Groups are reached through `eth0` without a route.
//! A datagram that passes `lo` has a loopback address as its source.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use nix::libc::{self, IPPROTO_IP, SOL_SOCKET};
use rumormill_node::node::tcp::{Packet, PacketType};

use super::caller::fail;
use super::interfaces::{Interface, interface_for, list_interfaces};
use super::socket::SocketState;
use super::{Endpoints, SocketId, SocketTable};

/// The options on the level of IP that [`SocketTable::set_group_option`] handles.
pub(super) const GROUP_OPTIONS: [i32; 5] = [
    libc::IP_MULTICAST_IF,
    libc::IP_ADD_MEMBERSHIP,
    libc::IP_DROP_MEMBERSHIP,
    libc::MCAST_JOIN_GROUP,
    libc::MCAST_LEAVE_GROUP,
];

/// Maximum number of groups that one socket may join, as on Linux (`igmp_max_memberships`).
const MAX_MEMBERSHIPS: usize = 20;

/// The group of which every host is a member.
const ALL_HOSTS: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Membership {
    group: Ipv4Addr,
    interface_index: u32,
    pub(super) socket: SocketId,
}

/// The fields of a `struct ip_mreqn`. The interface is chosen by its index, or else by its address.
struct GroupRequest {
    group: Ipv4Addr,
    address: Ipv4Addr,
    index: u32,
}

impl GroupRequest {
    /// Reads the value of an option. Returns `None` if it is too short.
    fn parse(name: i32, value: &[u8]) -> Option<GroupRequest> {
        /// Offset of the group's IP address in a `struct group_req`, which begins with the index.
        const GROUP_OFFSET: usize = 12;
        const GROUP_REQ_BYTES: usize = 136;
        let word = |offset: usize| value.get(offset..)?.first_chunk::<4>().copied();
        let (group, address, index) = match name {
            libc::MCAST_JOIN_GROUP | libc::MCAST_LEAVE_GROUP if value.len() < GROUP_REQ_BYTES => return None,
            libc::MCAST_JOIN_GROUP | libc::MCAST_LEAVE_GROUP => (word(GROUP_OFFSET)?, [0; 4], word(0)?),
            libc::IP_MULTICAST_IF if value.len() < size_of::<libc::ip_mreq>() => ([0; 4], word(0)?, [0; 4]),
            _ => (word(0)?, word(4)?, word(8).unwrap_or_default()),
        };

        Some(GroupRequest { group: group.into(), address: address.into(), index: u32::from_le_bytes(index) })
    }

    fn names_interface(&self) -> bool {
        self.index != 0 || !self.address.is_unspecified()
    }
}

/// Returns whether an address stands for several hosts: a group, all hosts, or those of a subnet.
pub(super) fn is_group_address(ip: IpAddr) -> bool {
    let IpAddr::V4(ip) = ip else { return ip.is_multicast() };
    ip.is_multicast() || ip.is_broadcast() || matches!(ip.octets(), [10 | 127, 255, 255, 255])
}

impl SocketTable {
    /// Emulates setsockopt(2) for joining a group, leaving it, and choosing the interface for multicast.
    pub(super) fn set_group_option(&mut self, id: SocketId, name: i32, value: &[u8]) -> io::Result<()> {
        let Some(request) = GroupRequest::parse(name, value) else { return fail(libc::EINVAL) };
        let interface = self.find_interface(&request);
        match (name, self.sockets[id].state) {
            (libc::IP_MULTICAST_IF, SocketState::Udp) => {
                let Some(interface) = interface else { return fail(libc::EADDRNOTAVAIL) };
                let socket = &mut self.sockets[id];
                socket.multicasts_to_loopback = interface.address.is_loopback();
                socket.options.set(IPPROTO_IP, name, &request.address.octets()).map(drop)
            }
            (libc::IP_MULTICAST_IF, _) => fail(libc::EINVAL),
            (libc::IP_ADD_MEMBERSHIP | libc::MCAST_JOIN_GROUP, SocketState::Udp) => {
                self.join_group(id, request.group, interface)
            }
            (libc::IP_ADD_MEMBERSHIP, _) => fail(libc::EPROTO),
            _ => {
                let is_meant = |each: &Membership| {
                    let is_on_interface = interface.is_some_and(|named| named.index == each.interface_index);
                    (each.socket, each.group) == (id, request.group)
                        && (is_on_interface || !request.names_interface())
                };
                let position = self.memberships.iter().position(is_meant);
                position.map_or(fail(libc::EADDRNOTAVAIL), |position| {
                    self.memberships.remove(position);
                    Ok(())
                })
            }
        }
    }

    fn find_interface(&self, request: &GroupRequest) -> Option<Interface> {
        if request.index != 0 {
            return list_interfaces(self.address)
                .into_iter()
                .find(|interface| interface.index == request.index);
        }
        let is_own = request.address.is_unspecified() || self.is_local(request.address.into());
        is_own.then(|| interface_for(self.address, request.address.into()))
    }

    fn join_group(&mut self, id: SocketId, group: Ipv4Addr, interface: Option<Interface>) -> io::Result<()> {
        if !group.is_multicast() {
            return fail(libc::EINVAL);
        }
        let Some(interface) = interface else { return fail(libc::ENODEV) };
        let membership = Membership { group, interface_index: interface.index, socket: id };
        if self.memberships.contains(&membership) {
            return fail(libc::EADDRINUSE);
        }
        if self.memberships.iter().filter(|each| each.socket == id).count() >= MAX_MEMBERSHIPS {
            return fail(libc::ENOBUFS);
        }

        self.memberships.push(membership);
        Ok(())
    }

    /// Returns the text of /proc/net/igmp: the groups of each interface, with the number of their members.
    pub(super) fn format_memberships(&self) -> String {
        let mut text = "Idx\tDevice    : Count Querier\tGroup    Users Timer\tReporter\n".to_owned();
        for Interface { index, name, .. } in list_interfaces(self.address) {
            let mut member_counts = BTreeMap::from([(ALL_HOSTS, 1)]);
            for membership in self.memberships.iter().filter(|each| each.interface_index == index) {
                *member_counts.entry(membership.group).or_default() += 1;
            }

            _ = writeln!(text, "{index}\t{name:10}: {:5}      V3", member_counts.len());
            for (group, count) in member_counts {
                _ = writeln!(
                    text,
                    "\t\t\t\t{:08X} {count:5} 0:00000000\t\t0",
                    u32::from_le_bytes(group.octets())
                );
            }
        }
        text
    }

    /// Returns the source and destination addresses for datagrams to a group.
    /// Binds the socket if it is unbound.
    pub(super) fn find_route_to_group(&mut self, id: SocketId, group: SocketAddr) -> io::Result<Endpoints> {
        let socket = &self.sockets[id];
        if socket.state != SocketState::Udp {
            return fail(libc::ENETUNREACH);
        }
        if !group.ip().is_multicast() && !socket.options.is_set(SOL_SOCKET, libc::SO_BROADCAST) {
            return fail(libc::EACCES);
        }

        let passes_loopback =
            group.ip().is_loopback() || (group.ip().is_multicast() && socket.multicasts_to_loopback);
        self.ensure_bound(id).or(fail(libc::EADDRNOTAVAIL))?;

        let mut local = self.sockets[id].local;
        if !local.ip().is_loopback() {
            local.set_ip(list_interfaces(self.address)[usize::from(!passes_loopback)].address.into());
        }
        Ok((local, group))
    }

    /// Sends a datagram to the other hosts and to this one, as far as the options of its socket allow.
    pub(super) fn send_to_group(&mut self, id: SocketId, packet: Packet) {
        let is_on =
            |name| !packet.to.ip().is_multicast() || self.sockets[id].options.is_set(IPPROTO_IP, name);
        let passes_loopback = packet.from.ip().is_loopback();
        let leaves_host = !passes_loopback && is_on(libc::IP_MULTICAST_TTL);
        let returns_to_host = passes_loopback || is_on(libc::IP_MULTICAST_LOOP);
        if leaves_host {
            self.send_datagram(Packet { kind: PacketType::GroupUdp, ..packet.clone() });
        }
        if returns_to_host {
            self.send_datagram(packet);
        }
    }

    /// Gives each socket that receives a group's datagram a copy. Returns whether one has become readable.
    pub(super) fn receive_from_group(&mut self, packet: &Packet) -> bool {
        let IpAddr::V4(group) = packet.to.ip() else { return false };
        let interface_index = interface_for(self.address, packet.from.ip()).index;
        let has_joined = |socket| self.memberships.contains(&Membership { group, interface_index, socket });
        let is_host_member =
            group == ALL_HOSTS || self.memberships.iter().any(|each| has_joined(each.socket));
        let is_receiver = |id: &SocketId| {
            let gets_all_groups = self.sockets[*id].options.is_set(IPPROTO_IP, libc::IP_MULTICAST_ALL);
            self.sockets[*id].receives(SocketState::Udp, (packet.to, packet.from))
                && (!group.is_multicast() || has_joined(*id) || (is_host_member && gets_all_groups))
        };
        let receivers: Vec<SocketId> = self.sockets_at(packet.to.port()).filter(is_receiver).collect();

        let mut has_changed = false;
        for id in receivers {
            has_changed |= self.enqueue(id, packet.clone());
        }
        has_changed
    }
}
