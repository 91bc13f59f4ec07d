//! The faults that hit the TCP connections of one host during a step. This module knows no scenario, and no times of faults.

use nix::libc::{ECONNRESET, EPIPE};
use rumormill_core::base::id::NodeSet;
use rumormill_core::base::rng::Key;
use rumormill_core::internal::ResetMoment;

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
    /// The data from the peers reaches the program in parts.
    Split,
}

#[derive(Debug, Default)]
pub(crate) struct ConnectionFaults {
    active: Vec<ConnectionFault>,
    /// The ids of the faults that have hit.
    pub(crate) hits: Vec<usize>,
}

impl ConnectionFault {
    /// Returns whether the fault has this effect on a connection. No fault reaches one within a host.
    fn covers(&self, effect: ConnectionEffect, (local, remote): Endpoints) -> bool {
        let is_peer = address_to_node(remote.ip()).is_some_and(|host| {
            if host.0 >= FIRST_CLIENT_HOST { self.has_clients } else { self.peers.contains(host) }
        });
        self.effect == effect && is_peer && local.ip() != remote.ip()
    }
}

impl ConnectionFaults {
    /// Tells a connection whether to split the data of a packet that it is about to receive.
    pub(super) fn prepare_split(&mut self, connection: &mut Connection, packet: &Packet) {
        connection.split.key = None;
        for fault in &self.active {
            if fault.covers(ConnectionEffect::Split, connection.endpoints) {
                connection.split.key = Some(fault.key);
                if packet.data.len() > 1 && !connection.is_orphan {
                    self.hits.push(fault.id);
                }
            }
        }
    }
}

impl SocketTable {
    /// Replaces the faults, and carries out the resets that wait for nothing. Returns whether a connection was reset.
    pub(crate) fn set_faults(&mut self, faults: Vec<ConnectionFault>) -> bool {
        const AT_ONCE: ConnectionEffect = ConnectionEffect::Reset(None);
        let (immediate, others): (Vec<_>, _) = faults.into_iter().partition(|fault| fault.effect == AT_ONCE);
        self.faults.active = others;

        let mut has_reset = false;
        for fault in immediate {
            let in_use =
                self.connections.iter().filter(|each| each.phase == Phase::Established && !each.is_orphan);
            let mut candidates = Vec::from_iter(in_use.map(|connection| connection.endpoints));
            candidates.retain(|endpoints| fault.covers(AT_ONCE, *endpoints));
            if !candidates.is_empty() {
                has_reset |= self.reset_for_fault(fault.id, fault.key.stream().pick_one(&candidates));
            }
        }
        has_reset
    }

    /// Resets a connection if a fault waits for this moment. Returns whether one did.
    pub(super) fn reset_at(&mut self, moment: ResetMoment, endpoints: Endpoints) -> bool {
        let effect = ConnectionEffect::Reset(Some(moment));
        let Some(index) = self.faults.active.iter().position(|fault| fault.covers(effect, endpoints)) else {
            return false;
        };
        let has_reset = self.reset_for_fault(self.faults.active[index].id, endpoints);
        if has_reset {
            self.faults.active.remove(index);
        }
        has_reset
    }

    /// Returns whether a packet for another host is lost, because a reset has waited for it.
    pub(super) fn loses_to_reset(&mut self, packet: &Packet) -> bool {
        packet.kind == PacketType::Data && self.reset_at(ResetMoment::Send, (packet.from, packet.to))
    }

    /// Ends a connection as if both sides had received a reset. Returns false if it is not established.
    fn reset_for_fault(&mut self, id: usize, endpoints: Endpoints) -> bool {
        let Some(connection) =
            self.connections.activate(endpoints).filter(|each| each.phase == Phase::Established)
        else {
            return false;
        };
        let errno = if connection.has_received_close { EPIPE } else { ECONNRESET };
        connection.reset(errno, &mut self.routing_queue);
        self.faults.hits.push(id);
        true
    }
}
