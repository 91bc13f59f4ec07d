//! Looks for the patterns of `[logs]` in each line that a server logs, whether or not anybody reads that log.

use std::sync::{Arc, Mutex};

use rumormill_core::internal::{LineKind, LogSink, decode_log_line};

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::deployment::Logs;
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

#[derive(Debug, Default)]
struct Matches {
    /// The first line that must never appear, with its time and its node.
    forbidden: Option<(Time, NodeId, String)>,
    /// For each pattern of `sometimes`, whether it has been seen.
    seen: Vec<bool>,
    /// The line that each node has begun. If it ends in a later step, `write_line` gets it in pieces.
    open_lines: IndexMap<NodeId, Vec<u8>>,
    /// Such a line as far as it is known, until `write_line` has its latest piece.
    joined_line: Option<String>,
}

impl LogPatterns {
    /// Returns `None` if there is nothing to look for.
    pub(super) fn new(patterns: &'static Logs, next: Option<Arc<dyn LogSink>>) -> Option<Arc<LogPatterns>> {
        let matches =
            Mutex::new(Matches { seen: vec![false; patterns.sometimes.len()], ..Matches::default() });
        (patterns.never.len() + patterns.sometimes.len() > 0)
            .then(|| Arc::new(LogPatterns { patterns, next, matches }))
    }

    pub(super) fn take_forbidden_line(&self) -> Option<(Time, NodeId, String)> {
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
    fn follow_open_line(&mut self, node: NodeId, bytes: &[u8]) {
        let open_line = self.open_lines.entry(node).or_default();
        let mut pieces = bytes.split(|byte| *byte == b'\n');
        let (first, was_open) = (pieces.next().unwrap_or_default(), !open_line.is_empty());
        open_line.extend_from_slice(first);
        if was_open && !first.is_empty() {
            self.joined_line = Some(decode_log_line(open_line));
        }
        if let Some(last) = pieces.next_back() {
            *open_line = last.to_vec();
        }
        open_line.drain(..open_line.len().saturating_sub(MAX_OPEN_BYTES));
    }
}

impl LogSink for LogPatterns {
    fn wants(&self, kind: LineKind) -> bool {
        kind == LineKind::Log || self.next.as_ref().is_some_and(|next| next.wants(kind))
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        if kind == LineKind::Log {
            let matches = &mut *lock(&self.matches);
            let joined_line = matches.joined_line.take();
            let text = joined_line.as_deref().unwrap_or(text);
            if matches.forbidden.is_none()
                && self.patterns.never.iter().any(|pattern| pattern.0.is_match(text))
            {
                matches.forbidden = Some((now, node, text.to_owned()));
            }
            // Every run has a boot, so its lines show nothing about faults.
            for (is_seen, pattern) in matches.seen.iter_mut().zip(self.patterns.sometimes.values()) {
                *is_seen = *is_seen || (now > Time::ZERO && pattern.0.is_match(text));
            }
        }
        if let Some(next) = self.next.as_ref().filter(|next| next.wants(kind)) {
            next.write_line(now, node, kind, text);
        }
    }

    fn write_bytes(&self, node: NodeId, bytes: &[u8]) {
        lock(&self.matches).follow_open_line(node, bytes);
        if let Some(next) = self.next.as_ref().filter(|next| next.wants(LineKind::Log)) {
            next.write_bytes(node, bytes);
        }
    }
}
