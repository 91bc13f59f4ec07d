//! Builds the simulator for a scenario. This module is compiled again for each node type.

use super::supervision::Supervision;
use crate::node::Node;
use crate::scenario::Scenario;
use crate::scenario::gone_nodes::JudgedFaults;
use crate::scenario::variation::to_rare_path_switch;
use crate::sim::{Setup, Sim};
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
    sim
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
