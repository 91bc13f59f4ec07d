//! The sockets, listeners and connections of one node, and the way of packets between them and the network.
//! All times are those of the node's monotonic clock.
//!
//! What each packet passes is `#[inline]`, here and in the TCP. So it gets the optimisation of
//! `rumormill-hosts`, which is higher than that of this package in the builds of tests.

use core::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::task::{Poll, Waker};

use super::holds::{HeldSegment, Holds};
use super::pipe::Pipe;
use super::segment::Segment;
use super::socket::readiness::Readiness;
use super::socket::{Disturbance, Socket, SocketCall, wait};
use crate::base::id::NodeId;
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::node::file_support::count_calls;
use crate::node::machine_settings::ResetMoment;
use crate::node::tcp::{
    Arrival, Connection, ConnectionFaults, Connections, Endpoints, Failure, Flow, Packet, PacketType, Peer,
    Reuse, Settings, SocketId, Timeouts, Transition,
};

/// The ports from which connections are opened, as on Linux.
const EPHEMERAL_PORTS: Range<u16> = 32_768..61_000;

/// Minimum distance between the initial sequence numbers of two connections.
const SEQS_PER_CONNECTION: u64 = 1_000;

/// Time after which Linux gives up a handshake (`tcp_syn_retries`).
const CONNECT_TIMEOUT: Span = Span::from_secs(127);

/// The lower bound of a limit on silence, and of a timer. On a clock that drifts, less may be no time at all.
const MIN_SILENCE: Span = Span::from_millis(1);
const MIN_DELAY: Span = Span::from_nanos(1_000);

/// Maximum number of datagrams that wait for a process which does not run. Further ones are dropped.
const MAX_WAITING_DATAGRAMS: usize = 1_024;

const OPEN: &str = "a socket exists until it is closed";

#[derive(Debug)]
pub struct Stack {
    me: NodeId,
    silence: Option<Span>,
    connections: Connections<Pipe>,
    pub faults: ConnectionFaults,
    /// The segments that those faults have lost before they left. `None` unless a report will show them.
    pub lost: Option<Vec<(NodeId, Segment)>>,
    /// `Some` during a simulated handler.
    pub disturbance: Option<Disturbance>,
    sockets: BTreeMap<SocketId, Socket>,
    last_socket: SocketId,
    /// The sockets that the next exchange connects, each with the port of its peer.
    unopened: Vec<(SocketId, u16)>,
    listeners: BTreeMap<u16, Backlog>,
    /// What initial sequence numbers add to the time, so that they also rise across restarts.
    epoch: Time,
    last_initial_seq: u64,
    outbox: VecDeque<Packet>,
    holds: Holds,
    /// The datagrams that have arrived since the process has last taken one. `None` if no process takes any.
    waiting_datagram_count: Option<usize>,
    /// The answers to datagrams that have found no process.
    unreachables: Vec<(NodeId, Segment)>,
    /// Empty between exchanges. It is kept so that they do not allocate.
    transitions: Vec<Transition<Pipe>>,
    /// The tasks that can go on.
    pub woken: Vec<Waker>,
    /// When the timer fires, if it is set.
    timer_deadline: Option<u64>,
}

/// The streams that a listener has not accepted yet.
#[derive(Debug, Default)]
struct Backlog {
    sockets: VecDeque<SocketId>,
    /// The number of sockets from which on no handshake begins, if there is one.
    capacity: Option<usize>,
    waker: Option<Waker>,
}

impl Backlog {
    fn is_full(&self) -> bool {
        self.capacity.is_some_and(|capacity| self.sockets.len() >= capacity)
    }
}

/// What the owner of a stack has to do.
#[derive(Debug)]
pub struct Output {
    pub segments: Vec<(NodeId, Segment)>,
    /// The delay to which it must set the timer. `None` leaves the timer as it is.
    pub delay: Option<Span>,
}

#[inline]
fn to_address(node: NodeId, port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::from_bits(node.0), port))
}

#[inline]
fn to_node(address: IpAddr) -> NodeId {
    let IpAddr::V4(address) = address else { unreachable!("nodes have addresses of IPv4") };
    NodeId(address.to_bits())
}

fn find_pipe(connections: &mut Connections<Pipe>, endpoints: Endpoints) -> Option<&mut Pipe> {
    connections.activate(endpoints)?.simulator_end.as_mut()
}

