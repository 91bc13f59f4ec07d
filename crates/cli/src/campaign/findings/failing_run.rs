//! What a command knows about a failing run. The diagram, saving, the check for determinism and shrinking
//! share it, so that none of them repeats a run that another has made.

use std::ops::ControlFlow;
use std::path::PathBuf;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::FoundRun;
use rumormill_harness::thread_pool::run_in_order;
use rumormill_search::explicit::{ExplicitRecorder, ExplicitScenario};
use rumormill_search::{Protocol, Summary};

use super::determinism::{Repeatability, find_difference};
use crate::campaign::save::{save_failing_scenario, with_identity};
use crate::campaign::tracing::{self, FirstRun, RecordOptions, TracedRun};
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::results::progress::{ProgressOutput, StatusLine};
use crate::subject::{Subject, require_start};

const REPEATING: &str = "repeating the run, to check whether it is deterministic";

/// A scenario that is believed to fail, and what its runs so far have shown.
pub(crate) struct FailingRun {
    pub(crate) subject: Subject,
    pub(super) progress: ProgressOutput,
    /// The scenario as it was given. It may draw its operations and faults from the seed.
    scenario: Scenario,
    /// What its faults were like before an earlier search.
    pub(crate) found: FoundRun,
    /// The run with which a second one is compared.
    first: Option<FirstRun>,
    /// `None` until a run has been observed.
    observed: Option<ObservedRun>,
    /// Whether two runs had the same digest. `None` until there have been two.
    pub(super) is_repeatable: Option<bool>,
}

/// The summary of a run, with the explicit scenario that repeats it.
#[derive(Clone)]
pub(crate) struct ObservedRun {
    pub(crate) explicit: ExplicitScenario,
    pub(crate) summary: Summary,
}

impl FailingRun {
    /// Begins with a scenario of which no run is at hand.
    pub(crate) fn new(subject: Subject, scenario: &Scenario, progress: ProgressOutput) -> FailingRun {
        FailingRun {
            subject,
            progress,
            scenario: scenario.clone(),
            found: FoundRun::default(),
            first: None,
            observed: None,
            is_repeatable: None,
        }
    }

    /// Begins with the run of one of many seeds, which had no observer.
    /// That of a built-in protocol has no digest, so it does not count.
    pub(crate) fn after_seed(
        subject: Subject,
        scenario: &Scenario,
        summary: &Summary,
        progress: ProgressOutput,
    ) -> FailingRun {
        subject.protocol.announce_comparison(scenario);
        let mut first = FirstRun::new(summary);
        first.was_observed = false;
        FailingRun {
            first: scenario.program.is_some().then_some(first),
            ..FailingRun::new(subject, scenario, progress)
        }
    }

    /// Begins with a run that has been observed.
    pub(crate) fn after_run(subject: Subject, run: &ObservedRun, progress: ProgressOutput) -> FailingRun {
        let mut failing = FailingRun::new(subject, &run.explicit.scenario, progress);
        failing.add(run.clone());
        failing
    }

    /// Runs the scenario as [`tracing::run`] does, and keeps what is needed if the run fails.
    /// A second run also shows whether it repeats.
    pub(crate) fn run(
        &mut self,
        options: RecordOptions<'_>,
        interrupt: &Interrupt,
    ) -> Result<TracedRun, Failure> {
        let protocol = self.subject.protocol;
        let scenario = &self.scenario;
        let status = StatusLine::new(self.progress);
        if self.first.is_some() {
            status.show(REPEATING);
        }

        // A run of a built-in protocol is faster without an observer, and most runs pass.
        let requests = scenario.program.is_some().then(|| ExplicitRecorder::new(protocol, scenario));
        let (run, mut explicit) =
            tracing::run_with_requests(protocol, scenario, options, requests, self.first.clone(), interrupt)?;
        if explicit.is_none() && run.summary.fingerprint(scenario).is_some() {
            let requests = ExplicitRecorder::new(protocol, scenario);
            explicit = (!requests.needs_run()).then(|| requests.finish(scenario, None));
        }

        if let Some(explicit) = explicit {
            self.add(ObservedRun { explicit, summary: run.summary.clone() });
        }
        Ok(run)
    }

