//! Tests whether a failing run has the same failure as a finding, and not only the same symptom.
//!
//! It has if its symptom goes away without the finding's faults. If the finding needs no fault, the symptom
//! must stay without any.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::{core_count, run_in_order};
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_search::judging::summary::programs::WrongWrites;
use rumormill_search::judging::summary::{has_judged, identify_failure};

use super::budget::{Budget, COSTLY_EVENTS};
use super::{Examiner, FailedRun};
use crate::campaign::needs::Control;
use crate::results::hunt_result::Finding;
use crate::results::progress::StatusLine;
use crate::results::reach::FaultGroup;

/// Number of runs that are compared with a finding even if the budget is used up, and at most.
const MIN_COMPARISONS: u64 = 4;
const MAX_COMPARISONS: u64 = 32;

/// A repetition may have this many times the events of its run, or of a costly run if that has more.
/// Other faults may start a flood of messages.
const EVENTS_FACTOR: u64 = 5;

enum Comparison {
    Same,
    /// The run has another failure. This one shows it, perhaps with fewer faults.
    Different(Box<FailedRun>),
    Untested,
}

/// What a run with other faults has shown.
pub(super) enum Repetition {
    Fails(Box<FailedRun>),
    IsCured,
    /// It has no verdict, has ended before the failure could show, or was interrupted.
    IsUnclear,
}

