//! Sorts the failures of a run into those that `[[known]]` accepts, and new ones.
//!
//! Whether a failure needs the faults of an entry is decided by a run without them. The failures of that
//! run are sorted in the same way, so it also finds what the known failure has hidden.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_node::base::text::printable;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_programs::deployment::{KnownFailure, REQUESTS};
use rumormill_programs::report::failures::{
    is_failure, is_of_check, split_failures, to_settle_warning, with_first_problem,
};
use rumormill_search::judging::fault_effects::{FaultCoverage, fault_coverage};
use rumormill_search::judging::summary::programs::{WrongWrites, list_wrong_writes};
use rumormill_search::judging::summary::{find_unmasked, has_judged, identify_failure, synopsis};
use rumormill_search::judging::warnings::{WarningKind, add_warnings};
use rumormill_search::{Summary, explicit};

use super::needs::{Control, CrashSubstitute};
use super::save::with_identity;
use super::scenario_run::ScenarioRun;
use super::settings::event_budget::EventBudget;
use super::settings::{Settings, kinds};
use crate::report::outcome::{find_cause, to_outcome};
use crate::report::short::known::NOTHING_TO_JUDGE;
use crate::results::reach::list_effective_groups;
use crate::results::tally::{CountedEntry, KnownRun, KnownTally, RunOutcome};
use crate::subject::Subject;

mod entries;
mod excusing_protocol;

pub(crate) use entries::{check_names, format_entry, list_warnings};
pub(crate) use excusing_protocol::{excuse_known_failures, hide_known_failures};

/// The reason why a run has no verdict if its control did not get far enough.
const UNTESTED_NEEDS: &str =
    "a failure may be known, but the run without the faults in `needs` ended before it could show that";

/// The entries of a subject's system file, and what their controls need.
#[derive(Clone, Copy)]
pub(crate) struct Sorter {
    pub(crate) subject: Subject,
    pub(crate) substitute: CrashSubstitute,
    /// Whether a hunt has limited the events of the runs, and not the user.
    pub(super) has_event_budget: bool,
}

/// A run whose failures have been sorted.
pub(crate) struct SortedRun {
    /// The first new failure, or else the run without its known failures.
    pub(crate) first: ScenarioRun,
    /// The other new failures. Like the first, each may be that of a control, which has fewer faults.
    pub(crate) further: Vec<ScenarioRun>,
    pub(crate) known: KnownTally,
    /// Whether an entry has had a say, so that `first` may differ from the run.
    pub(crate) is_changed: bool,
    /// The kinds of the warnings that only advise on known failures.
    pub(crate) needless_warnings: Vec<WarningKind>,
}

/// The state of sorting one run.
struct Sorting {
    sorter: Sorter,
    /// The run, and then its controls.
    runs: Vec<ScenarioRun>,
    known: KnownTally,
    needless_warnings: Vec<WarningKind>,
    /// Whether a control has lacked a problem only because it ended too early.
    has_untested_needs: bool,
}

impl Sorter {
    pub(crate) fn new(subject: Subject, settings: &Settings) -> Sorter {
        Sorter {
            subject,
            substitute: CrashSubstitute::among(&kinds::to_drawn(settings)),
            has_event_budget: EventBudget::new(settings).is_some(),
        }
    }

