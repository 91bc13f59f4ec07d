//! A node's process: the threads for its pipes, its signals, and its termination.
//!
//! This module does not parse the lines, and never blocks the runner. If a process's stdin queue is full,
//! further lines are refused. The output of all nodes goes to one bounded channel. While the channel is full,
//! processes block on writes to stdout.

use std::io::{self, Read, Write};
use std::process::ChildStdin;
use std::sync::mpsc::{SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_node::wire::LONGEST_LINE;

use super::rate_limit::{LineAction, OutputRateLimiter};
use crate::process::guard;
use crate::process::line::MAX_EXCERPT_BYTES;
use crate::process::process_handle::{EXIT_TIMEOUT, ProcessHandle, spawn_io_thread};
use crate::process::program::Program;
use crate::process::semaphore::{Permit, Semaphore};
use crate::process::stderr::{Destination, copy_stderr};
use crate::report::error_lines::looks_like_error;

/// Maximum number of lines queued for a process's stdin.
/// A full queue is reported as the violation "does not read".
pub(super) const MAX_UNREAD_LINES: usize = 10_000;

/// An output of a node's process, with the node and its incarnation.
#[derive(Debug)]
pub(super) struct NodeOutput {
    pub(super) node: NodeId,
    /// The node's incarnation when it printed the output. The runner ignores output from before a restart.
    pub(super) incarnation: u32,
    pub(super) event: StdoutEvent,
    /// Reserves this output's bytes in the process's budget for unhandled output. Dropping it frees them.
    pub(super) permit: Permit,
}

/// An event on the stdout of a process.
#[derive(Debug)]
pub(super) enum StdoutEvent {
    /// A line, without its newline.
    Line(Vec<u8>),
    /// The start of a line whose newline has not been read yet.
    PartialLine(Vec<u8>),
    /// A line of more than 4 MiB. Its text is skipped.
    TooLong,
    /// The process has printed more lines in one second than are allowed.
    /// Its further lines in that second are skipped.
    Flood,
    /// The supervisor could not start the program.
    NotStarted(io::Error),
    /// The process has closed its stdout.
    Eof,
}

impl StdoutEvent {
    /// Returns whether this event supersedes an earlier `PartialLine`, because that line is now complete or
    /// skipped.
    pub(super) fn ends_line(&self) -> bool {
        matches!(self, StdoutEvent::Line(_) | StdoutEvent::TooLong | StdoutEvent::Flood)
    }

    fn text_bytes(&self) -> usize {
        match self {
            StdoutEvent::Line(text) | StdoutEvent::PartialLine(text) => text.len(),
            StdoutEvent::TooLong | StdoutEvent::Flood | StdoutEvent::NotStarted(_) | StdoutEvent::Eof => 0,
        }
    }
}

/// A running process. Dropping it kills the process and its children, and waits for its exit.
#[derive(Debug)]
pub(super) struct RealTimeProcess {
    pub(super) handle: ProcessHandle,
    stdin_queue: SyncSender<(Vec<u8>, Permit)>,
    /// Limits the bytes that are queued for stdin.
    stdin_budget: Semaphore,
    /// The thread that reads stderr. It returns the last non-empty lines.
    stderr_thread: Option<JoinHandle<Vec<String>>>,
}

/// Why a line cannot be written to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StdinError {
    /// The queue of lines for the process's stdin is full.
    QueueFull,
    /// The process has closed its stdin or has exited.
    Closed,
}

impl RealTimeProcess {
    /// Starts a program for a node. The process's outputs are sent to the channel `sender`.
    /// `clock` gives the times of its lines on stderr.
    pub(super) fn spawn(
        program: &Program,
        incarnation: u32,
        sender: &SyncSender<NodeOutput>,
        destination: Destination,
        clock: impl Fn() -> Time + Send + 'static,
    ) -> io::Result<RealTimeProcess> {
        let node = destination.node;
        let (handle, (stdin, stdout, stderr)) = ProcessHandle::spawn(program, None)?;
        let (stdin_queue, receiver) = sync_channel(MAX_UNREAD_LINES);
        let sender = sender.clone();
        let budget = Semaphore::default();
        let emit = move |event: StdoutEvent| {
            let permit = budget.acquire_line(event.text_bytes());
            sender.send(NodeOutput { node, incarnation, event, permit }).is_ok()
        };

        // From here on, an early return drops `process`, which kills the program.
        let mut process =
            RealTimeProcess { handle, stdin_queue, stdin_budget: Semaphore::default(), stderr_thread: None };
        spawn_io_thread(move || write_stdin(stdin, receiver))?;
        spawn_io_thread(move || read_stdout(stdout, emit))?;
        process.stderr_thread = Some(spawn_io_thread(move || copy_stderr(stderr, destination, clock))?);
        Ok(process)
    }

