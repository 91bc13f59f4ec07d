//! Finds the log line with which a program fails, by its exit or by a forbidden line.

use rumormill_engine::workload::problem_kind::ProblemKind;

use super::Events;
use super::indices::Position;
use crate::selection::timeline::{Event, Note};
use crate::selection::wording::log_lines::{is_loud, is_noise, is_of_client};

/// Returns the position of the log line with which a program fails, if the problem is of that kind.
/// Of the lines that the offending node logs just before the violation, this is the one that the problem
/// quotes, or else the last warning or error, or else the last line.
pub(super) fn find_fatal_line(events: &Events<'_>) -> Option<Position> {
    let Events { focus, entries, usual_latency, .. } = events;
    // Only an ended process, or a kind that the engine does not define, can have such a line. The other kinds
    // are those of judges and of nodes in Rust.
    if !matches!(ProblemKind::from_kind(focus.problem.as_ref()?), None | Some(ProblemKind::ProcessEnded)) {
        return None;
    }

    let until = focus.until?;
    let offender = *focus.nodes.first()?;

    let mut ranked = Vec::new();
    for (position, entry) in Position::enumerate(entries).rev() {
        if until.since(entry.at) > *usual_latency {
            break;
        }
        if !matches!(entry.event, Event::Note(node, Note::Log) if node == offender) {
            continue;
        }

        let line = &*entry.body;
        let is_quoted = focus.sentence.ends_with(&format!(": {}", line.trim()));
        // Unless it is quoted, a line must come from the server and say something by itself.
        let is_own = !is_noise(line) && !is_of_client(line);
        if is_quoted || is_own {
            ranked.push((is_quoted, is_loud(line), position));
        }
    }

    let (.., position) = ranked.into_iter().max()?;
    Some(position)
}
