//! Judges the history of a set. If it marks no read as final, the last read to begin is, as in Jepsen's
//! set-full checker. Maelstrom ends a test with a final read by each process, but its `history.txt` does not
//! mark them.

use rumormill_engine::workload::broadcast::{self, Broadcast};
use rumormill_engine::workload::g_set::{self, GSet};
use rumormill_engine::workload::{EntryOf, Outcome, Phase, Verdict};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::value::{Value, ValueList};
use rumormill_search::Summary;

use super::Judgement;
use super::final_reads::{settle, without_verdict};
use crate::history::requests::Recorded;
use crate::history::{History, HistoryError};

/// A workload whose reads return a set.
pub(super) trait ReadsSet: Recorded {
    fn values_mut(response: &mut Self::Response) -> Option<&mut ValueList>;
}

impl ReadsSet for GSet {
    fn values_mut(response: &mut g_set::Response) -> Option<&mut ValueList> {
        if let g_set::Response::ReadOk { value } = response { Some(value) } else { None }
    }
}

impl ReadsSet for Broadcast {
    fn values_mut(response: &mut broadcast::Response) -> Option<&mut ValueList> {
        if let broadcast::Response::ReadOk { messages } = response { Some(messages) } else { None }
    }
}

/// What the last operation of a process must show, if it is a read that begins after all acknowledged adds,
/// and no read is marked as final.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LastReads {
    Final,
    /// If one of them lacks a value, there is a warning.
    MayBeStale,
}

pub(super) fn judge<W: ReadsSet>(
    history: &History<'_>,
    last_reads: LastReads,
) -> Result<Judgement, HistoryError> {
    history.judge_each_key::<W>(
        &|entries| judge_key::<W>(history, entries, last_reads),
        Some("Jepsen's set-full"),
    )
}

fn judge_key<W: ReadsSet>(
    history: &History<'_>,
    mut entries: Vec<EntryOf<W>>,
    last_reads: LastReads,
) -> Summary {
    if history.marks_final_reads(&entries) {
        return judge_final_reads::<W>(history, entries, None);
    }

    let last_read = entries.iter().rposition(is_answered_read::<W>);
    if let Some(last_read) = last_read {
        entries[last_read].phase = Phase::Final;
    }

    let others = find_other_last_reads::<W>(&entries);
    let strict_entries = (!others.is_empty()).then(|| entries.clone());
    let mut summary = judge_final_reads::<W>(history, entries, last_read);
    let Some(mut entries) = strict_entries.filter(|_| summary.verdict == Verdict::Pass) else {
        return summary;
    };

    for read in others {
        entries[read].phase = Phase::Final;
    }

    let mut strict = judge_final_reads::<W>(history, entries, last_read);
    match (strict.problems.first().filter(|_| strict.verdict == Verdict::Fail), last_reads) {
        (Some(_), LastReads::Final) => {
            strict.warnings.push("no read is marked as `final`, so the last read of each process counts as final".to_owned());
            return strict;
        }
        (Some(problem), LastReads::MayBeStale) => summary.warnings.push(format!(
            "not checked: only the very last read counts as final. With --strict that of each process does, and the history fails: {}",
            problem.text
        )),
        (None, _) => {}
    }
    summary
}

fn is_answered_read<W: ReadsSet>(entry: &EntryOf<W>) -> bool {
    W::is_read(&entry.request) && matches!(entry.outcome, Outcome::Ok(_))
}

/// Returns the positions of the reads that [`LastReads`] is about, unless they are final already.
fn find_other_last_reads<W: ReadsSet>(entries: &[EntryOf<W>]) -> Vec<usize> {
    let adds =
        entries.iter().filter(|entry| !W::is_read(&entry.request) && matches!(entry.outcome, Outcome::Ok(_)));
    let last_add = adds.map(|add| add.completed).max();
    let mut clients = IndexSet::default();
    let is_last_read = |position: &usize| {
        let entry = &entries[*position];
        clients.insert(entry.client)
            && is_answered_read::<W>(entry)
            && Some(entry.invoked) > last_add
            && entry.phase != Phase::Final
    };

    (0..entries.len()).rev().filter(is_last_read).collect()
}

/// `last_read` is the position of the last read, if the history itself marks none as final.
fn judge_final_reads<W: ReadsSet>(
    history: &History<'_>,
    mut entries: Vec<EntryOf<W>>,
    last_read: Option<usize>,
) -> Summary {
    let count_answers = |entries: &[EntryOf<W>]| {
        entries.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_))).count()
    };
    let answer_count = count_answers(&entries);
    let Some(readers) = settle::<W>(&mut entries) else {
        return without_verdict(history.summarize::<W>(&Default::default(), &[], &history.members));
    };

    if let Some(last_read) = last_read {
        hide_later_adds::<W>(&mut entries, last_read);
    }

    let mut summary = history.summarize::<W>(&Default::default(), &entries, &readers);
    if summary.verdict == Verdict::Fail {
        // The judge computes the verdict of set-full only for one of its figures.
        summary = history.summarize_with_figures::<W>(&Default::default(), &entries, &readers, &["stable"]);
    }

    if let late_count @ 1.. = answer_count - count_answers(&entries) {
        summary
            .warnings
            .push(format!("not checked: the adds that ended after the final read began ({late_count})"));
    }
    summary
}

/// A read that overlaps the last one may show an unacknowledged add that took effect after the last read.
/// Removes such values from it.
fn hide_later_adds<W: ReadsSet>(entries: &mut [EntryOf<W>], last_read: usize) {
    let mut undecided: IndexSet<Value> = IndexSet::default();
    for entry in entries.iter_mut().filter(|entry| matches!(entry.outcome, Outcome::Info(_) | Outcome::Open))
    {
        undecided.extend(W::added_value_mut(&mut entry.request).cloned());
    }

    let began = entries[last_read].invoked;
    for read in
        entries[..last_read].iter_mut().filter(|entry| entry.completed > began && entry.phase != Phase::Final)
    {
        if let Outcome::Ok(response) = &mut read.outcome
            && let Some(values) = W::values_mut(response)
        {
            *values = values.iter().filter(|value| !undecided.contains(*value)).cloned().collect();
        }
    }
}
