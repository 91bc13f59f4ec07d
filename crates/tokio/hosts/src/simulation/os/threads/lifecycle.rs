//! The start and the end of a thread, and what becomes of it when its process ends.
//!
//! A thread cannot be killed. So [after its run](super::ended) it gets turns until it returns, and its calls
//! have no effect meanwhile. If it keeps sleeping, a sleep fails, which unwinds it. Otherwise it stays
//! parked, and is counted.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use libc::pthread_t;
use rumormill_ambient::scope::replace_clocks;
use rumormill_harness::output::write_without_lock;
use rumormill_node::base::text::format_count;
use rumormill_node::node::AmbientValues;
use rumormill_node::node::file_support;
use rumormill_node::node::file_support::Root;
use rumormill_tokio::host_runtime::leave_cleaner_behind;

use super::Scheduling;
use super::activity::Activity;
use super::call_site::CallSite;
use super::table::ThreadTable;
use super::thread::{Thread, find_me, set_me, take_me};
use super::turns::block_tasks;
use crate::simulation::os::current::{OutsideHost, SharedKernel, adopt_thread, find_kernel, with_kernel};
use crate::simulation::session::limit::{LeftOverThreads, Limit};
use crate::simulation::session::refusal::{Hint, Refusal};
use crate::simulation::session::stop::Stop;

/// The exit status of a test program with a failed test.
pub(crate) const FAILURE_STATUS: i32 = 101;

// These have no destructors, because the destructors of other thread-locals may still wait.
thread_local! {
    static IS_POOL_THREAD_ANNOUNCED: Cell<bool> = const { Cell::new(false) };
    /// Whether the function of the thread is running. A panic after that would abort the program.
    static IS_IN_FUNCTION: Cell<bool> = const { Cell::new(false) };
}

/// Notes that the next thread which this one starts is for `spawn_blocking`.
pub(crate) fn announce_pool_thread() {
    IS_POOL_THREAD_ANNOUNCED.set(true);
}

/// What a thread takes from the one that starts it.
pub(crate) struct NewThread {
    pub(crate) thread: Arc<Thread>,
    kernel: SharedKernel,
    root: Option<Root>,
    start_hook: Option<Arc<dyn Fn() + Send + Sync>>,
    values: AmbientValues,
}

impl NewThread {
    /// Returns `None` if the calling thread no longer has a host. `find_site` returns the site of the call.
    pub(crate) fn prepare(find_site: impl FnOnce() -> Arc<CallSite>) -> Option<NewThread> {
        let origin = if IS_POOL_THREAD_ANNOUNCED.take() { None } else { Some(find_site()) };
        let shared = find_kernel()?;
        if LeftOverThreads::is_program_full() {
            with_kernel(|kernel| kernel.stop_at(Limit::LeftOverThreads));
        }
        with_kernel(|kernel| NewThread {
            thread: Arc::new(Thread::new(origin, kernel.host().name, Arc::clone(&kernel.session))),
            kernel: shared,
            root: Root::current(),
            start_hook: kernel.threads.start_hook.clone(),
            values: kernel.draw_ambient_values(),
        })
    }

    /// Makes the calling thread this one, with the files, the clocks and the random numbers of its host.
    /// It keeps them to its end. Its thread-locals are destroyed in reverse, so its kernel goes last.
    pub(crate) fn adopt(self, id: i32) {
        adopt_thread(&self.kernel);
        let _outside = OutsideHost::begin();
        std::mem::forget(self.root.as_ref().map(file_support::enter));
        if let Some(hook) = self.start_hook {
            hook();
        }

        rumormill_ambient::scope::enter(self.values);
        _ = self.thread.id.set(id);
        _ = self.thread.folder.0.set(format!("/proc/self/task/{id}").into());
        set_me(self.thread);
    }
}

