//! The calls on TCP sockets.
//! The kernel moves their data through the socket pair; the simulator adds connections, errors and timeouts.

use std::collections::VecDeque;
use std::io;
use std::net::{Shutdown, SocketAddr};

use nix::libc;
use rumormill_node::node::tcp::{Failure, Phase, SocketEnd as _};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::ioctl_fionread;

use super::SocketOutcome::{self, Blocks, PassThrough, Returns};
use super::activity::SimulatorEnd;
use super::caller::{SocketCaller, fail};
use super::calls::SOCKET_FLAGS;
use super::listing::TcpState;
use super::socket::SocketState;
use super::{Connection, MAX_QUEUED_PACKETS, SocketId, SocketTable};
use crate::Gap;
use crate::table::SocketAddress;

impl SocketTable {
    pub(super) fn listen(&mut self, id: SocketId, caller: &SocketCaller<'_>, backlog: u32) -> io::Result<()> {
        match self.sockets[id].state {
            SocketState::Listening => {}
            SocketState::Unconnected => {
                self.follow_program();
                self.ensure_bound(id)?;
                let local = self.sockets[id].local;
                if self.has_rival(id, local) {
                    return fail(libc::EADDRINUSE);
                }

                self.sockets[id].simulator_end = Some(self.take_unwritable_end(id, caller)?);
                self.sockets[id].state = SocketState::Listening;
                self.set_local_address(id, local);
            }
            _ => return fail(libc::EINVAL),
        }

        self.sockets[id].backlog = (backlog as usize).min(MAX_QUEUED_PACKETS - 1);
        Ok(())
    }

    /// Takes the simulator's end from a socket, and keeps the program from writing.
    /// Programs poll for writability to await a handshake.
    fn take_unwritable_end(&mut self, id: SocketId, caller: &SocketCaller<'_>) -> io::Result<SimulatorEnd> {
        let mut simulator_end = self.take_or_reopen_end(id, caller)?;
        if simulator_end.unread_bytes() > 0 {
            self.gaps.push(Gap::Named("the error of a write to an unconnected socket"));
        }
        let program_end = caller.program_end()?;
        let is_blocking = caller.is_blocking();
        program_end.set_nonblocking(true)?;
        simulator_end.pad(&program_end);
        program_end.set_nonblocking(!is_blocking).map(|()| simulator_end)
    }

    /// Emulates accept(2) and accept4(2): creates a socket for the oldest connection in the listener's
    /// backlog.
    pub(super) fn accept(
        &mut self,
        listener: SocketId,
        caller: &SocketCaller<'_>,
        peer: SocketAddress,
        flags: i32,
    ) -> io::Result<SocketOutcome> {
        if self.sockets[listener].state != SocketState::Listening || flags & !SOCKET_FLAGS != 0 {
            return fail(libc::EINVAL);
        }
        let Some(entry) = self.sockets[listener].queue.front().cloned() else {
            return self.sockets[listener].wait(libc::SO_RCVTIMEO, caller);
        };

        let family = self.sockets[listener].family;
        // If the program has no descriptor left, the connection keeps waiting.
        let (fd, id) = self.add_socket(caller, family, SocketState::Connected, flags)?;
        self.sockets[listener].dequeue(caller)?;
        let options = self.sockets[listener].options.clone();
        let is_alive = self.is_in_backlog(&entry);
        let socket = &mut self.sockets[id];
        socket.local = entry.to;
        socket.remote = Some(entry.from);
        socket.options = options;

        let simulator_end = socket.simulator_end.take();
        match self.connections.activate((entry.to, entry.from)).filter(|_| is_alive) {
            Some(connection) => {
                connection.socket = Some(id);
                connection.simulator_end = simulator_end;
                connection.settings = socket.options.to_tcp_settings();
                connection.flush_undelivered();
            }
            None => {
                socket.state = SocketState::Ended { has_end_of_stream: false };
                socket.error = Some(libc::ECONNRESET);
            }
        }

        caller.write_address(family, peer, entry.from).map(|()| Returns(fd))
    }

