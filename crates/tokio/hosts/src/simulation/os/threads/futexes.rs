//! Waits and wake-ups on futexes, on which the locks, channels and condition variables of Rust build.
//!
//! A wait for another thread of the same process gives back the turn. But parallel runs also share locks,
//! such as that of stdout, and a run must not depend on who had them by chance. So a wait for a lock is first
//! a real one, until all other hosts have finished their handlers. Only if that has not ended it, the
//! scheduler sees it.
//!
//! A futex does not say what it is for. [`Futex::find_kind`] infers that from its value, which is the same in
//! every build. A lock that it mistakes for a signal still works within its process. But a deadlock on it is
//! not named, and a thread that waits for it hangs if an ended process holds it. The values are private to
//! std and parking_lot, so a test in `deadlocks.rs` checks each.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_harness::thread_pool::lock;
use rumormill_node::time::Span;

use super::activity::{Activity, OutsideWait, RunningHandler};
use super::call_site::CallSite;
use super::ended::free_lock_of_ended_thread;
use super::lifecycle::{end_test_program, fail_with_deadlock, has_lost_process, note_deadlock};
use super::table::Wait;
use super::thread::{Thread, find_me};
use super::turns::{Unblocked, block_tasks};
use super::waits::{WaitEnd, count_yields, forget_yields, park, reset_yields};
use crate::simulation::os::current::with_kernel;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::sharing::handoffs::WaitKind;

/// The time for which a thread of `spawn_blocking` waits for further closures. No other wait is as long.
pub(crate) const POOL_KEEP_ALIVE: Duration = Duration::from_secs(50 * 365 * 24 * 3_600);

/// The value of a futex on which a thread waits for a `Mutex` of std.
pub(crate) const CONTENDED_MUTEX: u32 = 2;

/// The same for any wait of parking_lot, and the number of yields with which a wait for its locks begins.
const PARKED_IN_PARKING_LOT: u32 = 1;
const YIELDS_BEFORE_LOCK_WAIT: u64 = 7;

/// The same for `thread::park`, on which channels and executors build. A `RwLock` may have it, too.
pub(crate) const PARKED_THREAD: u32 = u32::MAX;

/// The least value while a thread waits to read a `RwLock` of std.
const MIN_WAITING_READERS: u32 = 1 << 30;

/// The time after which a thread that waits for a lock suspects a thread of an ended process of holding it.
const MAX_USUAL_LOCK_WAIT: Span = Span::from_millis(500);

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

/// The same for a destructor of an ended process.
const MAX_WAIT_IN_CLEANUP: Duration = Duration::from_millis(20);

thread_local! {
    /// The futex on which this thread has waited last, if that was for a signal.
    static LAST_SIGNAL: Cell<Option<usize>> = const { Cell::new(None) };
}

/// The threads of all hosts that wait on a futex, by its address and theirs.
static WAITERS: Mutex<BTreeMap<(usize, usize), Waiter>> = Mutex::new(BTreeMap::new());

struct Waiter {
    thread: Arc<Thread>,
    expected: u32,
    kind: WaitKind,
}

/// A futex on which the calling thread is about to wait.
pub(crate) struct Futex<'a> {
    pub(crate) address: usize,
    pub(crate) expected: u32,
    pub(crate) is_in_static: bool,
    pub(crate) find_site: fn() -> Arc<CallSite>,
    pub(crate) read: &'a (dyn Fn() -> u32 + Sync),
    /// Waits in the real kernel, with this timeout.
    pub(crate) wait_for_real: &'a (dyn Fn(Option<Duration>) -> WaitEnd + Sync),
}

