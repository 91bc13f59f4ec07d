//! Runs an unmodified program in virtual time by tracing it with ptrace. Linux on x86-64 only.
//!
//! - Time and random numbers come from the simulator (`environment`). A seccomp filter stops the program at system calls that return the
//!   time or random numbers (`filter`), and the vDSO functions that read the clock are overwritten (`time`).
//! - The program has handled an input when all its threads are blocked and have nothing left to read (`threads`).
//! - Timeouts of blocked threads are read from the arguments of their system calls (`calls`). The nearest deadline becomes a timer of the
//!   node. When this timer expires, the system call is repeated with a timeout of zero, and returns as it would have in real time
//!   (`tracer`).
//!
//! A real timeout could also expire while the simulator runs other nodes. So as soon as a thread has begun to wait, its system call is
//! replaced by the same call without a timeout.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Write as _};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::thread::sched_yield;

use super::Unfit;
use super::processor::pin_thread;
use super::stepped_process::{
    MAX_STEP_BYTES, MAX_STEP_LINES, Process, ProcessFailure, STEP_TIMEOUT, StepOutput,
};
use crate::base::time::Time;
use crate::process::child::EXIT_TIMEOUT;
use crate::process::process_tree::ProcessTimeout;
use crate::process::read_clock;

mod alarms;
mod calls;
mod deadlines;
mod environment;
mod filter;
mod fork_server;
mod futex;
mod memory;
mod python_random;
mod scheduler;
mod scheduling;
mod signals;
mod startup;
mod stopped_thread;
mod threads;
mod time;
mod tracer;
mod waits;

pub(in crate::process) use filter::trap_environment_calls;
pub(super) use fork_server::{ForkServer, PendingFork};

use environment::VirtualEnvironment;
use fork_server::KeepAlive;
use threads::{BlockedThread, ThreadProbe};
use tracer::{Ptracer, ThreadStatus};
use waits::Waits;

/// Offset of the program's clock from the node's clock, in nanoseconds. The offset grows by `CLOCK_OFFSET_STEP` with each input line, and
/// starts again after `CLOCK_OFFSET_COUNT` lines, so lines that arrive at the same instant see different times. The offset is never 0,
/// because some event loops do not end a wait whose deadline is exactly the current time. Expired timers do not change the offset: some
/// language runtimes have internal timers, which do not fire equally often in every run.
const CLOCK_OFFSET_STEP: u64 = 50;
const CLOCK_OFFSET_COUNT: u64 = 1_000;

/// Maximum number of wake-ups per second of virtual time. A program that exceeds it is polling.
const MAX_WAKEUPS_PER_SECOND: u32 = 10_000;

/// Maximum number of times that Go's monitor thread may check the other threads for each input. After that it has nothing left to do.
const MAX_MONITOR_ROUNDS: u32 = 6;

/// Number of times that the simulator yields to a busy program before it sleeps between checks instead.
const MAX_YIELDS: u32 = 4;

/// Maximum duration of a yield before the processor counts as shared with other programs. On a shared processor sleeping is faster than
/// yielding, so the simulator sleeps before each of the next `MIN_YIELD_BACKOFF` checks. If the next yield is slow again, it does so for twice
/// as many checks, up to `MAX_YIELD_BACKOFF`.
const MAX_YIELD_TIME: Duration = Duration::from_millis(1);
const MIN_YIELD_BACKOFF: u32 = 4;
const MAX_YIELD_BACKOFF: u32 = 256;

/// Maximum number of events of scheduled threads that are handled in a row before the simulator checks anything else.
const MAX_FAST_PATH_EVENTS: u32 = 1_000;

/// Time after which the simulator also resumes the next scheduled thread, because the running thread may be spinning until another thread
/// acts.
const MAX_TIME_SLICE: Duration = Duration::from_millis(10);

/// Shortest and longest sleep between two checks of a busy program, in nanoseconds.
const MIN_SLEEP_NANOS: u64 = 10_000;
const MAX_SLEEP_NANOS: u64 = 1_000_000;

