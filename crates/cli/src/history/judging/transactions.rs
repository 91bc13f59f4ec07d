//! Judges the history of transactions, which may read what was written before it began.

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::txn::register::Registers;
use rumormill_engine::workload::txn::step::{Step, Store};
use rumormill_engine::workload::txn::{ListAppend, Request, Response, RwRegister, Txn};
use rumormill_engine::workload::{EntryOf, Outcome, Verdict};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::value::Value;
use rumormill_search::Summary;

use super::{Judgement, Settings};
use crate::history::History;
use crate::history::requests::Translation;

pub(super) fn judge_lists(
    history: &History<'_>,
    txns: Translation<ListAppend>,
    settings: &Settings,
) -> Judgement {
    let summary = history.summarize::<ListAppend>(&settings.transactions, &txns.entries, &history.members);
    conclude(history, summary, txns)
}

/// As in Elle, a read of a value that no transaction writes is no anomaly by itself. It becomes a warning.
pub(super) fn judge_registers(
    history: &History<'_>,
    mut txns: Translation<RwRegister>,
    settings: &Settings,
) -> Judgement {
    let judge = |entries: &[EntryOf<RwRegister>]| {
        history.summarize::<RwRegister>(&settings.transactions, entries, &history.members)
    };

    if let Some(initial) = &settings.initial {
        replace_initial_reads(&mut txns.entries, initial);
    }

    let mut summary = judge(&txns.entries);
    let is_invented = |problem| ProblemKind::of(problem) == Some(ProblemKind::Invented);
    let is_lenient = !settings.is_strict && settings.initial.is_none() && history.trace.is_none();
    if is_lenient
        && summary.problems.iter().all(is_invented)
        && let Some(problem) = summary.problems.first()
    {
        let reader = summary.evidence().and_then(|evidence| evidence.operations.last());
        let place = reader.and_then(|reader| history.places_of(txns.numbers[reader.index])[1]);
        let warning = format!(
            "not checked: reads of values that the history does not write{}. Like Elle, the judge leaves them out; --strict fails them: {}",
            place.map_or_else(String::new, |place| format!(", as in {place}")),
            problem.text
        );

        summary = judge(&without_unwritten_reads(&txns.entries));
        summary.warnings.insert(0, warning);
    }
    conclude(history, summary, txns)
}

fn conclude<S: Store>(history: &History<'_>, mut summary: Summary, txns: Translation<Txn<S>>) -> Judgement {
    // The judge knows only one write of each value, so its other findings may be wrong.
    let is_ambiguous = |problem: &_| ProblemKind::of(problem) == Some(ProblemKind::WrittenTwice);
    if summary.problems.iter().any(is_ambiguous) {
        summary.problems.retain(is_ambiguous);
        summary.verdict = Verdict::Unknown;
    }

    let mut judgement = history.conclude(summary, txns);
    if (judgement.summary.verdict, judgement.summary.maelstrom) == (Verdict::Fail, Verdict::Pass) {
        judgement.notes.push("Elle would pass this history with its default options, because it does not look for this anomaly".to_owned());
    }
    judgement
}

/// Returns all pairs of a key and a value that transactions tried to write.
fn find_writes(entries: &[EntryOf<RwRegister>]) -> IndexSet<(Value, Value)> {
    let mut writes = IndexSet::default();
    for Request::Txn { txn } in entries.iter().map(|entry| &entry.request) {
        for step in txn {
            if let Step::Write { key, value } = step {
                writes.insert((key.clone(), value.clone()));
            }
        }
    }
    writes
}

/// Turns reads of the initial value into reads of null, which is the initial value for the judge.
fn replace_initial_reads(entries: &mut [EntryOf<RwRegister>], initial: &Value) {
    let writes = find_writes(entries);
    for entry in entries {
        let Outcome::Ok(Response::TxnOk { txn }) = &mut entry.outcome else { continue };
        for step in txn {
            if let Step::Read { key, seen } = step {
                seen.take_if(|seen| seen == initial && !writes.contains(&(key.clone(), initial.clone())));
            }
        }
    }
}

fn without_unwritten_reads(entries: &[EntryOf<RwRegister>]) -> Vec<EntryOf<RwRegister>> {
    let writes = find_writes(entries);
    let is_unwritten = |step: &Step<Registers>| matches!(step, Step::Read { key, seen: Some(value) } if !writes.contains(&(key.clone(), value.clone())));
    let mut entries = entries.to_vec();
    for entry in &mut entries {
        if let Outcome::Ok(Response::TxnOk { txn }) = &mut entry.outcome {
            txn.retain(|step| !is_unwritten(step));
            entry.request = Request::Txn { txn: txn.clone() };
        }
    }
    entries
}
