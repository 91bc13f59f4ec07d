//! The TCP connections of a node, indexed so that an exchange visits only those that may have work.
//!
//! The plain version visits every connection whenever the program is idle, which is quadratic in the number
//! of connections.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use super::aborts::Aborts;
use super::connection::{Connection, Phase};
use super::packet::{Packet, PacketType};
use super::slots::{Slot, Slots};
use super::{ConnectionFaults, DataCut, Endpoints, NANOS_PER_SECOND, Reuse, SocketEnd, SocketId};

/// How long a closed connection is remembered, as in Linux's TIME-WAIT and FIN-WAIT-2.
const TIME_WAIT_NANOS: u64 = 60 * NANOS_PER_SECOND;

/// The endpoints of a connection after its local port, so that the connections of a port are adjacent.
type Key = (u16, Endpoints);

#[derive(Debug)]
pub struct Connections<E> {
    open: BTreeMap<Key, Slot>,
    slots: Slots<E>,
    /// Empty between exchanges. It is kept so that they do not allocate.
    due: Vec<Slot>,
    time_waits: BTreeMap<Key, Box<TimeWait>>,
    /// The keys of `time_waits`, each after the time at which it expires, the earliest first.
    /// They need no timer.
    expiries: VecDeque<(u64, Key)>,
    /// For each host, when data last arrived from it or at it. Only a limit on silence needs this.
    progress: BTreeMap<IpAddr, u64>,
    /// `Some` if peers must learn of each connection that fails.
    pub(crate) aborts: Option<Aborts>,
}

/// What remains of a connection that this side has closed first.
#[derive(Debug)]
struct TimeWait {
    expires_at: u64,
    last_ack: Packet,
    reuse: Reuse,
}

/// A change of a connection that its socket has to follow.
#[derive(Debug)]
pub enum Transition<E> {
    Established(SocketId),
    Ended(SocketId, Box<Connection<E>>),
    Cut(DataCut),
}

/// What remains to be done about a packet that has arrived.
#[derive(Debug)]
pub enum Arrival {
    Handled,
    /// It has completed a handshake that this side has begun.
    Connected,
    /// It has completed a handshake that the peer has begun, so a listener must take the connection.
    Accepted {
        initial_seq: u64,
    },
    /// It belongs to no connection. Unless it opens one at a listener, a reset must answer it.
    Stray(Packet),
}

#[inline]
fn to_key(endpoints: Endpoints) -> Key {
    (endpoints.0.port(), endpoints)
}

fn keys_of_port(port: u16) -> RangeInclusive<Key> {
    let highest = SocketAddr::new(Ipv6Addr::from_bits(u128::MAX).into(), u16::MAX);
    let lowest = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), 0);
    (port, (lowest, lowest))..=(port, (highest, highest))
}

impl<E> Default for Connections<E> {
    fn default() -> Connections<E> {
        Connections {
            open: BTreeMap::new(),
            slots: Slots::new(),
            due: Vec::new(),
            time_waits: BTreeMap::new(),
            expiries: VecDeque::new(),
            progress: BTreeMap::new(),
            aborts: None,
        }
    }
}

impl<E: SocketEnd> Connections<E> {
    /// Adds a connection in place of any other with its endpoints.
    pub fn insert(&mut self, connection: Connection<E>) {
        if let Some(aborts) = &mut self.aborts {
            aborts.remove(connection.endpoints);
        }

        let key = to_key(connection.endpoints);
        if let Some(old) = self.open.insert(key, self.slots.insert(connection)) {
            self.slots.remove(old);
        }
        self.time_waits.remove(&key);
    }

    pub fn get(&self, endpoints: Endpoints) -> Option<&Connection<E>> {
        Some(self.get_slot(self.find_slot(endpoints)?))
    }

    /// Returns a connection for a change, and includes it in the next exchange.
    pub fn activate(&mut self, endpoints: Endpoints) -> Option<&mut Connection<E>> {
        Some(self.activate_slot(self.find_slot(endpoints)?))
    }

    /// Returns the number that leads to a connection without a search, until it has ended or is replaced.
    pub(crate) fn find_slot(&self, endpoints: Endpoints) -> Option<Slot> {
        self.open.get(&to_key(endpoints)).copied()
    }

    pub(crate) fn get_slot(&self, slot: Slot) -> &Connection<E> {
        self.slots.get(slot)
    }

