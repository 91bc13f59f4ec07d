//! What the kernel of a node still does after the node's processes have been killed or have exited.
//!
//! It closes their connections, retransmits until the peers know, and refuses new ones.
//! After a crash there is no such kernel.

use rumormill_node::base::id::NodeId;
use rumormill_node::base::time::{Span, Time};
use rumormill_node::node::wire::JsonBody as Body;
use rustix::event::epoll::EventFlags;

use super::SocketTable;
use crate::Incarnation;

/// The sockets of a node that has no process.
#[derive(Debug)]
pub struct OrphanedSockets(SocketTable);

impl SocketTable {
    /// Closes all sockets. The processes must have ended.
    pub(crate) fn into_orphans(mut self) -> OrphanedSockets {
        self.set_faults(Vec::new());
        self.follow_program();

        // A process that is not traced may still have a socket open.
        for id in 0..self.sockets.len() {
            self.close_socket(id);
            if let Some(simulator_end) = self.connection_of(id).and_then(|each| each.simulator_end.as_mut()) {
                simulator_end.record(EventFlags::IN | EventFlags::HUP);
            }
        }
        OrphanedSockets(self)
    }

    /// Continues the connections that the node's previous process has left, unless it had another address.
    pub(crate) fn adopt(&mut self, orphans: OrphanedSockets) {
        if orphans.0.address == self.address {
            self.connections.adopt(orphans.0.connections);
            self.faults.dropped.extend(orphans.0.faults.dropped);
        }
    }
}

impl OrphanedSockets {
    /// Creates the sockets of a node that has had no process.
    pub fn none(incarnation: Incarnation) -> OrphanedSockets {
        OrphanedSockets(SocketTable::new(incarnation, Default::default()))
    }

    /// Handles a packet, if there is one.
    /// Returns the packets to send with their receivers, and the time until the next step is due.
    pub fn step(&mut self, now: Time, packet: Option<&str>) -> (Vec<(NodeId, Body)>, Option<Span>) {
        let table = &mut self.0;
        let now = now.as_nanos();
        if let Some(body) = packet {
            table.receive(body);
        }
        table.exchange(now);
        let delay =
            table.first_deadline().map(|deadline| Span::from_nanos(deadline.saturating_sub(now).max(1)));
        (table.take_outgoing(), delay)
    }
}
