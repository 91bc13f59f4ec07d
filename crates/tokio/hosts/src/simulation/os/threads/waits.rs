//! The waits that need no futex: sleeps, yields, joins and syncs. A thread gives back its turn in them, and a
//! task hands out turns.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use libc::pthread_t;
use rumormill_ambient::scope::replace_clocks;
use rumormill_node::node::file_support::RunningSync;
use rumormill_node::time::Span;

use super::Scheduling;
use super::lifecycle::{end_test_program, may_unwind, note_deadlock};
use super::table::{ThreadTable, Wait};
use super::thread::{Thread, find_me};
use super::turns::{Unblocked, block_tasks, give_turn};
use crate::simulation::os::current::{OutsideHost, with_kernel};
use crate::simulation::os::kernel::Errno;
use crate::simulation::session::refusal::Refusal;

/// Number of calls of `sched_yield` without another wait that take [`YIELD_TIME`], so that a spin loop ends.
const YIELDS_PER_SLEEP: u64 = 64;
const YIELD_TIME: Duration = Duration::from_millis(1);

thread_local! {
    /// The calls of `sched_yield` since the last wait of this thread, or since its handler has begun.
    static YIELD_COUNT: Cell<u64> = const { Cell::new(0) };
}

pub(super) fn count_yields() -> u64 {
    YIELD_COUNT.get()
}

pub(super) fn forget_yields(count: u64) {
    YIELD_COUNT.set(YIELD_COUNT.get().saturating_sub(count));
}

pub(super) fn reset_yields() {
    YIELD_COUNT.set(0);
}

/// How the wait of a thread has ended.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WaitEnd {
    Woken,
    TimedOut,
}

/// Gives back the turn of the calling thread, and waits for the next. A released thread returns at once.
pub(super) fn park(me: &Arc<Thread>, wait: Wait, timeout: Option<Span>) -> WaitEnd {
    if wait != Wait::Nothing {
        reset_yields();
    }
    with_kernel(|kernel| kernel.threads.begin_wait(me, wait, timeout));
    me.return_turn();

    let Some(turn) = me.await_turn() else { return WaitEnd::Woken };
    replace_clocks(turn.clocks);
    if turn.has_timed_out { WaitEnd::TimedOut } else { WaitEnd::Woken }
}

/// Sleeps in virtual time.
///
/// # Errors
/// If the thread has outlived its process. The standard library then panics, which is the only way to end it.
pub(crate) fn sleep(length: Duration) -> Errno<()> {
    let _scheduling = Scheduling::begin();
    match find_me() {
        Some(me) if me.is_released() => {
            let _outside = OutsideHost::begin();
            std::thread::sleep(length);
        }
        Some(me) => _ = park(&me, Wait::Sleep, Some(length.into())),
        None if block_tasks(&|| false, Some(length.into())) == Unblocked::Never => {
            end_test_program(Refusal::BlockedTasks)
        }
        None => {}
    }
    if may_unwind() { Err(libc::EINVAL) } else { Ok(()) }
}

/// Does what `sched_yield` does, for a thread or a task. Some of the calls let other threads of the host run.
pub(crate) fn yield_turn() {
    let _scheduling = Scheduling::begin();
    let count = YIELD_COUNT.get() + 1;
    YIELD_COUNT.set(count);

    let read_table = |table: &ThreadTable| (table.has_busy_thread(), table.skips_single_yields);
    let (has_busy_thread, skips_single_yields) =
        with_kernel(|kernel| read_table(&kernel.threads)).unwrap_or_default();

    // If the host has no busy thread, the caller may be waiting for a thread that takes no turns with it.
    // Only then is the yield a real one, because on a busy machine that costs a time slice, and an idle
    // thread of rayon yields 32 times before it sleeps.
    if !has_busy_thread {
        return std::thread::yield_now();
    }

    let is_spinning = count.is_multiple_of(YIELDS_PER_SLEEP);
    if is_spinning {
        _ = sleep(YIELD_TIME);
        return;
    }

    // A lock of parking_lot yields before it waits, and parallel runs contend for such locks by chance. Such
    // a yield looks like one of the program, so runs that are compared with each other skip single yields.
    if skips_single_yields {
        return;
    }

    match find_me() {
        // A pool may yield dozens of times before it sleeps, and each turn costs two switches of threads.
        Some(me) if count.is_power_of_two() => _ = park(&me, Wait::Nothing, None),
        Some(_) => {}
        // The caller is a task.
        None => _ = give_turn(),
    }
}

/// Waits until the thread with this handle has had its last turn, if it belongs to the present host.
///
/// # Errors
/// If a task or a destructor would wait forever. The standard library then panics.
pub(crate) fn join(handle: pthread_t) -> Errno<()> {
    let _scheduling = Scheduling::begin();
    let find_thread = || with_kernel(|kernel| kernel.threads.find_thread(handle)).flatten();
    let has_ended = || find_thread().is_none();
    if let Some(me) = find_me() {
        // The C library rejects the join of a thread with itself.
        if find_thread().is_some_and(|thread| !Arc::ptr_eq(&thread, &me)) {
            park(&me, Wait::Join(handle), None);
        }
        return Ok(());
    }

    // The caller is a task, which hands out turns until the thread has ended.
    if block_tasks(&has_ended, None) == Unblocked::Done {
        return Ok(());
    }

    // The error would cause a second panic.
    if std::thread::panicking() {
        end_test_program(Refusal::BlockedTasks);
    }
    if note_deadlock().is_none() {
        with_kernel(|kernel| kernel.refuse(Refusal::BlockedTasks));
    }
    Err(libc::EDEADLK)
}

/// Lets some time pass before a thread syncs. The simulated disk is so fast that a search would otherwise
/// rarely find what tasks expose meanwhile.
pub(crate) fn delay_sync() {
    let Some(me) = find_me() else { return };
    let _scheduling = Scheduling::begin();
    let delay = with_kernel(|kernel| (!kernel.has_ended()).then(|| kernel.threads.draw_sync_delay()));
    match delay.flatten() {
        Some(delay) => park_in_sync(&me, Wait::Lag, Some(delay)),
        // The syncs of an ended process take no time, but a loop of them must still end.
        None => yield_turn(),
    }
}

/// Makes a call on files. If a thread syncs in it, only that thread waits for the disk, and the tasks go on.
pub(crate) fn await_syncs_of<T>(call: impl FnOnce() -> T) -> T {
    let Some(me) = find_me() else { return call() };
    let _scheduling = Scheduling::begin();

    let (result, sync) = RunningSync::begin_within(call);
    if let Some(sync) = sync
        && with_kernel(|kernel| kernel.has_ended()) == Some(false)
    {
        park_in_sync(&me, Wait::Sync(sync), None);
    }
    result
}

fn park_in_sync(me: &Arc<Thread>, wait: Wait, timeout: Option<Span>) {
    let activity = me.find_activity();
    if let Some(activity) = &activity {
        activity.syncing_count.fetch_add(1, Ordering::Relaxed);
    }
    park(me, wait, timeout);
    if let Some(activity) = &activity {
        activity.syncing_count.fetch_sub(1, Ordering::Relaxed);
    }
}
