//! Makes the randomly generated operations and faults of a scenario explicit, so that the shrinker and users can edit them.

use super::{DrawnSchedule, Protocol};
use crate::base::id::ClientId;
use crate::base::time::Time;
use crate::scenario::document::Raw;
use crate::scenario::{ExplicitOperation, Scenario, groups};
use crate::sim::{Observer, TraceEvent, WhenBusy};

/// Returns the scenario with its randomly generated operations, faults and groups listed explicitly. It produces the same run, event by event.
pub fn explicit(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let DrawnSchedule { mut operations, faults, when_busy, turns: worker_count } = protocol.drawn(scenario);
    if matches!(when_busy, WhenBusy::NextFree | WhenBusy::AnyFree) {
        // Only a run shows which client sends each request, and when.
        let mut recorder = RequestRecorder {
            scheduled: operations.into_iter().map(|operation| Some(operation.request)).collect(),
            worker_count,
            operations: Vec::new(),
        };
        protocol.run(scenario, None, Some(&mut recorder));
        operations = recorder.operations;
    }
    Scenario {
        operations: Some(operations),
        faults,
        nemesis: None,
        groups: groups::with_explicit_nodes(scenario),
        ..scenario.clone()
    }
}

/// Records the requests of clients during a run.
struct RequestRecorder {
    /// The request of each operation of the load, until it begins. Operations with higher indices are final reads, which are not recorded.
    scheduled: Vec<Option<Raw>>,
    /// Number of workers. Replacement clients are recorded under the id of their worker. `None` if clients have state.
    worker_count: Option<u32>,
    operations: Vec<ExplicitOperation>,
}

impl Observer for RequestRecorder {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Invoke(index, ClientId(client), node, request, _) = *event
            && let Some(scheduled) = self.scheduled.get_mut(index).and_then(Option::take)
        {
            // A stateless client sends the scheduled request. Record that form, because an external program gets its value padded to a long text.
            let (client, request) = match self.worker_count {
                Some(count) => (client % count, scheduled),
                None => (client, Raw(request.body())),
            };
            self.operations.push(ExplicitOperation { at: now, client, node, request });
        }
    }
}
