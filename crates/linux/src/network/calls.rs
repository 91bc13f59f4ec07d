//! Emulates the socket system calls of a traced program, with the results and errors of Linux.
//!
//! This file has the calls that are the same for all kinds of sockets.
//! The others are in `streams` and `datagrams`.

use std::io;
use std::net::Shutdown;
use std::ops::RangeInclusive;

use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};

use super::activity::SimulatorEnd;
use super::addresses::Family;
use super::caller::{SocketCaller, fail};
use super::groups::GROUP_OPTIONS;
use super::interfaces::interface_for;
use super::netlink::NetlinkProtocol;
use super::socket::{Descriptor, Socket, SocketState};
use super::{SocketId, SocketTable};
use crate::Gap;
use crate::table::{Direction, End, INTERFACE_IOCTLS, SocketCall, SocketOption};

pub(super) const SOCKET_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// Maximum number of bytes that are read of an option's value.
const MAX_OPTION_BYTES: usize = 256;

/// What happens to a socket call that does not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SocketOutcome {
    Returns(i64),
    /// The call is passed through to the kernel, with an optional timeout in nanoseconds.
    PassThrough(Option<u64>),
    /// The thread blocks and retries the call later, with an optional timeout in nanoseconds.
    Blocks(Option<u64>),
}

use SocketOutcome::{PassThrough, Returns};

impl SocketTable {
    /// Handles a call that may concern a simulated socket.
    ///
    /// # Errors
    /// The error that the program gets.
    pub(crate) fn handle_call(
        &mut self,
        caller: &SocketCaller<'_>,
        request: SocketCall,
    ) -> io::Result<SocketOutcome> {
        match request {
            SocketCall::Create { family, kind, protocol } => {
                return self.create_socket(caller, family, kind, protocol);
            }

            SocketCall::IoUring => return self.refuse("io_uring_setup", libc::ENOSYS),
            _ => {}
        }

        let fd = caller.call.arguments[0];
        let Some(name) = caller.process.file_name(fd) else { return Ok(PassThrough(None)) };
        let Some(&id) = self.ids_by_name.get(&name) else {
            return self.handle_other_file(&name, caller, request);
        };

        let socket = &mut self.sockets[id];
        socket.last_use.pid = caller.process.pid;
        socket.last_use.fd = fd;
        let family = socket.family;
        match (request, socket.state) {
            (SocketCall::Transfer(transfer), _) => {
                return match (transfer.direction, socket.has_datagrams()) {
                    (Direction::Write, true) => self.send_datagrams(id, caller),
                    (Direction::Read, true) => self.receive_datagrams(id, caller),
                    (Direction::Write, false) => self.send_to_stream(id, caller),
                    (Direction::Read, false) => self.receive_from_stream(id, caller),
                };
            }
            (SocketCall::SendFile, _) if socket.has_datagrams() => return Ok(PassThrough(None)),
            (SocketCall::SendFile, _) => return self.send_to_stream(id, caller),
            (SocketCall::Control { request, argument }, _) => {
                return self.ioctl(id, caller, request, argument);
            }
            (SocketCall::GetOption(option), _) => self.getsockopt(id, caller, option)?,
            (SocketCall::SetOption(option), _) => self.setsockopt(id, caller, option)?,
            (SocketCall::Bind(_) | SocketCall::Connect(_), SocketState::Netlink(_)) => {}
            (SocketCall::Name(End::Own, [address, length]), SocketState::Netlink(_)) => {
                caller.write_sized(address, length, &encode_netlink_address(netlink_port(id)))?;
            }
            (SocketCall::Bind(address), _) => {
                self.bind(id, caller.read_address(family, address)?.unwrap_or(family.unbound()), caller.now)?
            }
            (SocketCall::Name(End::Own, address), _) => {
                caller.write_address(family, address, socket.local)?
            }
            (SocketCall::Name(End::Peer, address), state) => {
                let is_connected = matches!(state, SocketState::Udp | SocketState::Connected);
                let Some(remote) = socket.remote.filter(|_| is_connected) else {
                    return fail(libc::ENOTCONN);
                };
                caller.write_address(family, address, remote)?;
            }
            (SocketCall::Connect(address), SocketState::Udp) => {
                self.connect_datagrams(id, caller, caller.read_datagram_peer(family, address)?)?
            }
            (SocketCall::ShutDown(how), SocketState::Udp) => {
                self.shut_down_datagrams(id, caller, to_shutdown(how)?)?
            }
            (_, SocketState::Udp | SocketState::Netlink(_)) => return fail(libc::EOPNOTSUPP),
            (SocketCall::Connect(address), _) => {
                return self.connect(id, caller, caller.read_address(family, address)?);
            }
            (SocketCall::ShutDown(how), _) => self.shut_down_stream(id, caller, to_shutdown(how)?)?,
            (SocketCall::Listen(backlog), _) => self.listen(id, caller, backlog)?,
            (SocketCall::Accept { peer, flags }, _) => return self.accept(id, caller, peer, flags),
            (SocketCall::Create { .. } | SocketCall::IoUring, _) => {
                unreachable!("calls without a socket have returned")
            }
        }
        Ok(Returns(0))
    }

