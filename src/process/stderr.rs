//! What a node's process writes to stderr: the log files, the last lines for reports, and the line that names an error.

use std::fs::File;
use std::io::{self, Read, Write};

use super::Logs;
use super::host::MAX_STDERR_CHARS;
use crate::base::id::NodeId;
use crate::base::text::{printable, truncate_chars};

/// The destination of one node's stderr.
#[derive(Debug)]
pub(super) enum LogSink {
    Nowhere,
    Stderr,
    File(File),
}

/// Opens the log of a node. The node's first incarnation creates the file anew, and later incarnations append to it.
pub(super) fn open_log(logs: &Logs, node: NodeId, incarnation: u32) -> io::Result<LogSink> {
    Ok(match logs {
        Logs::Nowhere => LogSink::Nowhere,
        Logs::Stderr => LogSink::Stderr,
        Logs::Folder(folder) | Logs::FolderForEachSeed(folder) => {
            std::fs::create_dir_all(folder)?;
            let path = folder.join(format!("{node}.log"));
            let file = match incarnation {
                0 => File::create(&path),
                _ => File::options().append(true).create(true).open(&path),
            };
            let with_path = |error| {
                io::Error::other(format!("the log file {} cannot be written: {error}", path.display()))
            };
            LogSink::File(file.map_err(with_path)?)
        }
    })
}

/// Maximum number of bytes of a stderr line that are handled at once. Longer lines are handled in parts.
const MAX_CHUNK_BYTES: usize = 1 << 13;

/// Number of stderr lines that are kept for the report. Maelstrom keeps as many.
const TAIL_LINES: usize = 32;

/// Reads stderr to its end and writes it to the log, so that the process never blocks on stderr.
///
/// Returns the last non-empty lines. Long lines are truncated at the front.
pub(super) fn copy_stderr(mut stderr: impl Read, node: NodeId, log: LogSink) -> Vec<String> {
    let (mut stderr_log, mut chunk) = (StderrLog::default(), [0; MAX_CHUNK_BYTES]);
    stderr_log.assign_to(node, log);
    while let Ok(count @ 1..) = stderr.read(&mut chunk) {
        stderr_log.add(&chunk[..count]);
    }
    stderr_log.flush();
    stderr_log.last_lines()
}

/// Stderr of a process: written to a log, with the last lines kept in memory.
#[derive(Debug, Default)]
pub(super) struct StderrLog {
    /// The node and its log. `None` while the process is not assigned to a node.
    log: Option<(NodeId, LogSink)>,
    /// Output of a process that was spawned ahead of use and has no log yet, at most [`MAX_UNASSIGNED_BYTES`] bytes.
    unassigned_text: Vec<u8>,
    /// Text of the current line that has not been written yet.
    partial_line: Vec<u8>,
    tail: Vec<Vec<u8>>,
    /// Number of lines at the end of `tail` that [`take_error`](StderrLog::take_error) has not checked yet.
    unchecked_lines: usize,
    /// Whether the last chunk that was written to the log ended in the middle of a line.
    is_mid_line: bool,
}

/// Maximum number of stderr bytes that are kept while the process is not assigned to a node.
const MAX_UNASSIGNED_BYTES: usize = 1 << 16;

impl StderrLog {
    /// Assigns the process to a node, and writes the text that the process has already printed to the node's log.
    pub(super) fn assign_to(&mut self, node: NodeId, log: LogSink) {
        self.log = Some((node, log));
        let unassigned_text = std::mem::take(&mut self.unassigned_text);
        unassigned_text.split_inclusive(|byte| *byte == b'\n').for_each(|chunk| self.write(chunk));
    }

    /// Detaches the log from its node, and discards the buffered text.
    pub(super) fn reset(&mut self) {
        self.flush();
        *self = StderrLog::default();
    }

    /// Adds text that has been read from stderr.
    pub(super) fn add(&mut self, text: &[u8]) {
        for piece in text.split_inclusive(|byte| *byte == b'\n') {
            self.partial_line.extend_from_slice(piece);
            if self.partial_line.ends_with(b"\n") || self.partial_line.len() >= MAX_CHUNK_BYTES {
                self.flush();
            }
        }
    }

    /// Writes the current line to the log and adds it to `tail`, even if the line is incomplete.
    pub(super) fn flush(&mut self) {
        let chunk = std::mem::take(&mut self.partial_line);
        if chunk.is_empty() {
            return;
        }
        self.write(&chunk);
        match self.tail.last_mut() {
            Some(line) if self.is_mid_line => {
                line.extend_from_slice(&chunk);
                line.drain(..line.len().saturating_sub(MAX_STDERR_CHARS));
            }
            _ if chunk.trim_ascii().is_empty() => {}
            _ => {
                self.tail.push(chunk.clone());
                self.unchecked_lines += 1;
                self.tail.drain(..self.tail.len().saturating_sub(TAIL_LINES));
            }
        }
        self.is_mid_line = !chunk.ends_with(b"\n");
    }