impl Futex<'_> {
    fn has_changed(&self) -> bool {
        (self.read)() != self.expected
    }

    fn is_woken_within(&self, time: Duration) -> bool {
        (self.wait_for_real)(Some(time)) == WaitEnd::Woken
    }

    fn is_freed_by_ended_thread(&self) -> bool {
        free_lock_of_ended_thread(self.address, &|| self.has_changed())
    }

    /// Infers what the wait is for from the value of the futex.
    fn find_kind(&self) -> WaitKind {
        let is_lock = match self.expected {
            // The futex of a `Condvar` counts up, so it has this value once, after an earlier wait on it.
            CONTENDED_MUTEX => LAST_SIGNAL.get() != Some(self.address),
            PARKED_IN_PARKING_LOT => count_yields() >= YIELDS_BEFORE_LOCK_WAIT,
            PARKED_THREAD => self.is_in_static,
            value => value >= MIN_WAITING_READERS,
        };
        if is_lock { WaitKind::Lock } else { WaitKind::Signal }
    }

    /// Returns whether it has a value that a `Mutex` of std or a lock of parking_lot may have.
    fn may_be_mutex(&self) -> bool {
        matches!(self.expected, CONTENDED_MUTEX | PARKED_IN_PARKING_LOT)
    }
}

/// Does what FUTEX_WAIT does, for a thread or a task of the present host.
pub(crate) fn wait(futex: &Futex<'_>, timeout: Option<Duration>) -> WaitEnd {
    let kind = futex.find_kind();
    let Some(me) = find_me() else { return wait_in_task(futex, kind, timeout) };
    if me.is_released() {
        return wait_in_list(&me, futex, kind, || (futex.wait_for_real)(timeout));
    }

    // A thread of `spawn_blocking` has no origin, and only its wait for the next closure has such a timeout.
    let is_idle_in_pool = me.origin.is_none() && timeout.is_some_and(|timeout| timeout > POOL_KEEP_ALIVE / 2);
    if is_idle_in_pool {
        return park(&me, Wait::Closure(futex.address), None);
    }

    let site = (futex.find_site)();
    if is_ended_from_outside(futex, kind, &site, timeout) {
        return WaitEnd::Woken;
    }

    let is_endless_lock_wait = kind == WaitKind::Lock && timeout.is_none();
    with_kernel(|kernel| kernel.threads.note_lock_wait(&me, is_endless_lock_wait.then(|| Arc::clone(&site))));
    let end = wait_in_scheduler(futex, kind, &site, || {
        if futex.is_in_static {
            wait_on_static(&me, futex, kind, timeout)
        } else if is_endless_lock_wait {
            wait_in_list(&me, futex, kind, || wait_for_lock(&me, futex))
        } else {
            wait_in_list(&me, futex, kind, || park(&me, Wait::Futex(futex.address), timeout.map(Span::from)))
        }
    });
    with_kernel(|kernel| kernel.threads.note_lock_wait(&me, None));
    end
}

/// Makes a wait that only the own process can end, and notes what later waits and wake-ups need to know.
fn wait_in_scheduler<T>(futex: &Futex<'_>, kind: WaitKind, site: &CallSite, wait: impl FnOnce() -> T) -> T {
    LAST_SIGNAL.set((kind == WaitKind::Signal).then_some(futex.address));
    reset_yields();
    if futex.may_be_mutex() {
        with_kernel(|kernel| kernel.threads.contended_futexes.push(futex.address));
    }

    let result = wait();
    site.has_private_waits.store(true, Ordering::Relaxed);
    with_kernel(|kernel| kernel.threads.forget_contention(futex.address));
    result
}

/// Waits for a lock. If that takes unusually long, a thread of an ended process may still hold it, so those
/// threads get turns.
fn wait_for_lock(me: &Arc<Thread>, futex: &Futex<'_>) -> WaitEnd {
    let wait = Wait::Futex(futex.address);
    let may_wait_for_ended = with_kernel(|kernel| !kernel.has_ended() && kernel.threads.ended.has_threads());
    if may_wait_for_ended == Some(true) {
        let is_woken_soon = park(me, wait, Some(MAX_USUAL_LOCK_WAIT)) == WaitEnd::Woken;
        if is_woken_soon || futex.is_freed_by_ended_thread() {
            return WaitEnd::Woken;
        }
    }
    park(me, wait, None)
}

