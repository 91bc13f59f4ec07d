//! The UDP and TCP sockets of one node. Their packets are messages of the simulated network.
//!
//! Each socket of the program is really one end of a Unix socket pair, and the simulator holds the other end.
//! So `epoll`, `close`, `dup`, `fork` and stream I/O need no emulation; only calls that concern addresses,
//! options or errors do (`calls`). Datagrams and new connections wait in queues here. For each of them, one
//! marker byte is written to the pair, which makes the socket readable.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use nix::libc;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::id::NodeId;
use rumormill_node::node::machine_settings::ResetMoment;
use rumormill_node::node::tcp::{
    self, Arrival, ConnectionFaults, Connections, Endpoints, Failure, Packet, PacketType, Peer,
    SocketEnd as _, SocketId, Transition, Written,
};
use rumormill_node::node::wire::JsonBody as Body;

use crate::{
    FIRST_CLIENT_HOST, Gap, Incarnation, MAX_BYTES_IN_FLIGHT, MESSAGE_OVERHEAD_BYTES, MachineOptions, Subnet,
    message_bytes,
};

mod activity;
mod addresses;
mod caller;
mod calls;
mod content;
mod datagrams;
mod groups;
mod interfaces;
mod listing;
mod names;
mod netlink;
mod option_names;
mod options;
mod orphans;
mod packet;
mod packet_info;
mod peers;
mod ports;
mod socket;
mod streams;

use activity::{SimulatorEnd, SocketActivity};
pub(crate) use caller::SocketCaller;
pub(crate) use calls::SocketOutcome;
use groups::{Membership, is_group_address};
pub use names::LookupFault;
pub use orphans::OrphanedSockets;
use socket::{Socket, SocketState};
pub use tcp::{ConnectionFault, DataCut};

/// Distance between a node's first ephemeral ports before and after a restart.
const PORTS_PER_INCARNATION: u32 = 2_003;

/// Distance between the initial sequence numbers of two connections.
/// It keeps their packets apart if they have the same endpoints.
const SEQS_PER_CONNECTION: u64 = 1_000_000;
const SEQS_PER_INCARNATION: u64 = 1_000_000 * SEQS_PER_CONNECTION;

/// Maximum number of datagrams or connections that wait at one socket. Further ones are dropped.
const MAX_QUEUED_PACKETS: usize = 4_096;

/// Maximum number of bytes in the datagrams that wait at all sockets of a node. Further ones are dropped.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// Maximum length of a datagram, and of a segment of a connection, in bytes.
const MAX_PAYLOAD_BYTES: usize = 65_507;

const UNBOUND: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

type Connection = tcp::Connection<SimulatorEnd>;

fn find_peer(address: IpAddr) -> Option<Peer> {
    let host = names::address_to_node(address)?;
    Some(if host.0 >= FIRST_CLIENT_HOST { Peer::Client } else { Peer::Node(host) })
}

/// The sockets of all processes of a node.
#[derive(Debug)]
pub(crate) struct SocketTable {
    node: NodeId,
    address: Ipv4Addr,
    machine: Arc<MachineOptions>,
    pub(crate) subnet: Subnet,
    /// All sockets ever created, by their id.
    /// None is removed, because the program may keep a socket open after its connection has ended.
    sockets: Vec<Socket>,
    /// Sockets by the name of their file, such as `socket:[7]`.
    ids_by_name: IndexMap<String, SocketId>,
    /// The bound sockets that are open and have no TCP connection, each after its port.
    ports: BTreeSet<(u16, SocketId)>,
    memberships: Vec<Membership>,
    connections: Connections<SimulatorEnd>,
    pub(crate) faults: ConnectionFaults,
    pub(crate) name_server: names::NameServer,
    activity: SocketActivity,
    /// The processes, by their index, whose short writes are trapped.
    trapped_writers: BTreeSet<u64>,
    /// Number of bytes in the queues of all sockets.
    queued_bytes: usize,
    /// Counter from which ephemeral ports are taken.
    next_port: u32,
    next_initial_seq: u64,
    /// Packets that `route` has yet to handle, both outgoing and incoming.
    routing_queue: VecDeque<Packet>,
    /// Number of bytes that the program has added to `routing_queue` as datagrams.
    unrouted_bytes: usize,
    /// Messages to other nodes.
    outgoing: Vec<(NodeId, Body)>,
    outgoing_bytes: usize,
    /// Whether the packets of one step have exceeded [`MAX_BYTES_IN_FLIGHT`].
    /// Further ones are discarded, and the node must be stopped.
    pub(crate) is_flooded: bool,
    /// The last text of each file in /proc/net, by its name.
    /// A program may read it in pieces, which must fit together.
    read_files: IndexMap<String, String>,
    /// What the program has used without effect. The tracer takes them.
    pub(crate) gaps: Vec<Gap>,
}

