//! Waits and wake-ups on futexes, on which the locks, channels and condition variables of Rust build.
//!
//! A wait for another thread of the same process gives back the turn. But parallel runs also share locks,
//! such as that of stdout, and a run must not depend on who had them by chance. So a wait for a lock is first
//! a real one, until all other hosts have finished their handlers. Only if that has not ended it, the
//! scheduler sees it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_engine::base::thread_pool::lock;
use rumormill_node::time::Span;

use super::activity::{Activity, OutsideWait, RunningHandler};
use super::call_site::CallSite;
use super::lifecycle::end_test_program;
use super::table::Wait;
use super::thread::{Thread, find_me};
use super::turns::{Unblocked, block_tasks};
use super::waits::{WaitEnd, park};
use crate::simulation::os::current::with_kernel;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::sharing::handoffs::WaitKind;

/// The time for which a thread of `spawn_blocking` waits for further closures. No other wait is as long.
pub(crate) const POOL_KEEP_ALIVE: Duration = Duration::from_secs(50 * 365 * 24 * 3_600);

/// The value of a futex on which a thread waits for a `Mutex` of std.
pub(crate) const CONTENDED_MUTEX: u32 = 2;

/// The bounds of the real time between two looks at the handlers of other hosts. It doubles, and the looks
/// end at the second bound.
const MIN_LOOK_INTERVAL: Duration = Duration::from_micros(20);
const MAX_LOOK_INTERVAL: Duration = Duration::from_secs(3);

/// The first interval at which a thread looks at a futex in a static, and its longest real wait for a lock.
const MIN_STATIC_INTERVAL: Duration = Duration::from_millis(1);
const MAX_REAL_STATIC_WAIT: Duration = Duration::from_millis(64);

/// The real time for which the threads of a process may wait for signals in statics.
const MAX_TIME_ON_STATICS: Duration = Duration::from_secs(1);

/// The real time after which a task that no thread of its host can wake is taken to wait forever.
const MAX_OUTSIDE_WAIT: Duration = Duration::from_secs(3);

/// The threads of all hosts that wait on a futex, by its address and theirs.
static WAITERS: Mutex<BTreeMap<(usize, usize), Waiter>> = Mutex::new(BTreeMap::new());

struct Waiter {
    thread: Arc<Thread>,
    expected: u32,
}

/// A futex on which the calling thread is about to wait.
pub(crate) struct Futex<'a> {
    pub(crate) address: usize,
    pub(crate) expected: u32,
    pub(crate) is_in_static: bool,
    pub(crate) find_site: fn() -> Arc<CallSite>,
    pub(crate) read: &'a dyn Fn() -> u32,
    /// Waits in the real kernel, with this timeout.
    pub(crate) wait_for_real: &'a dyn Fn(Option<Duration>) -> WaitEnd,
}

impl Futex<'_> {
    fn has_changed(&self) -> bool {
        (self.read)() != self.expected
    }

    fn is_woken_within(&self, time: Duration) -> bool {
        (self.wait_for_real)(Some(time)) == WaitEnd::Woken
    }

    /// Tells what the wait is for. Most locks show that only by the names on the stack.
    fn find_kind(&self) -> WaitKind {
        let is_lock = self.expected == CONTENDED_MUTEX || (self.find_site)().waits_for_lock();
        if is_lock { WaitKind::Lock } else { WaitKind::Signal }
    }
}

/// Does what FUTEX_WAIT does, for a thread or a task of the present host.
pub(crate) fn wait(futex: &Futex<'_>, timeout: Option<Duration>) -> WaitEnd {
    let Some(me) = find_me() else { return wait_in_task(futex, timeout) };
    if me.is_released() {
        return wait_in_list(&me, futex, || (futex.wait_for_real)(timeout));
    }
    if me.origin.is_none() && timeout.is_some_and(|timeout| timeout > POOL_KEEP_ALIVE / 2) {
        return park(&me, Wait::Closure(futex.address), None);
    }

    let kind = futex.find_kind();
    if is_ended_from_outside(futex, kind, timeout) {
        WaitEnd::Woken
    } else if futex.is_in_static {
        wait_on_static(&me, futex, kind, timeout)
    } else {
        wait_in_list(&me, futex, || park(&me, Wait::Futex(futex.address), timeout.map(Span::from)))
    }
}

/// Waits for real for as long as something outside the process may be about to end a wait. Returns whether it
/// has.
fn is_ended_from_outside(futex: &Futex<'_>, kind: WaitKind, timeout: Option<Duration>) -> bool {
    let _outside = OutsideWait::begin();
    let may_be_shared = kind == WaitKind::Lock || futex.is_in_static;
    (may_be_shared && is_ended_by_other_run(futex)) || is_ended_by_outside_thread(futex, kind, timeout)
}

/// Waits until the handlers that are running now have ended, and so have released their locks. Returns
/// whether the wait has ended meanwhile.
fn is_ended_by_other_run(futex: &Futex<'_>) -> bool {
    let handlers = RunningHandler::list_all();
    let mut interval = MIN_LOOK_INTERVAL;
    while interval < MAX_LOOK_INTERVAL && !handlers.iter().all(RunningHandler::has_ended) {
        if futex.is_woken_within(interval) {
            return true;
        }
        interval *= 2;
    }
    futex.has_changed()
}

/// Waits for a thread that was started outside the hosts, unless the test has done that in vain for too long.
/// Returns whether the wait has ended meanwhile.
fn is_ended_by_outside_thread(futex: &Futex<'_>, kind: WaitKind, timeout: Option<Duration>) -> bool {
    let Some(sharing) = with_kernel(|kernel| Arc::clone(&kernel.session.sharing)) else { return false };
    let time = sharing.handoffs.find_time_left(kind).min(timeout.unwrap_or(Duration::MAX));
    if time.is_zero() {
        return false;
    }

    let is_woken = futex.is_woken_within(time);
    if !is_woken {
        sharing.handoffs.note_wait_in_vain(kind, time);
    }
    is_woken
}

