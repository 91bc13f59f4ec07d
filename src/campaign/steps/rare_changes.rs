//! Notices work on files that only some requests cause, such as a compaction or the rotation of a log. No sample of a request has those steps.

use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::sim::{FileOperation, TraceEvent};

/// What a node does to files during this many first successes counts as usual.
const USUAL_SUCCESSES: u32 = 8;

#[derive(Debug, Default)]
pub(super) struct RareChanges {
    usual: IndexSet<FileOperation>,
    success_count: u32,
    /// Whether no request has succeeded since a node has started.
    is_restarting: bool,
}

impl RareChanges {
    /// Returns the node that makes a rare change with this event, if one does.
    pub(super) fn see(&mut self, event: &TraceEvent<'_>) -> Option<NodeId> {
        match *event {
            TraceEvent::Start(_, 1..) => self.is_restarting = true,
            TraceEvent::Response(.., Ok(_)) => {
                self.success_count += 1;
                self.is_restarting = false;
            }
            TraceEvent::File(node, operation) if operation.call.is_structural() && !self.is_restarting => {
                if self.success_count < USUAL_SUCCESSES {
                    self.usual.insert(operation.to_kind());
                } else if !self.usual.contains(&operation.to_kind()) {
                    return Some(node);
                }
            }
            _ => {}
        }
        None
    }
}