    fn entries(self) -> &'static [KnownFailure] {
        self.subject.system_file().map_or(&[], |file| &file.known)
    }

    /// Returns the count of known failures before any run.
    pub(crate) fn to_empty_tally(self) -> KnownTally {
        let to_counted = |entry: &KnownFailure| CountedEntry {
            failure: entry.failure.clone(),
            needs: entry.needs.clone(),
            text: entry.text.as_ref().map(|pattern| pattern.0.as_str().to_owned()),
            requests: entry.requests.clone(),
            role: entry.role.clone(),
            because: entry.because.clone(),
            runs: 0,
            first: None,
        };
        KnownTally { entries: self.entries().iter().map(to_counted).collect(), ..KnownTally::default() }
    }

    /// Returns the entries that describe a part of a problem, or else all of it, with their positions.
    fn list_entries(
        self,
        summary: &Summary,
        problem: &Problem,
        part: Option<&WrongWrites>,
    ) -> Vec<(usize, &'static KnownFailure)> {
        let Some(file) = self.subject.system_file() else { return Vec::new() };
        if file.known.is_empty() || !is_failure(summary, problem) {
            return Vec::new();
        }

        // The steps of a proof go with its first problem.
        let first_of_kind = summary.problems.iter().find(|other| other.kind == problem.kind);
        let problem = if synopsis(summary).has_steps { first_of_kind.unwrap_or(problem) } else { problem };
        let entries = file.known.iter().enumerate();

        // An entry may have the real text, or the stars of the report from which it was copied.
        let forms = [Some((summary, problem)), find_unmasked(summary, problem)];
        let is_described = |entry| {
            forms
                .iter()
                .flatten()
                .any(|(summary, problem)| entries::is_described(file, entry, summary, problem, part))
        };

        entries.filter(|(_, entry)| is_described(entry)).collect()
    }

    /// Returns whether entries may accept the first problem of a run. This takes no further run.
    pub(super) fn may_accept(self, summary: &Summary) -> bool {
        let Some(problem) = summary.problems.first() else { return false };
        is_covered(summary, problem, |part| {
            self.list_entries(summary, problem, part).iter().any(|(_, entry)| {
                let has_fault = |fault| entry.to_groups().iter().any(|group| group.includes(fault));
                entry.needs.is_none()
                    || summary.faults.iter().any(has_fault)
                    || (entry.needs_no_fault() && summary.faults.is_empty())
            })
        })
    }

    /// Sorts the failures of a run whose scenario may draw its requests and faults.
    pub(crate) fn sort_drawn(self, run: ScenarioRun) -> SortedRun {
        self.sort(run, &|scenario| explicit(self.subject.protocol, scenario))
    }

    /// Sorts the failures of a run. `to_explicit` returns its scenario with all requests and faults listed.
    pub(crate) fn sort(self, run: ScenarioRun, to_explicit: &dyn Fn(&Scenario) -> Scenario) -> SortedRun {
        let ScenarioRun { scenario, summary } = &run;
        let has_entries = |problem| {
            is_covered(summary, problem, |part| !self.list_entries(summary, problem, part).is_empty())
        };
        if summary.problems.iter().any(has_entries) {
            let runs = vec![ScenarioRun { scenario: to_explicit(scenario), summary: run.summary }];
            let sorting = Sorting {
                sorter: self,
                runs,
                known: self.to_empty_tally(),
                needless_warnings: Vec::new(),
                has_untested_needs: false,
            };

            return sorting.finish();
        }

        let mut further =
            if scenario.system.is_some() { list_failures(scenario, summary) } else { Vec::new() };
        further.retain(|failure| failure.summary.problems != summary.problems);
        SortedRun { further, known: self.to_empty_tally(), ..SortedRun::unchanged(run) }
    }
}

impl Sorting {
    fn finish(mut self) -> SortedRun {
        let mut remainders: Vec<ScenarioRun> = Vec::new();
        while remainders.len() < self.runs.len() {
            remainders.push(self.remove_known(remainders.len()));
        }

        for run in &mut remainders {
            remove_warnings(&mut run.summary, &self.needless_warnings);
        }

        let mut failures: Vec<ScenarioRun> = Vec::new();
        for failure in remainders.iter().flat_map(|run| list_failures(&run.scenario, &run.summary)) {
            let identity = |run: &ScenarioRun| identify_failure(&run.scenario, &run.summary);
            if failures.iter().all(|earlier| identity(earlier) != identity(&failure)) {
                failures.push(failure);
            }
        }

        self.known.runs = u64::from(self.known.entries.iter().any(|entry| entry.runs > 0));
        if self.known.runs > 0 {
            self.count_unjudged();
        }

        let mut first = if failures.is_empty() {
            // A control without a verdict has not shown that the failure needs its faults.
            let doubtful = remainders.iter().position(|run| run.summary.verdict == Verdict::Unknown);
            remainders.swap_remove(doubtful.unwrap_or(0))
        } else {
            failures.remove(0)
        };

        if self.has_untested_needs {
            withdraw_pass(&mut first.summary, UNTESTED_NEEDS);
        }

        SortedRun {
            first,
            further: failures,
            known: self.known,
            is_changed: true,
            needless_warnings: self.needless_warnings,
        }
    }

    /// Records what the known failures have kept from being judged, in the run and in its controls.
    fn count_unjudged(&mut self) {
        let has_faults =
            |run: &ScenarioRun| fault_coverage(&run.summary, &run.scenario) == FaultCoverage::SomeTookEffect;
        let list_faults = |run: &ScenarioRun| list_effective_groups(&run.scenario, &run.summary);
        let has_any_pass = self.runs.iter().any(has_passed_anything);

        self.known.unjudged_runs = 1;
        self.known.unjudged_faults = list_faults(&self.runs[0]);
        for (index, run) in self.runs.iter().enumerate() {
            if has_any_pass && has_skipped_nothing(run) && (index == 0 || has_faults(run)) {
                self.known.unjudged_runs = 0;
                self.known.unjudged_faults = &self.known.unjudged_faults - &list_faults(run);
            }
        }
    }