/// Lets a thread that Linux has started get turns.
pub(crate) fn add_thread(thread: Arc<Thread>, handle: pthread_t) {
    with_kernel(|kernel| {
        let has_ended = kernel.has_ended();
        kernel.threads.add(thread, handle, has_ended);
    });
}

/// Waits for the first turn of the calling thread, after which its function runs.
pub(crate) fn begin_function() {
    if let Some(turn) = find_me().and_then(|me| me.await_turn()) {
        replace_clocks(turn.clocks);
    }
    IS_IN_FUNCTION.set(true);
}

pub(crate) fn end_function() {
    IS_IN_FUNCTION.set(false);
}

/// Returns the last turn of the calling thread, whose thread-locals have been destroyed.
pub(crate) fn end_thread() {
    let _scheduling = Scheduling::begin();
    let Some(me) = take_me() else { return };
    if !me.has_process() {
        me.session.left_over_threads.remove();
    }
    me.return_last_turn();
}

/// Returns whether the calling thread should panic now, and that would only end it.
pub(super) fn may_unwind() -> bool {
    cfg!(panic = "unwind")
        && IS_IN_FUNCTION.get()
        && !std::thread::panicking()
        && with_kernel(|kernel| kernel.threads.is_unwinding()) == Some(true)
}

/// Ends the threads of the present process, whose tasks have been dropped.
pub(crate) fn end_threads() {
    let _scheduling = Scheduling::begin();
    if run_to_end().is_empty() {
        return;
    }

    with_kernel(|kernel| kernel.threads.begin_unwinding());
    let remaining = run_to_end();
    leave_parked(&remaining);

    // No task is left that could release the lock for which such a thread waits.
    if let Some(threads) = describe_lock_waits() {
        with_kernel(|kernel| kernel.session.add_hint(Hint::Deadlock(kernel.host().name, threads)));
    }
}

/// Gives turns until no thread can go on, and returns those that have not ended.
fn run_to_end() -> Vec<Arc<Thread>> {
    with_kernel(|kernel| kernel.threads.blocked_step_count = 0);
    block_tasks(&|| false, None);
    with_kernel(|kernel| kernel.threads.list_threads()).unwrap_or_default()
}

fn leave_parked(threads: &[Arc<Thread>]) {
    for thread in threads {
        thread.is_left_over.store(true, Ordering::Relaxed);
        thread.session.left_over_threads.add(|| describe_origin(thread));
    }
}

/// Returns the words for the threads of the present process that wait for locks, if it has any.
fn describe_lock_waits() -> Option<String> {
    describe_waits(with_kernel(|kernel| kernel.threads.list_lock_waits())?)
}

/// Returns the same for the process of this table.
pub(crate) fn describe_lock_waits_in(table: &ThreadTable) -> Option<String> {
    describe_waits(table.list_lock_waits())
}

