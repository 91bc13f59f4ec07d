//! Saves failing runs at once, shrinks them for a limited time, and reports them.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use rumormill_engine::run::of;
use rumormill_engine::run::search::known_failures::KnownFailure;
use rumormill_engine::run::search::reduction::{FailingRun, Reduction, ReductionStage};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::lock;
use rumormill_steps::testing::examination::{Examination, ReportedFailure};

use super::own_causes::find_own_cause;
use super::remedies::advise;
use super::report::{Lack, TestError};
use super::scenarios::{has_whole_reads, without_short_reads};
use super::{has_reached_event_limit, to_lost_failure};
use crate::simulation::host::machine::Machine;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;

/// Maximum real time for which a failure is shrunk in one start of its test.
const SHRINK_TIME: Duration = Duration::from_secs(15);
/// The same for the run of a warning.
const WARNING_SHRINK_TIME: Duration = Duration::from_secs(3);

/// The percentages of that time at which the stages before the shrinker end, so that none starves the next.
const END_OF_WALKS: u32 = 30;
const END_OF_EXCERPTS: u32 = 70;

/// The real time after the limit in which single runs may still make a diagram plainer.
const OVERTIME: Duration = Duration::from_secs(2);

/// The time for shrinking one run.
struct TimeLimit<'a> {
    session: &'a Session,
    started_at: Instant,
    time: Duration,
    /// The number of batches of runs that replaces the time, in the tests of this package.
    max_batches: Option<u64>,
    batch_count: Cell<u64>,
}

impl TimeLimit<'_> {
    fn start(session: &Session, time: Duration) -> TimeLimit<'_> {
        let max_batches = session.test.max_shrink_batches;
        TimeLimit { session, started_at: Instant::now(), time, max_batches, batch_count: Cell::new(0) }
    }

    /// Returns whether a stage may begin a further batch of runs, and counts it.
    fn admit(&self, stage: ReductionStage) -> bool {
        match stage {
            ReductionStage::Walks => self.admit_batch(END_OF_WALKS),
            ReductionStage::Excerpts => self.admit_batch(END_OF_EXCERPTS),
            ReductionStage::Shrinker => self.admit_batch(100),
            ReductionStage::Cleanup => self.has_overtime_left(),
        }
    }

    /// Returns whether a further batch of runs may begin within this percentage of the limit, and counts it.
    fn admit_batch(&self, percent: u32) -> bool {
        if self.has_reached_other_limit() {
            return false;
        }

        let is_admitted = match self.max_batches {
            Some(max_count) => self.batch_count.get() < max_count * u64::from(percent) / 100,
            None => self.started_at.elapsed() < self.time * percent / 100,
        };
        self.batch_count.update(|count| count + u64::from(is_admitted));
        is_admitted
    }

    fn has_overtime_left(&self) -> bool {
        !self.has_reached_other_limit()
            && (self.max_batches.is_some() || self.started_at.elapsed() < self.time + OVERTIME)
    }

    fn has_reached_other_limit(&self) -> bool {
        self.session.stop.get().is_some() || !self.session.left_over_threads.has_room_for_shrinking()
    }
}

/// Saves, shrinks and reports a run that has failed.
pub(super) fn examine_failure(session: &Session, failing: &FailingRun) -> TestError {
    if let Some(error) = find_own_cause(session, &failing.scenario) {
        return error;
    }

    // The limit on events is no failure, because a right system may be that busy, too.
    if has_reached_event_limit(&failing.summary.problems) {
        return TestError::Lack(Lack::Events);
    }

    let limit = TimeLimit::start(session, SHRINK_TIME);
    let title = format!("`{}` with the seed {}", session.test.name, session.seed());
    let admit = |stage| limit.admit(stage);
    let Some(mut examination) = Examination::new(of::<Machine>(), failing, Some(&title), &admit) else {
        return to_lost_failure(session);
    };

    remove_short_reads(&mut examination.reduction, &limit);
    let known = to_known(session, &examination);
    TestError::Found(ReportedFailure { known, report: report(session, examination) })
}

/// Goes on with a saved failure whose shrinking was cut short. Returns `None` for any other.
pub(super) fn report_unfinished(session: &Session, path: &Path, text: &str) -> Option<String> {
    let limit = TimeLimit::start(session, SHRINK_TIME);
    let mut examination = Examination::resume(of::<Machine>(), path, text, &|stage| limit.admit(stage))?;
    remove_short_reads(&mut examination.reduction, &limit);
    Some(report(session, examination))
}

/// Shrinks the run of a warning. Returns `None` if it does not fail.
pub(super) fn shrink_briefly(session: &Session, scenario: &Scenario) -> Option<Reduction<'static>> {
    let limit = TimeLimit::start(session, WARNING_SHRINK_TIME);
    let mut reduction = Reduction::confirm(of::<Machine>(), scenario, Verdict::Fail)?;
    reduction.reduce(None, &|stage| limit.admit(stage));
    remove_short_reads(&mut reduction, &limit);
    Some(reduction)
}

/// Ends a reduction, by removing the short reads if its run fails without them, too.
fn remove_short_reads(reduction: &mut Reduction<'_>, limit: &TimeLimit<'_>) {
    if limit.has_overtime_left() {
        reduction.try_simpler(without_short_reads(reduction.scenario()));
    }

    // A limit or a refusal of a smaller run ends only the shrinking.
    limit.session.stop.take_if_local();
}

/// Examines a failure for the search after it. What the hosts notice in that run does not belong to it.
fn to_known(session: &Session, examination: &Examination<'_>) -> KnownFailure {
    let hints = std::mem::take(&mut *lock(&session.hints));
    let known = examination.to_known();
    *lock(&session.hints) = hints;
    session.stop.take_if_local();
    known
}

/// Saves a run, gives the session its remedies, and returns its report.
fn report(session: &Session, examination: Examination<'_>) -> String {
    let smallest = examination.reduction.scenario().clone();
    let text = examination.report();
    advise(session, &smallest);
    session.stop.take_if_local();

    // Shared state cannot explain a failure that needs a short read. The hint is removed only now, because
    // the runs for the report add it again.
    if !has_whole_reads(&smallest) {
        lock(&session.hints).remove(&Hint::SharedState);
    }
    text
}
