//! Unchanged programs, which run under a [`Tracer`].
//! This folder and `servers` exist only where there is one: on Linux on x86-64.
//!
//! This file passes lines in and out of a process, and enforces the limits. The process has handled an input
//! when no thread can continue. The nearest timeout of a thread then becomes a timer in the simulator.

use std::time::Duration;

use rumormill_linux::{ATOMIC_WRITE_BYTES, Caveat, ChildExit, OrphanedSockets, Progress, StepEvents, Tracer};
use rumormill_node::id::NodeId;
use rumormill_node::node::kernel::ThreadStall;
use rumormill_node::time::{Span, Time};

use super::node_clock::ClockReading;
use super::stepped_process::{
    MAX_STEP_BYTES, MAX_STEP_LINES, Process, ProcessFailure, STARTUP_TIMEOUT, StepInput,
};
use crate::process::Body;
use crate::process::process_tree::ProcessTimeout;

mod buffering;
mod child_exit;
mod client_templates;
mod endless_loops;
mod excuses;
mod fork_server;
mod hangs;
mod host_faults;
mod inspections;
mod machines;
mod pool;
mod probe;
mod python_sources;
mod splits;
mod stalls;
mod startup;

use fork_server::KeepAlive;
pub(crate) use host_faults::Host;
pub(crate) use machines::TracedMachines;
pub(crate) use pool::TracedPool;
pub(super) use pool::start_probe;
use startup::{Invocation, Launch};

/// Nanoseconds by which each input advances the program's clock, so that inputs of the same instant see
/// different times.
const CLOCK_OFFSET_STEP_NANOS: u64 = 50;
/// Number of clock steps after which the offset between the program's clock and the node's clock wraps
/// around.
const CLOCK_OFFSET_COUNT: u64 = 1_000;

/// More wake-ups than this in a second of virtual time, without any input, mean that the program is polling.
const MAX_WAKEUPS_PER_SECOND: u32 = 10_000;

/// Number of system calls between two checks of the limits on time and memory.
const LIMIT_CHECK_PERIOD: u32 = 64;

/// A traced process.
#[derive(Debug)]
pub(crate) struct TracedProcess {
    pub process: Process,
    pub tracer: Tracer,
    /// Input that did not fit into the pipe yet, because the program has not read the earlier lines.
    pending_input: Vec<u8>,
    /// Start of the current one-second window for counting wake-ups, in nanoseconds of virtual time.
    window_start: u64,
    wakeups_in_window: u32,
    /// Number of lines and packets that the program has been given.
    input_count: u64,
    /// Maximum real time for one input.
    step_timeout: Duration,
    loop_watch: endless_loops::LoopWatch,
    /// See [`retry_waits`](TracedProcess::retry_waits).
    has_waits_to_retry: bool,
    /// Whether something waits that is not the input of a step: a script in `pending_input`, or a reset.
    has_queued_input: bool,
    /// Whether the next step only collects its input, because more of what has waited for the process may
    /// follow in the same instant.
    is_collecting: bool,
    /// Whether input has been collected since the program last ran.
    has_backlog: bool,
    may_stall: bool,
    /// When its node has started it, in the time of the scenario.
    started_at: Time,
    /// If this process was forked from a template process, a handle that keeps the template running.
    keep_alive: Option<KeepAlive>,
}

/// What a traced process has done with one input.
#[derive(Default)]
pub(crate) struct TracedOutput {
    pub lines: Vec<Vec<u8>>,
    /// What the program has sent through simulated sockets, with the receivers.
    pub packets: Vec<(NodeId, Body)>,
    /// The time until the program next wants to wake up.
    pub wake_up: Option<Span>,
    /// Caveats that first arose in this step.
    caveats: Vec<Caveat>,
    pub child_exits: Vec<ChildExit>,
    /// The stalls that began in this step.
    stalls: Vec<ThreadStall>,
}

impl TracedProcess {
    /// Gives each input as much real time as a start. Any input may let a script start a program.
    pub(crate) fn allow_long_steps(&mut self) {
        self.step_timeout = STARTUP_TIMEOUT;
    }

    /// Lets blocked threads try again in the next step, because a process of another tracer may have released
    /// a lock.
    pub(crate) fn retry_waits(&mut self) {
        self.tracer.retry_waits();
        self.has_waits_to_retry = true;
    }

    /// Kills the node's processes, and returns their closed sockets if these are simulated.
    pub(crate) fn into_orphans(mut self) -> Option<OrphanedSockets> {
        self.kill();
        self.tracer.take_orphans()
    }