    /// Returns one of the runs without the problems that are known, or that a control has, too.
    fn remove_known(&mut self, index: usize) -> ScenarioRun {
        let run = self.runs[index].clone();
        let mut summary = run.summary.clone();
        summary.problems.clear();
        for (position, problem) in run.summary.problems.iter().enumerate() {
            if !is_covered(&run.summary, problem, |part| !self.is_new(&run, position, part)) {
                summary.problems.push(problem.clone());
            }
        }

        let is_shortened = summary.problems.len() < run.summary.problems.len();
        if is_shortened && !summary.problems.iter().any(|problem| is_failure(&summary, problem)) {
            summary.verdict = if summary.problems.is_empty() { Verdict::Pass } else { Verdict::Unknown };
            summary.stories.clear();
            summary.programs.quotes.clear();
            summary.programs.failures.clear();
            summary.programs.errors.clear();
        }

        ScenarioRun { scenario: run.scenario, summary }
    }

    /// Returns whether the problem at this position, or a part of it, stays with its run.
    /// Counts it if it is known.
    fn is_new(&mut self, run: &ScenarioRun, position: usize, part: Option<&WrongWrites>) -> bool {
        let problem = &run.summary.problems[position];
        let entries = self.sorter.list_entries(&run.summary, problem, part);
        let needs_no_control = |entry: &KnownFailure| {
            entry.needs.is_none() || (entry.needs_no_fault() && run.scenario.faults.is_empty())
        };
        if let Some((index, _)) = entries.iter().find(|(_, entry)| needs_no_control(entry)) {
            self.count(*index, run, position);
            return false;
        }

        if entries.iter().any(|(_, entry)| entry.needs_no_fault())
            && self.is_repeated(run, problem, part, &[])
        {
            return false;
        }

        let choose = |(index, entry): (usize, &KnownFailure)| {
            Some((index, Control::choose(&run.scenario.faults, &entry.to_groups(), self.sorter.substitute)?))
        };
        let controls = entries.into_iter().filter_map(choose);
        let Some((index, control)) =
            controls.min_by_key(|(_, control)| matches!(control, Control::WithKills(_)))
        else {
            return true;
        };

        if self.is_repeated(run, problem, part, control.faults()) {
            return false;
        }
        if is_past_deadline() {
            self.has_untested_needs = true;
            return false;
        }

        match control {
            Control::WithKills(_) => true,
            Control::Without(faults) => {
                let control = self.run_control(&faults);
                let has_crashed_earlier = has_other_place(control, &run.summary, &problem.kind)
                    && control.ended < run.summary.ended;
                if has_judged(control, &problem.kind) && !has_crashed_earlier {
                    self.count(index, run, position);
                } else {
                    self.has_untested_needs = true;
                }
                false
            }
        }
    }

    /// Returns whether the run with these faults has the problem, too. It is then sorted as one of that run.
    fn is_repeated(
        &mut self,
        run: &ScenarioRun,
        problem: &Problem,
        part: Option<&WrongWrites>,
        faults: &[Fault],
    ) -> bool {
        let control = self.run_control(faults);
        let is_same = match part {
            Some(part) => list_wrong_writes(control, problem).contains(part),
            None => {
                control.programs.identity_of(&problem.kind) == run.summary.programs.identity_of(&problem.kind)
            }
        };
        is_same
            && control.problems.iter().any(|other| other.kind == problem.kind)
            && !has_other_place(control, &run.summary, &problem.kind)
    }

    /// Returns the summary of the run with these faults, which is made only once.
    fn run_control(&mut self, faults: &[Fault]) -> &Summary {
        let index = self.runs.iter().position(|run| run.scenario.faults == faults).unwrap_or(self.runs.len());
        if index == self.runs.len() {
            let scenario = Scenario { faults: faults.to_vec(), ..self.runs[0].scenario.clone() };
            let summary = self.sorter.subject.protocol.run_without_digest(&scenario);
            self.runs.push(ScenarioRun { scenario, summary });
        }
        &self.runs[index].summary
    }

    fn count(&mut self, entry_index: usize, run: &ScenarioRun, position: usize) {
        self.needless_warnings.push(to_settle_warning(&run.summary.problems[position]));
        let entry = &mut self.known.entries[entry_index];
        entry.runs = 1;
        entry.first.get_or_insert_with(|| KnownRun {
            seed: run.scenario.seed,
            message: find_cause(&run.scenario, &with_first_problem(&run.summary, position)).message,
        });
    }
}

