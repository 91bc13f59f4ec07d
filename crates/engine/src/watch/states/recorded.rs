//! The states of nodes that a page shows. If they are too large, the last ones of the page's window are kept.

use std::collections::{BTreeMap, VecDeque};

use rumormill_node::base::text::escape_invisible;
use serde::{Deserialize, Serialize};

use super::LastStates;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::inspection::InspectedState;

/// Maximum size of the states and changes in a recording, in bytes, not counting one earlier state for each
/// node.
const MAX_BYTES: usize = 8 << 20;

/// The state of a node after a handler that has changed it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RecordedState {
    /// When the handler ran.
    pub at: Time,
    /// The node.
    pub node: NodeId,
    /// The whole state, as one line of JSON.
    pub json: String,
    /// What the handler has changed, with tabs between the changes.
    pub changes: String,
}

impl RecordedState {
    fn bytes(&self) -> usize {
        self.json.len() + self.changes.len()
    }
}

/// The states of all nodes over a part of a run. The trace of a test stores them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecordedStates {
    /// The states at the end of the run.
    #[serde(skip)]
    pub last: LastStates,
    recent: VecDeque<RecordedState>,
    #[serde(skip)]
    recent_bytes: usize,
    /// Each node's last state before `recent`.
    earlier: BTreeMap<NodeId, RecordedState>,
    /// The time of the first change after `recent`.
    cut_at: Option<Time>,
}

impl RecordedStates {
    /// Records the state of a node if it has changed.
    /// When `MAX_BYTES` is reached, a state up to `window_end` displaces the oldest ones. A later state ends
    /// the recording instead, so that the window's states are kept. Only `last` is updated after that.
    pub fn push(&mut self, at: Time, node: NodeId, state: &InspectedState<'_>, window_end: Time) {
        let changes = self.last.update(node, state).join("\t");
        if changes.is_empty() || self.cut_at.is_some() {
            return;
        }

        let json = escape_invisible(&self.last.states[&node].to_string()).into_owned();
        let state = RecordedState { at, node, json, changes };
        if at > window_end && self.recent_bytes + state.bytes() > MAX_BYTES {
            self.cut_at = Some(at);
            return;
        }

        self.recent_bytes += state.bytes();
        self.recent.push_back(state);
        while self.recent_bytes > MAX_BYTES
            && let Some(oldest) = self.recent.pop_front()
        {
            self.recent_bytes -= oldest.bytes();
            self.earlier.insert(oldest.node, oldest);
        }
    }

    /// Returns the states in the order of time.
    pub fn to_list(&self) -> Vec<&RecordedState> {
        let mut states: Vec<_> = self.earlier.values().chain(&self.recent).collect();
        states.sort_by_key(|state| state.at);
        states
    }

    /// Returns the first and the last time at which the state of each node is known, in a run that ends at
    /// `end`.
    pub fn period(&self, end: Time) -> [Time; 2] {
        let first = self.earlier.values().map(|state| state.at).max().unwrap_or(Time::ZERO);
        [first, self.cut_at.unwrap_or(end)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::inspection::Snapshot;

    #[test]
    fn large_states_are_kept_up_to_the_end_of_the_window() {
        let mut states = RecordedStates::default();
        for nanos in 0..6 {
            let json = serde_json::json!({ "count": nanos, "text": "x".repeat(MAX_BYTES / 3) });
            let role = std::any::TypeId::of::<()>();
            let node = Snapshot { role, offered: json.into(), durable: None, outputs: Vec::new() };
            let state = InspectedState(&node);
            states.push(Time::from_nanos(nanos), NodeId(0), &state, Time::from_nanos(3));
        }

        assert_eq!(states.to_list().iter().map(|state| state.at.as_nanos()).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!(states.period(Time::MAX).map(Time::as_nanos), [1, 4]);
    }
}
