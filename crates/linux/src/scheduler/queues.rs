//! Decides which thread of a node runs next.
//! This module keeps the queues; it neither stops nor resumes a thread.
//!
//! Ready threads run in FIFO order. When none is left, blocked threads retry their calls, oldest first,
//! unless nothing has happened since their last attempt. A [watched](crate::scheduler::watches) thread is
//! left out while its retry would block, which does not change the order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;

use rumormill_node::base::hash::IndexMap;

use super::futex::Futexes;
use super::polling::PollHistory;
use super::wait_start::WaitStart;
use super::watches::Watches;
use crate::ptrace::tracee::{TraceStop, Tracee};
use crate::table::Syscall;

/// A thread's sequence number in order of creation.
/// Unlike the kernel's thread id, it is the same in every run.
pub(crate) type ThreadId = u32;

/// The threads of all processes of a node.
#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    /// The node's time, in nanoseconds.
    pub(crate) now: u64,
    pub(crate) threads: IndexMap<ThreadId, Thread>,
    pub(super) futexes: Futexes,
    /// The threads that wait for a mutex with priority inheritance, in the order of their arrival.
    pub(super) lock_waiters: Vec<ThreadId>,
    pub(super) watches: Watches,
    /// The processes and descriptors to which files were moved for calls that have ended since.
    pub(super) unused_moved_fds: Vec<(i32, u32)>,
    /// For each process in Go, its monitor thread if that [sleeps longer](super::go_runtime) than it has
    /// asked to.
    pub(super) sleeping_monitors: IndexMap<i32, ThreadId>,
    next_id: ThreadId,
    ready: VecDeque<(ThreadId, Action)>,
    deadlines: BTreeSet<(u64, ThreadId)>,
    /// Threads that wait with [`WaitKind::Blocked`], with the epoch of their last attempt.
    blocked: BTreeMap<ThreadId, u64>,
    /// Blocked threads whose files the tracer polls.
    /// They are not in `blocked`, so the scheduler does not scan idle threads.
    set_aside: BTreeMap<ThreadId, u64>,
    /// Threads that wait with [`WaitKind::Throttled`], in the order in which they began to.
    pub(super) throttled: Vec<ThreadId>,
    /// The epoch in which the watched files were last polled.
    polled_epoch: u64,
    /// Incremented by every event that may unblock a thread.
    /// A blocked thread retries its call at most once per epoch.
    epoch: u64,
    /// The original deadline of each polling thread whose sleep was extended.
    original_deadlines: IndexMap<ThreadId, u64>,
    last_input_at: u64,
    /// Whether the sleep of any polling thread was ever extended.
    pub(crate) has_overslept: bool,
}

#[derive(Debug)]
pub(crate) struct Thread {
    pub(crate) tracee: Tracee,
    pub(crate) pid: i32,
    /// The system call that the thread has begun and that may block.
    pub(crate) pending: Option<PendingCall>,
    /// Whether the thread stops at its next system call even if the filter does not trap it.
    pub(crate) stops_at_next_call: bool,
    /// Whether the watchdog has found the thread blocked in its current call, so that no forecast for that
    /// call can be trusted.
    pub(crate) has_blocked_in_kernel: bool,
    /// While the thread waits to open a named pipe, the end of the pipe that stands in for it.
    pub(crate) fifo_end: Option<File>,
    pub(crate) polls: PollHistory,
    /// Address of the list of robust mutexes that the thread holds, or 0.
    pub(crate) robust_list: u64,
    /// The kind of the current wait, and its deadline in nanoseconds of virtual time.
    pub(crate) wait: Option<(WaitKind, Option<u64>)>,
    pub(crate) wait_start: WaitStart,
}

/// A system call that has not returned yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PendingCall {
    pub(crate) call: Syscall,
    pub(crate) deadline: Option<u64>,
    /// Number of bytes that earlier attempts have transferred.
    pub(crate) bytes_done: u64,
    /// Whether the thread has already waited for this call.
    pub(crate) has_waited: bool,
    /// The descriptor that the call uses instead of its first argument, because another thread has closed
    /// that one.
    pub(crate) moved_fd: Option<u32>,
}

impl PendingCall {
    pub(crate) fn new(call: Syscall, deadline: Option<u64>) -> PendingCall {
        PendingCall { call, deadline, bytes_done: 0, has_waited: false, moved_fd: None }
    }

    /// Returns the call with the descriptor that its file has now.
    pub(crate) fn moved_call(&self) -> Syscall {
        self.moved_fd.map_or(self.call, |fd| self.call.with_argument(0, fd.into()))
    }

