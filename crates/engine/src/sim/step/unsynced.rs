//! Notices writes that are acknowledged although no sync has covered them.
//!
//! Such a window may last a millisecond, so a crash at a random time rarely hits it.
//! This only aims a fault; the checks say whether anything is lost.

use std::collections::VecDeque;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::{FileCall, TraceEvent};

/// What a node has done with its disk.
#[derive(Clone, Debug, Default)]
struct DiskUse {
    /// The time of its latest write, or of the start of its latest sync.
    used_at: Time,
    /// When each unfinished sync has begun, and when the latest finished one has.
    open_syncs: VecDeque<Time>,
    synced_from: Time,
}

/// The nodes that have used their disks since a request was sent.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct DiskUsers {
    /// Those without a whole sync since then.
    pub unsynced: Vec<NodeId>,
    pub synced: Vec<NodeId>,
}

/// Follows the writes and the syncs of all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct SyncWatch(IndexMap<NodeId, DiskUse>);

impl SyncWatch {
    /// Records a write, or the start or end of a sync. A start of a node clears its record.
    pub(crate) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Start(node, _) => {
                self.0.swap_remove(&node);
            }
            TraceEvent::File(node, operation) if operation.call == FileCall::Write => {
                self.0.entry(node).or_default().used_at = now;
            }
            TraceEvent::Sync { node, .. } => {
                let disk = self.0.entry(node).or_default();
                disk.used_at = now;
                disk.open_syncs.push_back(now);
            }
            TraceEvent::Synced { node, .. } => {
                let disk = self.0.entry(node).or_default();
                // Syncs are taken to finish in order, and each covers only what was written before it began.
                disk.synced_from = disk.open_syncs.pop_front().unwrap_or(disk.synced_from);
            }
            _ => {}
        }
    }

    /// Returns the nodes that have used their disks after `since`, if a crash could lose what they have
    /// written.
    /// `roles` has the nodes of each role.
    ///
    /// Returns `None` if no node has unsynced data, or if in some role at least half of the nodes that have
    /// used their disks have synced. The data then counts as safe: the nodes that have not synced are taken
    /// to be slow replicas, or to write only logs.
    pub(crate) fn find_risk(&self, since: Time, roles: &[Vec<NodeId>]) -> Option<DiskUsers> {
        let mut all = DiskUsers::default();
        for role in roles {
            let users = self.list_users(role, since);
            if !users.synced.is_empty() && users.synced.len() >= users.unsynced.len() {
                return None;
            }

            all.unsynced.extend(users.unsynced);
            all.synced.extend(users.synced);
        }

        if all.unsynced.is_empty() { None } else { Some(all) }
    }

    /// Returns those of `nodes` that have used their disks after `since`.
    /// A node counts as synced if it has finished a sync that began after `since`.
    fn list_users(&self, nodes: &[NodeId], since: Time) -> DiskUsers {
        let mut users = DiskUsers::default();
        for node in nodes {
            match self.0.get(node) {
                Some(disk) if disk.synced_from > since => users.synced.push(*node),
                Some(disk) if disk.used_at > since => users.unsynced.push(*node),
                Some(_) | None => {}
            }
        }
        users
    }
}