    /// Writes a chunk to the log, or buffers it while the process is not assigned to a node.
    fn write(&mut self, chunk: &[u8]) {
        // Errors are ignored: a log that cannot be written does not end a run.
        _ = match &mut self.log {
            None => {
                let free_bytes = MAX_UNASSIGNED_BYTES - self.unassigned_text.len();
                self.unassigned_text.extend_from_slice(&chunk[..chunk.len().min(free_bytes)]);
                Ok(())
            }
            Some((_, LogSink::Nowhere)) => Ok(()),
            Some((_, LogSink::File(file))) => file.write_all(chunk),
            Some((node, LogSink::Stderr)) => {
                let text = printable(String::from_utf8_lossy(chunk).trim_end());
                writeln!(io::stderr(), "{node}: {text}")
            }
        };
    }

    /// Returns the lines that the program has written since the last call, if any of these lines looks like an error.
    pub(super) fn take_error(&mut self) -> Option<Vec<String>> {
        let count = std::mem::take(&mut self.unchecked_lines);
        if count == 0 {
            return None;
        }
        let lines = self.last_lines();
        let lines = &lines[lines.len().saturating_sub(count)..];
        lines.iter().any(|line| looks_like_error(line)).then(|| lines.to_vec())
    }

    /// Returns the last non-empty lines of stderr.
    pub(super) fn last_lines(&self) -> Vec<String> {
        self.tail.iter().map(|line| String::from_utf8_lossy(line.trim_ascii_end()).into_owned()).collect()
    }
}

/// Formats the last lines on stderr for the report. `owner` is a possessive, such as "n0's" or "its".
///
/// Returns `None` for fewer than two lines, because the report already quotes one line next to the exit status.
pub(super) fn format_stderr_tail(owner: &str, lines: &[String]) -> Option<String> {
    (lines.len() > 1).then(|| format_excerpt(&format!("the end of {owner} stderr"), lines))
}

/// Formats lines of stderr for the report, below a heading.
pub(super) fn format_excerpt(heading: &str, lines: &[String]) -> String {
    let lines: Vec<_> = lines.iter().map(|line| truncate_chars(line, MAX_STDERR_CHARS)).collect();
    format!("{heading}:\n  {}", lines.join("\n  "))
}

/// Non-fatal errors from the nodes' stderr, as `(heading, lines)`. Errors with the same last line are kept only once.
#[derive(Debug, Default)]
pub(super) struct NodeErrors(Vec<(String, Vec<String>)>);

impl NodeErrors {
    /// Adds the lines of an error. `heading` says which node wrote them.
    pub(super) fn add(&mut self, heading: &str, mut lines: Vec<String>) {
        // A node may repeat an error for each message. Keep only the last occurrence.
        if let Some((last_line, earlier_lines)) = lines.split_last()
            && let Some(previous_occurrence) = earlier_lines.iter().rposition(|line| line == last_line)
        {
            lines.drain(..=previous_occurrence);
        }
        // The number of errors is limited, because a node may write a different one for each message.
        let is_new = self.0.iter().all(|(_, known_lines)| known_lines.last() != lines.last());
        if is_new && self.0.len() < MAX_ERRORS {
            self.0.push((heading.to_owned(), lines));
        }
    }

    /// Returns the errors as texts for the report.
    pub(super) fn texts(&self) -> Vec<String> {
        self.0.iter().map(|(heading, lines)| format_excerpt(heading, lines)).collect()
    }
}

/// Maximum number of different errors of nodes that are kept.
const MAX_ERRORS: usize = 3;

/// Returns whether a line of stderr looks like the cause of an error. Indented lines do not count: they belong to stack traces.
pub(super) fn looks_like_error(line: &str) -> bool {
    let is_indented = line.starts_with([' ', '\t']);
    !is_indented && ["panic", "Error", "Exception", "fatal", "error:"].iter().any(|word| line.contains(word))
}

/// Returns the line of a log that names the cause of a program's exit.
///
/// Most languages print a stack trace after the cause. So the last line is used only if no line looks like an error.
pub(super) fn exit_cause(lines: &[String]) -> Option<String> {
    let index = lines.iter().rposition(|line| looks_like_error(line)).or(lines.len().checked_sub(1))?;
    // Rust prints the panic message on the line after the location.
    let next_line = lines.get(index + 1).filter(|_| lines[index].ends_with(':'));
    Some(next_line.map_or(lines[index].clone(), |next_line| format!("{} {}", lines[index], next_line.trim())))
}

#[cfg(test)]
mod tests;
