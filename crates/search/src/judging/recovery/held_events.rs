//! Keeps the events of the check from the observers of the run, until it is known whether the check has
//! failed.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::{Members, NodeId, NodeSet};
use rumormill_engine::base::time::Time;
use rumormill_engine::base::topology::Topology;
use rumormill_engine::node::inspection::{InspectedState, Snapshot};
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::watch::trace::{FORMAT, Header, Tracer};
use rumormill_engine::watch::trace_reader::replay_trace;
use serde::Deserialize;

/// Maximum number of values in all states that are kept. Later changes are not seen.
const MAX_STATE_VALUES: usize = 500_000;

/// Events in the form of a trace. The default keeps nothing, for a run without observers.
#[derive(Debug, Default)]
pub struct HeldEvents {
    tracer: Option<Tracer<Vec<u8>>>,
    /// The states of the nodes, which no trace has. `None` if the observer does not want them.
    states: Option<HeldStates>,
}

#[derive(Debug, Default)]
struct HeldStates {
    input_count: usize,
    /// The number of values that further states may have.
    room: usize,
    /// The node after each handler, by the number of the handler's input.
    by_input: IndexMap<usize, (NodeId, Snapshot)>,
    /// The number of each node's latest input that has a snapshot.
    latest: IndexMap<NodeId, usize>,
}

impl HeldEvents {
    /// Begins to keep the events of a cluster with these members.
    pub fn new(members: &Members) -> HeldEvents {
        // The events are kept as a trace in memory. Its replay checks them against the header's node ids, so
        // the other fields are placeholders.
        let header = Header {
            trace: FORMAT,
            version: "",
            scenario: "",
            seed: 0,
            nodes: members.id_count(),
            absent: &NodeSet::default(),
            topology: Topology::Total,
            topology_seed: None,
            value_sizes: None,
            protocol: "",
        };
        HeldEvents { tracer: Some(Tracer::new(Vec::new(), &header)), states: None }
    }

    /// Begins to keep what this observer wants to see.
    pub(crate) fn for_observer(members: &Members, observer: &dyn Observer) -> HeldEvents {
        let mut events = HeldEvents::new(members);
        if observer.wants_states() {
            events.states = Some(HeldStates { room: MAX_STATE_VALUES, ..HeldStates::default() });
        }
        events
    }

    /// Returns the observer that keeps the events.
    pub fn as_observer(&mut self) -> Option<&mut dyn Observer> {
        if self.tracer.is_some() { Some(self) } else { None }
    }

    /// Shows the observer the events up to this time.
    pub(super) fn replay_until(self, end: Time, observer: &mut dyn Observer) {
        let Some(trace) = self.tracer.and_then(|tracer| tracer.finish().ok()) else { return };
        let lines: Vec<_> = trace.split_inclusive(|byte| *byte == b'\n').collect();
        let count = lines.partition_point(|line| match serde_json::from_slice(line) {
            Ok(TimedLine { at_ns }) => at_ns <= end.as_nanos(),
            // The header has no time.
            Err(_) => true,
        });
        let length: usize = lines[..count].iter().map(|line| line.len()).sum();

        // The replay counts the inputs again, to find the state that belongs to each.
        let states = HeldStates { input_count: 0, ..self.states.unwrap_or_default() };
        // A payload that cannot be written as JSON ends the replay, as it would end a trace.
        _ = replay_trace(&trace[..length], &mut Replay { observer, states });
    }
}

impl Observer for HeldEvents {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let Some(tracer) = &mut self.tracer {
            tracer.see(now, event);
        }
        if let Some(states) = &mut self.states
            && is_input(event)
        {
            states.input_count += 1;
        }
    }

    fn wants_states(&self) -> bool {
        self.states.is_some()
    }

    fn see_state(&mut self, _: Time, node: NodeId, state: &InspectedState<'_>) {
        let Some(states) = &mut self.states else { return };
        let previous_input = states.latest.insert(node, states.input_count);
        let previous = previous_input.map(|input| &states.by_input[&input].1);
        let snapshot = Snapshot::new(state.0, previous, &mut states.room);
        states.by_input.insert(states.input_count, (node, snapshot));
    }
}

/// Passes events on, and after each input the state that its handler has left.
struct Replay<'a> {
    observer: &'a mut dyn Observer,
    states: HeldStates,
}

impl Observer for Replay<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.observer.see(now, event);
        if is_input(event) {
            self.states.input_count += 1;
            if let Some((node, snapshot)) = self.states.by_input.get(&self.states.input_count) {
                self.observer.see_state(now, *node, &InspectedState(snapshot));
            }
        }
    }
}

fn is_input(event: &TraceEvent<'_>) -> bool {
    use TraceEvent::{Deliver, Request, Start, Timer, Told};
    matches!(event, Deliver(..) | Request(..) | Start(..) | Timer(..) | Told(..))
}

/// Any line of a trace but its header.
#[derive(Deserialize)]
struct TimedLine {
    at_ns: u64,
}