impl Stack {
    /// Creates a stack that gives up a peer after a `silence`, or else has the timeouts of Linux.
    /// If the monotonic clock begins anew at each start, `epoch` must be the time on the wall clock.
    pub fn new(me: NodeId, silence: Option<Span>, epoch: Time) -> Stack {
        Stack {
            me,
            silence,
            connections: Connections::default(),
            faults: ConnectionFaults::new(|address| Some(Peer::Node(to_node(address)))),
            lost: None,
            disturbance: None,
            sockets: BTreeMap::new(),
            last_socket: 0,
            unopened: Vec::new(),
            listeners: BTreeMap::new(),
            epoch,
            last_initial_seq: 0,
            outbox: VecDeque::new(),
            holds: Holds::default(),
            waiting_datagram_count: None,
            unreachables: Vec::new(),
            transitions: Vec::new(),
            woken: Vec::new(),
            timer_deadline: None,
        }
    }

    pub fn has_sockets(&self) -> bool {
        !self.sockets.is_empty()
    }

    pub fn listen(&mut self, port: u16) -> io::Result<()> {
        if self.listeners.contains_key(&port) {
            return Err(io::Error::new(ErrorKind::AddrInUse, format!("port {port} already has a listener")));
        }
        self.listeners.insert(port, Backlog::default());
        Ok(())
    }

    /// Lets a port ignore new handshakes while so many streams wait, as Linux does. Their peers try again.
    pub fn limit_backlog(&mut self, port: u16, capacity: usize) {
        if let Some(backlog) = self.listeners.get_mut(&port) {
            backlog.capacity = Some(capacity);
        }
    }

    /// Notes that a process is running which takes datagrams. Without one, they are refused.
    pub fn expect_datagrams(&mut self) {
        self.waiting_datagram_count = Some(0);
    }

    /// Lets the peer of each connection that fails here learn of that, even if no reset reaches it.
    pub fn repeat_resets(&mut self) {
        self.connections.aborts.get_or_insert_default();
    }

    /// Frees a port, and resets the streams that were not accepted.
    pub fn stop_listening(&mut self, port: u16) {
        for id in self.listeners.remove(&port).unwrap_or_default().sockets {
            if let Some(connection) = self.call(id).connection {
                connection.settings.resets_on_close = true;
            }
            self.close(id);
        }
    }

    pub fn poll_accept(&mut self, port: u16, waker: &Waker) -> Poll<(SocketId, NodeId)> {
        // A kill has removed the listener.
        let Some(backlog) = self.listeners.get_mut(&port) else { return Poll::Pending };
        match backlog.sockets.pop_front() {
            Some(id) => Poll::Ready((id, self.sockets[&id].peer)),
            None => wait(&mut backlog.waker, waker),
        }
    }

    /// Begins a handshake from a given port. Returns `None` if a connection with these ports is open.
    /// One in TIME-WAIT is replaced, as Linux does for a bound socket.
    pub fn connect_from(&mut self, port: u16, peer: NodeId, peer_port: u16, now: Time) -> Option<SocketId> {
        let endpoints = (to_address(self.me, port), to_address(peer, peer_port));
        if endpoints.0 == endpoints.1 || self.connections.get(endpoints).is_some() {
            return None;
        }

        let id = self.add_socket(peer);
        let initial_seq = self.take_initial_seq(now);
        self.open(endpoints, initial_seq, None, now);
        self.attach(id, endpoints);
        self.holds.add(endpoints, PacketType::Open);
        Some(id)
    }

    pub fn connect(&mut self, peer: NodeId, port: u16) -> SocketId {
        let id = self.add_socket(peer);
        self.unopened.push((id, port));
        id
    }

