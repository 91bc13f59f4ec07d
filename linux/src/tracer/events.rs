//! Handles the ptrace stops of a thread: signals, new threads and processes, exec and exit. System calls are passed on to `handle_call`.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::Duration;

use nix::libc::{
    SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPIPE, SIGSEGV, SIGSTOP, SIGSYS, SIGTRAP, SYS_exit,
    SYS_rt_sigtimedwait,
};

use super::Ptracer;
use super::syscalls::CallCounts;
use crate::calls::Syscall;
use crate::ptrace::signals::Signals;
use crate::ptrace::tracee::{TraceStop, Tracee, is_at_entry};
use crate::scheduler::queues::{Action, Thread, ThreadId, WaitKind};
use crate::system::proc::read_cpu_time_and_wait;
use crate::system::shortage;
use crate::{Caveat, ChildExit};

/// CPU time without a system call after which a thread is preempted, because it may be spinning until another thread acts.
const FIRST_TIME_SLICE: Duration = Duration::from_secs(2);
/// Replaces `FIRST_TIME_SLICE` after the first preemption, since the program is then likely to spin again.
const LATER_TIME_SLICE: Duration = Duration::from_millis(5);

/// The signals with which a process ends itself. Others are sent to it on purpose.
const CRASH_SIGNALS: [i32; 7] = [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP];

const NEEDS_CAPABILITY: &str = "it has changed its user or runs a file that cannot be read, and to trace such a process rumormill needs \
                                the capability SYS_PTRACE; in Docker add --cap-add SYS_PTRACE, or run rumormill as the program's user";

impl Ptracer {
    /// Updates the tracer's state for a thread that has stopped, and returns what to do with the thread next.
    pub(super) fn handle_stop(&mut self, id: ThreadId, stop: TraceStop) -> Action {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        let is_exiting = thread.pending.is_some_and(|pending| pending.call.number == SYS_exit);
        match stop {
            TraceStop::Trapped | TraceStop::Syscall => {
                let Some(registers) = tracee.registers() else { return Action::Continue };
                if !is_at_entry(&registers) {
                    self.stalls.on_call_exit(id, &registers);
                    return Action::Continue;
                }
                let call = Syscall::from_registers(&registers);
                if stop == TraceStop::Syscall
                    && let Some(fork_point) = &mut self.fork_point
                    && fork_point.stops_before(&call, &self.processes[&pid])
                {
                    return Action::Switch;
                }
                if stop == TraceStop::Syscall
                    && let Some(action) = self.stall_before(id, &call)
                {
                    return action;
                }
                let is_retry = std::mem::take(&mut self.scheduler.thread(id).stops_at_next_call);
                let is_intercepted = stop == TraceStop::Trapped || (call.is_trapped() && !self.has_filter);
                if is_intercepted {
                    self.handle_call(id, call)
                } else if is_retry && !call.is_trapped() {
                    self.begin_attempt(id, call)
                } else {
                    Action::Continue
                }
            }
            TraceStop::Interrupted => Action::Continue,
            TraceStop::Signal(SIGSTOP) => self.handle_watchdog(id),
            TraceStop::Signal(SIGSEGV) if self.environment(id).emulate_rdtsc(tracee) => Action::Continue,
            TraceStop::Signal(SIGPIPE) if self.report_write_error(id) => Action::Continue,
            TraceStop::Signal(signal) => self.receive_signal(id, signal),
            TraceStop::Spawned { child, is_vfork } => {
                let child_id = self.add_child(id, child);
                // After vfork(2), the parent waits until the child executes a program or exits.
                let wait = WaitKind::Process(child.0);
                if is_vfork { self.scheduler.wait(id, wait, None) } else { Action::ReturnChild(child_id) }
            }
            TraceStop::Exec => {
                // All other threads have ended, and this one has taken over the id of the main thread.
                if let Err(error) = self.environment(id).on_exec() {
                    self.give_up(&error);
                }
                self.hide_script_path(pid);
                if self.environment(id).is_go {
                    self.add_caveat(Caveat::InheritedVariables);
                }
                self.remove_threads(pid);
                self.scheduler.add(Tracee(pid), pid);
                if pid == self.root_pid {
                    self.check_sandbox();
                    // These were the helpers of a launcher.
                    self.child_exits.clear();
                }
                Action::Switch
            }
            TraceStop::Exited(status) if tracee.0 == pid => {
                self.remove_process(pid, status);
                // A child may have asked for SIGKILL at the end of its parent (PR_SET_PDEATHSIG).
                self.reap_killed_processes();
                Action::Switch
            }
            TraceStop::Exited(_) if is_exiting => {
                self.scheduler.remove(id);
                self.ids.forget(tracee.0);
                self.wake_changed_futexes();
                // If only the main thread remains and its exit was deferred, let it exit now.
                if let [last_thread] = self.scheduler.find_threads(|thread| thread.pid == pid)[..]
                    && self.scheduler.thread(last_thread).wait == Some((WaitKind::Process(pid), None))
                {
                    self.scheduler.wake(last_thread, Action::Continue);
                }
                Action::Switch
            }
            // The thread died because its whole process exits or executes another program. The kernel reports either event for the
            // main thread, so wait for that one.
            TraceStop::Exited(_) => {
                self.scheduler.thread(id).tracee = Tracee(pid);
                let stop = self.watchdog.wait(Tracee(pid));
                self.handle_stop(id, stop)
            }
        }
    }

    /// Ends the run without a verdict, because the tracer cannot control one of the node's processes.
    pub(super) fn give_up(&mut self, error: &io::Error) {
        let reason = match error.kind() {
            io::ErrorKind::PermissionDenied => NEEDS_CAPABILITY.to_owned(),
            _ => error.to_string(),
        };
        shortage::report(format!("a process of a node cannot run in virtual time: {reason}"));
        self.error = Some(io::Error::other(reason));
    }

