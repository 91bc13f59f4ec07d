//! The time for which a failure of hosts is shrunk, and its last simplification.

use std::cell::Cell;
use std::time::{Duration, Instant};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::lock;
use rumormill_steps::search::known_failures::KnownFailure;
use rumormill_steps::search::reduction::{Reduction, ReductionStage, StageLimit};
use rumormill_steps::testing::examination::{Examination, ReportedFailure};

use super::remedies::advise;
use super::scenarios::{has_whole_reads, without_short_reads};
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;

/// Maximum real time for which a failure is shrunk in one start of its test.
pub(super) const SHRINK_TIME: Duration = Duration::from_secs(15);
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

/// Begins to shrink a run for this time, and returns a function that says whether a stage may go on.
pub(super) fn start_limit(session: &Session, time: Duration) -> impl Fn(ReductionStage) -> bool {
    let max_batches = session.test.max_shrink_batches;
    let limit =
        TimeLimit { session, started_at: Instant::now(), time, max_batches, batch_count: Cell::new(0) };
    move |stage| limit.admit(stage)
}

/// Shrinks the run of a warning. Returns `None` if it does not fail.
pub(super) fn shrink_briefly<'a>(session: &'a Session, scenario: &Scenario) -> Option<Reduction<'a>> {
    let limit = start_limit(session, WARNING_SHRINK_TIME);
    let mut reduction = Reduction::confirm(session.protocol(), scenario, Verdict::Fail)?;
    reduction.reduce(None, &limit);
    remove_short_reads(session, &mut reduction, &limit);
    Some(reduction)
}

/// Ends a reduction, by removing the short reads if its run fails without them, too.
fn remove_short_reads(session: &Session, reduction: &mut Reduction<'_>, limit: StageLimit<'_>) {
    if limit(ReductionStage::Cleanup) {
        reduction.try_simpler(without_short_reads(reduction.scenario()));
    }

    // A limit or a refusal of a smaller run ends only the shrinking.
    session.stop.take_if_local();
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
pub(super) fn report(
    session: &Session,
    mut examination: Examination<'_>,
    limit: StageLimit<'_>,
) -> ReportedFailure {
    remove_short_reads(session, &mut examination.reduction, limit);
    let known = to_known(session, &examination);
    let smallest = examination.reduction.scenario().clone();
    let report = examination.report();
    advise(session, &smallest);
    session.stop.take_if_local();

    // Shared state cannot explain a failure that needs a short read. The hint is removed only now, because
    // the runs for the report add it again.
    if !has_whole_reads(&smallest) {
        lock(&session.hints).remove(&Hint::SharedState);
    }
    ReportedFailure { report, known }
}
