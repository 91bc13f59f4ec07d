//! Decides whether a saved failure is fixed: its own run must pass, and so must its
//! [neighbours](super::neighbours).
//!
//! It knows no file and no option. A neighbour that fails is saved like any other failure.

use std::path::PathBuf;
use std::sync::Mutex;

use rumormill_core::internal::{AnchoredFault, FoundRun, SystemChoices, Timeline, add_neighbours};

use super::findings::save::{save_failing_scenario, with_identity};
use super::neighbours::{AnsweredRun, EVENTS_FACTOR, Finding, Search, Trial};
use super::saved_requests::find_unserved_type;
use super::tracing;
use crate::base::thread_pool::lock;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::packets::new_timeline;
use crate::results::progress::ProgressOutput;
use crate::results::tally::{RunOutcome, Tally};
use crate::run::{Protocol, Summary, explicit};
use crate::scenario::Scenario;
use crate::scenario::expect::Expect;
use crate::sim::Observer;
use crate::subject::{Subject, require_start};
use crate::workload::Verdict;

/// What the tests of all saved failures share.
pub(crate) struct Retester {
    pub(crate) max_neighbours: Option<u64>,
    /// Number of threads for the neighbours of one failure.
    pub(crate) jobs: usize,
    pub(crate) progress: ProgressOutput,
    pub(crate) interrupt: Interrupt,
    /// Is held while a neighbour is saved, so that no two get the same name.
    pub(crate) saving: Mutex<()>,
}

/// What the file of a failure says about its run, besides the scenario.
pub(crate) struct SavedRun {
    /// The types of requests that have succeeded.
    pub(crate) served_types: Option<Vec<String>>,
    /// The steps after which its faults began.
    pub(crate) anchors: Option<Vec<AnchoredFault>>,
    pub(crate) found: FoundRun,
}

/// The run that decides about a saved failure: its own, or the neighbour that shows the most.
pub(crate) struct Retest {
    pub(crate) scenario: Scenario,
    pub(crate) summary: Summary,
    pub(crate) timeline: Option<Timeline>,
    /// `None` if the failure's own run has decided.
    pub(crate) neighbours: Option<Neighbours>,
}

/// What the runs with other timing have shown.
pub(crate) struct Neighbours {
    pub(crate) finding: Finding,
    pub(crate) run_count: u64,
    /// The number of runs that were planned, if there was no time for all.
    pub(crate) unreached_count: Option<u64>,
    /// Whether the limit on runs has left a step untried at which a fault may now belong.
    pub(crate) has_untried_steps: bool,
    pub(crate) tally: Tally,
    /// A type of request that the failure needs, and that the system no longer serves.
    /// `None` if a run has failed.
    pub(crate) unserved_type: Option<String>,
    /// The file of the neighbour that fails, if one does.
    pub(crate) file: Option<Result<PathBuf, Failure>>,
}

impl Retester {
    /// Tests the failure with this `name`. `logged` makes its own run, and is the subject's protocol with the
    /// user's logs attached.
    pub(crate) fn retest(
        &self,
        subject: Subject,
        logged: &'static dyn Protocol,
        saved: &Scenario,
        saved_run: SavedRun,
        name: &str,
    ) -> Result<Retest, Failure> {
        let scenario = Scenario { expect: expect_pass(&saved.expect), ..saved.clone() };
        let own = scenario.clone();
        let (run, timeline) = self.run_interruptible(move || run_as_saved(subject.protocol, logged, &own))?;
        require_start(&run.summary)?;

        let has_failed = RunOutcome::new(&scenario, &run.summary).verdict == Verdict::Fail && !run.lacks_load;
        if has_failed || !has_neighbours(&scenario) {
            return Ok(Retest { scenario, summary: run.summary, timeline, neighbours: None });
        }

        self.try_neighbours(subject, scenario, run, saved_run, name)
    }

