//! Keeps the events of the check from the observers of the run, until it is known whether the check has
//! failed.

use serde::Deserialize;

use crate::base::id::{Members, NodeSet};
use crate::base::time::Time;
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

    /// Shows the observer the events up to this time.
    pub(super) fn replay_until(self, end: Time, observer: &mut dyn Observer) {
        let Some(trace) = self.0.and_then(|tracer| tracer.finish().ok()) else { return };
        let lines = Vec::from_iter(trace.split_inclusive(|byte| *byte == b'\n'));
        let count = lines.partition_point(|line| {
            serde_json::from_slice(line).map_or(true, |TimedLine { at_ns }| at_ns <= end.as_nanos())
        });
        let length: usize = lines[..count].iter().map(|line| line.len()).sum();

        // A payload that cannot be written as JSON ends the replay, as it would end a trace.
        _ = replay_trace(&trace[..length], observer);
    }
}

/// Any line of a trace but its header.
#[derive(Deserialize)]
struct TimedLine {
    at_ns: u64,
}
