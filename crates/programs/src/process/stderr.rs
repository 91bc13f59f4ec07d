//! What a node's process writes to stderr: its lines for the logs of the run, the last lines for reports, and
//! the line that names an error.
//!
//! Stderr is a pipe that is read in the same way whether or not anything is logged, so a program cannot tell
//! the difference.

use std::collections::BTreeSet;
use std::io::Read;
use std::sync::Arc;

use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_node::base::text::log_line::{
    CUT_MARK, MAX_LINE_BYTES, clean as clean_log_line, decode as decode_log_line,
};
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::node::log::{LogQueue, describe_left_out};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::{MAX_STDERR_CHARS, ProcessEnd};

use crate::report::error_lines::{NEAR_FRAMES, is_frame, looks_like_error};

mod crash_place;
mod logged_text;
mod recent_steps;

use recent_steps::RecentSteps;

/// Maximum number of bytes of a stderr line that are handled at once. Longer lines are handled in parts.
const MAX_CHUNK_BYTES: usize = 1 << 13;

/// Number of stderr lines that are kept for the report. Maelstrom keeps as many.
const TAIL_LINES: usize = 32;

/// Maximum number of stderr bytes that are kept while the process is not assigned to a node.
/// Beyond it, the older half is left out.
const MAX_UNASSIGNED_BYTES: usize = 1 << 20;

/// Where the stderr of a process goes.
#[derive(Clone, Debug)]
pub struct Destination {
    pub(super) node: NodeId,
    /// The time of the lines that are read next.
    pub(super) now: Time,
    /// The queue to the observers of the run, if they read logs.
    pub(super) queue: Option<LogQueue>,
    /// The log that the options `--log*` ask for.
    pub(super) sink: Option<Arc<dyn LogSink>>,
}

impl Destination {
    fn line_sink(&self) -> Option<&dyn LogSink> {
        self.sink.as_deref().filter(|sink| sink.wants(LineKind::Log))
    }

    fn write_line(&self, text: &str) {
        let text = clean_log_line(text);
        if text.is_empty() {
            return;
        }
        if let Some(queue) = &self.queue {
            queue.push(self.now, self.node, &text);
        }
        if let Some(sink) = self.line_sink() {
            sink.write_line(self.now, self.node, LineKind::Log, &text);
        }
    }
}

/// Writes a message that a program sends or receives to the log, if the log wants it.
pub(super) fn log_message(sink: Option<&dyn LogSink>, now: Time, kind: LineKind, node: NodeId, line: &[u8]) {
    if let Some(sink) = sink.filter(|sink| sink.wants(kind)) {
        sink.write_line(now, node, kind, &printable(decode_log_line(line).trim_end()));
    }
}

/// Reads stderr to its end, so that the process never blocks on it. `clock` gives the time of each line.
/// Returns the last non-empty lines.
pub(super) fn copy_stderr(
    mut stderr: impl Read,
    destination: Destination,
    clock: impl Fn() -> Time,
) -> Vec<String> {
    let mut stderr_log = StderrLog::default();
    let mut chunk = [0; MAX_CHUNK_BYTES];
    stderr_log.assign_to(destination);
    while let Ok(count @ 1..) = stderr.read(&mut chunk) {
        if let Some(destination) = &mut stderr_log.destination {
            destination.now = clock();
        }
        stderr_log.write(&chunk[..count]);
    }

    stderr_log.flush();
    stderr_log.last_lines()
}

/// Stderr of a process: passed on line by line, with the last lines kept in memory.
/// A fork gets a clone of that of its template.
#[derive(Clone, Debug, Default)]
pub struct StderrLog {
    /// `None` while the process is not assigned to a node.
    destination: Option<Destination>,
    /// What a process wrote before it was assigned to a node.
    unassigned_text: Vec<u8>,
    /// Number of lines that are missing before `unassigned_text`.
    unassigned_left_out: u64,
    /// The beginning of the line that goes to the destination next.
    open_line: Vec<u8>,
    /// Text of the current line that is not in `tail` yet.
    partial_line: Vec<u8>,
    tail: Tail,
    /// Number of lines at the end of `tail` that [`take_error`](StderrLog::take_error) has not checked yet.
    unchecked_lines: usize,
    /// Number of lines at the end of `tail` that the process has written in the present step.
    step_lines: usize,
    recent_steps: RecentSteps,
    /// Whether the last line of `tail` is incomplete.
    is_mid_line: bool,
}