    /// Handles a call on a file that is not a simulated socket. Most are left to the kernel.
    fn handle_other_file(
        &mut self,
        name: &str,
        caller: &SocketCaller<'_>,
        request: SocketCall,
    ) -> io::Result<SocketOutcome> {
        match request {
            SocketCall::Control { request, argument }
                if name.starts_with("socket:") && INTERFACE_IOCTLS.contains(&(request as u32)) =>
            {
                self.query_interfaces(caller, request, argument).map(|()| Returns(0))
            }
            SocketCall::Transfer(transfer) if transfer.is_file_read() && name.contains("/net/") => {
                self.read_network_file(name, caller, transfer)
            }
            _ => Ok(PassThrough(None)),
        }
    }

    /// Handles a SIGPIPE that `caller` has got for a write to its first argument.
    /// If its socket has a pending error, returns it: Linux reports that instead.
    ///
    /// This saves trapping every short write.
    pub(crate) fn take_write_error(&mut self, caller: &SocketCaller<'_>) -> Option<i32> {
        let id = *self.ids_by_name.get(&caller.process.file_name(caller.call.arguments[0])?)?;
        self.sockets[id].take_error(caller).ok()?.filter(|errno| *errno != libc::EPIPE)
    }

    /// Makes a process stop at short writes, too.
    /// Only processes pay for this that have a socket whose writes the pair cannot imitate.
    pub(super) fn trap_short_writes(&mut self, caller: &SocketCaller<'_>) {
        if self.trapped_writers.insert(caller.process.process_index) && caller.trap_all_writes().is_err() {
            self.gaps.push(Gap::Named("timeouts and errors of short writes to sockets"));
        }
    }

    /// Emulates socket(2). AF_UNIX is left to the kernel.
    fn create_socket(
        &mut self,
        caller: &SocketCaller<'_>,
        family: i32,
        type_and_flags: i32,
        protocol: i32,
    ) -> io::Result<SocketOutcome> {
        let state = match (family, type_and_flags & !SOCKET_FLAGS, protocol) {
            (libc::AF_UNIX, ..) => return Ok(PassThrough(None)),
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => {
                SocketState::Unconnected
            }
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => SocketState::Udp,
            (libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_ROUTE) => {
                SocketState::Netlink(NetlinkProtocol::Route)
            }
            (libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_SOCK_DIAG) => {
                SocketState::Netlink(NetlinkProtocol::SocketDiagnosis)
            }
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_RAW, _) | (libc::AF_PACKET, ..) => {
                return self.refuse("raw sockets", libc::EPERM);
            }
            // Programs try these as a matter of course, because many kernels lack them.
            (libc::AF_INET | libc::AF_INET6, _, libc::IPPROTO_MPTCP)
            | (libc::AF_NETLINK, _, libc::NETLINK_AUDIT) => return fail(libc::EPROTONOSUPPORT),
            (libc::AF_INET | libc::AF_INET6, ..) => {
                return self.refuse("protocols other than TCP and UDP", libc::EPROTONOSUPPORT);
            }
            (libc::AF_NETLINK, ..) => {
                return self.refuse("netlink other than for routes and sockets", libc::EPROTONOSUPPORT);
            }
            _ => return self.refuse("sockets other than for IP, Unix and netlink", libc::EAFNOSUPPORT),
        };

