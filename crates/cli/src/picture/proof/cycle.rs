//! A cycle of transactions: a box with the steps of each, and between them arrows with the reason for each
//! dependency.
//!
//! The boxes stand below each other, and the last arrow leads back to the first one.
//! So a cycle of any length fits a narrow page.

use std::fmt::Write as _;

use rumormill_diagram::sequence_diagram::fit::wrap as wrap_row;
use rumormill_engine::workload::evidence::{
    CitedOperation, CycleProof, DependencyEdge, DependencyKind, Evidence,
};
use rumormill_node::base::text::format_count;
use rumormill_node::value::Value;
use rumormill_programs::recording::Recording;
use serde_json::Value as Json;

use super::{LINE_HEIGHT, add_paragraph, describe_origin, describe_outcome, draw_lines, draw_row, wrap};
use crate::picture::svg::{Anchor, Drawing, WIDTH};

/// Maximum number of transactions on the cycle that are drawn.
/// The same limit applies to those that only the premises need.
const MAX_TRANSACTIONS: usize = 12;
/// Maximum number of steps in a box.
const MAX_STEPS: usize = 8;
/// Maximum length of a line in a box or beside an arrow, in characters.
const MAX_LINE_CHARS: usize = 45;

// Horizontal positions.
const BACK_ARROW: u32 = 100;
const BOX: [u32; 2] = [700, WIDTH - 30];
const STEP_TEXT: u32 = 950;
const ARROW: u32 = 1_200;
const REASON_TEXT: u32 = 1_550;

/// A read or a write in a transaction.
struct Step {
    text: String,
    /// Whether a dependency of the cycle is about its key.
    is_on_cycle: bool,
}

/// Draws the cycle.
/// Returns `None` if the proof refers to a transaction that it does not have, which a damaged trace may do.
pub(super) fn draw_cycle(proof: &CycleProof, evidence: &Evidence, run: &Recording) -> Option<Drawing> {
    let start = proof.edges.first()?.from;
    let keys: Vec<Json> = proof.edges.iter().filter_map(|edge| to_json(edge.key.as_ref()?)).collect();
    let add_box = |drawing: &mut Drawing, position: usize| {
        let operation = proof.operations.get(position)?;
        let is_offending = evidence.offending_operation().is_some_and(|other| other.index == operation.index);
        let (class, cross) = if is_offending { ("row offending", " ✗") } else { ("row", "") };
        let title = format!("T{} · {}{cross}", position + 1, describe_origin(operation, run));
        draw_transaction(drawing, operation, class, &title, &keys);
        Some(())
    };

    let mut drawing = Drawing::default();
    let mut arrows = String::new();
    add_paragraph(&mut drawing, "quiet", "Each transaction had to come before the next.");
    let entry = drawing.height() + LINE_HEIGHT;

    for (number, edge) in (1..).zip(proof.edges.iter().take(MAX_TRANSACTIONS)) {
        add_box(&mut drawing, edge.from)?;
        let top = drawing.height();
        let bottom = draw_reason(&mut drawing, edge);
        _ = write!(arrows, "M{ARROW} {top}V{}", bottom - 4);
        if number < proof.edges.len() {
            drawing.sign(ARROW, bottom - 5, "bad bare", "▼");
        }
    }

    if proof.edges.len() > MAX_TRANSACTIONS {
        let more = format_count((proof.edges.len() - MAX_TRANSACTIONS) as u64, "more transaction");
        let top = drawing.height();
        let text = format!("{more}, and then T{}", start + 1);
        draw_lines(&mut drawing, REASON_TEXT, top, "quiet", &[text]);
        _ = write!(arrows, "V{}", drawing.height() - 4);
    }

    _ = write!(arrows, "H{BACK_ARROW}V{entry}H{}", BOX[0] - 100);
    drawing.paths(0, drawing.height(), &[("worst", &arrows)]);
    drawing.sign(BOX[0] - 100, entry, "bad bare", "▶");
    drawing.add_space(4);
    for premise in proof.premises.iter().take(MAX_TRANSACTIONS) {
        add_paragraph(&mut drawing, "", premise);
    }

    let is_off_cycle = |position: &usize| proof.edges.iter().all(|edge| edge.from != *position);
    for position in (0..proof.operations.len()).filter(is_off_cycle).take(MAX_TRANSACTIONS) {
        add_box(&mut drawing, position)?;
        drawing.add_space(6);
    }
    Some(drawing)
}

