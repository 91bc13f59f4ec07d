//! Cuts the power right after a write is acknowledged that no sync has covered.
//!
//! Such a window may last a millisecond, so a crash at a random time rarely hits it. A system that syncs before it answers seldom gets such a
//! crash: after a failed sync, or a request that has only written a log. This module only aims a fault; the checks say whether anything is lost.

use std::collections::VecDeque;
use std::ops::Range;

use rumormill_core::internal::FaultDriver;

use super::steps::{TICK, scale};
use crate::base::hash::IndexMap;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::{FileCall, TraceEvent};
use crate::workload::ReadOrWrite;

/// Maximum number of such power losses in a run. One is too few, because unsynced data may survive it.
const MAX_POWER_LOSSES: u32 = 3;

/// What a node has done with its disk.
#[derive(Debug, Default)]
struct DiskUse {
    /// The time of its latest write, or of the start of its latest sync.
    used_at: Time,
    /// When each unfinished sync has begun, and when the latest finished one has.
    open_syncs: VecDeque<Time>,
    synced_from: Time,
}

#[derive(Debug)]
pub(super) struct UnsyncedAckDriver {
    /// The nodes of each role that may crash.
    roles: Vec<Vec<NodeId>>,
    interval: Span,
    /// The times at which a power loss may begin.
    period: Range<Time>,
    disks: IndexMap<NodeId, DiskUse>,
    /// When each open write was sent.
    writes: IndexMap<usize, Time>,
    pending: VecDeque<Fault>,
    losses_left: u32,
}

impl UnsyncedAckDriver {
    /// All faults begin and end within `period`.
    pub(super) fn new(roles: Vec<Vec<NodeId>>, interval: Span, period: Range<Time>) -> UnsyncedAckDriver {
        UnsyncedAckDriver {
            roles,
            interval,
            period,
            disks: IndexMap::default(),
            writes: IndexMap::default(),
            pending: VecDeque::new(),
            losses_left: MAX_POWER_LOSSES,
        }
    }

    /// Returns the nodes that have used their disks since a time: those without a whole sync since then, and the others.
    ///
    /// Returns `None` if at least half of these nodes of some role have synced. The rest are then slow replicas, or only write logs.
    fn find_unsynced(&self, since: Time) -> Option<[Vec<NodeId>; 2]> {
        let mut unsynced = Vec::new();
        let mut synced = Vec::new();
        for role in &self.roles {
            let users =
                role.iter().filter(|node| self.disks.get(*node).is_some_and(|disk| disk.used_at > since));
            let (safe, at_risk): (Vec<NodeId>, Vec<NodeId>) =
                users.partition(|node| self.disks[*node].synced_from > since);
            if !safe.is_empty() && safe.len() >= at_risk.len() {
                return None;
            }
            unsynced.extend(at_risk);
            synced.extend(safe);
        }
        (!unsynced.is_empty()).then_some([unsynced, synced])
    }

    fn see_acknowledgement(&mut self, sent: Time, now: Time) {
        if self.losses_left == 0 || now < self.period.start || now + TICK + TICK >= self.period.end {
            return;
        }
        let Some([unsynced, synced]) = self.find_unsynced(sent) else { return };

        // The nodes that have the write stay down longer, because they would bring it back.
        let mut at = now;
        for (nodes, intervals) in [(unsynced, 0.01), (synced, 1.0)] {
            if !nodes.is_empty() {
                at = at + TICK;
                let lasts = scale(self.interval, intervals).min(self.period.end.since(at));
                self.pending.push_back(Fault {
                    at,
                    lasts: Some(lasts),
                    fault: FaultKind::Crash(NodeSet::from_nodes(nodes)),
                });
                self.period.start = at + lasts;
            }
        }
        self.losses_left -= 1;
        self.writes.clear();
    }
}

impl FaultDriver for UnsyncedAckDriver {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Start(node, _) => _ = self.disks.swap_remove(&node),
            TraceEvent::File(node, operation) if operation.call == FileCall::Write => {
                self.disks.entry(node).or_default().used_at = now;
            }
            TraceEvent::Sync { node, .. } => {
                let disk = self.disks.entry(node).or_default();
                disk.used_at = now;
                disk.open_syncs.push_back(now);
            }
            TraceEvent::Synced { node, .. } => {
                let disk = self.disks.entry(node).or_default();
                disk.synced_from = disk.open_syncs.pop_front().unwrap_or(disk.synced_from);
            }
            TraceEvent::Invoke(index, .., ReadOrWrite::Changes) => _ = self.writes.insert(index, now),
            TraceEvent::Response(index, _, _, response) => {
                if let Some(sent) = self.writes.swap_remove(&index)
                    && response.is_ok()
                {
                    self.see_acknowledgement(sent, now);
                }
            }
            _ => {}
        }
    }

    fn due(&self) -> Time {
        self.pending.front().map_or(Time::MAX, |fault| fault.at)
    }

    fn act(&mut self, _: Time) -> Option<Fault> {
        self.pending.pop_front()
    }

    fn requests_wait_until(&self) -> Time {
        Time::ZERO
    }
}
