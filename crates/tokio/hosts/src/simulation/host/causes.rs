//! The causes of unknown outcomes that need an operating system: errors of disks, and closed connections.

use std::collections::BTreeSet;

use rumormill_node::NodeId;
use rumormill_node::node::tcp::Packet;
use rumormill_node::time::Time;
use rumormill_steps::judge::causes::SeenCauses;
use rumormill_steps::process::progress::Progress;

use super::closings::Closings;
use super::silences::Silences;

/// What has happened to the disks and the connections of a run so far.
#[derive(Default)]
pub(super) struct SystemCauses {
    /// The hosts whose process has had an error of its disk. It may refuse requests until it is restarted.
    pub(super) impaired_hosts: BTreeSet<NodeId>,
    pub(super) closings: Closings,
    silences: Silences,
}

impl SystemCauses {
    pub(super) fn note_received(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        self.closings.note_received(from, to, packet, now);
        self.silences.note_received(from, to, packet, now);
    }

    /// Returns the causes for a step of this host that has begun at this time, and fails now.
    pub(super) fn find_for_step(&self, progress: &Progress, host: NodeId, began: Time) -> SeenCauses {
        let faulted_at = progress.causes.borrow().faulted_at();
        SeenCauses {
            faulted_at: if self.impaired_hosts.is_empty() { faulted_at } else { Some(progress.now.get()) },
            closings: self.closings.list_causes(host, began),
            has_expired_session: self.silences.has_cause(host, began),
        }
    }
}
