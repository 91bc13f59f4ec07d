//! The values that spread in a run: their labels, and which nodes have them.

use rumormill_engine::watch::descriptions::Fields;
use rumormill_engine::workload::counter::{self, Slot};
use rumormill_node::base::bit_set::BitSet;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_node::value::Value;
use rumormill_node::wire::decode;

use super::body_type;
use super::value_paths::RESERVED_KEYS;

const MAX_VALUE_LABEL_CHARS: usize = 60;

/// Returns the label of a value for reports and pictures.
pub fn value_label(value: &str) -> String {
    truncate_chars(&printable(value), MAX_VALUE_LABEL_CHARS).into_owned()
}

/// All values of a run, indexed in order of occurrence.
#[derive(Debug, Default)]
pub(super) struct ValueTable {
    values: Vec<TrackedValue>,
    by_value: IndexMap<Value, u32>,
    /// The increments of each counter slot in order, as (running sum of absolute deltas, index into
    /// `values`).
    slots: IndexMap<Slot, Vec<(u64, u32)>>,
    /// For each node and counter slot, how many of the slot's increments the node knows.
    known_counts: IndexMap<(NodeId, Slot), usize>,
    /// When each value was first acknowledged, in the order of time.
    pub(super) acknowledged: IndexMap<u32, Time>,
    /// Number of requests whose value had been sent before.
    pub(super) repeated_requests: usize,
}

#[derive(Debug)]
struct TrackedValue {
    label: String,
    holders: BitSet,
}

impl ValueTable {
    pub(super) fn count(&self) -> usize {
        self.values.len()
    }

    /// Returns whether the values are increments of counters.
    pub(super) fn has_increments(&self) -> bool {
        !self.slots.is_empty()
    }

    pub(super) fn into_labels(self) -> Vec<String> {
        self.values.into_iter().map(|tracked| tracked.label).collect()
    }

    fn add(&mut self, label: &str) -> u32 {
        let label = value_label(label);
        self.values.push(TrackedValue { label, holders: BitSet::default() });
        self.values.len() as u32 - 1
    }

    /// Returns the index of a value, and adds the value to the table if it is new.
    pub(super) fn intern(&mut self, value: &Value) -> u32 {
        if let Some(index) = self.find(value) {
            return index;
        }

        let index = self.add(&value.text());
        self.by_value.insert(value.clone(), index);
        index
    }

    pub(super) fn find(&self, value: &Value) -> Option<u32> {
        self.by_value.get(value).copied()
    }

    /// Interns the value that a JSON request carries, such as 7 in `{"type": "broadcast", "message": 7}`, and
    /// returns its index. Returns `None` unless the request has exactly one field besides [`RESERVED_KEYS`].
    /// A value that is already known is counted in `repeated_requests`.
    pub(super) fn intern_request(&mut self, request: &str) -> Option<u32> {
        // The amount that is added to a counter is no value, because messages and reads have only sums.
        if decode::<counter::Request>(&body_type(request), request).is_ok() {
            return None;
        }

        let fields = serde_json::from_str::<Fields<'_>>(request).ok()?;
        let mut data_fields = fields.iter().filter(|(key, _)| !RESERVED_KEYS.contains(&key.as_str()));
        let (_, item) = data_fields.next()?;
        if data_fields.next().is_some() {
            return None;
        }

        let value = Value::parse(item.get()).ok()?;
        if self.find(&value).is_some() {
            self.repeated_requests += 1;
        }
        Some(self.intern(&value))
    }

    /// Adds an increment of a counter as a new value, and returns its index.
    /// `extent` is the sum of `|delta|` over the slot's increments, including this one. The node that owns
    /// the slot now knows all of them.
    pub(super) fn add_increment(&mut self, slot: Slot, delta: i64, extent: u64) -> u32 {
        let value = self.add(&format!("{delta:+} at {}", slot.node));
        let increments = self.slots.entry(slot).or_default();
        increments.push((extent, value));
        self.known_counts.insert((slot.node, slot), increments.len());
        value
    }

    /// Records that a node knows a slot's increments up to the running sum `extent`.
    /// Returns the indices of those that are new to the node.
    pub(super) fn learn_increments(&mut self, node: NodeId, slot: Slot, extent: u64) -> Vec<u32> {
        let Some(increments) = self.slots.get(&slot) else { return Vec::new() };
        let known_count = self.known_counts.entry((node, slot)).or_default();
        let first_new = *known_count;
        *known_count = first_new.max(increments.partition_point(|(sum, _)| *sum <= extent));
        increments[first_new..*known_count].iter().map(|(_, value)| *value).collect()
    }

    pub(super) fn is_holder(&self, node: NodeId, value: u32) -> bool {
        self.values[value as usize].holders.contains(node.index())
    }

    /// Records that a node has a value. Returns `false` if the node had it already.
    pub(super) fn add_holder(&mut self, node: NodeId, value: u32) -> bool {
        self.values[value as usize].holders.insert(node.index())
    }

    pub(super) fn remove_holder(&mut self, node: NodeId, value: u32) {
        self.values[value as usize].holders.remove(node.index());
    }

    /// Returns the values that clients sent, in the order of their indices.
    pub(super) fn client_values(&self) -> Vec<Value> {
        self.by_value.keys().cloned().collect()
    }

    /// Records that a node lost all values.
    pub(super) fn wipe(&mut self, node: NodeId) {
        for tracked in &mut self.values {
            _ = tracked.holders.remove(node.index());
        }
        self.known_counts.retain(|(holder, _), _| *holder != node);
    }

    pub(super) fn clear_holders(&mut self) {
        for tracked in &mut self.values {
            tracked.holders = BitSet::default();
        }
    }
}
