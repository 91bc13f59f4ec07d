//! The log lines that the page of a run has. If the logs are too long, it has those around one time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use rumormill_node::time::Time;
use rumormill_programs::recording::{RecordedLine, Recording};

/// Maximum size of the log lines of a page before compression, in bytes.
const MAX_LOG_BYTES: usize = 1 << 19;
/// What a line takes besides its text, in bytes.
const LINE_OVERHEAD_BYTES: usize = 16;

/// A part of the logs.
pub(super) struct LogExcerpt<'a> {
    /// The lines in order of time: each node's last line before `period`, and all lines in it.
    pub(super) lines: Vec<&'a RecordedLine>,
    /// The times at which `lines` has the last line of each node.
    pub(super) period: RangeInclusive<Time>,
}

impl<'a> LogExcerpt<'a> {
    /// Selects the lines around `focus`.
    /// Up to a quarter of the room is for later lines, and more if there are few earlier ones.
    pub(super) fn around(run: &'a Recording, focus: Time) -> LogExcerpt<'a> {
        let logs = run.logs.as_slice();
        let split = logs.partition_point(|line| line.at <= focus);
        let later = count_fitting(&mut logs[split..].iter(), MAX_LOG_BYTES / 4);
        let start = split + later - count_fitting(&mut logs[..split + later].iter().rev(), MAX_LOG_BYTES);
        let end = start + count_fitting(&mut logs[start..].iter(), MAX_LOG_BYTES);
        let last_of_node: BTreeMap<_, _> = logs[..start].iter().map(|line| (line.node, line)).collect();
        let mut lines: Vec<_> = last_of_node.into_values().chain(&logs[start..end]).collect();
        lines.sort_by_key(|line| line.at);

        // A recording that left lines out begins with one earlier line for each node.
        let node_count = logs.iter().map(|line| line.node.index() + 1).max().unwrap_or(0);
        let first_whole = if run.logs_left_out > 0 { start.max(node_count) } else { start };
        let from = logs.get(first_whole).filter(|_| first_whole > 0).map_or(Time::ZERO, |line| line.at);
        LogExcerpt { lines, period: from..=logs.get(end).map_or(run.ended, |line| line.at) }
    }
}

/// Selects the file operations and waits of programs that lead up to `focus`, and a few later ones.
pub(super) fn select_activity(run: &Recording, focus: Time) -> &[RecordedLine] {
    let split = run.activity.partition_point(|line| line.at <= focus);
    let end = split + count_fitting(&mut run.activity[split..].iter(), MAX_LOG_BYTES / 8);
    &run.activity[end - count_fitting(&mut run.activity[..end].iter().rev(), MAX_LOG_BYTES / 2)..end]
}

/// Returns how many of the first lines fit into `max_bytes`.
fn count_fitting(lines: &mut dyn Iterator<Item = &RecordedLine>, max_bytes: usize) -> usize {
    let mut bytes = 0;
    let fits = |line: &&RecordedLine| {
        bytes += line.text.len() + LINE_OVERHEAD_BYTES;
        bytes <= max_bytes
    };
    lines.take_while(fits).count()
}
