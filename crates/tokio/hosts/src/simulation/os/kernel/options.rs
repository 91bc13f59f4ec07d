//! The options of sockets. Each keeps its value, but only those for addresses, keepalive, the user timeout
//! and lingering have an effect. Those whose absence would change what a program receives are refused.

use std::collections::BTreeMap;
use std::os::fd::RawFd;

use libc::{SOL_IP, SOL_IPV6, SOL_SOCKET, SOL_TCP, SOL_UDP};
use rumormill_node::node::tcp::{Keepalive, MAX_SEGMENT_BYTES};
use rumormill_node::time::Span;

use super::addresses::Family;
use super::{Errno, Kernel, SocketKey, State};
use crate::simulation::session::refusal::Refusal;

/// The values that were set, by level and name.
#[derive(Clone, Default)]
pub(super) struct Options(BTreeMap<(i32, i32), Vec<u8>>);

impl Options {
    fn read_bytes(&self, level: i32, name: i32) -> Vec<u8> {
        self.0.get(&(level, name)).cloned().unwrap_or_else(|| to_default(level, name))
    }

    fn read_number(&self, level: i32, name: i32) -> u64 {
        self.read_bytes(level, name).first_chunk().map_or(0, |bytes| u32::from_ne_bytes(*bytes).into())
    }

    pub(super) fn is_on(&self, level: i32, name: i32) -> bool {
        self.0.contains_key(&(level, name)) && self.read_number(level, name) != 0
    }

    fn to_keepalive(&self) -> Option<Keepalive> {
        self.is_on(SOL_SOCKET, libc::SO_KEEPALIVE).then(|| Keepalive {
            idle_nanos: Span::from_secs(self.read_number(SOL_TCP, libc::TCP_KEEPIDLE)).as_nanos(),
            interval_nanos: Span::from_secs(self.read_number(SOL_TCP, libc::TCP_KEEPINTVL)).as_nanos(),
            probe_count: self.read_number(SOL_TCP, libc::TCP_KEEPCNT),
        })
    }

    /// Returns whether SO_LINGER is on, with a time of 0.
    fn resets_on_close(&self) -> bool {
        self.is_on(SOL_SOCKET, libc::SO_LINGER)
            && self.read_bytes(SOL_SOCKET, libc::SO_LINGER).ends_with(&[0; 4])
    }
}

fn to_default(level: i32, name: i32) -> Vec<u8> {
    let number: i32 = match (level, name) {
        (SOL_SOCKET, libc::SO_LINGER) => return vec![0; size_of::<libc::linger>()],
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => return vec![0; size_of::<libc::timeval>()],
        (SOL_SOCKET, libc::SO_BINDTODEVICE) => return Vec::new(),
        (SOL_TCP, libc::TCP_INFO) => return vec![0; size_of::<libc::tcp_info>()],
        (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => 212_992,
        (SOL_IP, libc::IP_TTL) | (SOL_IPV6, libc::IPV6_UNICAST_HOPS) => 64,
        (SOL_IP, libc::IP_MTU) | (SOL_IPV6, libc::IPV6_MTU) => 65_535,
        (SOL_TCP, libc::TCP_MAXSEG) => MAX_SEGMENT_BYTES as i32,
        (SOL_TCP, libc::TCP_KEEPIDLE) => 7_200,
        (SOL_TCP, libc::TCP_KEEPINTVL) => 75,
        (SOL_TCP, libc::TCP_KEEPCNT) => 9,
        _ => 0,
    };
    number.to_ne_bytes().to_vec()
}

/// Returns the name of the missing feature that an option turns on, if any.
fn find_missing_feature(level: i32, name: i32) -> Option<&'static str> {
    match (level, name) {
        (SOL_IP, libc::IP_ADD_MEMBERSHIP | libc::IP_ADD_SOURCE_MEMBERSHIP)
        | (SOL_IPV6, libc::IPV6_ADD_MEMBERSHIP)
        | (SOL_IP | SOL_IPV6, libc::MCAST_JOIN_GROUP | libc::MCAST_JOIN_SOURCE_GROUP) => Some("multicast"),
        (SOL_SOCKET, libc::SO_ATTACH_FILTER) => Some("a packet filter"),
        (SOL_SOCKET, libc::SO_RCVLOWAT | libc::SO_PEEK_OFF) => Some("SO_RCVLOWAT or SO_PEEK_OFF"),
        _ => None,
    }
}

