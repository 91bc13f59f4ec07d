//! Lets a simulation of Rust nodes go on while its judge or an invariant still waits for something.

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::Violation;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::traits::Patience;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Evidence, Problem, Verdict};

use super::{Backlog, DEFAULT_PATIENCE, Limit, Retries, describe_delay, find_chosen_settle, is_only_late};
use crate::execution::run_to_end::to_problem;
use crate::judging::Summary;
use crate::judging::late_restarts::LateRestarts;
use crate::judging::pipeline::{Entries, SettledCluster};
use crate::judging::recovery::{PastFaults, Recovery};
use crate::judging::warnings::{WarningKind, add_warnings};

/// The pauses after which nodes that were right late must still be right.
/// They share no period, so that nodes which flap are unlikely to meet them all.
const CONFIRMATION_PAUSES: [Span; 4] =
    [Span::from_millis(370), Span::from_millis(1_130), Span::from_millis(2_710), Span::from_millis(5_230)];

/// A run that has ended, and is judged again later.
pub(crate) struct Wait<'a> {
    pub(crate) cluster: &'a mut dyn SettledCluster,
    pub(crate) scenario: &'a Scenario,
    /// The figures that a later summary needs. `None` stands for all.
    pub(crate) figures: Option<&'a [&'a str]>,
}

/// One pause of a wait. It ends with the final request, if that can be repeated.
pub(crate) struct Round<'a> {
    /// Whether the faults of the run may not have ended yet.
    pub(crate) is_first: bool,
    /// The nodes that get a write before the pause.
    pub(crate) writers: &'a [NodeId],
    pub(crate) until: Time,
}

/// Why a simulation has stopped during a wait.
pub(crate) enum WaitError {
    /// A node has panicked, broken an invariant, or the like.
    Failed(Box<Recovery>),
    OutOfEvents,
}

/// What the judge and the `eventually` invariants say at one time.
struct Assessment {
    summary: Summary,
    unmet: Option<Violation>,
    /// The time at which the final request was sent, or an earlier one.
    asked_at: Time,
}

/// How a wait has ended.
enum WaitEnd {
    /// The judge has nothing left that time could change. It still had at the time given.
    Decided(Summary, Time),
    /// The latest summary, whose problems have remained until the limit.
    Expired(Summary, Limit),
    /// A failure has stopped the simulation.
    Stopped(Recovery),
}

