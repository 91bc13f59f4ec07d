//! Strict rules for values that clients tried to add without an acknowledgement. A node may or may not have accepted such a value.
//! But if a read shows the value, it must not vanish, and all nodes must get it. If the node rejected the request with a definite
//! error, no read may ever show the value.

use indexmap::{IndexMap, IndexSet};

use super::Read;
use super::strict::{last_final_reads, lost_before_replication};
use crate::base::hash::BuildWordHasher;
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::value::Value;
use crate::node::Rejection;
use crate::workload::deliveries::PropagationLog;
use crate::workload::set_judge::SetWorkload;
use crate::workload::{EntryOf, Outcome, Problem, Reason, RunContext};

/// A value that was never acknowledged, and what reads show about it.
#[derive(Debug, Default)]
struct Unacknowledged<'a> {
    /// The node that rejected the value, and its definite error. `None` if any add of the value has an unknown outcome.
    rejected: Option<(NodeId, &'a Rejection)>,
    /// Live nodes whose final reads lack the value.
    lacking: Vec<NodeId>,
    /// The first read of each node that shows the value.
    first_reads: IndexMap<NodeId, &'a Read<'a>, BuildWordHasher>,
}

type UnacknowledgedValues<'a> = IndexMap<&'a Value, Unacknowledged<'a>, BuildWordHasher>;

/// Reports two violations by unacknowledged values: a read shows a rejected value, or a value was read but is missing from a final read.
pub(crate) fn problems<'a, W: SetWorkload>(
    history: &'a [EntryOf<W>],
    reads: &'a [Read<'a>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    let mut values = unacknowledged_values::<W>(history);
    if values.is_empty() {
        return Vec::new();
    }
    let survivors = run_context.survivors();
    for (node, read) in last_final_reads(reads).filter(|(node, _)| survivors.contains(*node)) {
        let present: IndexSet<&Value, BuildWordHasher> =
            read.values.iter().filter(|value| values.contains_key(value)).collect();
        let lacking = values.iter_mut().filter(|(value, _)| !present.contains(*value));
        lacking.for_each(|(_, state)| state.lacking.push(node));
    }
    values.retain(|_, state| state.rejected.is_some() || !state.lacking.is_empty());
    record_first_reads(reads, &mut values);
    let wipes = run_context.lost_disks();
    let problem = |(value, state): (&'a Value, Unacknowledged<'a>)| {
        // Use the invocation time: the node may have answered long before the client received the response.
        let holders = || state.first_reads.iter().map(|(node, read)| (*node, read.invoked.at));
        let is_forgiven = || {
            lost_before_replication(holders(), &wipes, log.first_two(value))
                || holders().all(|(node, time)| run_context.is_in_grace(&wipes, node, time))
        };
        let text = match state.rejected {
            _ if state.first_reads.is_empty() => return None,
            Some(rejected) => describe_rejected(value, rejected, &state),
            None if state.lacking.is_empty() || is_forgiven() => return None,
            None => describe_vanished(value, &state),
        };
        let kind = if state.rejected.is_some() { "rejected but added" } else { "vanished" };
        Some(Problem { kind: kind.into(), text, value: Some(value.clone()) })
    };
    values.into_iter().filter_map(problem).collect()
}

/// Returns the values that clients tried to add, but that no node acknowledged.
fn unacknowledged_values<W: SetWorkload>(history: &[EntryOf<W>]) -> UnacknowledgedValues<'_> {
    let is_unacknowledged = |entry: &&EntryOf<W>| !matches!(entry.outcome, Outcome::Ok(_));
    let mut values = UnacknowledgedValues::default();
    let mut indeterminate = Vec::new();
    for entry in history.iter().filter(is_unacknowledged) {
        let Some(value) = W::added_value(&entry.request) else { continue };
        let state = values.entry(value).or_default();
        match &entry.outcome {
            Outcome::Fail(Reason::Rejected(error)) => state.rejected = Some((entry.node, error)),
            Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => indeterminate.push(value),
        }
    }
    if !values.is_empty() {
        let acknowledged = history.iter().filter(|entry| !is_unacknowledged(entry));
        acknowledged.filter_map(|entry| W::added_value(&entry.request)).for_each(|value| {
            values.swap_remove(value);
        });
    }
    // A rejection proves nothing if another add of the same value may have succeeded.
    for value in indeterminate {
        values.entry(value).and_modify(|state| state.rejected = None);
    }
    values
}

/// Finds the first read of each node that shows each of the values.
fn record_first_reads<'a>(reads: &'a [Read<'a>], values: &mut UnacknowledgedValues<'a>) {
    if values.is_empty() {
        return;
    }
    // Successive reads of a node share most blocks, so pointer equality skips the blocks already scanned.
    let mut last_blocks: IndexMap<NodeId, Vec<&[Value]>, BuildWordHasher> = IndexMap::default();
    for read in reads {
        let previous = last_blocks.entry(read.node).or_default();
        for (index, block) in read.values.blocks().enumerate() {
            if previous.get(index).is_some_and(|known| std::ptr::eq(*known, block)) {
                continue;
            }
            previous.truncate(index);
            previous.push(block);
            for value in block {
                if let Some(state) = values.get_mut(value) {
                    let first = state.first_reads.entry(read.node).or_insert(read);
                    if read.completed < first.completed {
                        *first = read;
                    }
                }
            }
        }
    }
}

fn describe_rejected(
    value: &Value,
    (node, error): (NodeId, &Rejection),
    state: &Unacknowledged<'_>,
) -> String {
    let (reader, read) = first_read(state);
    format!(
        "a read of {reader} at {} shows value {}, but {node} had rejected it with error {}, which means that the value was not and will \
         not be added; answer with error 13 if that is unknown",
        read.invoked.at,
        value.to_short_text(),
        error.code.number(),
    )
}

fn describe_vanished(value: &Value, state: &Unacknowledged<'_>) -> String {
    let (reader, read) = first_read(state);
    format!(
        "value {} is not in the final read of {}, but a read of {reader} at {} had shown it; a value that was shown must not vanish, even \
         if it was never acknowledged",
        value.to_short_text(),
        abbreviate_nodes(&state.lacking),
        read.invoked.at
    )
}

fn first_read<'a>(state: &Unacknowledged<'a>) -> (NodeId, &'a Read<'a>) {
    let first = state.first_reads.iter().min_by_key(|(_, read)| read.completed);
    first.map(|(node, read)| (*node, *read)).expect("only values that a read shows are described")
}
