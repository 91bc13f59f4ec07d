//! Notices when a host and a thread outside it wake each other on a futex, and tells the host's session.
//! It knows neither what they wait for, nor the system call.
//!
//! A pool may fall asleep before the first test begins, so the waits of all threads are listed.
//!
//! Any two threads may contend for a lock by chance. But a thread that has slept since before a handler began
//! does not wait for a lock of that handler, so waking it hands over work.

use std::cell::Cell;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_harness::thread_pool::lock;

use super::current::{has_worked_for_host, is_in_host, with_kernel};
use super::outside_work::{Origin, set_origin};

/// Maximum number of threads that are listed at once.
const MAX_SLEEPERS: usize = 4_096;

/// This never grows under its lock, because the allocator may have a lock that waits on a futex.
static SLEEPERS: Mutex<Vec<Sleeper>> = Mutex::new(Vec::new());

/// The number of times that any thread has fallen asleep on a futex.
static SLEEP_COUNT: AtomicU64 = AtomicU64::new(0);

/// The number of sleeps for a fixed time that threads outside the hosts have begun.
static TIMED_SLEEP_COUNT: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// Whether the thread is within this module, whose own locks are not watched.
    static IS_WATCHING: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Host,
    Outside,
}

struct Sleeper {
    /// An address that only this thread has.
    thread: usize,
    futex: usize,
    side: Side,
    /// Whether it is in `thread::park`.
    is_parked: bool,
    /// The value of [`SLEEP_COUNT`] before this sleep.
    number: u64,
    is_woken_by_other_side: bool,
    /// The host that has woken it in order to hand over work.
    origin: Option<Origin>,
}

/// A guard during which the calls of a thread on futexes are not watched again.
pub(super) struct Watch {
    side: Side,
}

pub(super) fn reserve_sleepers() {
    let sleepers = Vec::with_capacity(MAX_SLEEPERS);
    *lock(&SLEEPERS) = sleepers;
}

impl Watch {
    /// Returns `None` if the calling thread runs the simulator itself, or is being watched already.
    pub(super) fn begin() -> Option<Watch> {
        let side = match (is_in_host(), has_worked_for_host()) {
            (true, _) => Side::Host,
            (false, true) => return None,
            (false, false) => Side::Outside,
        };
        if IS_WATCHING.replace(true) { None } else { Some(Watch { side }) }
    }

    /// Marks the threads of the other side that sleep on a futex. Call it before they are woken.
    pub(super) fn note_wake(&self, futex: usize) {
        let is_woken = |sleeper: &Sleeper| sleeper.futex == futex && sleeper.side != self.side;
        let mut oldest_sleep = None;
        for sleeper in lock(&SLEEPERS).iter_mut().filter(|it| is_woken(it)) {
            sleeper.is_woken_by_other_side = true;
            oldest_sleep = Some(sleeper.number.min(oldest_sleep.unwrap_or(u64::MAX)));
        }

        // A host hands over work if it wakes a thread that has slept since before its handler began.
        let Some(oldest_sleep) = oldest_sleep else { return };
        let is_handoff = with_kernel(|kernel| oldest_sleep < kernel.earlier_sleep_count) == Some(true);
        if is_handoff {
            note_handoff();

            let origin = with_kernel(|kernel| Origin::of(kernel));
            for sleeper in lock(&SLEEPERS).iter_mut().filter(|it| is_woken(it)) {
                sleeper.origin.clone_from(&origin);
            }
        }
    }

    pub(super) fn begin_wait(&self, futex: usize, is_parked: bool) {
        let number = SLEEP_COUNT.fetch_add(1, Ordering::Relaxed);
        let mut sleepers = lock(&SLEEPERS);
        if sleepers.len() < sleepers.capacity() {
            let thread = identify_thread();
            sleepers.push(Sleeper {
                thread,
                futex,
                side: self.side,
                is_parked,
                number,
                is_woken_by_other_side: false,
                origin: None,
            });
        }
    }

    /// Ends a wait. An outside thread that has ended `thread::park` for a host has handed over a result.
    pub(super) fn end_wait(&self) {
        let mut sleepers = lock(&SLEEPERS);
        let position = sleepers.iter().position(|it| it.thread == identify_thread());
        let sleeper = position.map(|position| sleepers.swap_remove(position));
        drop(sleepers);

        let Some(Sleeper { is_woken_by_other_side, is_parked, origin, .. }) = sleeper else { return };
        if is_woken_by_other_side && is_parked {
            note_handoff();
        }
        // A host may hand over further work within one handler, which leaves the origin as it is.
        let keeps_origin = is_woken_by_other_side && origin.is_none();
        if !keeps_origin {
            set_origin(origin);
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        IS_WATCHING.set(false);
    }
}

/// Notes that the present host, if there is one and it lives, works with a thread or an event loop outside
/// it.
pub(super) fn note_handoff() {
    with_kernel(|kernel| {
        if !kernel.has_ended() {
            kernel.session.sharing.handoffs.note(kernel.host().name);
        }
    });
}

pub(super) fn count_sleeps() -> u64 {
    SLEEP_COUNT.load(Ordering::Relaxed)
}

/// Notes that the calling thread sleeps for a fixed time. If it is outside the hosts, it may poll for work.
pub(super) fn note_real_sleep() {
    if !has_worked_for_host() {
        TIMED_SLEEP_COUNT.fetch_add(1, Ordering::Relaxed);
    }
}

/// Returns a number that grows while a thread outside the hosts polls for work, which no host needs to wake.
pub(crate) fn count_timed_sleeps() -> u64 {
    TIMED_SLEEP_COUNT.load(Ordering::Relaxed)
}

fn identify_thread() -> usize {
    IS_WATCHING.with(|flag| std::ptr::from_ref(flag).addr())
}
