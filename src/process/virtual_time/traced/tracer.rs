//! Traces the threads of a process with ptrace(2). Answers system calls for the time, random numbers and timers from the [virtual
//! environment](super::environment), and stops blocked threads, so that their waits can end in virtual time.
//!
//! The kernel allows ptrace requests for a process only from the thread that began to trace it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::time::Duration;

use nix::sys::ptrace::{self, Event, Options};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use super::calls::Syscall;
use super::environment::VirtualEnvironment;
use super::scheduling::Scheduling;
use super::signals::is_interrupted;
use super::stopped_thread::{StoppedBeforeCall, StoppedThread};
use crate::process::read_clock;

mod events;

/// A traced process.
#[derive(Debug)]
pub(super) struct Ptracer {
    pid: i32,
    /// All threads, each with the number of threads that were started before it.
    threads: BTreeMap<i32, u64>,
    threads_started: u64,
    /// All threads except the parked ones, which stay stopped until the simulator resumes them.
    unparked: BTreeSet<i32>,
    /// What decides which thread runs: the kernel or the simulator.
    pub(super) scheduling: Scheduling,
    /// Go's monitor thread, if the simulator has stopped it just before it sleeps.
    stopped_monitor: Option<i32>,
    /// Deadlines of threads whose sleep has been made endless in real time.
    sleep_deadlines: BTreeMap<i32, u64>,
    /// Threads that are stopped because they are about to receive a signal.
    signals: Vec<(Pid, Signal)>,
    /// Whether the process has started a child process.
    has_forked: bool,
    /// Whether the program has started a child process since it was executed.
    pub(super) has_child: bool,
    /// Whether a thread has started or ended.
    has_changed: bool,
    /// Whether the process is becoming a template from which others are forked.
    template: TemplateProgress,
    /// Exit status of the process, if it has ended.
    exit_status: Option<ExitStatus>,
}

/// Identifies a thread, and orders threads by age: the number of threads that were started before it, and its id. Ids alone do not show the
/// order, because they wrap around at `pid_max`.
pub(super) type ThreadKey = (u64, i32);

/// Whether a process is a template that others [are forked from](super::fork_server).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TemplateProgress {
    NotTemplate,
    /// The process runs up to the last point at which it can be forked. If it is used for several seeds, it stops earlier at the first
    /// system call that returns random numbers, except for those that only seed [Python's generators](super::python_random).
    Starting {
        seeds_differ: bool,
        /// The process was forked from a template, and must run past the system call at which the template is stopped.
        skip_first: bool,
    },
    /// The process is stopped before the system call after which it could not be forked.
    AtForkPoint,
}

/// The state of a thread after an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ThreadStatus {
    Resumed,
    /// The thread stays stopped, or has ended.
    Stopped,
}

/// Events that the kernel reports: exec, new threads and processes, and system calls that the [filter](super::filter) stops. If the
/// simulator ends, the kernel kills the traced process.
const OPTIONS: Options = Options::PTRACE_O_TRACEEXEC
    .union(Options::PTRACE_O_TRACECLONE)
    .union(Options::PTRACE_O_TRACEFORK)
    .union(Options::PTRACE_O_TRACEVFORK)
    .union(Options::PTRACE_O_TRACESECCOMP)
    .union(Options::PTRACE_O_EXITKILL);

/// Whether a process is stopped by a signal.
pub(super) fn is_stopped(pid: i32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit(')').next().is_some_and(|rest| rest.starts_with(" T"))
}

impl Ptracer {
    /// Starts to trace a process that has stopped itself.
    pub(super) fn attach(pid: i32) -> nix::Result<Ptracer> {
        ptrace::seize(Pid::from_raw(pid), OPTIONS)?;
        Ok(Ptracer {
            pid,
            threads: BTreeMap::from([(pid, 0)]),
            threads_started: 1,
            unparked: BTreeSet::from([pid]),
            scheduling: Scheduling::default(),
            stopped_monitor: None,
            sleep_deadlines: BTreeMap::new(),
            signals: Vec::new(),
            has_forked: false,
            has_child: false,
            has_changed: true,
            template: TemplateProgress::NotTemplate,
            exit_status: None,
        })
    }

    pub(super) fn pid(&self) -> i32 {
        self.pid
    }

    /// Exit status of the process, if it has ended.
    pub(super) fn exit_status(&self) -> Option<ExitStatus> {
        self.exit_status
    }

    /// Makes the process a template: it stops at the next system call after which it could not be forked. `skip_first`: the process does
    /// not stop at the first such call.
    pub(super) fn stop_at_fork_point(&mut self, seeds_differ: bool, skip_first: bool) {
        self.template = TemplateProgress::Starting { seeds_differ, skip_first };
    }

