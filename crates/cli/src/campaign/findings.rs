//! What follows failing runs: they are sorted into different failures, and one of each is saved, repeated and
//! shrunk.
//!
//! Two runs are the same finding if their problems have the same identity, and a [comparison] shows that
//! they need the same faults. A report has one entry for all findings with one identity.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::FoundRun;
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::workload::Verdict;
use rumormill_harness::shell::shell_word;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::file_names::from_os;
use rumormill_programs::cancellation::is_past_deadline;
use rumormill_programs::clock::now;
use rumormill_search::Summary;
use rumormill_search::finding::to_found_run;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_effects};
use rumormill_search::reduction::Reduction;
use rumormill_search::shrink::rates::is_effect_of_network;
use rumormill_search::walks::FailingWalk;

use super::known::{Sorter, format_entry, hide_known_failures};
use super::needs::{CrashSubstitute, with_kills_for_crashes};
use super::save::{FOLDER, SavedFile, format_failure, save_text_of_hunt};
use super::scenario_run::ScenarioRun;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::commands::run_command;
use crate::report::outcome::find_cause;
use crate::results::hunt_result::Finding;
use crate::results::progress::{ProgressOutput, StatusLine};
use crate::results::reach::{FaultGroup, list_effective_groups};
use crate::results::tally::Cause;
use crate::subject::Subject;

pub(crate) mod budget;
mod comparison;
pub(crate) mod determinism;
pub(crate) mod drawable;
pub(crate) mod failing_run;
pub(crate) mod shrink;

use budget::COSTLY_EVENTS;
use comparison::Repetition;
use drawable::Drawable;
pub(crate) use drawable::DrawnRun;
use failing_run::{FailingRun, ObservedRun};
use shrink::SearchLimits;

/// Maximum number of searches for one problem, and for all.
const MAX_SEARCHES_OF_A_PROBLEM: usize = 3;
const MAX_SEARCHES: usize = 8;

/// Maximum number of identities that are told apart under one title.
/// A check may print a new sentence in every run.
const MAX_IDENTITIES_OF_A_TITLE: usize = 16;

/// Maximum number of runs that are kept with one problem and set of faults. Further ones are only counted.
const MAX_ALIKE_RUNS: usize = 8;

/// Maximum number of failed runs whose observations stay in memory.
const MAX_OBSERVED_RUNS: usize = 32;

/// Maximum number of files that a hunt saves before it ends.
pub(super) const MAX_DIFFERENT_FAILURES: usize = 256;

/// A run that fails, and stands for `count` runs with the same problem and kinds of faults.
#[derive(Clone)]
pub(crate) struct FailedRun {
    pub(super) cause: Cause,
    /// The faults that took effect.
    pub(super) faults: BTreeSet<FaultGroup>,
    /// What the network has done to messages without a fault, in words.
    pub(super) network_effects: Vec<String>,
    /// Zero for a variant of a run that a finding has counted already.
    pub(super) count: u64,
    pub(super) event_count: u64,
    /// With all requests and faults.
    pub(super) scenario: Scenario,
    /// The anchors in the summary of the run.
    pub(super) anchors: Option<Vec<AnchoredFault>>,
    pub(super) found: FoundRun,
    /// What the shrinker needs of the run. Without it, the run is repeated.
    pub(super) observed: Option<Arc<ObservedRun>>,
    /// The strategy of its seed, if it is the run of a hunt.
    pub(super) strategy: Option<&'static str>,
    /// The walk that it repeats, if any.
    pub(super) walk: Option<Arc<FailingWalk>>,
}

/// Returns words for the strict disk, if the seed of a hunt has drawn it, and the shrinker has not removed
/// it.
fn name_strict_disk(scenario: &Scenario) -> Option<String> {
    scenario.system.as_ref()?.strict_disk.then(|| "the strict disk".to_owned())
}

