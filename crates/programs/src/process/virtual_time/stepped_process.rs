//! The process of a node in virtual time, whether it speaks the lockstep protocol or is traced.

use std::io::{self, ErrorKind, Read, Write as _};
use std::process::{ChildStderr, ChildStdin, ChildStdout};
use std::time::Duration;

use rumormill_linux::MAX_BYTES_IN_FLIGHT;
use rumormill_linux::system::proc::{find_field, read_proc};
use rumormill_linux::system::shortage;
use rumormill_node::id::NodeId;
use rumormill_node::time::Span;
use rumormill_node::wire::LONGEST_LINE;
use rustix::io::ioctl_fionbio;

use crate::process::external_node::{Body, NodeContext, Timer};
use crate::process::failures::LastInput;
use crate::process::line::shorten_line;
use crate::process::process_handle::{EXIT_TIMEOUT, Environment, Pipes, ProcessHandle};
use crate::process::process_tree::ProcessTimeout;
use crate::process::stderr::StderrLog;
use crate::process::{Program, guard};
use crate::report::error_lines::exit_cause;

/// Maximum real time that a program may take to handle one input.
pub(super) const STEP_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum real time that a program may take to start.
/// It is generous, because many processes may start at once on a busy machine.
pub(super) const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum real time until a program answers its very first `init`, as in Maelstrom (init! in
/// src/maelstrom/db.clj).
pub(super) const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum number of bytes that a program may print for one input.
pub(super) const MAX_STEP_BYTES: usize = 16 * LONGEST_LINE;
/// Maximum number of lines that a program may print for one input.
pub(super) const MAX_STEP_LINES: usize = 100_000;
/// Maximum number of lines and of bytes that a process may write to stderr for one input.
/// So an endless log is found within seconds.
const MAX_LOG_BURST: LogVolume = LogVolume { lines: 1_000_000, bytes: 128 << 20 };

/// An amount of text on stderr.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogVolume {
    lines: usize,
    bytes: usize,
}

/// Maximum resident memory of a node, in KiB.
/// The limit protects other programs on the machine from the OOM killer.
const MAX_RESIDENT_KIB: u64 = 2 << 20;

/// `check_memory` reads the memory usage only once in this many calls, because reading is slow.
const MEMORY_CHECK_PERIOD: u32 = 64;

/// The input of one step. Every step also advances the program's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepInput<'a> {
    /// No input: only the clock advances.
    Time,
    Line(&'a [u8]),
    /// Commands for the shell of a server's node.
    Script(&'a str),
    /// A serialized packet for one of the program's simulated sockets.
    Packet(&'a str),
}

impl<'a> StepInput<'a> {
    /// Returns the line or the packet, for logs.
    pub(super) fn as_message(self) -> Option<&'a [u8]> {
        match self {
            StepInput::Line(line) => Some(line),
            StepInput::Packet(packet) => Some(packet.as_bytes()),
            StepInput::Time | StepInput::Script(_) => None,
        }
    }
}

/// The output of a program for one input.
#[derive(Debug, Default)]
pub struct StepOutput {
    /// The printed lines, one message each.
    pub lines: Vec<Vec<u8>>,
    /// What the program has sent through simulated sockets, with the receivers.
    pub packets: Vec<(NodeId, Body)>,
    pub timer_updates: TimerUpdates,
}

pub(crate) type StepResult = Result<StepOutput, ProcessFailure>;

/// The timers that a program sets and cancels at the end of a step.
#[derive(Debug, Default)]
pub struct TimerUpdates {
    /// Timers to set, each with the time until it fires.
    pub(super) timers: Vec<(Timer, Span)>,
    pub(super) cancel: Vec<Timer>,
    /// What is wrong with the `done` message, phrased to follow a subject.
    /// If set, no timer is set or cancelled.
    pub(super) error: Option<String>,
}

impl TimerUpdates {
    /// Sets or cancels the single timer of a traced program.
    pub(super) fn tick(delay: Option<Span>) -> TimerUpdates {
        match delay {
            Some(delay) => TimerUpdates { timers: vec![(Timer::Tick, delay)], ..TimerUpdates::default() },
            None => TimerUpdates { cancel: vec![Timer::Tick], ..TimerUpdates::default() },
        }
    }

    pub fn apply(&self, ctx: &mut NodeContext<'_>) {
        // Cancel first, because a timer may be cancelled and set again in one step.
        for timer in &self.cancel {
            ctx.cancel_timer(*timer);
        }
        for (timer, delay) in &self.timers {
            ctx.set_timer(*timer, *delay);
        }
    }
}

/// Reason why a program failed to handle an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessFailure {
    /// The process has ended, or has closed its stdin or stdout.
    Ended,
    /// The process did not finish in time.
    Hangs,
    /// The process polls: it wakes up more often per second of virtual time than allowed.
    Polls,
    /// The process has printed more for one input than allowed.
    Floods,
    /// The process has sent more through its sockets at one instant than may be in flight.
    FloodsSockets,
    /// The process has written more to stderr for one input than allowed.
    FloodsStderr,
    /// The process exceeds the memory limit, or its run has a [`shortage`].
    OutOfMemory,
}