/// The last non-empty lines of stderr, as they were written.
/// A clone costs much less than their texts, so one can be taken in every step.
#[derive(Clone, Debug, Default)]
pub(super) struct Tail(Arc<Vec<Vec<u8>>>);

impl Tail {
    pub(super) fn to_texts(&self) -> Vec<String> {
        to_texts(&self.0)
    }

    fn last(&self, line_count: usize) -> &[Vec<u8>] {
        &self.0[self.0.len().saturating_sub(line_count)..]
    }
}

impl StderrLog {
    /// Sets the destination, and passes on the text that the process wrote before it had one.
    pub(super) fn assign_to(&mut self, destination: Destination) {
        let left_out = std::mem::take(&mut self.unassigned_left_out);
        if left_out > 0 {
            destination.write_line(&describe_left_out(left_out));
        }
        self.destination = Some(destination);
        if !self.unassigned_text.is_empty() {
            let text = std::mem::take(&mut self.unassigned_text);
            self.pass_on(&text);
        }
    }

    /// Returns what the process has written, if it is not assigned to a node.
    pub(super) fn unassigned_text(&self) -> &[u8] {
        &self.unassigned_text
    }

    /// Removes and returns what the process has written in a step, if it is not assigned to a node.
    /// Such a process has no times for its lines, so a finished step cannot give a later crash its place.
    pub(super) fn take_unassigned_text(&mut self) -> Vec<u8> {
        self.step_lines = 0;
        self.recent_steps.end_input(None);
        self.recent_steps.drop_finished_steps();
        std::mem::take(&mut self.unassigned_text)
    }

    /// Detaches the log from its node, and discards the buffered text.
    pub(super) fn reset(&mut self) {
        self.flush();
        *self = StderrLog::default();
    }

    /// Adds text that has been read from stderr.
    pub(super) fn add(&mut self, text: &[u8]) {
        self.recent_steps.new_text.add_printed(text);
        self.write(text);
    }

    /// Writes text to the destination and to the tail.
    fn write(&mut self, text: &[u8]) {
        self.pass_on(text);
        for piece in text.split_inclusive(|byte| *byte == b'\n') {
            self.partial_line.extend_from_slice(piece);
            if self.partial_line.ends_with(b"\n") || self.partial_line.len() >= MAX_CHUNK_BYTES {
                self.extend_tail();
            }
        }
    }

    /// Begins the handling of an input in virtual time. `now` counts from the start of the boot.
    pub(super) fn begin_step(&mut self, now: Time) {
        self.recent_steps.begin_input(now);
    }

    /// Notes the time of the program before it runs. Threads whose stalls are over continue their text.
    pub(super) fn end_stalls(&mut self, now: Time) {
        self.recent_steps.end_stalls(now);
    }

    /// Notes until which times of the program its threads stall, after it has run.
    pub(super) fn set_stalls(&mut self, ends: impl Iterator<Item = Time>) {
        self.recent_steps.set_stalls(ends);
    }

    /// Ends the handling of an input in virtual time. `wake_up` is the time to the next timer, if known.
    /// A line without its newline is passed on, because its rest would have a later time.
    pub(super) fn end_step(&mut self, wake_up: Option<Span>) {
        self.end_line();
        self.recent_steps.end_input(wake_up);
        self.step_lines = 0;
        if let Some(destination) = &mut self.destination {
            // Observers get no line between two inputs, because its time would be in the past.
            destination.queue = None;
        }
    }

    /// Adds a whole line of a log file. A line that has begun on stderr goes on afterwards.
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    pub(super) fn insert_line(&mut self, line: &[u8]) {
        let open_line = std::mem::take(&mut self.open_line);
        let partial_line = std::mem::take(&mut self.partial_line);
        self.is_mid_line = false;
        self.recent_steps.new_text.add_from_file(line);
        self.write(line);
        self.open_line = open_line;
        self.partial_line = partial_line;
    }

    /// Treats the current line as complete.
    pub(super) fn flush(&mut self) {
        self.end_line();
        self.extend_tail();
    }

    /// Passes text to the destination, or keeps it until there is one.
    fn pass_on(&mut self, text: &[u8]) {
        let Some(destination) = &self.destination else { return self.keep_unassigned(text) };
        match destination.line_sink() {
            Some(sink) => sink.write_bytes(destination.node, text),
            None if destination.queue.is_none() => return,
            None => {}
        }

        for piece in text.split_inclusive(|byte| *byte == b'\n') {
            let content = piece.strip_suffix(b"\n").unwrap_or(piece);
            // One byte beyond the limit shows that the line is too long.
            let free_bytes = MAX_LINE_BYTES + 1 - self.open_line.len();
            self.open_line.extend_from_slice(&content[..content.len().min(free_bytes)]);
            if content.len() < piece.len() {
                self.end_line();
            }
        }
    }

