//! Strict rules for values that clients tried to add without an acknowledgement. A node may or may not have
//! accepted such a value. But if a read shows the value, it must not vanish, and all nodes must get it. If
//! the node rejected the request with a definite error, no read may ever show the value.

use super::Read;
use super::strict::{is_lost_before_replication, last_final_reads};
use crate::base::hash::IndexMap;
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::rounded::format_time;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::node::Rejection;
use crate::workload::deliveries::PropagationLog;
use crate::workload::forgiven::{Forgivable, forgive};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::set::SetWorkload;
use crate::workload::set::problems::{Holdings, first_final_read, scan_new_values};
use crate::workload::{Citation, DowntimeIndex, EntryOf, HistoryIndex, Outcome, Problem, Reason, RunContext};

/// A value that was never acknowledged, and what reads show about it.
#[derive(Debug, Default)]
pub(crate) struct Unacknowledged<'a> {
    /// The node that rejected the value, and its definite error.
    /// `None` if any add of the value has an unknown outcome.
    rejection: Option<(NodeId, &'a Rejection)>,
    /// The invocation of the last add of the value that was rejected, or else of the first add with an
    /// unknown outcome.
    add: Option<HistoryIndex>,
    /// Live nodes whose final reads lack the value.
    lacking: Vec<NodeId>,
    /// The first read of each node that shows the value.
    first_reads: IndexMap<NodeId, &'a Read<'a>>,
}

type UnacknowledgedValues<'a> = IndexMap<&'a Value, Unacknowledged<'a>>;

/// Returns the values that clients tried to add, but that no node acknowledged.
/// A value has a `rejection` only if every add of it was definitely rejected.
pub(crate) fn find_values<W: SetWorkload>(history: &[EntryOf<W>]) -> UnacknowledgedValues<'_> {
    let mut values = UnacknowledgedValues::default();
    let mut indeterminate = Vec::new();
    for operation in history {
        let Some(value) = W::added_value(&operation.request) else { continue };
        match &operation.outcome {
            Outcome::Ok(_) => {}
            Outcome::Fail(Reason::Rejected(error)) => {
                let state = values.entry(value).or_default();
                state.rejection = Some((operation.node, error));
                state.add = Some(operation.invoked);
            }
            Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => {
                values.entry(value).or_default();
                indeterminate.push((value, operation.invoked));
            }
        }
    }

    if values.is_empty() {
        return values;
    }

    // A rejection proves nothing if another add of the same value may have succeeded. Go backwards, so that
    // the earliest such add is the one that remains in `add`.
    for (value, invoked) in indeterminate.into_iter().rev() {
        let state = &mut values[value];
        state.rejection = None;
        state.add = Some(invoked);
    }

    // Drop the values of which another add was acknowledged.
    for operation in history {
        if matches!(operation.outcome, Outcome::Ok(_))
            && let Some(value) = W::added_value(&operation.request)
        {
            values.swap_remove(value);
        }
    }
    values
}

/// Returns the problems with values that were never acknowledged, but that some read shows.
/// Such a value is a problem if a node had rejected it, or if a final read lacks it and its loss is not
/// forgiven.
pub(crate) fn problems<'a>(
    mut values: UnacknowledgedValues<'a>,
    reads: &'a [Read<'a>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    if values.is_empty() {
        return problems;
    }

    let final_reads = last_final_reads(reads);
    record_lacking_nodes(&final_reads, run_context, &mut values);
    // Only rejected or missing values can be problems, so search the reads for these alone.
    values.retain(|_, state| state.rejection.is_some() || !state.lacking.is_empty());
    record_first_reads(reads, &mut values);

    let wipes = run_context.disk_losses();
    for (&value, state) in &values {
        // A value that no read shows is no problem.
        let Some(first_read) = state.first_reads.values().min_by_key(|read| read.completed) else { continue };
        let undone_reads = state.list_undone_reads(&final_reads);
        let (kind, text) = match state.rejection {
            Some((node, error)) => {
                (ProblemKind::RejectedButAdded, describe_rejected(value, first_read, node, error))
            }
            None if state.is_loss_forgiven(value, log, &wipes, run_context) => {
                forgive(run_context, Forgivable::of_lost_writes(run_context), 1);
                continue;
            }
            None if undone_reads.is_empty() => {
                let kind = Holdings::new(log, run_context).kind_of_absence();
                (kind, describe_missing(value, first_read, &state.lacking))
            }
            None => (ProblemKind::Vanished, describe_vanished(value, first_read, &state.lacking)),
        };

        let problem = Problem { kind: kind.into(), text, value: Some(value.clone()) };
        let problem = run_context.mark_eventual_if(problem, || {
            state.rejection.is_none()
                && undone_reads.iter().all(|read| run_context.may_have_restarted_since(read.invoked.at))
        });
        problems.push(run_context.cite(problem, || state.cite(value, first_read, &final_reads)));
    }
    problems
}