/// A process with its pipes and unread output.
#[derive(Debug)]
pub struct Process {
    pub handle: ProcessHandle,
    pub(super) stdin: ChildStdin,
    pub(super) stdout: ChildStdout,
    /// Output that has been read from the pipe and not been parsed.
    pub output: Vec<u8>,
    /// Number of bytes that have been read from stdout and stderr.
    pub(super) bytes_read: u64,
    /// What the process has written to stderr since its last input.
    pub(super) log_burst: LogVolume,
    /// The processor that the process is pinned to.
    pub(super) processor: Option<usize>,
    /// Number of calls of `check_memory` so far.
    memory_checks: u32,
    pub(super) stderr: ChildStderr,
    pub stderr_log: StderrLog,
    pub(super) last_input: LastInput,
}

impl Process {
    /// Starts the program, with pipes that never block this thread.
    pub(super) fn start(program: &Program, variables: Environment) -> io::Result<Process> {
        let (handle, pipes) = ProcessHandle::spawn(program, Some(variables))?;
        Process::new(handle, pipes)
    }

    /// Creates a `Process` from a running process and the simulator's ends of its pipes.
    pub(super) fn new(handle: ProcessHandle, (stdin, stdout, stderr): Pipes) -> io::Result<Process> {
        let output = Vec::new();
        let stderr_log = StderrLog::default();
        let processor = None;

        // If a call below fails, dropping `process` kills it.
        let process = Process {
            handle,
            stdin,
            stdout,
            stderr,
            output,
            stderr_log,
            processor,
            memory_checks: 0,
            bytes_read: 0,
            log_burst: LogVolume::default(),
            last_input: LastInput::default(),
        };

        ioctl_fionbio(&process.stdin, true)?;
        ioctl_fionbio(&process.stdout, true)?;
        ioctl_fionbio(&process.stderr, true)?;
        Ok(process)
    }

    /// Checks from time to time whether the process exceeds its memory limit.
    /// Does nothing on systems without /proc.
    pub(super) fn check_memory(&mut self) -> Result<(), ProcessFailure> {
        self.check_memory_of(|process| process.handle.pid().into_iter().collect::<Vec<_>>())
    }

    /// Like [`check_memory`](Process::check_memory), for each of the processes that `list_pids` returns.
    pub(super) fn check_memory_of(
        &mut self,
        list_pids: impl FnOnce(&Process) -> Vec<i32>,
    ) -> Result<(), ProcessFailure> {
        shortage::claim(0).map_err(|_| ProcessFailure::OutOfMemory)?;
        self.memory_checks += 1;
        if !self.memory_checks.is_multiple_of(MEMORY_CHECK_PERIOD) {
            return Ok(());
        }

        let is_too_large = |pid: &i32| {
            let status = read_proc(&format!("{pid}/status"));
            let resident_kib =
                find_field(&status, "VmRSS:").and_then(|size| size.strip_suffix(" kB")?.parse::<u64>().ok());
            resident_kib > Some(MAX_RESIDENT_KIB)
        };

        if list_pids(self).iter().any(is_too_large) { Err(ProcessFailure::OutOfMemory) } else { Ok(()) }
    }

    /// Returns why the program could not be started, if its supervisor reported an error.
    pub fn spawn_error(&self) -> Option<io::Error> {
        self.output.split(|byte| *byte == b'\n').find_map(guard::parse_spawn_error)
    }

    /// Writes to stdin as much of `input` as fits without blocking.
    /// Returns the number of bytes, or `None` if stdin is closed.
    pub(super) fn write_input(&mut self, input: &[u8]) -> Option<usize> {
        let mut written_bytes = 0;
        while written_bytes < input.len() {
            match self.stdin.write(&input[written_bytes..]) {
                Ok(count) => written_bytes += count,
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => return None,
            }
        }
        Some(written_bytes)
    }

