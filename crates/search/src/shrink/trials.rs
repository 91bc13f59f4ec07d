//! Runs the candidates of a search, and remembers what each has shown, so that none is run twice.

use std::ops::ControlFlow;
use std::sync::Mutex;

use rumormill_engine::base::hash::{IndexMap, IndexSet, stable_hash};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_harness::abandonment::has_abandoned_run;
use rumormill_harness::thread_pool::{lock, run_in_order};

use super::aims::Candidate;
use super::clues::Clues;
use super::has_faults;
use super::reason::{RunExtent, Symptom, lost_after_wipes};
use super::solvable::{is_connected, is_tolerated};
use super::{TINY_SCENARIO, step_count};
use crate::judging::Summary;
use crate::judging::patience::is_only_late;
use crate::protocol::Protocol;

/// Minimum time that a candidate may run past its storm, if the failure is one that stops a run, such as a
/// broken invariant.
const MIN_OVERTIME: Span = Span::from_millis(250);

/// What the run of a failing candidate has shown.
#[derive(Clone, Debug)]
pub(super) struct Failed {
    pub(super) clues: Clues,
    /// The values that were lost, if the run wiped a disk.
    pub(super) lost_after_wipes: Option<Vec<Value>>,
}

/// Identifies a scenario among those of one search.
pub(super) fn key_of(scenario: &Scenario) -> u64 {
    stable_hash(&serde_json::to_string(scenario).expect("a scenario can be written as JSON"))
}

/// Returns whether a signal has ended a run, whose outcome then means nothing.
pub(super) fn is_interrupted(summary: &Summary) -> bool {
    summary.problems.iter().any(|problem| ProblemKind::of(problem) == Some(ProblemKind::Interrupted))
}

/// Whether scenarios without faults have passed, by their keys.
/// Such a scenario can be both a candidate and the control of another.
pub(super) type FaultFreeVerdicts = Mutex<IndexMap<u64, bool>>;

/// The runs of candidates.
pub(super) struct Trials<'a> {
    pub(super) runner: CandidateRunner<'a>,
    /// The result of each candidate that was run, by its key. `None` if it did not reproduce the failure.
    outcomes: IndexMap<u64, Option<Failed>>,
}

/// What a thread needs to run a candidate.
#[derive(Clone)]
pub(super) struct CandidateRunner<'a> {
    protocol: &'a dyn Protocol,
    symptom: &'a Symptom,
    fault_free: &'a FaultFreeVerdicts,
    /// How often a candidate must fail.
    /// A program that is not deterministic must fail twice, so that no candidate is accepted by chance.
    required_failures: usize,
    /// Whether the topology of the original scenario is connected. Then no candidate may split it.
    is_connected: bool,
    is_tolerated: bool,
    /// The shorter time to settle with which candidates are run, if the failure does not need the cluster to
    /// settle.
    short_settle: Option<Span>,
    /// How far candidates are run that are not tiny. In tiny ones, the requests of the check of recovery may
    /// take the place of their own.
    extent: RunExtent,
}

impl<'a> Trials<'a> {
    pub(super) fn new(
        protocol: &'a dyn Protocol,
        symptom: &'a Symptom,
        fault_free: &'a FaultFreeVerdicts,
        failing: &Scenario,
        summary: &Summary,
        required_failures: usize,
    ) -> Trials<'a> {
        let short_settle = find_short_settle(failing, summary).filter(|settle| *settle < failing.settle);
        let runner = CandidateRunner {
            protocol,
            symptom,
            fault_free,
            required_failures,
            is_connected: is_connected(failing),
            is_tolerated: is_tolerated(protocol, failing),
            short_settle,
            extent: choose_extent(failing, summary),
        };

        Trials { runner, outcomes: IndexMap::default() }
    }

    /// Lets all further candidates run with their whole time to settle. Returns `false` if they already did.
    ///
    /// Outcomes of the shortened runs are forgotten, except for rejections that the search has already used,
    /// whose keys are in `decided`. Other rejections come from runs made in advance, and keeping those would
    /// make the result depend on the number of threads.
    pub(super) fn restore_settling(&mut self, decided: &IndexSet<u64>) -> bool {
        let was_short = self.runner.short_settle.take().is_some();
        if was_short {
            self.outcomes.retain(|key, outcome| outcome.is_none() && decided.contains(key));
        }
        was_short
    }

    /// Returns the outcome of a candidate, or `None` if it has not been tried.
    /// `Some(None)` means that the candidate has not reproduced the failure.
    pub(super) fn outcome(&self, key: u64) -> Option<Option<&Failed>> {
        self.outcomes.get(&key).map(Option::as_ref)
    }

    /// Runs the candidates in parallel. Each comes with its key.
    pub(super) fn run_all(&mut self, candidates: &[(u64, Candidate)]) {
        let mut outcomes = Vec::new();
        let run = |(): &mut (), (key, candidate): &(u64, Candidate)| {
            Some((*key, self.runner.run(*key, candidate)?))
        };
        run_in_order(candidates.iter(), &mut vec![(); candidates.len()], run, |outcome| {
            outcomes.push(outcome);
            ControlFlow::<()>::Continue(())
        });
        self.outcomes.extend(outcomes);
    }

    pub(super) fn add_outcome(&mut self, key: u64, outcome: Option<Failed>) {
        self.outcomes.insert(key, outcome);
    }
}

