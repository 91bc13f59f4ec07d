//! The sockets of netlink(7). They reach only the kernel, which answers at once. A socket may join any
//! group, and never hears from it, because no interface changes.

use std::collections::VecDeque;

use libc::{EADDRINUSE, EAGAIN, EINVAL, ENOBUFS, EPERM};

use super::rtnetlink::answer_requests;
use super::{Address, Errno, Kernel, Received, SocketKey, State};

/// Number of unread datagrams from which a socket takes no further request.
const MAX_UNREAD_DATAGRAMS: usize = 1_024;

/// The highest port that a socket gets if another has the id of its process, as on Linux.
const LAST_SPARE_PORT: u32 = (-4_097_i32).cast_unsigned();

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct NetlinkAddress {
    /// It is 0 for the kernel, and for a socket that is not bound.
    pub(crate) port: u32,
    /// A bit for each group.
    pub(crate) groups: u32,
}

impl NetlinkAddress {
    pub(super) const KERNEL: NetlinkAddress = NetlinkAddress { port: 0, groups: 0 };
}

#[derive(Default)]
pub(super) struct Endpoint {
    pub(super) address: NetlinkAddress,
    pub(super) datagrams: VecDeque<Vec<u8>>,
}

impl Endpoint {
    /// Returns the events of epoll that hold for its socket.
    pub(super) fn to_events(&self) -> i32 {
        if self.datagrams.is_empty() { libc::EPOLLOUT } else { libc::EPOLLOUT | libc::EPOLLIN }
    }
}

impl Kernel {
    fn endpoint_mut(&mut self, key: SocketKey) -> &mut Endpoint {
        let State::Netlink(endpoint) = &mut self.socket_mut(key).state else {
            unreachable!("it is a socket of netlink")
        };
        endpoint
    }

    fn is_netlink_port_free(&self, port: u32) -> bool {
        !self.sockets.values().any(|it| matches!(&it.state, State::Netlink(it) if it.address.port == port))
    }

    /// Gives a socket a free port unless it has one, and returns its port.
    fn ensure_netlink_port(&mut self, key: SocketKey) -> Errno<u32> {
        if self.endpoint_mut(key).address.port == 0 {
            let own = self.identity.process_id.cast_unsigned();
            let mut ports = std::iter::once(own).chain((1..=LAST_SPARE_PORT).rev());
            let port = ports.find(|port| self.is_netlink_port_free(*port)).ok_or(EADDRINUSE)?;
            self.endpoint_mut(key).address.port = port;
        }
        Ok(self.endpoint_mut(key).address.port)
    }

    pub(super) fn bind_netlink(&mut self, key: SocketKey, address: Address) -> Errno<()> {
        let Address::Netlink(address) = address else { return Err(EINVAL) };
        let bound_port = self.endpoint_mut(key).address.port;
        match bound_port {
            0 if address.port != 0 && !self.is_netlink_port_free(address.port) => return Err(EADDRINUSE),
            port if port != 0 && port != address.port => return Err(EINVAL),
            _ => self.endpoint_mut(key).address = address,
        }
        self.ensure_netlink_port(key).map(drop)
    }

    pub(super) fn connect_netlink(&mut self, key: SocketKey, peer: Option<Address>) -> Errno<()> {
        check_target(peer)?;
        self.ensure_netlink_port(key).map(drop)
    }

    pub(super) fn send_netlink(&mut self, key: SocketKey, data: &[u8], to: Option<Address>) -> Errno<usize> {
        check_target(to)?;
        if self.endpoint_mut(key).datagrams.len() >= MAX_UNREAD_DATAGRAMS {
            return Err(ENOBUFS);
        }

        let answers = answer_requests(data, self.ensure_netlink_port(key)?, self.identity.ip);
        self.endpoint_mut(key).datagrams.extend(answers);
        self.sockets[&key].watch.rearm(libc::EPOLLIN);
        Ok(data.len())
    }

    pub(super) fn receive_netlink(&mut self, key: SocketKey, flags: i32) -> Errno<Received> {
        let datagrams = &mut self.endpoint_mut(key).datagrams;
        let next =
            if flags & libc::MSG_PEEK == 0 { datagrams.pop_front() } else { datagrams.front().cloned() };
        let from = Some(Address::Netlink(NetlinkAddress::KERNEL));
        Ok(Received { data: next.ok_or(EAGAIN)?, from, control: Vec::new() })
    }
}

/// Allows only the kernel as a target, as Linux does for a process without privileges.
fn check_target(target: Option<Address>) -> Errno<()> {
    match target {
        None | Some(Address::Netlink(NetlinkAddress::KERNEL)) => Ok(()),
        Some(Address::Netlink(_)) => Err(EPERM),
        Some(Address::Ip(_)) => Err(EINVAL),
    }
}
