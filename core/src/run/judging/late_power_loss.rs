//! The power loss that ends a run in which a node has kept running after a failed sync.
//!
//! Such a node may trust data that only its page cache has. That shows only if it writes again, and then
//! loses power. So the run goes on with a write, the power loss, and another settling with its final
//! requests. This module is compiled again for each node type.

use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::Node;
use crate::run::execution::build::{ConfigOf, JudgedSim};
use crate::scenario::Scenario;
use crate::scenario::draw::read_or_write;
use crate::workload::{Phase, ReadOrWrite, Workload};

/// Maximum number of nodes that get the write, because each write may reach all others.
const MAX_WRITERS: usize = 16;

/// How far a run has got with its late power loss.
#[derive(Default)]
pub(super) struct LatePowerLoss {
    /// The nodes that have got the final request. `Some` once the writes were sent.
    readers: Option<IndexSet<NodeId>>,
    /// The time of the final requests that follow the power loss.
    pub(super) settled: Option<Time>,
}

impl LatePowerLoss {
    /// Continues a simulation that has reached its end. Returns false if the run is over.
    pub(super) fn go_on<N: Node<Workload: Workload>>(
        &mut self,
        scenario: &Scenario,
        load: &ConfigOf<N>,
        sim: &mut JudgedSim<'_, N>,
    ) -> bool {
        let victims = sim.list_postponed_power_losses();
        if victims.is_empty() {
            return false;
        }

        let Some(readers) = &self.readers else {
            let final_entries = sim.history().iter().filter(|entry| entry.phase == Phase::Final);
            self.readers = Some(final_entries.map(|entry| entry.node).collect());
            write_once_more::<N>(load, sim);
            return true;
        };

        sim.extend_load();
        for node in victims {
            sim.interrupt_power(node);
        }

        let settled = sim.end() + scenario.settle;
        if let Some(read) = N::Workload::final_request() {
            let targets: Vec<_> = readers.iter().map(|node| (settled, *node)).collect();
            sim.repeat_final_request(&read, read_or_write::<N::Workload>(&read), &targets);
        }
        sim.postpone_end(settled);
        self.settled = Some(settled);
        true
    }
}

/// Sends the write of the check of recovery to the nodes that have had clients. They may refuse it.
/// Clients with state have no way to send it.
fn write_once_more<N: Node<Workload: Workload>>(load: &ConfigOf<N>, sim: &mut JudgedSim<'_, N>) {
    let Some(plan) = N::Workload::recovery_plan(load, sim.history()) else { return };
    if let Some(to_write) = plan.write
        && N::Workload::memory().is_none()
    {
        let at = sim.end() + Span::from_nanos(1);
        let nodes: IndexSet<NodeId> = sim.history().iter().map(|entry| entry.node).collect();
        for (attempt, node) in (0..).zip(nodes).take(MAX_WRITERS) {
            sim.repeat_final_request(&to_write(attempt), ReadOrWrite::Changes, &[(at, node)]);
        }
    }
}
