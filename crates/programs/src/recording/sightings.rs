//! Infers which values a node has from its messages, requests and reads, for nodes that emit no events about
//! values.
//!
//! A message shows only that a value was delivered to the node. The next read shows whether the node kept it.
//! This module knows neither messages nor operations.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::Evidence;
use super::value_paths::{PathHash, ValueMatches};

/// The evidence about the values of each node, by node id.
#[derive(Debug, Default)]
pub(super) struct Sightings(Vec<NodeSightings>);

#[derive(Debug, Default)]
struct NodeSightings {
    /// The evidence for each value index.
    known: IndexMap<u32, Sighting>,
    /// The values of `known` that the last read did not return.
    unread: Vec<u32>,
}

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

/// How a read response differs from what was known about the node's values. Values are given by their index.
#[derive(Debug, Default)]
pub(super) struct ReadDiff {
    /// Values that a read returns for the first time.
    pub(super) confirmed: Vec<(u32, PathHash)>,
    /// Values that the node probably had, but that the read lacks.
    pub(super) lacking: Vec<u32>,
}

impl Sightings {
    fn values_mut(&mut self, node: NodeId) -> &mut NodeSightings {
        if self.0.len() <= node.index() {
            self.0.resize_with(node.index() + 1, NodeSightings::default);
        }
        &mut self.0[node.index()]
    }

    /// Records that a value was delivered to a node.
    /// Returns `false` if it arrived at this path before, or if a read already confirmed it.
    pub(super) fn record_delivery(&mut self, now: Time, node: NodeId, value: u32, path: PathHash) -> bool {
        let NodeSightings { known, unread } = self.values_mut(node);
        let sighting = known.entry(value).or_insert_with(|| {
            unread.push(value);
            Sighting::new(now)
        });

        let is_new = sighting.evidence == Evidence::Sent && !sighting.paths.contains(&path);
        if is_new {
            sighting.paths.push(path);
        }
        is_new
    }

    pub(super) fn evidence(&self, node: NodeId, value: u32) -> Option<Evidence> {
        self.0.get(node.index())?.known.get(&value).map(|sighting| sighting.evidence)
    }

    /// Updates the node's values from a read response, and returns the changes.
    /// A value that was delivered after the read was invoked does not count as lacking.
    /// Unless `kept_count` is 0, so many of the first values are exactly those of the previous read.
    pub(super) fn apply_read(
        &mut self,
        invoked_at: Time,
        now: Time,
        node: NodeId,
        returned: &ValueMatches,
        kept_count: usize,
    ) -> ReadDiff {
        let NodeSightings { known, unread } = self.values_mut(node);
        if kept_count == 0 {
            *unread = known.keys().copied().collect();
        }

        // Forget the values that the node had before the read, but did not return.
        unread.retain(|value| !returned.contains_key(value));
        let lacking = unread.extract_if(.., |value| known[&*value].since < invoked_at).collect();
        let mut diff = ReadDiff { lacking, ..ReadDiff::default() };
        for value in &diff.lacking {
            known.swap_remove(value);
        }

        // Confirm the returned values that no earlier read has shown.
        for (value, path) in &returned[kept_count..] {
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
        *self.values_mut(node) = NodeSightings::default();
    }
}

#[cfg(test)]
mod tests {
    use rumormill_node::time::Span;

    use super::*;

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

        let diff = sightings.apply_read(at(5), at(7), NODE, &response(&[8]), 0);
        let expected = (vec![(8, PathHash::IN_REQUEST)], vec![7]);
        assert_eq!((diff.confirmed, diff.lacking), expected, "9 was delivered after the read was sent");
        let is_new = sightings.record_delivery(at(8), NODE, 7, PathHash::IN_REQUEST);
        assert!(is_new, "a second delivery is new information");
        assert_eq!(sightings.evidence(NODE, 8), Some(Evidence::Shown));
        assert_eq!(sightings.apply_read(at(10), at(11), NODE, &response(&[7, 9]), 0).lacking, [8]);
    }
}
