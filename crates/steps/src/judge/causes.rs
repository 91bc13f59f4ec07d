//! The causes of unknown outcomes that only the hosts see: floods, restarts, held tasks, small buffers,
//! errors of disks and closed connections. The hosts note them for the judge, which knows the other faults.

use std::collections::{BTreeSet, VecDeque};

use rumormill_node::NodeId;
use rumormill_node::node::tcp::Packet;
use rumormill_node::time::{Span, Time};

use super::closings::Closings;
use super::silences::Silences;

/// More than this many steps within this time are a flood, under which a right server may shed load.
pub(crate) const FLOOD_STEPS: usize = 40;
pub(crate) const FLOOD_TIME: Span = Span::from_secs(2);

/// Maximum time for which ready tasks wait without that being a fault.
pub(crate) const MAX_BRIEF_LAG: Span = Span::from_millis(1);

/// What has happened in a run so far.
#[derive(Default)]
pub(crate) struct Causes {
    /// The times of the latest steps of all hosts.
    recent_steps: VecDeque<Time>,
    flooded_at: Option<Time>,
    faulted_at: Option<Time>,
    /// The hosts whose process has had an error of its disk. It may refuse requests until it is restarted.
    pub(crate) impaired_hosts: BTreeSet<NodeId>,
    pub(crate) closings: Closings,
    silences: Silences,
}

/// What may have made one step fail.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SeenCauses {
    /// The time of the latest fault that the hosts have seen.
    pub(crate) faulted_at: Option<Time>,
    pub(crate) has_closed_connection: bool,
}

impl Causes {
    pub(crate) fn note_fault(&mut self, now: Time) {
        self.faulted_at = Some(now);
    }

    pub(crate) fn note_received(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        self.closings.note_received(from, to, packet, now);
        self.silences.note_received(from, to, packet, now);
    }

    /// Notes that ready tasks are made to wait.
    pub(crate) fn note_lag(&mut self, length: Span, now: Time) {
        if length > MAX_BRIEF_LAG {
            self.note_fault(now);
        }
    }

    /// Notes a step, and returns whether a flood begins with it.
    pub(crate) fn note_step(&mut self, now: Time) -> bool {
        self.recent_steps.push_back(now);
        let oldest = if self.recent_steps.len() > FLOOD_STEPS { self.recent_steps.pop_front() } else { None };
        let is_flooded = oldest.is_some_and(|oldest| now.since(oldest) < FLOOD_TIME);
        if !is_flooded {
            return false;
        }

        let was_flooded = self.flooded_at.is_some_and(|earlier| now.since(earlier) < FLOOD_TIME);
        self.flooded_at = Some(now);
        self.note_fault(now);
        !was_flooded
    }

    /// Notes how many steps of a host are open. A flood lasts for as long as more than `FLOOD_STEPS` are.
    pub(crate) fn note_backlog(&mut self, open_count: usize, now: Time) {
        if open_count > FLOOD_STEPS {
            self.note_fault(now);
        }
    }

    /// Returns the causes for a step of this host that has begun at this time, and fails now.
    pub(crate) fn find_for_step(&self, host: NodeId, began: Time, now: Time) -> SeenCauses {
        SeenCauses {
            faulted_at: if self.impaired_hosts.is_empty() { self.faulted_at } else { Some(now) },
            has_closed_connection: self.closings.has_cause(host, began)
                || self.silences.has_cause(host, began),
        }
    }
}
