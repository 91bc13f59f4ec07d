//! The picture of what proves a failure: an order for linearizability, a cycle for transactions, and
//! otherwise the cited operations.
//!
//! It only draws the [`Evidence`] of a judge.
//! Each operation has a row of its own, and no line of text is wider than a phone.

use rumormill_diagram::sequence_diagram::fit::wrap as wrap_row;
use rumormill_engine::workload::evidence::{CitedOperation, Evidence, Proof};
use rumormill_node::base::rounded::format_time;
use rumormill_programs::recording::Recording;

use super::sequence::format_target;
use crate::picture::svg::{Anchor, Drawing};

mod bars;
mod cycle;

/// Maximum length of a line across the drawing, in characters.
const MAX_LINE_CHARS: usize = 54;
/// Maximum number of lines of one text. A longer text loses its middle.
const MAX_LINES: usize = 5;
/// Height of a line of text, in pixels.
const LINE_HEIGHT: u32 = 14;

/// Draws the proof. Returns `None` if the evidence cites no operation, as for a crash.
pub(super) fn draw_proof(evidence: &Evidence, run: &Recording) -> Option<Drawing> {
    let picture = match &evidence.proof {
        Some(Proof::Linearizability(proof)) => bars::draw_order(proof, evidence, run),
        Some(Proof::Cycle(proof)) => cycle::draw_cycle(proof, evidence, run),
        Some(_) | None => None,
    };
    picture.or_else(|| bars::draw_cited(evidence, run))
}

/// Describes when and where an operation took place, such as "9.51 s · c5 at n2".
fn describe_origin(operation: &CitedOperation, run: &Recording) -> String {
    let CitedOperation { client, node, .. } = operation;
    let recorded = run.operations.iter().rfind(|recorded| recorded.index == operation.index);
    let responder = recorded.and_then(|recorded| recorded.responder).filter(|responder| responder != node);
    let remark = responder.map_or_default(|responder| format!(", answered by {responder}"));
    format!("{} · {client} at {node}{remark}", format_time(operation.invoked))
}

/// Breaks a text into lines of at most `max_chars` characters.
fn wrap(text: &str, max_chars: usize) -> Vec<String> {
    wrap_row(text, max_chars, MAX_LINES)
}

/// Draws lines of text below `top`, and returns the position below them.
fn draw_lines(drawing: &mut Drawing, x: u32, mut top: u32, class: &str, lines: &[String]) -> u32 {
    for line in lines {
        top += LINE_HEIGHT;
        drawing.text(x, top - 2, Anchor::Start, class, line);
    }
    top
}

/// Draws a text at the bottom of the drawing.
fn add_paragraph(drawing: &mut Drawing, class: &str, text: &str) {
    let top = drawing.height();
    draw_lines(drawing, 0, top, class, &wrap(text, MAX_LINE_CHARS));
    drawing.add_space(4);
}

/// Draws the background of an operation's row, which a reader of a page can click.
fn draw_row(drawing: &mut Drawing, top: u32, height: u32, class: &str, operation: &CitedOperation) {
    let at = operation.completed.unwrap_or(operation.invoked);
    let tooltip = describe_outcome(operation);
    drawing.timed_row(top, height, class, &format_target(at, Some(operation.index)), &tooltip);
}

fn describe_outcome(operation: &CitedOperation) -> String {
    format!("{} → {}", operation.request_text, operation.outcome_text)
}
