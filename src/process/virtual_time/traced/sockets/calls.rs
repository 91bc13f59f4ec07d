//! Emulates the socket system calls of a traced program, with the results and errors of Linux.

use std::collections::VecDeque;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::net::UnixStream;

use nix::libc;
use rustix::event::PollFlags;
use rustix::io::ioctl_fionread;

use super::caller::{Caller, fail};
use super::packet::{Packet, PacketType};
use super::tcp::Connection;
use super::{
    EPHEMERAL_PORTS, Endpoints, Socket, SocketId, SocketState, SocketTable, UNBOUND, addresses_overlap,
    names, node_address, poll_now,
};
use crate::base::hash::IndexMap;
use crate::process::virtual_time::gap::Gap;

/// The system calls that are trapped only if sockets are simulated. read(2) is not listed, because it is always trapped.
#[rustfmt::skip]
pub(in super::super) const SOCKET_CALLS: &[i64] = &[
    libc::SYS_socket, libc::SYS_bind, libc::SYS_listen, libc::SYS_connect, libc::SYS_accept, libc::SYS_accept4,
    libc::SYS_getsockname, libc::SYS_getpeername, libc::SYS_getsockopt, libc::SYS_setsockopt, libc::SYS_sendto,
    libc::SYS_sendmsg, libc::SYS_sendmmsg, libc::SYS_recvfrom, libc::SYS_recvmsg, libc::SYS_recvmmsg,
    libc::SYS_uname, libc::SYS_io_uring_setup,
];

const SOCKET_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// What happens to a socket call that does not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum SocketOutcome {
    Returns(i64),
    /// The call is passed through to the kernel, with an optional timeout in nanoseconds.
    PassThrough(Option<u64>),
    /// The thread blocks and retries the call later, with an optional timeout in nanoseconds.
    Blocks(Option<u64>),
}

use SocketOutcome::{Blocks, PassThrough, Returns};

impl SocketTable {
    /// Handles a read or one of the [`SOCKET_CALLS`].
    ///
    /// # Errors
    /// The error that the program gets.
    pub(in super::super) fn handle_call(&mut self, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        let [fd, address, length, ..] = caller.call.arguments;
        let number = caller.call.number;
        match number {
            libc::SYS_socket => return self.create_socket(caller),
            libc::SYS_uname => return self.uname(caller),
            // io_uring could open real sockets without a trapped system call.
            libc::SYS_io_uring_setup => return fail(libc::ENOSYS),
            _ => {}
        }
        // A descriptor that is not a simulated socket is left to the kernel.
        let Some(&id) = caller.environment.file_name(fd).and_then(|name| self.ids_by_name.get(&name)) else {
            let is_daemon = number == libc::SYS_connect && connects_to_system_daemon(caller)?;
            return if is_daemon { fail(libc::ENOENT) } else { Ok(PassThrough(None)) };
        };
        let socket = &mut self.sockets[id];
        let is_send = matches!(number, libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg);
        match (number, socket.state) {
            (libc::SYS_bind, _) => self.bind(id, caller.read_address(address)?.unwrap_or(UNBOUND))?,
            (libc::SYS_listen | libc::SYS_accept | libc::SYS_accept4, SocketState::Udp) => {
                return fail(libc::EOPNOTSUPP);
            }
            (libc::SYS_listen, SocketState::Unconnected | SocketState::Listening) => {
                socket.state = SocketState::Listening;
                self.ensure_bound(id)?;
            }
            (libc::SYS_accept | libc::SYS_accept4, SocketState::Listening) => return self.accept(id, caller),
            (libc::SYS_listen | libc::SYS_accept | libc::SYS_accept4, _) => return fail(libc::EINVAL),
            (libc::SYS_connect, _) => return self.connect(id, caller),
            (libc::SYS_getsockname, _) => caller.write_address(address, length, socket.local)?,
            (libc::SYS_getpeername, state) => {
                match socket.remote.filter(|_| state != SocketState::Connecting) {
                    Some(remote) => caller.write_address(address, length, remote)?,
                    None => return fail(libc::ENOTCONN),
                }
            }
            (libc::SYS_getsockopt, _) => return socket.getsockopt(caller),
            (libc::SYS_setsockopt, _) => {
                socket.setsockopt(caller)?;
                match (address as i32, length as i32) {
                    (libc::SOL_SOCKET, libc::SO_SNDBUF) => self.gaps.push(Gap::Named("SO_SNDBUF")),
                    (libc::IPPROTO_IP, name) => self.gaps.push(Gap::Numbered("IP option", name as u32)),
                    _ => {}
                }
            }
            (_, SocketState::Udp) if is_send => return self.send_datagrams(id, caller),
            (_, SocketState::Udp) => return self.receive_datagrams(id, caller),
            (_, SocketState::Unconnected | SocketState::Listening) => {
                let errno = if is_send { libc::EPIPE } else { libc::ENOTCONN };
                return fail(socket.error.take().unwrap_or(errno));
            }
            _ => {
                let timeout = socket.timeout(if is_send { libc::SO_SNDTIMEO } else { libc::SO_RCVTIMEO });
                return socket.error.take().map_or(Ok(PassThrough(timeout)), fail);
            }
        }
        Ok(Returns(0))
    }

