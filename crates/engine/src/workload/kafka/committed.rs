//! Strict rule for committed offsets: a node may report an offset as committed only if a client had committed
//! it. A stale offset is allowed, since it only makes the client reread messages.

use super::log::KeyLogs;
use super::{Entry, Request, Response, key_to_value, max_offset, polled_messages};
use crate::base::hash::IndexMap;
use crate::base::rounded::format_time;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, Outcome, Problem, RunContext};

/// The commit attempts for one key.
#[derive(Default)]
struct Commits {
    /// Maps each offset to the history index of the first attempt to commit it.
    offsets: IndexMap<i64, u64>,
    /// Unanswered polls, as `(history index, start offset)`.
    /// A poll includes a commit, which may cover any offset from the start on.
    unanswered_polls: Vec<(u64, i64)>,
}

impl Commits {
    /// Records an attempt to commit `offset`, keeping the history index of the earliest one.
    fn record_attempt(&mut self, invoked_index: u64, offset: i64) {
        let first_index = self.offsets.entry(offset).or_insert(invoked_index);
        *first_index = invoked_index.min(*first_index);
    }

    /// Returns whether a client may have committed `offset` before the history index `before_index`.
    ///
    /// Either a known attempt had this offset, or an unanswered poll started at or before it: a poll includes
    /// a commit of what it returned. The second case needs `is_in_log`, which says that some message has this
    /// offset.
    fn may_have_committed(&self, offset: i64, before_index: u64, is_in_log: bool) -> bool {
        if self.offsets.get(&offset).is_some_and(|invoked| *invoked < before_index) {
            return true;
        }
        is_in_log
            && self
                .unanswered_polls
                .iter()
                .any(|(invoked, start)| *invoked < before_index && *start <= offset)
    }
}

/// Returns a problem for each committed offset that a node returned although no client had committed it.
pub(super) fn problems(history: &[Entry], logs: &KeyLogs<'_>, run_context: &RunContext<'_>) -> Vec<Problem> {
    let mut commits = None;
    let mut problems = Vec::new();
    let no_commits = Commits::default();
    for op in history {
        let Outcome::Ok(Response::ListCommittedOffsetsOk { offsets }) = &op.outcome else { continue };
        for (key, offset) in offsets {
            // Computed on first use, because a run may list no committed offset.
            let commits = commits.get_or_insert_with(|| commits_by_key(history));
            let key_commits = commits.get(key.as_str()).unwrap_or(&no_commits);
            let before_index = op.completed.index;
            let is_in_log = logs.has_offset(key, *offset);

            if !key_commits.may_have_committed(*offset, before_index, is_in_log) {
                let hint = bug_hint(key_commits, *offset, before_index);
                problems.push(invented_commit(op, key, *offset, hint, run_context));
            }
        }
    }
    problems
}

/// Returns the problem that the response to `op` has an offset that no client had committed.
fn invented_commit(op: &Entry, key: &str, offset: i64, hint: &str, run_context: &RunContext<'_>) -> Problem {
    let Entry { node, client, .. } = op;
    let time = format_time(op.completed.at);
    let text = format!(
        "{node} answered {client} at {time} that offset {offset} of key {key:?} is committed, but no client had \
         committed it{hint}"
    );

    run_context.cite(Problem::new(ProblemKind::InventedCommit, text), || {
        let citation = Citation::of(op.invoked).noting(format!("offset {offset} of key {key:?}"));
        citation.about_key(key_to_value(key))
    })
}

/// Collects the commit attempts for each key, including the implicit commit after each poll.
fn commits_by_key(history: &[Entry]) -> IndexMap<&str, Commits> {
    let mut commits: IndexMap<&str, Commits> = IndexMap::default();
    for op in history {
        let invoked = op.invoked.index;
        match (&op.request, polled_messages(op)) {
            (Request::CommitOffsets { offsets }, _) => {
                for (key, offset) in offsets {
                    commits.entry(key).or_default().record_attempt(invoked, *offset);
                }
            }
            // A client commits the last offsets of each poll, as a part of the same operation.
            (_, Some(msgs)) => {
                for (key, messages) in msgs {
                    if let Some(offset) = max_offset(messages) {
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

/// Returns a hint for two common bugs: reporting 0 or -1 for a key without commits, and reporting the
/// committed offset plus 1.
fn bug_hint(commits: &Commits, offset: i64, before_index: u64) -> &'static str {
    let has_commit = commits.offsets.values().any(|invoked| *invoked < before_index);
    let follows_commit = offset
        .checked_sub(1)
        .is_some_and(|previous| commits.may_have_committed(previous, before_index, true));
    if !has_commit && (-1..=0).contains(&offset) {
        "; leave a key out that has no committed offset"
    } else if follows_commit {
        "; return the offset that was committed, not the next one"
    } else {
        ""
    }
}