    /// Emulates connect(2).
    /// The first call begins the handshake, and a retry or a later call reports its result.
    pub(super) fn connect(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        remote: Option<SocketAddr>,
    ) -> io::Result<SocketOutcome> {
        let Some(remote) = remote else {
            self.disconnect(id);
            return Ok(Returns(0));
        };

        let socket = &mut self.sockets[id];
        let timeout = socket.options.timeout(libc::SO_SNDTIMEO);
        let block_or_fail = |errno| if caller.is_blocking() { Ok(Blocks(timeout)) } else { fail(errno) };
        match socket.state {
            SocketState::Unconnected => {
                self.begin_handshake(id, remote, caller).and_then(|()| block_or_fail(libc::EINPROGRESS))
            }
            SocketState::Connecting => block_or_fail(libc::EALREADY),
            SocketState::Connected if socket.is_connect_pending => {
                socket.is_connect_pending = false;
                Ok(Returns(0))
            }
            SocketState::Ended { .. } if socket.is_connect_pending => {
                let errno = socket.take_error(caller)?.unwrap_or(libc::ECONNABORTED);
                self.disconnect(id);
                fail(errno)
            }
            _ => fail(libc::EISCONN),
        }
    }

    fn begin_handshake(
        &mut self,
        id: SocketId,
        remote: SocketAddr,
        caller: &SocketCaller<'_>,
    ) -> io::Result<()> {
        let endpoints = self.find_route(id, remote)?;
        if self.connections.get(endpoints).is_some() {
            // The program may have just closed that connection.
            self.exchange(caller.now);
        }

        // A closed connection gives way if it has delivered its data, or if the node has restarted since.
        // Linux would keep it to its end.
        let gives_way = |other: &Connection| {
            other.is_orphan && (other.socket.is_none() || other.outstanding_bytes() == 0)
        };
        if !self.connections.get(endpoints).is_none_or(gives_way) {
            return fail(libc::EADDRNOTAVAIL);
        }

        let simulator_end = self.take_unwritable_end(id, caller)?;
        let mut connection = self.open_connection(id, endpoints, None);
        connection.socket = Some(id);
        connection.simulator_end = Some(simulator_end);
        self.connections.insert(connection);
        self.release_port(id);

        let socket = &mut self.sockets[id];
        socket.local = endpoints.0;
        socket.remote = Some(endpoints.1);
        socket.state = SocketState::Connecting;
        socket.is_connect_pending = true;
        socket.error = None;
        Ok(())
    }

    /// Returns a socket to the state before connect(2) or listen(2). A connection is reset.
    fn disconnect(&mut self, id: SocketId) {
        if self.sockets[id].state == SocketState::Unconnected {
            return;
        }

        let mut packets = VecDeque::new();
        if let Some(connection) = self.connection_of(id) {
            connection.socket = None;
            connection.simulator_end = None;
            match connection.phase {
                Phase::Established => connection.reset(Failure::Reset, &mut packets),
                _ => connection.phase = Phase::Failed(Failure::Reset),
            }
        }

        self.routing_queue.extend(packets);
        if let Some(simulator_end) = &mut self.sockets[id].simulator_end {
            simulator_end.allow_writes();
        }

        self.close_socket(id);
        let socket = &mut self.sockets[id];

        // The port stays free, because the close of a socket without a pair would go unnoticed.
        socket.state = SocketState::Unconnected;
        socket.local = socket.bound;
        socket.remote = None;
        socket.is_connect_pending = false;
    }

    pub(super) fn shut_down_stream(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
        how: Shutdown,
    ) -> io::Result<()> {
        match self.sockets[id].state {
            SocketState::Listening if how == Shutdown::Write => {}
            SocketState::Listening | SocketState::Connecting => self.disconnect(id),
            SocketState::Connected => {
                // The simulator cannot tell a socket that is shut down from a closed one, but SO_LINGER
                // applies only to the latter.
                if let Some(connection) = self.connection_of(id).filter(|_| how != Shutdown::Read) {
                    connection.settings.resets_on_close = false;
                }
                caller.program_end()?.shutdown(how)?;
            }
            _ => return fail(libc::ENOTCONN),
        }
        Ok(())
    }

