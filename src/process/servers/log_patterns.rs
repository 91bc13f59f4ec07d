//! Looks for the patterns of `[logs]` in each line that a server logs, whether or not anybody reads that log.

use std::sync::{Arc, Mutex};

use rumormill_core::internal::{LineKind, LogSink};

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::deployment::Logs;
use crate::process::lock;

/// The log of a run. It passes all lines on.
#[derive(Debug)]
pub(super) struct LogPatterns {
    patterns: &'static Logs,
    /// The log that the options `--log*` ask for.
    pub(super) next: Option<Arc<dyn LogSink>>,
    matches: Mutex<Matches>,
}

#[derive(Debug)]
struct Matches {
    /// The first line that must never appear, with its time and its node.
    forbidden: Option<(Time, NodeId, String)>,
    /// For each pattern of `sometimes`, whether it has been seen.
    seen: Vec<bool>,
}

impl LogPatterns {
    /// Returns `None` if there is nothing to look for.
    pub(super) fn new(patterns: &'static Logs, next: Option<Arc<dyn LogSink>>) -> Option<Arc<LogPatterns>> {
        let matches = Mutex::new(Matches { forbidden: None, seen: vec![false; patterns.sometimes.len()] });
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

impl LogSink for LogPatterns {
    fn wants(&self, kind: LineKind) -> bool {
        kind == LineKind::Log || self.next.as_ref().is_some_and(|next| next.wants(kind))
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        if kind == LineKind::Log {
            let matches = &mut *lock(&self.matches);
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
        if let Some(next) = self.next.as_ref().filter(|next| next.wants(LineKind::Log)) {
            next.write_bytes(node, bytes);
        }
    }
}
