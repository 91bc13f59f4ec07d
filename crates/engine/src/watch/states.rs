//! The states that nodes [offer](crate::node::Node::inspect_state): what each handler has changed, and how
//! two nodes differ in the end.
//!
//! This module knows only their JSON.

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value as Json;

use crate::base::id::NodeId;
use crate::base::json_difference::{Difference, Extent, find_differences, list_between, list_changes, show};
use crate::node::inspection::InspectedState;
use crate::sim::TraceEvent;

pub mod recorded;

/// The last state of each node.
#[derive(Clone, Debug, Default)]
pub struct LastStates {
    /// A state outlives a crash here, so that the restart shows what was lost.
    states: BTreeMap<NodeId, Json>,
    roles: BTreeMap<NodeId, TypeId>,
    down: BTreeSet<NodeId>,
    pub extent: Extent,
}

/// How the states of two nodes differ, in words.
#[derive(Clone, Debug, Serialize)]
pub struct StateComparison {
    /// A heading that names both nodes.
    pub title: String,
    /// One line for each difference.
    pub lines: Vec<String>,
}

fn total_size(differences: &[Difference]) -> usize {
    differences.iter().map(Difference::size).sum()
}

/// The last durable state of each node, with its hash.
#[derive(Debug, Default)]
pub struct LastDurableStates(BTreeMap<NodeId, (u64, Json)>);

impl LastDurableStates {
    /// Replaces the durable state of a node, and returns one line for each change, in which nothing is cut.
    /// A node's first state is returned whole, as one line.
    pub fn update(&mut self, node: NodeId, inspected: &InspectedState<'_>) -> Vec<String> {
        let old = self.0.get(&node);
        let Some((hash, state)) = inspected.0.to_changed_durable(old.map(|(hash, _)| *hash)) else {
            return Vec::new();
        };

        let lines = match old {
            Some((_, old)) => list_changes(old, &state, Extent::Whole),
            None => vec![show(&state, Extent::Whole)],
        };
        self.0.insert(node, (hash, state));
        lines
    }
}

impl LastStates {
    /// Notes which nodes go down.
    pub fn see(&mut self, event: &TraceEvent<'_>) {
        if let TraceEvent::Crash(node) | TraceEvent::Wipe(node) = event {
            self.down.insert(*node);
        }
    }

    /// Replaces the state of a node, and returns one line for each change. The node counts as running again.
    /// A node's first state is returned whole, as one line.
    pub fn update(&mut self, node: NodeId, inspected: &InspectedState<'_>) -> Vec<String> {
        let state = inspected.0.to_offered();
        self.roles.insert(node, inspected.0.role());
        self.down.remove(&node);
        let lines = match self.states.get(&node) {
            Some(old) if *old == state => return Vec::new(),
            Some(old) => list_changes(old, &state, self.extent),
            // Its role offers no state.
            None if state.is_null() => return Vec::new(),
            None => vec![show(&state, self.extent)],
        };

        self.states.insert(node, state);
        lines
    }

    /// Compares the last state of one node with that of the node of the same role that differs most from it.
    /// The first of the two is `offender`, the node at which the run fails, or else the first running node.
    /// Nodes that are down do not count. Returns `None` if no node of that role has a different state.
    pub fn compare(&self, offender: Option<NodeId>) -> Option<StateComparison> {
        let running: Vec<_> = self.states.iter().filter(|(node, _)| !self.down.contains(node)).collect();
        let offending = running.iter().find(|(node, _)| Some(**node) == offender);
        let &(node, state) = offending.or(running.first())?;

        // `max_by_key` returns the last maximum, so go in reverse to let the first node win a tie.
        let peers = running
            .iter()
            .rev()
            .filter(|(peer, other)| self.roles[*peer] == self.roles[node] && *other != state);
        let compared = peers.map(|&(peer, other)| (peer, find_differences(state, other)));
        let (peer, differences) = compared.max_by_key(|(_, differences)| total_size(differences))?;

        Some(StateComparison {
            title: format!("How the states of {node} and {peer} differ in the end"),
            lines: list_between(&differences, [*node, *peer], self.extent),
        })
    }
}
