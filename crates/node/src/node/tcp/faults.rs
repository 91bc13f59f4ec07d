//! The faults that hit the TCP connections of one host during a step.
//! This module knows no scenario, and no times of faults.

use core::net::IpAddr;
use std::collections::{BTreeSet, VecDeque};

use super::connection::{Connection, Failure, Phase};
use super::packet::{Packet, PacketType};
use super::{Connections, DataCut, Endpoints, SocketEnd};
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::Key;
use crate::node::machine_settings::ResetMoment;

/// A fault of the connections with some other hosts.
#[derive(Clone, Debug)]
pub struct ConnectionFault {
    /// The number by which the caller learns that the fault has hit.
    pub id: usize,
    pub effect: ConnectionEffect,
    pub peers: NodeSet,
    /// Whether the hosts of clients are peers, too.
    pub has_clients: bool,
    /// Decides which connection is reset, and where data is cut.
    pub key: Key,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionEffect {
    /// One connection is reset, at this moment or else at once.
    Reset(Option<ResetMoment>),
    /// One connection loses all packets, from this moment or else from now on.
    Drop(Option<ResetMoment>),
    /// The data from the peers reaches the program in parts.
    Split,
}

/// The host at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub enum Peer {
    Node(NodeId),
    Client,
}

#[derive(Debug)]
pub struct ConnectionFaults {
    find_peer: fn(IpAddr) -> Option<Peer>,
    /// The faults that may still hit.
    pub active: Vec<ConnectionFault>,
    /// The connections that lose all packets.
    pub dropped: BTreeSet<Endpoints>,
    /// The ids of the faults that have hit.
    pub hits: Vec<usize>,
    /// The places at which splits have cut data.
    pub cuts: Vec<DataCut>,
}

impl ConnectionFault {
    /// Returns whether the fault ends a connection at this moment. `None` stands for at once.
    fn breaks_at(&self, moment: Option<ResetMoment>) -> bool {
        [ConnectionEffect::Reset(moment), ConnectionEffect::Drop(moment)].contains(&self.effect)
    }
}

impl ConnectionFaults {
    pub fn new(find_peer: fn(IpAddr) -> Option<Peer>) -> ConnectionFaults {
        ConnectionFaults {
            find_peer,
            active: Vec::new(),
            dropped: BTreeSet::new(),
            hits: Vec::new(),
            cuts: Vec::new(),
        }
    }

    /// Returns whether a packet belongs to a dropped connection. A new one with the same endpoints works.
    #[inline]
    pub fn drops(&mut self, packet: &Packet, endpoints: Endpoints) -> bool {
        if packet.kind == PacketType::Open {
            self.dropped.remove(&endpoints);
        }
        !packet.is_datagram() && self.dropped.contains(&endpoints)
    }

    /// Tells a connection whether to split the data of a packet that it is about to receive.
    pub(super) fn prepare_split<E>(&mut self, connection: &mut Connection<E>, packet: &Packet) {
        connection.split.key = None;
        for fault in &self.active {
            if fault.effect == ConnectionEffect::Split && self.covers(fault, connection.endpoints) {
                connection.split.key = Some(fault.key);
                if packet.data.len() > 1 && !connection.is_orphan {
                    self.hits.push(fault.id);
                }
            }
        }
    }

    /// Carries out the faults that wait for nothing but a connection. Returns whether one has hit.
    pub fn break_at_once<E: SocketEnd>(
        &mut self,
        connections: &mut Connections<E>,
        outbox: &mut VecDeque<Packet>,
    ) -> bool {
        if self.active.is_empty() {
            return false;
        }

        let hit_count = self.hits.len();
        for fault in std::mem::take(&mut self.active) {
            let mut candidates = Vec::new();
            if fault.breaks_at(None) {
                let in_use =
                    connections.iter().filter(|each| !each.is_orphan && self.can_break(&fault, each));
                candidates.extend(in_use.map(|connection| connection.endpoints));
            }

            if candidates.is_empty() {
                self.active.push(fault);
            } else {
                self.break_connection(&fault, fault.key.stream().pick_one(&candidates), connections, outbox);
            }
        }
        self.hits.len() > hit_count
    }

    /// Resets or drops a connection if a fault waits for this moment. Returns whether one did.
    pub fn break_at<E: SocketEnd>(
        &mut self,
        moment: ResetMoment,
        endpoints: Endpoints,
        connections: &mut Connections<E>,
        outbox: &mut VecDeque<Packet>,
    ) -> bool {
        let is_due = |fault: &ConnectionFault| {
            fault.breaks_at(Some(moment))
                && connections.get(endpoints).is_some_and(|connection| self.can_break(fault, connection))
        };
        let Some(index) = self.active.iter().position(is_due) else { return false };
        let fault = self.active.remove(index);
        self.break_connection(&fault, endpoints, connections, outbox);
        true
    }

    /// Returns whether a packet for another host is lost: its connection is dropped, or a fault has waited
    /// for it.
    pub fn loses<E: SocketEnd>(
        &mut self,
        packet: &Packet,
        connections: &mut Connections<E>,
        outbox: &mut VecDeque<Packet>,
    ) -> bool {
        let endpoints = (packet.from, packet.to);
        self.drops(packet, endpoints)
            || (packet.kind == PacketType::Data
                && self.break_at(ResetMoment::Send, endpoints, connections, outbox))
    }

    /// Returns whether a fault may hit a connection. No fault reaches one within a host.
    fn covers(&self, fault: &ConnectionFault, (local, remote): Endpoints) -> bool {
        let is_peer = (self.find_peer)(remote.ip()).is_some_and(|peer| match peer {
            Peer::Node(node) => fault.peers.contains(node),
            Peer::Client => fault.has_clients,
        });
        is_peer && local.ip() != remote.ip()
    }

    fn can_break<E>(&self, fault: &ConnectionFault, connection: &Connection<E>) -> bool {
        connection.phase == Phase::Established
            && self.covers(fault, connection.endpoints)
            && !self.dropped.contains(&connection.endpoints)
    }

    /// Drops a connection, or ends it as if both sides had received a reset.
    fn break_connection<E: SocketEnd>(
        &mut self,
        fault: &ConnectionFault,
        endpoints: Endpoints,
        connections: &mut Connections<E>,
        outbox: &mut VecDeque<Packet>,
    ) {
        self.hits.push(fault.id);
        if let ConnectionEffect::Drop(_) = fault.effect {
            self.dropped.insert(endpoints);
        } else if let Some(connection) = connections.activate(endpoints) {
            let failure = if connection.has_received_close { Failure::BrokenPipe } else { Failure::Reset };
            connection.reset(failure, outbox);
        }
    }
}
