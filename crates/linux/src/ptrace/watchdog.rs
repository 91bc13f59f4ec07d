//! Ends the tracer's wait for a thread that does not stop by itself, because the thread computes or blocks in
//! an untrapped system call.
//!
//! waitpid(2) has no timeout. So a background thread periodically checks all tracers, and sends SIGSTOP to a
//! process that a tracer has been waiting for too long. The tracer discards this signal and completes any
//! call that it has cut short, so the program notices nothing.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::tracee::{TraceStop, Tracee, would_block};
use crate::system::lock;
use crate::system::proc::{list_threads, read_thread_state};

/// Real time until the next check, after one that a tracer has needed.
const SHORTEST_INTERVAL: Duration = Duration::from_millis(3);

/// Limits the real time between two checks. The plain version always uses the shortest interval; but most
/// checks then stop a thread that is about to stop anyway, or that only waits for a processor.
const LONGEST_INTERVAL: Duration = Duration::from_millis(24);

/// Each check that no tracer has needed lengthens the interval by one part in this many.
/// So it stays short while threads block often.
const BACKOFF_PARTS: u32 = 32;

/// Limits how long a running call is left alone: 2 to this power checks, at least 3 s.
const MAX_PATIENCE_DOUBLINGS: u32 = 10;

/// One entry per tracer. The watchdog thread exits when the list is empty.
static WATCHED_WAITS: Mutex<Vec<WatchedWait>> = Mutex::new(Vec::new());

/// A tracer's handle to the watchdog.
#[derive(Debug)]
pub(crate) struct Watchdog {
    shared: Arc<SharedWait>,
    /// Number of calls of `wait` so far.
    pub(crate) wait_count: u64,
    /// Number of times in a row that the watchdog has aborted a running call.
    restart_count: u32,
}

#[derive(Debug, Default)]
struct SharedWait {
    /// The waitpid(2) call in progress, packed as `wait_count << 32 | thread id`, or 0 if there is none.
    current: AtomicU64,
    /// The last such call during which the thread was found asleep.
    last_asleep: AtomicU64,
    /// Number of further checks for which a running thread is left alone in the next wait.
    patience: AtomicU64,
    /// Whether the tracer would have gone on waiting without the watchdog, at some time since the last check.
    was_needed: AtomicBool,
}

struct WatchedWait {
    shared: Weak<SharedWait>,
    wait_at_last_check: u64,
    /// Number of checks in a row that have found this wait again.
    stalled_checks: u64,
}

impl Watchdog {
    /// Registers a tracer, and starts the watchdog thread if it is not running.
    ///
    /// # Errors
    /// If the system refuses to start a thread.
    pub(crate) fn new() -> io::Result<Watchdog> {
        let mut waits = lock(&WATCHED_WAITS);
        if waits.is_empty() {
            std::thread::Builder::new().spawn(run_watchdog)?;
        }
        let shared = Arc::default();
        waits.push(WatchedWait { shared: Arc::downgrade(&shared), wait_at_last_check: 0, stalled_checks: 0 });
        Ok(Watchdog { shared, wait_count: 0, restart_count: 0 })
    }

    /// Waits for the next stop of a thread. The watchdog forces a stop after one or two intervals.
    pub(crate) fn wait(&mut self, tracee: Tracee) -> TraceStop {
        self.wait_count += 1;
        self.shared.current.store(self.wait_count << 32 | tracee.0 as u64, Ordering::SeqCst);
        let stop = tracee.wait();
        self.shared.current.store(0, Ordering::SeqCst);

        // A thread that stops at every call reports the exit of the interrupted one first, and the signal
        // only in the next wait.
        if stop == TraceStop::Syscall
            && self.found_asleep()
            && tracee.registers().as_ref().is_some_and(would_block)
        {
            self.shared.last_asleep.store((self.wait_count + 1) << 32, Ordering::SeqCst);
        }

        if self.shared.patience.swap(0, Ordering::Relaxed) == 0 {
            self.restart_count = 0;
        }
        stop
    }

    /// Returns whether the thread was asleep in a system call during the last wait.
    /// No other thread of the node runs, so it was blocked.
    pub(crate) fn found_asleep(&self) -> bool {
        self.shared.last_asleep.load(Ordering::SeqCst) >> 32 == self.wait_count & u64::from(u32::MAX)
    }

    /// Gives a call that the watchdog has aborted twice as much time for its next try.
    /// Some calls undo their work if they are interrupted.
    pub(crate) fn extend_next_wait(&mut self) {
        self.restart_count = (self.restart_count + 1).min(MAX_PATIENCE_DOUBLINGS);
        self.shared.patience.store(1 << self.restart_count, Ordering::Relaxed);
    }

    /// Asks for frequent checks, because a thread has had to be preempted.
    pub(crate) fn note_preemption(&self) {
        self.shared.was_needed.store(true, Ordering::Relaxed);
    }

    /// Returns once the signals for all earlier waits have been sent.
    pub(crate) fn flush(&self) {
        drop(lock(&WATCHED_WAITS));
    }
}

fn run_watchdog() {
    let mut interval = SHORTEST_INTERVAL;
    loop {
        std::thread::sleep(interval);
        let mut waits = lock(&WATCHED_WAITS);
        waits.retain_mut(WatchedWait::interrupt_if_stalled);
        if waits.is_empty() {
            return;
        }

        interval = (interval + interval / BACKOFF_PARTS).min(LONGEST_INTERVAL);
        for shared in waits.iter().filter_map(|wait| wait.shared.upgrade()) {
            if shared.was_needed.swap(false, Ordering::Relaxed) {
                interval = SHORTEST_INTERVAL;
            }
        }
    }
}

impl WatchedWait {
    /// Interrupts the tracee if the tracer has been in the same waitpid(2) call since the last check.
    /// Returns false if the tracer is gone.
    fn interrupt_if_stalled(&mut self) -> bool {
        let Some(shared) = self.shared.upgrade() else { return false };
        let wait = shared.current.load(Ordering::SeqCst);
        let is_stalled = wait != 0 && wait == std::mem::replace(&mut self.wait_at_last_check, wait);
        self.stalled_checks = if is_stalled { self.stalled_checks + 1 } else { 0 };
        if !is_stalled {
            return true;
        }

        let thread = wait as i32; // The low half holds the thread id.
        let state = read_thread_state(thread);

        // In the state `t` the thread has stopped, and its tracer only waits for a processor.
        let is_stuck = !matches!(state, 'R' | 't');
        shared.was_needed.fetch_or(is_stuck, Ordering::Relaxed);
        if state == 'S' {
            shared.last_asleep.store(wait, Ordering::SeqCst);
        }
        if state == 'S' || (state == 'R' && self.stalled_checks > shared.patience.load(Ordering::Relaxed)) {
            _ = kill(Pid::from_raw(thread), Signal::SIGSTOP);
        }

        if is_stuck && self.stalled_checks > 1 {
            // The thread may be in an exit or exec.
            // The kernel reports those only once its siblings are reaped.
            let siblings = list_threads(thread).into_iter().skip(1);
            let zombies = siblings.filter(|sibling| *sibling != thread && read_thread_state(*sibling) == 'Z');
            for zombie in zombies {
                Tracee(zombie).reap();
            }
        }
        true
    }
}
