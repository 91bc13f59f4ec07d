//! The faults that hit the TCP connections of one host during a step.
//! This module knows no scenario, and no times of faults.

use std::collections::BTreeSet;

use nix::libc::{ECONNRESET, EPIPE};
use rumormill_node::base::id::NodeSet;
use rumormill_node::base::rng::Key;
use rumormill_node::internal::ResetMoment;

use super::names::address_to_node;
use super::packet::{Packet, PacketType};
use super::tcp::{Connection, Phase};
use super::{Endpoints, SocketTable};
use crate::FIRST_CLIENT_HOST;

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

#[derive(Debug, Default)]
pub(crate) struct ConnectionFaults {
    active: Vec<ConnectionFault>,
    /// The connections that lose all packets.
    pub(super) dropped: BTreeSet<Endpoints>,
    /// The ids of the faults that have hit.
    pub(crate) hits: Vec<usize>,
    /// The places at which splits have cut data.
    pub(crate) cuts: Vec<super::DataCut>,
}

impl ConnectionFault {
    /// Returns whether the fault ends a connection at this moment. `None` stands for at once.
    fn breaks_at(&self, moment: Option<ResetMoment>) -> bool {
        [ConnectionEffect::Reset(moment), ConnectionEffect::Drop(moment)].contains(&self.effect)
    }

    /// Returns whether the fault may hit a connection. No fault reaches one within a host.
    fn covers(&self, (local, remote): Endpoints) -> bool {
        let is_peer = address_to_node(remote.ip()).is_some_and(|host| {
            if host.0 >= FIRST_CLIENT_HOST { self.has_clients } else { self.peers.contains(host) }
        });
        is_peer && local.ip() != remote.ip()
    }
}

impl ConnectionFaults {
    /// Returns whether a packet belongs to a dropped connection. A new one with the same endpoints works.
    pub(super) fn drops(&mut self, packet: &Packet, endpoints: Endpoints) -> bool {
        if packet.kind == PacketType::Open {
            self.dropped.remove(&endpoints);
        }
        !packet.is_datagram() && self.dropped.contains(&endpoints)
    }

    /// Tells a connection whether to split the data of a packet that it is about to receive.
    pub(super) fn prepare_split(&mut self, connection: &mut Connection, packet: &Packet) {
        connection.split.key = None;
        for fault in &self.active {
            if fault.effect == ConnectionEffect::Split && fault.covers(connection.endpoints) {
                connection.split.key = Some(fault.key);
                if packet.data.len() > 1 && !connection.is_orphan {
                    self.hits.push(fault.id);
                }
            }
        }
    }
}

impl SocketTable {
    /// Replaces the faults, and carries out those that wait for nothing. Returns whether one has hit.
    pub(crate) fn set_faults(&mut self, faults: Vec<ConnectionFault>) -> bool {
        let (immediate, others): (Vec<_>, _) = faults.into_iter().partition(|fault| fault.breaks_at(None));
        self.faults.active = others;

        let mut has_hit = false;
        for fault in immediate {
            let in_use = self.connections.iter().filter(|each| !each.is_orphan);
            let mut candidates: Vec<_> = in_use.map(|connection| connection.endpoints).collect();
            candidates.retain(|endpoints| fault.covers(*endpoints) && self.is_working(*endpoints));
            if !candidates.is_empty() {
                self.break_connection(&fault, fault.key.stream().pick_one(&candidates));
                has_hit = true;
            }
        }
        has_hit
    }

    /// Resets or drops a connection if a fault waits for this moment. Returns whether one did.
    pub(super) fn break_at(&mut self, moment: ResetMoment, endpoints: Endpoints) -> bool {
        let is_due = |fault: &ConnectionFault| {
            fault.breaks_at(Some(moment)) && fault.covers(endpoints) && self.is_working(endpoints)
        };
        let Some(index) = self.faults.active.iter().position(is_due) else { return false };
        let fault = self.faults.active.remove(index);
        self.break_connection(&fault, endpoints);
        true
    }

    /// Returns whether a packet for another host is lost: its connection is dropped, or a fault has waited
    /// for it.
    pub(super) fn loses_to_fault(&mut self, packet: &Packet) -> bool {
        let endpoints = (packet.from, packet.to);
        self.faults.drops(packet, endpoints)
            || (packet.kind == PacketType::Data && self.break_at(ResetMoment::Send, endpoints))
    }

    fn is_working(&self, endpoints: Endpoints) -> bool {
        self.connections.get(endpoints).is_some_and(|connection| connection.phase == Phase::Established)
            && !self.faults.dropped.contains(&endpoints)
    }

    /// Drops a connection, or ends it as if both sides had received a reset.
    fn break_connection(&mut self, fault: &ConnectionFault, endpoints: Endpoints) {
        self.faults.hits.push(fault.id);
        if let ConnectionEffect::Drop(_) = fault.effect {
            self.faults.dropped.insert(endpoints);
        } else if let Some(connection) = self.connections.activate(endpoints) {
            let errno = if connection.has_received_close { EPIPE } else { ECONNRESET };
            connection.reset(errno, &mut self.routing_queue);
        }
    }
}
