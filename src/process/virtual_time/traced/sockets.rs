//! The UDP and TCP sockets of one node. Their packets are messages of the simulated network.
//!
//! Each socket of the program is really one end of a Unix socket pair, and the simulator holds the other end. So `epoll`, `close`, `dup`,
//! `fork` and stream I/O need no emulation; only calls that contain an address do (`calls`). Datagrams and new connections wait in queues
//! here. For each of them, one marker byte is written to the pair, which makes the socket readable.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::net::UnixStream;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::process::external_node::Body;
use crate::process::virtual_time::Incarnation;
use crate::process::virtual_time::gap::Gap;
use crate::process::virtual_time::storm::{MAX_BYTES_IN_FLIGHT, MESSAGE_OVERHEAD_BYTES, message_bytes};

mod activity;
mod caller;
mod calls;
mod connections;
mod content;
mod datagrams;
mod names;
mod packet;
mod tcp;

pub(super) use caller::{Caller, duplicate_file};
pub(super) use calls::{SOCKET_CALLS, SocketOutcome};
pub(super) use names::node_address;

use activity::SocketActivity;
use connections::Connections;
use packet::{Packet, PacketType};
use tcp::Connection;

/// Linux's default range of ephemeral ports.
const EPHEMERAL_PORTS: std::ops::Range<u32> = 32_768..61_000;

/// Distance between a node's first ephemeral ports before and after a restart. It keeps peers from mistaking new connections for old ones.
const PORTS_PER_INCARNATION: u32 = 2_003;

/// Maximum number of datagrams or connections that wait at one socket. Further ones are dropped.
const MAX_QUEUED_PACKETS: usize = 4_096;

/// Maximum number of bytes in the datagrams that wait at all sockets of a node. Further ones are dropped.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// Maximum length of a datagram, and of a segment of a connection, in bytes.
const MAX_PAYLOAD_BYTES: usize = 65_507;

const UNBOUND: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// The index of a socket in [`SocketTable::sockets`].
type SocketId = usize;

/// The local and the remote address of a connection.
type Endpoints = (SocketAddrV4, SocketAddrV4);

/// The sockets of all processes of a node.
#[derive(Debug)]
pub(super) struct SocketTable {
    node: NodeId,
    /// All sockets ever created. None is removed, because the program may keep a socket open after its connection has ended.
    sockets: Vec<Socket>,
    /// Sockets by the name of their file, such as `socket:[7]`.
    ids_by_name: IndexMap<String, SocketId>,
    /// The simulator's end of each open socket pair. Excludes TCP connections: each `Connection` owns its end.
    simulator_ends: BTreeMap<SocketId, UnixStream>,
    connections: Connections,
    activity: SocketActivity,
    /// The keys of `simulator_ends` that may have datagrams to send, or may be closed.
    active_ends: BTreeSet<SocketId>,
    /// Number of bytes in the queues of all sockets.
    queued_bytes: usize,
    /// Counter from which ephemeral ports are taken.
    next_port: u32,
    /// Packets that `route` has yet to handle, both outgoing and incoming.
    routing_queue: VecDeque<Packet>,
    /// Number of bytes that the program has added to `routing_queue` as datagrams.
    unrouted_bytes: usize,
    /// Messages to other nodes.
    outgoing: Vec<(NodeId, Body)>,
    outgoing_bytes: usize,
    /// Whether the packets of one step have exceeded [`MAX_BYTES_IN_FLIGHT`]. Further ones are discarded, and the node must be stopped.
    pub(super) is_flooded: bool,
    /// What the program has used without effect. The tracer takes them.
    pub(super) gaps: Vec<Gap>,
}

#[derive(Debug)]
struct Socket {
    state: SocketState,
    local: SocketAddrV4,
    remote: Option<SocketAddrV4>,
    /// For a UDP socket, the received datagrams. For a listener, one packet for each connection that awaits accept(2).
    queue: VecDeque<Packet>,
    /// The pending errno (SO_ERROR), which the next call reports.
    error: Option<i32>,
    /// Values set with setsockopt(2), by `(level, name)`.
    options: IndexMap<(i32, i32), Vec<u8>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SocketState {
    Udp,
    /// A TCP socket that neither listens nor has a connection.
    Unconnected,
    Listening,
    Connecting,
    /// The connection is established, but connect(2) has not yet reported that to the program.
    JustConnected,
    Connected,
}

impl SocketTable {
    pub(super) fn new(incarnation: Incarnation) -> SocketTable {
        SocketTable {
            node: incarnation.node,
            sockets: Vec::new(),
            ids_by_name: IndexMap::default(),
            simulator_ends: BTreeMap::new(),
            connections: Connections::default(),
            activity: SocketActivity::default(),
            active_ends: BTreeSet::new(),
            queued_bytes: 0,
            next_port: incarnation.restart_count.wrapping_mul(PORTS_PER_INCARNATION),
            routing_queue: VecDeque::new(),
            unrouted_bytes: 0,
            outgoing: Vec::new(),
            outgoing_bytes: 0,
            is_flooded: false,
            gaps: Vec::new(),
        }
    }

