//! A thread at the entry of a trapped call, and the ways in which the owner of that call can end it.

use nix::libc::{EAGAIN, EFAULT};

use super::Node;
use super::attempts::{begin_call, count_poll, end_call};
use super::long_calls::run_undisturbed;
use super::notes::Notes;
use super::queues::{Action, PendingCall, ThreadId, WaitKind, fail};
use super::readiness::{copy_awaited_files, wait_for_files};
use super::real_ids::{attempt_replacement, attempt_with_real_ids};
use crate::machine::ids::Ids;
use crate::machine::proc_files::ThreadState;
use crate::machine::process::Process;
use crate::ptrace::arguments::SyscallTimeout;
use crate::ptrace::memory::{BorrowedBytes, Memory};
use crate::ptrace::tracee::{TraceStop, Tracee};
use crate::system::proc::{find_field, read_proc};
use crate::table::{Awaited, Syscall};

/// The thread whose call is being handled. Outside the scheduler it gives no access to other threads.
pub(crate) struct Caller<'a> {
    pub(super) node: &'a mut Node,
    pub(crate) id: ThreadId,
    pub(crate) tracee: Tracee,
    pub(crate) pid: i32,
    pub(crate) call: Syscall,
    /// Whether the thread has begun this call before, and had to wait.
    pub(crate) is_retry: bool,
}

/// The result of a call that has succeeded, or else the next action of its thread.
pub(crate) type Executed = Result<u64, Action>;

/// Data for the argument with this index, which the kernel gets in place of the program's.
pub(crate) type Replacement = (usize, Vec<u8>);

