//! Judges the history of registers, which may begin with a value.

use rumormill_engine::workload::evidence::Proof;
use rumormill_engine::workload::lin_kv::{LinKv, Request, Response};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, HistoryIndex, Outcome, Verdict};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::time::Time;
use rumormill_node::value::Value;

use super::{Judgement, Settings};
use crate::history::History;
use crate::history::requests::{Translation, describe_possible_keys};

pub(super) fn judge(
    history: &History<'_>,
    mut operations: Translation<LinKv>,
    settings: &Settings,
) -> Judgement {
    if let Some(initial) = &settings.initial {
        operations = with_initial_writes(operations, initial);
    }

    let mut judgement = history.judge_as_run(&Default::default(), operations);
    let summary = &judgement.summary;
    if summary.verdict != Verdict::Fail || history.trace.is_some() {
        return judgement;
    }

    let is_invented = summary.problems.first().and_then(ProblemKind::of) == Some(ProblemKind::Invented);
    let proof = summary.evidence().and_then(|evidence| evidence.proof.as_ref());
    let is_unwritten = matches!(proof, Some(Proof::Linearizability(proof))
        if proof.order.iter().all(|step| step.after == "null"));

    if is_invented && is_unwritten && settings.initial.is_none() {
        judgement
            .notes
            .push("keys begin as null. If yours began with a value, add --initial VALUE".to_owned());
    }

    judgement.notes.extend(describe_possible_keys(&history.operations).map(str::to_owned));
    if summary.maelstrom == Verdict::Pass {
        judgement
            .notes
            .push("Knossos would pass this history, because it ignores failed operations, and accepts a read of nil at any time".to_owned());
    }
    judgement
}

/// Puts a write of `initial` to each key before all operations.
fn with_initial_writes(operations: Translation<LinKv>, initial: &Value) -> Translation<LinKv> {
    let mut keys = IndexSet::default();
    let mut all = Translation::default();
    let first_free_number = operations.numbers.iter().max().map_or(0, |last| last + 1);
    for first in operations.entries.iter().filter(|entry| keys.insert(entry.request.key())) {
        let key = first.request.key();
        let count = all.entries.len();
        let [invoked, completed] =
            [0, 1].map(|side| HistoryIndex { index: 2 * count as u64 + side, at: Time::ZERO });
        let request = Request::Write { key: key.clone(), value: initial.clone() };
        let write = Entry { request, invoked, completed, outcome: Outcome::Ok(Response::WriteOk), ..*first };
        all.push(write, first_free_number + count, key.clone());
    }

    let shift = 2 * all.entries.len() as u64;
    for (mut entry, number, key) in operations.into_rows() {
        entry.invoked.index += shift;
        entry.completed.index += shift;
        all.push(entry, number, key);
    }
    all
}