/// Returns words for the messages that the scenario's own network has lost or duplicated.
/// With link faults there are none, because a report names those, and the counters include their effects.
fn name_network_effects(faults: &BTreeSet<FaultGroup>, summary: &Summary) -> Vec<String> {
    let mut names = Vec::new();
    if faults.contains(&FaultGroup::BadLinks) {
        return names;
    }

    let counters = &summary.counters;
    let lost_count = counters.lost + counters.overflows + counters.too_long;
    for (count, effect) in [(lost_count, "lost"), (counters.duplicated, "duplicated")] {
        match count {
            0 => {}
            1 => names.push(format!("a {effect} message")),
            _ => names.push(format!("{effect} messages")),
        }
    }
    names
}

/// Returns the number of requests, faults, deviations and nodes of an explicit scenario.
fn measure_size(scenario: &Scenario) -> usize {
    let request_count = scenario.operations.as_ref().map_or(0, Vec::len);
    let node_count = scenario.members().present_count() as usize;
    request_count + scenario.faults.len() + scenario.deviations.len() + node_count
}

impl FailedRun {
    /// Returns the failure that the first problem of an explicit scenario's run is.
    pub(super) fn new(scenario: Scenario, summary: &Summary) -> FailedRun {
        let faults = list_effective_groups(&scenario, summary);
        FailedRun {
            cause: find_cause(&scenario, summary),
            network_effects: name_network_effects(&faults, summary),
            faults,
            count: 1,
            event_count: summary.counters.events,
            found: to_found_run(&scenario, summary),
            scenario,
            anchors: summary.programs.anchors.clone(),
            observed: None,
            strategy: None,
            walk: None,
        }
    }

    /// Saves it in `failures/`, or else in the folder of its hunt.
    pub(super) fn save(&self, subject: Subject, hunt_folder: Option<&Path>) -> Result<SavedFile, Failure> {
        let FailedRun { scenario, anchors, found, .. } = self;
        let program = subject.to_saved_program();
        let text =
            format_failure(subject.protocol, scenario, anchors.as_deref(), found.clone(), program.as_ref());
        save_text_of_hunt(scenario, &text, FOLDER, hunt_folder)
    }

    fn is_costly(&self) -> bool {
        self.event_count >= COSTLY_EVENTS
    }

    /// Smaller runs are easier to shrink, and say more about which faults a failure needs.
    fn size(&self) -> (usize, usize) {
        (self.faults.len(), self.scenario.faults.len() + self.scenario.deviations.len())
    }

    /// Returns whether the run has the problem of a finding, and all its kinds of faults.
    pub(super) fn is_explained_by(&self, finding: &Finding) -> bool {
        finding.explains_run(&self.cause.identity, &self.faults)
    }

    pub(super) fn to_saved_finding(&self, subject: Subject, file: &Path) -> Finding {
        let rerun = run_command(subject.protocol, &self.scenario, &shell_word(&from_os(file.as_os_str())));
        Finding { file: Some(file.to_owned()), ..self.to_finding(subject, rerun) }
    }

    fn to_finding(&self, subject: Subject, rerun: String) -> Finding {
        let Cause { identity, title, message, .. } = self.cause.clone();
        Finding {
            number: 0,
            kind: title,
            identity,
            size: Some(measure_size(&self.scenario)),
            message,
            faults: self.faults.clone(),
            needs: self.network_effects.iter().cloned().chain(name_strict_disk(&self.scenario)).collect(),
            strategy: self.strategy.map(str::to_owned),
            is_minimal: false,
            runs: self.count,
            untested_runs: self.count.saturating_sub(1),
            seed: self.scenario.seed,
            rerun,
            file: None,
            continue_command: None,
            accept: format_entry(subject, &self.cause, &self.faults),
        }
    }
}

/// The smallest runs for each problem and set of faults.
#[derive(Default)]
pub(super) struct FailedRuns {
    smallest: IndexMap<(String, BTreeSet<FaultGroup>), Vec<FailedRun>>,
    identities_by_title: IndexMap<String, BTreeSet<String>>,
}

