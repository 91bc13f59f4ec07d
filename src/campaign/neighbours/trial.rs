//! One run of a saved failure or of a neighbour, and what it shows about the bug.

use rumormill_core::internal::{FaultCoverage, Remark, fault_coverage};

use super::pauses::list_steps;
use crate::base::time::Time;
use crate::node::ErrorCode;
use crate::run::{Judgement, Protocol, Summary, no_disk_left, run_with_stories};
use crate::scenario::Scenario;
use crate::sim::{Observer, TraceEvent};
use crate::workload::Verdict;

/// What a run shows, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Finding {
    /// The judge has no verdict, or wipes have destroyed every copy of a value.
    NoVerdict,
    /// It passes, but none of its faults took effect.
    NoEffect,
    /// It passes, but the requests after its last fault got no answer.
    NoAnswer,
    Pass,
    Fail,
}

/// How well the nodes have kept up with the requests that a scenario lists. Greater is better.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pace {
    /// Number of answers that came before the scenario's next step was due.
    in_time: usize,
    answered: usize,
}

/// A finished run.
#[derive(Clone)]
pub(crate) struct Trial {
    pub(crate) scenario: Scenario,
    pub(crate) summary: Summary,
    pub(crate) finding: Finding,
    pub(crate) pace: Pace,
    /// When the last answer to a listed request came.
    pub(crate) last_answer_at: Time,
}

impl Trial {
    pub(crate) fn run(protocol: &dyn Protocol, scenario: Scenario) -> Trial {
        let steps = list_steps(&scenario);
        let next_step = |at: Time| {
            steps.get(steps.partition_point(|(time, _)| *time <= at)).map_or(Time::MAX, |(time, _)| *time)
        };
        let deadlines =
            scenario.operations.iter().flatten().map(|operation| next_step(operation.at)).collect();
        let mut answers = Answers { deadlines, ..Answers::default() };
        let summary = run_with_stories(protocol, &scenario, Some(&mut answers));
        let has_lost_all_copies = || {
            let Judgement { wipes, values, .. } = Judgement::from_summary(&summary, &scenario);
            wipes > 0 && no_disk_left(protocol, &scenario, &values)
        };
        // Observers do not see the requests of a check of recovery that succeeds.
        let has_recovered = summary.rows.iter().any(|(label, _)| *label == Remark::Recovered.id());
        let finding = match (summary.verdict, fault_coverage(&summary, &scenario)) {
            (Verdict::Unknown, _) => Finding::NoVerdict,
            (Verdict::Fail, _) if has_lost_all_copies() => Finding::NoVerdict,
            (Verdict::Fail, _) => Finding::Fail,
            (Verdict::Pass, FaultCoverage::NoneTookEffect) => Finding::NoEffect,
            (Verdict::Pass, FaultCoverage::SomeTookEffect) if answers.is_missing() && !has_recovered => {
                Finding::NoAnswer
            }
            (Verdict::Pass, FaultCoverage::SomeTookEffect | FaultCoverage::NoneRequested) => Finding::Pass,
        };
        Trial { scenario, summary, finding, pace: answers.pace, last_answer_at: answers.last_at }
    }
}

/// Observes whether and when requests are answered.
#[derive(Default)]
struct Answers {
    /// For each request that the scenario lists, the time of the next step.
    deadlines: Vec<Time>,
    pace: Pace,
    last_at: Time,
    has_request_since_fault: bool,
    has_answer_since_fault: bool,
}

impl Answers {
    /// Returns whether clients have asked in vain since the last fault began. A run that only invariants judge asks nothing.
    fn is_missing(&self) -> bool {
        self.has_request_since_fault && !self.has_answer_since_fault
    }
}

impl Observer for Answers {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        use ErrorCode::{KeyAlreadyExists, KeyDoesNotExist, PreconditionFailed};
        match *event {
            TraceEvent::FaultBegins(..) | TraceEvent::Deviates(..) => {
                (self.has_request_since_fault, self.has_answer_since_fault) = (false, false);
            }
            TraceEvent::Invoke(..) => self.has_request_since_fault = true,
            // These errors tell what the data is. All others only refuse the request.
            TraceEvent::Response(index, _, _, result)
                if result.err().is_none_or(|error| {
                    matches!(error.code, KeyDoesNotExist | KeyAlreadyExists | PreconditionFailed)
                }) =>
            {
                self.has_answer_since_fault = true;
                if let Some(deadline) = self.deadlines.get(index) {
                    self.pace.in_time += usize::from(now < *deadline);
                    self.pace.answered += 1;
                    self.last_at = now;
                }
            }
            _ => {}
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