    /// Emulates socket(2). An IPv4 TCP or UDP socket is backed by a Unix socket pair; AF_UNIX is left to the kernel.
    fn create_socket(&mut self, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        let [family, type_and_flags, protocol, ..] = caller.call.arguments.map(|argument| argument as i32);
        let (state, unix_type) = match (family, type_and_flags & !SOCKET_FLAGS, protocol) {
            (libc::AF_UNIX, ..) => return Ok(PassThrough(None)),
            (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => {
                (SocketState::Unconnected, libc::SOCK_STREAM)
            }
            // Unlike SOCK_DGRAM, SOCK_SEQPACKET reports POLLHUP when the other end is closed.
            (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => {
                (SocketState::Udp, libc::SOCK_SEQPACKET)
            }
            (libc::AF_INET, libc::SOCK_RAW, _) | (libc::AF_PACKET, ..) => return fail(libc::EPERM),
            (libc::AF_INET, ..) => return fail(libc::EPROTONOSUPPORT),
            _ => return fail(libc::EAFNOSUPPORT),
        };
        let (fd, id, simulator_end) =
            self.add_socket(caller, state, unix_type | (type_and_flags & SOCKET_FLAGS))?;
        self.simulator_ends.insert(id, simulator_end);
        Ok(Returns(fd))
    }

    /// Creates a simulated socket. Returns the program's file descriptor, the socket's id, and the simulator's end of the socket pair.
    fn add_socket(
        &mut self,
        caller: &Caller<'_>,
        state: SocketState,
        type_and_flags: i32,
    ) -> io::Result<(i64, SocketId, UnixStream)> {
        let (fd, simulator_end) = caller.open_pair(type_and_flags)?;
        let id = self.sockets.len();
        self.activity.watch(id, &simulator_end)?;
        self.ids_by_name.extend(caller.environment.file_name(fd).map(|name| (name, id)));
        let (queue, options) = (VecDeque::new(), IndexMap::default());
        self.sockets.push(Socket { state, local: UNBOUND, remote: None, queue, error: None, options });
        Ok((fd.cast_signed(), id, simulator_end))
    }

    /// Emulates uname(2): runs the real call, then overwrites `nodename` with the node's name, padded with NULs to the field's 65 bytes.
    fn uname(&self, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        caller.tracee.inject(&caller.call)?;
        let address = caller.call.arguments[0] + std::mem::offset_of!(libc::utsname, nodename) as u64;
        caller.write(address, format!("{:\0<65}", self.node.to_string()).as_bytes()).map(|()| Returns(0))
    }

    /// Emulates bind(2). Port 0 selects the next free ephemeral port.
    fn bind(&mut self, id: SocketId, mut address: SocketAddrV4) -> io::Result<()> {
        if self.sockets[id].local.port() != 0 {
            return fail(libc::EINVAL);
        }
        if !address.ip().is_unspecified() && !self.is_local(*address.ip()) {
            return fail(libc::EADDRNOTAVAIL);
        }
        // First release the ports of sockets that the program has closed.
        self.drain_simulator_ends();
        if address.port() == 0 {
            for _ in EPHEMERAL_PORTS {
                let port = EPHEMERAL_PORTS.start + self.next_port % EPHEMERAL_PORTS.len() as u32;
                address.set_port(port as u16);
                self.next_port = self.next_port.wrapping_add(1);
                if !self.connections.has_local_port(address.port()) && !self.is_address_in_use(id, address) {
                    break;
                }
            }
        }
        if self.is_address_in_use(id, address) {
            return fail(libc::EADDRINUSE);
        }
        self.sockets[id].local = address;
        Ok(())
    }

    /// Returns whether another socket of the same protocol is bound to `address`. Two sockets with SO_REUSEPORT may share an address.
    fn is_address_in_use(&self, id: SocketId, address: SocketAddrV4) -> bool {
        let is_udp = |socket: &Socket| socket.state == SocketState::Udp;
        let has_reuse_port = |socket: &Socket| {
            socket.option(libc::SOL_SOCKET, libc::SO_REUSEPORT).is_some_and(|value| value != [0; 4])
        };
        let socket = &self.sockets[id];
        let mut open_sockets = self.simulator_ends.keys().map(|other_id| &self.sockets[*other_id]);
        open_sockets.any(|other_socket| {
            is_udp(other_socket) == is_udp(socket)
                && addresses_overlap(other_socket.local, address)
                && !(has_reuse_port(other_socket) && has_reuse_port(socket))
        })
    }

    fn ensure_bound(&mut self, id: SocketId) -> io::Result<()> {
        if self.sockets[id].local.port() == 0 { self.bind(id, UNBOUND) } else { Ok(()) }
    }

    /// Returns the source and destination addresses for packets to `remote`, or ENETUNREACH. Binds the socket if it is unbound.
    pub(super) fn find_route(&mut self, id: SocketId, mut remote: SocketAddrV4) -> io::Result<Endpoints> {
        if remote.ip().is_unspecified() {
            remote.set_ip(Ipv4Addr::LOCALHOST);
        }
        self.ensure_bound(id)?;
        let Socket { mut local, state, .. } = self.sockets[id];
        let is_dns_query = state == SocketState::Udp && remote.port() == names::DNS_PORT;
        let reaches_node = names::address_to_node(*remote.ip()).is_some() && !local.ip().is_loopback();
        if !self.is_local(*remote.ip()) && !reaches_node && !is_dns_query {
            return fail(libc::ENETUNREACH);
        }
        if local.ip().is_unspecified() {
            let is_loopback = remote.ip().is_loopback();
            local.set_ip(if is_loopback { Ipv4Addr::LOCALHOST } else { node_address(self.node) });
        }
        Ok((local, remote))
    }

    /// Emulates connect(2). UDP only stores the peer. TCP starts a handshake, and a later retry of the call reports the result.
    fn connect(&mut self, id: SocketId, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        let socket = &mut self.sockets[id];
        if let Some(errno) = socket.error.take() {
            return fail(errno);
        }
        let block_or_fail = |errno| if caller.is_blocking() { Ok(Blocks(None)) } else { fail(errno) };
        match (socket.state, caller.read_address(caller.call.arguments[1])?) {
            (SocketState::Connecting, _) => return block_or_fail(libc::EALREADY),
            (SocketState::JustConnected, _) => socket.state = SocketState::Connected,
            (SocketState::Connected | SocketState::Listening, _) => return fail(libc::EISCONN),
            (SocketState::Udp | SocketState::Unconnected, None) => socket.remote = None,
            (state, Some(remote)) => {
                let endpoints = self.find_route(id, remote)?;
                let (local, remote) = endpoints;
                (self.sockets[id].local, self.sockets[id].remote) = (local, Some(remote));
                if state != SocketState::Udp {
                    self.begin_handshake(id, endpoints, caller)?;
                    return block_or_fail(libc::EINPROGRESS);
                }
                // Datagrams that were written earlier have a destination from now on.
                self.active_ends.insert(id);
            }
        }
        Ok(Returns(0))
    }

    /// Sends the first TCP segment, and keeps the program's socket unwritable until the connection is established.
    fn begin_handshake(&mut self, id: SocketId, endpoints: Endpoints, caller: &Caller<'_>) -> io::Result<()> {
        if self.connections.contains(endpoints) {
            return fail(libc::EADDRNOTAVAIL);
        }
        let simulator_end = self.simulator_ends.remove(&id).map_or_else(|| self.reopen(id, caller), Ok)?;
        let mut connection =
            Connection::new(endpoints, PacketType::Open, caller.now, &mut self.routing_queue);
        (connection.socket, connection.simulator_end) = (Some(id), Some(simulator_end));
        // A program polls for writability to learn that it is connected. So fill the send buffer with padding until the handshake ends.
        let mut program_end = caller.program_end()?;
        while poll_now(&program_end).contains(PollFlags::OUT) {
            connection.padding_bytes_left += program_end.write(&[0; 1 << 14])?;
        }
        self.sockets[id].state = SocketState::Connecting;
        self.connections.insert(endpoints, connection);
        Ok(())
    }

    /// Gives a socket a new Unix socket pair, because a failed connection has closed the old pair. Returns the simulator's end.
    fn reopen(&mut self, id: SocketId, caller: &Caller<'_>) -> io::Result<UnixStream> {
        let simulator_end = caller.replace_socket()?;
        self.activity.watch(id, &simulator_end)?;
        let fd = caller.call.arguments[0];
        self.ids_by_name.extend(caller.environment.file_name(fd).map(|name| (name, id)));
        Ok(simulator_end)
    }

    /// Emulates accept(2) and accept4(2): creates a socket for the oldest connection in the listener's backlog.
    fn accept(&mut self, listener: SocketId, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        let [_, address, length, flags, ..] = caller.call.arguments;
        let flags = if caller.call.number == libc::SYS_accept4 { flags as i32 & SOCKET_FLAGS } else { 0 };
        let Some(Packet { from, to, .. }) = self.sockets[listener].dequeue(caller)? else {
            // The backlog is empty. Wait, unless the program has shut the listener down.
            let is_open =
                self.simulator_ends.get(&listener).is_some_and(|end| !poll_now(end).contains(PollFlags::HUP));
            return if is_open { self.sockets[listener].wait_for_queue(caller) } else { fail(libc::EINVAL) };
        };
        let (fd, id, simulator_end) =
            self.add_socket(caller, SocketState::Connected, libc::SOCK_STREAM | flags)?;
        (self.sockets[id].local, self.sockets[id].remote) = (to, Some(from));
        match self.connections.activate((to, from)) {
            Some(connection) => {
                (connection.socket, connection.simulator_end) = (Some(id), Some(simulator_end))
            }
            None => self.sockets[id].error = Some(libc::ECONNRESET),
        }
        caller.write_address(address, length, from).map(|()| Returns(fd))
    }
}

impl Socket {
    /// Pops the oldest queued packet.
    pub(super) fn dequeue(&mut self, caller: &Caller<'_>) -> io::Result<Option<Packet>> {
        // Marker bytes keep the program's socket readable while packets are queued. Drain them with the last packet.
        if self.queue.len() == 1 {
            let mut program_end = caller.program_end()?;
            while ioctl_fionread(&program_end)? > 0 && program_end.read(&mut [0; 64])? > 0 {}
        }
        Ok(self.queue.pop_front())
    }

    /// Handles an empty receive queue: a blocking socket waits up to SO_RCVTIMEO, and a non-blocking one fails with EAGAIN.
    pub(super) fn wait_for_queue(&self, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        if caller.is_blocking() { Ok(Blocks(self.timeout(libc::SO_RCVTIMEO))) } else { fail(libc::EAGAIN) }
    }

    /// Returns the `timeval` of the option `name` (SO_RCVTIMEO or SO_SNDTIMEO) in nanoseconds. `None` if it is unset or zero.
    fn timeout(&self, name: i32) -> Option<u64> {
        let ([seconds, micros], _) = self.option(libc::SOL_SOCKET, name)?.as_chunks::<8>() else {
            return None;
        };
        let [seconds, micros] = [*seconds, *micros].map(u64::from_le_bytes);
        let micros = seconds.saturating_mul(1_000_000).saturating_add(micros);
        (micros > 0).then_some(micros.saturating_mul(1_000))
    }

    /// Emulates setsockopt(2) by storing the value. Only timeouts and SO_REUSEPORT have an effect.
    fn setsockopt(&mut self, caller: &Caller<'_>) -> io::Result<()> {
        const MAX_OPTION_BYTES: u32 = 256;
        let [_, level, name, value, length, _] = caller.call.arguments;
        let (level, name) = (level as i32, name as i32);
        // Reject UDP-level options: UDP_SEGMENT, for example, would pack several datagrams into one write.
        if level == libc::IPPROTO_UDP {
            return fail(libc::ENOPROTOOPT);
        }
        self.options.swap_remove(&(level, name));
        let value = caller.read(value, (length as u32).min(MAX_OPTION_BYTES) as usize)?;
        self.options.insert((level, name), value);
        Ok(())
    }

    /// Emulates getsockopt(2): returns the value that the program has set, or else a default for the simulated socket.
    fn getsockopt(&mut self, caller: &Caller<'_>) -> io::Result<SocketOutcome> {
        let [_, level, name, buffer, length, _] = caller.call.arguments;
        let is_udp = self.state == SocketState::Udp;
        if let Some(value) = self.option(level as i32, name as i32) {
            return caller.write_sized(buffer, length, value).map(|()| Returns(0));
        }
        let value = match (level as i32, name as i32) {
            (libc::SOL_SOCKET, libc::SO_ERROR) => self.error.take().unwrap_or(0),
            (libc::SOL_SOCKET, libc::SO_DOMAIN) => libc::AF_INET,
            (libc::SOL_SOCKET, libc::SO_TYPE) if is_udp => libc::SOCK_DGRAM,
            (libc::SOL_SOCKET, libc::SO_PROTOCOL) if is_udp => libc::IPPROTO_UDP,
            (libc::SOL_SOCKET, libc::SO_PROTOCOL) => libc::IPPROTO_TCP,
            (libc::SOL_SOCKET, libc::SO_ACCEPTCONN) => (self.state == SocketState::Listening).into(),
            (libc::SOL_SOCKET, _) => return Ok(PassThrough(None)),
            (libc::IPPROTO_UDP, _) => return fail(libc::ENOPROTOOPT),
            _ => 0,
        };
        caller.write_sized(buffer, length, &value.to_le_bytes()).map(|()| Returns(0))
    }
}

/// Returns whether a connect(2) call targets a Unix socket under /run or /var/run. Daemons there, such as nscd, would query real DNS.
fn connects_to_system_daemon(caller: &Caller<'_>) -> io::Result<bool> {
    let [_, address, length, ..] = caller.call.arguments;
    let address = caller.read(address, (length as u32 as usize).min(size_of::<libc::sockaddr_un>()))?;
    let path = address.get(size_of::<libc::sa_family_t>()..).unwrap_or_default();
    Ok(path.starts_with(b"/run/") || path.starts_with(b"/var/run/"))
}
