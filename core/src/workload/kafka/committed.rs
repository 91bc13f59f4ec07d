//! Strict rule for committed offsets: a node may report an offset as committed only if a client had committed it. A stale offset is
//! allowed, since it only makes the client reread messages.

use std::collections::BTreeMap;

use super::log::KeyLogs;
use super::{Kafka, Offsets, Request, Response, max_offset, polled_messages};
use crate::workload::{EntryOf, Outcome, Problem};

type Entry = EntryOf<Kafka>;

/// The commit attempts for one key.
#[derive(Debug, Default)]
struct Commits {
    /// Maps each offset to the history index of the first attempt to commit it.
    offsets: BTreeMap<i64, u64>,
    /// Polls without a result, as `(history index, start offset)`. The client may have committed the start offset or any later one.
    unanswered_polls: Vec<(u64, i64)>,
}

impl Commits {
    fn record_attempt(&mut self, invoked: u64, offset: i64) {
        let first = self.offsets.entry(offset).or_insert(invoked);
        *first = invoked.min(*first);
    }

    /// Returns whether a client may have committed `offset` before the history index `before`.
    ///
    /// `is_in_log` says whether a message has this offset. Only then can an unanswered poll have committed it.
    fn may_have_committed(&self, offset: i64, before: u64, is_in_log: bool) -> bool {
        let may_cover = |(invoked, start): &(u64, i64)| *invoked < before && *start <= offset;
        self.offsets.get(&offset).is_some_and(|invoked| *invoked < before)
            || (is_in_log && self.unanswered_polls.iter().any(may_cover))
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
    let commits = commits_by_key(history);
    let (no_commits, mut problems) = (Commits::default(), Vec::new());
    for (entry, offsets) in &answers {
        for (key, offset) in offsets {
            let key_commits = commits.get(key.as_str()).unwrap_or(&no_commits);
            let (before, is_in_log) = (entry.completed.index, logs.has_offset(key, *offset));
            if !key_commits.may_have_committed(*offset, before, is_in_log) {
                let text = format!(
                    "{} answered {} at {} that offset {offset} of key {key:?} is committed, but no client had committed it{}",
                    entry.node,
                    entry.client,
                    entry.completed.at,
                    bug_hint(key_commits, *offset, before)
                );
                problems.push(Problem::new("invented commit", text));
            }
        }
    }
    problems
}

/// Collects the commit attempts for each key, including the implicit commit after each poll.
fn commits_by_key(history: &[Entry]) -> BTreeMap<&str, Commits> {
    let mut commits: BTreeMap<&str, Commits> = BTreeMap::new();
    for entry in history {
        let invoked = entry.invoked.index;
        match (&entry.request, polled_messages(entry)) {
            (Request::CommitOffsets { offsets }, _) => {
                for (key, offset) in offsets {
                    commits.entry(key).or_default().record_attempt(invoked, *offset);
                }
            }
            // A client commits the last offsets of each poll, as a part of the same operation.
            (_, Some(msgs)) => {
                for (key, entries) in msgs {
                    if let Some(offset) = max_offset(entries) {
                        commits.entry(key).or_default().record_attempt(invoked, offset);
                    }
                }
            }
            (Request::Poll { offsets }, None) => {
                for (key, start) in offsets {
                    commits.entry(key).or_default().unanswered_polls.push((invoked, *start));
                }
            }
            (Request::Send { .. } | Request::ListCommittedOffsets { .. }, None) => {}
        }
    }
    commits
}

/// Returns a hint for two common bugs: reporting 0 or -1 for a key without commits, and reporting the committed offset plus 1.
fn bug_hint(commits: &Commits, offset: i64, before: u64) -> &'static str {
    if commits.offsets.values().all(|invoked| *invoked >= before) && (-1..=0).contains(&offset) {
        "; leave a key out that has no committed offset"
    } else if offset.checked_sub(1).is_some_and(|last| commits.may_have_committed(last, before, true)) {
        "; return the offset that was committed, not the next one"
    } else {
        ""
    }
}