/// Error message if the system does not permit ptrace.
const PTRACE_DENIED: &str = "cannot run in virtual time: the system does not allow rumormill to trace it; set \
                          /proc/sys/kernel/yama/ptrace_scope to 0 or 1, and use no sandbox that forbids ptrace";

fn virtual_time_error(error: &io::Error) -> Unfit {
    Unfit::Unready(format!("cannot run in virtual time: {error}"))
}

/// A traced process.
#[derive(Debug)]
pub(in crate::process) struct TracedProcess {
    pub(super) process: Process,
    threads: ThreadProbe,
    tracer: Ptracer,
    environment: VirtualEnvironment,
    /// Input that did not fit into the pipe yet, because the program has not read the earlier lines.
    pending_input: Vec<u8>,
    /// System calls and deadlines of the blocked threads.
    waits: Waits,
    /// A warning about restrictions of the sandbox, until it has been reported.
    hint: Option<&'static str>,
    /// Whether the last check resumed a scheduled thread. This thread needs time to run before the next check.
    has_resumed_thread: bool,
    /// How often Go's monitor thread has checked the other threads since the last input.
    monitor_rounds: u32,
    /// Start of the current period of at most one second, in nanoseconds of virtual time, and the number of wake-ups in this period.
    wakeups: (u64, u32),
    /// Number of remaining checks for which the simulator sleeps instead of yielding.
    sleeps_left: u32,
    /// Number of times that the program slept before it read its first line.
    startup_sleeps: u32,
    /// The value that `sleeps_left` was last set to.
    yield_backoff: u32,
    /// Number of input lines so far.
    input_count: u64,
    /// The time of the last input, on the clock that the program sees. The program's clock is ahead of it if the program has polled the
    /// clock, or if a fault has set the clock of the node back.
    input_time: u64,
    /// Keeps the template alive that this process was forked from.
    keep_alive: Option<KeepAlive>,
}

impl TracedProcess {
    /// Pins all threads to this processor.
    pub(super) fn pin_to(&self, processor: usize) {
        self.threads.list().into_iter().flatten().for_each(|thread| pin_thread(thread, processor));
    }

    /// Describes a failure. The text continues a sentence that begins with the program's name.
    pub(super) fn describe_failure(&mut self, failure: ProcessFailure) -> String {
        if failure == ProcessFailure::Ended {
            self.tracer.reap(EXIT_TIMEOUT);
            self.process.handle.set_exit_status(self.tracer.exit_status());
        }
        self.process.describe_failure(failure)
    }

    /// Returns the virtual time of the process, in nanoseconds.
    fn now(&self) -> u64 {
        self.environment.clock.now()
    }

    /// Handles pending ptrace events. Returns the threads that are not parked (kept stopped by the simulator), or `None` if a thread has
    /// begun, ended or been resumed.
    fn handle_events(&mut self) -> io::Result<Option<Vec<i32>>> {
        if self.tracer.take_changed() {
            self.threads.retain(|id| self.tracer.unparked().contains(&id));
        }
        let threads: Vec<i32> = self.tracer.unparked().iter().copied().collect();
        let mut has_resumed = self.tracer.handle_events(&threads, &mut self.environment)?;
        has_resumed |= self.tracer.deliver_signals(|thread| self.waits.deadline(thread), &self.environment);
        // Without the scheduler there are few threads, and checking all of them is cheap.
        self.has_resumed_thread = has_resumed && self.tracer.is_scheduled();
        Ok((!self.tracer.has_changed() && !self.has_resumed_thread).then_some(threads))
    }

    /// Handles pending ptrace events. If all threads are blocked, returns the system call of each.
    fn poll_blocked(&mut self) -> io::Result<Option<BTreeMap<i32, BlockedThread>>> {
        let Some(threads) = self.handle_events()? else { return Ok(None) };
        let monitor = self.tracer.stopped_monitor();
        let blocked = self.threads.blocked(&threads, monitor);
        if blocked.is_some() && monitor.is_some() && self.monitor_rounds < MAX_MONITOR_ROUNDS {
            self.monitor_rounds += 1;
            self.tracer.run_monitor_once();
            return Ok(None);
        }
        Ok(blocked)
    }

