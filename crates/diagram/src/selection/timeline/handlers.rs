//! What a timeline knows about the handlers of nodes in Rust: which one has sent each message or response,
//! and what it has changed.
//!
//! Programs and stored traces have none of this, so `origins` falls back on times for them.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::inspection::{InspectedState, Output, count_values};
pub(super) use rumormill_engine::watch::descriptions::carried::expand_debug_texts;
use rumormill_engine::workload::convergence::to_state;
use serde_json::{Value as Json, json};

use crate::selection::wording::changes::{Change, list_changes};

/// A node whose state has more values than this is no longer compared, because each step would cost too much.
const MAX_STATE_VALUES: usize = 2_000;

/// Minimum length of a list of bytes, and of a string without a space, that is taken for encoded data.
const MIN_ENCODED_BYTES: usize = 8;
const MIN_ENCODED_CHARS: usize = 32;

/// The handlers of each node since the last one that was not observed.
#[derive(Clone, Debug, Default)]
pub(super) struct Handlers {
    nodes: IndexMap<NodeId, Observed>,
    with_large_state: IndexSet<NodeId>,
    output_count: u64,
}

#[derive(Clone, Debug, Default)]
struct Observed {
    state: Option<State>,
    view: Option<Json>,
    sources: IndexMap<Output, Vec<Source>>,
}

/// One occasion on which a handler has had an output.
#[derive(Clone, Copy, Debug)]
struct Source {
    at: Time,
    /// The serial number of the handler's input.
    input: u64,
    /// The number of the output in the run.
    number: u64,
}

#[derive(Clone, Debug, Default)]
struct State {
    durable_hash: Option<u64>,
    durable: Json,
    offered: Json,
}

impl Handlers {
    /// Forgets the state and the outputs of a node, because one of its handlers was not observed.
    /// Otherwise the effects of that handler would be attributed to another one.
    pub(super) fn skip(&mut self, node: NodeId) {
        self.nodes.swap_remove(&node);
    }

    /// Notes that the input with this serial number has caused these outputs.
    pub(super) fn add_outputs(&mut self, now: Time, node: NodeId, input: u64, outputs: &[Output]) {
        let sources = &mut self.nodes.entry(node).or_default().sources;
        for output in outputs.iter().filter(|output| **output != Output::Other) {
            self.output_count += 1;
            sources.entry(*output).or_default().push(Source { at: now, input, number: self.output_count });
        }
    }

    /// Returns the serial number of the input that has caused an output which left its node at `sent`.
    /// If several inputs have caused equal outputs, it is the latest one up to that time.
    pub(super) fn find_cause(&self, node: NodeId, output: Output, sent: Time) -> Option<u64> {
        Some(self.list_sources(node, output, sent).last()?.input)
    }

    /// Returns the number of that output, unless the handlers of its instant had an equal one.
    pub(super) fn find_number(&self, node: NodeId, output: Output, sent: Time) -> Option<u64> {
        match self.list_sources(node, output, sent) {
            [.., earlier, latest] if earlier.at == latest.at => None,
            sources => Some(sources.last()?.number),
        }
    }

    fn list_sources(&self, node: NodeId, output: Output, until: Time) -> &[Source] {
        let Some(sources) = self.nodes.get(&node).and_then(|node| node.sources.get(&output)) else {
            return &[];
        };
        &sources[..sources.partition_point(|source| source.at <= until)]
    }

    /// Replaces the stored state of a node, and returns what has changed: first in its view, if the run reads
    /// that, and then in its own state.
    pub(super) fn update_state(&mut self, node: NodeId, inspected: &InspectedState<'_>) -> Vec<Change> {
        let view = inspected.0.view().and_then(to_state);
        let own_changes = self.update_own_state(node, inspected, view.as_ref());
        let Some(view) = view else { return own_changes };

        let mut changes = self.update_view(node, view);
        add_distinct(&mut changes, own_changes);
        changes
    }

    fn update_view(&mut self, node: NodeId, view: Json) -> Vec<Change> {
        let new = json!({ "view": expand_debug_texts(view) });
        let stored = &mut self.nodes.entry(node).or_default().view;
        let changes = stored.as_ref().map_or_default(|old| list_changes(old, &new));
        *stored = Some(new);
        changes.into_iter().map(|change| Change { is_of_view: true, ..change }).collect()
    }

    /// The first state has no changes. After a state with more than `MAX_STATE_VALUES` values, the node is no
    /// longer compared, and has no changes either.
    fn update_own_state(
        &mut self,
        node: NodeId,
        inspected: &InspectedState<'_>,
        view: Option<&Json>,
    ) -> Vec<Change> {
        if self.with_large_state.contains(&node) {
            return Vec::new();
        }

        let state = &mut self.nodes.entry(node).or_default().state;
        let is_first = state.is_none();
        let state = state.get_or_insert_default();

        // The parts of the state that may have changed, each with its new value.
        let mut durable_part = None;
        if let Some((hash, durable)) = inspected.0.to_changed_durable(state.durable_hash) {
            state.durable_hash = Some(hash);
            // Encoded data and a copy of the view add nothing to the view.
            let is_needless = view.is_some_and(|view| *view == durable || has_encoded_data(&durable));
            if is_needless {
                state.durable = expand_debug_texts(durable);
            } else {
                durable_part = Some((&mut state.durable, durable));
            }
        }
        let offered_part = (&mut state.offered, inspected.0.to_offered());

        let mut changes = Vec::new();
        for (old, new) in durable_part.into_iter().chain([offered_part]) {
            let new = expand_debug_texts(new);
            if count_values(&new) > MAX_STATE_VALUES {
                self.with_large_state.insert(node);
            }
            if !is_first {
                add_distinct(&mut changes, list_changes(old, &new));
            }
            *old = new;
        }
        changes
    }
}

/// Returns whether a state has a list of bytes, or a long word such as a text in Base64.
fn has_encoded_data(state: &Json) -> bool {
    let is_byte = |item: &Json| item.as_u64().is_some_and(|number| number <= u8::MAX.into());
    match state {
        Json::Array(items) if items.len() >= MIN_ENCODED_BYTES && items.iter().all(is_byte) => true,
        Json::Array(items) => items.iter().any(has_encoded_data),
        Json::Object(fields) => fields.values().any(has_encoded_data),
        Json::String(text) => text.len() >= MIN_ENCODED_CHARS && !text.contains(' '),
        Json::Null | Json::Bool(_) | Json::Number(_) => false,
    }
}

/// Adds those of the `found` changes that `changes` does not have yet.
/// A change is found twice if a value is both in the durable state and in the state that the node offers.
fn add_distinct(changes: &mut Vec<Change>, found: Vec<Change>) {
    for change in found {
        if !changes.iter().any(|other| other.is_same_as(&change)) {
            changes.push(change);
        }
    }
}
