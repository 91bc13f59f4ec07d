//! A multi-version map. Each key has a list of (version at which it was written, value), oldest first.

use indexmap::IndexMap;

use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;

/// A map with its recent versions. Version 0 is the empty map.
#[derive(Clone, Debug, Default)]
pub(super) struct VersionedMap {
    newest: u64,
    keys: IndexMap<Value, Vec<(u64, Value)>, BuildWordHasher>,
}

/// Number of recent versions of the map that are kept.
const MAX_VERSIONS: u64 = 32;

impl VersionedMap {
    pub(super) fn newest(&self) -> u64 {
        self.newest
    }

    /// Returns the oldest version that is kept.
    pub(super) fn oldest(&self) -> u64 {
        (self.newest + 1).saturating_sub(MAX_VERSIONS)
    }

    /// Returns the value of a key in a version that is still kept.
    pub(super) fn get(&self, key: &Value, version: u64) -> Option<&Value> {
        let values = self.keys.get(key)?;
        let end = values.partition_point(|(written_at, _)| *written_at <= version);
        values[..end].last().map(|(_, value)| value)
    }

    /// Creates the next version of the map, in which `key` has `value`.
    /// With `None`, the new version equals the previous one.
    pub(super) fn push_version(&mut self, key: &Value, value: Option<Value>) {
        self.newest += 1;
        let Some(value) = value else { return };

        let newest = self.newest;
        let oldest = self.oldest();
        let values = self.keys.entry(key.clone()).or_default();
        values.push((newest, value));

        // Garbage-collect values that were overwritten at or before the oldest retained version.
        let obsolete = values.partition_point(|(written_at, _)| *written_at <= oldest).saturating_sub(1);
        values.drain(..obsolete);
    }
}
