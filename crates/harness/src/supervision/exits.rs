//! Holds back a thread that calls `process::exit` during a run, until the watchdog has reported it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rumormill_node::node::exits::{find_exit_handler, set_exit_handler};

use super::thread_usage::NodeThread;
use super::{RUNS, watchdog};
use crate::output::write_to_stderr;
use crate::thread_pool::lock;

/// Watches the calling thread, which runs handlers, from now on.
pub(super) fn watch(thread: &Arc<NodeThread>) {
    if find_exit_handler().is_none() {
        let thread = Arc::clone(thread);
        set_exit_handler(Some(Arc::new(move || hold_back(&thread))));
    }
}

/// Blocks a thread that calls `process::exit` during a run, until the watchdog ends the process with a
/// report. Returns only if the thread is in no run.
fn hold_back(thread: &Arc<NodeThread>) {
    let mut runs = lock(&RUNS).clone();
    runs.retain(|run| Arc::ptr_eq(&run.thread, thread));
    let in_handler = runs.iter().rfind(|run| run.status.is_running());
    let Some(run) = in_handler.or_else(|| runs.iter().rfind(|run| run.reporter.covers_exits_between_calls()))
    else {
        return;
    };

    if !watchdog::is_running() {
        write_to_stderr(&format!("FAIL  seed {}: the run has called `process::exit`.\n", run.seed));
        std::process::abort();
    }

    run.has_exited.store(true, Ordering::Relaxed);
    loop {
        std::thread::sleep(watchdog::POLL_INTERVAL);
    }
}
