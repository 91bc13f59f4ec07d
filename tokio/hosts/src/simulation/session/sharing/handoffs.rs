//! The wake-ups between a host and a thread outside it, and which of them hand over work.
//!
//! Any two threads may contend for a lock in a static, by chance. A futex does not tell that from a wait for
//! work or for its result, but the stack of the waiting thread does. Stacks get their names only when the
//! test ends, because that is slow.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use rumormill_engine::base::thread_pool::lock;
use rumormill_engine::internal::hosts::{format_stack, list_callers_in};

use super::Finding;

/// Parts of the names of the functions in which a thread waits for a signal: condition variables of std and
/// parking_lot, and `thread::park`, on which channels and executors build.
const SIGNAL_WAITS: [&str; 5] = [
    "::condvar::",
    "std::thread::park",
    "std::thread::functions::park",
    "thread::Thread::park",
    "thread::Thread>::park",
];
/// The same for locks. Those may be taken within the functions above, or use them.
const LOCK_WAITS: [&str; 3] = ["lock_contended", "lock_slow", "::initialize_or_wait"];

/// The crates whose functions say nothing about the purpose of a wait.
const SYNC_CRATES: [&str; 2] = ["crossbeam", "parking_lot"];

/// The real time for which the hosts of a test may wait in vain for an outside thread, for each kind of wait.
/// Later waits are taken to be for their own threads and tasks.
const MAX_TIME_IN_VAIN: Duration = Duration::from_millis(100);
/// The same for signals, once a host and an outside thread have woken each other.
const MAX_TIME_IN_VAIN_AFTER_WAKE_UP: Duration = Duration::from_secs(3);

/// What a thread waits for on a futex.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WaitKind {
    Lock,
    /// Work or a result, as on a channel or a condition variable.
    Signal,
}

/// The innermost return addresses of a stack.
pub(crate) type StackKey = [usize; 24];

/// What was woken. Each kind says whose stack is noted. A report prefers the earlier kinds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WakeUp {
    /// It works for a host, and an outside thread has woken it.
    Host,
    /// It works for a host, and has woken an event loop outside it.
    EventLoop,
    /// It is an outside thread, and a host has woken it.
    OutsideThread,
}

#[derive(Default)]
pub(crate) struct Handoffs {
    stacks: Mutex<BTreeMap<(WakeUp, StackKey), Sample>>,
    /// The stack of a host at the first wake-up. A thread that is woken notes its own only when it gets a
    /// core.
    first_of_host: OnceLock<Backtrace>,
    /// One for each [`WaitKind`].
    times_in_vain: Mutex<[Duration; 2]>,
}

/// The first wake-up with a certain stack.
struct Sample {
    host: &'static str,
    stack: Backtrace,
}

impl Handoffs {
    /// Notes a wake-up with the stack of the calling thread.
    pub(crate) fn note(&self, host: &'static str, wake_up: WakeUp, key: StackKey) {
        self.expect_outside_thread();
        lock(&self.stacks)
            .entry((wake_up, key))
            .or_insert_with(|| Sample { host, stack: Backtrace::force_capture() });
    }

    /// Notes that the calling host may wait for an outside thread from now on.
    pub(crate) fn expect_outside_thread(&self) {
        self.first_of_host.get_or_init(Backtrace::force_capture);
    }

    /// Returns the functions in which a host has first dealt with an outside thread.
    pub(crate) fn list_first_callers(&self) -> Vec<String> {
        self.first_of_host.get().map(|stack| list_callers_in(&format_stack(stack))).unwrap_or_default()
    }

    /// Returns the real time for which a host should still wait for an outside thread.
    pub(crate) fn find_time_left(&self, kind: WaitKind) -> Duration {
        let is_expected = kind == WaitKind::Signal && self.first_of_host.get().is_some();
        let limit = if is_expected { MAX_TIME_IN_VAIN_AFTER_WAKE_UP } else { MAX_TIME_IN_VAIN };
        limit.saturating_sub(lock(&self.times_in_vain)[kind as usize])
    }

    /// Notes that no outside thread has ended a wait of this length.
    pub(crate) fn note_wait_in_vain(&self, kind: WaitKind, time: Duration) {
        lock(&self.times_in_vain)[kind as usize] += time;
    }

    /// Returns the first wake-up that has handed over work, and forgets all.
    pub(super) fn find_outside_thread(&self) -> Option<Finding> {
        let stacks = std::mem::take(&mut *lock(&self.stacks));
        stacks.into_iter().find_map(|((wake_up, _), Sample { host, stack })| {
            let stack = format_stack(&stack);
            if wake_up != WakeUp::EventLoop && !is_waiting_for_signal(&stack) {
                return None;
            }

            let mut callers = list_callers_in(&stack).into_iter();
            let function = callers.find(|caller| !has_any(caller, &SYNC_CRATES));
            Some(Finding::OutsideThread { host, function })
        })
    }
}

fn is_waiting_for_signal(stack: &str) -> bool {
    has_any(stack, &SIGNAL_WAITS) && !has_any(stack, &LOCK_WAITS)
}

fn has_any(text: &str, names: &[&str]) -> bool {
    names.iter().any(|name| text.contains(name))
}