impl SortedRun {
    /// Returns a run that has one failure at most, and no known one.
    pub(crate) fn unchanged(run: ScenarioRun) -> SortedRun {
        SortedRun {
            first: run,
            further: Vec::new(),
            known: KnownTally::default(),
            is_changed: false,
            needless_warnings: Vec::new(),
        }
    }

    /// Removes the known problems from another run of the first failure's scenario.
    pub(crate) fn remove_known(&self, summary: &mut Summary) {
        let is_new = |problem: &Problem| self.first.summary.problems.contains(problem);
        if self.is_changed && summary.problems.iter().any(is_new) {
            summary.problems.retain(is_new);
            remove_warnings(summary, &self.needless_warnings);
        }
    }

    /// Takes the verdict from a run that would pass, although known failures have kept it from being judged.
    pub(crate) fn require_checks(&mut self) {
        if self.known.unjudged_runs > 0 {
            withdraw_pass(&mut self.first.summary, NOTHING_TO_JUDGE);
        }
    }

    /// Returns the new failures. A missed bound is one, too.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &ScenarioRun> {
        let has_failed =
            |run: &&ScenarioRun| to_outcome(&run.scenario, &run.summary).verdict == Verdict::Fail;
        std::iter::once(&self.first).chain(&self.further).filter(has_failed)
    }

    /// Returns the outcome of the run, in which only new failures count.
    pub(crate) fn to_outcome(&self) -> RunOutcome {
        let to_cause = |run: &ScenarioRun| find_cause(&run.scenario, &run.summary);
        RunOutcome {
            further_causes: self.further.iter().map(to_cause).collect(),
            known: self.known.clone(),
            ..to_outcome(&self.first.scenario, &self.first.summary)
        }
    }
}

/// Returns whether `covers` holds for a problem as a whole, or for each of its parts.
/// The parts of a check's problem are its wrong writes, so that a known one hides no other.
fn is_covered(
    summary: &Summary,
    problem: &Problem,
    mut covers: impl FnMut(Option<&WrongWrites>) -> bool,
) -> bool {
    let parts = list_wrong_writes(summary, problem);
    covers(None) || (!parts.is_empty() && parts.iter().all(|part| covers(Some(part))))
}

/// Returns each different failure of a run, with a scenario whose reports are about that one.
fn list_failures(scenario: &Scenario, summary: &Summary) -> Vec<ScenarioRun> {
    let to_run = |summary| ScenarioRun { scenario: with_identity(scenario.clone(), &summary), summary };
    split_failures(scenario, summary).into_iter().map(to_run).collect()
}

fn withdraw_pass(summary: &mut Summary, reason: &str) {
    if summary.verdict == Verdict::Pass {
        summary.verdict = Verdict::Unknown;
        summary.problems.push(Problem::new(ProblemKind::Undecided, reason));
    }
}

fn remove_warnings(summary: &mut Summary, kinds: &[WarningKind]) {
    summary.warnings.retain(|text| summary.warning_kinds.get(text).is_none_or(|kind| !kinds.contains(kind)));
    // This derives the topics again.
    add_warnings(summary, []);
}

/// Returns whether a run has reached its end, each check has passed or failed, and a built-in workload has
/// tested the recovery, which it does only if its judge has no complaint.
fn has_skipped_nothing(run: &ScenarioRun) -> bool {
    let ScenarioRun { scenario, summary } = run;
    let has_result = |name: &String| has_judged(summary, &ProblemKind::Check.with_detail(&printable(name)));
    !summary.stopped_at_failure()
        && (scenario.workload.name == REQUESTS || has_passed_workload(run))
        && scenario.system.iter().flat_map(|system| &system.checks).all(has_result)
}

/// Returns whether a run has passed as a whole, or else a check or its built-in workload.
fn has_passed_anything(run: &ScenarioRun) -> bool {
    run.summary.verdict == Verdict::Pass
        || !run.summary.programs.passed_checks.is_empty()
        || has_passed_workload(run)
}

fn has_passed_workload(ScenarioRun { scenario, summary }: &ScenarioRun) -> bool {
    scenario.workload.name != REQUESTS
        && summary.verdict != Verdict::Unknown
        && summary.problems.iter().all(is_of_check)
}

/// Returns whether both runs have a crash of this kind with a place, and the places differ.
fn has_other_place(control: &Summary, run: &Summary, kind: &str) -> bool {
    let places = [control, run].map(|summary| {
        let problem = summary.problems.iter().find(|problem| problem.kind == kind)?;
        summary.evidence_of(problem)?.location.as_ref()
    });
    matches!(places, [Some(of_control), Some(of_run)] if of_control != of_run)
}