impl Wait<'_> {
    /// Judges a run that no problem has stopped. `unmet` is an `eventually` invariant that does not hold yet.
    /// It replaces the problems of the judge, unless a built-in judge has found one that is not eventual. A
    /// judge of the user need not mark its problems for that.
    pub(crate) fn summarize(&self, entries: Entries, unmet: Option<&Violation>) -> Summary {
        let judged = self.cluster.summarize(entries, None, self.figures).with_missing_answers(self.scenario);
        let is_final = |problem| ProblemKind::of(problem).is_some() && !judged.eventual.contains(problem);
        let is_wrong_for_good = judged.verdict == Verdict::Fail && judged.problems.iter().any(is_final);
        if is_wrong_for_good {
            return judged;
        }

        let Some(problem) = unmet.map(to_problem) else { return judged };
        let mut summary = self.cluster.summarize(entries, Some(problem.clone()), self.figures);
        summary.eventual.insert(problem);
        summary
    }

    /// Gives a failed run more time to settle, and replaces `summary` if the run then no longer fails.
    /// `unmet` is the `eventually` invariant that does not hold yet, if there is one.
    ///
    /// A run gets no more time if its nodes were at rest when they gave their final answers, or if the user
    /// has chosen `settle` and no write was acknowledged after it. If a limit ends the wait, the first
    /// problem names that limit. The result has findings only if the wait has revealed another failure than
    /// the original one.
    pub(crate) fn extend_settling(&mut self, summary: &mut Summary, unmet: Option<Violation>) -> Recovery {
        let backlog = summary.backlog;
        let is_at_rest = self.cluster.is_at_rest();
        let has_deadline = find_chosen_settle(self.scenario).is_some();
        let may_wait = match backlog {
            Backlog::None => !has_deadline && !is_at_rest,
            Backlog::Requests => !has_deadline,
            Backlog::Writes => true,
        };
        if !may_wait {
            if !is_at_rest {
                summary.name_limit(Limit::Settle, self.scenario);
            }
            return Recovery::default();
        }

        match self.retry(Assessment { summary: summary.clone(), unmet, asked_at: summary.settled }, &[]) {
            WaitEnd::Decided(late, _) if late.verdict == Verdict::Fail => return self.to_failure(&late),
            WaitEnd::Decided(late, wrong_at) => {
                // The digest and Maelstrom's verdict stay those of the run without the wait.
                *summary = Summary { digest: summary.digest, maelstrom: summary.maelstrom, ..late };
                // Such a test promises the whole wait.
                if self.scenario.traits.patience != Patience::Unlimited {
                    warn_of_delay(summary, wrong_at, backlog);
                }
            }
            // What was missing at first has come, but something else has not.
            WaitEnd::Expired(mut late, limit) if summary.is_outdated_by(&late) => {
                summary.record_lasting_problems(&late);
                late.name_limit(limit, self.scenario);
                return self.to_failure(&late);
            }
            WaitEnd::Expired(late, limit) => {
                summary.record_lasting_problems(&late);
                summary.prefer_lasting_problem(&late);
                if !is_at_rest {
                    summary.name_limit(limit, self.scenario);
                }
            }
            WaitEnd::Stopped(recovery) => return recovery,
        }
        Recovery::default()
    }

    /// Judges the events that the check of recovery has caused, and keeps writing while some are missing.
    ///
    /// Returns `recovery` if the judge finds no failure, and otherwise a failed check. If lasting faults may
    /// explain the missing events, `recovery` only gets a warning.
    pub(crate) fn await_events(&mut self, mut recovery: Recovery, past: &PastFaults) -> Recovery {
        let summary = self.cluster.summarize(Entries::All, None, self.figures);
        if recovery.has_failed() {
            // A wrong event says more than the silence that it may have caused.
            let is_wrong = summary.verdict == Verdict::Fail && !is_only_late(&summary);
            return if is_wrong { self.to_failure(&summary) } else { recovery };
        }

        let asked_at = self.cluster.end();
        match self.retry(Assessment { summary, unmet: None, asked_at }, &past.survivors(self.scenario)) {
            WaitEnd::Decided(late, _) if late.verdict == Verdict::Fail => self.to_failure(&late),
            WaitEnd::Decided(..) => recovery,
            WaitEnd::Expired(mut late, limit) => {
                let Some(excuse) = past.find_excuse(self.scenario) else {
                    late.name_limit(limit, self.scenario);
                    return self.to_failure(&late);
                };

                let text = format!("{}. {excuse}", late.problems[0].text);
                recovery.warning = Some((text, WarningKind::of(&"missing events")));
                recovery.forgiven.add(Forgivable::Outage, 1);
                recovery.withdraw_success();
                recovery
            }
            WaitEnd::Stopped(stopped) => stopped,
        }
    }

    /// Makes the restarts, and judges the run again with the same patience. Returns a failed check if it
    /// fails.
    pub(crate) fn judge_late_restarts(&mut self, restarts: &LateRestarts) -> Recovery {
        let settled = match self.cluster.restart_late(restarts) {
            Ok(settled) => settled,
            Err(WaitError::Failed(recovery)) => return *recovery,
            Err(WaitError::OutOfEvents) => return Recovery::default(),
        };

        let Assessment { mut summary, unmet, .. } = self.assess(settled);
        summary.settled = settled;
        if is_only_late(&summary) {
            let recovery = self.extend_settling(&mut summary, unmet);
            if recovery.has_failed() {
                return recovery;
            }
        }
        if summary.verdict == Verdict::Fail {
            to_failure_at(&summary, summary.ended)
        } else {
            Recovery::default()
        }
    }

    /// Judges the run again after longer and longer pauses, for as long as more time may remove its problems.
    /// `latest` is the assessment before the first pause. Each pause begins with a write to the `writers`.
    fn retry(&mut self, mut latest: Assessment, writers: &[NodeId]) -> WaitEnd {
        let chosen_settle = find_chosen_settle(self.scenario);
        let mut retries = Retries::new(DEFAULT_PATIENCE, chosen_settle, self.cluster.end());

        // The state and the highest progress of the earlier assessments.
        let mut earlier_state = None;
        let mut progress = latest.summary.progress;

        // When the nodes were first asked, and when they last gave a wrong answer.
        let first_asked_at = latest.asked_at;
        let mut wrong_at = first_asked_at;

        while is_only_late(&latest.summary) {
            wrong_at = latest.asked_at;

            // The retries end early if the state stays the same, and go on for longer after progress.
            let state = self.hash_state(&latest);
            let has_progressed = latest.summary.progress > progress;
            progress = progress.max(latest.summary.progress);
            match earlier_state.replace(state) {
                None => {}
                Some(_) if has_progressed => retries.note_progress(self.cluster.end()),
                Some(earlier) if earlier == state => retries.note_same_answer(self.cluster.end()),
                Some(_) => retries.note_other_answer(self.cluster.end()),
            }

            // Nodes have had only the time until the last request, however late its response came.
            let waited = Span::from_secs(wrong_at.since(first_asked_at).as_millis() / 1000);
            let Some(until) = retries.next_time() else {
                let limit =
                    if retries.is_changing() { Limit::Changing(waited) } else { Limit::Quiet(waited) };
                return WaitEnd::Expired(latest.summary, limit);
            };

            match self.assess_after(Round { is_first: retries.waited().is_zero(), writers, until }) {
                Ok(assessment) => latest = assessment,
                Err(WaitError::Failed(recovery)) => return WaitEnd::Stopped(*recovery),
                // Nodes that were still making progress are not blamed for the limit on events.
                Err(WaitError::OutOfEvents) if has_progressed => {
                    return WaitEnd::Decided(to_unfinished(latest.summary), wrong_at);
                }
                Err(WaitError::OutOfEvents) => {
                    return WaitEnd::Expired(latest.summary, Limit::Events(waited));
                }
            }
        }
        WaitEnd::Decided(latest.summary, wrong_at)
    }

    /// Runs a round, and returns what the judge and the invariants then say.
    ///
    /// If the round has no writers and the run no longer fails, the run is judged again after each of the
    /// `CONFIRMATION_PAUSES`. The first of these assessments that fails is returned instead.
    fn assess_after(&mut self, round: Round<'_>) -> Result<Assessment, WaitError> {
        // A wait with writes is for events, which cannot be taken back. States can be right by chance.
        let needs_confirmation = round.writers.is_empty();
        let asked_at = round.until;
        self.cluster.run_round(round)?;
        let first = self.assess(asked_at);
        if first.summary.verdict == Verdict::Fail || !needs_confirmation {
            return Ok(first);
        }

        for pause in CONFIRMATION_PAUSES {
            let until = self.cluster.end() + pause;
            self.cluster.run_round(Round { is_first: false, writers: &[], until })?;
            let later = self.assess(until);
            if later.summary.verdict == Verdict::Fail {
                return Ok(later);
            }
        }
        Ok(first)
    }

    /// Checks the `eventually` invariants, and judges the history with each node's latest final answer.
    fn assess(&mut self, asked_at: Time) -> Assessment {
        let unmet = self.cluster.find_unmet_invariant();
        let mut summary = self.summarize(Entries::Current, unmet.as_ref());
        // The last event may be long past if the workload has no final request.
        summary.ended = summary.ended.max(asked_at);
        Assessment { summary, unmet, asked_at }
    }

    /// Hashes what shows progress: the final answers, and what the invariant or the judge still misses.
    fn hash_state(&self, latest: &Assessment) -> u64 {
        let answers = self.cluster.hash_final_answers();
        match &latest.unmet {
            Some(Violation { name, reason, .. }) => hash_of(&(answers, name, reason)),
            None => answers.unwrap_or_else(|| hash_of(&latest.summary.problems)),
        }
    }

    /// Returns the problems of a later summary as a failed check, which makes the wait a part of the run.
    fn to_failure(&self, late: &Summary) -> Recovery {
        to_failure_at(late, self.cluster.now())
    }
}