    fn add(&mut self, run: ObservedRun) {
        match &self.first {
            None => self.first = Some(FirstRun::new(&run.summary)),
            Some(first) => self.is_repeatable = Some(first.digest == run.summary.digest),
        }
        self.observed.get_or_insert(run);
    }

    /// Saves the scenario in `failures/`, and returns the path.
    pub(crate) fn save(&mut self, interrupt: &Interrupt) -> Result<PathBuf, Failure> {
        // A program is repeated first, because it may notice a new folder: Python lists that of its script.
        if self.scenario.program.is_some()
            || (self.observed.is_none()
                && ExplicitRecorder::new(self.subject.protocol, &self.scenario).needs_run())
        {
            self.make_missing_runs(1, interrupt)?;
        }
        match &self.observed {
            Some(run) => save_failing_scenario(
                self.subject,
                &with_identity(run.explicit.scenario.clone(), &run.summary),
                Some(&run.summary),
            ),
            None => save_failing_scenario(self.subject, &self.scenario, None),
        }
    }

    /// Checks whether a second run of an external program has the same events.
    /// If not, two more runs look for the first difference.
    pub(crate) fn check_repeatability(&mut self, interrupt: &Interrupt) -> Result<Repeatability, Failure> {
        if self.scenario.program.is_none() {
            return Ok(Repeatability::BuiltIn);
        }
        self.make_missing_runs(1, interrupt)?;
        match self.is_repeatable {
            None => Ok(Repeatability::Interrupted),
            Some(true) => Ok(Repeatability::Same),
            Some(false) => find_difference(self.subject, &self.scenario, self.progress, interrupt),
        }
    }

    /// Returns a run, or `None` if a signal comes first.
    /// A run of a system is too large to be repeated only for a comparison.
    pub(super) fn observe(
        &mut self,
        jobs: usize,
        interrupt: &Interrupt,
    ) -> Result<Option<ObservedRun>, Failure> {
        if self.scenario.system.is_none() {
            self.make_missing_runs(jobs, interrupt)?;
        } else if self.observed.is_none() {
            self.make_runs(1, jobs, interrupt)?;
        }
        Ok(self.observed.clone())
    }

    /// Makes the runs that are still missing, on up to `jobs` threads: the first one, and for an external
    /// program a second one to compare it with.
    fn make_missing_runs(&mut self, jobs: usize, interrupt: &Interrupt) -> Result<(), Failure> {
        if self.scenario.program.is_none() {
            self.is_repeatable = Some(true);
        }
        let count = usize::from(self.first.is_none()) + usize::from(self.is_repeatable.is_none());
        self.make_runs(count, jobs, interrupt)
    }

    fn make_runs(&mut self, count: usize, jobs: usize, interrupt: &Interrupt) -> Result<(), Failure> {
        if count == 0 || interrupt.is_set() {
            return Ok(());
        }

        let status = StatusLine::new(self.progress);
        if self.first.is_some() || count > 1 {
            status.show(REPEATING);
        }

        let protocol = self.subject.protocol;
        let scenario = self.scenario.clone();
        let runs = interrupt.run_interruptible(move || observe_runs(protocol, &scenario, count, jobs))?;
        for run in runs.into_iter().flatten() {
            require_start(&run.summary)?;
            self.add(run);
        }
        Ok(())
    }
}

/// Runs a scenario `count` times.
/// With an observer no process is forked, which could hide that a program is not deterministic.
fn observe_runs(protocol: &dyn Protocol, scenario: &Scenario, count: usize, jobs: usize) -> Vec<ObservedRun> {
    let observe = |(): &mut (), _| {
        let mut requests = ExplicitRecorder::new(protocol, scenario);
        let summary = protocol.run(scenario, None, Some(&mut requests));
        Some(ObservedRun { explicit: requests.finish(scenario, Some(&summary)), summary })
    };

    let mut runs = Vec::new();
    run_in_order(0..count, &mut vec![(); jobs.clamp(1, count)], observe, |run| {
        runs.push(run);
        ControlFlow::<()>::Continue(())
    });
    runs
}