impl FailedRuns {
    pub(super) fn add(&mut self, mut run: FailedRun) {
        let identities = self.identities_by_title.entry(run.cause.title.clone()).or_default();
        if identities.len() < MAX_IDENTITIES_OF_A_TITLE {
            identities.insert(run.cause.identity.clone());
        } else if !identities.contains(&run.cause.identity) {
            run.cause.identity.clone_from(&run.cause.title);
        }

        let group_count = self.smallest.len();
        let alike = self.smallest.entry((run.cause.identity.clone(), run.faults.clone())).or_default();
        let position = alike.partition_point(|other| other.size() <= run.size());
        if position > 0 || group_count >= MAX_OBSERVED_RUNS {
            run.observed = None;
        } else if let Some(displaced) = alike.first_mut() {
            displaced.observed = None;
        }

        alike.insert(position, run);
        if alike.len() > MAX_ALIKE_RUNS
            && let Some(largest) = alike.pop()
        {
            alike[MAX_ALIKE_RUNS - 1].count += largest.count;
        }
    }

    /// Returns the smallest run of each problem and set of faults, then the second smallest, and so on.
    fn into_runs(self) -> Vec<FailedRun> {
        let mut ranked: Vec<_> =
            self.smallest.into_values().flat_map(|alike| alike.into_iter().enumerate()).collect();
        ranked.sort_by_key(|(rank, run)| (*rank, run.size()));
        ranked.into_iter().map(|(_, run)| run).collect()
    }
}

/// What saving and shrinking the failures of many runs needs.
pub(super) struct Examiner<'a> {
    pub(super) sorter: Sorter,
    /// The folder in which the hunt stores its result.
    pub(super) folder: Option<&'a Path>,
    pub(super) built_in: &'a Protocols,
    pub(super) limits: SearchLimits,
    pub(super) progress: ProgressOutput,
    pub(super) interrupt: &'a Interrupt,
    /// Returns the command that repeats a run which could not be saved.
    pub(super) format_repeat: &'a (dyn Fn(&FailedRun) -> String + Sync),
}

/// The different failures of many runs.
pub(super) struct Examined {
    pub(super) findings: Vec<Finding>,
    /// Their scenarios before shrinking.
    pub(super) files: Vec<PathBuf>,
    /// What their diagrams need, by the file of each finding.
    pub(super) drawables: IndexMap<PathBuf, Drawable>,
    /// Says for each failure that could not be shrunk why not.
    pub(super) notes: Vec<String>,
    /// An error if one could not be saved.
    pub(super) status: Result<(), Failure>,
}

