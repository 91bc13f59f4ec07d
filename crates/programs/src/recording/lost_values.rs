//! Explains lost values from a recording, for runs that cannot be repeated and for nodes that emit no events.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::watch::lost_values::{
    DiskAfterCrash, DroppedMessage, FirstWrite, LostValueTraces, ValueHistory,
};
use rumormill_node::id::{Members, NodeId};
use rumormill_node::time::Time;
use rumormill_node::value::Value;

use crate::recording::{Evidence, LastRead, Lifecycle, RecordedFault, Recording, UpdateKind, label};

/// What a recording shows about a value at a node.
#[derive(Clone, Copy)]
enum ValueSighting {
    Update(UpdateKind),
    /// A read returns the value.
    InRead,
}

/// Creates the histories of these values from a recorded run.
/// A value that the recording does not know is left out.
pub fn trace_lost_values<'a>(
    recording: &Recording,
    values: &'a [Value],
    members: &'a Members,
    final_reads_from: Time,
) -> LostValueTraces<'a> {
    let mut traces = LostValueTraces::new(values, members, final_reads_from);
    traces.histories.retain_mut(|history| {
        let name = label(&history.value.text());
        // `given` has the values, and `values` has their labels at the same indices. `given` is empty if
        // the nodes emit events about their values. Then only the label can be compared.
        let exact_match = recording.given.iter().position(|value| value == history.value);
        let index = exact_match.or_else(|| recording.values.iter().position(|value| *value == name));
        let Some(index) = index else { return false };
        fill_history(history, recording, index as u32, final_reads_from);
        true
    });
    traces
}

/// Returns whether a fault wipes `node` at this time.
fn is_wipe_of(recorded: &RecordedFault, node: NodeId, time: Time) -> bool {
    recorded.from == time && matches!(&recorded.fault.fault, FaultKind::Wipe(nodes) if nodes.contains(node))
}

/// Fills in a history from a recording. `value` is an index into `recording.values`.
fn fill_history(history: &mut ValueHistory<'_>, recording: &Recording, value: u32, final_reads_from: Time) {
    let first_write = recording.operations.iter().find(|operation| operation.value == Some(value));
    history.origin =
        first_write.map(|write| FirstWrite { client: write.client, node: write.node, sent: write.asked });

    replay_sightings(history, recording, value);
    fill_last_drops(history, recording, value);

    for (node, LastRead { asked: invoked_at, shown: returned }) in &recording.last_reads {
        if *invoked_at >= final_reads_from {
            let is_returned = returned.binary_search(&value).is_ok();
            history.nodes[node.index()].failed_read_at = if is_returned { None } else { Some(*invoked_at) };
        }
    }
}

/// Replays the arrivals and losses of the value, and the crashes of nodes, in order of time.
fn replay_sightings(history: &mut ValueHistory<'_>, recording: &Recording, value: u32) {
    let mut sightings = Vec::new();
    for update in recording.news.iter().filter(|update| update.value == value) {
        sightings.push((update.at, update.node, ValueSighting::Update(update.how)));
    }

    for &(time, node, _) in recording.shown.iter().filter(|(.., returned)| *returned == value) {
        sightings.push((time, node, ValueSighting::InRead));
    }

    sightings.sort_by_key(|(time, ..)| *time);
    let mut changes = recording.lives.iter().peekable();
    // Merge the two lists: before each sighting, apply the crashes up to its time.
    for (time, node, sighting) in sightings {
        while let Some(&(time, node, change)) = changes.next_if(|(changed_at, ..)| *changed_at <= time) {
            apply_lifecycle_change(history, recording, time, node, change);
        }
        match sighting {
            ValueSighting::Update(UpdateKind::New | UpdateKind::Repair | UpdateKind::Known) => {
                history.record_arrival(node, time, Evidence::Sent)
            }
            ValueSighting::Update(UpdateKind::Ignored) => {
                history.record_arrival(node, time, Evidence::Sent);
                history.nodes[node.index()].has_value = false;
            }
            ValueSighting::InRead => history.record_arrival(node, time, Evidence::Shown),
            ValueSighting::Update(UpdateKind::Gone) => history.nodes[node.index()].has_value = false,
        }
    }

    for &(time, node, change) in changes {
        apply_lifecycle_change(history, recording, time, node, change);
    }
}

/// Stores, for each node, the last dropped message that carried the value while the node lacked it.
fn fill_last_drops(history: &mut ValueHistory<'_>, recording: &Recording, value: u32) {
    for (index, _) in recording.missed.iter().filter(|(_, missed)| *missed == value) {
        let message = &recording.messages[*index as usize];
        if let Some(cause) = message.dropped {
            let dropped = DroppedMessage { envelope: message.passage, cause, time: message.at };
            history.nodes[message.passage.dst.index()].last_drop = Some(dropped);
        }
    }
}

/// Records a crash or a wipe of `node`. Other changes do not affect the value.
fn apply_lifecycle_change(
    history: &mut ValueHistory<'_>,
    recording: &Recording,
    time: Time,
    node: NodeId,
    change: Lifecycle,
) {
    // Real-time runs also record a `crash` as `IsWiped`, although no files are deleted.
    // So check for an actual wipe fault.
    if change == Lifecycle::IsWiped && recording.faults.values().any(|fault| is_wipe_of(fault, node, time)) {
        history.record_crash(node, time, DiskAfterCrash::Lost);
    } else if matches!(change, Lifecycle::Crashes | Lifecycle::IsWiped) {
        history.record_crash(node, time, DiskAfterCrash::Kept);
    }
}
