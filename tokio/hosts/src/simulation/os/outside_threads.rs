//! Notices when a host and a thread outside it wake each other on a futex, and tells the host's session.
//! It knows neither what they wait for, nor the system call.
//!
//! A pool may fall asleep before the first test begins, so the waits of all threads are listed.

use std::cell::Cell;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::thread_pool::lock;

use super::current::{has_worked_for_host, is_in_host, with_kernel};
use crate::simulation::session::sharing::Sharing;
use crate::simulation::session::sharing::handoffs::{StackKey, WakeUp};

/// Maximum number of threads that are listed at once.
const MAX_SLEEPERS: usize = 4_096;

/// This never grows under its lock, because the allocator may have a lock that waits on a futex.
static SLEEPERS: Mutex<Vec<Sleeper>> = Mutex::new(Vec::new());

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
    /// `Some` once a thread of the other side has woken it.
    waker: Option<Waker>,
}

#[derive(Clone)]
enum Waker {
    Host(&'static str, Arc<Sharing>),
    Outside,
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
        let is_woken = |it: &Sleeper| it.futex == futex && it.side != self.side && it.waker.is_none();
        if !lock(&SLEEPERS).iter().any(is_woken) {
            return;
        }

        let waker = match self.side {
            Side::Host => with_kernel(|kernel| {
                kernel.session.sharing.handoffs.expect_outside_thread();
                Waker::Host(kernel.host().name, Arc::clone(&kernel.session.sharing))
            }),
            Side::Outside => Some(Waker::Outside),
        };
        for sleeper in lock(&SLEEPERS).iter_mut().filter(|it| is_woken(it)) {
            sleeper.waker.clone_from(&waker);
        }
    }

    pub(super) fn begin_wait(&self, futex: usize) {
        let mut sleepers = lock(&SLEEPERS);
        if sleepers.len() < sleepers.capacity() {
            sleepers.push(Sleeper { thread: identify_thread(), futex, side: self.side, waker: None });
        }
    }

    /// Ends a wait. If the other side has woken the thread, this notes its stack, unless `find_stack` returns
    /// `None`. So the session knows of an outside thread before that thread does any work for it.
    pub(super) fn end_wait(&self, find_stack: impl FnOnce() -> Option<StackKey>) {
        let mut sleepers = lock(&SLEEPERS);
        let position = sleepers.iter().position(|it| it.thread == identify_thread());
        let waker = position.and_then(|position| sleepers.swap_remove(position).waker);
        drop(sleepers);

        let Some(waker) = waker else { return };
        let Some(stack) = find_stack() else { return };
        match waker {
            Waker::Host(host, sharing) => sharing.handoffs.note(host, WakeUp::OutsideThread, stack),
            Waker::Outside => note_for_host(WakeUp::Host, stack),
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        IS_WATCHING.set(false);
    }
}

/// Notes a wake-up with the stack of the present host.
pub(super) fn note_for_host(wake_up: WakeUp, stack: StackKey) {
    with_kernel(|kernel| kernel.session.sharing.handoffs.note(kernel.host().name, wake_up, stack));
}

fn identify_thread() -> usize {
    IS_WATCHING.with(|flag| std::ptr::from_ref(flag).addr())
}