impl SocketTable {
    pub(crate) fn new(incarnation: Incarnation, machine: Arc<MachineOptions>) -> SocketTable {
        SocketTable {
            node: incarnation.node,
            address: incarnation.address(),
            machine,
            subnet: Subnet::default(),
            sockets: Vec::new(),
            ids_by_name: IndexMap::default(),
            ports: BTreeSet::new(),
            memberships: Vec::new(),
            connections: Connections::default(),
            faults: ConnectionFaults::new(find_peer),
            name_server: names::NameServer::default(),
            activity: SocketActivity::default(),
            trapped_writers: BTreeSet::new(),
            queued_bytes: 0,
            next_port: incarnation.restart_count.wrapping_mul(PORTS_PER_INCARNATION),
            next_initial_seq: u64::from(incarnation.restart_count % 1_000_000) * SEQS_PER_INCARNATION,
            routing_queue: VecDeque::new(),
            unrouted_bytes: 0,
            outgoing: Vec::new(),
            outgoing_bytes: 0,
            is_flooded: false,
            read_files: IndexMap::default(),
            gaps: Vec::new(),
        }
    }

    /// Queues a packet from the network.
    /// The program sees the packet after the next [`exchange`](SocketTable::exchange).
    pub(crate) fn receive(&mut self, body: &str) {
        let Some(packet) = packet::parse(body) else { return };
        // A packet for a former address of this node reaches no host.
        let is_for_node = self.is_local(packet.to.ip()) || is_group_address(packet.to.ip());
        if is_for_node && !self.faults.drops(&packet, (packet.to, packet.from)) {
            self.routing_queue.push_back(packet);
        }
    }

    /// Replaces the faults, and carries out those that wait for nothing. Returns whether one has hit.
    pub(crate) fn set_faults(&mut self, faults: Vec<ConnectionFault>) -> bool {
        self.faults.active = faults;
        self.faults.break_at_once(&mut self.connections, &mut self.routing_queue)
    }

    /// Moves data between the program's sockets and the network, and sends what is due.
    /// Returns whether the program may see a change.
    pub(crate) fn exchange(&mut self, now: u64) -> bool {
        let mut has_changed = self.follow_program();
        self.unrouted_bytes = 0;
        self.connections.expire_time_waits(now);
        self.release_due_answers(now);

        loop {
            while let Some(packet) = self.routing_queue.pop_front() {
                has_changed |= self.route(packet, now);
            }

            let mut transitions = Vec::new();
            has_changed |= self.connections.exchange(now, &mut self.routing_queue, &mut transitions);
            for transition in transitions {
                match transition {
                    Transition::Established(id) => self.sockets[id].state = SocketState::Connected,
                    Transition::Ended(id, connection) => self.sockets[id].end_connection(*connection),
                    Transition::Cut(cut) => self.faults.cuts.push(cut),
                }
            }

            if self.routing_queue.is_empty() {
                return has_changed;
            }
        }
    }

    /// Returns the time of the next retransmission, keepalive probe or delayed answer of the name server.
    pub(crate) fn first_deadline(&self) -> Option<u64> {
        let answer = self.name_server.delayed.front().map(|(due, _)| *due);
        self.connections.first_deadline().into_iter().chain(answer).min()
    }

    /// Restarts all timers, after virtual time has been reset to 0.
    pub(crate) fn reset_time(&mut self) {
        self.connections.reset_time();
        for (due, _) in &mut self.name_server.delayed {
            *due = 0;
        }
    }

    /// Returns the addresses at which the program waits for connections or for the datagrams of any peer.
    pub(crate) fn listeners(&self) -> Vec<SocketAddr> {
        let is_listening = |socket: &&Socket| match socket.state {
            SocketState::Udp => socket.remote.is_none() && socket.bound.port() != 0,
            state => state == SocketState::Listening,
        };
        self.ports
            .iter()
            .map(|(_, id)| &self.sockets[*id])
            .filter(is_listening)
            .map(|socket| socket.local)
            .collect()
    }

