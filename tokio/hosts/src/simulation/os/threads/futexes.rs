//! Waits and wake-ups on futexes, on which the locks, channels and condition variables of Rust build.
//!
//! A wait for another thread of the same process gives back the turn. But parallel runs also share locks, such
//! as that of stdout, and a run must not depend on who had them by chance. So a first wait is a real one, until
//! all other hosts have finished their handlers. Only if nothing has ended it, the futex is the process's own.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_core::base::thread_pool::lock;
use rumormill_node::time::Span;

use super::activity::{Break, Period};
use super::lifecycle::end_test_program;
use super::table::Wait;
use super::thread::{Thread, find_me};
use super::turns::{Unblocked, block_tasks};
use super::waits::{WaitEnd, park};
use crate::simulation::os::current::with_kernel;
use crate::simulation::session::refusal::Refusal;

/// The time for which a thread of `spawn_blocking` waits for further closures. No other wait is as long.
pub(crate) const POOL_KEEP_ALIVE: Duration = Duration::from_secs(50 * 365 * 24 * 3_600);

/// The value of a futex on which a thread waits for a `Mutex` of std.
pub(crate) const CONTENDED_MUTEX: u32 = 2;

/// The bounds of the real time between two looks at the handlers of other hosts. It doubles, and the looks end
/// at the second bound.
const MIN_LOOK_INTERVAL: Duration = Duration::from_micros(20);
const MAX_LOOK_INTERVAL: Duration = Duration::from_secs(3);

/// The first interval at which a thread looks at a futex in a static, and its longest real wait for a mutex.
const MIN_STATIC_INTERVAL: Duration = Duration::from_millis(1);
const MAX_REAL_STATIC_WAIT: Duration = Duration::from_millis(64);

/// The real time for which the threads of a process may wait on statics other than mutexes.
const MAX_TIME_ON_STATICS: Duration = Duration::from_secs(2);

/// The real time after which a task that no thread of its host can wake is taken to wait forever.
const MAX_OUTSIDE_WAIT: Duration = Duration::from_secs(2);

/// The threads of all hosts that wait on a futex, by its address and theirs, with the value that they expect.
static WAITERS: Mutex<BTreeMap<(usize, usize), (Arc<Thread>, u32)>> = Mutex::new(BTreeMap::new());

thread_local! {
    static EXPECTS_SHARED_LOCK: Cell<bool> = const { Cell::new(false) };
}

/// A futex on which the calling thread is about to wait.
pub(crate) struct Futex<'a> {
    pub(crate) address: usize,
    pub(crate) expected: u32,
    pub(crate) is_in_static: bool,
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

    fn is_mutex(&self) -> bool {
        self.expected == CONTENDED_MUTEX
    }
}

/// Notes that the next wait of the calling thread may be for a shared lock, whatever its futex is.
pub(super) fn expect_shared_lock() {
    EXPECTS_SHARED_LOCK.set(true);
}

/// Does what FUTEX_WAIT does, for a thread or a task of the present host.
pub(crate) fn wait(futex: &Futex<'_>, timeout: Option<Duration>) -> WaitEnd {
    let is_idle = timeout.is_some_and(|timeout| timeout > POOL_KEEP_ALIVE / 2);
    match find_me() {
        Some(me) if me.is_released() => wait_in_list(&me, futex, || (futex.wait_for_real)(timeout)),
        Some(me) if is_idle && me.origin.is_none() => park(&me, Wait::Closure(futex.address), None),
        Some(_) if is_ended_from_outside(futex, timeout) => WaitEnd::Woken,
        Some(me) if futex.is_in_static => wait_on_static(&me, futex, timeout),
        Some(me) => {
            wait_in_list(&me, futex, || park(&me, Wait::Futex(futex.address), timeout.map(Span::from)))
        }
        None => wait_in_task(futex, timeout),
    }
}

/// Waits for real for as long as another run or a thread outside the hosts may be about to end a wait.
/// Returns whether one has.
fn is_ended_from_outside(futex: &Futex<'_>, timeout: Option<Duration>) -> bool {
    let key = (futex.address, futex.is_mutex());
    let state =
        with_kernel(|kernel| (kernel.threads.own_futexes.contains(&key), Arc::clone(&kernel.session)));
    let Some((is_own, session)) = state else { return false };
    if !EXPECTS_SHARED_LOCK.take() && is_own {
        return false;
    }

    let _break = Break::begin();
    let handoffs = &session.sharing.handoffs;
    let is_lock = futex.is_mutex() || futex.is_in_static;
    let patience = if is_lock { Duration::ZERO } else { handoffs.find_patience() };
    let time = timeout.map_or(patience, |timeout| timeout.min(patience));
    if !time.is_zero() && futex.is_woken_within(time) {
        return true;
    }
    handoffs.use_up_patience(time);

    if is_changed_by_other_run(futex) {
        return true;
    }
    if time == patience && !futex.is_in_static {
        with_kernel(|kernel| kernel.threads.own_futexes.insert(key));
    }
    false
}