    /// Queues a line for the process's stdin, without blocking.
    pub(super) fn write_line(&self, line: Vec<u8>) -> Result<(), StdinError> {
        let permit = self.stdin_budget.try_acquire_line(line.len()).ok_or(StdinError::QueueFull)?;
        match self.stdin_queue.try_send((line, permit)) {
            Ok(()) => Ok(()),
            Err(TrySendError::Disconnected(_)) => Err(StdinError::Closed),
            Err(TrySendError::Full(_)) => Err(StdinError::QueueFull),
        }
    }

    /// Returns whether the process has exited and its stderr has been read to the end.
    pub(super) fn is_finished(&mut self) -> bool {
        self.handle.exit_status().is_some() && self.stderr_thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Kills the process. Returns the tail of its stderr if any line there looks like an error.
    pub(super) fn kill_and_take_error(mut self) -> Option<Vec<String>> {
        self.kill();
        Some(self.stderr_tail()).filter(|lines| lines.iter().any(|line| looks_like_error(line)))
    }

    /// Kills the process, and waits until its stderr has been read.
    fn kill(&mut self) {
        self.handle.kill();
        // A child process may keep stderr open, so the wait is limited.
        let start = super::read_clock();
        while self.stderr_thread.as_ref().is_some_and(|thread| !thread.is_finished())
            && start.elapsed() < EXIT_TIMEOUT
        {
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Returns the last lines that the process wrote to stderr.
    /// The list is empty unless stderr has been read to the end.
    pub(super) fn stderr_tail(&mut self) -> Vec<String> {
        let thread = self.stderr_thread.take_if(|thread| thread.is_finished());
        thread.and_then(|thread| thread.join().ok()).unwrap_or_default()
    }
}

impl Drop for RealTimeProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

fn write_stdin(mut stdin: ChildStdin, lines: std::sync::mpsc::Receiver<(Vec<u8>, Permit)>) {
    for (line, _permit) in lines {
        if stdin.write_all(&line).and_then(|()| stdin.flush()).is_err() {
            return;
        }
    }
}

/// Splits stdout into lines, and passes each event to `emit`. Stops at EOF, or when `emit` returns false.
fn read_stdout(mut stdout: impl Read, emit: impl Fn(StdoutEvent) -> bool) {
    let mut chunk = [0; 1 << 16];
    let mut partial_line = Vec::new();
    let mut is_in_oversized_line = false;
    let mut limiter = OutputRateLimiter::new(super::read_clock());
    while let Ok(byte_count @ 1..) = stdout.read(&mut chunk) {
        let mut unsplit_bytes = &chunk[..byte_count];
        while let Some(newline_index) = unsplit_bytes.iter().position(|byte| *byte == b'\n') {
            partial_line.extend_from_slice(&unsplit_bytes[..newline_index]);
            unsplit_bytes = &unsplit_bytes[newline_index + 1..];
            let line = std::mem::take(&mut partial_line);
            if std::mem::take(&mut is_in_oversized_line) {
                continue;
            }

            let event = match limiter.count_line(super::read_clock()) {
                LineAction::Handle => {
                    guard::parse_spawn_error(&line).map_or(StdoutEvent::Line(line), StdoutEvent::NotStarted)
                }
                LineAction::ReportFlood => StdoutEvent::Flood,
                LineAction::Skip => continue,
            };

            if !emit(event) {
                return;
            }
        }

        partial_line.extend_from_slice(unsplit_bytes);
        if partial_line.len() > LONGEST_LINE {
            partial_line.clear();
            let was_reported = std::mem::replace(&mut is_in_oversized_line, true);
            if !was_reported && !emit(StdoutEvent::TooLong) {
                return;
            }
        }

        // Do not report a partial line that is oversized or part of a flood.
        let has_partial_line = !partial_line.is_empty() && !is_in_oversized_line && !limiter.is_exceeded();
        if has_partial_line && !emit(StdoutEvent::PartialLine(line_prefix(&partial_line))) {
            return;
        }
    }

    let has_partial_line = !partial_line.is_empty() && !is_in_oversized_line;
    if has_partial_line && !emit(StdoutEvent::PartialLine(line_prefix(&partial_line))) {
        return;
    }

    emit(StdoutEvent::Eof);
}

/// Returns the longest prefix of a line that an error message may quote.
fn line_prefix(line: &[u8]) -> Vec<u8> {
    line[..line.len().min(MAX_EXCERPT_BYTES)].to_vec()
}

#[cfg(test)]
mod tests;