    fn keep_unassigned(&mut self, text: &[u8]) {
        self.unassigned_text.extend_from_slice(text);
        if self.unassigned_text.len() > MAX_UNASSIGNED_BYTES {
            let middle = self.unassigned_text.len() - MAX_UNASSIGNED_BYTES / 2;
            let line_end = self.unassigned_text[middle..].iter().position(|byte| *byte == b'\n');
            let left_out = self.unassigned_text.drain(..=middle + line_end.unwrap_or(0));
            self.unassigned_left_out += left_out.filter(|byte| *byte == b'\n').count() as u64;
        }
    }

    fn end_line(&mut self) {
        let Some(destination) = self.destination.as_ref().filter(|_| !self.open_line.is_empty()) else {
            return;
        };
        let mark = if self.open_line.len() > MAX_LINE_BYTES { CUT_MARK } else { "" };
        destination.write_line(&(decode_log_line(&self.open_line) + mark));
        self.open_line.clear();
    }

    /// Adds the current line to `tail`, even if the line is incomplete.
    /// Long lines are truncated at the front.
    fn extend_tail(&mut self) {
        let chunk = std::mem::take(&mut self.partial_line);
        if chunk.is_empty() {
            return;
        }

        let was_mid_line = std::mem::replace(&mut self.is_mid_line, !chunk.ends_with(b"\n"));
        let tail = Arc::make_mut(&mut self.tail.0);
        match tail.last_mut() {
            Some(line) if was_mid_line => {
                line.extend_from_slice(&chunk);
                line.drain(..line.len().saturating_sub(MAX_STDERR_CHARS));
            }
            _ if chunk.trim_ascii().is_empty() => {}
            _ => {
                tail.push(chunk);
                self.unchecked_lines += 1;
                self.step_lines += 1;
                if tail.len() > TAIL_LINES {
                    // An error of an earlier step has been survived.
                    tail.remove(if self.step_lines < tail.len() { 0 } else { find_dispensable_line(tail) });
                }
            }
        }
    }

    /// Returns the lines that the program has written since the last call, if any of these lines looks like
    /// an error.
    pub(super) fn take_error(&mut self) -> Option<Vec<String>> {
        let count = std::mem::take(&mut self.unchecked_lines);
        let lines = self.tail.last(count);
        lines
            .iter()
            .any(|line| looks_like_error(String::from_utf8_lossy(line).trim_end()))
            .then(|| to_texts(lines))
    }

    /// Returns the last lines that the process has written in the present step.
    pub(super) fn lines_of_step(&self) -> Vec<String> {
        to_texts(self.tail.last(self.step_lines))
    }

    /// Returns the lines of the present step, also those for which the tail has no room.
    pub(super) fn collect_lines_of_step(&self) -> BTreeSet<String> {
        let lines = self.recent_steps.new_text.to_lines();
        // Only the tail has the whole of a line that began in an earlier step.
        lines.iter().map(|line| clean_log_line(line)).chain(self.lines_of_step()).collect()
    }

    /// Returns the place of the crash with which the process has ended in the present step.
    pub(super) fn locate_crash(&self, end: ProcessEnd) -> Option<String> {
        crash_place::locate_crash(&self.recent_steps.list_lines(end), end)
    }

    /// Returns the last non-empty lines of stderr.
    pub(super) fn last_lines(&self) -> Vec<String> {
        self.tail.to_texts()
    }

    pub(super) fn tail(&self) -> Tail {
        self.tail.clone()
    }
}

/// Returns the index of the line that a full tail gives up: the oldest, unless that is an error and a long
/// stack trace can be shortened.
fn find_dispensable_line(tail: &[Vec<u8>]) -> usize {
    if !looks_like_error(String::from_utf8_lossy(&tail[0]).trim_end()) {
        return 0;
    }
    let texts = to_texts(tail);
    let trace = texts.windows(NEAR_FRAMES + 1).position(|lines| lines.iter().all(|line| is_frame(line)));
    trace.map_or(0, |start| start + NEAR_FRAMES)
}

fn to_texts(lines: &[Vec<u8>]) -> Vec<String> {
    lines.iter().map(|line| clean_log_line(&decode_log_line(line))).collect()
}

#[cfg(test)]
mod tests;
