//! Lets the load of a run go on after its time limit, for as long as its workload asks for that.
//! This module is compiled again for each node type.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::gone_nodes::JudgedFaults;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::workload::{RunContext, Workload};

use super::{DEFAULT_QUIET_TIME, Limit, find_chosen_settle};
use crate::execution::build::{JudgedSim, to_run_context};

/// The state of a [load that goes on](Workload::LOAD_EXTENSION).
pub(crate) struct LoadExtender<'s, N: Node<Workload: Workload>> {
    scenario: &'s Scenario,
    load: &'s LoadOf<N>,
    /// The end of the load so far. `None` once the cluster settles, and if the workload extends no load.
    load_end: Option<Time>,
    /// The limit that has ended the load, if the workload has not.
    pub(crate) limit: Option<Limit>,
}

impl<'s, N: Node<Workload: Workload>> LoadExtender<'s, N> {
    /// Returns the extender for a simulation that has not started.
    /// If the workload may extend its load, this also makes the simulation stop at the end of that load.
    pub(crate) fn attach(scenario: &'s Scenario, load: &'s LoadOf<N>, sim: &mut JudgedSim<'_, N>) -> Self {
        let mut extender = LoadExtender { scenario, load, load_end: None, limit: None };
        if N::Workload::LOAD_EXTENSION.is_some() {
            let storm_end = sim.fault_history().storm_end;
            sim.postpone_end(storm_end);
            extender.load_end = Some(storm_end);
        }
        extender
    }

    /// Continues a simulation that has reached the end of its load. Returns false if the run is over.
    ///
    /// Schedules the further operations that the workload asks for, or the time to settle if it asks for
    /// none. If the load has already gone on for too long, sets `limit` and ends the run.
    pub(crate) fn go_on(&mut self, sim: &mut JudgedSim<'_, N>) -> bool {
        let Some(extend) = N::Workload::LOAD_EXTENSION else { return false };
        // `load_end` stays `None` unless more operations follow, so the call after settling ends the run.
        let Some(load_end) = self.load_end.take() else { return false };

        let faults = JudgedFaults { history: sim.fault_history(), scenario: self.scenario };
        let context = RunContext { ended: sim.end(), ..to_run_context(sim, &faults) };
        let operations = extend(self.load, sim.history(), sim.collector(), &context);
        let Some(last_at) = operations.last().map(|operation| operation.at) else {
            sim.postpone_end(load_end + self.scenario.settle);
            return true;
        };

        // The load may go on for `settle`, and longer only if the user has not chosen that time.
        let more = if find_chosen_settle(self.scenario).is_some() { Span::ZERO } else { DEFAULT_QUIET_TIME };
        if load_end >= faults.history.storm_end + self.scenario.settle + more {
            self.limit = Some(Limit::Load(more));
            return false;
        }

        for operation in operations {
            sim.add_operation(operation);
        }
        sim.postpone_end(last_at);
        self.load_end = Some(last_at);
        true
    }
}
