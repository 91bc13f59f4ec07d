//! The second rival: the walks of moonpool-walk with their default schedule. They choose the messages and the
//! restarts, and the cluster of the [hand-written test](crate::harness) carries them out.

use std::ops::Range;

use moonpool_walk::{Cx, Model, Phase, Walk};
use rumormill::NodeId;
use rumormill::node::Node;
use rumormill::scenario::Scenario;
use rumormill::workload::Workload;

use crate::harness::{Cluster, Sent};

/// The weight of a timer and of a request. A delivery has 45.
const ACTION_WEIGHT: u32 = 20;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Timer,
    Request,
}

struct WalkedCluster<N: Node<Workload: Workload>> {
    cluster: Cluster<'static, N>,
    down_nodes: Vec<NodeId>,
}

/// Returns whether any of these walks fails.
pub fn has_failing_run<N: Node<Workload: Workload>>(scenario: &Scenario, runs: Range<u64>) -> bool {
    // A model may borrow nothing, and a search makes only a few of these calls.
    let setup = &*Box::leak(Box::new(scenario.setup::<N>()));
    let load = &*Box::leak(Box::new(scenario.workload_config::<N::Workload>()));
    let to_model = move |cx: &mut Cx<'_, WalkedCluster<N>>| {
        let mut model =
            WalkedCluster { cluster: Cluster::new(setup, load, cx.seed()), down_nodes: Vec::new() };
        model.send_all(cx);
        model
    };

    // The cluster settles by itself, in the order of its timers.
    let walk = Walk::new().model(to_model).quiet_steps(0).env_prefix(None);
    walk.first_seed(runs.start).seeds(runs.end - runs.start).try_run().is_err()
}

impl<N: Node<Workload: Workload>> WalkedCluster<N> {
    fn send_all(&mut self, cx: &mut Cx<'_, Self>) {
        for sent in self.cluster.bag.drain(..) {
            cx.send(sent);
        }
    }

    fn finish_input(&mut self, node: Option<NodeId>, cx: &mut Cx<'_, Self>) {
        if let Some(node) = node {
            self.cluster.perform(node, u64::MAX);
            self.send_all(cx);
        }
    }
}

impl<N: Node<Workload: Workload>> Model for WalkedCluster<N> {
    type Msg = Sent<N>;
    type Node = NodeId;
    type Action = Action;
    type Event = ();

    fn new(_: &mut Cx<'_, Self>) -> Self {
        unreachable!("the walk has a function that makes its models")
    }

    fn actions() -> &'static [Action] {
        &[Action::Timer, Action::Request]
    }

    fn weight(_: Action, phase: Phase) -> u32 {
        if phase == Phase::Chaos { ACTION_WEIGHT } else { 0 }
    }

    fn act(&mut self, action: Action, cx: &mut Cx<'_, Self>) {
        let node = match action {
            Action::Timer => cx.rng().pick(&self.nodes()).copied(),
            Action::Request => self.cluster.find_next_request_node(),
        };
        let Some(node) = node else { return };

        let handler = match action {
            Action::Timer if self.is_up(&node) => self.cluster.fire_timers(node).then_some(node),
            Action::Request if self.is_up(&node) => self.cluster.send_next_request(),
            Action::Timer | Action::Request => None,
        };
        self.finish_input(handler, cx);
    }

    fn deliver(&mut self, sent: Sent<N>, cx: &mut Cx<'_, Self>) {
        let receiver = self.is_up(&sent.1).then(|| self.cluster.deliver(sent));
        self.finish_input(receiver, cx);
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.cluster.setup.members.iter().collect()
    }

    fn is_up(&self, node: &NodeId) -> bool {
        !self.down_nodes.contains(node)
    }

    fn crash(&mut self, node: &NodeId, _: &mut Cx<'_, Self>) {
        self.down_nodes.push(*node);
    }

    fn restart(&mut self, node: &NodeId, cx: &mut Cx<'_, Self>) {
        self.down_nodes.retain(|down| down != node);
        self.cluster.restart(*node);
        self.finish_input(Some(*node), cx);
    }

    fn check(&mut self) {
        assert!(!self.cluster.breaks_invariant(), "an invariant is broken");
    }

    fn finish(&mut self) {
        assert!(!self.cluster.ends_wrong(), "the history is wrong");
    }
}
