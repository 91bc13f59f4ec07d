//! One run of a saved failure or of a neighbour, and what it shows about the bug.

use rumormill_engine::base::time::Time;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{MultiObserver, Observer, TraceEvent};
use rumormill_engine::workload::Verdict;

use super::pauses::list_steps;
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultCoverage, fault_coverage};
use crate::outdated::find_unasked_path;
use crate::protocol::{Judgement, Protocol, no_disk_left, run_with_stories};
use crate::shrink::load::{may_depend_on_load, with_only_requests};
use crate::shrink::without_faults;

/// Maximum number of runs for each kind of guess about which failed requests have had an effect.
const MAX_CONTROLS: usize = 8;

/// What a run shows, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TrialVerdict {
    /// The judge has no verdict, or wipes have destroyed every copy of a value.
    NoVerdict,
    /// A check fails, but only because faults have made requests fail whose results it expects.
    TooLittleLoad,
    /// It passes, but none of its faults took effect.
    NoEffect,
    /// It passes, but the requests after its last fault got no answer.
    NoAnswer,
    /// It passes, but no node has asked for one of its rare paths.
    NoRarePath,
    /// It passes, and has tested the bug.
    Pass,
    /// It fails.
    Fail,
}

/// How well the nodes have kept up with the requests that a scenario lists. Greater is better.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Promptness {
    /// Number of answers that came before the scenario's next step was due.
    in_time: usize,
    answered: usize,
}

/// A finished run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// It lists its requests and faults.
    pub scenario: Scenario,
    /// The summary of its run.
    pub summary: Summary,
    /// What it shows about the bug.
    pub verdict: TrialVerdict,
    pub(crate) promptness: Promptness,
    /// When the last answer to a listed request came.
    pub(crate) last_answer_at: Time,
}

/// A run that has not been compared with the requests of its scenario yet.
#[derive(Clone, Debug)]
pub struct AnsweredRun {
    /// It has the stories of lost values.
    pub summary: Summary,
    /// Whether its verdict is [`TrialVerdict::TooLittleLoad`].
    pub lacks_load: bool,
    answers: Answers,
}

impl AnsweredRun {
    /// Runs a scenario with `logged`. Further runs that explain its failure use `protocol`.
    pub fn run(
        protocol: &dyn Protocol,
        logged: &dyn Protocol,
        scenario: &Scenario,
        observer: Option<&mut dyn Observer>,
    ) -> AnsweredRun {
        let mut answers = Answers::default();
        let mut observers = MultiObserver(vec![&mut answers]);
        observers.0.extend(observer.map(|observer| observer as &mut dyn Observer));
        let summary = run_with_stories(logged, scenario, observers.as_observer());

        answers.successes.sort_unstable();
        let lacks_load = lacks_load(protocol, scenario, &summary, &answers.successes);
        AnsweredRun { summary, lacks_load, answers }
    }
}

/// Returns whether a scenario passes without its faults, but has the very problem of `summary` if it then
/// lacks requests that have failed there. A smaller output than all of those runs have is a real loss.
fn lacks_load(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary, successes: &[usize]) -> bool {
    let listed_count = scenario.operations.as_ref().map_or(0, Vec::len);
    let failed: Vec<_> = (0..listed_count).filter(|index| successes.binary_search(index).is_err()).collect();
    if summary.problems.len() > 1 || !may_depend_on_load(summary) || failed.is_empty() {
        return false;
    }

    let run_with = |effective: &[usize]| {
        let mut kept = [successes, effective].concat();
        kept.sort_unstable();
        protocol.run_without_digest(&with_only_requests(scenario, &kept))
    };

    let is_same = |control: &Summary| {
        control.problems.first().map(|problem| &problem.text)
            == summary.problems.first().map(|problem| &problem.text)
    };

    let control = run_with(&[]);
    if control.fingerprint(scenario) != summary.fingerprint(scenario) {
        return false;
    }

    // A request that has failed may have had its effect. With all of them, the run is the one without faults.
    let first_ones = (1..failed.len()).map(|count| &failed[..count]).take(MAX_CONTROLS);
    let mut guesses = first_ones.chain(failed.chunks(1).skip(1).take(MAX_CONTROLS));
    if !is_same(&control) && !guesses.any(|effective| is_same(&run_with(effective))) {
        return false;
    }

    let calm = without_faults(scenario);
    protocol.run_without_digest(&calm).fingerprint(&calm).is_none()
}

