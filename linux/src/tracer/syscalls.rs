//! Decides what happens to a trapped system call: the simulator answers it, the thread waits, or the kernel carries it out.

use nix::libc::{self, EAGAIN, EFAULT};

use super::Ptracer;
use crate::calls::{Syscall, SyscallTimeout};
use crate::ptrace::tracee::RESTART_ALWAYS;
use crate::scheduler::futex::{Futex, Futex2Op, FutexOp, MATCH_ANY};
use crate::scheduler::polling::THROTTLE_NANOS;
use crate::scheduler::queues::{Action, ThreadId, WaitKind};
use crate::{Caveat, Gap};

/// Number of emulated or attempted calls after which other threads get a turn.
const MAX_HANDLED_CALLS: u32 = 1_000;

/// The same limit for calls that are passed to the kernel, such as stat(2). A program makes thousands of them while it starts.
const MAX_PASSED_CALLS: u32 = 5_000;

/// The trapped system calls since the last switch between threads. The watchdog does not preempt a thread that makes any.
#[derive(Debug, Default)]
pub(super) struct CallCounts {
    handled: u32,
    passed: u32,
}

impl Ptracer {
    /// Handles a thread that is stopped at the entry of a system call.
    pub(super) fn handle_call(&mut self, id: ThreadId, call: Syscall) -> Action {
        self.compute_started_at = None;
        let thread = self.scheduler.thread(id);
        let is_first_try = thread.pending.is_none() && !thread.has_blocked_in_kernel;
        if is_first_try && self.calls_in_turn.passed >= MAX_PASSED_CALLS {
            // The call begins again later: other threads may change its files, and the tracer must see them as the kernel does.
            thread.tracee.postpone_call(RESTART_ALWAYS);
            return self.scheduler.yield_to_others(id, Action::Continue);
        }
        let action = self.dispatch_call(id, call);
        if !matches!(action, Action::Return(_) | Action::Attempt) {
            self.calls_in_turn.passed += u32::from(is_first_try && action == Action::Continue);
            return action;
        }
        self.calls_in_turn.handled += 1;
        let is_turn_over = self.calls_in_turn.handled > MAX_HANDLED_CALLS;
        if is_turn_over { self.scheduler.yield_to_others(id, action) } else { action }
    }

    /// Emulates a trapped system call, suspends the thread, or passes the call to the kernel. Returns the thread's next action.
    fn dispatch_call(&mut self, id: ThreadId, call: Syscall) -> Action {
        let thread = self.scheduler.thread(id);
        let (tracee, pid, is_retry) = (thread.tracee, thread.pid, thread.pending.is_some());
        if self.close_moved_files(id) {
            return Action::Continue;
        }
        // The guards come before all handlers, because each of those may pass a call on to the kernel.
        if let Some(action) = self.guard_descriptors(id, call).or_else(|| self.guard_unix_sockets(id, call)) {
            return action;
        }
        if let Some(action) = self.handle_descriptor_call(id, &call) {
            return action;
        }
        if let Some(action) = self.handle_disk_call(id, call) {
            return action;
        }
        if let Some(name) = call.gap_name() {
            self.add_gap(Gap::Named(name));
        }
        if let Some((futex, operation)) = FutexOp::decode(pid, &call) {
            return self.handle_futex(id, call, futex, operation);
        }
        match Futex2Op::decode(pid, &call, &self.environment(id).memory) {
            Some(Futex2Op::Single(futex, operation)) => return self.handle_futex(id, call, futex, operation),
            Some(Futex2Op::WaitAtAll(futexes)) => return self.wait_at_futexes(id, call, &futexes),
            None => {}
        }
        if let Some(action) = self.handle_lock_call(id, call) {
            return action;
        }
        if call.is_sleep() {
            if let Some(errno) = call.timeout_error(&self.environment(id).memory) {
                return return_errno(errno);
            }
            self.begin_call(id, call);
            return self.scheduler.wait_in_call(id, WaitKind::Parked);
        }
        if !is_retry && let Some(action) = self.handle_host_call(id, call) {
            return action;
        }
        if let Some(action) = self.handle_socket_call(id, call).or_else(|| self.handle_id_call(id, call)) {
            return action;
        }
        if is_retry {
            return Action::Attempt;
        }
        if call.is_read()
            && let Some(action) = self.read_special_file(id, &call)
        {
            return action;
        }
        if call.may_block() || call.number == libc::SYS_mmap {
            self.may_have_signals |= call.number == libc::SYS_rt_sigsuspend;
            let is_poll = call.timeout(&self.environment(id).memory) == SyscallTimeout::After(0);
            return if is_poll { self.poll_without_waiting(id, call) } else { self.begin_attempt(id, call) };
        }
        let thread_count = || self.scheduler.find_threads(|thread| thread.pid == pid).len();
        match call.number {
            libc::SYS_sched_yield => {
                tracee.set_result(0);
                self.count_poll(id)
            }
            // Defer the main thread's exit: waitpid(2) would not report it until all other threads have exited.
            libc::SYS_exit if tracee.0 == pid && thread_count() > 1 => {
                self.release_robust_mutexes(id);
                self.wake_changed_futexes();
                self.scheduler.wait(id, WaitKind::Process(pid), None)
            }
            libc::SYS_exit => {
                self.release_robust_mutexes(id);
                self.begin_call(id, call);
                Action::Continue
            }
            _ => self.emulate_environment_call(id, &call),
        }
    }

