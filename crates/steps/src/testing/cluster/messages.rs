//! Methods of a cluster that inspect messages and timers, and deliver or drop the next message of a link.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::Node;
use rumormill_engine::sim::Envelope;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::Workload;

use super::journal::Command;
use super::{Cluster, NANOSECOND, single_node};

/// A message between nodes that has not arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InFlight<'a, M> {
    /// The sender.
    pub from: u32,
    /// The receiver.
    pub to: u32,
    /// When it was sent.
    pub sent: Time,
    /// When it is due. It is not delivered if its link is cut or its receiver is down at that time.
    pub due: Time,
    /// The message.
    pub message: &'a M,
}

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Returns the messages between nodes that are in flight and not [held](Cluster::hold).
    /// The message that arrives first comes first.
    pub fn in_flight(&self) -> Vec<InFlight<'_, N::Message>> {
        let mut messages = Vec::new();
        for (due, Envelope { src, dst, sent }, message) in self.sim.in_flight() {
            messages.push(InFlight { from: src.0, to: dst.0, sent, due, message });
        }
        messages
    }

    /// Returns the pending timers of a node, each with the time at which it fires.
    /// The timer that fires first comes first.
    ///
    /// # Panics
    /// If there is no such node.
    #[track_caller]
    pub fn timers(&self, node: u32) -> Vec<(Time, N::Timer)> {
        self.assert_member(node);
        self.sim.timers(NodeId(node))
    }

    /// Runs the cluster until the next message from one node to another arrives.
    /// All earlier events are processed too, so messages overtake each other only if the latency is random.
    ///
    /// # Panics
    /// If no such message is in flight.
    #[track_caller]
    pub fn deliver(&mut self, from: u32, to: u32) {
        let due = self.next_arrival(from, to);
        self.run_through(due);
    }

    /// Runs the cluster until the next message from `from` to `to` is due, and drops only that message.
    /// With [`once`](super::Builder::once) or the profile "maelstrom", others on the link that are due at
    /// that instant are lost, too.
    ///
    /// # Panics
    /// If no such message is in flight.
    #[track_caller]
    pub fn lose(&mut self, from: u32, to: u32) {
        assert!(from != to, "a message of a node to itself cannot be lost");
        let due = self.next_arrival(from, to);
        if due > self.now {
            self.run_through(Time::from_nanos(due.as_nanos() - 1));
        }

        // Cutting the link for one instant is cheap, but drops every message that is due on it then. Picking
        // drops only one, but repeats the run, so it needs deterministic nodes and known arrival times.
        let is_due = |message: &InFlight<'_, _>| (message.from, message.to, message.due) == (from, to, due);
        let can_pick = self.journal.checks_determinism && self.scenario.profile == Profile::Ideal;
        if can_pick && self.in_flight().into_iter().filter(is_due).count() > 1 {
            let first = self.pick(is_due);
            self.lose_message(first);
        } else {
            let fault = FaultKind::Cut { from: single_node(from), to: single_node(to) };
            let index = self.schedule(Command::BeginFault(due, fault));
            self.schedule(Command::EndFault(due + NANOSECOND, index));
        }

        self.run_through(due + NANOSECOND);
    }

    #[track_caller]
    fn next_arrival(&self, from: u32, to: u32) -> Time {
        let messages = self.in_flight();
        match messages.iter().find(|message| (message.from, message.to) == (from, to)) {
            Some(message) => message.due,
            None => panic!("no message from n{from} to n{to} is in flight at {}", self.now),
        }
    }
}