    #[inline]
    pub fn call(&mut self, id: SocketId) -> SocketCall<'_> {
        let socket = self.sockets.get_mut(&id).expect(OPEN);
        let connection = socket.slot.map(|slot| self.connections.activate_slot(slot));
        SocketCall { socket, connection, disturbance: self.disturbance.as_mut(), holds: &mut self.holds }
    }

    /// Returns the state of a socket, and wakes `waker` when that may have changed.
    /// Unlike a call, this gives the next exchange nothing to do.
    #[inline]
    pub fn watch(&mut self, id: SocketId, waker: &Waker) -> Readiness {
        let socket = self.sockets.get_mut(&id).expect(OPEN);
        socket.watch(socket.slot.map(|slot| self.connections.get_slot(slot)), waker)
    }

    /// Removes a socket. Its connection still delivers what was written, unless bytes are unread.
    pub fn close(&mut self, id: SocketId) {
        self.call(id).close();
        self.sockets.remove(&id);
    }

    /// Closes all sockets as a kill does, and moves their connections to a stack of their own.
    /// So the destructors of the node, which a real kill would not run, cannot write to them.
    #[must_use]
    pub fn take_orphans(&mut self) -> Stack {
        while let Some((&port, _)) = self.listeners.first_key_value() {
            self.stop_listening(port);
        }
        for id in self.sockets.keys().copied().collect::<Vec<_>>() {
            let mut call = self.call(id);
            call.pipe().hold_end(count_calls());
            call.pipe().is_dropped = true;
            call.socket.slot = None;
        }

        let mut orphans = Stack::new(self.me, self.silence, self.epoch);
        orphans.adopt(self);
        orphans
    }

    /// Continues the connections of the node's previous process.
    pub fn adopt(&mut self, previous: &mut Stack) {
        if let Some(aborts) = previous.connections.aborts.take() {
            self.connections.aborts = Some(aborts);
        }
        self.connections.adopt(std::mem::take(&mut previous.connections));
        self.lost = self.lost.take().or(previous.lost.take());
        self.faults.dropped.append(&mut previous.faults.dropped);
        self.holds.pipes.append(&mut previous.holds.pipes);
    }

    /// Lets the next flush send the bytes that were written before the handler made more than so many calls
    /// on files. Returns whether there are any.
    pub fn release_writes(&mut self, performed_count: usize) -> bool {
        let mut has_released = false;
        self.holds.pipes.retain(|endpoints| {
            let Some(pipe) = find_pipe(&mut self.connections, *endpoints) else { return false };
            has_released |= pipe.release(performed_count);
            pipe.is_held()
        });
        has_released
    }

    /// Forgets the bytes that wait for calls on files. A process that is killed now has not written them yet.
    pub fn discard_held_writes(&mut self) {
        for endpoints in std::mem::take(&mut self.holds.pipes) {
            if let Some(pipe) = find_pipe(&mut self.connections, endpoints) {
                pipe.discard_held();
            }
        }
    }

    /// Handles a segment, unless it has been handled before. A datagram finds no socket here.
    #[inline]
    pub fn receive(&mut self, from: NodeId, segment: Segment, now: Time) {
        if let Some(datagram) = segment.as_datagram() {
            self.unreachables.extend(datagram.to_unreachable().map(|report| (from, Segment::new(report))));
            return;
        }

        let Segment { mut packet, is_handled, .. } = segment;
        packet.from = to_address(from, packet.from.port());
        packet.to = to_address(self.me, packet.to.port());
        let endpoints = (packet.to, packet.from);
        if is_handled || self.faults.drops(&packet, endpoints) {
            return;
        }

        let is_reset = packet.kind == PacketType::Reset;
        self.connections.expire_time_waits(now.as_nanos());
        match self.connections.receive(packet, now.as_nanos(), &mut self.faults, &mut self.outbox) {
            Arrival::Handled => {}
            Arrival::Stray(packet) => self.answer_stray(&packet, now),
            Arrival::Connected => self.break_at_open(endpoints),
            Arrival::Accepted { .. } => {
                self.add_to_backlog(endpoints);
                self.break_at_open(endpoints);
            }
        }
        self.exchange(now);

        if is_reset && let Some(aborts) = &mut self.connections.aborts {
            aborts.remove(endpoints);
        }
    }

    /// Returns whether a segment that has arrived has data for a connection from which no task can read.
    pub(super) fn discards(&self, from: NodeId, segment: &Segment) -> bool {
        let Segment { packet, is_handled, is_discarded } = segment;
        if *is_handled || packet.kind != PacketType::Data {
            return *is_discarded;
        }

        let endpoints = (to_address(self.me, packet.to.port()), to_address(from, packet.from.port()));
        let has_reader = self.connections.get(endpoints).is_some_and(|it| it.has_reader_for(packet));
        !has_reader || self.faults.dropped.contains(&endpoints)
    }

    /// Answers a packet that belongs to no connection.
    fn answer_stray(&mut self, packet: &Packet, now: Time) {
        match (packet.kind, self.listeners.get(&packet.to.port())) {
            (PacketType::Open, Some(backlog)) if backlog.is_full() => {}
            (PacketType::Open, Some(_)) => {
                let initial_seq = self.take_initial_seq(now);
                self.open((packet.to, packet.from), initial_seq, Some(packet), now);
            }
            _ => self.outbox.push_back(packet.to_reset()),
        }
    }

    /// Handles a segment that also waits for its paused node, which then only wakes its tasks.
    /// A datagram is left to the process, if there is one.
    pub fn receive_early(&mut self, from: NodeId, segment: &mut Segment, now: Time) {
        if segment.as_datagram().is_some()
            && let Some(count) = &mut self.waiting_datagram_count
        {
            *count += 1;
            segment.is_handled = *count > MAX_WAITING_DATAGRAMS;
            return;
        }

        segment.is_discarded = self.discards(from, segment);
        self.receive(from, segment.clone(), now);
        segment.is_handled = true;
    }

    #[inline]
    pub fn handle_timer(&mut self, now: Time) {
        self.timer_deadline = None;
        self.exchange(now);
    }

    /// Sends what the tasks have written, and what else is due, apart from the
    /// [held segments](Stack::take_held_segments).
    #[inline]
    pub fn flush(&mut self, now: Time) -> Output {
        for (id, port) in std::mem::take(&mut self.unopened) {
            self.open_socket(id, port, now);
        }
        self.exchange(now);
        self.drop_needless_ack();

        let mut segments = Vec::with_capacity(self.outbox.len());
        while let Some(packet) = self.outbox.pop_front() {
            if self.faults.loses(&packet, &mut self.connections, &mut self.outbox) {
                if let Some(lost) = &mut self.lost {
                    lost.push((to_node(packet.to.ip()), Segment::new(packet)));
                }
                self.exchange(now);
            } else {
                segments.extend(self.holds.filter(to_node(packet.to.ip()), Segment::new(packet)));
            }
        }
        segments.append(&mut self.unreachables);

        // A timer is overdue if the clock has become faster since it was set.
        self.timer_deadline.take_if(|deadline| *deadline < now.as_nanos());

        // Most packets postpone the deadline. A timer that fires early costs less than a new one for each.
        let first = self.connections.first_deadline();
        let earlier = first.filter(|first| self.timer_deadline.is_none_or(|set| *first < set));
        self.timer_deadline = earlier.or(self.timer_deadline);
        Output { segments, delay: earlier.map(|at| Time::from_nanos(at).since(now).max(MIN_DELAY)) }
    }

    /// Returns the segments that wait for calls on files, in the order of those calls.
    /// A node with files must call this once in each handler, after [`flush`](Stack::flush).
    #[inline]
    pub fn take_held_segments(&mut self) -> Vec<HeldSegment> {
        self.holds.end_handler()
    }

    /// Drops the acknowledgement of the segment that has just arrived, if a task's reply carries it.
    #[inline]
    fn drop_needless_ack(&mut self) {
        let Some(ack) = self.outbox.front().filter(|first| first.kind == PacketType::Ack) else { return };
        let is_repeated = self
            .outbox
            .iter()
            .skip(1)
            .any(|later| later.from == ack.from && later.to == ack.to && later.kind != PacketType::Reset);
        if is_repeated {
            self.outbox.pop_front();
        }
    }

    /// Moves data between the connections and their sockets, and finds the tasks that can go on.
    #[inline]
    fn exchange(&mut self, now: Time) {
        self.faults.break_at_once(&mut self.connections, &mut self.outbox);

        self.connections.exchange(now.as_nanos(), &mut self.outbox, &mut self.transitions);
        if self.transitions.is_empty() {
            return;
        }

        for transition in self.transitions.drain(..) {
            match transition {
                Transition::Established(id) => {
                    if let Some(socket) = self.sockets.get_mut(&id)
                        && let Some(slot) = socket.slot
                    {
                        socket.follow(self.connections.get_slot(slot), &mut self.woken);
                    }
                }
                Transition::Ended(id, mut connection) => {
                    if let Some(socket) = self.sockets.get_mut(&id) {
                        socket.end_with(&mut connection, &mut self.woken);
                    }
                }
                Transition::Cut(_) => {}
            }
        }
    }

    fn add_socket(&mut self, peer: NodeId) -> SocketId {
        self.last_socket += 1;
        self.sockets.insert(self.last_socket, Socket::new(peer));
        self.last_socket
    }

    /// Begins the handshake of a socket from a random free port, unless the socket was closed meanwhile.
    fn open_socket(&mut self, id: SocketId, peer_port: u16, now: Time) {
        let initial_seq = self.take_initial_seq(now);
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let remote = to_address(socket.peer, peer_port);

        self.connections.expire_time_waits(now.as_nanos());
        let Range { start, end } = EPHEMERAL_PORTS;
        let first = start + Key::new(initial_seq, "port").stream().below(u64::from(end - start)) as u16;
        let ports = (first..end).chain(start..first).filter(|port| !self.listeners.contains_key(port));
        let mut candidates = ports.map(|port| (to_address(self.me, port), remote));
        match candidates.find(|ends| ends.0 != remote && !self.connections.remembers(*ends)) {
            Some(endpoints) => {
                self.open(endpoints, initial_seq, None, now);
                self.attach(id, endpoints);
            }
            None => socket.end(ErrorKind::AddrNotAvailable, &mut self.woken),
        }
    }

    /// Returns a number that follows the clock, so that it exceeds those of earlier connections (RFC 9293,
    /// 3.4.1).
    fn take_initial_seq(&mut self, now: Time) -> u64 {
        let clock = self.epoch.as_nanos() + now.as_nanos();
        self.last_initial_seq = clock.max(self.last_initial_seq + SEQS_PER_CONNECTION);
        self.last_initial_seq
    }

    fn open(&mut self, endpoints: Endpoints, initial_seq: u64, peer_open: Option<&Packet>, now: Time) {
        let timeouts = Timeouts {
            connect: if self.silence.is_some() { u64::MAX } else { CONNECT_TIMEOUT.as_nanos() },
            unacknowledged: None,
            keepalive: None,
            silence: self.silence.map(|limit| limit.max(MIN_SILENCE).as_nanos()),
        };
        let settings = Settings { timeouts, resets_on_close: false, reuse: Reuse::Always };
        let flow = Some(Flow::new(now.as_nanos()));
        let connection = Connection::new(endpoints, settings, flow, initial_seq, peer_open, &mut self.outbox);
        self.connections.insert(connection);
    }

    fn attach(&mut self, id: SocketId, endpoints: Endpoints) {
        self.call(id).socket.slot = self.connections.find_slot(endpoints);
        self.call(id).socket.peer_port = Some(endpoints.1.port());
        let connection = self.call(id).connection.expect("the connection is new");
        connection.socket = Some(id);
        connection.simulator_end = Some(Pipe::default());
    }

    /// Lets a new connection wait for its listener, or resets it if that is gone.
    fn add_to_backlog(&mut self, endpoints: Endpoints) {
        let (local, remote) = endpoints;
        let id = self.add_socket(to_node(remote.ip()));
        if let Some(backlog) = self.listeners.get_mut(&local.port()) {
            backlog.sockets.push_back(id);
            self.woken.extend(backlog.waker.take());
            self.attach(id, endpoints);
        } else if let Some(connection) = self.connections.activate(endpoints) {
            connection.reset(Failure::Reset, &mut self.outbox);
            self.sockets.remove(&id);
        }
    }

    fn break_at_open(&mut self, endpoints: Endpoints) {
        self.faults.break_at(ResetMoment::Open, endpoints, &mut self.connections, &mut self.outbox);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Delivers the segments that a node sends to itself, and returns whether there are any.
    fn deliver_all(stack: &mut Stack, now: Time) -> bool {
        let segments = stack.flush(now).segments;
        if segments.is_empty() {
            return false;
        }

        for (node, segment) in segments {
            stack.receive(node, segment, now);
        }
        deliver_all(stack, now);
        true
    }

    #[test]
    fn the_last_port_is_free_again_after_a_minute_without_packets() {
        let mut stack = Stack::new(NodeId(0), None, Time::ZERO);
        for port in EPHEMERAL_PORTS.skip(1).chain([80]) {
            stack.listen(port).unwrap();
        }

        for (seconds, is_free) in [(0, true), (59, false), (60, true)] {
            let now = Time::ZERO + Span::from_secs(seconds);
            let socket = stack.connect(NodeId(0), 80);
            assert_eq!(deliver_all(&mut stack, now), is_free, "after {seconds} s");
            stack.close(socket);
            deliver_all(&mut stack, now);
        }
    }
}