impl CandidateRunner<'_> {
    /// Runs a candidate up to `required_failures` times, and returns what the last run has shown if all fail.
    ///
    /// Returns `Some(None)` if the candidate does not reproduce the failure or no node could pass it, and
    /// `None` if a run was interrupted or abandoned.
    pub(super) fn run(&self, key: u64, candidate: &Candidate) -> Option<Option<Failed>> {
        let Candidate { scenario, anchors } = candidate;
        // A scenario that has passed as the fault-free control of another needs no run. A system runs all the
        // same, because later candidates need its probe.
        let has_passed_as_control =
            !scenario.traits.boots() && lock(self.fault_free).get(&key) == Some(&true);
        let is_unfair = (self.is_connected && !is_connected(scenario))
            || (self.is_tolerated && !is_tolerated(self.protocol, scenario));
        if has_passed_as_control || is_unfair {
            return Some(None);
        }

        let shortened = self.short_settle.map(|settle| Scenario { settle, ..scenario.clone() });
        let extent = if step_count(scenario) > TINY_SCENARIO { self.extent } else { RunExtent::Whole };
        let mut failed = None;
        for _ in 0..self.required_failures {
            let (summary, clues) = self.symptom.run_with_clues(
                self.protocol,
                shortened.as_ref().unwrap_or(scenario),
                anchors,
                extent,
            );
            if is_interrupted(&summary) || has_abandoned_run() {
                return None;
            }
            // A full run without faults can later serve as the control of other candidates.
            if shortened.is_none() && extent == RunExtent::Whole && !has_faults(scenario) {
                lock(self.fault_free).insert(key, self.symptom.is_absent_from(scenario, &summary));
            }

            // After a shortened settling, a failure counts only if more time could not have cured it.
            let has_settled_enough = shortened.is_none() || is_independent_of_settling(&summary);
            if !has_settled_enough || !self.symptom.is_shown_by(scenario, &summary) {
                return Some(None);
            }

            failed = Some(Failed { clues, lost_after_wipes: lost_after_wipes(&summary) });
        }
        Some(failed)
    }
}

/// Returns how far candidates must be run to show the failure. One that is certain before the load ends does
/// not need the check of recovery.
fn choose_extent(failing: &Scenario, summary: &Summary) -> RunExtent {
    // The check of the order comes last, but its evidence is the last update.
    let is_early = summary.verdict == Verdict::Fail
        && summary.worst_kind() != Some(ProblemKind::OrderDependence)
        && summary.evidence().is_some_and(|evidence| evidence.certain_at < summary.storm_end);
    if is_early && !failing.traits.ends_its_runs { RunExtent::UntilFinalRequests } else { RunExtent::Whole }
}

/// Returns a time to settle that is enough to show the failure, or `None` if it may need the whole time.
fn find_short_settle(failing: &Scenario, summary: &Summary) -> Option<Span> {
    // The checks of a system judge it when it has settled. A failure of nodes in Rust that more time may cure
    // needs the whole settling, too.
    let is_of_check = summary.worst_kind() == Some(ProblemKind::Check);
    if is_of_check || (is_only_late(summary) && !failing.traits.is_costly()) {
        return None;
    }

    let has_citations = summary.evidence().is_some_and(|evidence| !evidence.operations.is_empty());
    // The evidence cites requests of the load, and no final request waits for the cluster to settle.
    if has_citations && !summary.stats.final_answers.has_final_request() {
        // A run goes on until its last request has ended.
        return Some(Span::ZERO);
    }

    if summary.stopped_at_failure() {
        // In a changed scenario the same event may come somewhat later.
        let eighth_of_run = Span::from_millis(summary.ended.since(Time::ZERO).as_millis() / 8);
        return Some(summary.ended.since(summary.storm_end) + eighth_of_run.max(MIN_OVERTIME));
    }

    // A system keeps its whole time: even without final requests it settles during its checks, and may fail.
    if !failing.traits.has_checks && is_independent_of_settling(summary) { Some(Span::ZERO) } else { None }
}

/// Returns whether a run has failed regardless of what happens while the cluster settles.
///
/// That is so if the failure stopped the run, or if nothing that is checked at the end can be its cause:
/// there is no final request, and the worst problem is not an invariant.
fn is_independent_of_settling(summary: &Summary) -> bool {
    let is_invariant = summary.worst_kind() == Some(ProblemKind::Invariant);
    summary.stopped_at_failure()
        || (summary.verdict == Verdict::Fail
            && !summary.stats.final_answers.has_final_request()
            && !is_invariant)
}