fn describe_waits(waits: Vec<(Arc<Thread>, Arc<CallSite>)>) -> Option<String> {
    let mut counts = BTreeMap::new();
    for (thread, site) in waits {
        let caller = site
            .callers()
            .iter()
            .find(|caller| !caller.contains("parking_lot") && !caller.contains("lock_api"));
        let place = caller.map_or_default(|caller| format!(" in {caller}"));
        *counts.entry((describe_origin(&thread), place)).or_insert(0) += 1;
    }

    let mut clauses = Vec::new();
    for ((origin, place), count) in counts {
        clauses.push(match count {
            1 => format!("a thread {origin} waits{place}"),
            _ => format!("{count} threads {origin} wait{place}"),
        });
    }
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

/// Returns the words for the threads that a blocked task waits for, if they are in a deadlock. The report
/// then names them.
pub(super) fn note_deadlock() -> Option<String> {
    let is_deadlocked = with_kernel(|kernel| !kernel.has_ended() && kernel.threads.is_deadlocked())?;
    if !is_deadlocked {
        return None;
    }

    let threads = describe_lock_waits()?;
    with_kernel(|kernel| kernel.session.add_hint(Hint::Deadlock(kernel.host().name, threads.clone())));
    Some(threads)
}

/// Ends the test program for a task that is in a deadlock with these threads, and so can never return.
/// The watchdog reports the abort with its host, and saves its run.
pub(super) fn fail_with_deadlock(threads: &str) -> ! {
    let cause = format!("is in a deadlock: a task blocks, and its threads wait for locks: {threads}");
    let _outside = OutsideHost::begin();
    write_without_lock(std::io::stderr(), "note: a task of a host is in a deadlock\n");
    Activity::with_abort_context(|context| context.lock().cause = Some(cause));
    std::process::abort()
}

/// Returns the words that follow "a thread".
fn describe_origin(thread: &Thread) -> String {
    match thread.origin.as_ref().map(|origin| origin.callers().first()) {
        Some(Some(caller)) => format!("started in {caller}"),
        Some(None) => "of the program".to_owned(),
        None => "of `spawn_blocking`".to_owned(),
    }
}

/// Returns a clause for the waiting threads of each origin.
pub(crate) fn describe_threads(table: &ThreadTable) -> Vec<String> {
    let mut counts = BTreeMap::new();
    for thread in table.list_busy_threads() {
        *counts.entry(describe_origin(&thread)).or_insert(0) += 1;
    }
    counts.into_iter().map(|(origin, count)| format!("{} {origin}", format_count(count, "thread"))).collect()
}

/// Refuses the test of the calling thread, which can neither go on nor unwind. A thread of a host stays where
/// it is, and its run goes on without it. A task cannot be left behind, so it ends the test program.
pub(crate) fn abandon(refusal: Refusal) -> ! {
    let _scheduling = Scheduling::begin();
    let Some(me) = find_me() else { end_test_program(refusal) };
    if has_lost_process() {
        stay_behind();
    }

    let _outside = OutsideHost::begin();
    me.session.stop.get_or_init(|| Stop::refuse_call(me.host, refusal));
    park_forever(&me)
}

/// Returns whether the calling thread works for a process that has ended.
pub(crate) fn has_lost_process() -> bool {
    with_kernel(|kernel| kernel.has_ended()) == Some(true)
}

/// Leaves the calling thread behind, in place of an abort or an endless wait. A killed process would not have
/// got that far, and we may have caused the panic, or poisoned a lock.
pub(crate) fn stay_behind() -> ! {
    let _scheduling = Scheduling::begin();
    let Some(me) = find_me() else {
        with_kernel(|kernel| kernel.session.left_over_threads.add(|| "that runs destructors".to_owned()));
        let _outside = OutsideHost::begin();
        Activity::retire();
        leave_cleaner_behind()
    };
    with_kernel(|kernel| kernel.threads.remove(&me));
    leave_parked(std::slice::from_ref(&me));
    park_forever(&me)
}

fn park_forever(me: &Thread) -> ! {
    let _outside = OutsideHost::begin();
    me.return_last_turn();
    loop {
        std::thread::sleep(Duration::MAX);
    }
}

/// Prints the first refusal of the present test, or else this one, and ends the test program as failed.
/// A process that has ended cannot do that, so its thread stays behind.
pub(crate) fn end_test_program(refusal: Refusal) -> ! {
    if has_lost_process() {
        stay_behind();
    }

    let _scheduling = Scheduling::begin();
    let stop = with_kernel(|kernel| {
        kernel.session.stop.get_or_init(|| Stop::refuse_call(kernel.host().name, refusal.clone()))
    });
    let _outside = OutsideHost::begin();
    let stop = stop.unwrap_or_else(|| Stop::refuse_call("a host", refusal));
    let note = "  note    this call cannot return, so it ends all tests of the program\n";
    write_without_lock(std::io::stderr(), &format!("{stop}{note}"));
    std::process::exit(FAILURE_STATUS)
}
