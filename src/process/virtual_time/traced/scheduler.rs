//! Decides which thread of a program with many threads runs next. One thread runs at a time, and the order is deterministic.
//!
//! The kernel's order would differ from run to run, and each check of a sleeping thread costs several reads under /proc. So the simulator
//! answers the system calls with which threads sleep or wait for each other. A waiting thread stays stopped at its system call (it is
//! parked), and costs nothing until its deadline or until it is woken. Waits for anything outside of the process, such as input, are left
//! to the kernel.
//!
//! This module does not know ptrace. The [tracer](super::tracer) asks the scheduler what to do with a thread, and which thread to resume.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use nix::sys::signal::Signal;

use super::calls::Syscall;
use super::environment::VirtualEnvironment;
use super::futex::{Futex, FutexOp, Futexes, MATCH_ANY};
use super::tracer::ThreadKey;
use super::waits::call_deadline;

/// The parked threads of a process, which the simulator keeps stopped. Each of them is waiting or ready to run.
#[derive(Debug, Default)]
pub(super) struct Scheduler {
    futexes: Futexes,
    waiting: BTreeMap<i32, ParkedWait>,
    deadlines: BTreeSet<Deadline>,
    ready: VecDeque<(i32, Resume)>,
}

/// A waiting thread.
#[derive(Clone, Copy, Debug)]
struct ParkedWait {
    thread: ThreadKey,
    deadline: Option<u64>,
    /// Result of the thread's system call if the wait ends at its deadline.
    result: i64,
}

/// The end of a thread's wait in virtual time. If two waits end at the same instant, the older thread comes first.
type Deadline = (u64, ThreadKey);

/// How a stopped thread is resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Resume {
    /// The thread continues without a change.
    Unchanged,
    /// The thread is new, and continues from the stop before its first instruction.
    Begin,
    /// The thread's system call returns this result.
    Return(i64),
    /// The thread receives this signal.
    Signal(Signal),
}

/// What to do with a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyscallAction {
    /// The kernel carries out the system call.
    Kernel,
    /// The system call is skipped, and returns this result.
    Return(i64),
    /// The thread is parked: it stays stopped until the scheduler resumes it.
    Park,
}

/// Error results of system calls.
const EAGAIN: i64 = -11;
const ETIMEDOUT: i64 = -110;

impl Scheduler {
    /// Whether the scheduler can end this system call, which is so for sleeps and futex waits.
    pub(super) fn can_handle(call: &Syscall) -> bool {
        call.is_sleep() || matches!(FutexOp::decode(call), Some((_, FutexOp::Wait { .. })))
    }

    /// Decides what to do with a system call that a thread is about to make.
    pub(super) fn on_syscall(
        &mut self,
        thread: ThreadKey,
        call: &Syscall,
        environment: &VirtualEnvironment,
    ) -> SyscallAction {
        if call.is_sleep() {
            // If the address of the time is invalid, the kernel returns an error.
            let Some(deadline) = call_deadline(call, environment) else { return SyscallAction::Kernel };
            self.park(thread, call, Some(deadline));
            return SyscallAction::Park;
        }
        if call.is_yield() {
            // If no parked thread is ready, the kernel may run a thread that is not parked.
            if self.ready.is_empty() {
                return SyscallAction::Kernel;
            }
            self.ready.push_back((thread.1, Resume::Return(0)));
            return SyscallAction::Park;
        }
        let Some((futex, operation)) = FutexOp::decode(call) else { return SyscallAction::Kernel };
        let word = |address| environment.memory.read_u32(address);
        let woken = match operation {
            FutexOp::Wait { value, .. } => {
                return match word(futex.address) {
                    None => SyscallAction::Kernel,
                    Some(word) if word != value => SyscallAction::Return(EAGAIN),
                    Some(_) => {
                        self.park(thread, call, call_deadline(call, environment));
                        SyscallAction::Park
                    }
                };
            }
            FutexOp::Wake { count, mask } => self.wake(futex, count, mask),
            FutexOp::Requeue { expected: Some(expected), .. } if word(futex.address) != Some(expected) => 0,
            FutexOp::Requeue { wake, requeue, to, .. } => {
                self.wake(futex, wake, MATCH_ANY) + self.futexes.requeue(futex, requeue, to)
            }
            FutexOp::WakeAndChange { wake, wake_other, other, change } => {
                let Some((changed, wakes)) = word(other.address).map(|word| change.apply(word)) else {
                    return SyscallAction::Kernel;
                };
                // Reading and writing the word need not be atomic, because no other thread is running.
                if environment.memory.write(other.address, &changed.to_le_bytes()).is_err() {
                    return SyscallAction::Kernel;
                }
                let woken = self.wake(futex, wake, MATCH_ANY);
                let others = if wakes { self.wake(other, wake_other, MATCH_ANY) } else { 0 };
                return SyscallAction::Return((woken + others) as i64);
            }
        };
        // If no parked thread was woken, the kernel makes the call: threads may be waiting in the kernel, and the kernel reports invalid
        // arguments.
        if woken == 0 { SyscallAction::Kernel } else { SyscallAction::Return(woken as i64) }
    }