impl Kernel {
    /// Returns the socket that has an option. Offloading is missing as on an old kernel, so that libraries
    /// do without it.
    fn find_option_owner(&mut self, fd: RawFd, level: i32, name: i32) -> Errno<SocketKey> {
        let key = self.find_socket(fd)?;
        let exists = match level {
            SOL_SOCKET => name != libc::SO_ZEROCOPY,
            _ if self.sockets[&key].family == Family::Netlink => level == libc::SOL_NETLINK,
            SOL_IP => true,
            SOL_IPV6 => self.sockets[&key].family == Family::V6,
            SOL_TCP => !self.sockets[&key].is_udp() && name != libc::TCP_ULP,
            _ => false,
        };
        if exists { Ok(key) } else { Err(libc::ENOPROTOOPT) }
    }

    pub(crate) fn set_option(&mut self, fd: RawFd, level: i32, name: i32, value: &[u8]) -> Errno<()> {
        let key = self.find_option_owner(fd, level, name)?;
        if let Some(feature) = find_missing_feature(level, name) {
            return Err(self.refuse(Refusal::Missing(feature)));
        }

        let number = value.first_chunk().map_or(0, |bytes| i32::from_ne_bytes(*bytes));
        let is_valid = match (level, name) {
            (SOL_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) => (1..=i16::MAX.into()).contains(&number),
            (SOL_TCP, libc::TCP_KEEPCNT) => (1..=i8::MAX.into()).contains(&number),
            (SOL_TCP, libc::TCP_USER_TIMEOUT) => number >= 0,
            (SOL_IP, libc::IP_TTL) if value.len() >= size_of::<i32>() => matches!(number, -1 | 1..=255),
            (SOL_IPV6, libc::IPV6_V6ONLY) => self.sockets[&key].local.is_none(),
            _ => true,
        };
        if !is_valid {
            return Err(libc::EINVAL);
        }

        let value = match (level, name) {
            (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF) => &number.saturating_mul(2).to_ne_bytes(),
            _ => value,
        };
        self.socket_mut(key).options.0.insert((level, name), value.to_vec());
        self.apply_options(key);
        Ok(())
    }

    pub(crate) fn read_option(&mut self, fd: RawFd, level: i32, name: i32) -> Errno<Vec<u8>> {
        let key = self.find_option_owner(fd, level, name)?;
        let socket = &self.sockets[&key];
        let number = match (level, name) {
            (SOL_SOCKET, libc::SO_ERROR) => self.take_error(key).unwrap_or(0),
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => socket.is_listening().into(),
            (SOL_SOCKET, libc::SO_DOMAIN) => socket.family.to_domain(),
            (SOL_SOCKET, libc::SO_TYPE) if socket.family == Family::Netlink => libc::SOCK_RAW,
            (SOL_SOCKET, libc::SO_TYPE) if socket.is_udp() => libc::SOCK_DGRAM,
            (SOL_SOCKET, libc::SO_TYPE) => libc::SOCK_STREAM,
            (SOL_SOCKET, libc::SO_PROTOCOL) if socket.family == Family::Netlink => libc::NETLINK_ROUTE,
            (SOL_SOCKET, libc::SO_PROTOCOL) if socket.is_udp() => SOL_UDP,
            (SOL_SOCKET, libc::SO_PROTOCOL) => SOL_TCP,
            (SOL_SOCKET, libc::SO_COOKIE) => return Ok(key.to_ne_bytes().to_vec()),
            // No connection has been redirected.
            (SOL_IP | SOL_IPV6, libc::SO_ORIGINAL_DST) => return Err(libc::ENOENT),
            _ => return Ok(socket.options.read_bytes(level, name)),
        };
        Ok(number.to_ne_bytes().to_vec())
    }

    /// Passes the options of a socket on to its connection, if it has one.
    pub(super) fn apply_options(&self, key: SocketKey) {
        let socket = &self.sockets[&key];
        if let State::Connected(connection) = socket.state
            && let Some(settings) = self.stack.lock().call(connection.id).settings_mut()
        {
            let user_timeout = Span::from_millis(socket.options.read_number(SOL_TCP, libc::TCP_USER_TIMEOUT));
            settings.timeouts.unacknowledged = Some(user_timeout.as_nanos()).filter(|nanos| *nanos > 0);
            settings.timeouts.keepalive = socket.options.to_keepalive();
            settings.resets_on_close = socket.options.resets_on_close();
        }
    }
}
