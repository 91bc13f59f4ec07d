//! Runs one thread at a time in programs with many threads. The [scheduler](super::scheduler) decides which thread runs, and this module
//! stops and resumes threads.
//!
//! The kernel schedules programs with few threads. That way their system calls are not slowed down, and these programs need no second
//! seccomp filter.

use std::collections::BTreeMap;
use std::io;

use nix::libc::user_regs_struct;
use nix::sys::ptrace;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;

use super::calls::Syscall;
use super::environment::VirtualEnvironment;
use super::filter;
use super::scheduler::{Resume, Scheduler, SyscallAction};
use super::signals::{Recipient, is_blocked, is_interrupted};
use super::stopped_thread::{StoppedThread, skip_syscall, write_sleep_remainder};
use super::tracer::{Ptracer, ThreadKey, ThreadStatus};

/// Maximum number of threads that the kernel schedules. The Java runtime alone has 14.
const MAX_KERNEL_SCHEDULED_THREADS: usize = 20;

/// What schedules the threads of a process.
#[derive(Debug, Default)]
pub(super) enum Scheduling {
    #[default]
    Kernel,
    /// The kernel schedules the threads, because it refused the seccomp filter that the simulator needs to do so.
    KernelFallback,
    Simulator(SerialState),
}

/// State of a process whose threads run one at a time.
#[derive(Debug, Default)]
pub(super) struct SerialState {
    scheduler: Scheduler,
    /// The thread that was resumed last. `None` once it is blocked or parked.
    running: Option<i32>,
    /// Recipients of signals that have been sent since a thread was last resumed.
    signalled: Vec<Recipient>,
    /// Threads whose wait a signal interrupts, with the deadline of the wait.
    interrupted: BTreeMap<i32, u64>,
}

impl Scheduling {
    fn serial(&mut self) -> Option<&mut SerialState> {
        if let Scheduling::Simulator(serial) = self { Some(serial) } else { None }
    }

    /// Resets the scheduler after exec, which has ended all other threads. The simulator still schedules the process, because the seccomp
    /// filter survives exec.
    pub(super) fn on_exec(&mut self) {
        if let Scheduling::Simulator(serial) = self {
            *serial = SerialState::default();
        }
    }

    /// Removes a thread that has ended.
    pub(super) fn on_thread_exit(&mut self, thread: i32, environment: &VirtualEnvironment) {
        if let Scheduling::Simulator(serial) = self {
            serial.scheduler.remove(thread);
            serial.scheduler.wake_after_exit(environment);
        }
    }
}

impl Ptracer {
    pub(super) fn is_scheduled(&self) -> bool {
        matches!(self.scheduling, Scheduling::Simulator(_))
    }

    /// Parks a thread that is blocked in this system call (keeps it stopped), if the simulator schedules the process and can end the call.
    /// If the process has more than [`MAX_KERNEL_SCHEDULED_THREADS`] threads, the simulator first takes over their scheduling. Returns whether the thread is parked.
    pub(super) fn park(
        &mut self,
        thread: i32,
        call: &Syscall,
        deadline: Option<u64>,
        environment: &mut VirtualEnvironment,
    ) -> bool {
        let should_park = match self.scheduling {
            Scheduling::Kernel => self.threads().len() > MAX_KERNEL_SCHEDULED_THREADS && !environment.is_go(),
            Scheduling::KernelFallback => false,
            Scheduling::Simulator(_) => true,
        };
        if !should_park || !Scheduler::can_handle(call) {
            return false;
        }
        let Some(stopped) = self.stop_if_blocked(thread, environment) else { return false };
        if !self.is_scheduled() {
            if add_filter(&stopped, environment).is_err() {
                self.scheduling = Scheduling::KernelFallback;
                stopped.resume();
                return false;
            }
            self.scheduling = Scheduling::Simulator(SerialState::default());
        }
        stopped.park();
        let key = self.key(thread);
        self.set_parked(thread, true);
        if let Some(serial) = self.scheduling.serial() {
            serial.scheduler.park(key, call, deadline);
        }
        true
    }

    /// Queues a new thread, which is stopped before its first instruction, if the simulator schedules the process.
    pub(super) fn schedule_new(&mut self, thread: i32) {
        if let Some(serial) = self.scheduling.serial() {
            serial.scheduler.add_ready(thread, Resume::Begin);
            self.set_parked(thread, true);
        }
    }

