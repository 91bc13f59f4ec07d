//! Adds to the [retest] of a saved failure what only `regress` needs: signals, a line of progress, a limit in
//! real time, and warnings.
//!
//! It knows no option. A neighbour that fails is saved like any other failure.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_diagram::selection::Timeline;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::system::SystemChoices;
use rumormill_engine::sim::Observer;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::hash::IndexSet;
use rumormill_programs::clock::now;
use rumormill_programs::packets::new_timeline;
use rumormill_programs::test_mode::extend_in_tests;
use rumormill_search::judging::warnings::WarningTopic;
use rumormill_search::judging::warnings::groups::list_relevant;
use rumormill_search::passing_runs::add_neighbours;
use rumormill_search::retest::{
    AnsweredRun, Effort, MIN_RUNS_OF_SYSTEM, RunCount, Trial, TrialVerdict, expect_pass, retest,
};
use rumormill_search::{Protocol, Summary};

use super::save::{save_failing_scenario, with_identity};
use super::saved_requests::find_unserved_type;
use super::tracing;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::report::outcome::to_outcome;
use crate::results::tally::Tally;
use crate::subject::{Subject, require_start};

mod progress;

pub(crate) use progress::Progress;

/// Real time after which no further neighbour begins by default, for a system whose file has no anchors.
const TIME_FOR_SYSTEM: Duration = Duration::from_secs(50);

/// What the tests of all saved failures share.
pub(crate) struct Retester {
    /// What the neighbours of one failure may use.
    pub(crate) effort: Effort,
    pub(crate) progress: Arc<Mutex<Progress>>,
    pub(crate) interrupt: Interrupt,
    /// Is held while a neighbour is saved, so that no two get the same name.
    pub(crate) saving: Mutex<()>,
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
    pub(crate) verdict: TrialVerdict,
    pub(crate) run_count: u64,
    /// The number of runs that were planned, if there was no time for all.
    pub(crate) unreached_count: Option<u64>,
    /// Why no run has tested the bug, if the judge has a verdict nevertheless.
    pub(crate) untested: Option<&'static str>,
    /// The runs, with their warnings about the nodes that the run of the file lacks.
    pub(crate) tally: Tally,
    /// A type of request that the failure needs, and that the system no longer serves.
    /// `None` if a run has failed.
    pub(crate) unserved_type: Option<String>,
    /// The file of the neighbour that fails, if one does.
    pub(crate) file: Option<Result<PathBuf, Failure>>,
}

impl Retester {
    /// Tests the failure with this `name`. `logged` makes its own run, and is the subject's protocol with the
    /// user's logs attached. `served_types` are the types of requests that succeeded when it was saved.
    pub(crate) fn retest(
        &self,
        subject: Subject,
        logged: &'static dyn Protocol,
        mut file: ScenarioFile,
        served_types: Option<Vec<String>>,
        name: &str,
    ) -> Result<Retest, Failure> {
        file.scenario.expect = expect_pass(&file.scenario.expect);
        let protocol = subject.protocol;
        let own = file.scenario.clone();
        let (run, timeline) = self.run_interruptible(move || run_as_saved(protocol, logged, &own))?;
        require_start(&run.summary)?;

        let effort = self.effort;
        let progress = Arc::clone(&self.progress);
        let mut retest = self.run_interruptible(move || {
            let searched = try_neighbours(protocol, &file, &run, served_types.as_deref(), effort, &progress);
            searched.unwrap_or(Retest {
                scenario: file.scenario,
                summary: run.summary,
                timeline,
                neighbours: None,
            })
        })?;

        if let Retest { scenario, summary, neighbours: Some(neighbours), .. } = &mut retest
            && neighbours.verdict == TrialVerdict::Fail
        {
            let name = format!("near-{}", name.trim_start_matches("near-"));
            let near = with_identity(Scenario { name, about: String::new(), ..scenario.clone() }, summary);
            let _saving = lock(&self.saving);
            neighbours.file = Some(save_failing_scenario(subject, &near, Some(summary)));
        }
        Ok(retest)
    }

    fn run_interruptible<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        self.interrupt.run_interruptible(work)?.ok_or_else(|| self.interrupt.to_failure(tracing::NOT_JUDGED))
    }
}

/// Runs the neighbours of a file. Returns `None` if its `own` run decides.
fn try_neighbours(
    protocol: &dyn Protocol,
    file: &ScenarioFile,
    own: &AnsweredRun,
    saved_types: Option<&[String]>,
    effort: Effort,
    progress: &Mutex<Progress>,
) -> Option<Retest> {
    let is_timed = effort.runs.is_none() && file.scenario.system.is_some() && file.anchors.is_none();
    let time_limit = is_timed.then_some(TIME_FOR_SYSTEM);
    let deadline = time_limit.map(|limit| now() + extend_in_tests(limit));
    let known_warnings: Vec<_> = list_relevant(&own.summary).iter().map(|warning| warning.kind).collect();

    lock(progress).begin_file(time_limit);
    let mut tally = Tally::default();
    let mut served: IndexSet<_> = own.summary.programs.served_types.iter().cloned().collect();
    let mut is_late = false;
    let searched = retest(protocol, file, own, effort, &mut |trial, RunCount { made, planned }| {
        lock(progress).count_run(planned);

        // Many neighbours have faults without effect, or few answers. That says nothing about the nodes.
        let mut outcome = to_outcome(&trial.scenario, &trial.summary);
        outcome.warnings.retain(|warning| {
            warning.kind.topic == WarningTopic::Nodes && !known_warnings.contains(&warning.kind)
        });
        tally.add(outcome.to_counted(None));
        served.extend(trial.summary.programs.served_types.iter().cloned());

        is_late = made >= MIN_RUNS_OF_SYSTEM && deadline.is_some_and(|deadline| now() >= deadline);
        !is_late
    })?;

    let RunCount { made, planned } = searched.count;
    let mut neighbours = Neighbours {
        verdict: searched.best.verdict,
        run_count: made,
        unreached_count: (is_late && made < planned).then_some(planned),
        untested: searched.explain_untested(),
        tally,
        unserved_type: None,
        file: None,
    };

    let Trial { scenario, summary, verdict, .. } = searched.best;
    let mut timeline = None;
    if verdict == TrialVerdict::Fail {
        timeline = tracing::record_timeline(protocol, &scenario, &summary);
    } else {
        neighbours.unserved_type = find_unserved_type(protocol, &searched.saved, saved_types, served);
    }
    Some(Retest { scenario, summary, timeline, neighbours: Some(neighbours) })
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
