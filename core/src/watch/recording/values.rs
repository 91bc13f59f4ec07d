//! The values that spread in a run: their labels, and which nodes have them.

use indexmap::IndexMap;

use super::UpdateKind;
use super::bits::NodeBitSet;
use super::texts::tag;
use super::value_paths::RESERVED_KEYS;
use crate::base::hash::BuildWordHasher;
use crate::base::id::NodeId;
use crate::base::text::{printable, truncate_chars};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::wire::{Payload, decode};
use crate::watch::descriptions::Fields;
use crate::workload::counter::{self, Slot};
use crate::workload::{deliveries, membership};

const MAX_VALUE_LABEL_CHARS: usize = 60;

/// Returns the label of a value for reports and pictures.
pub fn label_of(value: &str) -> String {
    truncate_chars(&printable(value), MAX_VALUE_LABEL_CHARS).into_owned()
}

/// An event of a node about its values.
pub(super) enum NodeEvent {
    /// The node received a value.
    Value(Value, UpdateKind),
    /// A node added a number to its own slot of a counter. `extent` is the sum of the absolute values of all numbers in the slot.
    Added { slot: Slot, delta: i64, extent: u64 },
    /// The node knows the first increments of a slot, whose absolute values sum up to `extent`.
    Learned { slot: Slot, extent: u64 },
    /// The node changed its list of members.
    Membership(membership::Event),
}

/// Decodes a delivery, membership or counter event. Tries a downcast first, and falls back to a round trip through JSON.
pub(super) fn read_event(event: &dyn Payload) -> Option<NodeEvent> {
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
    let tag = tag(&body);
    let values = decode::<deliveries::Event>(&tag, &body).map(NodeEvent::from);
    let members = || decode::<membership::Event>(&tag, &body).map(NodeEvent::Membership);
    let counters = || decode::<counter::Event>(&tag, &body).map(NodeEvent::from);
    values.or_else(|_| members()).or_else(|_| counters()).ok()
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
pub(in crate::watch) fn is_about_values(event: &dyn Payload) -> bool {
    !matches!(read_event(event), None | Some(NodeEvent::Membership(_)))
}

/// All values of a run, indexed in order of occurrence.
#[derive(Debug, Default)]
pub(super) struct ValueTable {
    entries: Vec<ValueEntry>,
    by_value: IndexMap<Value, u32, BuildWordHasher>,
    /// The increments of each counter slot in order, as (running sum of absolute deltas, index into `entries`).
    slots: IndexMap<Slot, Vec<(u64, u32)>, BuildWordHasher>,
    /// Number of increments of a slot that a node knows.
    learned: IndexMap<(NodeId, Slot), usize, BuildWordHasher>,
    /// Number of requests whose value had been sent before.
    pub(super) repeated_requests: usize,
}

#[derive(Debug)]
struct ValueEntry {
    label: String,
    acknowledged: Option<Time>,
    holders: NodeBitSet,
}

impl ValueTable {
    pub(super) fn count(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the values are increments of counters.
    pub(super) fn has_increments(&self) -> bool {
        !self.slots.is_empty()
    }

    pub(super) fn into_labels(self) -> Vec<String> {
        self.entries.into_iter().map(|entry| entry.label).collect()
    }

    fn add(&mut self, label: &str) -> u32 {
        let label = label_of(label);
        self.entries.push(ValueEntry { label, acknowledged: None, holders: NodeBitSet::default() });
        self.entries.len() as u32 - 1
    }

    /// Interns a value and returns its index.
    pub(super) fn intern(&mut self, value: &Value) -> u32 {
        match self.find(value) {
            Some(index) => index,
            None => {
                let index = self.add(&value.text());
                self.by_value.insert(value.clone(), index);
                index
            }
        }
    }

    pub(super) fn find(&self, value: &Value) -> Option<u32> {
        self.by_value.get(value).copied()
    }

    /// Interns the value in a request and returns its index. Returns `None` unless there is exactly one field besides [`RESERVED_KEYS`].
    pub(super) fn intern_request(&mut self, request: &str) -> Option<u32> {
        let fields = serde_json::from_str::<Fields<'_>>(request).ok()?;
        let mut data_fields = fields.iter().filter(|(key, _)| !RESERVED_KEYS.contains(&key.as_str()));
        let (Some((_, item)), None) = (data_fields.next(), data_fields.next()) else { return None };
        let value = Value::parse(item.get()).ok()?;
        self.repeated_requests += usize::from(self.find(&value).is_some());
        Some(self.intern(&value))
    }

    /// Adds an increment of a counter. Returns its index.
    pub(super) fn add_increment(&mut self, slot: Slot, delta: i64, extent: u64) -> u32 {
        let value = self.add(&format!("{delta:+} at {}", slot.node));
        let increments = self.slots.entry(slot).or_default();
        increments.push((extent, value));
        self.learned.insert((slot.node, slot), increments.len());
        value
    }

    /// Records that a node knows a slot up to `extent`, a sum of absolute values. Returns the increments that are new to the node.
    pub(super) fn learn_increments(&mut self, node: NodeId, slot: Slot, extent: u64) -> Vec<u32> {
        let Some(increments) = self.slots.get(&slot) else { return Vec::new() };
        let count = self.learned.entry((node, slot)).or_default();
        let first = *count;
        *count = first.max(increments.partition_point(|(sum, _)| *sum <= extent));
        increments[first..*count].iter().map(|(_, value)| *value).collect()
    }

    /// Records an acknowledgement. Returns whether it is the first one of the value.
    pub(super) fn acknowledge(&mut self, value: u32, time: Time) -> bool {
        let acknowledged = &mut self.entries[value as usize].acknowledged;
        let is_first = acknowledged.is_none();
        acknowledged.get_or_insert(time);
        is_first
    }

    pub(super) fn was_acknowledged(&self, value: u32, deadline: Time) -> bool {
        self.entries[value as usize].acknowledged.is_some_and(|time| time <= deadline)
    }

    pub(super) fn has(&self, node: NodeId, value: u32) -> bool {
        self.entries[value as usize].holders.contains(node)
    }

    /// Records that a node has a value. Returns whether this is new.
    pub(super) fn add_holder(&mut self, node: NodeId, value: u32) -> bool {
        self.entries[value as usize].holders.insert(node)
    }

    pub(super) fn lose(&mut self, node: NodeId, value: u32) {
        self.entries[value as usize].holders.remove(node);
    }

    /// Returns the values that clients sent, in the order of their indices.
    pub(super) fn client_values(&self) -> Vec<Value> {
        self.by_value.keys().cloned().collect()
    }

    /// Records that a node lost all values.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.entries.iter_mut().for_each(|entry| _ = entry.holders.remove(node));
        self.learned.retain(|(other, _), _| *other != node);
    }

    pub(super) fn clear_holders(&mut self) {
        self.entries.iter_mut().for_each(|entry| entry.holders = NodeBitSet::default());
    }
}
