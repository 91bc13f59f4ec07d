//! The calls of udp(7). A datagram within a host arrives at once, and no fault reaches it.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use rumormill_node::NodeId;
use rumormill_node::node::file_support::count_calls;
use rumormill_node::node::streams::Segment;
use rumormill_node::node::tcp::{Packet, PacketType};

use super::addresses::Route;
use super::{Address, Errno, Kernel, Received, Socket, SocketKey, State};
use crate::simulation::os::interfaces::Interface;

/// Maximum length of a datagram of IPv4, in bytes.
const MAX_DATAGRAM_BYTES: usize = 65_507;
/// Maximum number of unread datagrams of a socket. Further ones are dropped.
const MAX_UNREAD_DATAGRAMS: usize = 1_024;

#[derive(Default)]
pub(super) struct Inbox {
    pub(super) datagrams: VecDeque<Packet>,
    pub(super) error: Option<i32>,
}

impl Inbox {
    /// Returns the events of epoll that hold for its socket.
    pub(super) fn to_events(&self) -> i32 {
        let readable = if self.datagrams.is_empty() { 0 } else { libc::EPOLLIN };
        libc::EPOLLOUT | readable | self.error.map_or(0, |_| libc::EPOLLERR)
    }
}

impl Socket {
    fn inbox_mut(&mut self) -> &mut Inbox {
        let State::Udp(inbox) = &mut self.state else { unreachable!("it is a socket of UDP") };
        inbox
    }

    /// Returns the ancillary data that names the target of a datagram, if the socket has asked for it.
    fn describe_target(&self, target: SocketAddr) -> Vec<u8> {
        let interface = if target.ip().is_loopback() { Interface::Loopback } else { Interface::Ethernet };
        let interface = interface.index().to_ne_bytes();
        let (level, kind, data) = match (self.family.show(target).ip(), target.ip()) {
            (IpAddr::V6(ip), _) if self.options.is_on(libc::SOL_IPV6, libc::IPV6_RECVPKTINFO) => {
                (libc::SOL_IPV6, libc::IPV6_PKTINFO, [&ip.octets()[..], &interface].concat())
            }
            (_, IpAddr::V4(ip)) if self.options.is_on(libc::SOL_IP, libc::IP_PKTINFO) => {
                (libc::SOL_IP, libc::IP_PKTINFO, [interface, ip.octets(), ip.octets()].concat())
            }
            _ => return Vec::new(),
        };

        let length = size_of::<libc::cmsghdr>() + data.len();
        [&length.to_ne_bytes()[..], &level.to_ne_bytes(), &kind.to_ne_bytes(), &data].concat()
    }
}

impl Kernel {
    pub(super) fn connect_udp(&mut self, key: SocketKey, peer: Option<SocketAddr>) -> Errno<()> {
        let Some(peer) = peer else {
            self.socket_mut(key).peer = None;
            return Ok(());
        };

        // Programs connect to an arbitrary address to learn their own. Only a datagram for it fails.
        let (source, target) = if self.is_routed_nowhere(key, peer) {
            (self.identity.ip.into(), SocketAddr::new(peer.ip().to_canonical(), peer.port()))
        } else {
            self.find_route(key, peer).map(|route| (route.source, route.target))?
        };
        let port = self.ensure_bound(key)?;
        self.set_local_address(key, Some(SocketAddr::new(source, port)));
        self.socket_mut(key).peer = Some(target);
        Ok(())
    }

    pub(super) fn send_udp(&mut self, key: SocketKey, data: &[u8], to: Option<SocketAddr>) -> Errno<usize> {
        let peer = self.sockets[&key].peer;
        let Route { node, source, target } = self.find_route(key, to.or(peer).ok_or(libc::EDESTADDRREQ)?)?;
        if data.len() > MAX_DATAGRAM_BYTES {
            return Err(libc::EMSGSIZE);
        }
        if target.port() == 0 {
            return Err(libc::EINVAL);
        }
        if let Some(error) = self.take_error(key) {
            return Err(error);
        }

        let from = SocketAddr::new(source, self.ensure_bound(key)?);
        let kind = if peer == Some(target) { PacketType::ConnectedUdp } else { PacketType::Udp };
        self.transmit(node, Packet { kind, ..Packet::datagram(from, target, data.to_vec()) });
        Ok(data.len())
    }

    fn transmit(&mut self, node: NodeId, packet: Packet) {
        if node == self.me {
            self.deliver_datagram(node, packet);
        } else {
            self.outbox.push((count_calls(), (node, Segment::new(packet))));
        }
    }

    /// Handles a datagram, or the report that one has found no socket.
    pub(crate) fn deliver_datagram(&mut self, sender: NodeId, packet: Packet) {
        self.stack.lock().expect_datagrams();
        let to = self.find_arrival(packet.from, packet.to, Socket::is_udp);
        let Some(key) = self.find_receiver(packet.from, to, Socket::is_udp) else {
            if packet.kind != PacketType::Unreachable {
                self.note_closed_port(to);
            }
            if let Some(report) = packet.to_unreachable() {
                self.transmit(sender, report);
            }
            return;
        };

        let socket = self.socket_mut(key);
        if packet.kind == PacketType::Unreachable {
            socket.inbox_mut().error = socket.peer.map(|_| libc::ECONNREFUSED);
        } else if socket.inbox_mut().datagrams.len() < MAX_UNREAD_DATAGRAMS {
            socket.inbox_mut().datagrams.push_back(packet);
        }
        socket.watch.rearm(libc::EPOLLIN);
    }

    pub(super) fn receive_udp(&mut self, key: SocketKey, flags: i32) -> Errno<Received> {
        if let Some(error) = self.take_error(key) {
            return Err(error);
        }

        let socket = self.socket_mut(key);
        let datagrams = &mut socket.inbox_mut().datagrams;
        let next =
            if flags & libc::MSG_PEEK == 0 { datagrams.pop_front() } else { datagrams.front().cloned() };
        let Packet { from, to, data, .. } = next.ok_or(libc::EAGAIN)?;
        let control = socket.describe_target(to);
        Ok(Received { data, from: Some(Address::Ip(self.show(key, from))), control })
    }
}
