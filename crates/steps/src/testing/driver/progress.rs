//! What a test prints while it runs: the seed of a long search, its progress, and what it has tried when the
//! user stops it.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use rumormill_harness::allowance::Budget;
use rumormill_harness::interruption::InterruptionWatch;
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_node::base::text::{format_count, printable};

use super::{TestKind, describe_runs};
use crate::testing::search::Search;

/// The time between two lines of progress. A budget that is longer counts as long.
pub const PROGRESS_INTERVAL: Duration = Duration::from_secs(20);

/// The number of looks for Ctrl-C within that time.
const LOOKS_PER_INTERVAL: u32 = 100;

/// Calls `work`, and meanwhile reports the progress of its search on another thread.
pub(super) fn report_during<T>(
    test: &impl TestKind,
    search: &Search<'_>,
    budget: Budget,
    work: impl FnOnce() -> T,
) -> T {
    let seed = test.find_seed().map_or_default(|seed| format!(" with the seed {seed}"));
    let subject = format!("`{}`{seed}", printable(&search.given.name));
    if let Budget::Seconds(seconds) = budget
        && u64::from(seconds) > PROGRESS_INTERVAL.as_secs()
    {
        print_masked_note(&format!("{subject} searches for {seconds} s"));
    }

    // The thread ends when this sender is dropped.
    let (running, ended) = mpsc::channel();
    std::thread::scope(|scope| {
        scope.spawn(|| report(test, search, &subject, ended));
        let _running = running;
        work()
    })
}

fn report(test: &impl TestKind, search: &Search<'_>, subject: &str, ended: Receiver<()>) {
    let mut watch = None;
    for look in 1.. {
        if ended.recv_timeout(PROGRESS_INTERVAL / LOOKS_PER_INTERVAL) != Err(RecvTimeoutError::Timeout) {
            return;
        }

        if watch.get_or_insert_with(InterruptionWatch::begin).is_interrupted() {
            return print_masked_note(&format!(
                "{subject} was stopped, after {}",
                describe_runs(test.session(), search)
            ));
        }
        if look % LOOKS_PER_INTERVAL == 0 {
            let runs = format_count(search.count_runs(), "run");
            print_masked_note(&format!(
                "{subject} is still running, after {runs}{}",
                test.describe_slowness()
            ));
        }
    }
}