/// Waits until the handlers that are running now have ended, and so have released their locks. Returns
/// whether the futex has changed meanwhile.
fn is_changed_by_other_run(futex: &Futex<'_>) -> bool {
    let periods = Period::list_running();
    let mut interval = MIN_LOOK_INTERVAL;
    while interval < MAX_LOOK_INTERVAL
        && !periods.iter().all(Period::has_ended)
        && !futex.is_woken_within(interval)
    {
        interval *= 2;
    }
    futex.has_changed()
}

/// Waits on a futex in a static. A thread of any run may hold that during a sync, and would not wake this one.
/// So it looks again and again, and waits for real in between, because the other run needs real time.
fn wait_on_static(me: &Arc<Thread>, futex: &Futex<'_>, mut timeout: Option<Duration>) -> WaitEnd {
    let mut interval = MIN_STATIC_INTERVAL;
    loop {
        let real_time =
            interval.min(if futex.is_mutex() { MAX_REAL_STATIC_WAIT } else { MAX_TIME_ON_STATICS });
        let is_woken = {
            let _break = Break::begin();
            futex.is_woken_within(real_time)
        };
        if is_woken {
            return WaitEnd::Woken;
        }
        if !futex.is_mutex() {
            count_time_on_static(real_time);
        }
        if me.session.stop.get().is_some() {
            return park(me, Wait::Futex(futex.address), timeout.map(Span::from));
        }

        let time = timeout.map_or(interval, |timeout| timeout.min(interval));
        let end = park(me, Wait::Futex(futex.address), Some(time.into()));
        if end == WaitEnd::Woken || timeout == Some(time) {
            return end;
        }
        timeout = timeout.map(|timeout| timeout - time);
        interval = interval.saturating_mul(2);
    }
}

fn count_time_on_static(time: Duration) {
    with_kernel(|kernel| {
        kernel.threads.time_on_statics += time;
        if kernel.threads.time_on_statics > MAX_TIME_ON_STATICS {
            kernel.refuse(Refusal::WaitOnStatic);
        }
    });
}

/// Makes a wait during which [`wake`] finds the thread from any other one.
fn wait_in_list(me: &Arc<Thread>, futex: &Futex<'_>, wait: impl FnOnce() -> WaitEnd) -> WaitEnd {
    let key = (futex.address, Arc::as_ptr(me).addr());
    lock(&WAITERS).insert(key, (Arc::clone(me), futex.expected));
    let end = if futex.has_changed() { WaitEnd::Woken } else { wait() };
    lock(&WAITERS).remove(&key);
    end
}

fn wait_in_task(futex: &Futex<'_>, timeout: Option<Duration>) -> WaitEnd {
    let has_busy_thread = || with_kernel(|kernel| kernel.threads.has_busy_thread()) == Some(true);
    if has_busy_thread() || timeout.is_some() {
        if is_ended_from_outside(futex, timeout) {
            return WaitEnd::Woken;
        }
        match block_tasks(&|| futex.has_changed(), timeout.map(Span::from)) {
            Unblocked::Done => return WaitEnd::Woken,
            Unblocked::TimedOut => return WaitEnd::TimedOut,
            Unblocked::Never => {}
        }
    }

    // Only a thread outside the host can end the wait now. A task without threads may be waiting for just that.
    let _break = Break::begin();
    let is_refused = with_kernel(|kernel| kernel.session.stop.get().is_some()) == Some(true);
    let limit = (has_busy_thread() || is_refused || timeout.is_some()).then_some(MAX_OUTSIDE_WAIT);
    match (futex.wait_for_real)(limit) {
        WaitEnd::Woken => WaitEnd::Woken,
        WaitEnd::TimedOut => end_test_program(Refusal::BlockedTasks),
    }
}

/// Does what FUTEX_WAKE does for the threads of hosts, on any thread. Returns the number that it has woken in
/// the present host. `read` returns the value of the futex, and is called only while a thread waits on it.
pub(crate) fn wake(address: usize, max_count: usize, read: &dyn Fn() -> u32) -> usize {
    let own_count = with_kernel(|kernel| kernel.threads.wake(address, max_count)).unwrap_or(0);
    if own_count < max_count {
        for thread in list_foreign_waiters(address, read) {
            release_foreign_waiter(&thread);
        }
    }
    own_count
}

/// Returns the threads of other processes that a wake-up is meant for. One that leaves the value as it was is
/// a late one, for an earlier futex at this address.
fn list_foreign_waiters(address: usize, read: &dyn Fn() -> u32) -> Vec<Arc<Thread>> {
    let mut threads = Vec::new();
    for (thread, expected) in lock(&WAITERS).range((address, 0)..=(address, usize::MAX)).map(|(_, it)| it) {
        if read() != *expected {
            threads.push(Arc::clone(thread));
        }
    }

    let is_own = |thread: &Arc<Thread>| with_kernel(|kernel| kernel.threads.has_thread(thread)) == Some(true);
    threads.retain(|thread| !is_own(thread));
    threads
}

/// Refuses the tests of a thread and of its waker, as far as their processes live. It is released, because the
/// waker may now wait for it, or because it can end at last.
fn release_foreign_waiter(thread: &Thread) {
    let is_waker_a_host = with_kernel(|kernel| kernel.refuse(Refusal::ForeignThread)).is_some();
    if thread.has_process() {
        thread.refuse(if is_waker_a_host { Refusal::ForeignThread } else { Refusal::OutsideWake });
    }
    thread.release();
}
