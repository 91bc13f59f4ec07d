//! Folds repeated messages, such as retries and heartbeats, into one row.

use super::{DiagramLine, DiagramRow, LineKind, Relevance};

/// A message counts as a repeat if it equals one of this many messages shown before it.
const FOLD_WINDOW: usize = 6;

/// Drops the lines that are less relevant than `cutoff`, and collapses repeats of recent messages into `Folded` rows.
pub(super) fn fold_repeats(lines: &[DiagramLine], cutoff: Relevance) -> Vec<DiagramRow<'_>> {
    let mut rows: Vec<DiagramRow<'_>> = Vec::new();
    let mut recent_messages: Vec<&LineKind> = Vec::new();
    for line in lines.iter().filter(|line| line.relevance <= cutoff) {
        if recent_messages.iter().rev().take(FOLD_WINDOW).any(|kind| **kind == line.kind) {
            match rows.last_mut() {
                Some(DiagramRow::Folded(count, until)) => (*count, *until) = (*count + 1, line.time),
                _ => rows.push(DiagramRow::Folded(1, line.time)),
            }
            continue;
        }
        match line.kind {
            LineKind::Message { .. } => recent_messages.push(&line.kind),
            _ => recent_messages.clear(),
        }
        rows.push(DiagramRow::Line(line));
    }
    rows
}
