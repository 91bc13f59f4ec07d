//! Makes the randomly generated operations and faults of a scenario explicit, so that the shrinker and users can edit them.

use super::{Drawn, Protocol};
use crate::base::id::ClientId;
use crate::base::time::Time;
use crate::scenario::document::Raw;
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::{Observer, TraceEvent, WhenBusy};

/// Returns the scenario with its randomly generated operations and faults listed explicitly. It produces the same run, event by event.
pub fn explicit(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let Drawn { mut operations, faults, when_busy, turns } = protocol.drawn(scenario);
    if matches!(when_busy, WhenBusy::NextFree | WhenBusy::AnyFree) {
        // Only a run shows which client sends each request, and when.
        let mut recorder = RequestRecorder {
            is_invoked: vec![false; operations.len()],
            worker_count: turns,
            operations: Vec::new(),
        };
        protocol.run(scenario, None, Some(&mut recorder));
        operations = recorder.operations;
    }
    Scenario { operations: Some(operations), faults, nemesis: None, ..scenario.clone() }
}

/// Records the requests of clients during a run.
struct RequestRecorder {
    /// For each operation of the load, whether it has begun. Operations with higher indices are final reads, which are not recorded.
    is_invoked: Vec<bool>,
    /// Number of workers. Replacement clients are recorded under the id of their worker.
    worker_count: Option<u32>,
    operations: Vec<ExplicitOperation>,
}

impl Observer for RequestRecorder {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Invoke(index, ClientId(client), node, request, _) = *event
            && let Some(is_invoked) = self.is_invoked.get_mut(index)
            && !std::mem::replace(is_invoked, true)
        {
            let client = self.worker_count.map_or(client, |count| client % count);
            self.operations.push(ExplicitOperation { at, client, node, request: Raw(request.body()) });
        }
    }
}