    /// Queues a packet from the network. The program sees the packet after the next [`exchange`](SocketTable::exchange).
    pub(super) fn receive(&mut self, body: &str) {
        self.routing_queue.extend(Packet::parse(body));
    }

    /// Moves data between the program's sockets and the network, and retransmits what is due. Returns whether the program may see a change.
    pub(super) fn exchange(&mut self, now: u64) -> bool {
        let mut has_changed = self.drain_simulator_ends();
        self.unrouted_bytes = 0;
        loop {
            while let Some(packet) = self.routing_queue.pop_front() {
                has_changed |= self.route(packet, now);
            }
            has_changed |= self.connections.exchange(now, &mut self.sockets, &mut self.routing_queue);
            if self.routing_queue.is_empty() {
                return has_changed;
            }
        }
    }

    /// Returns the time of the next retransmission.
    pub(super) fn first_deadline(&self) -> Option<u64> {
        self.connections.first_deadline()
    }

    /// Restarts all retransmission timers, after virtual time has been reset to 0.
    pub(super) fn reset_time(&mut self) {
        self.connections.reset_time();
    }

    pub(super) fn has_outgoing(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Removes and returns the messages to other nodes.
    pub(super) fn take_outgoing(&mut self) -> Vec<(NodeId, Body)> {
        self.outgoing_bytes = 0;
        std::mem::take(&mut self.outgoing)
    }

    /// Queues a datagram of the program for routing.
    fn send_datagram(&mut self, packet: Packet) {
        self.unrouted_bytes += packet.data.len() + MESSAGE_OVERHEAD_BYTES;
        self.is_flooded |= self.unrouted_bytes + self.outgoing_bytes > MAX_BYTES_IN_FLIGHT;
        if !self.is_flooded {
            self.routing_queue.push_back(packet);
        }
    }

    /// Sends the datagrams that the program has written with write(2), and releases closed sockets. Returns whether any packet was sent.
    fn drain_simulator_ends(&mut self) -> bool {
        let count_before = self.routing_queue.len();
        for id in self.activity.take() {
            if self.simulator_ends.contains_key(&id) {
                self.active_ends.insert(id);
            } else if let Some(remote) = self.sockets[id].remote {
                self.connections.activate((self.sockets[id].local, remote));
            }
        }
        for id in std::mem::take(&mut self.active_ends) {
            let Some(mut simulator_end) = self.simulator_ends.remove(&id) else { continue };
            let events = poll_now(&simulator_end);
            if let Some(remote) = self.sockets[id].remote.filter(|_| events.contains(PollFlags::IN)) {
                let mut buffer = vec![0; MAX_PAYLOAD_BYTES];
                // Clear the ECONNRESET left by a close with unread datagrams; it would fail the first read.
                _ = simulator_end.take_error();
                while let Ok(length @ 1..) = simulator_end.read(&mut buffer) {
                    self.send_datagram(Packet::datagram(
                        self.sockets[id].local,
                        remote,
                        buffer[..length].to_vec(),
                    ));
                }
            }
            if !events.contains(PollFlags::HUP) {
                self.simulator_ends.insert(id, simulator_end);
                continue;
            }
            // Reset the connections that a closed listener has not accepted.
            for packet in std::mem::take(&mut self.sockets[id].queue) {
                self.queued_bytes -= packet.data.len();
                if packet.kind != PacketType::Udp {
                    self.connections.remove((packet.to, packet.from));
                    self.routing_queue.push_back(packet.reply(PacketType::Reset));
                }
            }
        }
        self.routing_queue.len() > count_before
    }

    /// Passes a packet to a socket of this node, to the name server, or to the network. Returns whether it was for this node.
    fn route(&mut self, packet: Packet, now: u64) -> bool {
        if packet.kind == PacketType::Udp && packet.to.port() == names::DNS_PORT {
            let answer = names::answer_query(&packet.data);
            self.routing_queue.extend(answer.map(|answer| Packet::datagram(packet.to, packet.from, answer)));
            return false;
        }
        if !self.is_local(*packet.to.ip()) {
            if let Some(node) = names::address_to_node(*packet.to.ip()).filter(|_| !self.is_flooded) {
                let body = packet.to_body();
                self.outgoing_bytes += message_bytes(&body);
                self.is_flooded = self.outgoing_bytes > MAX_BYTES_IN_FLIGHT;
                self.outgoing.push((node, body));
            }
            return false;
        }
        let endpoints = (packet.to, packet.from);
        let state = if packet.kind == PacketType::Udp { SocketState::Udp } else { SocketState::Listening };
        let receiver = self.simulator_ends.keys().copied().find(|id| {
            let socket = &self.sockets[*id];
            socket.state == state
                && addresses_overlap(socket.local, packet.to)
                && socket.remote.is_none_or(|remote| remote == packet.from)
                && socket.queue.len() < MAX_QUEUED_PACKETS
                && (state != SocketState::Udp || self.queued_bytes + packet.data.len() <= MAX_QUEUED_BYTES)
        });
        match (packet.kind, self.connections.activate(endpoints), receiver) {
            (PacketType::Udp, _, Some(id)) => self.enqueue(id, packet),
            (PacketType::Udp, _, None) | (PacketType::Ack | PacketType::Reset, None, _) => {}
            (_, Some(connection), _) => {
                let was_established = connection.is_established;
                let accept_queue_entry = Packet { data: Vec::new(), ..packet };
                connection.receive(packet, now, &mut self.routing_queue);
                // An incoming connection has no socket yet. When its handshake completes, it waits at the listener for accept(2).
                if connection.socket.is_none() && connection.is_established && !was_established {
                    match receiver {
                        Some(id) => self.enqueue(id, accept_queue_entry),
                        None => connection.reset(&mut self.routing_queue),
                    }
                }
            }
            (PacketType::Open, None, Some(_)) => {
                let connection = Connection::new(endpoints, PacketType::Accept, now, &mut self.routing_queue);
                self.connections.insert(endpoints, connection);
            }
            // The local program has closed the connection first, and has nothing left to send.
            (PacketType::Close, None, _) => self.routing_queue.push_back(packet.reply(PacketType::Ack)),
            (PacketType::Open | PacketType::Accept | PacketType::Data, None, _) => {
                self.routing_queue.push_back(packet.reply(PacketType::Reset))
            }
        }
        true
    }

    /// Queues a packet at a socket, and makes the socket readable.
    fn enqueue(&mut self, id: SocketId, packet: Packet) {
        self.queued_bytes += packet.data.len();
        self.sockets[id].queue.push_back(packet);
        // One marker byte makes the socket readable. If the write fails on a full buffer, the socket is readable anyway.
        _ = (&self.simulator_ends[&id]).write(&[0]);
    }

    fn is_local(&self, ip: Ipv4Addr) -> bool {
        ip.is_loopback() || ip == node_address(self.node)
    }
}

impl Socket {
    /// Updates the socket's error and state from the state of its TCP connection.
    fn update(&mut self, connection: &Connection) {
        self.error = connection.error;
        if self.state == SocketState::Connecting && connection.is_established {
            self.state = SocketState::JustConnected;
        } else if self.state == SocketState::Connecting && connection.has_ended {
            (self.state, self.remote) = (SocketState::Unconnected, None);
        }
    }

    fn option(&self, level: i32, name: i32) -> Option<&[u8]> {
        self.options.get(&(level, name)).map(Vec::as_slice)
    }
}

/// Returns whether two addresses have the same port and IP address, treating 0.0.0.0 as a wildcard.
fn addresses_overlap(a: SocketAddrV4, b: SocketAddrV4) -> bool {
    a.port() == b.port() && (a.ip() == b.ip() || a.ip().is_unspecified() || b.ip().is_unspecified())
}

/// Polls a socket without blocking, and returns its events (`IN`, `OUT`, `HUP`).
fn poll_now(simulator_end: &UnixStream) -> PollFlags {
    let mut files = [PollFd::new(simulator_end, PollFlags::IN | PollFlags::OUT)];
    _ = poll(&mut files, Some(&Timespec::default()));
    files[0].revents()
}
