//! The descriptors and sockets of one process, with the calls of socket(7) as safe methods. It also owns the
//! files, threads and variables of that process.
//!
//! TCP itself is the stack of byte streams, which the simulator drives while the host is paused or killed.
//! No call waits, and none knows a pointer or a task.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libc::{EAGAIN, ENOTCONN, ENOTSOCK, EPERM};
use rumormill_harness::output::write_without_lock;
use rumormill_node::NodeId;
use rumormill_node::node::AmbientValues;
use rumormill_node::node::ambient::ambient_values_at;
use rumormill_node::node::file_support::count_calls;
use rumormill_node::node::streams::{HeldSegment, Segment, SharedStack};
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};
use rumormill_steps::channel::Record;
use rumormill_steps::plan::HostPlan;

use super::file_system::{Attributes, FileError, FileResult, FileSystem};
use super::identity::Identity;
use super::output::Output;
use super::outside_threads::count_sleeps;
use super::threads::table::ThreadTable;
use super::variables::Variables;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::{Hint, Refusal, list_callers};
use crate::simulation::session::stop::Stop;

mod addresses;
mod events;
mod limits;
mod netlink;
mod options;
mod ports;
mod rtnetlink;
mod signals;
mod tcp;
mod udp;

pub(crate) use addresses::Address;
use addresses::Family;
pub(crate) use events::note_foreign_removal;
use events::{Events, Watch};
pub(crate) use netlink::NetlinkAddress;
use options::Options;
use ports::Ports;

/// The lowest simulated descriptor. Linux has none so high, so a call that bypasses us fails with EBADF.
const FIRST_FD: RawFd = 1 << 30;

/// How many numbers from [`FIRST_FD`] on have been used. Sockets get even ones, and runtimes get odd ones.
static USED_FD_COUNT: AtomicU64 = AtomicU64::new(0);

/// Maximum number of bytes that one call sends. It exceeds any datagram, and the window of a connection.
pub(crate) const MAX_SEND_BYTES: usize = (64 << 10) + 1;

/// Number of refused calls after which a host probably repeats one forever.
const ENDLESS_REFUSALS: u64 = 10_000;

/// Number of reads and writes without data, on one socket and in one handler, from which a task is taken to
/// loop. The runtime would notice that, too, but only after millions of calls.
const MAX_EMPTY_CALLS: u64 = 10_000;

/// The result of a call, with the value of `errno` as its error.
pub(crate) type Errno<T> = Result<T, i32>;

