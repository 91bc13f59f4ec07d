//! The message cache: the values that a node has seen during its last few heartbeats.
//! This module sends nothing.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;

use super::Arrival;

/// Maximum number of times that a node sends one value to one peer on request.
const MAX_ANSWERS: usize = 3;

/// Recent values by id, and recent ids whose values have not arrived.
#[derive(Clone, Debug, Default)]
pub(super) struct Cache {
    entries: IndexMap<u64, Entry>,
}

/// What a node knows about one id.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    pub(super) state: State,
    /// Number of heartbeats since the last change of `state`.
    age: u32,
    /// Peers that have the value, because they have sent it or an IDONTWANT for it.
    holders: Vec<NodeId>,
    /// The receiver of each answer to a request for the value. A peer may occur several times.
    answered: Vec<NodeId>,
}

/// The progress of a value at a node.
#[derive(Clone, Debug, Default)]
pub(super) enum State {
    /// Only the id is known, from an IDONTWANT.
    #[default]
    Missing,
    /// The value has arrived, and is being validated.
    Validating(Arrival),
    /// The node has delivered and forwarded the value.
    Delivered(Arrival),
}

impl Cache {
    /// Returns the entry of an id. Creates it if there is none.
    pub(super) fn entry(&mut self, id: u64) -> &mut Entry {
        self.entries.entry(id).or_default()
    }

    pub(super) fn is_validating(&self, id: u64) -> bool {
        self.entries.get(&id).is_some_and(|entry| matches!(entry.state, State::Validating(_)))
    }

    /// Returns the ids of the values that were delivered within the last `windows` heartbeats.
    pub(super) fn recent_ids(&self, windows: u32) -> Vec<u64> {
        let mut ids = Vec::new();
        for (id, entry) in &self.entries {
            if matches!(entry.state, State::Delivered(_)) && entry.age < windows {
                ids.push(*id);
            }
        }
        ids
    }

    /// Returns a requested value as it has arrived, and records the answer.
    ///
    /// Returns `None` if the value has expired, if the peer has the value, or if the peer has requested it
    /// too often.
    pub(super) fn serve_request(&mut self, id: u64, peer: NodeId) -> Option<Arrival> {
        let entry = self.entries.get_mut(&id)?;
        let State::Delivered(arrival) = &entry.state else { return None };
        let earlier_answers = entry.answered.iter().filter(|other| **other == peer).count();
        if entry.is_held_by(peer) || earlier_answers >= MAX_ANSWERS {
            return None;
        }
        entry.answered.push(peer);
        Some(arrival.clone())
    }

    /// Ages all entries by one heartbeat, and drops those that reach the age `windows`.
    /// An entry whose value is still being validated is kept, because the value is yet to be delivered.
    pub(super) fn age_entries(&mut self, windows: u32) {
        self.entries.retain(|_, entry| {
            entry.age += 1;
            entry.age < windows || matches!(entry.state, State::Validating(_))
        });
    }
}

impl Entry {
    pub(super) fn set_state(&mut self, state: State) {
        self.state = state;
        self.age = 0;
    }

    pub(super) fn add_holder(&mut self, peer: NodeId) {
        if !self.is_held_by(peer) {
            self.holders.push(peer);
        }
    }

    pub(super) fn is_held_by(&self, peer: NodeId) -> bool {
        self.holders.contains(&peer)
    }
}