/// Waits for real for as long as something outside the process may be about to end a wait. Returns whether it
/// has.
///
/// Any wait may be for another run, such as one that initialises a `once_cell`. But waiting for other runs
/// each time would slow down idle workers. So a wait for a signal outside a static skips that once the
/// scheduler has handled a wait at the same call site.
fn is_ended_from_outside(
    futex: &Futex<'_>,
    kind: WaitKind,
    site: &CallSite,
    timeout: Option<Duration>,
) -> bool {
    let _outside = OutsideWait::begin();
    let may_be_shared =
        kind == WaitKind::Lock || futex.is_in_static || !site.has_private_waits.load(Ordering::Relaxed);
    let is_ended = (may_be_shared && is_ended_by_other_run(futex))
        || (!has_lost_process() && is_ended_by_outside_thread(futex, kind, timeout));

    // The yields before a wait that has happened by chance must not change the run.
    if is_ended {
        forget_yields(YIELDS_BEFORE_LOCK_WAIT);
    }
    is_ended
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
        let is_long = kind == WaitKind::Lock && interval > MAX_REAL_STATIC_WAIT;
        if is_static_changed_within(futex, kind, interval) || (is_long && futex.is_freed_by_ended_thread()) {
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
fn wait_in_list(
    me: &Arc<Thread>,
    futex: &Futex<'_>,
    kind: WaitKind,
    wait: impl FnOnce() -> WaitEnd,
) -> WaitEnd {
    let key = (futex.address, Arc::as_ptr(me).addr());
    lock(&WAITERS).insert(key, Waiter { thread: Arc::clone(me), expected: futex.expected, kind });
    let end = if futex.has_changed() { WaitEnd::Woken } else { wait() };
    lock(&WAITERS).remove(&key);
    end
}

/// Makes the wait of a task, which cannot be parked. The task hands out turns for as long as a thread or the
/// timeout may end the wait, and then waits in real time.
fn wait_in_task(futex: &Futex<'_>, kind: WaitKind, timeout: Option<Duration>) -> WaitEnd {
    let has_threads = with_kernel(|kernel| kernel.threads.has_busy_thread()) == Some(true);
    let has_ended_threads = with_kernel(|kernel| kernel.threads.ended.has_threads()) == Some(true);
    let is_scheduled = has_threads || timeout.is_some();
    if is_scheduled || has_ended_threads {
        let site = (futex.find_site)();
        if is_ended_from_outside(futex, kind, &site, timeout) {
            return WaitEnd::Woken;
        }
        match wait_in_scheduler(futex, kind, &site, || block_until_changed(futex, kind, timeout)) {
            Unblocked::Done => return WaitEnd::Woken,
            Unblocked::TimedOut => return WaitEnd::TimedOut,
            Unblocked::Never => {}
        }
    }

    // Only a thread outside the host can end the wait now. That may take long, unless it belongs to this run.
    let _outside = OutsideWait::begin();
    let is_refused = with_kernel(|kernel| kernel.session.stop.get().is_some()) == Some(true);
    let may_be_deadlock = is_scheduled || is_refused || has_lost_process() || Activity::has_thread_in_sync();
    let is_private_cleanup = has_lost_process() && !futex.is_in_static;
    let limit = if is_private_cleanup { MAX_WAIT_IN_CLEANUP } else { MAX_OUTSIDE_WAIT };
    if (futex.wait_for_real)(may_be_deadlock.then_some(limit)) == WaitEnd::Woken {
        return WaitEnd::Woken;
    }

    // The task can never return. A deadlock is a failure unless the test is already refused, and any other
    // endless wait is a refusal.
    if let Some(threads) = note_deadlock()
        && !is_refused
    {
        fail_with_deadlock(&threads);
    }
    end_test_program(if futex.is_in_static { Refusal::WaitOnStatic } else { Refusal::BlockedTasks })
}

/// Runs the threads until a futex changes for a task. If they do not change it soon, those of ended
/// processes get turns.
fn block_until_changed(futex: &Futex<'_>, kind: WaitKind, timeout: Option<Duration>) -> Unblocked {
    let has_changed = || futex.has_changed();
    let may_wait_for_ended = with_kernel(|kernel| kernel.threads.ended.has_threads()) == Some(true);
    let is_endless_lock_wait = kind == WaitKind::Lock && timeout.is_none();
    if may_wait_for_ended && is_endless_lock_wait {
        let has_own_threads = with_kernel(|kernel| kernel.threads.has_busy_thread()) == Some(true);
        if has_own_threads && block_tasks(&has_changed, Some(MAX_USUAL_LOCK_WAIT)) == Unblocked::Done {
            return Unblocked::Done;
        }
        free_lock_of_ended_thread(futex.address, &has_changed);
    }

    // A writer of a `RwLock` looks as if it waited for a signal. So before any wait but `thread::park` counts
    // as endless, the threads of ended processes get turns.
    let end = block_tasks(&has_changed, timeout.map(Span::from));
    let may_be_writer = futex.expected != PARKED_THREAD;
    if end == Unblocked::Never && may_be_writer && futex.is_freed_by_ended_thread() {
        return Unblocked::Done;
    }
    end
}

/// Does what FUTEX_WAKE does for the threads of hosts, on any thread. Returns the number that it has woken in
/// the present host. `read` returns the value of the futex, and is called only while a thread waits on it.
pub(crate) fn wake(address: usize, max_count: usize, read: &dyn Fn() -> u32) -> usize {
    let woken_count = with_kernel(|kernel| kernel.threads.wake(address, max_count)).unwrap_or(0);
    if woken_count < max_count {
        for (thread, kind) in list_foreign_waiters(address, read) {
            wake_foreign_waiter(&thread, kind);
        }
    }
    woken_count
}

/// Gives back the turn of the calling thread now and then, after it has woken a futex.
pub(crate) fn hand_over(address: usize) {
    let Some(me) = find_me() else { return };
    let is_killed = me.is_killed.load(Ordering::Relaxed);
    if with_kernel(|kernel| kernel.threads.is_handover_due(address, is_killed)) == Some(true) {
        park(&me, Wait::Nothing, None);
    }
}

/// Returns the threads of other processes that a wake-up is meant for. If the futex still has the value that
/// a thread expects, the wake-up is a late one, for an earlier futex at this address.
fn list_foreign_waiters(address: usize, read: &dyn Fn() -> u32) -> Vec<(Arc<Thread>, WaitKind)> {
    let mut threads = Vec::new();
    for (_, waiter) in lock(&WAITERS).range((address, 0)..=(address, usize::MAX)) {
        if read() != waiter.expected {
            threads.push((Arc::clone(&waiter.thread), waiter.kind));
        }
    }

    threads.retain(|(thread, _)| with_kernel(|kernel| kernel.threads.has_thread(thread)) != Some(true));
    threads
}

/// Wakes a thread of another process. That is allowed in two cases: the thread belongs to an ended process
/// and waits for a lock, or the waker belongs to an ended process and the thread to a living one.
///
/// Any other wake-up refuses the tests of the thread and of its waker, as far as their processes live. The
/// thread is released then, because the waker may now wait for it, or because it can end at last.
fn wake_foreign_waiter(thread: &Thread, kind: WaitKind) {
    let takes_lock_late = kind == WaitKind::Lock && thread.is_killed.load(Ordering::Relaxed);
    let is_allowed = takes_lock_late || (has_lost_process() && thread.has_process());
    if is_allowed {
        return thread.has_foreign_wake.store(true, Ordering::Relaxed);
    }

    let is_waker_a_host = with_kernel(|kernel| kernel.refuse(Refusal::ForeignThread)).is_some();
    if thread.has_process() {
        thread.refuse(if is_waker_a_host { Refusal::ForeignThread } else { Refusal::OutsideWake });
    }
    thread.release();
}