    /// Returns whether the call has a timeout of zero.
    pub(crate) fn is_poll(&self) -> bool {
        self.deadline == Some(0) && !self.has_waited
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WaitKind {
    /// A sleep or a futex. The simulator knows when these end.
    Parked,
    /// Any other blocking call. The call must be retried to find out whether it can complete.
    Blocked,
    /// A forced sleep of a thread that busy-polls or spins on the clock.
    Throttled,
    /// A forced sleep that the fault `stall` has drawn.
    Stalled,
    /// A loop without a system call, whose thread has been [parked](crate::scheduler::spins).
    Spinning,
    /// A sync of the simulated disk. No signal interrupts it.
    Sync,
    /// A wait for the process with this pid: after vfork(2), until the child execs or exits; in an exiting
    /// main thread, until the other threads have ended.
    Process(i32),
}

/// What happens next to a stopped thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// The thread runs until its next stop.
    Continue,
    /// The thread receives this signal.
    Deliver(i32),
    /// The system call returns this result.
    Return(i64),
    /// The kernel carries out the system call, unless it would block.
    Attempt,
    /// The thread tries its blocked call again, or receives a signal that interrupts the call.
    Retry,
    /// The call that has started a thread or process returns this virtual id.
    ReturnChild(i32),
    /// The system call times out.
    TimeOut,
    /// Another thread runs, because this one waits, has yielded or has ended.
    Switch,
    /// The thread has stopped for another reason than was expected, and the tracer handles that stop.
    Stopped(TraceStop),
}

/// Returns the action with which a call fails.
pub(crate) fn fail(errno: i32) -> Action {
    Action::Return((-errno).into())
}

impl Scheduler {
    /// Registers a new thread, and appends it to the ready queue.
    pub(crate) fn add(&mut self, tracee: Tracee, pid: i32) {
        let polls = PollHistory::default();
        let thread = Thread {
            tracee,
            pid,
            pending: None,
            stops_at_next_call: false,
            has_blocked_in_kernel: false,
            fifo_end: None,
            polls,
            robust_list: 0,
            wait: None,
            wait_start: WaitStart::default(),
        };

        self.threads.insert(self.next_id, thread);
        self.ready.push_back((self.next_id, Action::Continue));
        self.next_id += 1;
    }

    pub(crate) fn remove(&mut self, id: ThreadId) {
        self.end_wait(id);
        self.watches.remove(id);
        if let Some(thread) = self.threads.swap_remove(&id).filter(|thread| thread.tracee.0 == thread.pid) {
            self.watches.forget_process(thread.pid);
            self.sleeping_monitors.swap_remove(&thread.pid);
        }
        self.ready.retain(|(ready_id, _)| *ready_id != id);
        self.retry_blocked();
    }

    pub(crate) fn thread(&mut self, id: ThreadId) -> &mut Thread {
        self.threads.get_mut(&id).expect("threads that have ended are in no queue")
    }

    /// Returns the threads that satisfy a predicate, the oldest first.
    pub(crate) fn find_threads(&self, predicate: impl Fn(&Thread) -> bool) -> Vec<ThreadId> {
        let threads = self.threads.iter().filter(|(_, thread)| predicate(thread));
        let mut ids: Vec<ThreadId> = threads.map(|(id, _)| *id).collect();
        ids.sort_unstable();
        ids
    }

    pub(crate) fn first_throttled(&self) -> Option<ThreadId> {
        self.throttled.first().copied()
    }

    pub(crate) fn list_stall_ends(&self) -> impl Iterator<Item = u64> {
        let waits = self.threads.values().filter_map(|thread| thread.wait);
        waits.filter(|(kind, _)| *kind == WaitKind::Stalled).filter_map(|(_, deadline)| deadline)
    }

    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Pops the next ready thread with its action.
    /// If none is ready, picks a blocked thread that is due for a retry.
    pub(crate) fn take_next(&mut self) -> Option<(ThreadId, Action)> {
        if self.ready.is_empty() {
            self.poll_watches();
            self.wake_for_retry(|_| true);
        }
        self.ready.pop_front()
    }

    /// Wakes the oldest blocked thread that is due for a retry and whose call satisfies `is_wanted_call`.
    /// Returns `false` if there is none.
    pub(crate) fn wake_for_retry(&mut self, is_wanted_call: fn(&Syscall) -> bool) -> bool {
        let has_wanted_call =
            |id: &ThreadId| self.threads[id].pending.is_some_and(|pending| is_wanted_call(&pending.call));
        let due = self.blocked.iter().find(|(id, epoch)| **epoch < self.epoch && has_wanted_call(id));
        let Some((id, _)) = due else { return false };
        self.wake(*id, Action::Retry);
        true
    }