impl Examiner<'_> {
    /// Saves and shrinks one run of each different failure.
    /// After a signal it still saves one of each problem.
    pub(super) fn examine(&self, failed: FailedRuns) -> Examined {
        let mut runs = failed.into_runs();
        let mut examined = Examined {
            findings: Vec::new(),
            files: Vec::new(),
            drawables: IndexMap::default(),
            notes: Vec::new(),
            status: Ok(()),
        };

        // Each problem has its turn before one has a second.
        while let Some(index) = (0..runs.len()).min_by_key(|index| examined.count_turns(&runs[*index])) {
            let mut run = runs.remove(index);
            if self.may_search(&run, &examined) {
                run = self.prefer_kills(run);
            }

            let limits = self.share_limits(&run, &runs, &examined);
            let (mut finding, mut cause) = self.save_and_shrink(&run, limits, &mut examined);

            // One bug often hits several types of requests, of which a shrunk run has only one.
            for writes in self.absorb_runs(&mut finding, &run, &mut runs) {
                if cause.words.as_deref() == Some(writes.symptom) {
                    cause.wrong_writes.insert(writes);
                }
            }

            finding.accept = format_entry(self.sorter.subject, &cause, &finding.faults);
            examined.findings.push(finding);
        }

        examined.merge_explained_findings();
        examined
    }

    fn may_search(&self, run: &FailedRun, examined: &Examined) -> bool {
        let max_turns = if run.is_costly() { 1 } else { MAX_SEARCHES_OF_A_PROBLEM };
        examined.findings.len() < MAX_SEARCHES
            && examined.count_turns(run) < max_turns
            && !self.limits.budget.is_zero()
            && self.limits.has_time_left()
            && !self.interrupt.is_set()
    }

    /// Returns the limits for shrinking a run. It shares the time that is left with the other problems that
    /// have had no turn.
    fn share_limits(&self, run: &FailedRun, others: &[FailedRun], examined: &Examined) -> SearchLimits {
        let waiting = others.iter().filter(|other| examined.count_turns(other) == 0).chain([run]);
        let problem_count = waiting.map(|other| &other.cause.identity).collect::<BTreeSet<_>>().len();
        let search_count = problem_count.min(MAX_SEARCHES.saturating_sub(examined.findings.len())).max(1);
        let share = |stop_at: Instant| now() + stop_at.saturating_duration_since(now()) / search_count as u32;
        SearchLimits { stop_at: self.limits.stop_at.map(share), ..self.limits }
    }

    /// Returns the run with kills in place of its crashes if it fails all the same, so that a finding names
    /// crashes only if it needs a power loss.
    fn prefer_kills(&self, run: FailedRun) -> FailedRun {
        if self.sorter.substitute == CrashSubstitute::Kill
            && let Some(faults) = with_kills_for_crashes(&run.scenario.faults)
            && let Repetition::Fails(repeated) = self.repeat(&run, &faults)
        {
            return *repeated;
        }
        run
    }

    /// Returns the finding of a run, and the cause in its smallest form.
    fn save_and_shrink(
        &self,
        run: &FailedRun,
        limits: SearchLimits,
        examined: &mut Examined,
    ) -> (Finding, Cause) {
        let file = match run.save(self.sorter.subject, self.folder) {
            Ok(file) => file.path,
            Err(failure) => {
                examined.status = Err(failure);
                return (run.to_finding(self.sorter.subject, (self.format_repeat)(run)), run.cause.clone());
            }
        };

        examined.files.push(file.clone());

        if self.may_search(run, examined) {
            match self.shrink(run, &file, limits, examined) {
                Ok(shrunk) => return shrunk,
                Err(_) if self.interrupt.is_set() => {}
                Err(_) if is_past_deadline() => {
                    examined.notes.push(format!("{} was not shrunk: --budget is too short", file.display()))
                }
                Err(failure) => {
                    examined.notes.push(format!("{} was not shrunk: {}", file.display(), failure.text))
                }
            }
        }

        examined.drawables.insert(file.clone(), Drawable::Unrecorded(Box::new(run.scenario.clone())));
        (run.to_saved_finding(self.sorter.subject, &file), run.cause.clone())
    }

    /// Looks for a shorter run of Rust nodes with the same failure, for at most half of the search's time.
    /// The runs of a program are too slow for that.
    fn shorten(&self, run: &FailedRun, limits: SearchLimits) -> Option<Scenario> {
        if run.scenario.program.is_some() {
            return None;
        }

        let status = StatusLine::new(self.progress);
        status.show("looking for a shorter run");
        let deadline = limits.stop_at.map(|stop_at| now() + stop_at.saturating_duration_since(now()) / 2);
        let limit = |_| !self.interrupt.is_set() && deadline.is_none_or(|deadline| now() < deadline);

        let protocol = hide_known_failures(self.sorter).protocol;
        let mut reduction = Reduction::confirm(protocol, &run.scenario, Verdict::Fail)?;
        reduction.shorten(run.walk.as_deref(), &limit);
        Some(Scenario { max_events: run.scenario.max_events, ..reduction.scenario().clone() })
    }

    fn shrink(
        &self,
        run: &FailedRun,
        file: &Path,
        limits: SearchLimits,
        examined: &mut Examined,
    ) -> Result<(Finding, Cause), Failure> {
        let path = file.with_extension("small.json");
        let subject = hide_known_failures(self.sorter);
        let mut failing = match &run.observed {
            Some(observed) => FailingRun::after_run(subject, observed, self.progress),
            None => FailingRun::new(
                subject,
                self.shorten(run, limits).as_ref().unwrap_or(&run.scenario),
                self.progress,
            ),
        };

        let shrunk = shrink::search(
            self.built_in,
            &mut failing,
            shrink::Destination::Chosen(&path),
            limits,
            self.interrupt,
        )?;
        shrunk.write_result?;
        let path = shrunk.path;

        let ScenarioRun { scenario, summary } = &shrunk.after;
        let cause = find_cause(scenario, summary);
        let mut faults = BTreeSet::new();
        for deviation in &scenario.deviations {
            // The shrinker also names messages that the scenario's own network has lost or duplicated.
            if deviation.affects_message() && !is_effect_of_network(&run.scenario, deviation) {
                faults.insert(FaultGroup::BadLinks);
            }
        }
        for (fault, effect) in scenario.faults.iter().zip(fault_effects(summary, scenario)) {
            // A search that was stopped may have left faults that do nothing.
            if effect == FaultEffect::TookEffect || shrunk.continue_command.is_none() {
                faults.insert(FaultGroup::of(&fault.fault));
            }
        }

        let drawn =
            DrawnRun { scenario: scenario.clone(), timeline: shrunk.timeline, summary: summary.clone() };
        examined.drawables.insert(path.clone(), Drawable::Recorded(Box::new(drawn)));

        let mut needs = name_network_effects(&faults, summary);
        needs.extend(shrunk.needs);
        needs.extend(name_strict_disk(scenario));

        let finding = Finding {
            size: Some(measure_size(scenario)),
            message: cause.message.clone(),
            faults,
            needs,
            is_minimal: shrunk.continue_command.is_none(),
            file: Some(path),
            continue_command: shrunk.continue_command,
            ..run.to_finding(subject, shrunk.rerun_command)
        };
        Ok((finding, cause))
    }
}

