//! Ends the tracer's wait for a thread that does not stop by itself, because the thread computes or blocks in an untrapped system call.
//!
//! waitpid(2) has no timeout. So a background thread periodically checks all tracers, and sends SIGSTOP to a process that a tracer has been
//! waiting for too long. The tracer discards this signal, so the program notices nothing.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::tracee::{TraceStop, Tracee};
use crate::process::child::spawn_io_thread;
use crate::process::lock;
use crate::process::process_tree::{list_threads, read_thread_state};

/// Real time between two checks by the watchdog thread.
const CHECK_INTERVAL: Duration = Duration::from_millis(3);

/// One entry per tracer. The watchdog thread exits when the list is empty.
static WATCHED_WAITS: Mutex<Vec<WatchedWait>> = Mutex::new(Vec::new());

/// A tracer's handle to the watchdog.
#[derive(Debug)]
pub(super) struct Watchdog {
    /// The waitpid(2) call in progress, packed as `wait_count << 32 | thread id`, or 0 if there is none.
    current_wait: Arc<AtomicU64>,
    /// Number of calls of `wait` so far.
    pub(super) wait_count: u64,
}

struct WatchedWait {
    current_wait: Weak<AtomicU64>,
    wait_at_last_check: u64,
    was_signalled: bool,
}

impl Watchdog {
    /// Registers a tracer, and starts the watchdog thread if it is not running.
    ///
    /// # Errors
    /// If the system refuses to start a thread.
    pub(super) fn new() -> io::Result<Watchdog> {
        let mut waits = lock(&WATCHED_WAITS);
        if waits.is_empty() {
            spawn_io_thread(run_watchdog)?;
        }
        let current_wait = Arc::default();
        let weak = Arc::downgrade(&current_wait);
        waits.push(WatchedWait { current_wait: weak, wait_at_last_check: 0, was_signalled: false });
        Ok(Watchdog { current_wait, wait_count: 0 })
    }

    /// Waits for the next stop of a thread. The watchdog forces a stop after a few milliseconds.
    pub(super) fn wait(&mut self, tracee: Tracee) -> TraceStop {
        self.wait_count += 1;
        self.current_wait.store(self.wait_count << 32 | tracee.0 as u64, Ordering::Relaxed);
        let stop = tracee.wait();
        self.current_wait.store(0, Ordering::Relaxed);
        stop
    }
}

fn run_watchdog() {
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let mut waits = lock(&WATCHED_WAITS);
        waits.retain_mut(WatchedWait::interrupt_if_stalled);
        if waits.is_empty() {
            return;
        }
    }
}

impl WatchedWait {
    /// Interrupts the tracee if the tracer has been in the same waitpid(2) call since the last check. Returns false if the tracer is gone.
    fn interrupt_if_stalled(&mut self) -> bool {
        let Some(current_wait) = self.current_wait.upgrade() else { return false };
        let wait = current_wait.load(Ordering::Relaxed);
        let is_stalled = wait != 0 && wait == self.wait_at_last_check;
        let thread = wait as i32; // The low half holds the thread id.
        if is_stalled && self.was_signalled && read_thread_state(thread) != 'R' {
            // SIGSTOP did not help, so the thread may be in an exit or exec. The kernel reports those only once its siblings are reaped.
            let siblings = list_threads(thread).into_iter().skip(1);
            let zombies = siblings.filter(|sibling| *sibling != thread && read_thread_state(*sibling) == 'Z');
            zombies.for_each(|zombie| Tracee(zombie).reap());
        } else if is_stalled {
            _ = kill(Pid::from_raw(thread), Signal::SIGSTOP);
        }
        (self.wait_at_last_check, self.was_signalled) = (wait, is_stalled);
        true
    }
}
