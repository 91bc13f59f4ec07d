//! The processes of a run that have ended, and what is done for them afterwards.
//!
//! Their threads get no turn and their destructors do not run until the run is over, so no check sees what
//! they do. The one exception is a thread that holds a lock for which a living process waits.

use std::collections::BTreeSet;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex};

use rumormill_ambient::scope::{enter, replace_clocks};
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::file_support;
use rumormill_node::node::file_support::EndedFiles;
use rumormill_tokio::host_runtime::{CleanupStep, clean_up, defer_cleanup};

use super::Scheduling;
use super::lifecycle::end_threads;
use super::turns::block_tasks;
use crate::simulation::os::current::{HostScope, OutsideHost, SharedKernel, with_kernel};

/// When the threads and the destructors of an ended process run.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum CleanupTime {
    AfterRun,
    AtOnce,
}

#[derive(Default)]
pub(crate) struct EndedProcesses {
    /// Those that still have busy threads, the oldest first.
    with_threads: Mutex<Vec<Arc<EndedProcess>>>,
    /// The descriptors of their runtimes. A channel that outlives a process may still wake its tasks.
    runtime_fds: Mutex<BTreeSet<RawFd>>,
}

struct EndedProcess {
    kernel: SharedKernel,
    files: Mutex<EndedFiles>,
}

impl EndedProcesses {
    /// Ends the process of a kernel, whose files the calling thread has. `destructors` drop its tasks.
    pub(crate) fn add(
        self: &Arc<Self>,
        kernel: SharedKernel,
        destructors: Vec<CleanupStep>,
        time: CleanupTime,
    ) {
        lock(&kernel).end();
        lock(&self.runtime_fds).extend(lock(&kernel).list_runtime_fds());
        let process = Arc::new(EndedProcess { kernel, files: Mutex::new(EndedFiles::end_process()) });
        if lock(&process.kernel).threads.has_busy_thread() {
            lock(&self.with_threads).push(Arc::clone(&process));
        }

        let steps = self.list_cleanup_steps(&process, destructors);
        match time {
            CleanupTime::AfterRun => defer_cleanup(steps),
            CleanupTime::AtOnce => clean_up(steps),
        }
    }

    /// Returns the steps that run the destructors of a process and end its threads.
    ///
    /// The first step swaps in the files that the process has left, and the last one swaps them out. They are
    /// steps of their own, because any other step may never return.
    fn list_cleanup_steps(
        self: &Arc<Self>,
        process: &Arc<EndedProcess>,
        destructors: Vec<CleanupStep>,
    ) -> Vec<CleanupStep> {
        let all = Arc::clone(self);
        let mut steps = vec![process.to_step(move |process| {
            lock(&all.with_threads).retain(|other| !Arc::ptr_eq(other, process));
            lock(&process.kernel).threads.limit_timeouts();
            lock(&process.files).swap();
        })];

        for destructor in destructors {
            steps.push(process.to_step(|process| process.run(destructor)));
        }
        steps.push(process.to_step(|process| process.run(end_threads)));

        steps.push(process.to_step(|process| {
            let mut kernel = lock(&process.kernel);
            kernel.files.close_all();
            kernel.note_leaks();
            lock(&process.files).swap();
        }));
        steps
    }

    pub(super) fn has_threads(&self) -> bool {
        !lock(&self.with_threads).is_empty()
    }

    pub(crate) fn has_runtime(&self, fd: RawFd) -> bool {
        lock(&self.runtime_fds).contains(&fd)
    }
}

impl EndedProcess {
    fn to_step(self: &Arc<Self>, work: impl FnOnce(&Arc<EndedProcess>) + 'static) -> CleanupStep {
        let process = Arc::clone(self);
        Box::new(move || work(&process))
    }

    /// Runs `work` as if it were a task of this process, with the clocks, the files and the kernel of the
    /// process. The calling thread must not be in a handler, and keeps virtual clocks afterwards.
    fn run(&self, work: impl FnOnce()) {
        let clocks = lock(&self.kernel).draw_ambient_values();
        let had_virtual_clocks = replace_clocks(clocks).is_some();
        if !had_virtual_clocks {
            enter(clocks);
        }

        // Like a new handler, the work gets the whole limit of steps for which it may block.
        lock(&self.kernel).threads.blocked_step_count = 0;

        let _files = file_support::enter(lock(&self.files).root());
        let _scope = HostScope::enter(&self.kernel);
        work();
    }

    /// Gives turns to the threads of this process until they have changed a futex, or cannot go on.
    fn run_until_changed(&self, address: usize, has_changed: &dyn Fn() -> bool) {
        // Meanwhile the threads see the files that the process has left. The futex counts as contended, so a
        // thread that wakes it gives back its turn before it can take the lock again.
        lock(&self.files).swap();
        lock(&self.kernel).threads.contended_futexes.push(address);

        self.run(|| {
            let _scheduling = Scheduling::begin();
            block_tasks(has_changed, None);
        });

        lock(&self.kernel).threads.forget_contention(address);
        lock(&self.files).swap();
    }
}

/// Lets the threads of ended processes run until they release the lock for which the present host waits.
/// Returns whether its futex has changed.
pub(super) fn free_lock_of_ended_thread(address: usize, has_changed: &(dyn Fn() -> bool + Sync)) -> bool {
    let processes =
        with_kernel(|kernel| lock(&kernel.threads.ended.with_threads).clone()).unwrap_or_default();
    if processes.is_empty() {
        return has_changed();
    }

    // The calling thread has the files and the clocks of its own host, so a new thread hands out the turns.
    // It begins with the process that has ended last.
    let _outside = OutsideHost::begin();
    let run_processes = || {
        for process in processes.iter().rev().take_while(|_| !has_changed()) {
            process.run_until_changed(address, has_changed);
        }
    };
    std::thread::scope(|scope| _ = std::thread::Builder::new().spawn_scoped(scope, run_processes));
    has_changed()
}
