//! Keeps the events of the check from the observers of the run, until it is known whether the check has failed.

use crate::base::id::{Members, NodeSet};
use crate::base::topology::Topology;
use crate::sim::Observer;
use crate::watch::trace::{FORMAT, Header, Tracer};
use crate::watch::trace_reader::replay_trace;

/// Events in the form of a trace. The default keeps nothing, for a run without observers.
#[derive(Debug, Default)]
pub struct HeldEvents(Option<Tracer<Vec<u8>>>);

impl HeldEvents {
    /// Begins to keep the events of a cluster with these members.
    pub fn new(members: &Members) -> HeldEvents {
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
        HeldEvents(Some(Tracer::new(Vec::new(), &header)))
    }

    /// Returns the observer that keeps the events.
    pub fn as_observer(&mut self) -> Option<&mut dyn Observer> {
        self.0.as_mut().map(|tracer| tracer as &mut dyn Observer)
    }

    pub(super) fn replay(self, observer: &mut dyn Observer) {
        if let Some(trace) = self.0.and_then(|tracer| tracer.finish().ok()) {
            // A payload that cannot be written as JSON ends the replay, as it would end a trace.
            _ = replay_trace(trace.as_slice(), observer);
        }
    }
}