    pub(crate) fn activate_slot(&mut self, slot: Slot) -> &mut Connection<E> {
        self.slots.activate(slot)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Connection<E>> {
        self.open.values().map(|slot| self.slots.get(*slot))
    }

    pub fn list_time_waits(&self) -> impl Iterator<Item = Endpoints> {
        self.time_waits.keys().map(|(_, endpoints)| *endpoints)
    }

    /// Returns whether a connection has these endpoints, also one in TIME-WAIT.
    pub fn remembers(&self, endpoints: Endpoints) -> bool {
        self.open.contains_key(&to_key(endpoints)) || self.time_waits.contains_key(&to_key(endpoints))
    }

    pub fn has_local_port(&self, port: u16) -> bool {
        self.open.range(keys_of_port(port)).next().is_some()
    }

    /// Returns the local addresses with this port of all connections, also of those in TIME-WAIT.
    pub fn bindings(&self, port: u16, now: u64) -> impl Iterator<Item = (SocketAddr, Reuse)> {
        let open = self
            .open
            .range(keys_of_port(port))
            .map(|(key, slot)| (key, self.slots.get(*slot).settings.reuse));
        let time_waits =
            self.time_waits.range(keys_of_port(port)).filter(move |(_, wait)| wait.expires_at > now);
        open.chain(time_waits.map(|(key, wait)| (key, wait.reuse)))
            .map(|((_, (local, _)), reuse)| (*local, reuse))
    }

    /// Passes a packet to its connection. Its data reaches the program in the next exchange.
    pub fn receive(
        &mut self,
        packet: Packet,
        now: u64,
        faults: &mut ConnectionFaults,
        outbox: &mut VecDeque<Packet>,
    ) -> Arrival {
        let Some(connection) = self.activate((packet.to, packet.from)) else {
            let is_handled = self.receive_in_time_wait(&packet, outbox) || packet.kind == PacketType::Reset;
            return if is_handled { Arrival::Handled } else { Arrival::Stray(packet) };
        };

        let before = connection.phase;
        faults.prepare_split(connection, &packet);
        connection.receive(packet, now, outbox);

        if before == Phase::Established || connection.phase != Phase::Established {
            Arrival::Handled
        } else if before == Phase::Accepting && connection.socket.is_none() {
            Arrival::Accepted { initial_seq: connection.initial_seq }
        } else {
            Arrival::Connected
        }
    }

    /// Lets a connection in TIME-WAIT handle a packet.
    /// Returns false if there is none, or the packet has ended it.
    fn receive_in_time_wait(&mut self, packet: &Packet, outbox: &mut VecDeque<Packet>) -> bool {
        let key = to_key((packet.to, packet.from));
        let Some(wait) = self.time_waits.get_mut(&key) else { return false };
        let last_ack = &mut wait.last_ack;
        let is_new = packet.seq >= last_ack.ack;
        match packet.kind {
            PacketType::Open | PacketType::Data | PacketType::Reset if is_new => {
                self.time_waits.remove(&key);
                return false;
            }
            PacketType::Open | PacketType::Ack | PacketType::Reset => {}
            kind => {
                last_ack.ack += u64::from(kind == PacketType::Close && packet.seq == last_ack.ack);
                outbox.push_back(last_ack.clone());
            }
        }
        true
    }

    /// Forgets the connections whose TIME-WAIT is over.
    pub fn expire_time_waits(&mut self, now: u64) {
        while let Some(&(expires_at, key)) = self.expiries.front()
            && expires_at <= now
        {
            self.expiries.pop_front();
            if self.time_waits.get(&key).is_some_and(|wait| wait.expires_at == expires_at) {
                self.time_waits.remove(&key);
            }
        }
    }

    /// Calls `Connection::exchange` for the active connections and those whose deadline has passed, and
    /// removes those that have ended. Returns whether the program may see a change.
    pub fn exchange(
        &mut self,
        now: u64,
        outbox: &mut VecDeque<Packet>,
        transitions: &mut Vec<Transition<E>>,
    ) -> bool {
        self.slots.take_due(now, &mut self.due);
        // The order of packets must not depend on the order in which activity was noticed.
        self.due.sort_unstable_by_key(|slot| to_key(self.slots.get(*slot).endpoints));

        let mut has_changed = false;
        for index in 0..self.due.len() {
            let slot = self.due[index];
            let connection = self.slots.get_mut(slot);
            let host = connection.endpoints.1.ip();
            if std::mem::take(&mut connection.has_progressed)
                && connection.settings.timeouts.silence.is_some()
            {
                self.progress.insert(host, now);
            }

            has_changed |= connection.exchange(now, self.progress.get(&host).copied(), outbox);
            if !connection.split.cuts.is_empty() {
                transitions.extend(connection.split.cuts.drain(..).map(Transition::Cut));
            }
            if connection.phase == Phase::Established {
                transitions.extend(connection.socket.map(Transition::Established));
            }

            if connection.has_ended() {
                transitions.extend(self.remove_ended(slot, now));
            } else {
                self.slots.follow_deadline(slot);
            }
        }
        self.due.clear();

        if let Some(aborts) = &mut self.aborts {
            aborts.send_due_probes(now, outbox);
        }
        has_changed
    }

    /// Removes a connection that has ended, and returns the transition for its socket, if it has one.
    /// It may leave a TIME_WAIT behind, or a probe that tells its peer of the end.
    fn remove_ended(&mut self, slot: Slot, now: u64) -> Option<Transition<E>> {
        let connection = self.slots.get_mut(slot);
        let key = to_key(connection.endpoints);
        if connection.phase == Phase::Finished && connection.has_closed_first {
            let expires_at = now + TIME_WAIT_NANOS;
            let last_ack = connection.build_packet(PacketType::Ack);
            let wait = TimeWait { expires_at, last_ack, reuse: connection.settings.reuse };
            self.time_waits.insert(key, Box::new(wait));
            self.expiries.push_back((expires_at, key));
        }
        if let Some(aborts) = &mut self.aborts
            && connection.may_leave_peer_half_open()
        {
            aborts.add(connection.build_packet(PacketType::Keepalive), now);
        }

        self.open.remove(&key);
        let connection = self.slots.remove(slot);
        Some(Transition::Ended(connection.socket?, connection))
    }

    /// Returns the time of the next retransmission or probe.
    pub fn first_deadline(&self) -> Option<u64> {
        let Some(probe) = self.aborts.as_ref().and_then(Aborts::deadline) else {
            return self.slots.first_deadline();
        };
        Some(self.slots.first_deadline().map_or(probe, |first| first.min(probe)))
    }

    /// Restarts all timers at time 0.
    pub fn reset_time(&mut self) {
        for &slot in self.open.values() {
            self.slots.get_mut(slot).reset_time();
            self.slots.follow_deadline(slot);
        }
    }

    /// Takes over the orphans of the node's previous process, so that they still deliver their data and their
    /// close.
    ///
    /// They do not keep the new process from binding their ports.
    pub fn adopt(&mut self, previous: Connections<E>) {
        for mut connection in previous.slots.into_connections() {
            if self.get(connection.endpoints).is_none() {
                connection.socket = None;
                connection.settings.reuse = Reuse::Always;
                self.insert(connection);
            }
        }

        for (key, mut wait) in previous.time_waits {
            wait.reuse = Reuse::Always;
            self.expiries.push_back((wait.expires_at, key));
            self.time_waits.insert(key, wait);
        }

        self.expiries.make_contiguous().sort_unstable();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::tcp::{Settings, Timeouts, Written};

    /// The socket of a program that does nothing.
    struct Unused;

    impl SocketEnd for Unused {
        fn allow_writes(&mut self) -> bool {
            false
        }
        fn has_hung_up(&self) -> bool {
            false
        }
        fn has_left_data_unread(&self) -> bool {
            false
        }
        fn unread_bytes(&self) -> usize {
            0
        }
        fn read(&mut self) -> Written {
            Written::Nothing
        }
        fn write(&mut self, _: &mut Vec<u8>, _: usize) -> usize {
            0
        }
        fn finish_writing(&mut self) {}
    }

    #[test]
    fn an_exchange_skips_idle_connections_until_their_retransmission() {
        let mut connections = Connections::<Unused>::default();
        let mut outbox = VecDeque::new();
        for port in 1..=100 {
            let endpoints =
                (SocketAddr::new(Ipv6Addr::LOCALHOST.into(), port), "10.0.0.1:80".parse().unwrap());
            let timeouts =
                Timeouts { connect: u64::MAX, unacknowledged: None, keepalive: None, silence: None };
            let settings = Settings { timeouts, resets_on_close: false, reuse: Reuse::Always };
            connections.insert(Connection::new(endpoints, settings, None, 0, None, &mut outbox));
            connections.exchange(port.into(), &mut outbox, &mut Vec::new());
        }

        connections.slots.take_due(100, &mut connections.due);
        assert_eq!(connections.due, []);
        assert!(connections.has_local_port(100) && !connections.has_local_port(101));
        outbox.clear();
        let deadline = connections.first_deadline().unwrap();
        connections.exchange(deadline + 1, &mut outbox, &mut Vec::new());
        assert_eq!(outbox.iter().map(|packet| packet.from.port()).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(connections.first_deadline(), Some(deadline + 2));
    }
}