    fn is_fork_point(&mut self, call: &Syscall, environment: &VirtualEnvironment) -> bool {
        let TemplateProgress::Starting { seeds_differ, skip_first } = &mut self.template else {
            return false;
        };
        let depends_on_seed = call.returns_random() && !environment.is_same_for_all_seeds(call);
        let is_fork_point = call.prevents_fork() || (*seeds_differ && depends_on_seed);
        is_fork_point && !std::mem::take(skip_first)
    }

    /// Returns the process if it has reached the point at which it is forked. `is_waiting`: the process waits for its first line or sleeps, which
    /// is the last point at which it can be forked.
    pub(super) fn take_at_fork_point(
        &mut self,
        is_waiting: bool,
        environment: &mut VirtualEnvironment,
    ) -> Option<StoppedBeforeCall> {
        let stopped = match self.template {
            TemplateProgress::AtForkPoint => StoppedThread(Pid::from_raw(self.pid)),
            TemplateProgress::Starting { .. } if is_waiting => self.stop_if_blocked(self.pid, environment)?,
            _ => return None,
        };
        StoppedBeforeCall::new(stopped)
    }

    /// Resumes a process that has stopped itself.
    pub(super) fn wake(&self) -> nix::Result<()> {
        kill(Pid::from_raw(self.pid), Signal::SIGCONT)
    }

    /// Returns Go's monitor thread, which is the first thread that the Go runtime starts.
    ///
    /// The monitor checks all other threads every few microseconds, and may move work between them. If the monitor ran freely, no two runs
    /// would be the same. So the simulator lets it [check the threads once](Ptracer::run_monitor_once) at a time.
    pub(super) fn go_monitor(&self, environment: &VirtualEnvironment) -> Option<i32> {
        if !environment.is_go() {
            return None;
        }
        let others = self.threads.iter().filter(|(id, _)| **id != self.pid);
        others.min_by_key(|(_, number)| **number).map(|(id, _)| *id)
    }

    /// Whether threads are stopped because they are about to receive a signal.
    pub(super) fn has_signals(&self) -> bool {
        !self.signals.is_empty()
    }

    /// Removes and returns the threads that are stopped because they are about to receive a signal.
    pub(super) fn take_signals(&mut self) -> Vec<(Pid, Signal)> {
        std::mem::take(&mut self.signals)
    }

    /// Returns whether the process has started a child process since the last call.
    pub(super) fn take_forked(&mut self) -> bool {
        std::mem::take(&mut self.has_forked)
    }

    /// Whether a thread has started or ended since the last call of [`take_changed`](Ptracer::take_changed).
    pub(super) fn has_changed(&self) -> bool {
        self.has_changed
    }

    /// Returns whether a thread has started or ended since the last call.
    pub(super) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    /// Returns the threads that are not parked.
    pub(super) fn unparked(&self) -> &BTreeSet<i32> {
        &self.unparked
    }

    /// Returns the ids of all threads, in ascending order.
    pub(super) fn threads(&self) -> impl ExactSizeIterator<Item = i32> {
        self.threads.keys().copied()
    }

    pub(super) fn key(&self, thread: i32) -> ThreadKey {
        (self.threads.get(&thread).copied().unwrap_or(u64::MAX), thread)
    }

    /// Marks a thread as parked or not parked.
    pub(super) fn set_parked(&mut self, thread: i32, is_parked: bool) {
        if is_parked {
            self.unparked.remove(&thread);
        } else if self.threads.contains_key(&thread) {
            self.unparked.insert(thread);
        }
    }

    /// Returns Go's monitor thread, if the simulator has stopped it just before it sleeps.
    pub(super) fn stopped_monitor(&self) -> Option<i32> {
        self.stopped_monitor
    }

    /// Ends the sleep of Go's monitor thread, so that it checks the other threads once.
    pub(super) fn run_monitor_once(&mut self) {
        let Some(thread) = self.stopped_monitor.take().map(Pid::from_raw) else { return };
        let stopped = StoppedThread(thread);
        stopped.finish_sleep();
    }

    /// Returns the deadline of a thread whose sleep has been made endless in real time.
    pub(super) fn sleep_deadline(&self, thread: i32) -> Option<u64> {
        self.sleep_deadlines.get(&thread).copied()
    }

