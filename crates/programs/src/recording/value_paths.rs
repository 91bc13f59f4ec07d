//! Finds client values in message bodies of unknown schema, by learning which JSON paths hold values.
//!
//! Other numbers can equal a client value by chance. So a path is ruled out if it ever held a scalar that no
//! client sent, as a hop count does. It is also ruled out if it matches only the earliest values while
//! clients send new ones, as a round number does.

use rumormill_engine::watch::descriptions::Fields;
use rumormill_node::base::hash::{IndexMap, IndexSet, fold, hash_of};
use rumormill_node::value::Value;
use serde_json::value::RawValue;

use super::values::ValueTable;

/// The hash of a path of JSON keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct PathHash(u64);

impl PathHash {
    /// The empty path.
    /// It marks a value that is no chance match, as in a client's request, and is the root of all other
    /// paths.
    pub(super) const IN_REQUEST: PathHash = PathHash(0);

    fn child(self, key: &str) -> PathHash {
        PathHash(fold(self.0 ^ hash_of::<str>(key)))
    }
}

/// Maps the index of each value found in a body to the JSON path of its first occurrence.
pub(super) type ValueMatches = IndexMap<u32, PathHash>;

/// Statistics that decide which JSON paths hold client values.
#[derive(Debug, Default)]
pub(super) struct ValuePaths {
    /// Paths that have held a non-null scalar that is not a known client value.
    rejected: IndexSet<PathHash>,
    /// For each path, the (count, sum) of the recency scores of its matches: 0 for the run's first value, 100
    /// for the newest so far.
    recency: IndexMap<PathHash, (u64, u64)>,
}

/// Number of client values up to which no recency is scored.
const MIN_VALUES_TO_SAMPLE: u64 = 10;
/// Minimum mean recency score (0 to 100) of a path that holds client values. For comparison, a path that
/// lists all values scores 50, and a small counter that equals early values by chance scores near 0.
const MIN_MEAN_RECENCY: u64 = 25;

/// Fields of the Maelstrom protocol that any body may have.
pub(super) const RESERVED_KEYS: [&str; 3] = ["type", "msg_id", "in_reply_to"];
/// Maximum JSON nesting depth that is searched for values.
const MAX_DEPTH: usize = 32;

impl ValuePaths {
    /// Returns whether a JSON path appears to hold client values: it never held another scalar, and its mean
    /// recency score is high enough.
    pub(super) fn has_only_values(&self, path: PathHash) -> bool {
        let (count, sum) = self.recency.get(&path).copied().unwrap_or_default();
        !self.rejected.contains(&path) && sum >= MIN_MEAN_RECENCY * count
    }

    /// Returns the known values that occur in a JSON body, in order and without duplicates.
    /// Updates the path statistics.
    pub(super) fn find_values(&mut self, body: &str, values: &ValueTable) -> ValueMatches {
        let mut matches = ValueMatches::default();
        let Ok(fields) = serde_json::from_str::<Fields<'_>>(body) else { return matches };
        for (key, item) in fields.iter().filter(|(key, _)| !RESERVED_KEYS.contains(&key.as_str())) {
            // `IN_REQUEST` is the empty path, and so the root for any body.
            self.scan(item.get(), PathHash::IN_REQUEST.child(key), 0, values, &mut matches);
        }
        matches
    }

    /// Adds a score for a value that was found at `path`: from 0 for the run's first value to 100 for the
    /// newest.
    /// A path that matches only early values probably holds a small counter, and gets a low mean score.
    /// Nothing is scored while there are too few values to tell.
    fn score_recency(&mut self, path: PathHash, value: u32, values: &ValueTable) {
        let newest = values.count() as u64 - 1;
        if newest >= MIN_VALUES_TO_SAMPLE {
            let (count, sum) = self.recency.entry(path).or_default();
            *count += 1;
            *sum += 100 * u64::from(value) / newest;
        }
    }

    /// Recursively adds the known values in `json` to `matches` and scores their recency.
    /// Rejects paths that hold other non-null scalars.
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
            self.score_recency(path, value, values);
        } else if json.starts_with('[') {
            let items = serde_json::from_str::<Vec<&RawValue>>(json).unwrap_or_default();
            for item in &items {
                self.scan(item.get(), path.child(""), depth + 1, values, matches);
            }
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
        let mut paths = ValuePaths::default();
        let mut values = ValueTable::default();
        let add = |values: &mut ValueTable, value: u32| {
            values.intern_request(&format!(r#"{{"type": "put", "it": {value}}}"#))
        };

        let find = |paths: &mut ValuePaths, values: &ValueTable, body: &str| -> Vec<u32> {
            paths.find_values(body, values).into_keys().collect()
        };

        assert_eq!(add(&mut values, 0), Some(0));
        let first = r#"{"type": "tell", "msg_id": 0, "all": [{"it": 0, "hops": 1}]}"#;
        assert_eq!(find(&mut paths, &values, first), [0]);
        for value in 1..9 {
            _ = add(&mut values, value);
        }

        let later = r#"{"type": "tell", "msg_id": 4, "all": [{"it": 7, "hops": 3}, {"it": 5, "hops": 2}]}"#;
        assert_eq!(find(&mut paths, &values, later), [7, 5]);
        assert_eq!(find(&mut paths, &values, "[7]"), [] as [u32; 0]);
    }
}