    fn run_interruptible<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        self.interrupt.run_interruptible(work)?.ok_or_else(|| self.interrupt.to_failure(tracing::NOT_JUDGED))
    }

    fn try_neighbours(
        &self,
        subject: Subject,
        saved: Scenario,
        run: AnsweredRun,
        saved_run: SavedRun,
        name: &str,
    ) -> Result<Retest, Failure> {
        // Bounds, and a limit of events, were written for one timing.
        let max_events = saved.max_events.saturating_mul(EVENTS_FACTOR);
        let saved = Scenario { expect: Expect::default(), max_events, ..saved };
        let protocol = subject.protocol;
        let Retester { max_neighbours, jobs, progress, .. } = *self;
        let (search, timeline, unserved_type) = self.run_interruptible(move || {
            let saved = explicit(protocol, &saved);
            let first = Trial::new(protocol, saved.clone(), run);
            let SavedRun { served_types, anchors, found } = saved_run;
            let search = Search::run(protocol, first, anchors, found, max_neighbours, jobs, progress);
            let Trial { scenario, summary, finding, .. } = &search.best;
            if *finding == Finding::Fail {
                let timeline = tracing::record_timeline(protocol, scenario, summary);
                return (search, timeline, None);
            }

            let served = search.served_types.clone();
            (search, None, find_unserved_type(protocol, &saved, served_types.as_deref(), served))
        })?;

        let unreached_count = search.find_unreached_count();
        let Search { best, run_count, has_untried_steps, tally, .. } = search;

        let Trial { scenario, summary, finding, .. } = best;
        let mut file = None;
        if finding == Finding::Fail {
            let near = Scenario {
                name: format!("near-{}", name.trim_start_matches("near-")),
                about: String::new(),
                ..scenario.clone()
            };
            let _saving = lock(&self.saving);
            file = Some(save_failing_scenario(subject, &with_identity(near, &summary), Some(&summary)));
        }

        Ok(Retest {
            scenario,
            summary,
            timeline,
            neighbours: Some(Neighbours {
                finding,
                run_count,
                unreached_count,
                has_untried_steps,
                tally,
                unserved_type,
                file,
            }),
        })
    }
}

impl Retest {
    /// Returns the identity of the saved failure if the run has another one.
    /// It counts as failed all the same, because that may hide the bug.
    pub(crate) fn find_replaced_identity<'a>(&self, saved: &'a SystemChoices) -> Option<&'a str> {
        let identity = saved.failure.as_deref()?;
        let checks = &self.scenario.system.as_ref()?.checks;

        // An identity has the name of its check, so after a rename it cannot be compared.
        if self.summary.verdict != Verdict::Fail || saved.checks.iter().any(|name| !checks.contains(name)) {
            return None;
        }

        let present = self.summary.fingerprint(&self.scenario)?;
        // Files without limits are older than 0.1.6, and tell wrong outputs apart by another rule.
        let is_same = present == identity
            || (saved.limits.is_empty()
                && without_kind_of_output(&present) == without_kind_of_output(identity));
        (!is_same).then_some(identity)
    }
}

/// Returns the identity of a failure without the words that say in which way the output of a check is wrong.
fn without_kind_of_output(identity: &str) -> &str {
    let kinds = ["no output", "wrong output", "too much in the output"];
    kinds.iter().find_map(|kind| identity.strip_suffix(kind)).unwrap_or(identity)
}

/// Runs a saved failure with its own timing. If it fails, also returns the events for its diagram.
fn run_as_saved(
    protocol: &dyn Protocol,
    logged: &dyn Protocol,
    scenario: &Scenario,
) -> (AnsweredRun, Option<Timeline>) {
    // Repeating a run of a program takes long.
    // A built-in protocol is faster without a timeline, and most runs pass.
    let mut timeline = scenario.program.is_some().then(new_timeline);
    let observer = timeline.as_mut().map(|timeline| timeline as &mut dyn Observer);
    let run = AnsweredRun::run(protocol, logged, scenario, observer);
    if run.summary.verdict != Verdict::Fail || run.lacks_load || require_start(&run.summary).is_err() {
        return (run, None);
    }

    if !timeline.as_ref().is_some_and(Timeline::is_complete) {
        timeline = tracing::record_events(protocol, scenario, &run.summary).or(timeline);
    }
    if let Some(timeline) = &mut timeline {
        add_neighbours(protocol, scenario, &run.summary, timeline);
    }
    (run, timeline)
}

/// Returns whether other timing can matter.
/// A scenario without faults that draws its requests was not saved for its timing.
fn has_neighbours(scenario: &Scenario) -> bool {
    let Scenario { operations, faults, nemesis, deviations, .. } = scenario;
    operations.is_some() || nemesis.is_some() || !faults.is_empty() || !deviations.is_empty()
}

/// Returns what a run must meet once the bug is fixed: it passes, and keeps the bounds, unless they describe
/// the failure.
fn expect_pass(saved: &Expect) -> Expect {
    match saved.verdict {
        None | Some(Verdict::Pass) => Expect { bounds: saved.bounds.clone(), ..Expect::default() },
        Some(Verdict::Fail | Verdict::Unknown) => Expect::default(),
    }
}