impl<'a> Caller<'a> {
    pub(crate) fn new(node: &'a mut Node, id: ThreadId, call: Syscall) -> Caller<'a> {
        let thread = &node.scheduler.threads[&id];
        Caller { tracee: thread.tracee, pid: thread.pid, is_retry: thread.pending.is_some(), node, id, call }
    }

    pub(crate) fn process(&self) -> &Process {
        &self.node.processes[&self.pid]
    }

    pub(crate) fn process_mut(&mut self) -> &mut Process {
        &mut self.node.processes[&self.pid]
    }

    pub(crate) fn memory(&self) -> &Memory {
        &self.process().memory
    }

    /// Returns the processes of the node, the oldest first.
    pub(crate) fn processes(&self) -> impl Iterator<Item = &Process> {
        self.node.processes.values()
    }

    pub(crate) fn ids(&self) -> &Ids {
        &self.node.ids
    }

    pub(crate) fn notes(&mut self) -> &mut Notes {
        &mut self.node.notes
    }

    /// Returns the node's time, in nanoseconds.
    pub(crate) fn now(&self) -> u64 {
        self.node.scheduler.now
    }

    /// Returns the state in which the caller sees a thread of its node, by the real id.
    pub(crate) fn state_of(&self, thread: i32) -> Option<ThreadState> {
        Some(match self.ids().process_of(thread)? {
            pid if self.node.jobs.is_stopped(pid) => ThreadState::Stopped,
            _ if thread == self.tracee.0 => ThreadState::Running,
            _ => ThreadState::Sleeping,
        })
    }

    /// Returns whether the effective user of the thread is root.
    pub(crate) fn is_root(&self) -> bool {
        let status = read_proc(&format!("{}/status", self.tracee.0));
        find_field(&status, "Uid:").and_then(|users| users.split_whitespace().nth(1)) == Some("0")
    }

    /// Returns whether earlier attempts of the call have transferred data.
    pub(crate) fn has_partial_result(&self) -> bool {
        self.node.scheduler.threads[&self.id].pending.is_some_and(|pending| pending.bytes_done > 0)
    }

    /// Lets the kernel carry out the call.
    /// It is attempted if it may block or has ids, unless only a disk or sockets have trapped it.
    pub(crate) fn leave_to_kernel(&mut self) -> Action {
        let row = self.call.row();
        let has_ids = !row.id_inputs.is_empty() || !row.id_outputs.is_empty();
        if self.is_retry || self.node.scheduler.threads[&self.id].has_blocked_in_kernel {
            // A call that has slept in the kernel once, such as the opening of a FIFO, must not do so again.
            return self.begin_attempt();
        }
        if !self.call.is_trapped() || (matches!(row.awaited, Awaited::Unknown | Awaited::Copy) && !has_ids) {
            return Action::Continue;
        }

        if self.call.timeout(self.memory()) == SyscallTimeout::After(0) {
            // A deadline of 0 marks the call as a poll: if it would block, it has found nothing.
            self.node.scheduler.thread(self.id).pending = Some(PendingCall::new(self.call, Some(0)));
        }
        self.begin_attempt()
    }

    /// Records the call as pending, and lets the kernel attempt it next.
    pub(crate) fn begin_attempt(&mut self) -> Action {
        begin_call(self.node, self.id, self.call);
        Action::Attempt
    }

    /// Attempts the call at once, while the program's memory holds data of the tracer.
    pub(crate) fn attempt_now(&mut self) -> Action {
        begin_call(self.node, self.id, self.call);
        attempt_with_real_ids(self.node, self.id)
    }

    /// Like `attempt_now`, but without a forecast, so a call that completes has written its results when this
    /// returns.
    pub(crate) fn attempt_in_kernel(&mut self) -> Action {
        self.node.scheduler.thread(self.id).has_blocked_in_kernel = true;
        self.attempt_now()
    }

    /// Attempts `call`, which has real ids, in place of the thread's own.
    pub(crate) fn attempt_instead(&mut self, call: Syscall) -> Action {
        attempt_replacement(self.node, self.id, self.call, call)
    }

    /// Like `attempt_instead`, with replaced arguments.
    pub(crate) fn attempt_with(&mut self, call: Syscall, replacements: &[Replacement]) -> Action {
        self.place_on_stack(call, replacements).map_or_else(fail, |(call, _stack)| self.attempt_instead(call))
    }

    /// Lets the kernel carry out `call` in place of the thread's own, which must not block.
    /// The thread keeps its arguments.
    pub(crate) fn execute(&mut self, call: Syscall) -> Executed {
        if call != self.call {
            self.tracee.replace_call(&call);
        }

        self.tracee.resume_until_call(0);
        let stop = self.node.watchdog.wait(self.tracee);
        let (TraceStop::Syscall, Some(registers)) = (stop, self.tracee.registers()) else {
            return Err(Action::Stopped(stop));
        };

        if call != self.call {
            self.tracee.replace_call(&self.call);
        }

        if registers.rax.cast_signed() < 0 { Err(Action::Continue) } else { Ok(registers.rax) }
    }

    /// Like `execute`, with replaced arguments.
    pub(crate) fn execute_with(&mut self, call: Syscall, replacements: &[Replacement]) -> Executed {
        if replacements.is_empty() {
            return self.execute(call);
        }
        let (call, _stack) = self.place_on_stack(call, replacements).map_err(fail)?;
        self.execute(call)
    }

    /// Puts replacements on the thread's stack, each followed by a zero byte.
    /// Returns the call that points to them, and that memory.
    pub(crate) fn place_on_stack(
        &self,
        mut call: Syscall,
        replacements: &[Replacement],
    ) -> Result<(Syscall, BorrowedBytes), i32> {
        let texts: Vec<u8> =
            replacements.iter().flat_map(|(_, text)| text.iter().copied().chain([0])).collect();
        let stack = self.tracee.put_on_stack(self.memory(), &texts).or(Err(EFAULT))?;
        let mut address = stack.address;
        for (index, text) in replacements {
            call.arguments[*index] = address;
            address += text.len() as u64 + 1;
        }
        Ok((call, stack))
    }

    /// Lets the thread make another call that cannot block, and returns its result.
    /// Its own call begins again unless it gets a result.
    pub(crate) fn run_undisturbed(&mut self, call: &Syscall) -> i64 {
        run_undisturbed(self.node, self.id, call)
    }

    /// Adds a seccomp filter to the process. The thread's own call must have been postponed.
    pub(crate) fn add_filter(&mut self, instructions: &[u64]) -> std::io::Result<()> {
        self.node.watchdog.flush();
        self.tracee.inject_filter(self.memory(), instructions)
    }

    /// Writes bytes to the program, and returns their number to it.
    pub(crate) fn answer(&self, address: u64, bytes: &[u8]) -> Action {
        self.memory().write(address, bytes).map_or(fail(EFAULT), |()| Action::Return(bytes.len() as i64))
    }

    /// Writes a structure to the program, and returns 0 to it.
    pub(crate) fn answer_words(&self, address: u64, words: &[u64]) -> Action {
        self.memory().write_words(address, words).map_or(fail(EFAULT), |()| Action::Return(0))
    }

    /// Returns a result to a thread that has read a clock.
    /// If it spins on the clock, it sleeps until the node's time has caught up.
    pub(crate) fn return_or_sleep(&mut self, result: i64) -> Action {
        let Some(deadline) = self.process().clock.throttle_deadline() else { return Action::Return(result) };
        self.tracee.set_result(result);
        self.node.scheduler.wait(self.id, WaitKind::Throttled, Some(deadline))
    }

    /// Returns the result of an emulated call that may have waited, or have transferred a part of its data.
    /// EAGAIN counts as a poll.
    pub(crate) fn complete(&mut self, result: i64) -> Action {
        if result >= 0 && !self.has_partial_result() {
            return Action::Return(result);
        }
        self.tracee.set_result(result);
        end_call(self.node, self.id, result);
        if result == -i64::from(EAGAIN) { count_poll(self.node, self.id) } else { Action::Continue }
    }

    /// Records the call as pending, with a timeout that does not come from its arguments.
    /// A retry keeps its deadline.
    pub(crate) fn begin_with_timeout(&mut self, timeout_nanos: Option<u64>) {
        let deadline = timeout_nanos.map(|nanos| self.now().saturating_add(nanos));
        self.node.scheduler.thread(self.id).pending.get_or_insert(PendingCall::new(self.call, deadline));
    }

    /// Holds the thread at the entry of its pending call, until its socket may be ready.
    pub(crate) fn wait_for_socket(&mut self) -> Action {
        let waits_for_input = matches!(self.call.awaited(), Awaited::Data | Awaited::Connection);
        let files = if waits_for_input { copy_awaited_files(self.node, self.id, &self.call) } else { None };
        wait_for_files(self.node, self.id, &self.call, files)
    }

    /// Suspends the thread until the disk wakes it. The call then returns `result`, unless it gets an error.
    pub(crate) fn wait_for_sync(&mut self, result: u64) -> Action {
        self.tracee.set_result(result.cast_signed());
        self.node.scheduler.thread(self.id).polls.count_wait(&self.call, None);
        self.node.scheduler.wait(self.id, WaitKind::Sync, None)
    }
}