    /// Injects a system call into the process. All its threads must be blocked or parked. `data` is written to free memory, and `call`
    /// receives its address. If the thread that made the call was blocked in another call and repeats that call, returns the thread.
    ///
    /// # Errors
    /// The error of the call, or an error if the process has ended.
    pub(super) fn inject(
        &mut self,
        data: &[u8],
        call: impl FnOnce(u64) -> Syscall,
        environment: &mut VirtualEnvironment,
    ) -> io::Result<Option<i32>> {
        // Prefer the main thread, as the kernel does for signals. The main thread may have ended before the others.
        let others: Vec<i32> = self.threads().filter(|id| *id != self.pid).collect();
        let mut stopped = [self.pid].into_iter().chain(others).filter_map(|thread| {
            let is_parked = self.threads.contains_key(&thread) && !self.unparked.contains(&thread);
            let stopped = if is_parked {
                Some(StoppedThread(Pid::from_raw(thread)))
            } else {
                self.stop_if_blocked(thread, environment)
            };
            Some((thread, is_parked, stopped?))
        });
        let (thread, is_parked, stopped) = stopped.next().ok_or(io::ErrorKind::NotFound)?;
        let make_call = |stopped: &StoppedThread| {
            let address = stopped.scratch(data.len())?;
            environment.memory.write(address, data)?;
            stopped.inject(&call(address))
        };
        let result = make_call(&stopped);
        let mut restarted = None;
        if is_parked {
            stopped.park();
        } else if !is_interrupted(self.pid, thread) {
            stopped.resume();
            restarted = Some(thread);
        }
        // An interrupted thread is resumed without a change, and so receives its signal.
        result.map(|_| restarted)
    }

    /// Stops a thread, and returns it if it is blocked. Otherwise resumes it.
    pub(super) fn stop_if_blocked(
        &mut self,
        thread: i32,
        environment: &mut VirtualEnvironment,
    ) -> Option<StoppedThread> {
        self.stop(thread, environment).filter(StoppedThread::was_blocked)
    }

    /// Stops a thread, whether it is blocked or not. If another event of the thread came first, handles this event and returns `None`.
    pub(super) fn stop(
        &mut self,
        thread: i32,
        environment: &mut VirtualEnvironment,
    ) -> Option<StoppedThread> {
        let thread = Pid::from_raw(thread);
        ptrace::interrupt(thread).ok()?;
        let status = waitpid(thread, Some(WaitPidFlag::__WALL)).ok()?;
        match status {
            WaitStatus::PtraceEvent(_, _, event) if event == Event::PTRACE_EVENT_STOP as i32 => {
                Some(StoppedThread(thread))
            }
            // Another event stopped the thread first. The kernel then drops the request to stop it.
            _ => {
                _ = self.handle_event(thread, status, environment);
                None
            }
        }
    }

    /// Waits until the process has ended, and reads its exit status. The kernel notifies the parent of the process only after the tracer
    /// has read the status.
    pub(super) fn reap(&mut self, timeout: Duration) {
        let start = read_clock();
        loop {
            let tasks = std::fs::read_dir(format!("/proc/{}/task", self.pid)).into_iter().flatten();
            let tasks = tasks.filter_map(|task| task.ok()?.file_name().to_str()?.parse().ok());
            // The main thread must be reaped after all others.
            for id in tasks.filter(|id| *id != self.pid).chain([self.pid]) {
                match waitpid(Pid::from_raw(id), Some(WaitPidFlag::__WALL | WaitPidFlag::WNOHANG)) {
                    Ok(status @ (WaitStatus::Exited(..) | WaitStatus::Signaled(..))) if id == self.pid => {
                        self.exit_status = to_exit_status(status);
                        return;
                    }
                    Err(_) if id == self.pid => return,
                    Ok(WaitStatus::Stopped(_, signal)) => _ = ptrace::cont(Pid::from_raw(id), signal),
                    Ok(WaitStatus::PtraceEvent(..)) => _ = ptrace::cont(Pid::from_raw(id), None),
                    _ => {}
                }
            }
            if start.elapsed() > timeout {
                return;
            }
            std::thread::sleep(Duration::from_micros(100));
        }
    }

    /// Kills the process.
    pub(super) fn kill(&mut self) {
        _ = kill(Pid::from_raw(self.pid), Signal::SIGKILL);
        self.reap(Duration::from_secs(2));
    }
}

/// Converts the status of an ended process to what its parent would receive.
fn to_exit_status(status: WaitStatus) -> Option<ExitStatus> {
    match status {
        WaitStatus::Exited(_, code) => Some(ExitStatus::from_raw(code << 8)),
        WaitStatus::Signaled(_, signal, _) => Some(ExitStatus::from_raw(signal as i32)),
        _ => None,
    }
}
