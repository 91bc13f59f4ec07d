//! Infers which values a node has from its messages, requests and reads, for nodes that emit no events about
//! values.
//!
//! A message shows only that a value was delivered to the node. The next read shows whether the node kept it.
//! This module knows neither messages nor operations.

use super::value_paths::{PathHash, ValueMatches};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// For each node id, a map from value index to the evidence that the node has the value.
#[derive(Debug, Default)]
pub(super) struct Sightings(Vec<IndexMap<u32, Sighting>>);

/// A value that a node probably has.
#[derive(Debug)]
struct Sighting {
    /// When the value was first delivered.
    since: Time,
    /// The JSON paths at which messages held the value.
    /// A match may be a coincidence, such as a hop count that equals the value.
    paths: Vec<PathHash>,
    evidence: Evidence,
}

impl Sighting {
    fn new(since: Time) -> Sighting {
        Sighting { since, paths: Vec::new(), evidence: Evidence::Sent }
    }
}

/// The evidence that a node has a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The value was delivered to the node.
    Sent,
    /// A read of the node returned the value.
    Shown,
}

/// How a read response differs from what was known about the node's values. Values are given by their index.
#[derive(Debug, Default)]
pub(super) struct ReadDiff {
    /// Values that a read returns for the first time.
    pub(super) confirmed: Vec<(u32, PathHash)>,
    /// Values that the node probably had, but that the read lacks.
    pub(super) lacking: Vec<u32>,
}

impl Sightings {
    fn values_mut(&mut self, node: NodeId) -> &mut IndexMap<u32, Sighting> {
        if self.0.len() <= node.index() {
            self.0.resize_with(node.index() + 1, IndexMap::default);
        }
        &mut self.0[node.index()]
    }

    /// Records that a value was delivered to a node.
    /// Returns `false` if it arrived at this path before, or if a read already confirmed it.
    pub(super) fn record_delivery(&mut self, now: Time, node: NodeId, value: u32, path: PathHash) -> bool {
        let sighting = self.values_mut(node).entry(value).or_insert_with(|| Sighting::new(now));
        let is_new = sighting.evidence == Evidence::Sent && !sighting.paths.contains(&path);
        if is_new {
            sighting.paths.push(path);
        }
        is_new
    }

    pub(super) fn evidence(&self, node: NodeId, value: u32) -> Option<Evidence> {
        self.0.get(node.index())?.get(&value).map(|sighting| sighting.evidence)
    }

    /// Updates the node's values from a read response, and returns the changes.
    /// A value that was delivered after the read was invoked does not count as lacking.
    pub(super) fn apply_read(
        &mut self,
        invoked_at: Time,
        now: Time,
        node: NodeId,
        returned: &ValueMatches,
    ) -> ReadDiff {
        let known = self.values_mut(node);
        let mut diff = ReadDiff::default();
        // Forget the values that the node had before the read, but did not return.
        known.retain(|value, sighting| {
            let keep = returned.contains_key(value) || sighting.since >= invoked_at;
            if !keep {
                diff.lacking.push(*value);
            }
            keep
        });

        // Confirm the returned values that no earlier read has shown.
        for (value, path) in returned {
            let sighting = known.entry(*value).or_insert_with(|| Sighting::new(now));
            if sighting.evidence == Evidence::Sent {
                sighting.evidence = Evidence::Shown;
                sighting.paths = Vec::new();
                diff.confirmed.push((*value, *path));
            }
        }
        diff
    }

    /// Forgets the values of a node that crashes, since any of them may be missing after its restart.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.values_mut(node).clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::Span;

    const NODE: NodeId = NodeId(1);

    fn at(ms: u64) -> Time {
        Time::ZERO + Span::from_millis(ms)
    }

    fn response(values: &[u32]) -> ValueMatches {
        values.iter().map(|value| (*value, PathHash::IN_REQUEST)).collect()
    }

    #[test]
    fn a_read_confirms_or_refutes_a_delivery() {
        let mut sightings = Sightings::default();
        assert!(sightings.record_delivery(at(1), NODE, 7, PathHash::IN_REQUEST));
        assert!(!sightings.record_delivery(at(2), NODE, 7, PathHash::IN_REQUEST));
        assert!(sightings.record_delivery(at(3), NODE, 8, PathHash::IN_REQUEST));
        assert!(sightings.record_delivery(at(6), NODE, 9, PathHash::IN_REQUEST));

        let diff = sightings.apply_read(at(5), at(7), NODE, &response(&[8]));
        let expected = (vec![(8, PathHash::IN_REQUEST)], vec![7]);
        assert_eq!((diff.confirmed, diff.lacking), expected, "9 was delivered after the read was sent");
        let is_new = sightings.record_delivery(at(8), NODE, 7, PathHash::IN_REQUEST);
        assert!(is_new, "a second delivery is new information");
        assert_eq!(sightings.evidence(NODE, 8), Some(Evidence::Shown));
        assert_eq!(sightings.apply_read(at(10), at(11), NODE, &response(&[7, 9])).lacking, [8]);
    }
}
