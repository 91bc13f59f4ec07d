//! Builds the simulator for a scenario. This module is compiled again for each node type.

use std::sync::Arc;

use rumormill_engine::node::{Invariants, Node};
use rumormill_engine::scenario::draw::draw_setup;
use rumormill_engine::scenario::gone_nodes::JudgedFaults;
use rumormill_engine::scenario::source::{FromScenario, NodeSource};
use rumormill_engine::scenario::variation::to_rare_path_switch;
use rumormill_engine::scenario::{DEFAULT_SETTLE, Scenario, default_max_events};
use rumormill_engine::sim::network::RandomLoss;
use rumormill_engine::sim::{IdleControl, Setup, Sim};
use rumormill_engine::workload::{EventCollector as _, RunContext, Workload};
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::node::roles::layout::{RoleLayout, show_to_handlers};

use super::supervision::Supervision;

pub(crate) type CollectorOf<N> = <<N as Node>::Workload as Workload>::Witness;

/// A simulator that collects the events which the judge of its workload needs.
pub(crate) type JudgedSim<'a, N> = Sim<'a, N, CollectorOf<N>>;

/// Nodes in Rust as a subject. It owns their source, so any thread can repeat their runs.
pub struct NodeSubject<N: Node<Workload: Workload>>(Option<Arc<dyn NodeSource<N>>>);

impl<N: Node<Workload: Workload>> NodeSubject<N> {
    /// The subject whose settings are those in its scenarios.
    pub const PLAIN: &'static NodeSubject<N> = &NodeSubject(None);

    pub fn new(source: impl NodeSource<N> + 'static) -> NodeSubject<N> {
        NodeSubject(Some(Arc::new(source)))
    }

    pub fn source(&self) -> &dyn NodeSource<N> {
        self.0.as_deref().unwrap_or(&FromScenario)
    }

    /// Returns the complete input of the simulator for a scenario that this subject has checked.
    pub fn draw_setup(&self, scenario: &Scenario) -> Setup<N> {
        draw_setup(scenario, self.source())
    }
}

impl<N: Node<Workload: Workload>> Clone for NodeSubject<N> {
    fn clone(&self) -> NodeSubject<N> {
        NodeSubject(self.0.clone())
    }
}

/// What the simulators of one scenario share. They must run on the thread that has created it.
pub(crate) struct SimBuilder<N: Node<Workload: Workload>> {
    pub(crate) subject: NodeSubject<N>,
    pub(crate) roles: Option<Arc<RoleLayout>>,
    pub(crate) supervision: Supervision,
}

impl<N: Node<Workload: Workload>> SimBuilder<N> {
    /// Returns a guard that makes node ids print as names of roles, such as "replica0", until it is dropped.
    /// Every run needs the guard, because a node can print an id.
    pub(crate) fn show_roles(&self, scenario: &Scenario) -> Option<NodeLabels> {
        self.roles.as_deref().map(|layout| show_to_handlers(layout, scenario.nodes))
    }

    /// Returns a simulator that has not started, and that checks the invariants of its nodes.
    pub(crate) fn build<'a>(&self, scenario: &Scenario, setup: Setup<N>) -> JudgedSim<'a, N> {
        let (mut sim, invariants) = self.build_unchecked(scenario, setup);
        sim.attach_invariants(invariants);
        sim
    }

    /// Returns such a simulator, and the invariants, which it does not check.
    pub(crate) fn build_unchecked<'a>(
        &self,
        scenario: &Scenario,
        mut setup: Setup<N>,
    ) -> (JudgedSim<'a, N>, Invariants<N>) {
        let invariants = self.subject.source().begin_run(scenario, &mut setup);

        // The judge leaves out the nodes that fail permanently.
        let mut collector = N::Workload::witness(&setup.members);
        let removed = scenario.permanently_down();
        if !removed.is_empty() {
            collector.leave_out(&removed);
        }
        if let Some(regions) = &scenario.regions {
            let is_survivor = |node| setup.members.contains(node) && !removed.contains(node);
            collector.divide(&regions.with_nodes(&is_survivor));
        }

        let rare_paths = to_rare_path_switch(scenario, setup.storm_end);
        let mut sim = Sim::with_start_date(setup, collector, scenario.start_date);
        sim.set_roles(self.roles.clone());
        sim.set_rare_paths(rare_paths);
        if !removed.is_empty() && scenario.tolerates().is_some() {
            sim.set_gone_nodes(removed);
        }
        sim.report_handlers_to(self.supervision.status());

        // Replicas merge documents, so an exchange that never ends would make their runs too slow to finish.
        if const { N::Workload::COMPARES_VIEWS } {
            self.check_exchanges(&mut sim, scenario);
        }
        (sim, invariants)
    }

    /// From now on, stops a run if an exchange of messages does not end. Returns false if the scenario allows
    /// that.
    pub(crate) fn check_exchanges(&self, sim: &mut JudgedSim<'_, N>, scenario: &Scenario) -> bool {
        // A higher limit on events says that the nodes are meant to be that busy. A stream may flow forever.
        let is_checked = scenario.max_events <= default_max_events() && !scenario.traits.sends_packets;
        if is_checked {
            sim.check_exchanges(self.to_idle_control(scenario));
        }
        is_checked
    }

    /// Returns a function that runs the nodes of a scenario without requests and faults, and says whether
    /// they keep an exchange of messages going by design, as with a token.
    fn to_idle_control(&self, scenario: &Scenario) -> IdleControl {
        let idle = Scenario {
            operations: Some(Vec::new()),
            max_events: default_max_events(),
            ..scenario.without_faults()
        };
        let status = Arc::clone(self.supervision.status());
        let subject = self.subject.clone();

        Arc::new(move |until| {
            let end = until + DEFAULT_SETTLE;
            let setup = Setup { operations: Vec::new(), end, ..subject.draw_setup(&idle) };
            let collector = N::Workload::witness(&setup.members);
            let mut sim = JudgedSim::with_start_date(setup, collector, idle.start_date).without_digest();
            sim.set_random_loss(RandomLoss::Off);
            sim.report_handlers_to(&status);
            catch_node_panic(|| sim.has_perpetual_exchange()).unwrap_or(false)
        })
    }
}

/// Collects the judge's inputs other than the history: members, faults, times and the message count.
pub(crate) fn to_run_context<'a, N: Node<Workload: Workload>>(
    sim: &'a JudgedSim<'_, N>,
    faults: &'a JudgedFaults<'a>,
) -> RunContext<'a> {
    let counters = sim.counters();
    RunContext {
        members: faults.history.members,
        wipes: sim.wipes(),
        crashes: sim.crashes(),
        grace: None,
        fault_log: faults,
        storm_end: faults.history.storm_end,
        ended: sim.now(),
        messages: counters.sent.saturating_sub(counters.services),
    }
}
