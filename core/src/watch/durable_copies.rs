//! Tracks which disks hold given values, to detect when a wipe destroys the last durable copy.
//!
//! The increments of a counter cannot be told apart, so for counters it tracks how much of each node's total
//! the other nodes know.
//!
//! This module knows no protocol. It uses the events in which nodes report their values.
//! Without such events, it assumes that a node holds every value that it received in a message or request.

use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::wire::{Payload, decode};
use crate::sim::{Observer, TraceEvent};
use crate::watch::recording::body_type;
use crate::workload::counter::{self, Slot};

/// An observer that tracks the disks of a run.
#[derive(Debug)]
pub struct DurableCopies<'a> {
    values: Vec<ValueCopies<'a>>,
    /// For each counter slot, the extent that each node knows.
    ///
    /// A slot holds the increments that one node accepted.
    /// Its extent is the sum of their absolute values, so it only grows.
    slots: IndexMap<Slot, IndexMap<NodeId, u64>>,
    /// Whether a wipe destroyed the last copy of some increment.
    has_lost_increment: bool,
}

#[doc(hidden)]
pub use DurableCopies as Disks;

/// The nodes that hold a value, according to their own events and according to the messages that they
/// received.
#[derive(Debug)]
struct ValueCopies<'a> {
    value: &'a Value,
    /// Nodes that emitted an event with the value.
    reported: Holders,
    /// Nodes that received the value in a message or request.
    received: Holders,
}

#[derive(Debug, Default)]
struct Holders {
    nodes: IndexSet<NodeId>,
    /// Whether a wipe has ever left `nodes` empty.
    was_lost: bool,
}

impl Holders {
    fn wipe(&mut self, node: NodeId) {
        let was_holder = self.nodes.swap_remove(&node);
        self.was_lost |= was_holder && self.nodes.is_empty();
    }
}

impl<'a> ValueCopies<'a> {
    fn new(value: &'a Value) -> ValueCopies<'a> {
        ValueCopies { value, reported: Holders::default(), received: Holders::default() }
    }

    /// Returns whether the last copy was lost. Received messages count only if no node has reported the
    /// value.
    fn is_lost(&self) -> bool {
        self.reported.was_lost || (self.reported.nodes.is_empty() && self.received.was_lost)
    }
}

impl<'a> DurableCopies<'a> {
    /// Creates an observer for these values, or for the increments of counters if `values` is empty.
    pub fn new(values: &'a [Value]) -> DurableCopies<'a> {
        DurableCopies {
            values: values.iter().map(ValueCopies::new).collect(),
            slots: IndexMap::default(),
            has_lost_increment: false,
        }
    }

    /// Returns whether every tracked value lost its last durable copy at some time.
    /// For a counter, returns whether any increment did.
    pub fn has_lost_all_copies(&self) -> bool {
        if self.values.is_empty() {
            self.has_lost_increment
        } else {
            self.values.iter().all(ValueCopies::is_lost)
        }
    }

    crate::former_name!(all_gone => has_lost_all_copies(self: &Self) -> bool);

    /// Records the extent of a counter slot that `node` reports in `event`. Other events are ignored.
    fn record_increments(&mut self, node: NodeId, event: &dyn Payload) {
        let body = event.body();
        let Ok(event) = decode::<counter::Event>(&body_type(&body), &body) else { return };
        let (counter::Event::Added { slot, extent, .. } | counter::Event::Learned { slot, extent }) = event;
        let max_extent = self.slots.entry(slot).or_default().entry(node).or_default();
        *max_extent = extent.max(*max_extent);
    }

    /// Removes the copies on the disk of `node`, and records whether any of them was the last one.
    fn wipe(&mut self, node: NodeId) {
        for copies in &mut self.values {
            copies.reported.wipe(node);
            copies.received.wipe(node);
        }
        for extents in self.slots.values_mut() {
            let wiped_extent = extents.swap_remove(&node).unwrap_or(0);
            // A slot of a counter holds the increments that one node has accepted, and an extent is how much
            // of them a node knows. An increment is lost if the wiped node knew more than any other node
            // does.
            self.has_lost_increment |=
                wiped_extent > 0 && extents.values().all(|extent| *extent < wiped_extent);
        }
    }

    fn record_report(&mut self, node: NodeId, event: &dyn Payload) {
        for copies in self.values.iter_mut().filter(|copies| event.mentions(copies.value)) {
            copies.reported.nodes.insert(node);
        }
    }

    fn record_receipt(&mut self, node: NodeId, payload: &dyn Payload) {
        for copies in self.values.iter_mut().filter(|copies| payload.mentions(copies.value)) {
            copies.received.nodes.insert(node);
        }
    }
}

impl Observer for DurableCopies<'_> {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        match event {
            // Without values to track, this observer tracks the increments of counters.
            TraceEvent::Event(node, event) if self.values.is_empty() => self.record_increments(*node, *event),
            TraceEvent::Event(node, event) => self.record_report(*node, *event),
            TraceEvent::Deliver(envelope, message) => self.record_receipt(envelope.dst, *message),
            // The target of a client's request counts as a holder, because it may acknowledge the value.
            TraceEvent::Invoke(_, _, node, request, _) => self.record_receipt(*node, *request),
            TraceEvent::Wipe(node) => self.wipe(*node),
            _ => {}
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}

/// An observer that tracks which of some nodes may still have their data, whatever that is.
/// A wiped node counts again after a message from a node that has it.
pub(crate) struct IntactDisks {
    all: IndexSet<NodeId>,
    intact: Holders,
    lost_at: Option<Time>,
}

impl IntactDisks {
    pub(crate) fn new(nodes: Vec<NodeId>) -> IntactDisks {
        let all: IndexSet<_> = nodes.into_iter().collect();
        IntactDisks { intact: Holders { nodes: all.clone(), was_lost: false }, all, lost_at: None }
    }

    /// Returns whether a wipe destroyed the last intact disk at or before `time`.
    pub(crate) fn has_lost_all_by(&self, time: Time) -> bool {
        self.lost_at.is_some_and(|lost_at| lost_at <= time)
    }
}

impl Observer for IntactDisks {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            // A wiped node counts as intact again after a message from an intact node, which may restore its
            // data.
            TraceEvent::Deliver(envelope, _)
                if self.intact.nodes.contains(&envelope.src) && self.all.contains(&envelope.dst) =>
            {
                self.intact.nodes.insert(envelope.dst);
            }
            TraceEvent::Wipe(node) => self.intact.wipe(*node),
            _ => {}
        }
        if self.intact.was_lost {
            self.lost_at.get_or_insert(now);
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