    /// Returns the scheduled thread that is running, if it is known.
    pub(super) fn running(&self) -> Option<i32> {
        if let Scheduling::Simulator(serial) = &self.scheduling { serial.running } else { None }
    }

    /// Records the thread that will read the new input: the only unparked one, or `None` if there are several.
    pub(super) fn on_input(&mut self) {
        let reader = self.unparked().first().copied().filter(|_| self.unparked().len() == 1);
        if let Some(serial) = self.scheduling.serial() {
            serial.running = reader;
        }
    }

    /// Handles the next event of a scheduled thread, if there is one.
    ///
    /// # Errors
    /// The errors of [`handle_event`](Ptracer::handle_event).
    pub(super) fn next_event(
        &mut self,
        thread: i32,
        environment: &mut VirtualEnvironment,
    ) -> io::Result<Option<ThreadStatus>> {
        let thread = Pid::from_raw(thread);
        let status = match waitpid(thread, Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) | Err(_) => return Ok(None),
            Ok(status) => status,
        };
        let outcome = self.handle_event(thread, status, environment)?;
        if let (ThreadStatus::Stopped, Some(serial)) = (outcome, self.scheduling.serial()) {
            serial.running = None;
        }
        Ok(Some(outcome))
    }

    /// Handles a thread that is stopped at a system call that the scheduler decides on.
    pub(super) fn schedule_call(
        &mut self,
        thread: Pid,
        call: &Syscall,
        mut registers: user_regs_struct,
        environment: &VirtualEnvironment,
    ) -> ThreadStatus {
        let (pid, key) = (self.pid(), self.key(thread.as_raw()));
        let Some(serial) = self.scheduling.serial() else { return ThreadStatus::Resumed };
        match serial.scheduler.on_syscall(key, call, environment) {
            SyscallAction::Kernel => {
                if let Some(mut recipient) = call.recipient(pid) {
                    // The kernel prefers the main thread as the recipient, but not while that thread is stopped. So send the signal
                    // directly to the main thread.
                    let redirected = call.for_main_thread(pid).filter(|_| recipient == Recipient::Process);
                    if let Some(call) = redirected
                        && serial.scheduler.is_waiting(pid)
                        && call.signal().is_some_and(|signal| !is_blocked(pid, signal))
                    {
                        call.write_arguments(&mut registers);
                        registers.orig_rax = call.number();
                        _ = ptrace::setregs(thread, registers);
                        recipient = Recipient::Thread(pid);
                    }
                    serial.signalled.push(recipient);
                }
            }
            SyscallAction::Return(result) => {
                skip_syscall(&mut registers, result);
                _ = ptrace::setregs(thread, registers);
            }
            SyscallAction::Park => {
                self.set_parked(thread.as_raw(), true);
                return ThreadStatus::Stopped;
            }
        }
        _ = ptrace::cont(thread, None);
        ThreadStatus::Resumed
    }

    /// Delivers pending signals to the threads that are stopped because of them. If another scheduled thread is running, queues the
    /// recipient instead. `until` returns the deadline of a blocked thread, to compute the rest of its sleep. Returns whether any thread
    /// was resumed.
    pub(super) fn deliver_signals(
        &mut self,
        deadline_of: impl Fn(i32) -> Option<u64>,
        environment: &VirtualEnvironment,
    ) -> bool {
        let mut has_resumed = false;
        for (thread, signal) in self.take_signals() {
            let id = thread.as_raw();
            let parked = self.scheduling.serial().and_then(|serial| serial.interrupted.remove(&id));
            if let Some(deadline) = parked.or_else(|| deadline_of(id)) {
                let remaining = deadline.saturating_sub(environment.clock.now());
                write_sleep_remainder(thread, remaining, environment);
            }
            match self.scheduling.serial() {
                Some(serial) if serial.running.is_some_and(|running| running != id) => {
                    serial.scheduler.add_ready(id, Resume::Signal(signal));
                    self.set_parked(id, true);
                }
                _ => {
                    _ = ptrace::cont(thread, signal);
                    has_resumed = true;
                }
            }
        }
        has_resumed
    }

    /// Resumes the next thread that is ready. Returns whether a thread was ready. Call this only when all other threads are blocked or
    /// stopped, or have run for [`LONGEST_TURN`](super::LONGEST_TURN).
    pub(super) fn resume_next(&mut self) -> bool {
        let pid = self.pid();
        let Some(serial) = self.scheduling.serial() else { return false };
        for recipient in std::mem::take(&mut serial.signalled) {
            serial.interrupt(pid, recipient);
        }
        let next = serial.scheduler.take_next();
        serial.running = next.map(|(thread, _)| thread);
        let Some((thread, resume)) = next else { return false };
        self.set_parked(thread, false);
        let thread = Pid::from_raw(thread);
        let signal = match resume {
            Resume::Unchanged => None,
            Resume::Begin => {
                // Wait until the new thread has stopped at its start, which usually has happened already.
                _ = waitpid(thread, Some(WaitPidFlag::__WALL));
                None
            }
            Resume::Signal(signal) => Some(signal),
            Resume::Return(result) => {
                StoppedThread(thread).resume_with_result(result);
                return true;
            }
        };
        _ = ptrace::cont(thread, signal);
        true
    }

    /// Records a signal that may interrupt the wait of a parked thread.
    pub(super) fn record_signal(&mut self, recipient: Recipient) {
        if let Some(serial) = self.scheduling.serial() {
            serial.signalled.push(recipient);
        }
    }

    /// Returns the earliest deadline of a parked thread.
    pub(super) fn first_deadline(&self) -> Option<(u64, ThreadKey)> {
        if let Scheduling::Simulator(serial) = &self.scheduling {
            serial.scheduler.first_deadline()
        } else {
            None
        }
    }

    /// Ends the wait of a parked thread at its deadline. Returns whether the thread was waiting.
    pub(super) fn time_out(&mut self, thread: i32) -> bool {
        self.scheduling.serial().is_some_and(|serial| serial.scheduler.time_out(thread))
    }

    /// Handles the end of parked threads. A thread that ends the process, or executes another program, is blocked until the tracer has
    /// handled the end of all other threads.
    ///
    /// # Errors
    /// The errors of [`handle_event`](Ptracer::handle_event).
    pub(super) fn reap_parked(&mut self, environment: &mut VirtualEnvironment) -> io::Result<()> {
        let parked: Vec<i32> = self.threads().filter(|thread| !self.unparked().contains(thread)).collect();
        for thread in parked.into_iter().map(Pid::from_raw) {
            // Only look for ended threads: the first stop of a new thread is handled when it is resumed.
            let flags = WaitPidFlag::__WALL | WaitPidFlag::WNOHANG;
            let peek_flags = flags | WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT;
            if let Ok(WaitStatus::Exited(..) | WaitStatus::Signaled(..)) = waitid(Id::Pid(thread), peek_flags)
                && let Ok(status) = waitpid(thread, Some(flags))
            {
                self.handle_event(thread, status, environment)?;
            }
        }
        Ok(())
    }
}

