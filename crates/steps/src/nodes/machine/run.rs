//! What the nodes and the clients of one run share.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;

use rumormill_harness::thread_pool::lock;
use rumormill_node::base::id::NodeSet;
use rumormill_node::base::topology::{Adjacency, Topology};
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::hosted::Surroundings;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::node::upgrade::rollout::{Rollout, find_rollout};
use rumormill_node::{Members, Node, NodeId};

use crate::error::to_error;
use crate::judge::workload::{Failure, FailureKind};
use crate::nodes::client::CallId;
use crate::nodes::convergence::{Divergence, NodeValues};
use crate::nodes::session::{NodeSession, RunSettings};
use crate::nodes::sim::Sim;
use crate::nodes::subject::TestedNodes;
use crate::process::progress::{Duty, Progress};

pub(in crate::nodes) struct Run<N: Node> {
    pub(super) session: Arc<NodeSession>,
    pub(in crate::nodes) sim: Sim<N>,
    pub(in crate::nodes) progress: Progress,
    /// Whether the network is that of a scenario file, which may lose or delay a message at any time.
    pub(super) has_unreliable_network: bool,
    is_uncounted: bool,
    /// The cluster that the nodes see, which has no clients.
    pub(super) nodes: Members,
    adjacency: Adjacency,
    /// The clients that shrinking has not removed.
    pub(super) clients: Vec<NodeId>,
    /// The network may duplicate a packet, but a node gets each request at most once.
    pub(super) delivered: RefCell<BTreeSet<CallId>>,
    values: RefCell<NodeValues>,
    /// Whether all nodes had converged when one was last observed.
    have_converged: Cell<bool>,
    /// Whether the nodes may change by themselves: one has had a timer, or any input since the end has begun.
    /// With virtual clocks, even a value that is only read may depend on the time.
    are_nodes_busy: Cell<bool>,
    /// How the nodes differ, if they are not busy. Looking again soon would show nothing new.
    idle_divergence: RefCell<Option<Failure>>,
}

impl<N: Node> Run<N> {
    /// Begins a run with these members, which include the clients.
    pub(in crate::nodes) fn new(
        tested: &TestedNodes<N>,
        settings: &RunSettings,
        members: &Members,
    ) -> Run<N> {
        let session = Arc::clone(&tested.session);
        let sim = tested.to_sim(settings);
        let node_count = sim.node_count().min(members.id_count());
        let absent: BTreeSet<_> = (0..node_count).map(NodeId).filter(|id| !members.contains(*id)).collect();
        let nodes = Members::all(node_count).without(&NodeSet::from_nodes(absent.iter().copied()));

        // The servers are the nodes whose roles take requests.
        let layout = RoleLayout::of::<N>(sim.config());
        let inner_nodes = layout.map_or_default(|layout| layout.nodes_without_clients(node_count));
        sim.mailbox.servers.replace(Members::all(node_count).without(&inner_nodes).iter().collect());
        sim.mailbox.absent.replace(absent);

        let mut progress = Progress::new(list_duties(&sim, members, &nodes));
        progress.has_steady_load = settings.has_steady_load;
        Run {
            has_unreliable_network: session.file.has_key("network") && !settings.is_calm,
            is_uncounted: settings.is_uncounted,
            session,
            sim,
            progress,
            adjacency: Adjacency::new(Topology::Total, &nodes),
            clients: members.iter().filter(|id| !nodes.contains(*id)).collect(),
            nodes,
            delivered: RefCell::default(),
            values: RefCell::default(),
            have_converged: Cell::new(false),
            are_nodes_busy: Cell::new(AmbientKind::of::<N>() == AmbientKind::Virtual),
            idle_divergence: RefCell::default(),
        }
    }

    pub(super) fn surroundings(&self) -> Surroundings<'_, N> {
        Surroundings { config: self.sim.config(), members: &self.nodes, adjacency: &self.adjacency }
    }

    pub(super) fn rollout(&self) -> Option<&Rollout> {
        find_rollout::<N>(self.sim.config())
    }

    pub(super) fn note_busy_node(&self) {
        if !self.are_nodes_busy.replace(true) {
            self.idle_divergence.take();
        }
    }

    pub(super) fn find_idle_divergence(&self) -> Option<Failure> {
        self.idle_divergence.borrow().clone()
    }

    /// Adds a node to those that are compared, because its final request has come.
    /// If the others have converged without it, they are compared again.
    pub(super) fn admit_node(&self, id: NodeId, node: &N) {
        let is_new = self.sim.mailbox.add_remaining(id);
        if is_new && !self.sim.convergences.is_empty() {
            self.progress.duties[id.index()].set(Duty::Checks);
        }
        if is_new || self.are_nodes_busy.get() {
            self.observe(id, node);
        }
    }

    /// Keeps the values of a node, from its final request until it and all the others have converged.
    pub(super) fn observe(&self, id: NodeId, node: &N) {
        let remaining = self.sim.mailbox.remaining.borrow();
        if !remaining.contains(&id) {
            return;
        }

        // The duties of all nodes end together, and begin again together. So once all have converged, one
        // node shows whether that still holds.
        if self.have_converged.get() && self.progress.has_ended(id) {
            return;
        }

        let has_converged = |other| remaining.contains(&other) && self.progress.has_ended(other);
        self.have_converged.set(self.nodes.iter().all(has_converged));
        if !self.have_converged.get() {
            self.values.borrow_mut().update(&self.sim.convergences, id, node);
        }
    }

    /// Ends the duty of all nodes if they have converged, and otherwise returns how they differ.
    /// Nothing is compared while a step is open, because that may still change them.
    pub(super) fn check_convergence(&self) -> Option<Failure> {
        if self.progress.open_step_count.get() > 0 {
            return None;
        }

        let values = self.values.borrow();
        let is_excused = self.rollout().is_some_and(Rollout::excuses_missing_data);
        let divergence = if is_excused { None } else { values.find_divergence(&self.sim.convergences) };
        let Some(Divergence { node, text, place }) = divergence else {
            for id in self.nodes.iter() {
                self.progress.duties[id.index()].set(Duty::Nothing);
            }
            return None;
        };

        // An unreliable network may delay a message, and a node could become busy meanwhile.
        let is_of_idle_nodes = !self.are_nodes_busy.get() && !self.has_unreliable_network;
        let failure = Failure::new(FailureKind::Divergence, "converges", &to_error(text.clone(), place));
        let failure = Failure { culprit: Some(*node), is_of_idle_nodes, ..failure };
        if is_of_idle_nodes {
            self.idle_divergence.replace(Some(failure.clone()));
        }
        Some(failure)
    }
}

/// Returns the duty of each node and client. One that shrinking has removed has none, and for a node, its
/// convergence counts as a check.
fn list_duties<N: Node>(sim: &Sim<N>, members: &Members, nodes: &Members) -> Vec<Duty> {
    let mut duties = Duty::list_whole(&sim.plan);
    for (id, duty) in (0..).map(NodeId).zip(&mut duties) {
        if !members.contains(id) {
            *duty = Duty::Nothing;
        } else if nodes.contains(id) && !sim.convergences.is_empty() {
            *duty = Duty::Checks;
        }
    }
    duties
}

impl<N: Node> Drop for Run<N> {
    fn drop(&mut self) {
        if self.is_uncounted {
            return;
        }

        let mut counts = self.progress.counts.borrow_mut();
        counts.requests.extend(self.sim.mailbox.attempts.take().into_values());
        lock(&self.session.findings.counts).add_run(&counts);
    }
}
