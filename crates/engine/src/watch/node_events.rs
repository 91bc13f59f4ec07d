//! The events of nodes that observers understand: those about values, counters and the membership.
//! They are recognised by their type or their JSON, so this module knows no protocol.

use rumormill_node::workload::membership;

use crate::base::value::Value;
use crate::node::wire::{Payload, decode};
use crate::watch::descriptions::bodies::body_type;
use crate::workload::counter::{self, Slot};
use crate::workload::deliveries;

/// What happened to a value at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateKind {
    /// The node did not have the value.
    New,
    /// The node did not have the value, and got it from anti-entropy repair.
    Repair,
    /// The node already had the value.
    Known,
    /// A message or a client delivered the value, but the next read lacks it: the node did not keep it.
    Ignored,
    /// The node had the value, but a read lacks it.
    Gone,
}

impl UpdateKind {
    /// Returns whether this update gives the node a value that it lacked.
    pub const fn is_new(self) -> bool {
        matches!(self, UpdateKind::New | UpdateKind::Repair)
    }
}

/// A decoded event that a node emitted: about a value, a counter or the membership.
pub enum NodeEvent {
    /// The node received a value.
    Value(Value, UpdateKind),
    /// The node added `delta` to its own slot of a counter.
    /// `extent` is the sum of `|delta|` over all increments of the slot so far.
    Added { slot: Slot, delta: i64, extent: u64 },
    /// The node knows a prefix of the slot's increments. `extent` is the sum of `|delta|` over that prefix.
    Learned { slot: Slot, extent: u64 },
    /// The node changed its list of members.
    Membership(membership::Event),
}

/// Decodes a delivery, membership or counter event: by a downcast if it has one of these Rust types,
/// otherwise from its JSON.
pub fn decode_event(event: &dyn Payload) -> Option<NodeEvent> {
    if let Some(event) = event.as_any() {
        if let Some(event) = event.downcast_ref::<deliveries::Event>() {
            return Some(event.clone().into());
        }
        if let Some(event) = event.downcast_ref::<membership::Event>() {
            return Some(NodeEvent::Membership(*event));
        }
        if let Some(event) = event.downcast_ref::<counter::Event>() {
            return Some(event.clone().into());
        }
    }

    let body = event.body();
    let tag = body_type(&body);
    if let Ok(event) = decode::<deliveries::Event>(&tag, &body) {
        return Some(event.into());
    }
    if let Ok(event) = decode::<membership::Event>(&tag, &body) {
        return Some(NodeEvent::Membership(event));
    }
    decode::<counter::Event>(&tag, &body).ok().map(NodeEvent::from)
}

impl From<deliveries::Event> for NodeEvent {
    fn from(event: deliveries::Event) -> NodeEvent {
        match event {
            deliveries::Event::Delivered { value, .. } => NodeEvent::Value(value, UpdateKind::New),
            deliveries::Event::Repaired { value } => NodeEvent::Value(value, UpdateKind::Repair),
            deliveries::Event::Redundant { value } => NodeEvent::Value(value, UpdateKind::Known),
        }
    }
}

impl From<counter::Event> for NodeEvent {
    fn from(event: counter::Event) -> NodeEvent {
        match event {
            counter::Event::Added { slot, delta, extent } => NodeEvent::Added { slot, delta, extent },
            counter::Event::Learned { slot, extent } => NodeEvent::Learned { slot, extent },
        }
    }
}

/// Returns whether an event reports values or counter increments that a node has.
pub fn is_about_values(event: &dyn Payload) -> bool {
    !matches!(decode_event(event), None | Some(NodeEvent::Membership(_)))
}