    pub(crate) fn has_outgoing(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Removes and returns the messages to other nodes.
    pub(crate) fn take_outgoing(&mut self) -> Vec<(NodeId, Body)> {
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

    /// Catches up with what the program has done without a trapped call: writes, reads and closes.
    /// Returns whether it may see a change.
    fn follow_program(&mut self) -> bool {
        let mut has_changed = false;
        for (id, events) in self.activity.take() {
            let Some(simulator_end) = &mut self.sockets[id].simulator_end else {
                if let Some(simulator_end) =
                    self.connection_of(id).and_then(|each| each.simulator_end.as_mut())
                {
                    simulator_end.record(events);
                }
                continue;
            };

            simulator_end.record(events);
            let has_hung_up = simulator_end.has_hung_up();
            while self.sockets[id].has_datagrams()
                && let Some(Written::Bytes(data)) =
                    self.sockets[id].simulator_end.as_mut().map(|end| end.read())
            {
                if self.submit_datagram(id, None, None, data).is_err() {
                    self.gaps.push(Gap::Named("the error of a write to an unconnected socket"));
                }
                has_changed = true;
            }

            if has_hung_up {
                self.close_socket(id);
            }
        }
        has_changed
    }

    /// Releases a socket that has no connection. Resets the connections that a listener has not accepted.
    fn close_socket(&mut self, id: SocketId) {
        self.release_port(id);
        self.memberships.retain(|membership| membership.socket != id);
        self.sockets[id].simulator_end = None;
        for packet in std::mem::take(&mut self.sockets[id].queue) {
            self.queued_bytes -= packet.data.len();
            if self.is_in_backlog(&packet)
                && let Some(connection) = self.connections.activate((packet.to, packet.from))
            {
                connection.reset(Failure::Reset, &mut self.routing_queue);
            }
        }
    }

    /// Returns the TCP connection of a socket, and includes it in the next exchange.
    fn connection_of(&mut self, id: SocketId) -> Option<&mut Connection> {
        let Socket { local, remote, .. } = self.sockets[id];
        self.connections.activate((local, remote?)).filter(|connection| connection.socket == Some(id))
    }

    /// Returns whether an entry in the queue of a listener still has its connection.
    fn is_in_backlog(&self, entry: &Packet) -> bool {
        let connection =
            self.connections.get((entry.to, entry.from)).filter(|_| entry.kind == PacketType::Ack);
        connection.is_some_and(|connection| connection.initial_seq == entry.seq)
    }

    /// Passes a packet to a socket of this node, to the name server, or to the network.
    /// Returns whether a socket has become readable.
    fn route(&mut self, packet: Packet, now: u64) -> bool {
        if packet.kind == PacketType::GroupUdp && self.is_local(packet.from.ip()) {
            self.send_to_hosts(&packet, self.subnet.list_others(self.node));
            return false;
        }
        if is_group_address(packet.to.ip()) {
            return self.receive_from_group(&packet);
        }
        if packet.is_datagram() && packet.to.port() == names::DNS_PORT && !names::is_answer(&packet.data) {
            self.receive_query(&packet, now);
            return false;
        }

        if !self.is_local(packet.to.ip()) {
            if !self.faults.loses(&packet, &mut self.connections, &mut self.routing_queue) {
                self.note_contact(&packet);
                let host = names::address_to_node(packet.to.ip()).filter(|host| *host != self.node);
                self.send_to_hosts(&packet, host);
            }
            return false;
        }

        if packet.is_datagram() || packet.kind == PacketType::Unreachable {
            self.receive_datagram(packet)
        } else {
            self.receive_segment(packet, now)
        }
    }

    /// Notes a datagram for another host, or a request for a connection and whether that host has left the
    /// address.
    fn note_contact(&mut self, packet: &Packet) {
        let Some(host) = names::address_to_node(packet.to.ip()) else { return };
        if packet.is_datagram() {
            self.subnet.note_datagram(self.node, host);
        } else if packet.kind == PacketType::Open {
            self.subnet.note_connect(self.node, host);
            if packet.to.ip() != self.subnet.address_of(host)
                && let Some(connection) = self.connections.activate((packet.from, packet.to))
            {
                connection.is_peer_missing = true;
            }
        }
    }

    /// Makes a packet one message for each of these hosts.
    fn send_to_hosts(&mut self, packet: &Packet, hosts: impl IntoIterator<Item = NodeId>) {
        for host in hosts {
            if self.is_flooded {
                return;
            }
            let body = packet::to_body(packet);
            self.outgoing_bytes += message_bytes(&body);
            self.is_flooded = self.outgoing_bytes > MAX_BYTES_IN_FLIGHT;
            self.outgoing.push((host, body));
        }
    }

    fn receive_datagram(&mut self, packet: Packet) -> bool {
        match (packet.kind, self.find_receiver(SocketState::Udp, (packet.to, packet.from))) {
            (PacketType::Unreachable, Some(id)) if self.sockets[id].remote.is_some() => {
                self.sockets[id].error = Some(libc::ECONNREFUSED);
                self.sockets[id].make_readable();
                true
            }
            (PacketType::Udp | PacketType::ConnectedUdp, Some(id)) => self.enqueue(id, packet),
            (PacketType::ConnectedUdp, None) => {
                let error = Packet::datagram(packet.to, packet.from, Vec::new());
                self.routing_queue.push_back(Packet { kind: PacketType::Unreachable, ..error });
                false
            }
            _ => false,
        }
    }

    fn receive_segment(&mut self, packet: Packet, now: u64) -> bool {
        let endpoints = (packet.to, packet.from);
        let is_in_backlog =
            match self.connections.receive(packet, now, &mut self.faults, &mut self.routing_queue) {
                Arrival::Handled => return false,
                Arrival::Stray(packet) => {
                    self.receive_without_connection(&packet);
                    return false;
                }
                Arrival::Connected => false,
                Arrival::Accepted { initial_seq } => self.add_to_backlog(endpoints, initial_seq),
            };

        self.faults.break_at(ResetMoment::Open, endpoints, &mut self.connections, &mut self.routing_queue);
        is_in_backlog
    }

    fn receive_without_connection(&mut self, packet: &Packet) {
        let endpoints = (packet.to, packet.from);
        match (packet.kind, self.find_receiver(SocketState::Listening, endpoints)) {
            // The peer will try again.
            (PacketType::Open, Some(id)) if self.sockets[id].queue.len() > self.sockets[id].backlog => {}
            (PacketType::Open, Some(id)) => {
                let connection = self.open_connection(id, endpoints, Some(packet));
                self.connections.insert(connection);
            }
            _ => self.routing_queue.push_back(packet.to_reset()),
        }
    }

    /// Begins a handshake with the options of a socket, or answers `peer_open`.
    fn open_connection(
        &mut self,
        id: SocketId,
        endpoints: Endpoints,
        peer_open: Option<&Packet>,
    ) -> Connection {
        let settings = self.sockets[id].options.to_tcp_settings();
        let initial_seq = self.next_initial_seq;
        self.next_initial_seq += SEQS_PER_CONNECTION;
        Connection::new(endpoints, settings, None, initial_seq, peer_open, &mut self.routing_queue)
    }

    /// Lets a new connection wait for accept(2), or resets it if its listener is gone.
    /// Returns whether it waits.
    fn add_to_backlog(&mut self, endpoints: Endpoints, initial_seq: u64) -> bool {
        let (to, from) = endpoints;
        let entry =
            Packet { kind: PacketType::Ack, seq: initial_seq, ..Packet::datagram(from, to, Vec::new()) };
        let is_queued =
            self.find_receiver(SocketState::Listening, endpoints).is_some_and(|id| self.enqueue(id, entry));
        if !is_queued && let Some(connection) = self.connections.activate(endpoints) {
            connection.reset(Failure::Reset, &mut self.routing_queue);
        }
        is_queued
    }

    /// Queues a packet at a socket, and makes the socket readable. Returns false if there is no room.
    fn enqueue(&mut self, id: SocketId, packet: Packet) -> bool {
        let socket = &mut self.sockets[id];
        if socket.queue.len() >= MAX_QUEUED_PACKETS
            || self.queued_bytes + packet.data.len() > MAX_QUEUED_BYTES
        {
            return false;
        }

        self.queued_bytes += packet.data.len();
        socket.queue.push_back(packet);
        socket.make_readable();
        true
    }
}