impl SerialState {
    /// Resumes a parked thread if a signal interrupts its system call. The kernel then begins the system call, and the signal ends it.
    fn interrupt(&mut self, pid: i32, recipient: Recipient) {
        let waiting: Vec<i32> = match recipient {
            Recipient::Thread(thread) => vec![thread],
            // Oldest thread first, because the kernel prefers the main thread.
            Recipient::Process => self.scheduler.waiting(),
        };
        let is_waiting = |thread: &i32| self.scheduler.is_waiting(*thread);
        let interrupted = waiting.into_iter().filter(is_waiting).find(|thread| is_interrupted(pid, *thread));
        if let Some(thread) = interrupted {
            self.interrupted.extend(self.scheduler.deadline(thread).map(|deadline| (thread, deadline)));
            self.scheduler.add_ready(thread, Resume::Unchanged);
        }
    }
}

/// Makes all threads of the process stop at system calls that concern other threads. `stopped` is one of the threads.
fn add_filter(stopped: &StoppedThread, environment: &VirtualEnvironment) -> io::Result<()> {
    /// Size of the filter in memory, in bytes.
    const FILTER_BYTES: usize = 2_048;
    let address = stopped.scratch(FILTER_BYTES)?;
    environment.memory.write(address, &filter::scheduler_filter(address)?)?;
    stopped.inject(&Syscall::add_filter(address))?;
    Ok(())
}
