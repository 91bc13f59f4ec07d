//! Lets a simulation of Rust nodes go on while its judge or an invariant still waits for something.

use super::{DEFAULT_PATIENCE, Limit, Retries, find_chosen_settle};
use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::rounded::format_span;
use crate::base::time::{Span, Time};
use crate::node::Violation;
use crate::run::execution::run_to_end::to_problem;
use crate::run::judging::Summary;
use crate::run::judging::pipeline::{Entries, SettledCluster};
use crate::run::judging::recovery::{PastFaults, Recovery};
use crate::run::judging::warnings::{WarningKind, add_warnings};
use crate::scenario::Scenario;
use crate::workload::{Evidence, Verdict};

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
}

/// How a wait has ended.
enum WaitEnd {
    /// The judge has nothing left that time could change.
    Decided(Summary),
    /// The latest summary, whose problems have remained until the limit.
    Expired(Summary, Limit),
    /// A failure has stopped the simulation.
    Stopped(Recovery),
}

impl Wait<'_> {
    /// Gives a failed run more time, and replaces its summary if that helps.
    /// The result has the failures of another kind that this has revealed.
    pub(crate) fn extend_settling(&mut self, summary: &mut Summary, unmet: Option<Violation>) -> Recovery {
        if self.cluster.is_at_rest() {
            return Recovery::default();
        }
        if find_chosen_settle(self.scenario).is_some() {
            summary.name_limit(Limit::Settle, self.scenario);
            return Recovery::default();
        }

        match self.retry(Assessment { summary: summary.clone(), unmet }, &[]) {
            WaitEnd::Decided(late) if late.verdict == Verdict::Fail => return self.to_failure(&late),
            WaitEnd::Decided(late) => {
                let needed = format_span(late.ended.since(late.storm_end));
                *summary = Summary { digest: summary.digest, maelstrom: summary.maelstrom, ..late };
                let text = format!(
                    "the nodes were right only {needed} after the faults; to demand that sooner, set `settle`"
                );
                add_warnings(summary, [(text, WarningKind::of(&"late"))]);
            }
            // What was missing at first has come, but something else has not.
            WaitEnd::Expired(mut late, limit) if late.problems[0].kind != summary.problems[0].kind => {
                late.name_limit(limit, self.scenario);
                return self.to_failure(&late);
            }
            WaitEnd::Expired(_, limit) => summary.name_limit(limit, self.scenario),
            WaitEnd::Stopped(recovery) => return recovery,
        }
        Recovery::default()
    }

    /// Judges the events that follow the check of recovery, and keeps writing while some are missing.
    pub(crate) fn await_events(&mut self, mut recovery: Recovery, past: &PastFaults) -> Recovery {
        let summary = self.cluster.summarize(Entries::All, None, self.figures);
        match self.retry(Assessment { summary, unmet: None }, &past.survivors()) {
            WaitEnd::Decided(late) if late.verdict == Verdict::Fail => self.to_failure(&late),
            WaitEnd::Decided(_) => recovery,
            WaitEnd::Expired(late, _) if past.excuses_outage(self.scenario) => {
                let text = format!("{}; faults that last forever may be the cause", late.problems[0].text);
                recovery.warning = Some((text, WarningKind::of(&"missing events")));
                recovery.withdraw_success();
                recovery
            }
            WaitEnd::Expired(mut late, limit) => {
                late.name_limit(limit, self.scenario);
                self.to_failure(&late)
            }
            WaitEnd::Stopped(stopped) => stopped,
        }
    }

    /// Judges again after longer and longer pauses. Each pause begins with a write to the `writers`.
    fn retry(&mut self, mut latest: Assessment, writers: &[NodeId]) -> WaitEnd {
        let chosen_settle = find_chosen_settle(self.scenario);
        let mut retries = Retries::new(DEFAULT_PATIENCE, chosen_settle, self.cluster.end());
        let mut earlier_state = None;
        while latest.summary.is_only_late(latest.unmet.as_ref()) {
            let state = self.hash_state(&latest);
            match earlier_state.replace(state) {
                None => {}
                Some(earlier) if earlier == state => retries.note_same_answer(self.cluster.end()),
                Some(_) => retries.note_other_answer(self.cluster.end()),
            }

            // The answers take a moment, which would only clutter the report.
            let waited = Span::from_secs(retries.waited().as_millis() / 1000);
            let Some(until) = retries.next_time() else {
                let limit =
                    if retries.is_changing() { Limit::Changing(waited) } else { Limit::Quiet(waited) };
                return WaitEnd::Expired(latest.summary, limit);
            };

            match self.assess_after(Round { is_first: retries.waited().is_zero(), writers, until }) {
                Ok(assessment) => latest = assessment,
                Err(WaitError::Failed(recovery)) => return WaitEnd::Stopped(*recovery),
                Err(WaitError::OutOfEvents) => {
                    return WaitEnd::Expired(latest.summary, Limit::Events(waited));
                }
            }
        }
        WaitEnd::Decided(latest.summary)
    }

    /// Runs a round and judges. Returns a failure if the nodes do not stay right afterwards.
    fn assess_after(&mut self, round: Round<'_>) -> Result<Assessment, WaitError> {
        // A wait with writes is for events, which cannot be taken back. States can be right by chance.
        let needs_confirmation = round.writers.is_empty();
        self.cluster.run_round(round)?;
        let first = self.assess();
        if first.summary.verdict == Verdict::Fail || !needs_confirmation {
            return Ok(first);
        }

        for pause in CONFIRMATION_PAUSES {
            let until = self.cluster.end() + pause;
            self.cluster.run_round(Round { is_first: false, writers: &[], until })?;
            let later = self.assess();
            if later.summary.verdict == Verdict::Fail {
                return Ok(later);
            }
        }
        Ok(first)
    }

    fn assess(&mut self) -> Assessment {
        let unmet = self.cluster.find_unmet_invariant();
        let summary = self.cluster.summarize(Entries::Current, unmet.as_ref().map(to_problem), self.figures);
        Assessment { summary, unmet }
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
        let now = self.cluster.now();
        let mut problems = Vec::new();
        for finding in late.list_findings() {
            let evidence = finding.evidence.unwrap_or_else(|| Evidence::at(now, Vec::new()));
            problems.push((finding.problem, evidence));
        }

        let mut recovery = Recovery::default();
        recovery.add_certain(problems, now, Some(late.digest));
        recovery
    }
}
