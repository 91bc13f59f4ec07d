//! The sequentially consistent store seq-kv.
//! A caller may read any state that is not older than the last one it has seen.
//!
//! Maelstrom keeps the last 32 states, and has a bug: if a caller's last state is older than those, an index
//! wraps around, and the caller may read backwards in time. Here, that caller reads one of the 32 states.

use indexmap::IndexMap;

use super::versions::VersionedMap;
use super::{Answer, Ask, apply_request};
use crate::base::hash::BuildWordHasher;
use crate::base::rng::Stream;
use crate::base::value::Value;
use crate::node::Rejection;

#[derive(Clone, Debug, Default)]
pub(super) struct SeqKv {
    versions: VersionedMap,
    /// The newest version that each caller has seen.
    last_seen: IndexMap<u32, u64, BuildWordHasher>,
}

impl SeqKv {
    /// Serves a request from a random version that is at least as new as the caller's last one.
    /// Changes apply to the newest version.
    pub(super) fn handle(
        &mut self,
        caller: u32,
        key: &Value,
        request: &Ask,
        rng: &mut Stream,
    ) -> Result<Answer, Rejection> {
        let newest = self.versions.newest();
        let oldest = self.last_seen.get(&caller).copied().unwrap_or(0).max(self.versions.oldest());
        let version = oldest + rng.below(newest - oldest + 1);
        let current = self.versions.get(key, version);
        let (answer, new_value) = apply_request(request, current);

        // A request that changes nothing, such as a read, may be served from the old version.
        if new_value.is_none() || new_value.as_ref() == current {
            self.last_seen.insert(caller, version);
            return answer;
        }

        // Any other request is applied again, to the newest version.
        let (answer, new_value) = apply_request(request, self.versions.get(key, newest));
        self.versions.push_version(key, new_value);
        self.last_seen.insert(caller, newest + 1);
        answer
    }
}
