//! Saves failing runs at once, shrinks them for a limited time, and reports them.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use rumormill_engine::run::of;
use rumormill_engine::run::testing::strategy::host_failures::ShrunkRun;
use rumormill_engine::run::testing::strategy::hosts::FailingRun;
use rumormill_engine::run::testing::strategy::hosts::print_note;
use rumormill_harness::thread_pool::lock;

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

    let limit = TimeLimit::start(session, SHRINK_TIME);
    let Some(mut run) = ShrunkRun::save_and_repeat(of::<Machine>(), &failing.scenario) else {
        return to_lost_failure(session);
    };
    // The limit on events is no failure, because a right system may be that busy, too.
    if has_reached_event_limit(run.problems()) {
        run.discard();
        return TestError::Lack(Lack::Events);
    }

    // The failure is announced at once, because the test may be stopped before its report.
    let name = &session.test.name;
    print_note(&format!(
        "`{name}` with the seed {} is shrinking a failure: {}",
        session.seed(),
        run.introduce()
    ));
    run.shorten_walk(failing, &|| limit.admit_batch(END_OF_WALKS));
    TestError::Failure(shrink_and_report(session, run, &limit))
}

/// Goes on with a saved failure whose shrinking was cut short. Returns `None` for any other.
pub(super) fn report_unfinished(session: &Session, path: &Path, text: &str) -> Option<String> {
    let limit = TimeLimit::start(session, SHRINK_TIME);
    Some(shrink_and_report(session, ShrunkRun::resume(of::<Machine>(), path, text)?, &limit))
}

/// Shrinks and saves a run, gives the session its remedies, and returns its report.
fn shrink_and_report(session: &Session, mut run: ShrunkRun<'_>, limit: &TimeLimit<'_>) -> String {
    shrink(&mut run, limit);
    let needs_short_read = !has_whole_reads(run.scenario());
    let text = run.report();
    advise(session, run.scenario());
    session.stop.take_if_local();

    // Shared state cannot explain a failure that needs a short read. The hint is removed only now, because
    // the runs for the report add it again.
    if needs_short_read {
        lock(&session.hints).remove(&Hint::SharedState);
    }
    text
}

/// Shrinks the run of a warning. Returns `None` if it does not fail.
pub(super) fn shrink_briefly(session: &Session, failing: &FailingRun) -> Option<ShrunkRun<'static>> {
    let limit = TimeLimit::start(session, WARNING_SHRINK_TIME);
    let mut run = ShrunkRun::repeat(of::<Machine>(), &failing.scenario)?;
    shrink(&mut run, &limit);
    Some(run)
}

/// Shrinks a run, and removes the rare paths and the short reads without which it fails, too.
fn shrink(run: &mut ShrunkRun<'_>, limit: &TimeLimit<'_>) {
    run.try_excerpts(&|| limit.admit_batch(END_OF_EXCERPTS));
    run.shrink(&|| limit.admit_batch(100));
    if limit.has_overtime_left() {
        run.remove_needless_paths();
        run.try_simpler(without_short_reads(run.scenario()));
    }

    // A limit or a refusal of a smaller run ends only the shrinking.
    limit.session.stop.take_if_local();
}
