//! Looks for the patterns of `[logs]` in each line that a server logs, whether or not anybody reads that log.
//!
//! A pattern may match a line as the server has written it, that line without its colours, or the line as
//! reports show it.

use std::sync::{Arc, Mutex};

use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::log_line::{
    MAX_LINE_BYTES, clean as clean_log_line, decode as decode_log_line, strip_escape_sequences,
};
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use crate::deployment::{Logs, Pattern};
use crate::process::lock;

/// Maximum number of bytes that are kept of a line that has not ended yet.
const MAX_OPEN_BYTES: usize = 4096;

/// The log of a run. It passes all lines on.
#[derive(Debug)]
pub(super) struct LogPatterns {
    patterns: &'static Logs,
    /// The log that the options `--log*` ask for.
    pub(super) next: Option<Arc<dyn LogSink>>,
    matches: Mutex<Matches>,
}

/// A line that matches a pattern of `never`.
#[derive(Debug)]
pub(super) struct ForbiddenLine {
    pub(super) at: Time,
    pub(super) node: NodeId,
    pub(super) text: String,
    pub(super) pattern: &'static str,
}

#[derive(Debug, Default)]
struct Matches {
    /// Whether further lines are only passed on.
    is_closed: bool,
    /// The first line that must never appear.
    forbidden: Option<ForbiddenLine>,
    /// For each pattern of `sometimes`, whether it has been seen.
    seen: Vec<bool>,
    /// The line that each node has begun. If it ends in a later step, `write_line` gets it in pieces.
    open_lines: IndexMap<NodeId, Vec<u8>>,
    /// Whether `write_line` gets such a piece next.
    is_continued: bool,
    /// The lines that `write_line` gets changed, cut or in pieces, as they were written.
    /// Its next call tells their time.
    original_lines: Vec<(NodeId, String)>,
}

impl LogPatterns {
    /// Returns `None` if there is nothing to look for.
    pub(super) fn new(patterns: &'static Logs, next: Option<Arc<dyn LogSink>>) -> Option<Arc<LogPatterns>> {
        let matches =
            Mutex::new(Matches { seen: vec![false; patterns.sometimes.len()], ..Matches::default() });
        (patterns.never.len() + patterns.sometimes.len() > 0)
            .then(|| Arc::new(LogPatterns { patterns, next, matches }))
    }

    /// Stops looking for the patterns.
    pub(super) fn close(&self) {
        lock(&self.matches).is_closed = true;
    }

    /// Lets `insert` log whole lines of a node, without cutting the line that the node has begun.
    pub(super) fn with_open_line_aside(&self, node: NodeId, insert: impl FnOnce()) {
        let open_line = lock(&self.matches).open_lines.swap_remove(&node);
        let is_continued = std::mem::take(&mut lock(&self.matches).is_continued);
        insert();

        let matches = &mut *lock(&self.matches);
        matches.open_lines.insert(node, open_line.unwrap_or_default());
        matches.is_continued = is_continued;
    }

    pub(super) fn take_forbidden_line(&self) -> Option<ForbiddenLine> {
        lock(&self.matches).forbidden.take()
    }

    /// Returns the name of each pattern of `sometimes`, and whether it has been seen since time 0.
    pub(super) fn list_seen(&self) -> Vec<(&'static str, bool)> {
        self.patterns
            .sometimes
            .keys()
            .map(String::as_str)
            .zip(lock(&self.matches).seen.iter().copied())
            .collect()
    }
}

impl Matches {
    fn keep_original_lines(&mut self, node: NodeId, bytes: &[u8]) {
        let line = self.open_lines.entry(node).or_default();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let was_open = !line.is_empty();
            self.is_continued |= was_open && !clean_log_line(&decode_log_line(piece)).is_empty();
            line.extend_from_slice(piece.strip_suffix(b"\n").unwrap_or(piece));
            let is_plain = line.len() <= MAX_LINE_BYTES
                && !line.ends_with(b" ")
                && line.iter().all(|byte| matches!(byte, b' '..=b'~'));

            if (was_open || !is_plain) && !line.trim_ascii().is_empty() {
                self.original_lines.push((node, decode_log_line(line)));
            }
            if piece.ends_with(b"\n") {
                line.clear();
            }
        }

        line.drain(..line.len().saturating_sub(MAX_OPEN_BYTES));
    }

    /// Looks for the patterns in the forms of one line.
    fn search(&mut self, patterns: &'static Logs, forms: &[&str], node: NodeId, now: Time) {
        if self.is_closed {
            return;
        }

        let is_match = |pattern: &Pattern| forms.iter().any(|form| pattern.0.is_match(form));
        if self.forbidden.is_none()
            && let Some(pattern) = patterns.never.iter().find(|pattern| is_match(pattern))
        {
            self.forbidden = Some(ForbiddenLine {
                at: now,
                node,
                text: clean_log_line(forms[0]),
                pattern: pattern.0.as_str(),
            });
        }

        // Every run has a boot, so its lines show nothing about faults.
        for (is_seen, pattern) in self.seen.iter_mut().zip(patterns.sometimes.values()) {
            *is_seen = *is_seen || (now > Time::ZERO && is_match(pattern));
        }
    }
}

impl LogSink for LogPatterns {
    fn wants(&self, kind: LineKind) -> bool {
        kind == LineKind::Log || self.next.as_ref().is_some_and(|next| next.wants(kind))
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        if kind == LineKind::Log {
            let matches = &mut *lock(&self.matches);
            // The rest of a line is no line: a pattern with ^ must not match its start.
            if !std::mem::take(&mut matches.is_continued) {
                matches.search(self.patterns, &[text], node, now);
            }

            for (node, line) in std::mem::take(&mut matches.original_lines) {
                let colourless =
                    strip_escape_sequences(line.trim_start_matches('\u{feff}').trim_end_matches('\r'));
                matches.search(self.patterns, &[&colourless, &line, &clean_log_line(&line)], node, now);
            }
        }
        if let Some(next) = self.next.as_ref().filter(|next| next.wants(kind)) {
            next.write_line(now, node, kind, text);
        }
    }

    fn write_bytes(&self, node: NodeId, bytes: &[u8]) {
        lock(&self.matches).keep_original_lines(node, bytes);
        if let Some(next) = self.next.as_ref().filter(|next| next.wants(LineKind::Log)) {
            next.write_bytes(node, bytes);
        }
    }
}