    /// Makes a thread yield to all ready threads and to all blocked threads that are due for a retry.
    /// It later resumes with `action`.
    pub(crate) fn yield_to_others(&mut self, id: ThreadId, action: Action) -> Action {
        self.poll_watches();
        // Any thread that runs first may unblock a watched thread before the turn of that thread.
        if self.has_ready() || self.blocked.values().any(|epoch| *epoch < self.epoch) {
            self.blocked.extend(std::mem::take(&mut self.set_aside));
            let due = self.blocked.iter().filter(|(_, epoch)| **epoch < self.epoch);
            for due_id in due.map(|(id, _)| *id).collect::<Vec<_>>() {
                self.wake(due_id, Action::Retry);
            }
        }

        self.ready.push_back((id, action));
        Action::Switch
    }

    /// Makes a thread ready. A thread that is blocked in a call can continue only with a retry, because it
    /// may be held at the call's entry.
    pub(crate) fn wake(&mut self, id: ThreadId, mut action: Action) {
        let is_blocked = matches!(self.thread(id).wait, Some((WaitKind::Blocked, _)));
        if is_blocked && matches!(action, Action::Continue | Action::Attempt) {
            action = Action::Retry;
        }
        if action != Action::Retry {
            self.watches.remove(id);
        }
        self.end_wait(id);
        self.ready.push_back((id, action));
    }

    /// Leaves a blocked thread out of the retries for as long as it is watched.
    pub(crate) fn set_aside(&mut self, id: ThreadId) {
        // Each retry of a polling thread extends its sleep anew, so it keeps its turns.
        if self.watches.contains(id) && !self.thread(id).polls.is_polling() {
            self.set_aside.extend(self.blocked.remove_entry(&id));
        }
    }

    /// Lets threads whose watch has ended take part in the retries again.
    pub(crate) fn bring_back(&mut self, ids: &[ThreadId]) {
        self.blocked.extend(ids.iter().filter_map(|id| self.set_aside.remove_entry(id)));
    }

    /// Ends the watches of the threads whose files are ready, unless nothing has happened since the last
    /// call.
    pub(crate) fn poll_watches(&mut self) {
        if std::mem::replace(&mut self.polled_epoch, self.epoch) < self.epoch {
            let ready = self.watches.take_ready();
            self.bring_back(&ready);
        }
    }

    pub(crate) fn end_all_watches(&mut self) {
        self.watches = Watches::default();
        self.blocked.extend(std::mem::take(&mut self.set_aside));
    }

    /// Records that a signal may be pending.
    /// It may interrupt any watched thread, so all of them get their turns again.
    pub(crate) fn on_signal(&mut self) {
        self.watches.on_signal();
        self.blocked.extend(std::mem::take(&mut self.set_aside));
    }

    /// Suspends a thread in its pending system call.
    /// If the call is retried, only its first wait counts for the detection of polling.
    pub(crate) fn wait_in_call(&mut self, id: ThreadId, kind: WaitKind) -> Action {
        let now = self.now;
        let thread = self.thread(id);
        let pending = thread.pending.as_mut().expect("the thread has begun a call");
        let deadline = pending.deadline;
        if !pending.has_waited {
            pending.has_waited = true;
            thread.polls.count_wait(&pending.call, deadline.map(|deadline| deadline.saturating_sub(now)));
        }
        self.wait(id, kind, deadline)
    }

    /// Suspends a thread until it is woken or `deadline` (nanoseconds) passes.
    /// Extends the deadline if the thread is in a polling loop.
    pub(crate) fn wait(&mut self, id: ThreadId, kind: WaitKind, mut deadline: Option<u64>) -> Action {
        if let Some(deadline) = &mut deadline {
            let idle_nanos = self.now - self.last_input_at;
            let oversleep = self.thread(id).polls.oversleep(idle_nanos);
            if oversleep > 0 {
                self.original_deadlines.insert(id, *deadline);
                self.has_overslept = true;
                *deadline = deadline.saturating_add(oversleep);
            }

            self.deadlines.insert((*deadline, id));
        }

        if kind == WaitKind::Blocked {
            self.blocked.insert(id, self.epoch);
        } else if kind == WaitKind::Throttled {
            self.throttled.push(id);
        }

        let now = self.now;
        let thread = self.thread(id);
        thread.wait = Some((kind, deadline));
        thread.wait_start.note_wait(thread.pending.map(|pending| pending.call), now);
        super::go_runtime::wake_monitor(self, id);
        Action::Switch
    }

