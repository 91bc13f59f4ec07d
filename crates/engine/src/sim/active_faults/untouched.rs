//! Records which faults touch nothing: a pause of an idle node, or a slow disk that nobody syncs.
//! It never changes a run.
//!
//! A fault is watched only until it touches something, so the check is usually that of an empty list.

use super::FaultSchedule;
use crate::base::id::NodeId;
use crate::sim::fault::FaultKind;
use crate::sim::network::Network;

/// Something that happens at a node, and that a fault can affect.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) enum Contact {
    /// An input, a start or the effects after a sync wait for a paused node.
    Delay,
    SyncBegins,
    SyncEnds,
    Stall,
}

/// The indices of the faults that have begun, and have touched nothing so far.
/// The network watches the faults that change links.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct UntouchedFaults {
    active: Vec<usize>,
    ended: Vec<usize>,
}

impl UntouchedFaults {
    /// Watches a fault that begins, if its beginning alone has no effect.
    pub(in crate::sim) fn begin(&mut self, index: usize, kind: &FaultKind) {
        use FaultKind::{Aimed, Busy, Disk, Hold, Pause, Stall, Suspend};
        if matches!(kind, Pause(_) | Suspend(_) | Busy(_) | Disk(_) | Hold { .. } | Stall(_) | Aimed(_)) {
            self.watch(index);
        }
    }

    pub(in crate::sim) fn watch(&mut self, index: usize) {
        self.active.push(index);
    }

    pub(in crate::sim) fn end(&mut self, index: usize) {
        self.ended.extend(self.active.extract_if(.., |other| *other == index));
    }

    /// Stops watching the active faults that have touched something.
    pub(in crate::sim) fn touch(&mut self, has_touched: impl Fn(usize) -> bool) {
        self.active.retain(|index| !has_touched(*index));
    }
}

impl FaultSchedule {
    /// Marks the active faults that affect this `contact` at `node` as having had an effect.
    /// For example, a slow disk has had an effect once its node begins a sync.
    pub(in crate::sim) fn note_contact(&mut self, node: NodeId, contact: Contact) {
        self.untouched.touch(|index| match (contact, &self.all[index].fault) {
            (Contact::Delay, _) => self.all[index].hosts().is_some_and(|nodes| nodes.contains(node)),
            (Contact::SyncBegins, FaultKind::Disk(disks)) => {
                disks.sync.is_some() && disks.nodes.contains(node)
            }
            (Contact::SyncEnds, FaultKind::Disk(disks)) => disks.fails && disks.nodes.contains(node),
            (Contact::Stall, FaultKind::Stall(stall)) => stall.nodes.contains(node),
            (Contact::SyncBegins | Contact::SyncEnds | Contact::Stall, _) => false,
        });
    }
}

/// Returns the indices of the faults that have touched nothing, ascending, for
/// `Summary::untouched`.
pub(in crate::sim) fn untouched_faults(schedule: &FaultSchedule, network: &Network) -> Vec<usize> {
    let UntouchedFaults { active, ended } = &schedule.untouched;
    let mut indices = network.unused_link_faults(&schedule.all);
    indices.extend(active.iter().chain(ended));
    indices.sort_unstable();
    indices
}
