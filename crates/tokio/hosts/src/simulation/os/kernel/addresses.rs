//! Names, routes and ports, after ip(7) and ipv6(7).
//!
//! A host has one address of IPv4, and the loopback addresses of both versions. A port of loopback that a
//! host owns stands for that port at the owner's address. Packets and sockets have the latter, and only
//! programs see the former.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;
use std::os::fd::RawFd;

use libc::{EADDRINUSE, EADDRNOTAVAIL, EAFNOSUPPORT, EINVAL, ENETUNREACH, ENOTCONN};
use rumormill_node::NodeId;

use super::ports::PortUse;
use super::{Errno, Kernel, NetlinkAddress, Socket, SocketKey, State};
use crate::address::to_ip;
use crate::simulation::session::refusal::{Hint, Refusal};

/// The ports that a socket gets if it asks for none, as on Linux.
const EPHEMERAL_PORTS: Range<u16> = 32_768..61_000;

/// The address of any socket.
#[derive(Clone, Copy)]
pub(crate) enum Address {
    Ip(SocketAddr),
    Netlink(NetlinkAddress),
}

impl Address {
    pub(super) fn into_ip(self) -> Errno<SocketAddr> {
        match self {
            Address::Ip(address) => Ok(address),
            Address::Netlink(_) => Err(EAFNOSUPPORT),
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Family {
    V4,
    V6,
    Netlink,
}

impl Family {
    pub(super) fn to_domain(self) -> i32 {
        match self {
            Family::V4 => libc::AF_INET,
            Family::V6 => libc::AF_INET6,
            Family::Netlink => libc::AF_NETLINK,
        }
    }

    fn to_wildcard(self) -> IpAddr {
        match self {
            Family::V4 => Ipv4Addr::UNSPECIFIED.into(),
            Family::V6 => Ipv6Addr::UNSPECIFIED.into(),
            Family::Netlink => unreachable!("a socket of netlink has no address of IP"),
        }
    }

    /// Returns an address as a socket of this family shows it.
    pub(super) fn show(self, address: SocketAddr) -> SocketAddr {
        match (self, address.ip()) {
            (Family::V6, IpAddr::V4(ip)) => (ip.to_ipv6_mapped(), address.port()).into(),
            (Family::V4 | Family::Netlink, _) | (_, IpAddr::V6(_)) => address,
        }
    }
}

/// The way of a socket's packets to an address.
pub(super) struct Route {
    pub(super) node: NodeId,
    pub(super) source: IpAddr,
    pub(super) target: SocketAddr,
}

/// Returns the address from which a host reaches one of its own.
pub(super) fn to_local_source(target: IpAddr) -> IpAddr {
    if target.is_ipv4() && target.is_loopback() { Ipv4Addr::LOCALHOST.into() } else { target }
}

/// Returns whether an address is one of multicast or broadcast. No host has one that ends with 255.
fn is_for_many(ip: IpAddr) -> bool {
    ip.is_multicast() || matches!(ip, IpAddr::V4(ip) if ip.octets()[3] == u8::MAX)
}

impl Socket {
    pub(super) fn is_udp(&self) -> bool {
        matches!(self.state, State::Udp(_))
    }

    pub(super) fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    pub(super) fn port(&self) -> u16 {
        self.local.map_or(0, |local| local.port())
    }

    fn is_only_v6(&self) -> bool {
        self.options.is_on(libc::SOL_IPV6, libc::IPV6_V6ONLY)
    }

    /// Returns whether its own address includes another one.
    fn covers(&self, address: SocketAddr) -> bool {
        let Some(local) = self.local.filter(|local| local.port() == address.port()) else { return false };
        let has_version = if address.is_ipv4() { !self.is_only_v6() } else { local.is_ipv6() };
        local == address || (local.ip().is_unspecified() && has_version)
    }

    fn conflicts_with(&self, other: &Socket) -> bool {
        let overlaps = other.local.is_some_and(|local| self.covers(local))
            || self.local.is_some_and(|local| other.covers(local));
        let [shares_address, shares_port] = [libc::SO_REUSEADDR, libc::SO_REUSEPORT].map(|name| {
            self.options.is_on(libc::SOL_SOCKET, name) && other.options.is_on(libc::SOL_SOCKET, name)
        });

        let may_share = shares_port || (shares_address && !other.is_listening());
        self.is_udp() == other.is_udp() && overlaps && !may_share
    }
}

impl Kernel {
    /// Returns the address for a name, or for the text of an address.
    pub(crate) fn resolve(&self, name: &str, family: i32) -> Option<IpAddr> {
        if let Ok(ip) = name.parse() {
            return Some(ip);
        }

        let ip = to_ip(name);
        if ip.is_loopback() && family == libc::AF_INET6 {
            Some(Ipv6Addr::LOCALHOST.into())
        } else if self.find_node(ip).is_some() {
            Some(ip)
        } else {
            self.session.add_hint(Hint::UnknownName(name.to_owned()));
            None
        }
    }

    fn find_node(&self, ip: IpAddr) -> Option<NodeId> {
        if ip.is_loopback() || ip.is_unspecified() {
            return Some(self.me);
        }
        let position = self.session.machines.ips.iter().position(|other| *other == ip)?;
        Some(NodeId(position as u32))
    }

    pub(super) fn to_address(&self, node: NodeId, port: u16) -> SocketAddr {
        SocketAddr::new(self.session.machines.ips[node.index()], port)
    }

    /// Returns whether an address is that of a host, with a port of loopback that this host owns.
    fn is_owned(&self, address: SocketAddr) -> bool {
        let owner = self.session.machines.port_owners.get(&address.port());
        owner.is_some_and(|owner| self.to_address(*owner, address.port()) == address)
    }

    /// Returns an address as a socket shows it.
    pub(super) fn show(&self, key: SocketKey, mut address: SocketAddr) -> SocketAddr {
        let socket = &self.sockets[&key];
        if self.is_owned(address) {
            let alias = socket.aliases.get(&address.port()).copied();
            let own = socket.local.map(|local| local.ip()).filter(IpAddr::is_loopback);
            address.set_ip(alias.or(own).unwrap_or(Ipv4Addr::LOCALHOST.into()));
        }
        socket.family.show(address)
    }

    /// Returns the address at which a packet of another host arrives. If either port is owned, that may be
    /// one of loopback.
    pub(super) fn find_arrival(
        &self,
        from: SocketAddr,
        to: SocketAddr,
        is_candidate: fn(&Socket) -> bool,
    ) -> SocketAddr {
        if !self.is_owned(from) && !self.is_owned(to) {
            return to;
        }
        let candidates = self.list_bound(to.port()).filter(|(_, socket)| is_candidate(socket));
        let mut addresses = candidates.filter_map(|(_, socket)| match socket.local? {
            local if local.ip().is_unspecified() && socket.is_only_v6() => {
                Some((Ipv6Addr::LOCALHOST, local.port()).into())
            }
            local => Some(local),
        });
        addresses.find(|local| local.ip().is_loopback()).unwrap_or(to)
    }

    /// Notes that the host has used a port of its own loopback on which nothing listens.
    pub(super) fn note_closed_port(&self, target: SocketAddr) {
        if target.ip().is_loopback() && !self.session.machines.port_owners.contains_key(&target.port()) {
            self.session.add_hint(Hint::ClosedLocalPort(self.host().name, target.port()));
        }
    }

    /// Checks an address that a program has given to a socket, and returns its canonical form and its host.
    fn locate(&mut self, key: SocketKey, address: SocketAddr) -> Errno<(SocketAddr, Option<NodeId>)> {
        if address.is_ipv6() && self.sockets[&key].family == Family::V4 {
            return Err(EAFNOSUPPORT);
        }

        let ip = address.ip().to_canonical();
        if is_for_many(ip) {
            return Err(self.refuse(Refusal::Missing("multicast or broadcast")));
        }

        let node = self.find_node(ip);
        if node.is_none() {
            self.session.add_hint(Hint::UnknownAddress(address));
        }
        Ok((SocketAddr::new(ip, address.port()), node))
    }

    /// Returns whether a socket has a route to an address, although no host has that address.
    pub(super) fn is_routed_nowhere(&self, key: SocketKey, address: SocketAddr) -> bool {
        let socket = &self.sockets[&key];
        let can_leave = (address.is_ipv4() || socket.family == Family::V6)
            && !socket.is_only_v6()
            && !socket.local.is_some_and(|local| local.ip().is_loopback());

        let ip = address.ip().to_canonical();
        can_leave && ip.is_ipv4() && !is_for_many(ip) && self.find_node(ip).is_none()
    }

    /// Returns the host that a socket reaches at an address, and the two addresses of its packets.
    pub(super) fn find_route(&mut self, key: SocketKey, address: SocketAddr) -> Errno<Route> {
        let (mut target, node) = self.locate(key, address)?;
        let node = node.ok_or(ENETUNREACH)?;
        if target.is_ipv4() && self.sockets[&key].is_only_v6() {
            return Err(ENETUNREACH);
        }

        match target.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => target.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => target.set_ip(Ipv6Addr::LOCALHOST.into()),
            IpAddr::V4(_) | IpAddr::V6(_) => {}
        }

        // A port that another host owns leads to that host, both on loopback and at the owner's address.
        if let Some(&owner) = self.session.machines.port_owners.get(&target.port())
            && owner != self.me
            && (target.ip().is_loopback() || owner == node)
        {
            self.socket_mut(key).aliases.insert(target.port(), target.ip());
            let target = self.to_address(owner, target.port());
            return Ok(Route { node: owner, source: self.identity.ip.into(), target });
        }

        let source = self.choose_source(key, node, target.ip())?;
        Ok(Route { node, source, target })
    }

    /// Returns the source address of the packets that a socket sends to `target` on the host `node`.
    /// A socket that is bound to loopback reaches other hosts only from a port that its host owns.
    fn choose_source(&self, key: SocketKey, node: NodeId, target: IpAddr) -> Errno<IpAddr> {
        let is_remote = node != self.me;
        let bound = self.sockets[&key].local.filter(|local| !local.ip().is_unspecified());
        let Some(local) = bound else {
            return Ok(if is_remote { self.identity.ip.into() } else { to_local_source(target) });
        };

        if is_remote && self.is_owned(self.to_address(self.me, local.port())) {
            return Ok(self.identity.ip.into());
        }
        if is_remote && local.ip().is_loopback() {
            self.session.add_hint(Hint::LocalListener(self.host().name, local));
            return Err(EINVAL);
        }
        Ok(local.ip())
    }

    pub(crate) fn bind(&mut self, fd: RawFd, address: Address) -> Errno<()> {
        let key = self.find_socket(fd)?;
        match self.sockets[&key].family {
            Family::V4 | Family::V6 => self.bind_ip(key, address.into_ip()?),
            Family::Netlink => self.bind_netlink(key, address),
        }
    }

    fn bind_ip(&mut self, key: SocketKey, address: SocketAddr) -> Errno<()> {
        let socket = &self.sockets[&key];
        if socket.local.is_some() || (address.is_ipv4() && socket.family == Family::V6) {
            return Err(EINVAL);
        }

        let (mut local, node) = self.locate(key, address)?;
        if node != Some(self.me) {
            return Err(EADDRNOTAVAIL);
        }
        if local.port() == 0 {
            local.set_port(self.take_free_port()?);
        }

        self.set_local_address(key, Some(local));
        self.check_conflicts(key).inspect_err(|_| self.set_local_address(key, None))
    }

    pub(super) fn set_local_address(&mut self, key: SocketKey, local: Option<SocketAddr>) {
        self.ports.remove(self.sockets[&key].port(), key);
        self.socket_mut(key).local = local;

        let usage = match self.sockets[&key].state {
            State::Unconnected | State::Listening(_) | State::Udp(_) | State::Netlink(_) => PortUse::Bound,
            State::Connected(_) => PortUse::Connected,
        };
        if let Some(local) = local {
            self.ports.insert(local.port(), usage, key);
        }
    }

    /// Returns the sockets with this port, apart from the connections of TCP.
    pub(super) fn list_bound(&self, port: u16) -> impl Iterator<Item = (SocketKey, &Socket)> {
        self.ports.list(port, PortUse::Bound).map(|key| (key, &self.sockets[&key]))
    }

    pub(super) fn check_conflicts(&self, key: SocketKey) -> Errno<()> {
        let socket = &self.sockets[&key];
        let mut others = self.ports.list_all(socket.port()).filter(|other| *other != key);
        if !self.has_ended() && others.any(|other| socket.conflicts_with(&self.sockets[&other])) {
            Err(EADDRINUSE)
        } else {
            Ok(())
        }
    }

    /// Gives a socket a free port unless it has one, and returns its port.
    pub(super) fn ensure_bound(&mut self, key: SocketKey) -> Errno<u16> {
        if self.sockets[&key].local.is_none() {
            let local = SocketAddr::new(self.sockets[&key].family.to_wildcard(), self.take_free_port()?);
            self.set_local_address(key, Some(local));
        }
        Ok(self.sockets[&key].port())
    }

    /// Returns the free port that follows the last one. So a port returns only long after its TIME-WAIT.
    pub(super) fn take_free_port(&mut self) -> Errno<u16> {
        let Range { start, end } = EPHEMERAL_PORTS;
        let first = self.next_port.unwrap_or_else(|| start + self.rng.below(u64::from(end - start)) as u16);
        let mut ports = (first..end).chain(start..first);
        let owners = &self.session.machines.port_owners;
        let is_free = |port: &u16| self.ports.list_all(*port).next().is_none() && !owners.contains_key(port);
        let port = ports.find(is_free).ok_or(EADDRINUSE)?;
        self.next_port = Some(port + 1);
        Ok(port)
    }

    /// Returns the candidate that gets the packets for an address: a connected one, or else one without a
    /// wildcard. Among equal ones the sender's port decides.
    pub(super) fn find_receiver(
        &self,
        from: SocketAddr,
        to: SocketAddr,
        is_candidate: fn(&Socket) -> bool,
    ) -> Option<SocketKey> {
        let mut ranked = Vec::new();
        for (key, socket) in self.list_bound(to.port()) {
            if is_candidate(socket) && socket.covers(to) && socket.peer.is_none_or(|peer| peer == from) {
                ranked.push(((socket.peer.is_some(), socket.local == Some(to)), key));
            }
        }

        let Some(&(best, _)) = ranked.iter().max() else {
            let candidates = self.list_bound(to.port()).filter(|(_, socket)| is_candidate(socket));
            let hidden = candidates.filter_map(|(_, it)| it.local).find(|local| local.ip().is_loopback())?;
            self.session.add_hint(Hint::LocalListener(self.host().name, hidden));
            return None;
        };
        ranked.retain(|(rank, _)| *rank == best);
        Some(ranked[usize::from(from.port()) % ranked.len()].1)
    }

    pub(crate) fn find_local_address(&mut self, fd: RawFd) -> Errno<Address> {
        let key = self.find_socket(fd)?;
        if let State::Netlink(endpoint) = &self.sockets[&key].state {
            return Ok(Address::Netlink(endpoint.address));
        }

        let Socket { family, local, .. } = self.sockets[&key];
        Ok(Address::Ip(self.show(key, local.unwrap_or(SocketAddr::new(family.to_wildcard(), 0)))))
    }

    pub(crate) fn find_peer_address(&mut self, fd: RawFd) -> Errno<Address> {
        let key = self.find_socket(fd)?;
        let socket = &self.sockets[&key];
        match socket.peer {
            _ if socket.family == Family::Netlink => Ok(Address::Netlink(NetlinkAddress::KERNEL)),
            Some(peer) if socket.is_udp() || self.has_ended() || self.is_established(key) => {
                Ok(Address::Ip(self.show(key, peer)))
            }
            Some(_) | None => Err(ENOTCONN),
        }
    }
}
