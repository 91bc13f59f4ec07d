//! Builds the simulator for a scenario. This module is compiled again for each node type.

use std::sync::Arc;

use rumormill_harness::panics::catch_node_panic;

use super::supervision::Supervision;
use crate::node::Node;
use crate::scenario::gone_nodes::JudgedFaults;
use crate::scenario::variation::to_rare_path_switch;
use crate::scenario::{DEFAULT_SETTLE, Scenario, default_max_events};
use crate::sim::network::RandomLoss;
use crate::sim::{IdleControl, Setup, Sim};
use crate::workload::convergence::is_convergence;
use crate::workload::{EventCollector as _, RunContext, Workload};

pub(crate) type ConfigOf<N> = <<N as Node>::Workload as Workload>::Config;
pub(crate) type CollectorOf<N> = <<N as Node>::Workload as Workload>::Witness;

/// A simulator that collects the events which the judge of its workload needs.
pub(crate) type JudgedSim<'a, N> = Sim<'a, N, CollectorOf<N>>;

/// Returns a simulator that has not started, and reports its handlers to the supervision.
pub(crate) fn build_sim<'a, N: Node<Workload: Workload>>(
    scenario: &Scenario,
    setup: Setup<N>,
    supervision: &Supervision,
) -> JudgedSim<'a, N> {
    // The judge leaves out the nodes that fail permanently.
    let mut collector = N::Workload::witness(&setup.members);
    let removed = scenario.permanently_down();
    if !removed.is_empty() {
        collector.leave_out(&removed);
    }
    if let Some(regions) = &scenario.regions {
        let survivors = regions.with_nodes(&|node| setup.members.contains(node) && !removed.contains(node));
        collector.divide(&survivors);
    }

    let rare_paths = to_rare_path_switch(scenario, setup.storm_end);
    let mut sim = Sim::with_start_date(setup, collector, scenario.start_date);
    sim.set_rare_paths(rare_paths);
    if !removed.is_empty() && scenario.tolerates().is_some() {
        sim.set_gone_nodes(removed);
    }
    sim.report_handlers_to(supervision.status());

    // Replicas merge documents, so an exchange that never ends would make their runs too slow to finish.
    if const { is_convergence::<N::Workload>() } {
        check_exchanges(&mut sim, scenario, supervision);
    }
    sim
}

/// From now on, stops a run if an exchange of messages does not end. Returns false if the scenario allows
/// that.
pub(crate) fn check_exchanges<N: Node<Workload: Workload>>(
    sim: &mut JudgedSim<'_, N>,
    scenario: &Scenario,
    supervision: &Supervision,
) -> bool {
    // A higher limit on events says that the nodes are meant to be that busy. Hosts may stream forever.
    let is_checked = scenario.max_events <= default_max_events() && !scenario.is_of_hosts();
    if is_checked {
        sim.check_exchanges(to_idle_control::<N>(scenario, supervision));
    }
    is_checked
}

/// Returns a function that runs the nodes of a scenario without requests and faults, and says whether they
/// keep an exchange of messages going by design, as with a token.
fn to_idle_control<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    supervision: &Supervision,
) -> IdleControl {
    let idle = Scenario {
        operations: Some(Vec::new()),
        faults: Vec::new(),
        nemesis: None,
        deviations: Vec::new(),
        max_events: default_max_events(),
        ..scenario.clone()
    };
    let status = Arc::clone(supervision.status());

    Arc::new(move |until| {
        let setup = Setup { operations: Vec::new(), end: until + DEFAULT_SETTLE, ..idle.setup::<N>() };
        let collector = N::Workload::witness(&setup.members);
        let mut sim = Sim::with_start_date(setup, collector, idle.start_date).without_digest();
        sim.set_random_loss(RandomLoss::Off);
        sim.report_handlers_to(&status);
        catch_node_panic(|| sim.has_perpetual_exchange()).unwrap_or(false)
    })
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
