//! The eventually consistent store lww-kv: two replicas, which may merge at each request.
//! The write with the later timestamp wins.

use indexmap::IndexMap;

use super::{Answer, Ask, apply_request, edn, mismatch_error};
use crate::base::hash::BuildWordHasher;
use crate::base::rng::Stream;
use crate::base::value::Value;
use crate::node::Rejection;

/// Number of replicas. Maelstrom's manual says five, but its code has two.
const REPLICAS: usize = 2;

#[derive(Clone, Debug, Default)]
pub(super) struct LwwKv([Replica; REPLICAS]);

#[derive(Clone, Debug, Default)]
struct Replica {
    /// Lamport clock of this replica.
    clock: u64,
    /// Each value with the timestamp of its write.
    values: IndexMap<Value, (Value, u64), BuildWordHasher>,
}

impl LwwKv {
    /// Merges one random replica into another, and then lets a random replica serve the request.
    pub(super) fn handle(
        &mut self,
        key: &Value,
        request: &Ask,
        rng: &mut Stream,
    ) -> Result<Answer, Rejection> {
        let from = rng.below(REPLICAS as u64) as usize;
        let to = rng.below(REPLICAS as u64) as usize;
        let replica = rng.below(REPLICAS as u64) as usize;

        if from != to {
            let source = self.0[from].clone();
            self.0[to].merge(source);
        }
        self.0[replica].handle(key, request)
    }
}

impl Replica {
    /// Merges another replica into this one. For each key the later timestamp wins, and `source` wins ties.
    fn merge(&mut self, source: Replica) {
        self.clock = self.clock.max(source.clock);
        for (key, (value, timestamp)) in source.values {
            if self.values.get(&key).is_none_or(|(_, local_timestamp)| timestamp >= *local_timestamp) {
                self.values.insert(key, (value, timestamp));
            }
        }
    }

    /// Serves a request from this replica alone.
    /// A write is stamped with the replica's clock, and advances it.
    fn handle(&mut self, key: &Value, request: &Ask) -> Result<Answer, Rejection> {
        // Like Maelstrom's, this store ignores `create_if_not_exists`.
        let request = match request.clone() {
            Ask::Cas { key, from, to, .. } => Ask::Cas { key, from, to, create: false },
            other => other,
        };

        let current = self.values.get(key).map(|(value, _)| value);
        let (answer, new_value) = apply_request(&request, current);
        if let (Err(_), Some(current), Ask::Cas { from, .. }) = (&answer, current, &request) {
            // Like Maelstrom's lww-kv, and unlike the other stores, print an expected string without quotes,
            // and null as nothing.
            let unquoted = match &*from.text() {
                "null" => String::new(),
                text => serde_json::from_str::<String>(text).unwrap_or_else(|_| edn::to_edn(from)),
            };
            return Err(mismatch_error(current, &unquoted));
        }

        if let Some(value) = new_value {
            self.values.insert(key.clone(), (value, self.clock));
            self.clock += 1;
        }
        answer
    }
}