    pub(super) fn send_to_stream(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
    ) -> io::Result<SocketOutcome> {
        if let Some(simulator_end) =
            self.connection_of(id).and_then(|connection| connection.simulator_end.as_mut())
        {
            simulator_end.prepare_write();
        }

        let socket = &mut self.sockets[id];
        let flags = caller.message_flags();
        if flags & libc::MSG_FASTOPEN != 0 {
            return fail(libc::EOPNOTSUPP);
        }
        if flags & libc::MSG_OOB != 0 {
            self.gaps.push(Gap::Named("MSG_OOB"));
        }

        // The kernel reports EPIPE by itself, together with SIGPIPE.
        if let Some(errno) = socket.take_error(caller)?.filter(|errno| *errno != libc::EPIPE) {
            return fail(errno);
        }
        if matches!(socket.state, SocketState::Unconnected | SocketState::Listening) {
            return fail(libc::EPIPE);
        }

        // TCP ignores a destination, but a Unix socket refuses it.
        match caller.send_without_destination() {
            None => Ok(PassThrough(socket.options.timeout(libc::SO_SNDTIMEO))),
            Some(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => {
                socket.wait(libc::SO_SNDTIMEO, caller)
            }
            Some(result) => result.map(Returns),
        }
    }

    pub(super) fn receive_from_stream(
        &mut self,
        id: SocketId,
        caller: &SocketCaller<'_>,
    ) -> io::Result<SocketOutcome> {
        const PEEK_AT_ALL: i32 = libc::MSG_PEEK | libc::MSG_WAITALL;
        let socket = &mut self.sockets[id];
        let flags = caller.message_flags();
        if flags & libc::MSG_TRUNC != 0 {
            self.gaps.push(Gap::Named("MSG_TRUNC on TCP"));
        }

        match socket.state {
            _ if flags & libc::MSG_ERRQUEUE != 0 => fail(libc::EAGAIN),
            SocketState::Unconnected | SocketState::Listening => fail(libc::ENOTCONN),
            // An error comes after the data that has arrived, and not at all after the end of the stream.
            SocketState::Ended { has_end_of_stream } if ioctl_fionread(caller.program_end()?)? == 0 => {
                if has_end_of_stream {
                    Ok(Returns(0))
                } else {
                    socket.check_error(caller).map(|()| Returns(0))
                }
            }
            _ if flags & PEEK_AT_ALL == PEEK_AT_ALL && caller.may_wait() && awaits_more_data(caller)? => {
                Ok(Blocks(socket.options.timeout(libc::SO_RCVTIMEO)))
            }
            _ => Ok(PassThrough(socket.options.timeout(libc::SO_RCVTIMEO))),
        }
    }

    /// Returns a `struct tcp_info` that has only the state and the segment sizes.
    pub(super) fn describe_connection(&mut self, id: SocketId) -> Vec<u8> {
        const INFO_BYTES: usize = 232;
        const SEGMENT_SIZE_OFFSETS: [usize; 2] = [16, 20];
        const SEGMENT_BYTES: u32 = 1_448;
        self.gaps.push(Gap::Named("the statistics of TCP_INFO"));

        let state = match self.sockets[id].state {
            SocketState::Listening => TcpState::Listen,
            SocketState::Connecting => TcpState::SynSent,
            SocketState::Connected => {
                self.connection_of(id).map_or(TcpState::FinWait2, |each| TcpState::of(each))
            }
            _ => TcpState::Closed,
        };

        let mut info = vec![0; INFO_BYTES];
        info[0] = state as u8;
        for offset in SEGMENT_SIZE_OFFSETS {
            info[offset..offset + size_of::<u32>()].copy_from_slice(&SEGMENT_BYTES.to_le_bytes());
        }
        info
    }
}

/// Returns whether the call's socket has less data than its buffers take, and may still get more.
fn awaits_more_data(caller: &SocketCaller<'_>) -> io::Result<bool> {
    let program_end = caller.program_end()?;
    let mut files = [PollFd::new(&program_end, PollFlags::RDHUP)];
    poll(&mut files, Some(&Timespec::default()))?;
    Ok(files[0].revents().is_empty() && ioctl_fionread(&program_end)? < caller.read_message(0)?.byte_count())
}
