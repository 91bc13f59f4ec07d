//! The log lines of nodes, from the moment at which they are written until the host takes them.
//!
//! Lines are not effects. They pass the outbox by, so a host that does not want them pays nothing, and they
//! survive a panic of the handler.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

#[cfg(any(feature = "log", feature = "tracing"))]
use super::notes::{Destination, Redirection};
use crate::base::id::NodeId;
use crate::base::text::{format_count, log_line};
use crate::base::time::Time;

/// Maximum number of lines that wait for the host. Beyond it, the oldest lines are left out.
const MAX_QUEUED_LINES: usize = 10_000;

/// A line of a node's log: a [note](super::Context::note), or a line that a program wrote to stderr.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogLine {
    /// When the line was written, by the clock of the run.
    pub at: Time,
    /// The node that wrote the line.
    pub node: NodeId,
    /// The text, without control characters.
    pub text: String,
}

/// Returns the line that stands for `count` lines that are missing before it.
pub fn describe_left_out(count: u64) -> String {
    format!("[{} left out]", format_count(count, "line"))
}

/// A queue of log lines. Its clones share the lines.
#[derive(Clone, Default)]
pub struct LogQueue(Arc<SharedLines>);

#[derive(Default)]
struct SharedLines {
    /// Saves the lock after the many events that log nothing.
    has_lines: AtomicBool,
    lines: Mutex<LastLines>,
}

#[derive(Clone, Default)]
struct LastLines {
    kept: VecDeque<LogLine>,
    /// For each node, the time of its last line that was left out, and the number of such lines.
    left_out: BTreeMap<NodeId, (Time, u64)>,
    /// Where faults have cut the TCP data of programs. These lines belong to no log.
    splits: Vec<LogLine>,
}

impl LastLines {
    /// Returns the kept lines, after one line such as `[3 lines left out]` for each node that has lost some.
    fn into_lines(self) -> Vec<LogLine> {
        let mut lines = Vec::new();
        for (node, (at, count)) in self.left_out {
            lines.push(LogLine { at, node, text: describe_left_out(count) });
        }
        lines.sort_by_key(|mark| mark.at);
        lines.extend(self.kept);
        lines
    }
}

impl LogQueue {
    /// Cleans and adds each line of a text, except blank lines.
    /// If the queue is full, its oldest line is dropped, and counted as left out for the node that wrote it.
    #[cold]
    pub fn push(&self, at: Time, node: NodeId, text: &dyn fmt::Display) {
        let text = text.to_string();
        let mut lines = self.lock();
        for text in text.lines().map(log_line::clean).filter(|text| !text.is_empty()) {
            if lines.kept.len() == MAX_QUEUED_LINES
                && let Some(oldest) = lines.kept.pop_front()
            {
                let (last_at, count) = lines.left_out.entry(oldest.node).or_insert((oldest.at, 0));
                *last_at = oldest.at;
                *count += 1;
            }

            lines.kept.push_back(LogLine { at, node, text });
            self.0.has_lines.store(true, Ordering::Relaxed);
        }
    }

    /// Adds a sentence that says where the TCP data of a program is cut.
    pub fn push_split(&self, at: Time, node: NodeId, text: String) {
        self.lock().splits.push(LogLine { at, node, text });
        self.0.has_lines.store(true, Ordering::Relaxed);
    }

    /// Removes and returns the sentences about cut data. [`take`](LogQueue::take) discards them.
    pub fn take_splits(&self) -> Vec<LogLine> {
        std::mem::take(&mut self.lock().splits)
    }

    /// Returns whether no line waits.
    #[inline]
    pub fn is_empty(&self) -> bool {
        !self.0.has_lines.load(Ordering::Relaxed)
    }

    /// Removes and returns all lines, the oldest first.
    pub fn take(&self) -> Vec<LogLine> {
        let mut lines = self.lock();
        self.0.has_lines.store(false, Ordering::Relaxed);
        std::mem::take(&mut *lines).into_lines()
    }

    /// Returns a copy of all lines, the oldest first.
    pub fn to_lines(&self) -> Vec<LogLine> {
        self.lock().clone().into_lines()
    }

    fn lock(&self) -> MutexGuard<'_, LastLines> {
        self.0.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for LogQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogQueue").finish_non_exhaustive()
    }
}

/// Where the notes of a handler go: to a queue, or nowhere.
#[derive(Clone)]
pub struct NoteSink(pub Option<LogQueue>);

/// Prints the same in both cases, because a node can print its context, and must not learn whether its notes
/// are read.
impl fmt::Debug for NoteSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NoteSink").finish_non_exhaustive()
    }
}

/// A guard that a host keeps during a handler, so that lines of `log` and `tracing` become its notes. Without
/// those features it is empty.
#[derive(Debug)]
#[non_exhaustive]
pub struct NoteScope {
    #[cfg(any(feature = "log", feature = "tracing"))]
    _redirection: Option<Redirection>,
}

impl NoteSink {
    /// Begins the scope of a handler of this node at this time.
    #[inline(always)]
    #[cfg_attr(
        not(any(feature = "log", feature = "tracing")),
        expect(unused_variables, reason = "the guard is empty")
    )]
    pub fn begin_scope(&self, node: NodeId, at: Time) -> NoteScope {
        NoteScope {
            #[cfg(any(feature = "log", feature = "tracing"))]
            _redirection: self.0.clone().map(|queue| Redirection::to(Destination { queue, node, at })),
        }
    }
}