/// Waits on a futex in a static. A thread of any run may hold that during a sync, and would not wake this
/// one.
/// So it looks again and again, and waits for real in between, because the other run needs real time.
fn wait_on_static(
    me: &Arc<Thread>,
    futex: &Futex<'_>,
    kind: WaitKind,
    mut timeout: Option<Duration>,
) -> WaitEnd {
    let wait = Wait::Futex(futex.address);
    let mut interval = MIN_STATIC_INTERVAL;
    while me.session.stop.get().is_none() {
        if is_static_changed_within(futex, kind, interval) {
            return WaitEnd::Woken;
        }

        let time = timeout.map_or(interval, |timeout| timeout.min(interval));
        let end = park(me, wait, Some(time.into()));
        if end == WaitEnd::Woken || timeout == Some(time) {
            return end;
        }
        timeout = timeout.map(|timeout| timeout - time);
        interval = interval.saturating_mul(2);
    }
    park(me, wait, timeout.map(Span::from))
}

/// Waits for real on a futex in a static, and returns whether it has changed. A thread that waits there for
/// its work would make each run take real time, so that is refused.
fn is_static_changed_within(futex: &Futex<'_>, kind: WaitKind, interval: Duration) -> bool {
    let _outside = OutsideWait::begin();
    if kind == WaitKind::Lock {
        return futex.is_woken_within(interval.min(MAX_REAL_STATIC_WAIT));
    }

    let time = interval.min(MAX_TIME_ON_STATICS);
    with_kernel(|kernel| {
        kernel.threads.time_on_statics += time;
        if kernel.threads.time_on_statics > MAX_TIME_ON_STATICS {
            kernel.refuse(Refusal::WaitOnStatic);
        }
    });
    futex.is_woken_within(time)
}

/// Makes a wait during which [`wake`] finds the thread from any other one.
fn wait_in_list(me: &Arc<Thread>, futex: &Futex<'_>, wait: impl FnOnce() -> WaitEnd) -> WaitEnd {
    let key = (futex.address, Arc::as_ptr(me).addr());
    lock(&WAITERS).insert(key, Waiter { thread: Arc::clone(me), expected: futex.expected });
    let end = if futex.has_changed() { WaitEnd::Woken } else { wait() };
    lock(&WAITERS).remove(&key);
    end
}

fn wait_in_task(futex: &Futex<'_>, timeout: Option<Duration>) -> WaitEnd {
    let has_busy_thread = with_kernel(|kernel| kernel.threads.has_busy_thread()) == Some(true);
    let is_scheduled = has_busy_thread || timeout.is_some();
    if is_scheduled {
        if is_ended_from_outside(futex, futex.find_kind(), timeout) {
            return WaitEnd::Woken;
        }
        match block_tasks(&|| futex.has_changed(), timeout.map(Span::from)) {
            Unblocked::Done => return WaitEnd::Woken,
            Unblocked::TimedOut => return WaitEnd::TimedOut,
            Unblocked::Never => {}
        }
    }

    // Only a thread outside the host can end the wait now. That may take long, unless it belongs to this run.
    let _outside = OutsideWait::begin();
    let is_refused = with_kernel(|kernel| kernel.session.stop.get().is_some()) == Some(true);
    let may_be_deadlock = is_scheduled || is_refused || Activity::has_thread_in_sync();
    match (futex.wait_for_real)(may_be_deadlock.then_some(MAX_OUTSIDE_WAIT)) {
        WaitEnd::Woken => WaitEnd::Woken,
        WaitEnd::TimedOut if futex.is_in_static => end_test_program(Refusal::WaitOnStatic),
        WaitEnd::TimedOut => end_test_program(Refusal::BlockedTasks),
    }
}

/// Does what FUTEX_WAKE does for the threads of hosts, on any thread. Returns the number that it has woken in
/// the present host. `read` returns the value of the futex, and is called only while a thread waits on it.
pub(crate) fn wake(address: usize, max_count: usize, read: &dyn Fn() -> u32) -> usize {
    let woken_count = with_kernel(|kernel| kernel.threads.wake(address, max_count)).unwrap_or(0);
    if woken_count < max_count {
        for thread in list_foreign_waiters(address, read) {
            release_foreign_waiter(&thread);
        }
    }
    woken_count
}

/// Returns the threads of other processes that a wake-up is meant for. One that leaves the value as it was is
/// a late one, for an earlier futex at this address.
fn list_foreign_waiters(address: usize, read: &dyn Fn() -> u32) -> Vec<Arc<Thread>> {
    let mut threads = Vec::new();
    for (_, waiter) in lock(&WAITERS).range((address, 0)..=(address, usize::MAX)) {
        if read() != waiter.expected {
            threads.push(Arc::clone(&waiter.thread));
        }
    }

    threads.retain(|thread| with_kernel(|kernel| kernel.threads.has_thread(thread)) != Some(true));
    threads
}

/// Refuses the tests of a thread and of its waker, as far as their processes live. It is released, because
/// the waker may now wait for it, or because it can end at last.
fn release_foreign_waiter(thread: &Thread) {
    let is_waker_a_host = with_kernel(|kernel| kernel.refuse(Refusal::ForeignThread)).is_some();
    if thread.has_process() {
        thread.refuse(if is_waker_a_host { Refusal::ForeignThread } else { Refusal::OutsideWake });
    }
    thread.release();
}