    /// Clears a thread's wait, and removes the thread from all wait queues. Does not make it ready.
    fn end_wait(&mut self, id: ThreadId) {
        let Some((kind, deadline)) = self.thread(id).wait.take() else { return };
        if let Some(deadline) = deadline {
            self.deadlines.remove(&(deadline, id));
            self.original_deadlines.swap_remove(&id);
        }

        match kind {
            WaitKind::Parked => self.futexes.remove(id),
            WaitKind::Blocked => _ = self.blocked.remove(&id).or_else(|| self.set_aside.remove(&id)),
            WaitKind::Throttled => self.throttled.retain(|other| *other != id),
            WaitKind::Stalled | WaitKind::Spinning | WaitKind::Sync | WaitKind::Process(_) => {}
        }
    }

    /// Starts a new epoch, which makes every blocked thread due for a retry of its call.
    pub(crate) fn retry_blocked(&mut self) {
        self.epoch += 1;
    }

    /// Records that input has arrived.
    /// Restores the original deadlines of polling threads, so that extended sleeps do not delay the input.
    pub(crate) fn on_input(&mut self) {
        self.retry_blocked();
        self.last_input_at = self.now;
        while let Some((id, original_deadline)) = self.original_deadlines.pop() {
            if let Some((_, Some(deadline))) = &mut self.thread(id).wait {
                let extended_deadline = std::mem::replace(deadline, original_deadline);
                self.deadlines.remove(&(extended_deadline, id));
                self.deadlines.insert((original_deadline, id));
            }
        }
    }

    /// Gives a throttled thread a new deadline.
    pub(crate) fn throttle_until(&mut self, id: ThreadId, deadline: u64) {
        if let Some((_, Some(previous))) = self.thread(id).wait.replace((WaitKind::Throttled, Some(deadline)))
        {
            self.deadlines.remove(&(previous, id));
        }
        self.original_deadlines.swap_remove(&id);
        self.deadlines.insert((deadline, id));
    }

    /// Moves the deadline of a thread's pending call by this many nanoseconds, but not into the past.
    pub(crate) fn move_deadline(&mut self, id: ThreadId, nanos: i64) {
        let earliest = self.now + 1;
        let thread = self.thread(id);
        let Some(PendingCall { deadline: Some(deadline), .. }) = &mut thread.pending else { return };
        *deadline = deadline.saturating_add_signed(nanos).max(earliest);

        let deadline = *deadline;
        if let Some((_, Some(wait_deadline))) = &mut thread.wait {
            let previous = std::mem::replace(wait_deadline, deadline);
            self.deadlines.remove(&(previous, id));
            self.deadlines.insert((deadline, id));
            self.original_deadlines.swap_remove(&id);
        }
    }

    /// Returns whether a thread may be waiting for a line on stdin, or polling for one.
    pub(crate) fn awaits_input(&self) -> bool {
        let is_reading =
            |thread: &Thread| thread.pending.is_some_and(|pending| pending.call.may_wait_for_input());
        self.threads.values().any(|thread| is_reading(thread) || thread.polls.is_polling())
    }

    /// Returns whether a thread waits in a read of stdin.
    pub(crate) fn is_reading_stdin(&self) -> bool {
        let mut calls = self.threads.values().filter_map(|thread| thread.pending).map(|pending| pending.call);
        calls.any(|call| call.read_fd() == Some(0))
    }

    /// Returns the earliest deadline with its thread. At the same instant the older thread comes first.
    pub(crate) fn first_deadline(&self) -> Option<(u64, ThreadId)> {
        self.deadlines.first().copied()
    }

    /// Resets the time to 0, and moves all deadlines with it.
    pub(crate) fn reset_time(&mut self) {
        self.on_input();
        let elapsed = std::mem::take(&mut self.now);
        self.last_input_at = 0;
        self.deadlines.clear();

        for (id, thread) in &mut self.threads {
            thread.wait_start.time = 0;
            if let Some((_, Some(deadline))) = &mut thread.wait {
                *deadline = deadline.saturating_sub(elapsed);
                self.deadlines.insert((*deadline, *id));
                if let Some(pending) = &mut thread.pending {
                    pending.deadline = Some(*deadline);
                }
            }
        }
    }
}
