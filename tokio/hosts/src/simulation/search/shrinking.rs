//! Shrinks failing runs for a limited time, and reports them.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use rumormill_core::base::thread_pool::lock;
use rumormill_core::internal::hosts::{FailingRun, ShrunkRun};
use rumormill_core::run::of;

use super::remedies::advise;
use super::scenarios::{has_whole_reads, without_short_reads};
use crate::simulation::host::machine::Machine;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;

/// Maximum real time for which a failure is shrunk in one start of its test.
const SHRINK_TIME: Duration = Duration::from_secs(15);
/// The same for the run of a warning.
const WARNING_SHRINK_TIME: Duration = Duration::from_secs(3);

/// Shrinks and saves a run, and returns its report. Returns `None` if it does not fail again.
pub(super) fn report_failure(session: &Session, run: &FailingRun) -> Option<String> {
    let keep_going = limit_shrinking(session, SHRINK_TIME);
    Some(report(session, ShrunkRun::new(of::<Machine>(), run, &keep_going)?))
}

/// Does the same for a saved failure whose shrinking was cut short. Returns `None` for any other.
pub(super) fn report_unfinished(session: &Session, path: &Path, text: &str) -> Option<String> {
    let keep_going = limit_shrinking(session, SHRINK_TIME);
    Some(report(session, ShrunkRun::resume(of::<Machine>(), path, text, &keep_going)?))
}

fn report(session: &Session, run: ShrunkRun<'_>) -> String {
    let run = simplify_reads(run);
    let needs_short_read = !has_whole_reads(run.scenario());
    let text = run.report();
    advise(session, run.scenario());

    // Shared state cannot explain such a failure. The runs for the report have added the hint again.
    if needs_short_read {
        lock(&session.hints).remove(&Hint::SharedState);
    }
    text
}

/// Shrinks the run of a warning. Returns `None` if it does not fail.
pub(super) fn shrink_briefly(session: &Session, run: &FailingRun) -> Option<ShrunkRun<'static>> {
    let keep_going = limit_shrinking(session, WARNING_SHRINK_TIME);
    ShrunkRun::new(of::<Machine>(), run, &keep_going).map(simplify_reads)
}

/// Returns a function that says before each batch of runs whether shrinking may go on.
fn limit_shrinking(session: &Session, time: Duration) -> impl Fn() -> bool {
    let deadline = Instant::now() + time;
    let batch_count = Cell::new(0);
    move || {
        batch_count.update(|count| count + 1);
        match session.test.max_shrink_batches {
            Some(max_count) => batch_count.get() <= max_count,
            None => Instant::now() < deadline,
        }
    }
}

/// Removes the short reads of a run that also fails without them, so that its diagram has none.
fn simplify_reads(mut run: ShrunkRun<'_>) -> ShrunkRun<'_> {
    run.try_simpler(without_short_reads(run.scenario()));
    run
}
