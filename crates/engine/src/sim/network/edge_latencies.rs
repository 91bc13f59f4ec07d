//! The latencies of single links, as the key `edges` of a scenario gives them.

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Span;

/// The latencies of pairs of nodes, in both directions.
/// A lookup takes constant time, whereas each link override is tried in turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EdgeLatencies(IndexMap<(NodeId, NodeId), Span>);

impl EdgeLatencies {
    /// Builds the table. If a pair is listed twice, the later latency applies.
    /// Returns `None` if there is no pair.
    pub fn new(latencies: impl Iterator<Item = ([NodeId; 2], Span)>) -> Option<EdgeLatencies> {
        let table: IndexMap<_, _> = latencies.map(|([a, b], span)| ((a.min(b), a.max(b)), span)).collect();
        if table.is_empty() { None } else { Some(EdgeLatencies(table)) }
    }

    pub(super) fn get(&self, a: NodeId, b: NodeId) -> Option<Span> {
        self.0.get(&(a.min(b), a.max(b))).copied()
    }
}
