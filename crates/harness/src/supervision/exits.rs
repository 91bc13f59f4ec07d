//! Holds back a thread that calls `process::exit` during a run, until the watchdog has reported it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rumormill_node::internal::{find_exit_handler, set_exit_handler};

use super::report::write_to_stderr;
use super::thread_usage::NodeThread;
use super::{RUNS, watchdog};
use crate::base::thread_pool::lock;

/// Watches the calling thread, which runs handlers, from now on.
pub(super) fn watch(thread: &Arc<NodeThread>) {
    if find_exit_handler().is_none() {
        let thread = Arc::clone(thread);
        set_exit_handler(Some(Arc::new(move || hold_back(&thread))));
    }
}

/// Blocks a thread that calls `process::exit` during a run, until the watchdog ends the process with a
/// report. Returns only if the thread is in no run.
///
/// A cluster under manual control has no recipe. It may outlive its use, so it counts only during a handler.
fn hold_back(thread: &Arc<NodeThread>) {
    let mut runs = lock(&RUNS).clone();
    runs.retain(|run| Arc::ptr_eq(&run.thread, thread));
    let in_handler = runs.iter().rfind(|run| run.status.is_running());
    let Some(run) = in_handler.or_else(|| runs.iter().rfind(|run| lock(&run.recipe).is_some())) else {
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
