//! System calls and deadlines of the blocked threads of a process.

use std::collections::{BTreeMap, BTreeSet};

use rustix::thread::sched_yield;

use super::calls::{Syscall, SyscallTimeout};
use super::environment::VirtualEnvironment;
use super::threads::{BlockedThread, ThreadProbe};
use super::tracer::{Ptracer, ThreadKey};

/// Time that is added to every wait, in nanoseconds. Linux delays timeouts by up to 50 us unless a program changes this timer slack
/// (prctl(2)). With this slack, even a sleep of length 0 advances virtual time.
const TIMER_SLACK: u64 = 50_000;

/// The wait of each blocked thread, by thread id.
#[derive(Debug, Default)]
pub(super) struct Waits(BTreeMap<i32, Wait>);

/// The wait of a blocked thread.
#[derive(Clone, Debug)]
pub(super) struct Wait {
    pub(super) thread: BlockedThread,
    /// Deadline in virtual time.
    deadline: Option<u64>,
    /// Whether the kernel's timeout could end the wait in real time.
    has_real_timeout: bool,
    /// Whether the tracer has stopped the thread since the last check. The thread then has run a little, and repeats the same system call.
    was_stopped: bool,
}

/// Returns the deadline of a system call that starts at the current instant, in virtual time.
pub(super) fn call_deadline(call: &Syscall, environment: &VirtualEnvironment) -> Option<u64> {
    let now = environment.clock.now();
    let deadline = match call.timeout(&environment.memory) {
        SyscallTimeout::None => return None,
        SyscallTimeout::After(nanos) => now.saturating_add(nanos),
        SyscallTimeout::At(clock, nanos) => environment.clock.to_virtual_time(clock, nanos).max(now),
    };
    Some(deadline.saturating_add(TIMER_SLACK))
}

impl Wait {
    fn new(id: i32, thread: BlockedThread, tracer: &Ptracer, environment: &VirtualEnvironment) -> Wait {
        if thread.call.is_nanosleep()
            && let Some(deadline) = tracer.sleep_deadline(id)
        {
            return Wait { thread, deadline: Some(deadline), has_real_timeout: false, was_stopped: false };
        }
        // Only a duration can end in real time: a deadline on the virtual clock lies far in the future of the real clock.
        let has_real_timeout = matches!(thread.call.timeout(&environment.memory), SyscallTimeout::After(_));
        let deadline = call_deadline(&thread.call, environment);
        Wait { thread, deadline, has_real_timeout, was_stopped: false }
    }
}

impl Waits {
    /// Records the waits of all blocked threads. A thread that has not run since the last check keeps its deadline.
    pub(super) fn update(
        &mut self,
        threads: BTreeMap<i32, BlockedThread>,
        tracer: &Ptracer,
        environment: &VirtualEnvironment,
    ) {
        let mut previous = std::mem::take(&mut self.0);
        let wait = |(id, thread): (i32, BlockedThread)| {
            let is_same =
                |wait: &Wait| wait.thread == thread || (wait.was_stopped && wait.thread.call == thread.call);
            let wait = match previous.remove(&id).filter(is_same) {
                Some(same) => Wait { thread, was_stopped: false, ..same },
                None => Wait::new(id, thread, tracer, environment),
            };
            (id, wait)
        };
        self.0 = threads.into_iter().map(wait).collect();
    }

    /// Removes the timeouts of all waits that could end in real time. Returns `true` if no wait could, or if all these threads are blocked
    /// again, in the same calls without timeouts.
    pub(super) fn remove_real_timeouts(
        &mut self,
        tracer: &mut Ptracer,
        threads: &mut ThreadProbe,
        environment: &mut VirtualEnvironment,
    ) -> bool {
        /// Number of times that the simulator gives a thread time to repeat its call.
        const YIELDS: u32 = 3;
        let mut all_blocked = true;
        for (id, wait) in self.0.iter_mut().filter(|(_, wait)| wait.has_real_timeout) {
            let Some(stopped) = tracer.stop_if_blocked(*id, environment) else {
                all_blocked = false;
                continue;
            };
            wait.thread.call = stopped.repeat_without_timeout(&wait.thread.call, &environment.memory);
            wait.has_real_timeout = false;
            // The thread only repeats its call, and wakes no other thread. So the other threads need not be checked again.
            let blocked = (0..YIELDS).find_map(|_| {
                sched_yield();
                threads.blocked_again(*id, &wait.thread.call)
            });
            wait.was_stopped = blocked.is_none();
            match blocked {
                Some(thread) => wait.thread = thread,
                None => all_blocked = false,
            }
        }
        all_blocked
    }

    /// Parks all threads whose waits the scheduler can end, if the simulator schedules the process. Returns whether any thread was parked.
    pub(super) fn park(&mut self, tracer: &mut Ptracer, environment: &mut VirtualEnvironment) -> bool {
        let count = self.0.len();
        self.0.retain(|id, wait| !tracer.park(*id, &wait.thread.call, wait.deadline, environment));
        self.0.len() < count
    }

    /// Returns the thread with the earliest deadline that has passed, and this deadline. Go's monitor thread comes last, because it only
    /// checks the other threads.
    pub(super) fn next_due(
        &self,
        now: u64,
        monitor: Option<i32>,
        tracer: &Ptracer,
    ) -> Option<(u64, ThreadKey)> {
        let due = self.0.iter().filter_map(|(id, wait)| Some((wait.deadline?, tracer.key(*id))));
        let due = due.filter(|(deadline, _)| *deadline <= now);
        due.min_by_key(|(deadline, key)| (monitor == Some(key.1), *deadline, *key))
    }

    /// Removes threads that are parked or have ended.
    pub(super) fn retain(&mut self, unparked: &BTreeSet<i32>) {
        self.0.retain(|id, _| unparked.contains(id));
    }

    /// Returns whether all these threads have been blocked since the last check, without running in between.
    pub(super) fn are_still_blocked(&self, unparked: &BTreeSet<i32>, threads: &mut ThreadProbe) -> bool {
        unparked.iter().all(|id| self.0.get(id).is_some_and(|wait| threads.is_blocked(*id, &wait.thread)))
    }

    /// Records that the tracer has stopped a thread, which therefore repeats its system call.
    pub(super) fn mark_stopped(&mut self, thread: i32) {
        if let Some(wait) = self.0.get_mut(&thread) {
            wait.was_stopped = true;
        }
    }

    /// Returns the deadline of a thread, if it has one.
    pub(super) fn deadline(&self, thread: i32) -> Option<u64> {
        self.0.get(&thread)?.deadline
    }

    /// Removes the wait of a thread.
    pub(super) fn remove(&mut self, thread: i32) -> Option<Wait> {
        self.0.remove(&thread)
    }

    /// Returns the earliest deadline.
    pub(super) fn first_deadline(&self) -> Option<u64> {
        self.0.values().filter_map(|wait| wait.deadline).min()
    }

    /// Adapts all deadlines after virtual time has been reset to 0. `elapsed` is the virtual time before the reset, in nanoseconds.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        let deadlines = self.0.values_mut().filter_map(|wait| wait.deadline.as_mut());
        deadlines.for_each(|deadline| *deadline -= elapsed.min(*deadline));
    }
}
