//! A run that has ended, and its size.

use rumormill_engine::scenario::Scenario;
use rumormill_search::Summary;

/// A scenario with the summary of its run.
#[derive(Clone)]
pub(crate) struct ScenarioRun {
    pub(crate) scenario: Scenario,
    pub(crate) summary: Summary,
}

impl ScenarioRun {
    /// Returns the number of requests, without the final reads.
    pub(crate) fn request_count(&self) -> usize {
        self.scenario.operations.as_ref().map_or(0, Vec::len)
    }

    pub(crate) fn fault_count(&self) -> usize {
        self.scenario.faults.len()
    }

    pub(crate) fn node_count(&self) -> u32 {
        self.scenario.members().present_count()
    }
}