    /// Reads all available output without blocking.
    pub(super) fn read_output(&mut self) -> Result<(), ProcessFailure> {
        let mut chunk = [0; 1 << 13];
        let mut result = Ok(());
        while let Some(count) = try_read(&mut self.stdout, &mut chunk) {
            if count == 0 {
                result = Err(ProcessFailure::Ended);
                break;
            }

            self.bytes_read += count as u64;
            self.output.extend_from_slice(&chunk[..count]);
            if count < chunk.len() {
                break;
            }
        }

        // Read stderr after stdout, to capture everything that the program logged before its last message.
        while let Some(count @ 1..) = try_read(&mut self.stderr, &mut chunk) {
            self.bytes_read += count as u64;
            self.stderr_log.add(&chunk[..count]);
            self.log_burst.lines += memchr::memchr_iter(b'\n', &chunk[..count]).count();
            self.log_burst.bytes += count;
            if self.log_burst.lines > MAX_LOG_BURST.lines || self.log_burst.bytes > MAX_LOG_BURST.bytes {
                return Err(ProcessFailure::FloodsStderr);
            }
        }
        result
    }

    /// Reads stderr to its end, for at most [`EXIT_TIMEOUT`]: a child process may keep the pipe open.
    fn drain_stderr(&mut self) {
        let mut timeout = ProcessTimeout::start(EXIT_TIMEOUT);
        let mut chunk = [0; 1 << 13];
        while !timeout.is_expired(&self.handle) {
            match try_read(&mut self.stderr, &mut chunk) {
                Some(0) => break,
                Some(count) => self.stderr_log.add(&chunk[..count]),
                None => std::thread::sleep(Duration::from_millis(1)),
            }
        }

        self.stderr_log.flush();
        // A process closes its files shortly before its exit status is available.
        while self.handle.exit_status().is_none() && !timeout.is_expired(&self.handle) {
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Describes a failure. The text continues a sentence that begins with the program's name.
    pub(super) fn describe_failure(&mut self, failure: ProcessFailure) -> String {
        match failure {
            ProcessFailure::Ended => {
                self.drain_stderr();
                let status = self.handle.exit_status().inspect(|status| shortage::examine_exit(*status));
                let exit_description = status.map_or("closed its stdin or stdout".to_owned(), |status| format!("ended ({status})"));
                let tail = self.stderr_log.last_lines();
                let cause = exit_cause(&tail).map_or("it wrote nothing to stderr".to_owned(), |cause| {
                    format!("it wrote to stderr: {}", shorten_line(cause.trim().as_bytes()))
                });
                format!("{exit_description}; {cause}")
            }
            ProcessFailure::Hangs => {
                let output_note = match self.output.as_slice() {
                    [] => String::new(),
                    output => format!(" (it printed {})", shorten_line(output)),
                };
                format!(
                    "did not print its \"done\" message within {} s{output_note}; after each input line, print a message to \"lockstep\" of \
                     type \"done\", and flush stdout",
                    STEP_TIMEOUT.as_secs()
                )
            }
            ProcessFailure::OutOfMemory => match shortage::claim(0) {
                Ok(()) => format!("used more than {} GiB of memory and was killed", MAX_RESIDENT_KIB >> 20),
                Err(shortage) => format!("cannot run: {shortage}"),
            },
            ProcessFailure::Polls => "wakes up more than 10,000 times per second of virtual time; sleep longer, or wait for input without a \
                                 timeout"
                .to_owned(),
            ProcessFailure::FloodsSockets => format!(
                "sent more than {} MiB through its sockets at one instant, which is the limit on bytes in flight, and was killed; sending \
                 takes no virtual time, so wait for replies or sleep between bursts",
                MAX_BYTES_IN_FLIGHT >> 20
            ),
            ProcessFailure::FloodsStderr => format!(
                "wrote more than {} MiB or {} lines to stderr without waiting for anything, and was killed",
                MAX_LOG_BURST.bytes >> 20,
                MAX_LOG_BURST.lines
            ),
            ProcessFailure::Floods => format!(
                "printed more than {} MiB or {MAX_STEP_LINES} lines for one input line and was killed",
                MAX_STEP_BYTES >> 20
            ),
        }
    }
}

/// Reads from a non-blocking pipe. Returns the number of bytes (0 at EOF), or `None` if the read would block.
fn try_read(pipe: &mut dyn Read, chunk: &mut [u8]) -> Option<usize> {
    loop {
        match pipe.read(chunk) {
            Ok(count) => return Some(count),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return None,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(_) => return Some(0),
        }
    }
}
