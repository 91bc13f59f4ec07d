//! Ptrace events of the threads of a process: they start, end, receive signals, and stop at system calls that the simulator answers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use nix::libc::user_regs_struct;
use nix::sys::ptrace::{self, Event};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use super::{Ptracer, TemplateProgress, ThreadStatus, to_exit_status};
use crate::process::virtual_time::traced::alarms::AlarmResult;
use crate::process::virtual_time::traced::calls::Syscall;
use crate::process::virtual_time::traced::environment::VirtualEnvironment;
use crate::process::virtual_time::traced::stopped_thread::{NEVER, scratch_address, skip_syscall};
use crate::process::virtual_time::traced::waits::call_deadline;

impl Ptracer {
    /// Handles all pending events of these threads. Returns whether any thread was resumed.
    ///
    /// # Errors
    /// If the process has executed another program that cannot be given a virtual environment.
    pub(in crate::process::virtual_time::traced) fn handle_events(
        &mut self,
        threads: &[i32],
        environment: &mut VirtualEnvironment,
    ) -> io::Result<bool> {
        let mut has_resumed = false;
        for id in threads {
            let thread = Pid::from_raw(*id);
            while let Ok(status) = waitpid(thread, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG)) {
                if status == WaitStatus::StillAlive {
                    break;
                }
                if self.handle_event(thread, status, environment)? == ThreadStatus::Stopped {
                    break;
                }
                has_resumed = true;
            }
        }
        Ok(has_resumed)
    }

    /// Handles one event of a thread.
    ///
    /// # Errors
    /// If the process has executed another program that cannot be given a virtual environment.
    pub(in crate::process::virtual_time::traced) fn handle_event(
        &mut self,
        thread: Pid,
        status: WaitStatus,
        environment: &mut VirtualEnvironment,
    ) -> io::Result<ThreadStatus> {
        match status {
            WaitStatus::PtraceEvent(_, _, event) => {
                match event {
                    event if event == Event::PTRACE_EVENT_EXEC as i32 => {
                        (self.has_changed, self.has_child) = (true, false);
                        // exec ends all other threads, and this thread takes over the id of the main thread.
                        self.threads = BTreeMap::from([(self.pid, 0)]);
                        self.unparked = BTreeSet::from([self.pid]);
                        self.scheduling.on_exec();
                        environment.on_exec()?;
                    }
                    event if event == Event::PTRACE_EVENT_CLONE as i32 => {
                        self.has_changed = true;
                        if let Ok(id) = ptrace::getevent(thread) {
                            self.add_thread(id as i32);
                        }
                    }
                    event if event == Event::PTRACE_EVENT_SECCOMP as i32 => {
                        return Ok(self.handle_call(thread, environment));
                    }
                    event if FORKS.contains(&event) => {
                        (self.has_forked, self.has_child) = (true, true);
                        detach_child(ptrace::getevent(thread));
                    }
                    _ => {}
                }
                _ = ptrace::cont(thread, None);
                Ok(ThreadStatus::Resumed)
            }
            WaitStatus::Stopped(_, signal) => {
                self.signals.push((thread, signal));
                Ok(ThreadStatus::Stopped)
            }
            WaitStatus::Exited(..) | WaitStatus::Signaled(..) => {
                self.threads.remove(&thread.as_raw());
                self.unparked.remove(&thread.as_raw());
                self.sleep_deadlines.remove(&thread.as_raw());
                self.has_changed = true;
                self.scheduling.on_thread_exit(thread.as_raw(), environment);
                if thread.as_raw() == self.pid {
                    self.exit_status = to_exit_status(status);
                }
                Ok(ThreadStatus::Stopped)
            }
            _ => Ok(ThreadStatus::Stopped),
        }
    }

    /// Registers a new thread. The kernel traces it automatically, and stops it before its first instruction.
    fn add_thread(&mut self, thread: i32) {
        self.threads.insert(thread, self.threads_started);
        self.unparked.insert(thread);
        self.threads_started += 1;
        self.schedule_new(thread);
    }

    /// Handles a thread that is stopped at the entry of a system call.
    fn handle_call(&mut self, thread: Pid, environment: &mut VirtualEnvironment) -> ThreadStatus {
        // Reading the registers fails only if the thread has been killed.
        let Ok(mut registers) = ptrace::getregs(thread) else { return ThreadStatus::Resumed };
        let call = Syscall::from_registers(&registers);
        environment.charge_clock_reads();
        if self.is_fork_point(&call, environment) {
            self.template = TemplateProgress::AtForkPoint;
            return ThreadStatus::Stopped;
        }
        if self.is_scheduled() && call.is_scheduler_call() {
            if let Some(translated) = environment.with_real_pid(&call) {
                translated.write_arguments(&mut registers);
                _ = ptrace::setregs(thread, registers);
            }
            return self.schedule_call(thread, &Syscall::from_registers(&registers), registers, environment);
        }
        if let Some(answer) = environment.emulate_alarm(&call) {
            match answer {
                AlarmResult::Returns(result) => skip_syscall(&mut registers, result),
                AlarmResult::Disarms => {
                    let zeros = scratch_address(&registers);
                    // If the address is invalid, the kernel returns an error for the call.
                    _ = environment.memory.write(zeros, &[0; 32]);
                    call.to_disarm(zeros).write_arguments(&mut registers);
                }
            }
            _ = ptrace::setregs(thread, registers);
        } else if let Some(result) = environment.emulate(&call) {
            skip_syscall(&mut registers, result);
            _ = ptrace::setregs(thread, registers);
        } else if let Some(translated) = environment.with_real_pid(&call) {
            translated.write_arguments(&mut registers);
            _ = ptrace::setregs(thread, registers);
        } else if call.is_nanosleep() {
            if self.go_monitor(environment) == Some(thread.as_raw()) {
                self.stopped_monitor = Some(thread.as_raw());
                return ThreadStatus::Stopped;
            }
            self.virtualize_sleep(thread, &call, &mut registers, environment);
            _ = ptrace::setregs(thread, registers);
        }
        _ = ptrace::cont(thread, None);
        ThreadStatus::Resumed
    }

    /// Makes the sleep that a thread is about to begin endless in real time, and records its deadline in virtual time.
    fn virtualize_sleep(
        &mut self,
        thread: Pid,
        call: &Syscall,
        registers: &mut user_regs_struct,
        environment: &VirtualEnvironment,
    ) {
        let address = scratch_address(registers);
        // Whether the thread repeats a sleep that has already been made endless.
        let is_repeated =
            call.arguments()[0] == address && self.sleep_deadlines.contains_key(&thread.as_raw());
        if !is_repeated
            && let Some(deadline) = call_deadline(call, environment)
            && environment.memory.write_words(address, &NEVER).is_ok()
        {
            self.sleep_deadlines.insert(thread.as_raw(), deadline);
            call.with_argument(0, address).write_arguments(registers);
        }
    }
}

/// Ptrace events that report a new child process.
const FORKS: [i32; 2] = [Event::PTRACE_EVENT_FORK as i32, Event::PTRACE_EVENT_VFORK as i32];

/// Stops tracing a child process, which the kernel traces automatically.
fn detach_child(child: nix::Result<i64>) {
    if let Some(child) = child.ok().and_then(|child| i32::try_from(child).ok()).map(Pid::from_raw) {
        // The child process stops at its start.
        _ = waitpid(child, Some(WaitPidFlag::__WALL));
        _ = ptrace::detach(child, None);
    }
}