        let family = if family == libc::AF_INET6 { Family::Ipv6 } else { Family::Ipv4 };
        let (fd, _) = self.add_socket(caller, family, state, type_and_flags & SOCKET_FLAGS)?;
        Ok(Returns(fd))
    }

    /// Fails a call, and keeps what it has asked for for the report.
    fn refuse(&mut self, feature: &'static str, errno: i32) -> io::Result<SocketOutcome> {
        self.gaps.push(Gap::Refused(feature));
        fail(errno)
    }

    /// Creates a simulated socket. Returns the program's file descriptor and the socket's id.
    pub(super) fn add_socket(
        &mut self,
        caller: &SocketCaller<'_>,
        family: Family,
        state: SocketState,
        flags: i32,
    ) -> io::Result<(i64, SocketId)> {
        // Unlike SOCK_DGRAM, SOCK_SEQPACKET reports POLLHUP when the other end is closed.
        let has_datagrams = matches!(state, SocketState::Udp | SocketState::Netlink(_));
        let (fd, stream) =
            caller.open_pair(flags | if has_datagrams { libc::SOCK_SEQPACKET } else { libc::SOCK_STREAM })?;
        let id = self.sockets.len();
        let simulator_end = self.activity.watch(id, stream)?;
        let descriptor = self.register(id, caller, fd)?;
        self.sockets.push(Socket::new(family, state, simulator_end, descriptor));
        Ok((fd.cast_signed(), id))
    }

    /// Takes the simulator's end from a socket.
    /// If an earlier use has closed its pair, the socket gets a new one.
    pub(super) fn take_or_reopen_end(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
    ) -> io::Result<SimulatorEnd> {
        if let Some(simulator_end) = self.sockets[id].simulator_end.take() {
            return Ok(simulator_end);
        }
        let simulator_end = self.activity.watch(id, caller.replace_socket()?)?;
        self.sockets[id].last_use = self.register(id, caller, caller.call.arguments[0])?;
        Ok(simulator_end)
    }

    /// Records that a new file of the calling process is this socket.
    fn register(&mut self, id: SocketId, caller: &SocketCaller<'_>, fd: u64) -> io::Result<Descriptor> {
        let file_name = caller.process.file_name(fd).ok_or(io::ErrorKind::NotFound)?;
        self.ids_by_name.insert(file_name.clone(), id);
        Ok(Descriptor { pid: caller.process.pid, fd, file_name })
    }

    fn ioctl(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        request: u64,
        argument: u64,
    ) -> io::Result<SocketOutcome> {
        /// SIOCGSTAMP and SIOCGSTAMPNS, whose ENOENT means that no packet has a time stamp.
        const TIME_STAMP_REQUESTS: RangeInclusive<u64> = 0x8906..=0x8907;
        let socket = &self.sockets[id];
        let byte_count = match (request, socket.state) {
            (libc::FIONREAD | libc::TIOCOUTQ, SocketState::Listening) => return fail(libc::EINVAL),
            (libc::FIONREAD, _) if socket.has_datagrams() => {
                socket.queue.front().map_or(0, |packet| packet.data.len())
            }
            (libc::TIOCOUTQ, _) => {
                self.connection_of(id).map_or(0, |connection| connection.outstanding_bytes())
            }
            (libc::SIOCOUTQNSD, _) => 0,
            (request, _) if TIME_STAMP_REQUESTS.contains(&request) => return fail(libc::ENOENT),
            (request, _) if INTERFACE_IOCTLS.contains(&(request as u32)) => {
                return self.query_interfaces(caller, request, argument).map(|()| Returns(0));
            }
            _ => return Ok(PassThrough(None)),
        };

        caller.write(argument, &(byte_count as u32).to_le_bytes()).map(|()| Returns(0))
    }

    fn setsockopt(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        option: SocketOption,
    ) -> io::Result<()> {
        let SocketOption { level, name, address, length } = option;
        let socket = &mut self.sockets[id];
        let Ok(length) = usize::try_from(length as i32) else { return fail(libc::EINVAL) };
        match (level, name, socket.state) {
            (libc::SOL_NETLINK, _, SocketState::Netlink(_)) => return Ok(()),
            (IPPROTO_IPV6, ..) if socket.family == Family::Ipv4 => return fail(libc::ENOPROTOOPT),
            (IPPROTO_IPV6, libc::IPV6_V6ONLY, _) if socket.local.port() != 0 => return fail(libc::EINVAL),
            (IPPROTO_TCP, _, SocketState::Udp | SocketState::Netlink(_))
            | (SOL_SOCKET, libc::SO_TYPE | libc::SO_ERROR | libc::SO_ACCEPTCONN | libc::SO_SNDLOWAT, _) => {
                return fail(libc::ENOPROTOOPT);
            }
            _ => {}
        }

        let value = caller.read(address, length.min(MAX_OPTION_BYTES))?;
        if level == IPPROTO_IP && GROUP_OPTIONS.contains(&name) {
            return self.set_group_option(id, name, &value);
        }

        let gap = socket.options.set(level, name, &value)?;
        self.gaps.extend(gap.filter(|_| !matches!(socket.state, SocketState::Netlink(_))));
        let settings = socket.options.to_tcp_settings();
        let send_timeout = socket.options.timeout(libc::SO_SNDTIMEO);
        if let Some(connection) = self.connection_of(id) {
            connection.settings = settings;
        }
        if send_timeout.is_some() {
            self.trap_short_writes(caller);
        }
        Ok(())
    }

    fn getsockopt(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        option: SocketOption,
    ) -> io::Result<()> {
        let SocketOption { level, name, address: buffer, length } = option;
        let socket = &mut self.sockets[id];
        let (family, kind, protocol) = match socket.state {
            SocketState::Udp => (socket.family as i32, libc::SOCK_DGRAM, libc::IPPROTO_UDP),
            SocketState::Netlink(protocol) => (libc::AF_NETLINK, libc::SOCK_RAW, protocol as i32),
            _ => (socket.family as i32, libc::SOCK_STREAM, IPPROTO_TCP),
        };

        let numbers: &[i32] = match (level, name) {
            (SOL_SOCKET, libc::SO_ERROR) => &[socket.take_error(caller)?.unwrap_or(0)],
            (SOL_SOCKET, libc::SO_DOMAIN) => &[family],
            (SOL_SOCKET, libc::SO_TYPE) => &[kind],
            (SOL_SOCKET, libc::SO_PROTOCOL) => &[protocol],
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => &[(socket.state == SocketState::Listening).into()],
            (SOL_SOCKET, libc::SO_SNDLOWAT) => &[1],
            // No process, no user and no group.
            (SOL_SOCKET, libc::SO_PEERCRED) => &[0, -1, -1],
            (IPPROTO_IP, libc::IP_MTU) => match socket.remote {
                Some(remote) => {
                    &[interface_for(self.address, remote.ip()).mtu.min(u16::MAX.into()).cast_signed()]
                }
                None => return fail(libc::ENOTCONN),
            },
            (IPPROTO_IPV6, _) if socket.family == Family::Ipv4 => return fail(libc::EOPNOTSUPP),
            _ if ![SOL_SOCKET, IPPROTO_IP, IPPROTO_IPV6, protocol].contains(&level) => {
                return fail(libc::EOPNOTSUPP);
            }
            (IPPROTO_TCP, libc::TCP_INFO) => {
                return caller.write_option(buffer, length, &self.describe_connection(id));
            }
            _ => {
                let (value, gap) = socket.options.get(level, name)?;
                self.gaps.extend(gap);
                return caller.write_option(buffer, length, &value);
            }
        };

        let value: Vec<u8> = numbers.iter().flat_map(|number| number.to_le_bytes()).collect();
        caller.write_option(buffer, length, &value)
    }
}

fn to_shutdown(how: i32) -> io::Result<Shutdown> {
    match how {
        libc::SHUT_RD => Ok(Shutdown::Read),
        libc::SHUT_WR => Ok(Shutdown::Write),
        libc::SHUT_RDWR => Ok(Shutdown::Both),
        _ => fail(libc::EINVAL),
    }
}

/// Returns the address of a netlink socket. The kernel's own is 0.
pub(super) fn netlink_port(id: SocketId) -> u32 {
    id as u32 + 1
}

/// Returns a `struct sockaddr_nl`.
pub(super) fn encode_netlink_address(port: u32) -> Vec<u8> {
    [libc::AF_NETLINK.cast_unsigned(), port, 0].map(u32::to_le_bytes).concat()
}