    /// Describes a failure, in words that follow the program's name, such as "was still busy after ...".
    pub(crate) fn describe_failure(&mut self, failure: ProcessFailure) -> String {
        if self.tracer.has_ended() {
            self.kill();
        }
        if failure != ProcessFailure::Hangs {
            return self.process.describe_failure(failure);
        }

        let output_note = match self.line_count() {
            0 => String::new(),
            lines => format!(" (it printed {lines} lines in that time)"),
        };

        let culprit =
            self.tracer.name_busy_thread().map_or_default(|thread| format!(": {thread} never waits"));

        format!(
            "was still busy after {} s of real time{output_note}, which is the limit for one input{culprit}; virtual time stands still while a \
             program computes, so wait with a sleep or a timeout, not with an empty loop",
            self.step_timeout.as_secs()
        )
    }

    /// Sets the clocks, delivers the input, and runs the program until it is idle.
    pub(crate) fn step(
        &mut self,
        clocks: ClockReading,
        input: StepInput<'_>,
    ) -> Result<TracedOutput, ProcessFailure> {
        self.process.check_memory_of(|_| self.tracer.pids())?;
        self.input_count += u64::from(input != StepInput::Time);
        if std::mem::take(&mut self.is_collecting) {
            return Ok(self.collect(input));
        }

        self.process.log_burst = Default::default();
        // The offset is never 0, because some event loops keep waiting if their deadline is exactly the
        // current time.
        let clock_offset = (self.input_count % CLOCK_OFFSET_COUNT + 1) * CLOCK_OFFSET_STEP_NANOS;
        let program_time = clocks.monotonic.as_nanos() + clock_offset;
        let timeout = &mut ProcessTimeout::start(self.step_timeout);
        self.tracer.set_wall_offset(clocks.wall_offset_nanos);
        self.tracer.advance_to(program_time);
        self.process.stderr_log.end_stalls(Time::from_nanos(program_time));
        if std::mem::take(&mut self.has_backlog) {
            self.deliver_backlog(timeout)?;
        }
        if self.tracer.wake_synced_threads() | std::mem::take(&mut self.has_waits_to_retry) {
            self.run_until_idle(timeout)?;
        }

        self.expire_deadlines(timeout)?;
        self.queue(input);
        let has_input = input != StepInput::Time || std::mem::take(&mut self.has_queued_input);
        let has_new_input = has_input && (self.write_pending_input()? | self.exchange_packets()?);

        if has_new_input {
            self.wakeups_in_window = 0;
            self.tracer.on_input();
            self.run_until_idle(timeout)?;
            // The sleeps of polling threads are extended while there is no input.
            // `on_input` undid that, so some may be over now.
            self.expire_deadlines(timeout)?;
        }

        if self.loop_watch.is_over_limit(&self.tracer, timeout.elapsed(), self.step_timeout) {
            return Err(ProcessFailure::Hangs);
        }

        // A change of the clocks may bring the deadline nearer, so the node wakes up just after it.
        let next_change = clocks.next_change.map_or(u64::MAX, |delay| delay.as_nanos() + 1);
        let to_delay =
            |deadline: u64| Span::from_nanos(deadline.saturating_sub(program_time).clamp(1, next_change));
        let wake_up = self.tracer.first_deadline().map(to_delay);
        let StepEvents { packets, caveats, child_exits, stalls, separation_count } =
            self.tracer.take_events();
        python_sources::note_compilation(&self.tracer);
        self.process.stderr_log.set_stalls(self.tracer.list_stall_ends().map(Time::from_nanos));

        let lines = self.take_lines()?;
        if !lines.is_empty() || !packets.is_empty() {
            self.loop_watch.note_output();
        }

        // The end of a stall is no sign of polling.
        self.wakeups_in_window =
            self.wakeups_in_window.saturating_sub(stalls.len() as u32 + separation_count);
        Ok(TracedOutput { lines, packets, wake_up, caveats, child_exits, stalls })
    }

    fn queue(&mut self, input: StepInput<'_>) {
        match input {
            StepInput::Time => {}
            StepInput::Line(line) => self.pending_input.extend_from_slice(line),
            StepInput::Script(script) => self.queue_script(script),
            StepInput::Packet(body) => self.tracer.receive_packet(body),
        }
    }

    /// Queues a script for a process that is a shell of the simulator.
    fn queue_script(&mut self, script: &str) {
        self.tracer.treat_root_as_launcher();
        self.pending_input.extend_from_slice(script.as_bytes());
    }

    /// Queues an input without running the program, and asks for a step right after this instant.
    fn collect(&mut self, input: StepInput<'_>) -> TracedOutput {
        self.queue(input);
        self.has_backlog = true;
        TracedOutput { wake_up: Some(Span::from_nanos(1)), ..TracedOutput::default() }
    }