impl Examiner<'_> {
    /// Moves the runs that have the failure of a finding from `runs` into its count. `origin` is its own run.
    /// Returns the wrong writes of those that have no other faults, or that pass without the finding's.
    pub(super) fn absorb_runs(
        &self,
        finding: &mut Finding,
        origin: &FailedRun,
        runs: &mut Vec<FailedRun>,
    ) -> BTreeSet<WrongWrites> {
        let status = StatusLine::new(self.progress);
        status.show("testing which runs have the same failure");
        let needs_faults = !finding.faults.is_empty();
        let is_searched = finding.is_minimal || finding.continue_command.is_some();

        let mut wrong_writes = BTreeSet::new();
        if origin.faults.is_subset(&finding.faults) {
            wrong_writes.clone_from(&origin.cause.wrong_writes);
        } else if is_searched && needs_faults {
            match self.compare(origin, finding) {
                Comparison::Same => wrong_writes.clone_from(&origin.cause.wrong_writes),
                Comparison::Different(other) => runs.insert(0, FailedRun { count: 0, ..*other }),
                Comparison::Untested => {}
            }
        }

        let is_candidate = |run: &mut FailedRun| {
            let is_covered = |group: &FaultGroup| group.is_covered_by(&run.faults);
            run.cause.identity == finding.identity
                && match (finding.is_minimal, is_searched && needs_faults) {
                    (true, _) => finding.faults.iter().all(is_covered),
                    (false, true) => finding.faults.iter().any(is_covered),
                    (false, false) => true,
                }
        };

        let candidates: Vec<_> = runs.extract_if(.., is_candidate).collect();
        let mut untested = Vec::new();
        let mut has_same = false;
        let mut has_different = false;

        // Without a search, a finding makes no claim about its faults that could be tested.
        let is_testable = is_searched || !needs_faults;
        let compare = |(): &mut (), (count, run): (u64, FailedRun)| {
            let is_due = is_testable && self.has_time(count);
            let comparison = if is_due { self.compare(&run, finding) } else { Comparison::Untested };
            Some((run, comparison))
        };

        let mut compared = Vec::new();
        let workers = &mut vec![(); self.limits.jobs.unwrap_or_else(core_count).max(1)];
        run_in_order((0..).zip(candidates), workers, compare, |result| {
            compared.push(result);
            ControlFlow::<()>::Continue(())
        });

        for (run, comparison) in compared {
            match comparison {
                Comparison::Same => {
                    has_same = true;
                    // Without faults, only a part of them may be wrong.
                    if needs_faults || run.faults.is_empty() {
                        wrong_writes.extend(run.cause.wrong_writes);
                    }
                    finding.runs += run.count;
                    finding.untested_runs += run.count.saturating_sub(1);
                }
                Comparison::Different(other) => {
                    has_different = true;
                    runs.insert(0, *other);
                }
                Comparison::Untested => untested.push(run),
            }
        }

        for run in untested {
            if needs_faults || run.faults.is_empty() || (has_same && !has_different) {
                finding.runs += run.count;
                finding.untested_runs += run.count;
                if run.faults.is_subset(&finding.faults) {
                    wrong_writes.extend(run.cause.wrong_writes);
                }
            } else {
                runs.push(run);
            }
        }
        wrong_writes
    }

    /// Returns whether a further run may be compared with a finding, after `count` of them.
    fn has_time(&self, count: u64) -> bool {
        let is_within_budget = match self.limits.budget {
            Budget::Time(_) => self.limits.has_time_left(),
            Budget::Runs(max_count) => count < max_count,
        };
        count < MIN_COMPARISONS || (count < MAX_COMPARISONS && is_within_budget)
    }

    fn compare(&self, run: &FailedRun, finding: &Finding) -> Comparison {
        let differ = || Comparison::Different(Box::new(run.clone()));

        // The late messages of a walk count as link faults, so they go first if those are in question.
        let needs_links = finding.faults.contains(&FaultGroup::BadLinks);
        if !run.scenario.deviations.is_empty() && (needs_links || finding.faults.is_empty()) {
            return match self.repeat_as(run, Scenario { deviations: Vec::new(), ..run.scenario.clone() }) {
                Repetition::Fails(repeated) => self.compare(&repeated, finding),
                Repetition::IsCured if needs_links => Comparison::Same,
                Repetition::IsCured => differ(),
                Repetition::IsUnclear => Comparison::Untested,
            };
        }

        if finding.faults.is_empty() {
            if run.faults.is_empty() {
                return Comparison::Same;
            }
            return match self.repeat(run, &[]) {
                Repetition::Fails(_) => Comparison::Same,
                Repetition::IsCured => differ(),
                Repetition::IsUnclear => Comparison::Untested,
            };
        }

        let Some(control) = Control::choose(&run.scenario.faults, &finding.faults, self.sorter.substitute)
        else {
            return differ();
        };

        match (self.repeat(run, control.faults()), control) {
            (Repetition::Fails(repeated), _) => self.compare(&repeated, finding),
            (Repetition::IsCured, Control::Without(_)) => Comparison::Same,
            (Repetition::IsCured, Control::WithKills(_)) => differ(),
            (Repetition::IsUnclear, _) => Comparison::Untested,
        }
    }

    /// Repeats a run with other faults, and looks for its failure.
    pub(super) fn repeat(&self, run: &FailedRun, faults: &[Fault]) -> Repetition {
        self.repeat_as(run, Scenario { faults: faults.to_vec(), ..run.scenario.clone() })
    }

    /// Runs a variant of a run's scenario, and looks for its failure.
    fn repeat_as(&self, run: &FailedRun, scenario: Scenario) -> Repetition {
        let is_too_costly = run.is_costly() && !self.limits.has_time_left();
        if is_too_costly || self.interrupt.is_set() || is_past_deadline() {
            return Repetition::IsUnclear;
        }

        let protocol = self.sorter.subject.protocol;
        let max_events = scenario.max_events.min(EVENTS_FACTOR * run.event_count.max(COSTLY_EVENTS));
        let limited = Scenario { max_events, ..scenario.clone() };
        let work = move || protocol.run_without_digest(&limited);
        let Ok(Some(summary)) = self.interrupt.run_interruptible(work) else {
            return Repetition::IsUnclear;
        };

        if summary.verdict == Verdict::Unknown {
            Repetition::IsUnclear
        } else if identify_failure(&scenario, &summary).as_ref() == Some(&run.cause.identity)
            && !self.sorter.may_accept(&summary)
        {
            Repetition::Fails(Box::new(FailedRun { count: run.count, ..FailedRun::new(scenario, &summary) }))
        } else if has_judged(&summary, &run.cause.kind) {
            Repetition::IsCured
        } else {
            Repetition::IsUnclear
        }
    }
}
