//! Explains lost values from a recording, for runs that cannot be repeated and for nodes that emit no events.

use super::{DiskAfterCrash, DroppedMessage, LostValueTraces, ValueHistory};
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::sim::fault::FaultKind;
use crate::watch::recording::{Evidence, LastRead, Lifecycle, RecordedFault, Recording, UpdateKind, label};

/// What a recording shows about a value at a node.
#[derive(Clone, Copy, Debug)]
enum ValueSighting {
    /// A message or a client brings the value.
    Arrives,
    /// A message or a client brings the value, but the next read lacks it.
    IsIgnored,
    /// A read returns the value.
    IsShown,
    /// A read lacks the value, although the node had it.
    IsGone,
}

impl From<UpdateKind> for ValueSighting {
    fn from(kind: UpdateKind) -> ValueSighting {
        match kind {
            UpdateKind::New | UpdateKind::Repair | UpdateKind::Known => ValueSighting::Arrives,
            UpdateKind::Ignored => ValueSighting::IsIgnored,
            UpdateKind::Gone => ValueSighting::IsGone,
        }
    }
}

impl<'a> LostValueTraces<'a> {
    /// Creates the histories of these values from a recorded run whose final reads began at `end`.
    pub fn from_recording(
        run: &Recording,
        values: &'a [Value],
        members: &'a Members,
        end: Time,
    ) -> LostValueTraces<'a> {
        let mut traces = LostValueTraces::new(values, members, end);
        traces.histories.retain_mut(|history| {
            let name = label(&history.value.text());
            let exact_match = run.given.iter().position(|value| value == history.value);
            let index = exact_match.or_else(|| run.values.iter().position(|value| *value == name));
            let Some(index) = index else { return false };
            history.fill_from(run, index as u32, end);
            true
        });
        traces
    }
}

impl ValueHistory<'_> {
    /// Fills in this history from a recording. `value` is an index into `run.values`, and the final reads begin at `end`.
    fn fill_from(&mut self, run: &Recording, value: u32, end: Time) {
        let first_write = run.operations.iter().find(|operation| operation.value == Some(value));
        self.origin = first_write.map(|operation| (operation.client, operation.node, operation.asked));
        let updates = run.news.iter().filter(|update| update.value == value);
        let updates = updates.map(|update| (update.at, update.node, ValueSighting::from(update.how)));
        let shown = run.shown.iter().filter(|(.., shown)| *shown == value);
        let mut sightings: Vec<_> =
            updates.chain(shown.map(|(time, node, _)| (*time, *node, ValueSighting::IsShown))).collect();
        sightings.sort_by_key(|(time, ..)| *time);
        let mut lifecycle_changes = run.lives.iter().peekable();
        for (time, node, sighting) in sightings {
            while let Some((time, node, change)) =
                lifecycle_changes.next_if(|(changed_at, ..)| *changed_at <= time)
            {
                self.apply_lifecycle_change(run, *time, *node, *change);
            }
            match sighting {
                ValueSighting::Arrives => self.record_arrival(node, time, Evidence::Sent),
                ValueSighting::IsIgnored => {
                    self.record_arrival(node, time, Evidence::Sent);
                    self.nodes[node.index()].holds = false;
                }
                ValueSighting::IsShown => self.record_arrival(node, time, Evidence::Shown),
                ValueSighting::IsGone => self.nodes[node.index()].holds = false,
            }
        }
        lifecycle_changes
            .for_each(|(time, node, change)| self.apply_lifecycle_change(run, *time, *node, *change));
        for (index, _) in run.missed.iter().filter(|(_, missed)| *missed == value) {
            let message = &run.messages[*index as usize];
            if let Some(cause) = message.dropped {
                let failure = run.send_failure(*index);
                let dropped = DroppedMessage { envelope: message.passage, cause, time: message.at, failure };
                self.nodes[message.passage.dst.index()].last_drop = Some(dropped);
            }
        }
        for (node, LastRead { asked: invoked_at, shown }) in
            run.last_reads.iter().filter(|(_, read)| read.asked >= end)
        {
            self.nodes[node.index()].failed_read_at =
                shown.binary_search(&value).is_err().then_some(*invoked_at);
        }
    }

    /// Records a crash or a wipe of `node`. Other changes do not affect the value.
    fn apply_lifecycle_change(&mut self, run: &Recording, time: Time, node: NodeId, change: Lifecycle) {
        // Real-time runs also record a `crash` as `IsWiped`, although no files are deleted. So check for an actual wipe fault.
        let is_wipe = |period: &RecordedFault| match &period.fault.fault {
            FaultKind::Wipe(nodes) => period.from == time && nodes.contains(node),
            _ => false,
        };
        match change {
            Lifecycle::IsWiped if run.faults.values().any(is_wipe) => {
                self.record_crash(node, time, DiskAfterCrash::Lost)
            }
            Lifecycle::Crashes | Lifecycle::IsWiped => self.record_crash(node, time, DiskAfterCrash::Kept),
            Lifecycle::Starts
            | Lifecycle::Pauses
            | Lifecycle::Resumes
            | Lifecycle::MissesAnswer
            | Lifecycle::WaitsForSync
            | Lifecycle::HasSynced
            | Lifecycle::LosesWrites => {}
        }
    }
}
