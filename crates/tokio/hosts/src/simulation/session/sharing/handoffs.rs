//! The work that the hosts of a test hand to threads outside them, and the real time that those get for it.
//!
//! A host cannot tell in advance which thread will end its wait, so it first waits in real time. A test does
//! that in vain for at most 0.2 s, or for 3 s once an outside thread has worked for it. If an outside thread
//! ends a wait after that, the test is refused, too.
//!
//! Virtual time does not wait for such a thread. So before a failure is saved, its run is repeated with up to
//! 3 s of real pauses. If the thread answers in them, the test is refused, and does not fail.

use std::backtrace::Backtrace;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use rumormill_harness::callers::list_callers_in;
use rumormill_harness::stack_text::format_stack;
use rumormill_harness::thread_pool::lock;

use super::Finding;

/// The crates whose functions say nothing about the purpose of a wait.
const SYNC_CRATES: [&str; 2] = ["crossbeam", "parking_lot"];

/// The real time for which the hosts of a test may wait in vain for an outside thread, for each kind of wait.
/// Later waits are taken to be for their own threads and tasks.
const MAX_TIME_IN_VAIN: Duration = Duration::from_millis(100);
/// The same for signals, once a host has handed over work. A patient run may pause for as long in all.
const MAX_TIME_IN_VAIN_AFTER_HANDOFF: Duration = Duration::from_secs(3);

/// Maximum total of the pauses of a patient run if no host has handed over work.
const MAX_PAUSES_WITHOUT_HANDOFF: Duration = Duration::from_millis(500);

/// The pauses of a patient run: after a handler that has handed over work, and after any other.
const PAUSE_AFTER_HANDOFF: Duration = Duration::from_secs(2);
const USUAL_PAUSE: Duration = Duration::from_millis(10);

/// The time before a patient run in which outside threads can finish the work of earlier runs. A handoff to
/// a thread that is still busy wakes nothing, and so would get no long pause.
const TIME_FOR_EARLIER_WORK: Duration = Duration::from_millis(500);

/// What a thread waits for on a futex.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WaitKind {
    Lock,
    /// Work or a result, as on a channel or a condition variable.
    Signal,
}

#[derive(Default)]
pub(crate) struct Handoffs {
    /// The host of the first handoff, and its stack.
    first: OnceLock<(&'static str, Backtrace)>,
    /// Whether there was one since the last pause.
    has_new_handoff: AtomicBool,
    /// One for each [`WaitKind`].
    times_in_vain: Mutex<[Duration; 2]>,
    is_patient: AtomicBool,
    time_for_pauses: Mutex<Duration>,
}

impl Handoffs {
    /// Notes a handoff of the calling host.
    pub(crate) fn note(&self, host: &'static str) {
        self.first.get_or_init(|| (host, Backtrace::force_capture()));
        self.has_new_handoff.store(true, Ordering::Relaxed);
    }

    pub(crate) fn find_first_host(&self) -> Option<&'static str> {
        self.first.get().map(|(host, _)| *host)
    }

    /// Returns the functions in which a host has first dealt with an outside thread.
    pub(crate) fn list_first_callers(&self) -> Vec<String> {
        self.first.get().map_or_default(|(_, stack)| list_callers_in(&format_stack(stack)))
    }

    /// Returns the real time for which a host should still wait for an outside thread.
    pub(crate) fn find_time_left(&self, kind: WaitKind) -> Duration {
        let is_expected = kind == WaitKind::Signal && self.first.get().is_some();
        let limit = if is_expected { MAX_TIME_IN_VAIN_AFTER_HANDOFF } else { MAX_TIME_IN_VAIN };
        limit.saturating_sub(lock(&self.times_in_vain)[kind as usize])
    }

    /// Notes that no outside thread has ended a wait of this length.
    pub(crate) fn note_wait_in_vain(&self, kind: WaitKind, time: Duration) {
        lock(&self.times_in_vain)[kind as usize] += time;
    }

    /// Makes a *patient* run, which pauses after its handlers so that outside threads can answer.
    pub(crate) fn run_patiently<T>(&self, run: impl FnOnce() -> T) -> T {
        let has_handoff = self.first.get().is_some();
        if has_handoff {
            std::thread::sleep(TIME_FOR_EARLIER_WORK);
        }

        *lock(&self.time_for_pauses) =
            if has_handoff { MAX_TIME_IN_VAIN_AFTER_HANDOFF } else { MAX_PAUSES_WITHOUT_HANDOFF };
        self.has_new_handoff.store(false, Ordering::Relaxed);

        self.is_patient.store(true, Ordering::Relaxed);
        let result = run();
        self.is_patient.store(false, Ordering::Relaxed);
        result
    }

    /// Pauses after a handler if the run is patient, until an outside thread has answered.
    pub(crate) fn pause(&self, has_answer: impl Fn() -> bool) {
        if !self.is_patient.load(Ordering::Relaxed) {
            return;
        }

        let has_handoff = self.has_new_handoff.swap(false, Ordering::Relaxed);
        let mut time_left = lock(&self.time_for_pauses);
        let pause = if has_handoff { PAUSE_AFTER_HANDOFF } else { USUAL_PAUSE };
        let time_left_after_pause = time_left.saturating_sub(pause);
        while *time_left > time_left_after_pause && !has_answer() {
            std::thread::sleep(USUAL_PAUSE);
            *time_left = time_left.saturating_sub(USUAL_PAUSE);
        }
    }

    pub(super) fn find_outside_thread(&self) -> Option<Finding> {
        let host = self.find_first_host()?;
        let is_telling = |caller: &String| !SYNC_CRATES.iter().any(|name| caller.contains(name));
        Some(Finding::OutsideThread {
            host,
            function: self.list_first_callers().into_iter().find(is_telling),
        })
    }
}
