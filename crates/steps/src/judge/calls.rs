//! Gives the calls that steps have recorded to the judge of a workload, as if they were its requests.

use rumormill_engine::workload::citation::cite_sources;
use rumormill_engine::workload::{
    Entry, EntryOf, HistoryIndex, Judged, Outcome, Phase, Reason, RunContext, Workload,
};
use rumormill_node::NodeId;
use rumormill_node::id::ClientId;
use rumormill_node::node::{ErrorCode, Rejection};

use super::workload::History;

/// Judges calls, each with the id of its step. The problems cite the requests of those steps.
pub(super) fn judge_calls<W: Workload<Witness = ()>>(
    mut calls: Vec<(u64, EntryOf<W>)>,
    history: &History,
    context: &RunContext<'_>,
) -> Judged<()> {
    calls.sort_by_key(|(_, call)| call.invoked);
    let (ids, calls): (Vec<_>, Vec<_>) = calls.into_iter().unzip();

    let find_source = |began| {
        let position = calls.partition_point(|call| call.invoked < began);
        let Entry { node, completed, .. } = calls[position];
        let request = history.iter().find(|entry| entry.request.id == ids[position] && entry.node == node);
        let request = request.filter(|entry| entry.completed.at >= completed.at);
        request.map(|entry| entry.invoked).ok_or((completed.at, node))
    };

    let Judged { strict, problems, .. } = W::judge(&calls, &(), context);
    for problem in &problems {
        cite_sources(context, problem, &find_source);
    }
    Judged { strict, ..Judged::new(problems) }
}

pub(super) fn to_rejection<R>(code: ErrorCode) -> Outcome<R> {
    Outcome::Fail(Reason::Rejected(Rejection { code, text: String::new() }))
}

pub(super) fn to_entry<Q, R>(
    node: NodeId,
    (invoked, completed): (HistoryIndex, HistoryIndex),
    request: Q,
    outcome: Outcome<R>,
) -> Entry<Q, R> {
    Entry { client: ClientId(node.0), node, request, phase: Phase::Storm, invoked, completed, outcome }
}