    /// Parks a thread that waits in this system call, which is a sleep or a futex wait.
    pub(super) fn park(&mut self, thread: ThreadKey, call: &Syscall, deadline: Option<u64>) {
        let mut result = 0;
        if let Some((futex, FutexOp::Wait { value, mask })) = FutexOp::decode(call) {
            self.futexes.add(thread.1, futex, value, mask);
            result = ETIMEDOUT;
        }
        self.deadlines.extend(deadline.map(|deadline| (deadline, thread)));
        self.waiting.insert(thread.1, ParkedWait { thread, deadline, result });
    }

    /// Queues a thread to be resumed.
    pub(super) fn add_ready(&mut self, thread: i32, resume: Resume) {
        self.remove_wait(thread);
        self.ready.push_back((thread, resume));
    }

    /// Removes the next thread to resume, and returns it.
    pub(super) fn take_next(&mut self) -> Option<(i32, Resume)> {
        self.ready.pop_front()
    }

    /// Removes a thread that has ended.
    pub(super) fn remove(&mut self, thread: i32) {
        self.remove_wait(thread);
        self.ready.retain(|(id, _)| *id != thread);
    }

    /// Wakes threads that the kernel would have woken when another thread ended.
    pub(super) fn wake_after_exit(&mut self, environment: &VirtualEnvironment) {
        let woken = self.futexes.wake_changed(|address| environment.memory.read_u32(address));
        self.make_ready(woken);
    }

    /// Returns the earliest deadline.
    pub(super) fn first_deadline(&self) -> Option<Deadline> {
        self.deadlines.first().copied()
    }

    /// Ends the wait of a thread at its deadline. Returns whether the thread was waiting.
    pub(super) fn time_out(&mut self, thread: i32) -> bool {
        let wait = self.remove_wait(thread);
        self.ready.extend(wait.map(|ParkedWait { result, .. }| (thread, Resume::Return(result))));
        wait.is_some()
    }

    /// Returns the deadline of a waiting thread, if it has one.
    pub(super) fn deadline(&self, thread: i32) -> Option<u64> {
        self.waiting.get(&thread)?.deadline
    }

    pub(super) fn is_waiting(&self, thread: i32) -> bool {
        self.waiting.contains_key(&thread)
    }

    /// Returns all waiting threads, oldest first.
    pub(super) fn waiting(&self) -> Vec<i32> {
        let mut threads: Vec<ThreadKey> = self.waiting.values().map(|wait| wait.thread).collect();
        threads.sort_unstable();
        threads.into_iter().map(|(_, thread)| thread).collect()
    }

    fn wake(&mut self, futex: Futex, count: u32, mask: u32) -> usize {
        let woken = self.futexes.wake(futex, count, mask);
        self.make_ready(woken)
    }

    fn make_ready(&mut self, threads: Vec<i32>) -> usize {
        let count = threads.len();
        threads.into_iter().for_each(|thread| self.add_ready(thread, Resume::Return(0)));
        count
    }

    fn remove_wait(&mut self, thread: i32) -> Option<ParkedWait> {
        let wait = self.waiting.remove(&thread)?;
        self.futexes.remove(thread);
        wait.deadline.map(|deadline| self.deadlines.remove(&(deadline, wait.thread)));
        Some(wait)
    }
}
