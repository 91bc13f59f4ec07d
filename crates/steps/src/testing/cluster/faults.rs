//! The faults that a test can begin and end by hand.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::time::Time;
use rumormill_engine::node::Node;
use rumormill_engine::sim::fault::{Fault, FaultKind, Group, Partition};
use rumormill_engine::sim::network::LinkOverride;
use rumormill_engine::workload::Workload;

use super::journal::Command;
use super::{Cluster, or_panic, single_node};

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Takes a node down. It keeps its disk.
    #[track_caller]
    pub fn crash(&mut self, node: u32) {
        self.begin(FaultKind::Crash(single_node(node)));
    }

    /// Kills the process of a node. Unlike a crash, that keeps its unsynced writes.
    #[track_caller]
    pub fn kill(&mut self, node: u32) {
        self.begin(FaultKind::Kill(single_node(node)));
    }

    /// Takes a node down and erases its disk.
    #[track_caller]
    pub fn wipe(&mut self, node: u32) {
        self.begin(FaultKind::Wipe(single_node(node)));
    }

    /// Restarts or resumes a node that this test has taken down or paused.
    ///
    /// # Panics
    /// If another fault keeps the node down.
    #[track_caller]
    pub fn restart(&mut self, node: u32) {
        self.assert_member(node);
        self.end_faults(|fault| {
            matches!(
                fault,
                FaultKind::Crash(nodes)
                | FaultKind::Wipe(nodes)
                | FaultKind::Kill(nodes)
                | FaultKind::Pause(nodes)
                | FaultKind::Suspend(nodes) if *nodes == single_node(node)
            )
        });

        assert!(
            self.is_up(node),
            "n{node} stays down: a fault of several nodes, or of the scenario, is not over"
        );
    }

    /// Pauses a node. Its messages wait until it resumes.
    #[track_caller]
    pub fn pause(&mut self, node: u32) {
        self.begin(FaultKind::Pause(single_node(node)));
    }

    /// Resumes a node that this test has paused, suspended or slowed down.
    #[track_caller]
    pub fn resume(&mut self, node: u32) {
        self.assert_member(node);
        self.end_faults(|fault| match fault {
            FaultKind::Pause(nodes) | FaultKind::Suspend(nodes) => *nodes == single_node(node),
            FaultKind::Busy(busy) => busy.nodes == single_node(node),
            _ => false,
        });
    }

    #[track_caller]
    pub(super) fn assert_member(&self, node: u32) {
        assert!(self.scenario.members().contains(NodeId(node)), "there is no n{node} in the cluster");
    }

    /// Cuts all links between different groups of nodes. A node in no group keeps its links.
    #[track_caller]
    pub fn partition<'a>(&mut self, groups: impl IntoIterator<Item = &'a [u32]>) {
        let group = |nodes: &[u32]| Group::Nodes(NodeSet::from_nodes(nodes.iter().copied().map(NodeId)));
        self.begin(FaultKind::Partition(Partition::Groups(groups.into_iter().map(group).collect())));
    }

    /// Cuts the links from some nodes to others, in one direction.
    #[track_caller]
    pub fn cut(&mut self, from: &[u32], to: &[u32]) {
        let set = |nodes: &[u32]| NodeSet::from_nodes(nodes.iter().copied().map(NodeId));
        self.begin(FaultKind::Cut { from: set(from), to: set(to) });
    }

    /// Cuts all links of a node, until [`reconnect`](Cluster::reconnect) or [`heal`](Cluster::heal).
    /// Clients still reach it.
    #[track_caller]
    pub fn isolate(&mut self, node: u32) {
        self.begin(isolation(node));
    }

    /// Ends the [isolation](Cluster::isolate) of a node. Other isolated nodes stay isolated.
    #[track_caller]
    pub fn reconnect(&mut self, node: u32) {
        self.assert_member(node);
        self.end_faults(|fault| *fault == isolation(node));
    }

    /// Holds back the messages from one node to another, until [`release`](Cluster::release) or
    /// [`heal`](Cluster::heal).
    #[track_caller]
    pub fn hold(&mut self, from: u32, to: u32) {
        self.begin(FaultKind::Hold { from: single_node(from), to: single_node(to) });
    }

    /// Ends a [`hold`](Cluster::hold). The held messages arrive at once and in order.
    #[track_caller]
    pub fn release(&mut self, from: u32, to: u32) {
        self.assert_member(from);
        self.assert_member(to);
        self.end(&FaultKind::Hold { from: single_node(from), to: single_node(to) });
    }

    /// Changes the latency, loss or duplication of some links.
    #[track_caller]
    pub fn change_links(&mut self, change: LinkOverride) {
        self.begin(FaultKind::Link(change));
    }

    /// Ends all partitions, cuts, holds and changes of links that the test began.
    #[track_caller]
    pub fn heal(&mut self) {
        self.end_faults(|fault| {
            matches!(
                fault,
                FaultKind::Partition(_) | FaultKind::Cut { .. } | FaultKind::Hold { .. } | FaultKind::Link(_)
            )
        });
    }

    /// Begins a fault of any kind that scenario files support.
    ///
    /// # Panics
    /// If the fault is invalid for this cluster, for example because it names an unknown node.
    #[track_caller]
    pub fn begin(&mut self, fault: FaultKind) {
        let scheduled = Fault { at: Time::ZERO, lasts: None, fault: fault.clone() };
        if let Some((_, text)) = scheduled.validation_error(&self.scenario.members()) {
            panic!("{}: {text}", fault.name());
        }
        for missing in &self.missing_durable {
            or_panic(missing.check_fault(&fault));
        }

        let time = self.next_idle_instant();
        let index = self.schedule(Command::BeginFault(time, fault));
        self.run_through(time);
        self.active_faults.push(index);
    }

    /// Ends a fault that the test [began](Cluster::begin).
    #[track_caller]
    pub fn end(&mut self, fault: &FaultKind) {
        self.end_faults(|active| active == fault);
    }

    /// Ends all faults of the test for which `should_end` returns `true`.
    #[track_caller]
    fn end_faults(&mut self, should_end: impl Fn(&FaultKind) -> bool) {
        let (to_end, remaining): (Vec<usize>, _) =
            self.active_faults.iter().partition(|fault| should_end(&self.sim.faults()[**fault].fault));
        self.active_faults = remaining;
        if !to_end.is_empty() {
            let time = self.next_idle_instant();
            for fault in to_end {
                self.schedule(Command::EndFault(time, fault));
            }
            self.run_through(time);
        }
    }
}

/// Returns the partition that separates one node from all others.
fn isolation(node: u32) -> FaultKind {
    FaultKind::Partition(Partition::Groups(vec![Group::Nodes(single_node(node)), Group::Rest]))
}
