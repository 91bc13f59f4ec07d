//! Finds the values that clients sent in message bodies of unknown types, by their position.
//!
//! A position is a path of JSON keys. A position where anything else than a known value has occurred, such as a number of hops, contains no
//! values. A position where only early values occur although clients send new ones contains no values either, but small numbers, such as
//! the number of a round or a bucket.

use indexmap::{IndexMap, IndexSet};
use serde_json::value::RawValue;

use super::values::ValueTable;
use crate::base::hash::{BuildWordHasher, fold, hash_of};
use crate::base::value::Value;
use crate::watch::descriptions::Fields;

/// The hash of a path of JSON keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct PathHash(u64);

impl PathHash {
    /// The position of the value in a client request.
    pub(super) const IN_REQUEST: PathHash = PathHash(0);

    fn child(self, key: &str) -> PathHash {
        PathHash(fold(self.0 ^ hash_of::<str>(key)))
    }
}

/// Indices of values, each with the position in the body at which it first occurred.
pub(super) type ValueMatches = IndexMap<u32, PathHash, BuildWordHasher>;

/// What is known about positions.
#[derive(Debug, Default)]
pub(super) struct ValuePaths {
    /// Positions at which anything else than a value has occurred.
    rejected: IndexSet<PathHash, BuildWordHasher>,
    /// How recent the values at a position are: number of samples and their sum. A sample is 0 for the first value of the run and 100 for
    /// the latest value at that time.
    recency: IndexMap<PathHash, (u64, u64), BuildWordHasher>,
}

/// Number of values that clients must have sent before `ValuePaths::recency` gets samples.
const MIN_VALUES_TO_SAMPLE: u64 = 10;
/// Minimum mean of the samples in `ValuePaths::recency` at a position that contains values. With a lower mean, the position contains other small
/// numbers. Where nodes send complete sets of values, the mean is 50.
const MIN_MEAN_RECENCY: u64 = 25;

/// Fields of the Maelstrom protocol that any body may have.
pub(super) const RESERVED_KEYS: [&str; 3] = ["type", "msg_id", "in_reply_to"];
/// Maximum depth at which values are searched in a body.
const MAX_DEPTH: usize = 32;

impl ValuePaths {
    /// Returns whether a position contains only values.
    pub(super) fn has_only_values(&self, path: PathHash) -> bool {
        let (count, sum) = self.recency.get(&path).copied().unwrap_or_default();
        !self.rejected.contains(&path) && sum >= MIN_MEAN_RECENCY * count
    }

    /// Returns the possible values in a body in order of occurrence, each once.
    pub(super) fn values(&mut self, body: &str, values: &ValueTable) -> ValueMatches {
        let mut matches = ValueMatches::default();
        let Ok(fields) = serde_json::from_str::<Fields<'_>>(body) else { return matches };
        for (key, item) in fields.iter().filter(|(key, _)| !RESERVED_KEYS.contains(&key.as_str())) {
            self.scan(item.get(), PathHash::IN_REQUEST.child(key), 0, values, &mut matches);
        }
        matches
    }

    /// Adds the known values in `json` to `matches`, and rejects each path that holds another scalar.
    fn scan(
        &mut self,
        json: &str,
        path: PathHash,
        depth: usize,
        values: &ValueTable,
        matches: &mut ValueMatches,
    ) {
        if self.rejected.contains(&path) || depth > MAX_DEPTH {
            return;
        }
        if let Some(value) = Value::parse(json).ok().and_then(|value| values.find(&value)) {
            matches.entry(value).or_insert(path);
            let newest = values.count() as u64 - 1;
            if newest >= MIN_VALUES_TO_SAMPLE {
                let (count, sum) = self.recency.entry(path).or_default();
                *count += 1;
                *sum += 100 * u64::from(value) / newest;
            }
        } else if json.starts_with('[') {
            let items = serde_json::from_str::<Vec<&RawValue>>(json).unwrap_or_default();
            items.iter().for_each(|item| self.scan(item.get(), path.child(""), depth + 1, values, matches));
        } else if json.starts_with('{') {
            let fields = serde_json::from_str::<Fields<'_>>(json).unwrap_or_default();
            for (key, item) in &fields {
                self.scan(item.get(), path.child(key), depth + 1, values, matches);
            }
        } else if json != "null" {
            self.rejected.insert(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hop_counts_are_not_taken_for_values() {
        let (mut paths, mut values) = (ValuePaths::default(), ValueTable::default());
        let add = |values: &mut ValueTable, value: u32| {
            values.intern_request(&format!(r#"{{"type": "put", "it": {value}}}"#))
        };
        let find = |paths: &mut ValuePaths, values: &ValueTable, body: &str| -> Vec<u32> {
            paths.values(body, values).into_keys().collect()
        };
        assert_eq!(add(&mut values, 0), Some(0));
        let first = r#"{"type": "tell", "msg_id": 0, "all": [{"it": 0, "hops": 1}]}"#;
        assert_eq!(find(&mut paths, &values, first), [0]);
        (1..9).for_each(|value| _ = add(&mut values, value));
        let later = r#"{"type": "tell", "msg_id": 4, "all": [{"it": 7, "hops": 3}, {"it": 5, "hops": 2}]}"#;
        assert_eq!(find(&mut paths, &values, later), [7, 5]);
        assert_eq!(find(&mut paths, &values, "[7]"), [] as [u32; 0]);
    }
}