/// Draws the box of a transaction at the bottom of the drawing. `keys` are those of the cycle's dependencies.
fn draw_transaction(
    drawing: &mut Drawing,
    operation: &CitedOperation,
    class: &str,
    title: &str,
    keys: &[Json],
) {
    let steps = describe_steps(operation, keys).unwrap_or_else(|| {
        let lines = wrap(&describe_outcome(operation), MAX_LINE_CHARS);
        lines.into_iter().map(|text| Step { text, is_on_cycle: true }).collect()
    });

    let title = wrap(title, MAX_LINE_CHARS - 3);
    let top = drawing.height();
    let height = LINE_HEIGHT * (title.len() + steps.len()) as u32 + 10;
    drawing.band(BOX, top, height, "box", "");
    draw_row(drawing, top, height, class, operation);

    let mut baseline = draw_lines(drawing, STEP_TEXT, top + 4, "strong bare", &title) - 2;
    for Step { text, is_on_cycle } in steps {
        baseline += LINE_HEIGHT;
        drawing.text(
            STEP_TEXT,
            baseline,
            Anchor::Start,
            if is_on_cycle { "bare" } else { "quiet bare" },
            &text,
        );
    }
}

/// Draws the kind and the reason of a dependency at the bottom of the drawing, and returns the position below
/// them.
fn draw_reason(drawing: &mut Drawing, edge: &DependencyEdge) -> u32 {
    let kind = match edge.kind {
        DependencyKind::WriteWrite => " (write, then write)",
        DependencyKind::WriteRead => " (write, then read)",
        DependencyKind::ReadWrite => " (read, then write)",
        DependencyKind::Process => " (same client)",
        DependencyKind::Realtime => " (real time)",
        _ => "",
    };

    let top = drawing.height() + 5;
    let claim = format!("T{} before T{}{kind}", edge.from + 1, edge.to + 1);
    let top = draw_lines(drawing, REASON_TEXT, top, "bad", &[claim]);
    draw_lines(drawing, REASON_TEXT, top, "", &wrap(&edge.reason, MAX_LINE_CHARS));
    drawing.add_space(10);
    drawing.height()
}

/// Returns the steps of a transaction. Of too many, those on the cycle stay.
/// `None` if the evidence lacks the body, because it is very long.
fn describe_steps(operation: &CitedOperation, keys: &[Json]) -> Option<Vec<Step>> {
    let steps_in = |body: &Option<Value>| to_json(body.as_ref()?)?.get("txn")?.as_array().cloned();
    let answered = steps_in(&operation.response);
    let has_results = answered.is_some();

    let mut steps = Vec::new();
    for step in answered.or_else(|| steps_in(&operation.request))? {
        let [function, key, value] = step.as_array()?.as_slice() else { return None };
        let text = match function.as_str()? {
            "r" if has_results => format!("read key {key} → {value}"),
            "r" => format!("read key {key}"),
            "append" => format!("append {value} to key {key}"),
            "w" => format!("write key {key} = {value}"),
            _ => step.to_string(),
        };

        steps.push(Step {
            text: wrap_row(&text, MAX_LINE_CHARS, 1).concat(),
            is_on_cycle: keys.contains(key),
        });
    }

    let count = steps.len();
    if count > MAX_STEPS {
        steps.retain(|step| step.is_on_cycle);
        steps.truncate(MAX_STEPS - 1);
        let text = format!("not shown: {}", format_count((count - steps.len()) as u64, "step"));
        steps.push(Step { text, is_on_cycle: false });
    }
    Some(steps)
}

fn to_json(value: &Value) -> Option<Json> {
    serde_json::from_str(&value.text()).ok()
}
