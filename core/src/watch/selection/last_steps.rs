//! Finds what leads directly to a failure that no response shows, such as an exit, a forbidden log line or a
//! broken invariant.

use super::analysis::Analysis;
use super::contrast::FEW;
use super::labels::Content;
use super::log_lines::{is_loud, is_noise, is_of_client};
use super::timeline::{Event, Fate, Note};
use crate::workload::problem_kind::ProblemKind;

/// Returns the position of the log line with which a program fails. Of its lines at that moment, this is the
/// one that the problem quotes, or else the last error, or else the last line.
pub(super) fn find_fatal_line(analysis: &Analysis<'_>) -> Option<usize> {
    let Analysis { focus, entries, usual_latency, .. } = analysis;
    // The other kinds of the core are those of judges and of nodes in Rust.
    if !matches!(ProblemKind::from_kind(focus.problem.as_ref()?), None | Some(ProblemKind::ProcessEnded)) {
        return None;
    }
    let until = focus.until?;
    let offender = *focus.nodes.first()?;

    let recent =
        entries.iter().enumerate().rev().take_while(|(_, entry)| until.since(entry.at) <= *usual_latency);
    let lines =
        recent.filter(|(_, entry)| matches!(entry.event, Event::Note(node, Note::Log) if node == offender));
    let ranked = lines.filter_map(|(position, entry)| {
        let line = &*entry.body;
        let is_quoted = focus.sentence.ends_with(&format!(": {}", line.trim()));
        let is_own = !is_noise(line) && !is_of_client(line);
        (is_quoted || is_own).then_some((is_quoted, is_loud(line), position))
    });
    ranked.max().map(|(.., position)| position)
}

/// Returns the positions of the input at which the offending node fails and of its nearest causes, the latest
/// first.
pub(super) fn find_last_inputs(analysis: &Analysis<'_>) -> Vec<usize> {
    let Analysis { focus, entries, texts, origins, fatal_line, .. } = analysis;
    if !focus.cited.is_empty() {
        return Vec::new();
    }
    let is_last_input = |position: &usize| {
        let is_for_offender = match entries[*position].event {
            Event::Message(envelope, Fate::Delivered) => focus.nodes.first() == Some(&envelope.dst),
            Event::Arrives { node, .. } => focus.nodes.first() == Some(&node),
            _ => false,
        };
        is_for_offender
            && Some(entries[*position].at) == focus.until
            && texts.at(*position).content != Content::TcpControl
    };
    let input =
        fatal_line.and_then(|line| origins[line].input).or_else(|| (0..entries.len()).rfind(is_last_input));
    std::iter::successors(input, |position| origins[*position].input).take(1 + FEW).collect()
}