/// Adds the warning for nodes that were still wrong at `wrong_at`, but are right in this summary.
fn warn_of_delay(summary: &mut Summary, wrong_at: Time, backlog: Backlog) {
    let needed = describe_delay(summary.storm_end, wrong_at, summary.ended);
    let remark = if backlog == Backlog::Writes {
        "they were still acknowledging writes when `settle` had passed"
    } else {
        "to demand that sooner, set `settle`"
    };
    let text = format!("the nodes were right only after a wait: they needed {needed}; {remark}");
    add_warnings(summary, [(text, WarningKind::of(&"late"))]);
}

/// Returns a summary without a verdict, for a run whose events were used up while it still made progress.
fn to_unfinished(summary: Summary) -> Summary {
    let text = "the events were used up while messages were still arriving";
    Summary {
        verdict: Verdict::Unknown,
        problems: vec![Problem::new(ProblemKind::MaxEvents, text)],
        ..summary
    }
}

/// Returns the problems of a summary as a failed check that ends at this time.
fn to_failure_at(late: &Summary, ended: Time) -> Recovery {
    let mut problems = Vec::new();
    for finding in late.list_findings() {
        let evidence = finding.evidence.unwrap_or_else(|| Evidence::at(ended, Vec::new()));
        problems.push((finding.problem, evidence));
    }

    let mut recovery = Recovery::default();
    recovery.add_certain(problems, ended, Some(late.digest));
    recovery.eventual.extend(late.eventual.iter().cloned());
    recovery
}