    /// Registers a new thread or process, and returns its virtual id. The kernel traces it, and stops it before its first instruction.
    fn add_child(&mut self, parent: ThreadId, child: Tracee) -> i32 {
        child.wait();
        self.calls_in_turn = CallCounts::default();
        let thread = &self.scheduler.threads[&parent];
        let (parent_pid, memory) = (thread.pid, &self.processes[&thread.pid].memory);
        let call = thread.tracee.registers().map(|registers| Syscall::from_registers(&registers));
        let arguments = call.and_then(|call| call.clone_arguments(memory)).unwrap_or_default();
        let pid = if arguments.is_thread { parent_pid } else { child.0 };
        let child_id = self.ids.add(child.0, pid);
        self.scheduler.add(child, pid);
        if !arguments.is_thread {
            self.child_count += 1;
            self.jobs.on_start(pid);
            match self.processes[&parent_pid].for_child(pid, self.child_count) {
                Ok(environment) => _ = self.processes.insert(pid, environment),
                Err(error) => self.give_up(&error),
            }
        }
        // The kernel has stored the real id where the call asked for it.
        for (pid, address) in [(parent_pid, arguments.parent_id_address), (pid, arguments.child_id_address)] {
            if let Some((process, address)) = self.processes.get(&pid).zip(address) {
                _ = process.memory.write(address, &child_id.to_le_bytes());
            }
        }
        child_id
    }

    /// Lets the call with which a thread has started a child end, and replaces its result.
    pub(super) fn return_child(&mut self, id: ThreadId, child_id: i32) -> Action {
        let tracee = self.scheduler.thread(id).tracee;
        tracee.resume_until_call(0);
        match tracee.wait() {
            TraceStop::Syscall => tracee.set_result(child_id.into()),
            stop => return self.handle_stop(id, stop),
        }
        Action::Continue
    }

    /// Forgets a process that has ended.
    pub(super) fn remove_process(&mut self, pid: i32, status: ExitStatus) {
        let status = self.jobs.exit_signal(pid).map_or(status, ExitStatus::from_raw);
        shortage::examine_exit(status);
        self.remove_threads(pid);
        if self.processes.get(&pid).is_some_and(|process| process.process_index == 1) {
            self.first_child_status = Some(status);
        }
        let name = self.processes.shift_remove(&pid).map(|process| process.name).unwrap_or_default();
        self.ids.end_process(pid);
        self.jobs.on_exit(pid);
        self.wake_changed_futexes();
        // The parent gets SIGCHLD.
        self.may_have_signals = true;
        if pid == self.root_pid {
            self.exit_status = Some(status);
        } else if status.signal().is_none_or(|signal| CRASH_SIGNALS.contains(&signal)) {
            let exit = ChildExit { name, status };
            if exit.make_room_in(&mut self.child_exits, |exit| exit) {
                self.child_exits.push(exit);
            }
        }
    }

    /// Forgets the threads of a process after its exec or exit, and wakes the parent that waits for this in vfork(2).
    fn remove_threads(&mut self, pid: i32) {
        self.ids.forget_other_threads(pid);
        for id in self.scheduler.find_threads(|thread| thread.pid == pid) {
            self.scheduler.remove(id);
        }
        for id in self.scheduler.find_threads(|thread| thread.wait == Some((WaitKind::Process(pid), None))) {
            self.scheduler.wake(id, Action::ReturnChild(self.ids.to_virtual(pid)));
        }
    }

    /// Handles a SIGSTOP from the watchdog: restarts an interrupted system call, or preempts a thread that has used up its time slice.
    /// These stops occur at random times, so they must have no other effect on the program.
    fn handle_watchdog(&mut self, id: ThreadId) -> Action {
        let thread = self.scheduler.thread(id);
        let Some(registers) = thread.tracee.registers() else { return Action::Continue };
        let tid = thread.tracee.0;
        if let Some(action) = self.resume_disturbed_call(id, &registers) {
            return action;
        }
        let (cpu_used, _) = read_cpu_time_and_wait(&tid.to_string());
        let has_preempted = self.caveats.contains(&Caveat::Preempted);
        let time_slice = if has_preempted { LATER_TIME_SLICE } else { FIRST_TIME_SLICE };
        let cpu_at_start = *self.compute_started_at.get_or_insert(cpu_used);
        if cpu_used.saturating_sub(cpu_at_start) < time_slice {
            return Action::Continue;
        }
        if self.scheduler.has_ready() {
            self.add_caveat(Caveat::Preempted);
        }
        self.scheduler.yield_to_others(id, Action::Continue)
    }

    /// Wakes the oldest waiting thread for which a signal is pending.
    pub(super) fn wake_signalled(&mut self) {
        // A thread in sigtimedwait(2) has priority over threads that merely have the signal unblocked.
        if self.scheduler.wake_for_retry(|call| call.number == SYS_rt_sigtimedwait) {
            return;
        }
        self.may_have_signals = false;
        let is_interruptible =
            |thread: &Thread| matches!(thread.wait, Some((WaitKind::Parked | WaitKind::Blocked, _)));
        for id in self.scheduler.find_threads(is_interruptible) {
            let tracee = self.scheduler.thread(id).tracee;
            let signals = Signals::read(tracee.0);
            self.may_have_signals |= signals.has_pending();
            if signals.would_interrupt() {
                // A signal interrupts a call only after the call has begun.
                let has_begun = tracee.registers().is_none_or(|registers| !is_at_entry(&registers));
                return self.scheduler.wake(id, if has_begun { Action::Continue } else { Action::Attempt });
            }
        }
    }
}
