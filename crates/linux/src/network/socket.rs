//! The state of one simulated socket, and how the program's end of its pair shows that state to poll(2).

use std::collections::VecDeque;
use std::io::{self, Read as _};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::net::UnixStream;

use nix::libc;
use rumormill_node::node::tcp::{Failure, Packet, Phase};
use rustix::io::ioctl_fionread;

use super::activity::SimulatorEnd;
use super::addresses::Family;
use super::caller::{SocketCaller, fail};
use super::netlink::NetlinkProtocol;
use super::options::Options;
use super::{Connection, Endpoints, SocketOutcome};
use crate::ptrace::tracee::duplicate_file;

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) family: Family,
    pub(super) state: SocketState,
    /// `None` while a [`Connection`] owns the end, and after it is closed.
    pub(super) simulator_end: Option<SimulatorEnd>,
    pub(super) last_use: Descriptor,
    /// The address that bind(2) has assigned. `local` returns to it when the socket is disconnected.
    pub(super) bound: SocketAddr,
    pub(super) local: SocketAddr,
    pub(super) remote: Option<SocketAddr>,
    /// The received datagrams. For a listener, one packet for each connection that awaits accept(2).
    pub(super) queue: VecDeque<Packet>,
    /// The argument of listen(2). One more connection than this may wait.
    pub(super) backlog: usize,
    /// The pending errno (SO_ERROR), which the next call reports.
    pub(super) error: Option<i32>,
    /// Whether connect(2) has begun a handshake, and has not yet reported its result.
    pub(super) is_connect_pending: bool,
    pub(super) has_shut_down_reading: bool,
    pub(super) has_shut_down_writing: bool,
    /// Whether IP_MULTICAST_IF has chosen `lo`.
    pub(super) multicasts_to_loopback: bool,
    pub(super) options: Options,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SocketState {
    Udp,
    Netlink(NetlinkProtocol),
    /// A TCP socket that neither listens nor has a connection.
    Unconnected,
    Listening,
    Connecting,
    Connected,
    /// The connection or its handshake is over.
    /// `has_end_of_stream` says whether the peer had closed it in order.
    Ended {
        has_end_of_stream: bool,
    },
}

/// A descriptor under which a process has used a socket. It may have been closed since.
#[derive(Debug)]
pub(super) struct Descriptor {
    pub(super) pid: i32,
    pub(super) fd: u64,
    /// The name of the socket's file, such as `socket:[7]`.
    pub(super) file_name: String,
}

impl Descriptor {
    /// Returns a copy of the descriptor, if it still belongs to the socket.
    fn duplicate(&self) -> Option<UnixStream> {
        let name = std::fs::read_link(format!("/proc/{}/fd/{}", self.pid, self.fd as i32)).ok()?;
        (name.as_os_str() == self.file_name.as_str()).then(|| duplicate_file(self.pid, self.fd).ok())?
    }
}

impl Socket {
    pub(super) fn new(
        family: Family,
        state: SocketState,
        simulator_end: SimulatorEnd,
        last_use: Descriptor,
    ) -> Socket {
        Socket {
            family,
            state,
            simulator_end: Some(simulator_end),
            last_use,
            bound: family.unbound(),
            local: family.unbound(),
            remote: None,
            queue: VecDeque::new(),
            backlog: 0,
            error: None,
            is_connect_pending: false,
            has_shut_down_reading: false,
            has_shut_down_writing: false,
            multicasts_to_loopback: false,
            options: Options::default(),
        }
    }

    pub(super) fn has_datagrams(&self) -> bool {
        matches!(self.state, SocketState::Udp | SocketState::Netlink(_))
    }

    pub(super) fn is_ipv6_only(&self) -> bool {
        self.options.is_set(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY)
    }

    /// Returns whether the socket gets what is sent to `ip` while it is bound to `bound`, which may be a
    /// wildcard.
    pub(super) fn covers(&self, bound: IpAddr, ip: IpAddr) -> bool {
        match bound {
            _ if !bound.is_unspecified() => bound == ip,
            IpAddr::V4(_) => ip.is_ipv4(),
            IpAddr::V6(_) => ip.is_ipv6() || !self.is_ipv6_only(),
        }
    }

    /// Returns whether the socket is in this state, and its addresses match the endpoints of a packet.
    pub(super) fn receives(&self, state: SocketState, (local, remote): Endpoints) -> bool {
        self.state == state
            && self.local.port() == local.port()
            && self.covers(self.local.ip(), local.ip())
            && self.remote.is_none_or(|peer| peer == remote)
    }

    /// Returns the number of bytes that wait in the program's end of a stream, as far as its descriptor is
    /// known.
    pub(super) fn unread_bytes(&self) -> usize {
        self.last_use.duplicate().and_then(|end| ioctl_fionread(end).ok()).unwrap_or(0) as usize
    }

    pub(super) fn make_readable(&self) {
        if let Some(simulator_end) = &self.simulator_end {
            simulator_end.write_marker();
        }
    }

    /// Removes the marker bytes from the program's end, unless a packet or an error waits.
    fn update_markers(&self, caller: &SocketCaller<'_>) -> io::Result<()> {
        if self.queue.is_empty() && self.error.is_none() {
            let mut program_end = caller.program_end()?;
            while ioctl_fionread(&program_end)? > 0 && program_end.read(&mut [0; 64])? > 0 {}
        }
        Ok(())
    }

    /// Pops the oldest queued packet.
    pub(super) fn dequeue(&mut self, caller: &SocketCaller<'_>) -> io::Result<Option<Packet>> {
        let Some(packet) = self.queue.pop_front() else { return Ok(None) };
        self.update_markers(caller).map(|()| Some(packet))
    }

    /// Returns the pending error, and clears it also at the program's end.
    pub(super) fn take_error(&mut self, caller: &SocketCaller<'_>) -> io::Result<Option<i32>> {
        let Some(errno) = self.error.take_if(|_| !caller.has_partial_result) else { return Ok(self.error) };
        if self.has_datagrams() {
            self.update_markers(caller)?;
        } else {
            caller.program_end()?.take_error()?;
        }
        Ok(Some(errno))
    }

    /// Fails with the pending error, if there is one.
    pub(super) fn check_error(&mut self, caller: &SocketCaller<'_>) -> io::Result<()> {
        self.take_error(caller)?.map_or(Ok(()), fail)
    }

    /// Lets a call wait up to the time of the option `timeout_name`, or fails with EAGAIN if it must not
    /// wait.
    pub(super) fn wait(&self, timeout_name: i32, caller: &SocketCaller<'_>) -> io::Result<SocketOutcome> {
        if caller.may_wait() {
            Ok(SocketOutcome::Blocks(self.options.timeout(timeout_name)))
        } else {
            fail(libc::EAGAIN)
        }
    }

    /// Takes over the result of the socket's connection, which has ended.
    pub(super) fn end_connection(&mut self, connection: Connection) {
        let has_end_of_stream = connection.has_received_close;
        if let Phase::Failed(failure) = connection.phase {
            self.state = SocketState::Ended { has_end_of_stream };
            self.error = Some(match failure {
                Failure::Refused => libc::ECONNREFUSED,
                Failure::Reset => libc::ECONNRESET,
                Failure::Unreachable => libc::EHOSTUNREACH,
                Failure::BrokenPipe => libc::EPIPE,
                Failure::TimedOut => libc::ETIMEDOUT,
            });
            if let Some(simulator_end) = connection.simulator_end {
                simulator_end.close_with_error(self.last_use.duplicate());
            }
        } else if has_end_of_stream {
            self.state = SocketState::Ended { has_end_of_stream };
        }
    }
}