impl Trial {
    pub(crate) fn run(protocol: &dyn Protocol, scenario: Scenario) -> Trial {
        let run = AnsweredRun::run(protocol, protocol, &scenario, None);
        Trial::new(protocol, scenario, run)
    }

    /// Returns whether further requests after its faults could make it show more.
    pub(super) fn lacks_answers(&self) -> bool {
        self.summary.verdict == Verdict::Unknown || self.verdict == TrialVerdict::NoAnswer
    }

    /// Judges the run of a scenario that lists its requests and faults.
    pub(crate) fn new(protocol: &dyn Protocol, scenario: Scenario, run: AnsweredRun) -> Trial {
        let AnsweredRun { summary, lacks_load, answers } = run;
        let has_lost_all_copies = || {
            let Judgement { wipes, values, .. } = Judgement::from_summary(&summary, &scenario);
            wipes > 0 && no_disk_left(protocol, &scenario, &values)
        };

        // Observers do not see the requests of a check of recovery that succeeds.
        let has_recovered = summary.has_recovered;
        let verdict = match (summary.verdict, fault_coverage(&summary, &scenario)) {
            (Verdict::Unknown, _) => TrialVerdict::NoVerdict,
            (Verdict::Fail, _) if has_lost_all_copies() => TrialVerdict::NoVerdict,
            (Verdict::Fail, _) if lacks_load => TrialVerdict::TooLittleLoad,
            (Verdict::Fail, _) => TrialVerdict::Fail,
            (Verdict::Pass, FaultCoverage::NoneTookEffect) => TrialVerdict::NoEffect,
            (Verdict::Pass, FaultCoverage::SomeTookEffect) if answers.is_missing() && !has_recovered => {
                TrialVerdict::NoAnswer
            }
            (Verdict::Pass, _) if find_unasked_path(&scenario, &summary).is_some() => {
                TrialVerdict::NoRarePath
            }
            (Verdict::Pass, FaultCoverage::SomeTookEffect | FaultCoverage::NoneRequested) => {
                TrialVerdict::Pass
            }
        };

        let (promptness, last_answer_at) = answers.measure_promptness(&scenario);
        Trial { scenario, summary, verdict, promptness, last_answer_at }
    }
}

/// Observes whether and when requests are answered.
#[derive(Clone, Debug, Default)]
pub(super) struct Answers {
    /// The index of each request that has got an answer, with the time of that.
    times: Vec<(usize, Time)>,
    /// The indices of those that have succeeded.
    successes: Vec<usize>,
    has_request_since_fault: bool,
    has_answer_since_fault: bool,
}

impl Answers {
    /// Returns the run that was observed, which must not have failed.
    pub(super) fn into_run(self, summary: Summary) -> AnsweredRun {
        AnsweredRun { summary, lacks_load: false, answers: self }
    }

    /// Returns the promptness of the answers to the listed requests, and the time of the last one.
    fn measure_promptness(&self, scenario: &Scenario) -> (Promptness, Time) {
        let steps = list_steps(scenario);
        let listed = scenario.operations.as_deref().unwrap_or_default();
        let mut promptness = Promptness::default();
        let mut last_at = Time::ZERO;
        for &(index, answered_at) in &self.times {
            let Some(operation) = listed.get(index) else { continue };
            let next_step = steps.get(steps.partition_point(|(time, _)| *time <= operation.at));
            promptness.in_time += usize::from(next_step.is_none_or(|(time, _)| answered_at < *time));
            promptness.answered += 1;
            last_at = answered_at;
        }
        (promptness, last_at)
    }

    /// Returns whether clients have asked in vain since the last fault began.
    /// A run that only invariants judge asks nothing.
    fn is_missing(&self) -> bool {
        self.has_request_since_fault && !self.has_answer_since_fault
    }
}

impl Observer for Answers {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        use ErrorCode::{KeyAlreadyExists, KeyDoesNotExist, PreconditionFailed};
        match *event {
            TraceEvent::FaultBegins(..) | TraceEvent::Deviates(..) => {
                self.has_request_since_fault = false;
                self.has_answer_since_fault = false;
            }
            TraceEvent::Invoke(..) => self.has_request_since_fault = true,
            // These errors tell what the data is. All others only refuse the request.
            TraceEvent::Response(index, _, _, result)
                if result.err().is_none_or(|error| {
                    matches!(error.code, KeyDoesNotExist | KeyAlreadyExists | PreconditionFailed)
                }) =>
            {
                self.has_answer_since_fault = true;
                self.times.push((index, now));
                self.successes.extend(result.is_ok().then_some(index));
            }
            _ => {}
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
