//! What sets and counters share: each key is judged separately, and some reads are final.

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, EntryOf, Outcome, Phase, Problem, Reason, Verdict, Workload};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::format_count;
use rumormill_node::id::Members;
use rumormill_node::value::Value;
use rumormill_search::Summary;

use super::Judgement;
use crate::history::pairing::to_members;
use crate::history::requests::{Recorded, Translation, translate};
use crate::history::{History, HistoryError};
use crate::maelstrom_rules::missing_rule;

impl History<'_> {
    /// Judges each key, and returns the result of the first that fails, or else of the first that passes.
    /// `judge` may change the entries of its key, but not their positions. `checker` is Jepsen's judge of
    /// such a history, if `Summary::maelstrom` is its verdict.
    pub(super) fn judge_each_key<W: Recorded>(
        &self,
        judge: &dyn Fn(Vec<EntryOf<W>>) -> Summary,
        checker: Option<&str>,
    ) -> Result<Judgement, HistoryError> {
        let mut by_key: IndexMap<Value, Translation<W>> = IndexMap::default();
        for (entry, number, key) in translate::<W>(self)?.into_rows() {
            by_key.entry(key.clone()).or_default().push(entry, number, key);
        }

        let key_count = by_key.len();
        let mut verdicts = Vec::new();
        let rank = |verdict| {
            [Verdict::Unknown, Verdict::Pass, Verdict::Fail].iter().position(|other| *other == verdict)
        };

        let mut chosen: Option<(Summary, Translation<W>)> = None;
        for (key, operations) in by_key {
            let mut summary = judge(operations.entries.clone());
            verdicts.push(summary.verdict);
            if chosen.as_ref().is_none_or(|(other, _)| rank(summary.verdict) > rank(other.verdict)) {
                if key_count > 1 {
                    name_key(&mut summary, &key);
                }
                chosen = Some((summary, operations));
            }
        }

        let (mut summary, operations) = chosen.unwrap_or_else(|| (judge(Vec::new()), Translation::default()));
        let count = |verdict| verdicts.iter().filter(|other| **other == verdict).count() as u64;
        if let (Verdict::Pass, unknown @ 1..) = (summary.verdict, count(Verdict::Unknown)) {
            summary.warnings.push(format!(
                "not checked: {} of {key_count}, without a successful add or read",
                format_count(unknown, "key")
            ));
        }

        let mut judgement = self.conclude(summary, operations);
        if let failed @ 2.. = count(Verdict::Fail) {
            judgement.notes.push(format!("{failed} of {key_count} keys fail; this is the first"));
        }

        if let Some(checker) = checker.filter(|_| judgement.summary.verdict == Verdict::Fail) {
            let subject = if key_count > 1 { "this key" } else { "this history" };
            judgement.notes.extend(match judgement.summary.maelstrom {
                Verdict::Pass => Some(format!(
                    "{checker} would pass {subject}, because {}",
                    missing_rule(W::NAME, &judgement.summary)
                )),
                Verdict::Unknown => Some(format!("{checker} would give {subject} no verdict")),
                Verdict::Fail => None,
            });
        }
        Ok(judgement)
    }

    /// Returns whether the history says which reads are final. Other reads may then be stale.
    pub(super) fn marks_final_reads<Q, A>(&self, entries: &[Entry<Q, A>]) -> bool {
        self.trace.is_some() || entries.iter().any(|entry| entry.phase == Phase::Final)
    }
}

fn name_key(summary: &mut Summary, key: &Value) {
    for problem in std::mem::take(&mut summary.problems) {
        let named =
            Problem { text: format!("key {}: {}", key.to_short_text(), problem.text), ..problem.clone() };
        if let Some(evidence) = summary.evidence_of(&problem).cloned() {
            summary.set_evidence(named.clone(), evidence);
        }
        summary.problems.push(named);
    }
}

/// Prepares a history for a judge that expects all adds to end before the final reads begin: a later add gets
/// an unknown outcome. Returns the nodes that answered a final read, or `None` if none did.
pub(super) fn settle<W: Workload>(entries: &mut [EntryOf<W>]) -> Option<Members> {
    let is_final_read = |entry: &&EntryOf<W>| {
        entry.phase == Phase::Final && W::is_read(&entry.request) && matches!(entry.outcome, Outcome::Ok(_))
    };
    let settled = entries.iter().filter(is_final_read).map(|read| read.invoked).min()?;
    let readers = to_members(entries.iter().filter(is_final_read).map(|read| read.node));

    for entry in entries.iter_mut().filter(|entry| entry.completed > settled && !W::is_read(&entry.request)) {
        if matches!(entry.outcome, Outcome::Ok(_)) {
            entry.outcome = Outcome::Info(Reason::TimedOut);
        }
    }
    Some(readers)
}

/// Replaces the verdict on a history that has no final read.
pub(super) fn without_verdict(mut summary: Summary) -> Summary {
    summary.verdict = Verdict::Unknown;
    summary.problems = vec![Problem::new(
        ProblemKind::NoFinalAnswer,
        "no read at its end succeeded, so a lost add would not show",
    )];
    summary
}
