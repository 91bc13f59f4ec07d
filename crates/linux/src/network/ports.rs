//! Local addresses: which socket may bind one, which one a packet is sent from, and which socket receives a
//! packet (ip(7), socket(7)).

use std::io;
use std::net::{IpAddr, SocketAddr};

use nix::libc;
use rumormill_node::base::hash::stable_hash;
use rumormill_node::node::tcp::Reuse;

use super::addresses::Family;
use super::caller::fail;
use super::groups::is_group_address;
use super::{Endpoints, SocketId, SocketState, SocketTable, names};

/// Linux's default range of ephemeral ports.
const EPHEMERAL_PORTS: std::ops::Range<u32> = 32_768..61_000;

impl SocketTable {
    /// Emulates bind(2). Port 0 selects the next free ephemeral port.
    pub(super) fn bind(&mut self, id: SocketId, address: SocketAddr, now: u64) -> io::Result<()> {
        let socket = &self.sockets[id];
        let ip = address.ip();
        if socket.local.port() != 0 || (ip.is_ipv4() && socket.is_ipv6_only()) {
            return fail(libc::EINVAL);
        }

        let is_usable = ip.is_unspecified() || self.is_local(ip) || is_group_address(ip);
        let binds_freely = socket.options.is_set(libc::IPPROTO_IP, libc::IP_FREEBIND)
            || socket.options.is_set(libc::IPPROTO_IPV6, libc::IPV6_FREEBIND);
        if !is_usable && !binds_freely {
            return fail(libc::EADDRNOTAVAIL);
        }

        if address.port() == 0 {
            self.bind_ephemeral_port(id, ip)?;
        } else {
            // First release the ports of sockets that the program has closed.
            self.follow_program();
            let is_tcp = self.sockets[id].state != SocketState::Udp;
            let reuse = self.sockets[id].options.reuse();
            let is_taken = |(local, other): (SocketAddr, Reuse)| {
                self.sockets[id].covers(ip, local.ip()) && !reuse.allows(other)
            };
            if self.has_rival(id, address)
                || (is_tcp && self.connections.bindings(address.port(), now).any(is_taken))
            {
                return fail(libc::EADDRINUSE);
            }

            self.set_local_address(id, address);
        }

        self.sockets[id].bound = self.sockets[id].local;
        if ip.is_ipv6() && !ip.is_unspecified() {
            self.sockets[id].options.set(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY, &1_i32.to_le_bytes())?;
        }
        Ok(())
    }

    fn bind_ephemeral_port(&mut self, id: SocketId, ip: IpAddr) -> io::Result<()> {
        for _ in EPHEMERAL_PORTS {
            let port = (EPHEMERAL_PORTS.start + self.next_port % EPHEMERAL_PORTS.len() as u32) as u16;
            self.next_port = self.next_port.wrapping_add(1);
            if !self.connections.has_local_port(port) && self.sockets_at(port).next().is_none() {
                self.set_local_address(id, SocketAddr::new(ip, port));
                return Ok(());
            }
        }
        fail(libc::EADDRINUSE)
    }

    pub(super) fn ensure_bound(&mut self, id: SocketId) -> io::Result<()> {
        let local = self.sockets[id].local;
        if local.port() == 0 { self.bind_ephemeral_port(id, local.ip()) } else { Ok(()) }
    }

    pub(super) fn set_local_address(&mut self, id: SocketId, address: SocketAddr) {
        self.release_port(id);
        self.sockets[id].local = address;
        if address.port() != 0 {
            self.ports.insert((address.port(), id));
        }
    }

    pub(super) fn release_port(&mut self, id: SocketId) {
        self.ports.remove(&(self.sockets[id].local.port(), id));
    }

    /// Returns the sockets without a TCP connection that are bound to a port, the oldest first.
    pub(super) fn sockets_at(&self, port: u16) -> impl Iterator<Item = SocketId> {
        self.ports.range((port, 0)..=(port, SocketId::MAX)).map(|(_, id)| *id)
    }

    /// Returns whether another socket of the same protocol keeps this one from binding `address`, or from
    /// listening there.
    pub(super) fn has_rival(&self, id: SocketId, address: SocketAddr) -> bool {
        let socket = &self.sockets[id];
        let reuse = self.sockets[id].options.reuse();
        let others = self.sockets_at(address.port()).filter(|other_id| *other_id != id);
        others.map(|other_id| &self.sockets[other_id]).any(|other| {
            let is_shared = match other.state {
                SocketState::Listening => reuse.shares_load() && other.options.reuse().shares_load(),
                _ => reuse.allows(other.options.reuse()),
            };

            let is_same_protocol = (other.state == SocketState::Udp) == (socket.state == SocketState::Udp);
            let overlaps =
                socket.covers(address.ip(), other.local.ip()) || other.covers(other.local.ip(), address.ip());
            is_same_protocol && overlaps && !is_shared
        })
    }

    /// Returns the socket in this state that receives packets for these endpoints.
    ///
    /// A connected socket comes first, then one with a specific address, then one for IPv4.
    /// Sockets with SO_REUSEPORT share the peers; otherwise the newest wins.
    pub(super) fn find_receiver(&self, state: SocketState, (local, remote): Endpoints) -> Option<SocketId> {
        let matches = |id: &SocketId| self.sockets[*id].receives(state, (local, remote));
        let rank = |id: &SocketId| {
            let socket = &self.sockets[*id];
            let shares_load = socket.options.reuse().shares_load();
            let draw = if shares_load {
                stable_hash(&(Family::Ipv4.encode_ip(remote.ip()), remote.port(), *id as u64))
            } else {
                0
            };

            (
                socket.remote.is_some(),
                !socket.local.ip().is_unspecified(),
                socket.family == Family::Ipv4,
                draw,
            )
        };

        self.sockets_at(local.port()).filter(matches).max_by_key(rank)
    }

    /// Returns the source and destination addresses for packets to `remote`, or ENETUNREACH.
    /// Binds the socket if it is unbound.
    pub(super) fn find_route(&mut self, id: SocketId, mut remote: SocketAddr) -> io::Result<Endpoints> {
        let family = Family::of(remote.ip());
        if remote.ip().is_unspecified() {
            remote.set_ip(family.loopback());
        }

        match family {
            Family::Ipv4 if self.sockets[id].is_ipv6_only() => return fail(libc::ENETUNREACH),
            Family::Ipv6 if self.sockets[id].bound.is_ipv4() => return fail(libc::EAFNOSUPPORT),
            Family::Ipv6 if !remote.ip().is_loopback() => return fail(libc::ENETUNREACH),
            Family::Ipv4 | Family::Ipv6 => {}
        }

        if is_group_address(remote.ip()) {
            return self.find_route_to_group(id, remote);
        }

        let socket = &self.sockets[id];
        let is_dns_query = socket.state == SocketState::Udp && remote.port() == names::DNS_PORT;
        let reaches_node = self.find_host(remote.ip()).is_some() && !socket.local.ip().is_loopback();
        if !self.is_local(remote.ip()) && !reaches_node && !is_dns_query {
            return fail(libc::ENETUNREACH);
        }

        self.ensure_bound(id).or(fail(libc::EADDRNOTAVAIL))?;
        let mut local = self.sockets[id].local;
        if !self.is_local(local.ip()) || Family::of(local.ip()) != family {
            local.set_ip(if remote.ip().is_loopback() { family.loopback() } else { self.address.into() });
        }
        Ok((local, remote))
    }

    pub(super) fn is_local(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip == self.address
    }
}