impl Unacknowledged<'_> {
    /// Returns each node that showed the value, with the invocation of its read. The node may have answered
    /// long before the response arrived.
    fn holders(&self) -> impl Iterator<Item = (NodeId, Time)> {
        self.first_reads.values().map(|read| (read.node, read.invoked.at))
    }

    /// Returns whether the loss is excused: the nodes that showed the value lost their disks before they
    /// could pass it on or within the grace period, they are all gone and no other node must have kept it,
    /// or the user forgives a power loss then.
    fn is_loss_forgiven(
        &self,
        value: &Value,
        log: &PropagationLog,
        wipes: &DowntimeIndex,
        run_context: &RunContext<'_>,
    ) -> bool {
        let departures = run_context.departures();
        is_lost_before_replication(self.holders(), wipes, log.first_two(value))
            || (self.holders().all(|(node, _)| departures.is_gone(node))
                && !log.has_kept_copy(value, &departures))
            || self.holders().all(|(node, time)| run_context.is_in_grace(wipes, node, time))
    }

    /// Returns the reads that had shown the value before a final read of the same node lacked it.
    fn list_undone_reads(&self, final_reads: &[Option<&Read<'_>>]) -> Vec<&Read<'_>> {
        let mut reads: Vec<_> =
            self.lacking.iter().filter_map(|node| self.first_reads.get(node).copied()).collect();
        reads.retain(|read| final_reads[read.node.index()].is_some_and(|last| read.completed < last.invoked));
        reads
    }

    /// Cites the add and the first read that shows the value. For a value that vanished, also cites a final
    /// read that lacks it.
    fn cite(&self, value: &Value, first_read: &Read<'_>, final_reads: &[Option<&Read<'_>>]) -> Citation {
        let value = value.to_short_text();
        let citation = if self.rejection.is_some() {
            Citation::of(first_read.invoked)
        } else {
            Citation::of(first_final_read(&self.lacking, final_reads).invoked)
                .noting(format!("lacks {value}"))
                .with_nodes(self.lacking.iter().copied())
                .with(first_read.invoked)
        };
        // In both cases the operation that was cited last is `first_read`, so the note applies to it.
        citation.noting(format!("has {value}")).with_all(self.add)
    }
}

/// Records for each value the survivors whose final reads lack it.
fn record_lacking_nodes(
    final_reads: &[Option<&Read<'_>>],
    run_context: &RunContext<'_>,
    values: &mut UnacknowledgedValues<'_>,
) {
    for node in run_context.survivors().iter() {
        let Some(Some(final_read)) = final_reads.get(node.index()) else { continue };

        // Mark every value as lacking at this node, then unmark the values that the read shows.
        for state in values.values_mut() {
            state.lacking.push(node);
        }
        for value in final_read.values.iter() {
            if let Some(state) = values.get_mut(value) {
                state.lacking.pop_if(|last| *last == node);
            }
        }
    }
}

/// Records for each value and each node the first-completed read of the node that shows the value.
fn record_first_reads<'a>(reads: &'a [Read<'a>], values: &mut UnacknowledgedValues<'a>) {
    if values.is_empty() {
        return;
    }

    scan_new_values(reads, |read, value| {
        if let Some(state) = values.get_mut(value) {
            state.first_reads.entry(read.node).or_insert(read);
        }
    });
}

/// Says that `read` shows a value although `node` had rejected its add with a definite error.
fn describe_rejected(value: &Value, read: &Read<'_>, node: NodeId, error: &Rejection) -> String {
    let reader = read.node;
    let time = format_time(read.invoked.at);
    let value = value.to_short_text();
    format!(
        "a read of {reader} at {time} shows value {value}, but {node} had rejected it with error {}, which means that the value was \
         not and will not be added; answer with error 13 if that is unknown",
        error.code.number(),
    )
}

/// Says that `read` shows a value that has not reached the nodes `lacking`.
fn describe_missing(value: &Value, read: &Read<'_>, lacking: &[NodeId]) -> String {
    let reader = read.node;
    let time = format_time(read.invoked.at);
    let value = value.to_short_text();
    format!(
        "value {value} is not in the final read of {}, but a read of {reader} at {time} shows it; a value that was shown must \
         reach all nodes, even if it was never acknowledged",
        abbreviate_nodes(lacking)
    )
}

/// Says that `read` showed a value that the final reads of the nodes `lacking` do not have.
fn describe_vanished(value: &Value, read: &Read<'_>, lacking: &[NodeId]) -> String {
    let reader = read.node;
    let time = format_time(read.invoked.at);
    let value = value.to_short_text();
    format!(
        "value {value} is not in the final read of {}, but a read of {reader} at {time} had shown it; a value that was shown must \
         not vanish, even if it was never acknowledged",
        abbreviate_nodes(lacking)
    )
}
