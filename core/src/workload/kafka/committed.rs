//! Strict rule for committed offsets: a node may return an offset as committed only if a client had committed this offset. An older
//! one is allowed, since the client then only reads some messages again.

use std::collections::BTreeMap;

use super::log::KeyLogs;
use super::{Kafka, Offsets, Request, Response, polled_messages};
use crate::workload::{EntryOf, Outcome, Problem};

type Entry = EntryOf<Kafka>;

/// Commits of a key. Times are positions in the history.
#[derive(Debug, Default)]
struct Commits {
    /// Each offset that a client tried to commit, with the time of the first request.
    offsets: BTreeMap<i64, u64>,
    /// Polls without a result: the client may have received messages and committed their offsets. Each with its time and its first
    /// offset.
    unanswered: Vec<(u64, i64)>,
}

impl Commits {
    fn add(&mut self, time: u64, offset: i64) {
        let first = self.offsets.entry(offset).or_insert(time);
        *first = time.min(*first);
    }

    /// Returns whether a client may have committed the offset before this time. `is_in_log` says whether the log has this offset.
    fn may_include(&self, offset: i64, before: u64, is_in_log: bool) -> bool {
        let may_cover = |(time, from): &(u64, i64)| *time < before && *from <= offset;
        self.offsets.get(&offset).is_some_and(|time| *time < before)
            || (is_in_log && self.unanswered.iter().any(may_cover))
    }
}

/// Returns a problem for each committed offset that a node returned although no client had committed it.
pub(super) fn problems(history: &[Entry], logs: &KeyLogs<'_>) -> Vec<Problem> {
    let listed_offsets = |entry: &'_ Entry| match &entry.outcome {
        Outcome::Ok(Response::ListCommittedOffsetsOk { offsets }) if !offsets.is_empty() => {
            Some(offsets.clone())
        }
        _ => None,
    };
    let answers: Vec<(&Entry, Offsets)> =
        history.iter().filter_map(|entry| Some((entry, listed_offsets(entry)?))).collect();
    if answers.is_empty() {
        return Vec::new();
    }
    let commits = commits(history);
    let (empty, mut problems) = (Commits::default(), Vec::new());
    for (entry, offsets) in &answers {
        for (key, offset) in offsets {
            let key_commits = commits.get(key.as_str()).unwrap_or(&empty);
            let (before, is_in_log) = (entry.completed.index, logs.has_offset(key, *offset));
            if !key_commits.may_include(*offset, before, is_in_log) {
                let text = format!(
                    "{} answered {} at {} that offset {offset} of key {key:?} is committed, but no client had committed it{}",
                    entry.node,
                    entry.client,
                    entry.completed.at,
                    advice(key_commits, *offset, before)
                );
                problems.push(Problem::new("invented commit", text));
            }
        }
    }
    problems
}

fn commits(history: &[Entry]) -> BTreeMap<&str, Commits> {
    let mut commits: BTreeMap<&str, Commits> = BTreeMap::new();
    for entry in history {
        let time = entry.invoked.index;
        match (&entry.request, polled_messages(entry)) {
            (Request::CommitOffsets { offsets }, _) => {
                offsets.iter().for_each(|(key, offset)| commits.entry(key).or_default().add(time, *offset));
            }
            // A client commits the last offsets of each poll, as a part of the same operation.
            (_, Some(msgs)) => {
                let last = msgs.iter().filter_map(|(key, entries)| {
                    Some((key, entries.iter().map(|(offset, _)| *offset).max()?))
                });
                last.for_each(|(key, offset)| commits.entry(key).or_default().add(time, offset));
            }
            (Request::Poll { offsets }, None) => {
                let unanswered = offsets.iter().map(|(key, from)| (key, (time, *from)));
                unanswered.for_each(|(key, poll)| commits.entry(key).or_default().unanswered.push(poll));
            }
            (Request::Send { .. } | Request::ListCommittedOffsets { .. }, None) => {}
        }
    }
    commits
}

/// Names the probable cause.
fn advice(commits: &Commits, offset: i64, before: u64) -> &'static str {
    if commits.offsets.values().all(|time| *time >= before) && (-1..=0).contains(&offset) {
        "; leave a key out that has no committed offset"
    } else if offset.checked_sub(1).is_some_and(|last| commits.may_include(last, before, true)) {
        "; return the offset that was committed, not the next one"
    } else {
        ""
    }
}