    /// Makes all collected input readable, and runs the program.
    /// As on Linux, a call that finds input does not time out, however late it is.
    fn deliver_backlog(&mut self, timeout: &mut ProcessTimeout) -> Result<(), ProcessFailure> {
        self.write_pending_input()?;
        self.exchange_packets()?;
        self.tracer.fire_due_timers();
        self.wakeups_in_window = 0;
        self.tracer.on_input();
        self.run_until_idle(timeout)
    }

    /// Handles each timeout or timer that is due, and runs the program after each.
    /// Fails if the program wakes up too often.
    fn expire_deadlines(&mut self, timeout: &mut ProcessTimeout) -> Result<(), ProcessFailure> {
        while self.tracer.expire_next() {
            self.run_until_idle(timeout)?;
            let now = self.tracer.now();
            if now - self.window_start > Span::from_secs(1).as_nanos() {
                self.window_start = now;
                self.wakeups_in_window = 0;
            }

            self.wakeups_in_window += 1;
            if self.wakeups_in_window > MAX_WAKEUPS_PER_SECOND {
                return Err(ProcessFailure::Polls);
            }
        }
        Ok(())
    }

    /// Runs the program until no thread can continue.
    /// Pipes are filled and emptied only while no thread runs, so their state is the same in every run.
    fn run_until_idle(&mut self, timeout: &mut ProcessTimeout) -> Result<(), ProcessFailure> {
        loop {
            match self.tracer.run(LIMIT_CHECK_PERIOD) {
                Progress::Busy => {}
                Progress::Idle if self.exchange_data()? => self.tracer.retry_blocked(),
                Progress::Idle | Progress::AtForkPoint => return Ok(()),
                Progress::Ended => return self.process.read_output().and(Err(ProcessFailure::Ended)),
            }

            self.process.check_memory_of(|_| self.tracer.pids())?;
            self.check_packet_bytes()?;
            if self.tracer.has_overdue_thread() {
                self.loop_watch.announce(&self.tracer, timeout.elapsed(), self.step_timeout);
            }

            if timeout.is_expired_for_tracee(&self.process.handle)
                || self.pending_input.len() > MAX_STEP_BYTES
            {
                return self.process.read_output().and(Err(ProcessFailure::Hangs));
            }
        }
    }

    /// Reads the output and writes more input. Returns whether this may have unblocked a thread.
    fn exchange_data(&mut self) -> Result<bool, ProcessFailure> {
        let bytes_before = self.process.bytes_read;
        self.process.read_output()?;
        if self.process.output.len() > MAX_STEP_BYTES {
            return Err(ProcessFailure::Floods);
        }
        let may_have_blocked_writer = self.process.bytes_read - bytes_before >= ATOMIC_WRITE_BYTES;
        Ok(self.write_pending_input()? | self.exchange_packets()? | may_have_blocked_writer)
    }

    /// Moves data between the sockets and the network. Returns whether this may have unblocked a thread.
    fn exchange_packets(&mut self) -> Result<bool, ProcessFailure> {
        let has_changed = self.tracer.exchange_packets();
        self.check_packet_bytes().map(|()| has_changed)
    }

    fn check_packet_bytes(&self) -> Result<(), ProcessFailure> {
        if self.tracer.is_flooding() { Err(ProcessFailure::FloodsSockets) } else { Ok(()) }
    }

    /// Writes as much of the unread input as fits into the pipe. Returns whether anything was written.
    fn write_pending_input(&mut self) -> Result<bool, ProcessFailure> {
        let written_bytes = self.process.write_input(&self.pending_input).ok_or(ProcessFailure::Ended)?;
        self.pending_input.drain(..written_bytes);
        Ok(written_bytes > 0)
    }

    fn line_count(&self) -> usize {
        memchr::memchr_iter(b'\n', &self.process.output).count()
    }

    /// Removes the complete lines from the output and returns them.
    fn take_lines(&mut self) -> Result<Vec<Vec<u8>>, ProcessFailure> {
        let Some(last_newline) = memchr::memrchr(b'\n', &self.process.output) else { return Ok(Vec::new()) };
        if self.line_count() > MAX_STEP_LINES {
            return Err(ProcessFailure::Floods);
        }
        let text = self.process.output.drain(..=last_newline);
        Ok(text.as_slice()[..last_newline].split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect())
    }

    fn kill(&mut self) {
        // The parent of a traced process can reap it only after the tracer has done so.
        self.tracer.kill();
        self.process.handle.set_exit_status(self.tracer.exit_status());
    }
}

impl Drop for TracedProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
