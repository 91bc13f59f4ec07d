//! Decides the verdict of a run of programs in virtual time.
//! It sees only findings, and no process or simulation.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_search::Summary;
use rumormill_search::judging::recovery::Recovery;
use rumormill_search::judging::summary::require_final_answers;

use super::nodes::Warnings;
use crate::process::erased_workload::list_violations;
use crate::process::violations::to_verdict;

/// All that counts for the verdict of a run, besides what the judge says about its history.
pub(super) struct Findings<'a> {
    /// The problem that has stopped the run before its end.
    pub(super) abort_reason: Option<Problem>,
    /// What programs have done wrong, such as a crash.
    pub(super) violations: Vec<Problem>,
    pub(super) recovery: &'a Recovery,
    /// Whether the programs have answered each other without end after the run.
    pub(super) is_livelock: bool,
    /// Whether a check of the system has not passed.
    pub(super) has_unfinished_checks: bool,
}

impl Findings<'_> {
    /// Gives the judge's summary the verdict and the problems of the whole run.
    /// Returns warnings about the nodes that it leaves out.
    ///
    /// The first of these that has a problem decides, because it may have caused the others: the programs,
    /// the history, the recovery, the final answers, and endless messages.
    pub(super) fn decide(self, summary: &mut Summary, scenario: &Scenario) -> Warnings {
        let Findings { abort_reason, mut violations, recovery, is_livelock, has_unfinished_checks } = self;
        if let Some(reason) = abort_reason {
            // The judge has seen only a part of a history.
            summary.problems.clear();
            violations.insert(0, reason);
            violations.dedup();
        }

        let judged_count = if summary.verdict == Verdict::Fail { summary.problems.len() } else { 0 };
        summary.verdict = match summary.verdict {
            _ if !violations.is_empty() => to_verdict(&violations),
            Verdict::Fail => Verdict::Fail,
            _ if recovery.has_failed() => to_verdict(&recovery.list_problems()),
            Verdict::Pass if has_unfinished_checks => Verdict::Unknown,
            judged => judged,
        };

        recovery.list_findings(summary);
        summary.problems.rotate_right(judged_count);
        list_violations(summary, violations);
        let warnings = require_final_answers(summary, scenario);
        if is_livelock && summary.verdict != Verdict::Fail {
            summary.fail_by_endless_messages();
        }
        warnings
    }
}
