//! Makes the randomly generated operations and faults of a scenario explicit, so that the shrinker and users can edit them.

use super::{DrawnSchedule, Protocol};
use crate::base::id::ClientId;
use crate::base::time::Time;
use crate::scenario::document::Raw;
use crate::scenario::{ExplicitOperation, Scenario, groups};
use crate::sim::{Observer, TraceEvent, WhenBusy};

/// Returns an equivalent scenario that lists its operations, faults and group members instead of drawing them. The run is the same.
pub fn explicit(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let DrawnSchedule { mut operations, faults, when_busy, turns: worker_count } = protocol.drawn(scenario);
    if matches!(when_busy, WhenBusy::NextFree | WhenBusy::AnyFree) {
        // A free client takes over the request of a busy one, so only a run shows which client sends each request, and when.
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
    /// The scheduled requests by operation index, each taken when it is sent. Final reads have higher indices and are not recorded.
    scheduled: Vec<Option<Raw>>,
    /// If clients are stateless, their initial number: client `c` is recorded as `c % worker_count`, the client that it replaced.
    worker_count: Option<u32>,
    operations: Vec<ExplicitOperation>,
}

impl Observer for RequestRecorder {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Invoke(index, ClientId(client), node, request, _) = *event
            && let Some(scheduled) = self.scheduled.get_mut(index).and_then(Option::take)
        {
            // Prefer the scheduled form of a stateless client's request: the sent form may be padded for an external program.
            let (client, request) = match self.worker_count {
                Some(count) => (client % count, scheduled),
                None => (client, Raw(request.body())),
            };
            self.operations.push(ExplicitOperation { at: now, client, node, request });
        }
    }
}