    /// Advances the clock to `now`, sends a line if there is one, and waits until the program has handled the new time and the line.
    pub(super) fn step(&mut self, now: Time, line: Option<&[u8]>) -> Result<StepOutput, ProcessFailure> {
        self.input_count += u64::from(line.is_some());
        let time = now.as_nanos() + (self.input_count % CLOCK_OFFSET_COUNT + 1) * CLOCK_OFFSET_STEP;
        self.input_time = time;
        // The clock of the process is monotonic, so it keeps its value if a fault sets the node's clock back.
        self.environment.advance_to(time.max(self.now())).map_err(|_| ProcessFailure::Ended)?;
        // End the wait of one thread at a time, so that the order of the threads does not depend on the kernel's scheduler.
        let (mut timeout, mut is_settled) = (ProcessTimeout::start(STEP_TIMEOUT), false);
        while let Some(due) = self.next_due() {
            self.handle_deadline(due)?;
            is_settled = true;
            self.count_wakeup()?;
            // The time limit applies to all waits of this step together.
            if timeout.is_expired(&self.process.handle) {
                return Err(ProcessFailure::Hangs);
            }
        }
        if let Some(line) = line {
            self.pending_input.extend_from_slice(line);
            self.tracer.on_input();
        }
        if line.is_some() || !is_settled {
            self.wait_until_blocked()?;
        }
        if self.tracer.take_forked() {
            return Err(ProcessFailure::Forks);
        }
        let hint = self.hint.take();
        Ok(StepOutput { stray: None, lines: self.take_lines(), done: self.timer_updates(), hint })
    }

    fn count_wakeup(&mut self) -> Result<(), ProcessFailure> {
        const SECOND: u64 = 1_000_000_000;
        if self.now() - self.wakeups.0 > SECOND {
            self.wakeups = (self.now(), 0);
        }
        self.wakeups.1 += 1;
        if self.wakeups.1 > MAX_WAKEUPS_PER_SECOND { Err(ProcessFailure::Polls) } else { Ok(()) }
    }

    /// Waits until all threads are blocked. Writing input wakes the thread that waits for it, so once all are blocked the program has read
    /// its input.
    fn wait_until_blocked(&mut self) -> Result<(), ProcessFailure> {
        let (mut timeout, mut slice_start, mut polls) =
            (ProcessTimeout::start(STEP_TIMEOUT), read_clock(), 0_u32);
        self.monitor_rounds = 0;
        loop {
            self.flush_input()?;
            let has_yielded = self.tracer.running().is_some();
            if self.run_scheduled_threads().map_err(|_| ProcessFailure::Ended)? {
                return self.process.read_output();
            }
            if !has_yielded || polls > 0 {
                self.yield_or_sleep(polls);
            }
            polls += 1;
            self.process.read_output()?;
            if self.process.output.len() > MAX_STEP_BYTES {
                return Err(ProcessFailure::Floods);
            }
            if self.pending_input.len() > MAX_STEP_BYTES {
                return Err(ProcessFailure::Hangs);
            }
            let rounds = self.monitor_rounds;
            let blocked = self.poll_blocked().map_err(|_| ProcessFailure::Ended)?;
            // Check again soon: Go's monitor thread runs only briefly, and so does a thread whose system call the simulator has answered.
            polls = if self.monitor_rounds > rounds || self.has_resumed_thread { 0 } else { polls };
            if let Some(threads) = blocked {
                self.process.read_output()?;
                self.environment.charge_clock_reads();
                self.waits.update(threads, &self.tracer, &self.environment);
                // If the program has read a part of a long line, there is room in the pipe for the rest, and the program waits for it.
                if self.waits.remove_real_timeouts(&mut self.tracer, &mut self.threads, &mut self.environment)
                    && !self.flush_input()?
                {
                    if self.waits.park(&mut self.tracer, &mut self.environment) {
                        self.threads.retain(|id| self.tracer.unparked().contains(&id));
                    }
                    if !self.tracer.resume_next() {
                        return Ok(());
                    }
                    (polls, slice_start) = (0, read_clock());
                }
            } else if polls > MAX_YIELDS && self.tracer.is_scheduled() {
                self.tracer.reap_parked(&mut self.environment).map_err(|_| ProcessFailure::Ended)?;
                // The running thread may be spinning until another thread has done something.
                if slice_start.elapsed() > MAX_TIME_SLICE {
                    self.tracer.resume_next();
                    slice_start = read_clock();
                }
            }
            if timeout.is_expired(&self.process.handle) {
                return Err(ProcessFailure::Hangs);
            }
            self.process.check_memory()?;
        }
    }

