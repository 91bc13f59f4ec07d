//! The sequentially consistent store seq-kv. A caller may read any state that is not older than the last one it has seen.
//!
//! Maelstrom keeps the last 32 states. If the last state that a caller has seen is older than these, Maelstrom's index wraps around, and
//! the caller may read an older state than before. That breaks the promise of Maelstrom's manual. Here, such a caller reads one of the
//! states that are kept.

use indexmap::IndexMap;

use super::versions::VersionedMap;
use super::{Answer, Ask, apply_request};
use crate::base::hash::BuildWordHasher;
use crate::base::rng::Stream;
use crate::base::value::Value;
use crate::node::Rejection;

#[derive(Clone, Debug, Default)]
pub(super) struct SeqKv {
    states: VersionedMap,
    /// The newest state that each caller has seen.
    last_seen: IndexMap<u32, u64, BuildWordHasher>,
}

impl SeqKv {
    /// Serves a request from a random version that is at least as new as the caller's last one. Changes apply to the newest version.
    pub(super) fn handle(
        &mut self,
        caller: u32,
        key: &Value,
        request: &Ask,
        rng: &mut Stream,
    ) -> Result<Answer, Rejection> {
        let newest = self.states.newest();
        let oldest = self.last_seen.get(&caller).copied().unwrap_or(0).max(self.states.oldest());
        let state = oldest + rng.below(newest - oldest + 1);
        let current = self.states.get(key, state);
        let (answer, new_value) = apply_request(request, current);
        // A request that changes nothing in an old state can take effect in that state.
        if new_value.is_none() || new_value.as_ref() == current {
            self.last_seen.insert(caller, state);
            return answer;
        }
        let (answer, new_value) = apply_request(request, self.states.get(key, newest));
        self.states.push_state(key, new_value);
        self.last_seen.insert(caller, newest + 1);
        answer
    }
}
