//! The log lines of a recording. If there are too many, the last ones are kept.

use std::collections::{BTreeMap, VecDeque};

use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::texts::truncate;

/// Maximum number of log lines in a recording, not counting one earlier line for each node.
const MAX_RECORDED_LINES: usize = 50_000;

/// A line of a node's log in a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordedLine {
    /// When the line was written.
    pub at: Time,
    /// The node that wrote the line.
    pub node: NodeId,
    /// The text, truncated.
    pub text: Box<str>,
    /// Number of entries of [`Recording::messages`](super::Recording::messages) before the line.
    /// It orders the events of one instant.
    pub messages_before: u32,
}

/// The last log lines of a run.
#[derive(Debug, Default)]
pub(super) struct LastLogLines {
    recent: VecDeque<RecordedLine>,
    /// Each node's last line before `recent`, with its number.
    /// So a node that logs much does not hide the state of the others.
    earlier: BTreeMap<NodeId, (u64, RecordedLine)>,
    count: u64,
}

impl LastLogLines {
    /// Appends a line. If `recent` is full, its oldest line moves to `earlier`, which holds one for each
    /// node.
    pub(super) fn push(&mut self, at: Time, node: NodeId, text: &str, messages_before: u32) {
        if self.recent.len() == MAX_RECORDED_LINES
            && let Some(oldest) = self.recent.pop_front()
        {
            // The current count serves only to sort the lines of `earlier` in `finish`.
            self.earlier.insert(oldest.node, (self.count, oldest));
        }
        self.recent.push_back(RecordedLine { at, node, text: truncate(text), messages_before });
        self.count += 1;
    }

    /// Returns the lines in order, and the number of lines that were left out.
    pub(super) fn finish(self) -> (Vec<RecordedLine>, u64) {
        let mut earlier: Vec<_> = self.earlier.into_values().collect();
        earlier.sort_by_key(|(number, _)| *number);
        let lines: Vec<_> = earlier.into_iter().map(|(_, line)| line).chain(self.recent).collect();
        let left_out = self.count - lines.len() as u64;
        (lines, left_out)
    }
}