    /// Answers a call that concerns the time, timers or random numbers.
    fn emulate_environment_call(&mut self, id: ThreadId, call: &Syscall) -> Action {
        if let Some(action) = self.handle_timerfd_call(id, call) {
            return action;
        }
        let tracee = self.scheduler.thread(id).tracee;
        let environment = self.environment(id);
        if let Some(result) = environment.emulate_timer_call(call) {
            return Action::Return(result);
        }
        let Some(result) = environment.emulate(call) else { return Action::Continue };
        // A thread that spins on the clock sleeps until the node's time has caught up with the process's clock.
        let Some(deadline) = environment.clock.throttle_deadline() else { return Action::Return(result) };
        tracee.set_result(result);
        self.scheduler.wait(id, WaitKind::Throttled, Some(deadline))
    }

    /// Emulates a read of /dev/urandom, /dev/random or a file of /proc with ids or measurements. Returns `None` for other files. Records a caveat for other random sources.
    fn read_special_file(&mut self, id: ThreadId, call: &Syscall) -> Option<Action> {
        let environment = self.environment(id);
        match environment.file_name(call.arguments[0])?.as_str() {
            "/dev/urandom" | "/dev/random" => return Some(Action::Return(environment.read_random(call))),
            // These reads end after one page if a signal or an interrupt is pending.
            "/dev/zero" | "/dev/full" => return Some(Action::Return(self.run_undisturbed(id, call))),
            "/dev/hwrng" | "/proc/sys/kernel/random/uuid" => self.add_caveat(Caveat::KernelRandom),
            path => return self.read_proc_file(id, call, path),
        }
        None
    }

    /// Records an unsuccessful poll. The thread yields or, after too many polls, sleeps so that virtual time advances.
    pub(super) fn count_poll(&mut self, id: ThreadId) -> Action {
        match self.scheduler.thread(id).polls.count_poll() {
            true => self.scheduler.wait(id, WaitKind::Throttled, Some(self.scheduler.now + THROTTLE_NANOS)),
            false => self.scheduler.yield_to_others(id, Action::Continue),
        }
    }

    /// Emulates a futex operation on the scheduler's wait queues.
    fn handle_futex(&mut self, id: ThreadId, call: Syscall, futex: Futex, operation: FutexOp) -> Action {
        let memory = &self.environment(id).memory;
        if matches!(operation, FutexOp::Wait { .. })
            && let Some(errno) = call.timeout_error(memory)
        {
            return return_errno(errno);
        }
        let woken_count = match operation {
            FutexOp::Wait { value, .. } | FutexOp::Requeue { expected: Some(value), .. }
                if memory.read_u32(futex.address) != Some(value) =>
            {
                return return_errno(EAGAIN);
            }
            FutexOp::Wait { value, mask } => {
                self.begin_call(id, call);
                self.scheduler.futexes.add(id, futex, value, mask);
                return self.scheduler.wait_in_call(id, WaitKind::Parked);
            }
            FutexOp::Wake { count, mask } => self.wake_futex(futex, count, mask),
            FutexOp::Requeue { wake_count, requeue_count, target, .. } => {
                self.wake_futex(futex, wake_count, MATCH_ANY)
                    + self.scheduler.futexes.requeue(futex, requeue_count, target)
            }
            FutexOp::WakeAndChange { wake_count, second_wake_count, second_futex, change } => {
                let Some(word) = memory.read_u32(second_futex.address) else { return return_errno(EFAULT) };
                let (new_word, passes_comparison) = change.apply(word);
                // This need not be atomic, because no other thread is running.
                _ = memory.write(second_futex.address, &new_word.to_le_bytes());
                let second_wake_count = if passes_comparison { second_wake_count } else { 0 };
                self.wake_futex(futex, wake_count, MATCH_ANY)
                    + self.wake_futex(second_futex, second_wake_count, MATCH_ANY)
            }
        };
        // Other processes may have mapped the same shared futex at a different address.
        if futex.is_shared && self.processes.len() > 1 {
            self.wake_changed_futexes();
        }
        Action::Return(woken_count as i64)
    }

    /// Emulates futex_waitv(2).
    fn wait_at_futexes(&mut self, id: ThreadId, call: Syscall, futexes: &[(Futex, u32)]) -> Action {
        if let Some(errno) = call.timeout_error(&self.environment(id).memory) {
            return return_errno(errno);
        }
        for (futex, value) in futexes {
            match self.environment(id).memory.read_u32(futex.address) {
                None => return return_errno(EFAULT),
                Some(word) if word != *value => return return_errno(EAGAIN),
                Some(_) => {}
            }
        }
        self.begin_call(id, call);
        for (futex, value) in futexes {
            self.scheduler.futexes.add(id, *futex, *value, MATCH_ANY);
        }
        self.scheduler.wait_in_call(id, WaitKind::Parked)
    }

    fn wake_futex(&mut self, futex: Futex, count: u32, mask: u32) -> usize {
        let woken_threads = self.scheduler.futexes.wake(futex, count, mask);
        woken_threads.iter().for_each(|(id, result)| self.scheduler.wake(*id, Action::Return(*result)));
        woken_threads.len()
    }

    pub(crate) fn wake_changed_futexes(&mut self) {
        self.hand_over_locks();
        let read_word = |futex: &Futex| self.processes.get(&futex.pid)?.memory.read_u32(futex.address);
        for (id, result) in self.scheduler.futexes.wake_changed(read_word) {
            self.scheduler.wake(id, Action::Return(result));
        }
    }
}

fn return_errno(errno: i32) -> Action {
    Action::Return((-errno).into())
}
