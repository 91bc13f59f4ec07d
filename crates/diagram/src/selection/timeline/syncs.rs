//! Pairs the end of each background sync with its beginning.
//!
//! An async node continues at the end of a sync without a timer event, so that end is its handler's input.

use std::collections::VecDeque;

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::sim::TraceEvent;

/// The serial numbers of the two events of a sync.
#[derive(Clone, Copy, Debug)]
pub(super) struct FinishedSync {
    pub(super) begin: u64,
    pub(super) end: u64,
}

/// The background syncs of all nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct BackgroundSyncs(IndexMap<NodeId, NodeSyncs>);

#[derive(Clone, Debug, Default)]
struct NodeSyncs {
    unfinished: VecDeque<u64>,
    unhandled: Option<FinishedSync>,
}

impl BackgroundSyncs {
    /// Follows the event with this serial number.
    pub(super) fn see(&mut self, serial: u64, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Sync { node, blocks: false } => {
                self.0.entry(node).or_default().unfinished.push_back(serial);
            }
            TraceEvent::Synced { node, blocks: false } => {
                let syncs = self.0.entry(node).or_default();
                syncs.unhandled =
                    syncs.unfinished.pop_front().map(|begin| FinishedSync { begin, end: serial });
            }
            TraceEvent::Timer(node, _) => _ = self.take_unhandled(node),
            TraceEvent::Start(node, _) => _ = self.0.swap_remove(&node),
            _ => {}
        }
    }

    /// Removes and returns the node's latest finished sync, unless a timer has followed it.
    pub(super) fn take_unhandled(&mut self, node: NodeId) -> Option<FinishedSync> {
        self.0.get_mut(&node)?.unhandled.take()
    }
}