    /// Writes as much of the unread input as fits into the pipe. Returns whether anything was written.
    fn flush_input(&mut self) -> Result<bool, ProcessFailure> {
        let before = self.pending_input.len();
        while !self.pending_input.is_empty() {
            match self.process.stdin.write(&self.pending_input) {
                Ok(count) => _ = self.pending_input.drain(..count),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return Err(ProcessFailure::Ended),
            }
        }
        Ok(self.pending_input.len() < before)
    }

    /// Runs scheduled threads one after the other, as long as the simulator answers all their system calls. Returns whether all threads are
    /// blocked at the end.
    ///
    /// This is a fast path. `wait_until_blocked` alone would lead to the same state, but it checks all threads after each event and takes
    /// several times as long.
    fn run_scheduled_threads(&mut self) -> io::Result<bool> {
        for _ in 0..MAX_FAST_PATH_EVENTS {
            let Some(thread) = self.tracer.running() else { return Ok(false) };
            sched_yield();
            match self.tracer.next_event(thread, &mut self.environment)? {
                Some(ThreadStatus::Resumed) => continue,
                Some(ThreadStatus::Stopped) => {}
                // The thread computes, or is blocked in the kernel.
                None => return Ok(false),
            }
            // The thread may have woken threads that are blocked in the kernel, which the simulator's scheduler does not know.
            self.waits.retain(self.tracer.unparked());
            if self.tracer.has_signals()
                || !self.waits.are_still_blocked(self.tracer.unparked(), &mut self.threads)
            {
                return Ok(false);
            }
            if !self.tracer.resume_next() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Gives the program time to run. It shares the simulator's processor, so mostly a single yield is enough.
    ///
    /// Before later checks the simulator sleeps, and longer each time, because polling would take the processor from the program. Output of
    /// the program ends the sleep.
    fn yield_or_sleep(&mut self, polls: u32) {
        if polls < MAX_YIELDS && self.sleeps_left == 0 {
            let start = read_clock();
            sched_yield();
            let was_slow = start.elapsed() > MAX_YIELD_TIME;
            self.yield_backoff = if was_slow {
                (2 * self.yield_backoff).clamp(MIN_YIELD_BACKOFF, MAX_YIELD_BACKOFF)
            } else {
                0
            };
            self.sleeps_left = self.yield_backoff;
            return;
        }
        self.sleeps_left = self.sleeps_left.saturating_sub(1);
        let nanos = (MIN_SLEEP_NANOS << polls.min(10)).min(MAX_SLEEP_NANOS);
        let timeout = Timespec { tv_sec: 0, tv_nsec: nanos as i64 };
        // The result of `poll` does not matter: the caller checks everything again.
        _ = poll(&mut [PollFd::new(&self.process.stdout, PollFlags::IN)], Some(&timeout));
    }

    /// Removes the complete lines from the output and returns them.
    fn take_lines(&mut self) -> Vec<Vec<u8>> {
        let output = &mut self.process.output;
        let Some(end) = output.iter().rposition(|byte| *byte == b'\n') else { return Vec::new() };
        let text: Vec<u8> = output.drain(..=end).collect();
        text[..end].split(|byte| *byte == b'\n').take(MAX_STEP_LINES).map(<[u8]>::to_vec).collect()
    }
}

impl Drop for TracedProcess {
    fn drop(&mut self) {
        // The tracer must reap a process before its parent can.
        self.tracer.kill();
        self.process.handle.set_exit_status(self.tracer.exit_status());
        self.process.handle.kill();
    }
}