/// The number of a socket within its process. Unlike a descriptor, it is the same in each repetition.
type SocketKey = u64;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Phase {
    /// tokio builds the runtime of the host.
    Booting,
    Running,
    /// Only destructors run, on a copy of the files, and with sockets that reach no peer. Their calls succeed
    /// without an effect, and nothing that they try is reported.
    Ended,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Descriptor {
    /// The runtime's instance of epoll.
    Poll,
    /// The runtime's eventfd, or its copy of the socket on which tokio hears of signals.
    Wakeup,
    Socket(SocketKey),
}

struct Socket {
    family: Family,
    is_blocking: bool,
    descriptor_count: usize,
    /// These addresses are canonical: one of IPv4 is never mapped to IPv6.
    local: Option<SocketAddr>,
    peer: Option<SocketAddr>,
    /// For each owned port, the address by which it has last reached that.
    aliases: BTreeMap<u16, IpAddr>,
    options: Options,
    watch: Watch,
    state: State,
}

enum State {
    /// A socket of TCP before `listen` or `connect`.
    Unconnected,
    Listening(tcp::Backlog),
    Connected(tcp::Connection),
    Udp(udp::Inbox),
    Netlink(netlink::Endpoint),
}

/// What a call has received.
#[derive(Default)]
pub(crate) struct Received {
    /// A datagram may be longer than the caller's buffer.
    pub(crate) data: Vec<u8>,
    pub(crate) from: Option<Address>,
    /// Ancillary data, as in cmsg(3).
    pub(crate) control: Vec<u8>,
}

/// What a new process gets from its host.
pub(crate) struct Inheritance {
    pub(crate) identity: Identity,
    pub(crate) stack: SharedStack,
    pub(crate) file_attributes: Arc<Mutex<Attributes>>,
    pub(crate) variables: Variables,
}

pub(crate) struct Kernel {
    me: NodeId,
    pub(super) identity: Identity,
    pub(crate) session: Arc<Session>,
    stack: SharedStack,
    phase: Phase,
    /// The time on the host's monotonic clock.
    now: Time,
    wall_time: Time,
    pub(crate) rng: Stream,
    pub(crate) files: FileSystem,
    pub(crate) threads: ThreadTable,
    pub(super) variables: Variables,
    descriptors: BTreeMap<RawFd, Descriptor>,
    sockets: BTreeMap<SocketKey, Socket>,
    ports: Ports,
    last_key: SocketKey,
    next_port: Option<u16>,
    /// For each connection within the host, by its port, the address that it has asked for.
    local_targets: BTreeMap<u16, SocketAddr>,
    events: Events,
    /// The packets of UDP for other hosts, each with the number of the handler's calls on files before it.
    outbox: Vec<(usize, (NodeId, Segment))>,
    /// What tasks have recorded on channels, likewise.
    pub(crate) records: Vec<(usize, Record)>,
    /// `None` between handlers, and unless the run is observed.
    pub(crate) output: Option<Output>,
    /// The number of times that any thread had fallen asleep when the present handler began.
    pub(super) earlier_sleep_count: u64,
    refusal_count: u64,
    empty_call_counts: BTreeMap<SocketKey, u64>,
    /// The function that has made too many of those calls.
    pub(crate) looping_caller: Option<String>,
    /// When a call has last reported the end or the error of a connection.
    connection_ended_at: Option<Time>,
    pub(crate) socket_call_count: u64,
}

/// Returns whether a descriptor is in the range that hosts have used so far.
pub(crate) fn is_ours(fd: RawFd) -> bool {
    fd >= FIRST_FD && ((fd - FIRST_FD) as u64) < USED_FD_COUNT.load(Ordering::Relaxed)
}

/// Returns whether a descriptor is the eventfd or the epoll of some host.
pub(crate) fn is_of_runtime(fd: RawFd) -> bool {
    is_ours(fd) && fd % 2 == 1
}

impl Kernel {
    pub(crate) fn new(me: NodeId, session: Arc<Session>, inherited: Inheritance, seed: u64) -> Kernel {
        let Inheritance { identity, stack, file_attributes, variables } = inherited;
        stack.lock().expect_datagrams();
        let files = FileSystem::new(identity, file_attributes, Arc::clone(&session.sharing));
        Kernel {
            me,
            identity,
            session,
            stack,
            phase: Phase::Booting,
            now: Time::ZERO,
            wall_time: Time::ZERO,
            rng: Key::new(seed, "kernel").stream(),
            files,
            threads: ThreadTable::new(seed),
            variables,
            descriptors: BTreeMap::new(),
            sockets: BTreeMap::new(),
            ports: Ports::default(),
            last_key: 0,
            next_port: None,
            local_targets: BTreeMap::new(),
            events: Events::default(),
            outbox: Vec::new(),
            records: Vec::new(),
            output: None,
            earlier_sleep_count: 0,
            refusal_count: 0,
            empty_call_counts: BTreeMap::new(),
            looping_caller: None,
            connection_ended_at: None,
            socket_call_count: 0,
        }
    }

    pub(crate) fn host(&self) -> HostPlan {
        self.session.outline.hosts[self.me.index()]
    }

    pub(crate) fn is_booting(&self) -> bool {
        self.phase == Phase::Booting
    }

    pub(super) fn has_ended(&self) -> bool {
        self.phase == Phase::Ended
    }

    /// # Panics
    /// If tokio has not called our functions, because the host would then use the real network.
    pub(crate) fn finish_boot(&mut self) {
        assert!(
            !self.descriptors.is_empty(),
            "the linker has not used the socket functions of rumormill-hosts"
        );
        self.phase = Phase::Running;
    }

    pub(crate) fn begin_handler(&mut self, now: Time, wall_time: Time, output: Option<Output>) {
        self.now = now;
        self.wall_time = wall_time;
        self.files.now = Duration::from_secs(self.session.start_date.as_unix_seconds())
            + Duration::from_nanos(wall_time.as_nanos());
        self.output = output;
        self.earlier_sleep_count = count_sleeps();
        self.threads.begin_handler(now);
        self.empty_call_counts.clear();
    }

    pub(crate) fn end_handler(&mut self) {
        self.output = None;
        self.files.read_faults.end_handler();
        self.threads.end_handler();
        self.check_file_size();
    }

    /// Returns the clocks of the present handler, with the time for which its tasks have blocked.
    pub(super) fn read_clocks(&self) -> AmbientValues {
        let blocked_time = self.threads.blocked_time();
        let mut values = ambient_values_at(self.now + blocked_time, 0, Some(self.session.start_date));
        values.wall_time = self.wall_time + blocked_time;
        values
    }

    /// Returns those clocks with a new seed, for a new thread.
    pub(super) fn draw_ambient_values(&mut self) -> AmbientValues {
        let mut values = self.read_clocks();
        values.seed = self.rng.next_word();
        values
    }

    pub(crate) fn call_files<T>(&mut self, call: impl FnOnce(&mut FileSystem) -> FileResult<T>) -> Errno<T> {
        // The disk panics at its limit, and a panic must not reach C.
        match catch_unwind(AssertUnwindSafe(|| call(&mut self.files))) {
            Ok(Ok(value)) => Ok(value),
            Ok(Err(FileError::Errno(error))) => Err(error),
            Ok(Err(FileError::Refusal(refusal))) => Err(self.refuse(refusal)),
            Err(_) => {
                self.check_file_size();
                Err(self.refuse(Refusal::RareFileCall("a call at which its simulated disk has panicked")))
            }
        }
    }

    /// Returns the packets that wait for the handler's calls on files, each with the number of those calls.
    pub(crate) fn take_outbox(&mut self) -> Vec<(usize, (NodeId, Segment))> {
        let mut packets = std::mem::take(&mut self.outbox);
        for HeldSegment { call_count, to, segment } in self.stack.lock().take_held_segments() {
            packets.push((call_count, (to, segment)));
        }
        packets
    }

    pub(crate) fn push_record(&mut self, record: Record) {
        self.records.push((count_calls(), record));
    }

    /// Returns how long ago a call has last reported the end or the error of a connection, if one has.
    pub(crate) fn find_time_since_connection_end(&self) -> Option<Span> {
        self.connection_ended_at.map(|at| self.now.since(at))
    }

    fn count_empty_call(&mut self, key: SocketKey) {
        let count = self.empty_call_counts.entry(key).or_insert(0);
        *count += 1;
        if *count == MAX_EMPTY_CALLS {
            self.looping_caller = Some(list_callers().into_iter().next().unwrap_or("a task".to_owned()));
        }
    }

    pub(crate) fn end(&mut self) {
        self.phase = Phase::Ended;
        self.files.detach_attributes();
        self.threads.limit_timeouts();
    }

    pub(super) fn list_runtime_fds(&self) -> Vec<RawFd> {
        self.descriptors.keys().copied().filter(|fd| is_of_runtime(*fd)).collect()
    }

    /// Notes the sockets that are still open after all tasks have been dropped.
    pub(crate) fn note_leaks(&self) {
        if self.descriptors.values().any(|descriptor| matches!(descriptor, Descriptor::Socket(_))) {
            self.session.add_hint(Hint::LeakedSocket(self.host().name));
        }
    }

    /// Ends the test after the present handler, and returns the error for the call.
    pub(crate) fn refuse(&mut self, refusal: Refusal) -> i32 {
        if !self.has_ended() {
            let stop = self.session.stop.get_or_init(|| Stop::refuse_call(self.host().name, refusal));
            self.refusal_count += 1;
            if self.refusal_count == ENDLESS_REFUSALS {
                write_without_lock(std::io::stderr(), &stop.to_string());
            }
        }
        EPERM
    }

    /// Opens a descriptor whose number no other host of any run has, so that a shared socket is noticed.
    fn add_descriptor(&mut self, descriptor: Descriptor) -> RawFd {
        let offset = USED_FD_COUNT.fetch_add(2, Ordering::Relaxed) % FIRST_FD as u64;
        let fd = FIRST_FD + offset as RawFd + RawFd::from(!matches!(descriptor, Descriptor::Socket(_)));
        self.descriptors.insert(fd, descriptor);
        if let Descriptor::Socket(key) = descriptor {
            self.socket_mut(key).descriptor_count += 1;
        }
        fd
    }

    fn find_descriptor(&mut self, fd: RawFd) -> Errno<Descriptor> {
        match self.descriptors.get(&fd) {
            Some(descriptor) => Ok(*descriptor),
            None if fd < FIRST_FD => Err(self.refuse(Refusal::RealDescriptor)),
            None => Err(self.refuse(Refusal::ForeignSocket)),
        }
    }

    fn find_socket(&mut self, fd: RawFd) -> Errno<SocketKey> {
        self.socket_call_count += 1;
        match self.find_descriptor(fd)? {
            Descriptor::Socket(key) => Ok(key),
            Descriptor::Poll | Descriptor::Wakeup => Err(ENOTSOCK),
        }
    }

    fn socket_mut(&mut self, key: SocketKey) -> &mut Socket {
        self.sockets.get_mut(&key).expect("a socket exists until its last descriptor is closed")
    }

    fn add_socket(&mut self, family: Family, state: State) -> SocketKey {
        self.last_key += 1;
        let socket = Socket {
            family,
            is_blocking: true,
            descriptor_count: 0,
            local: None,
            peer: None,
            aliases: BTreeMap::new(),
            options: Options::default(),
            watch: self.events.new_watch(self.last_key),
            state,
        };
        self.sockets.insert(self.last_key, socket);
        self.last_key
    }

    /// Gives a new socket its descriptor, with the flags of socket(2).
    fn open_with_flags(&mut self, key: SocketKey, flags: i32) -> RawFd {
        self.socket_mut(key).is_blocking = flags & libc::SOCK_NONBLOCK == 0;
        self.add_descriptor(Descriptor::Socket(key))
    }

    pub(crate) fn open_socket(&mut self, domain: i32, kind: i32, protocol: i32) -> Errno<RawFd> {
        let family = match domain {
            libc::AF_INET => Family::V4,
            libc::AF_INET6 => Family::V6,
            libc::AF_UNIX => return Err(self.refuse(Refusal::Missing("a Unix socket"))),
            libc::AF_NETLINK => Family::Netlink,
            _ => return Err(self.refuse(Refusal::Missing("a socket without IP"))),
        };
        let state = match (kind & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC), protocol) {
            (libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_ROUTE) if family == Family::Netlink => {
                State::Netlink(netlink::Endpoint::default())
            }
            _ if family == Family::Netlink => {
                return Err(self.refuse(Refusal::Missing("another protocol of netlink than NETLINK_ROUTE")));
            }
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => State::Unconnected,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => State::Udp(udp::Inbox::default()),
            _ => return Err(self.refuse(Refusal::Missing("another protocol than TCP and UDP"))),
        };

        let key = self.add_socket(family, state);
        Ok(self.open_with_flags(key, kind))
    }

    pub(crate) fn is_udp(&mut self, fd: RawFd) -> Errno<bool> {
        self.find_socket(fd).map(|key| self.sockets[&key].is_udp())
    }

    /// Closes a descriptor. Those of a runtime close with its last waker, which any host may drop.
    pub(crate) fn close(&mut self, fd: RawFd) {
        if !self.descriptors.contains_key(&fd) && !is_of_runtime(fd) {
            self.refuse(Refusal::ForeignSocket);
        }

        let Some(Descriptor::Socket(key)) = self.descriptors.remove(&fd) else { return };
        let socket = self.socket_mut(key);
        socket.watch.remove(fd);
        socket.descriptor_count -= 1;
        if socket.descriptor_count == 0 && !self.has_ended() {
            self.remove_socket(key);
        }
    }

    fn remove_socket(&mut self, key: SocketKey) {
        let Some(socket) = self.sockets.remove(&key) else { return };
        let port = socket.port();
        self.ports.remove(port, key);
        match socket.state {
            State::Unconnected | State::Udp(_) | State::Netlink(_) => {}
            State::Listening(backlog) => self.close_listener(port, backlog),
            State::Connected(connection) => self.stack.lock().close(connection.id),
        }
    }

    /// Does what fcntl(2) does, apart from the flags of the descriptor itself.
    pub(crate) fn control(&mut self, fd: RawFd, command: i32, argument: i32) -> Errno<i32> {
        if matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC) {
            let descriptor = self.find_descriptor(fd)?;
            return Ok(self.add_descriptor(descriptor));
        }

        let key = self.find_socket(fd)?;
        match command {
            libc::F_GETFL if self.sockets[&key].is_blocking => Ok(libc::O_RDWR),
            libc::F_GETFL => Ok(libc::O_RDWR | libc::O_NONBLOCK),
            libc::F_SETFL => {
                self.socket_mut(key).is_blocking = argument & libc::O_NONBLOCK == 0;
                Ok(0)
            }
            _ => Err(self.refuse(Refusal::Missing("a rare command of `fcntl` on a socket"))),
        }
    }

    /// Connects a socket. `None` stands for AF_UNSPEC.
    pub(crate) fn connect(&mut self, fd: RawFd, address: Option<Address>) -> Errno<()> {
        let key = self.find_socket(fd)?;
        let peer = address.map(Address::into_ip).transpose();
        if self.has_ended() {
            self.socket_mut(key).peer = peer.unwrap_or_default();
            return Ok(());
        }

        match self.sockets[&key].state {
            State::Unconnected => self.connect_tcp(key, peer?.ok_or(libc::EAFNOSUPPORT)?),
            State::Listening(_) => Err(libc::EISCONN),
            State::Connected(_) => Err(self.explain_second_connect(key)),
            State::Udp(_) => self.connect_udp(key, peer?),
            State::Netlink(_) => self.connect_netlink(key, address),
        }
    }

    pub(crate) fn send(&mut self, fd: RawFd, data: &[u8], to: Option<Address>, flags: i32) -> Errno<usize> {
        let key = self.find_socket(fd)?;
        if self.has_ended() {
            return Ok(data.len());
        }
        if flags & (libc::MSG_OOB | libc::MSG_FASTOPEN) != 0 {
            return Err(self.refuse(Refusal::Missing("MSG_OOB or MSG_FASTOPEN")));
        }

        let result = match self.sockets[&key].state {
            State::Unconnected | State::Listening(_) => Err(libc::EPIPE),
            State::Connected(_) if self.is_blocking(key, flags) => self.send_all_tcp(key, data),
            State::Connected(_) => self.send_some_tcp(key, data),
            State::Udp(_) if flags & libc::MSG_MORE != 0 => {
                Err(self.refuse(Refusal::Missing("MSG_MORE on UDP")))
            }
            State::Udp(_) => self.send_udp(key, data, to.map(Address::into_ip).transpose()?),
            State::Netlink(_) => self.send_netlink(key, data, to),
        };
        if result != Ok(data.len()) {
            self.sockets[&key].watch.rearm(libc::EPOLLOUT);
        }
        if result.unwrap_or(0) == 0 {
            self.count_empty_call(key);
        }
        result.map_err(|error| self.check_wait(key, error, "send", flags))
    }

    pub(crate) fn receive(&mut self, fd: RawFd, max_bytes: usize, flags: i32) -> Errno<Received> {
        let key = self.find_socket(fd)?;
        if self.has_ended() {
            // Nothing arrives any more, so a call that would wait gets the end of the data.
            return if self.is_blocking(key, flags) { Ok(Received::default()) } else { Err(EAGAIN) };
        }
        if flags & (libc::MSG_ERRQUEUE | libc::MSG_OOB) != 0 {
            return Err(EAGAIN);
        }

        // tokio takes a short read for an empty buffer, so any bytes that are left need a new event.
        if flags & libc::MSG_PEEK == 0 {
            self.sockets[&key].watch.rearm(libc::EPOLLIN);
        }
        let result = match self.sockets[&key].state {
            State::Unconnected | State::Listening(_) => Err(ENOTCONN),
            State::Connected(_) => self.receive_tcp(key, max_bytes, flags),
            State::Udp(_) => self.receive_udp(key, flags),
            State::Netlink(_) => self.receive_netlink(key, flags),
        };
        if flags & libc::MSG_PEEK != 0 || result.as_ref().map_or(0, |received| received.data.len()) == 0 {
            self.count_empty_call(key);
        }
        result.map_err(|error| self.check_wait(key, error, "recv", flags))
    }

    /// Returns the number of bytes that the next read could get, as FIONREAD does.
    pub(crate) fn count_readable_bytes(&mut self, fd: RawFd) -> Errno<usize> {
        let key = self.find_socket(fd)?;
        match &self.sockets[&key].state {
            State::Unconnected => Ok(0),
            State::Listening(_) => Err(libc::EINVAL),
            State::Connected(_) => Ok(self.watch_tcp(key).readable_bytes),
            State::Udp(inbox) => Ok(inbox.datagrams.front().map_or(0, |first| first.data.len())),
            State::Netlink(_) => Err(libc::ENOTTY),
        }
    }

    fn is_blocking(&self, key: SocketKey, flags: i32) -> bool {
        self.sockets[&key].is_blocking && flags & libc::MSG_DONTWAIT == 0
    }

    /// Returns the error of a call, and refuses the call if Linux would wait instead.
    fn check_wait(&mut self, key: SocketKey, error: i32, call: &'static str, flags: i32) -> i32 {
        let would_wait = error == EAGAIN && self.is_blocking(key, flags);
        if would_wait { self.refuse(Refusal::Blocking(call)) } else { error }
    }

    /// Returns and clears the pending error of a socket, as SO_ERROR does.
    fn take_error(&mut self, key: SocketKey) -> Option<i32> {
        if self.has_ended() {
            return None;
        }

        let error = match &mut self.socket_mut(key).state {
            State::Unconnected | State::Listening(_) | State::Netlink(_) => None,
            State::Connected(_) => self.take_tcp_error(key),
            State::Udp(inbox) => inbox.error.take(),
        }?;
        self.sockets[&key].watch.rearm(libc::EPOLLERR);
        Some(error)
    }
}