impl Examined {
    /// Adds each finding to one that needs only a part of its faults, so that the order of the searches does
    /// not matter.
    fn merge_explained_findings(&mut self) {
        for mut finding in std::mem::take(&mut self.findings) {
            let is_repeated =
                |earlier: &&mut Finding| earlier.faults == finding.faults && earlier.replaces(&finding);
            if let Some(earlier) = self.findings.iter_mut().find(is_repeated) {
                earlier.absorb(&finding);
                continue;
            }

            let is_explained = |earlier: &mut Finding| finding.is_minimal && finding.replaces(earlier);
            for earlier in self.findings.extract_if(.., is_explained).collect::<Vec<_>>() {
                finding.absorb(&earlier);
            }

            self.findings.push(finding);
        }
    }

    fn count_turns(&self, run: &FailedRun) -> usize {
        self.findings.iter().filter(|finding| finding.identity == run.cause.identity).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(identity: &str, faults: &[FaultGroup]) -> Finding {
        Finding {
            kind: "check".to_owned(),
            identity: identity.to_owned(),
            faults: faults.iter().copied().collect(),
            is_minimal: true,
            runs: 1,
            ..Finding::default()
        }
    }

    fn to_examined(findings: Vec<Finding>) -> Examined {
        Examined {
            findings,
            files: Vec::new(),
            drawables: IndexMap::default(),
            notes: Vec::new(),
            status: Ok(()),
        }
    }

    #[test]
    fn a_failure_replaces_one_that_needs_more_faults_unless_it_needs_none() {
        use FaultGroup::{Crash, Cut, Kill};
        let findings = vec![
            finding("a", &[Crash, Cut]),
            finding("b", &[Cut]),
            finding("a", &[Cut]),
            finding("a", &[Kill]),
            finding("a", &[]),
        ];

        let mut examined = to_examined(findings);
        examined.merge_explained_findings();

        let left: Vec<_> = examined.findings.iter().map(|left| (left.identity.as_str(), left.runs)).collect();
        assert_eq!(left, [("b", 1), ("a", 2), ("a", 1), ("a", 1)]);
    }
}
