//! Operations as bars from their request to their answer, and for linearizability the longest legal order
//! through them.
//!
//! The horizontal axis has only the order of requests and answers.
//! On a true time axis most bars would be too short to see.

use rumormill_engine::workload::evidence::{
    CitedOperation, Evidence, LinearizabilityProof, OrderStep, OutcomeKind,
};
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::time::Time;
use rumormill_programs::recording::Recording;

use super::{
    LINE_HEIGHT, MAX_LINE_CHARS, add_paragraph, describe_origin, describe_outcome, draw_lines, draw_row, wrap,
};
use crate::picture::svg::{Anchor, Drawing, WIDTH, polyline};

/// Maximum number of cited operations that get a bar, besides the offending one.
const MAX_CITED: usize = 16;
/// The ends of the axis, in horizontal units. The values of the key are to the right of it.
const AXIS: [u32; 2] = [100, 8_400];
/// Distance from a request to the next event on the axis, as a multiple of that from an answer.
/// It makes bars longer than gaps.
const STEPS_AFTER_REQUEST: u32 = 6;
/// Maximum length of a value beside the axis, in characters.
const MAX_VALUE_CHARS: usize = 7;
/// Height of the strip that has the bar of a row, in pixels.
const STRIP_HEIGHT: u32 = 18;
const BAR_HEIGHT: u32 = 10;

/// The row of an operation.
struct Bar<'a> {
    operation: &'a CitedOperation,
    role: Role,
    /// The operation's step in the legal order.
    step: Option<&'a OrderStep>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Offending,
    Cited,
    /// The verdict does not depend on the operation.
    Context,
}

/// Draws a bar for each cited operation. Returns `None` if there is none.
pub(super) fn draw_cited(evidence: &Evidence, run: &Recording) -> Option<Drawing> {
    let mut bars = Vec::new();
    for (position, operation) in evidence.operations.iter().enumerate() {
        let role = if evidence.offending == Some(position) { Role::Offending } else { Role::Cited };
        if position < MAX_CITED || role == Role::Offending {
            bars.push(Bar { operation, role, step: None });
        }
    }

    if bars.is_empty() {
        return None;
    }

    let mut drawing = Drawing::default();
    draw_bars(&mut drawing, &bars, States::InColumn, run);
    let omitted = evidence.operations.len() - bars.len();
    if omitted > 0 {
        add_paragraph(
            &mut drawing,
            "quiet",
            &format!("not shown: {}", format_count(omitted as u64, "request")),
        );
    }

    add_paragraph(&mut drawing, "quiet", "A bar lasts from request to answer; not to scale.");
    Some(drawing)
}

/// Draws the operations of a key in their longest legal order, and last the one that fits nowhere.
///
/// Returns `None` if the proof refers to an operation that it does not have, which a damaged trace may do.
pub(super) fn draw_order(
    proof: &LinearizabilityProof,
    evidence: &Evidence,
    run: &Recording,
) -> Option<Drawing> {
    let to_bar = |position: usize, step| {
        let operation = proof.operations.get(position)?;
        let is_cited = evidence.operations.iter().any(|cited| cited.index == operation.index);
        Some(Bar { operation, role: if is_cited { Role::Cited } else { Role::Context }, step })
    };
    let steps = proof.order.iter().map(|step| to_bar(step.operation, Some(step)));

    let mut bars = steps.collect::<Option<Vec<_>>>()?;
    for position in (0..proof.operations.len()).filter(|position| *position != proof.misfit) {
        if proof.order.iter().all(|step| step.operation != position) {
            let bar = to_bar(position, None)?;
            let next = bars.iter().position(|other| other.operation.invoked > bar.operation.invoked);
            bars.insert(next.unwrap_or(bars.len()), bar);
        }
    }

    bars.push(Bar { role: Role::Offending, ..to_bar(proof.misfit, None)? });

    let mut drawing = Drawing::default();
    let key = proof.key.text();
    let mut title = "the longest legal order".to_owned();
    if !proof.is_of_model || key != "null" {
        title += &format!(" of key {}", truncate_chars(&key, 12));
    }

    drawing.text(0, 12, Anchor::Start, "quiet", &title);
    if !proof.is_of_model {
        drawing.text(WIDTH, 12, Anchor::End, "quiet", "its value");
    }

    drawing.add_space(2);
    draw_bars(&mut drawing, &bars, if proof.is_of_model { States::InText } else { States::InColumn }, run);
    let state = match proof.order.last().map(|step| step.after.as_str()) {
        None if proof.is_of_model => "model has its initial state".to_owned(),
        Some(state) if proof.is_of_model => format!("model is {state}"),
        None | Some("null") => "key does not exist".to_owned(),
        Some(value) => format!("key holds {value}"),
    };

    let verdict = format!("✗ fits nowhere: at the end of this order the {state}, and no other order helps.");
    add_paragraph(&mut drawing, "bad", &verdict);
    add_paragraph(
        &mut drawing,
        "quiet",
        "A bar lasts from request to answer; not to scale. At the dot the request takes effect.",
    );
    Some(drawing)
}

/// Where a row shows the state after its step. That of a model is too long for the column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum States {
    InColumn,
    InText,
}

/// Draws the rows at the bottom of the drawing, with a line through the steps of the order.
fn draw_bars(drawing: &mut Drawing, bars: &[Bar<'_>], states: States, run: &Recording) {
    let axis = OrdinalAxis::new(bars);
    // The texts come last, so that they cover the line.
    let mut texts = Vec::new();
    let mut points = Vec::new();
    let mut misfit = None;
    let mut top = drawing.height();
    for Bar { operation, role, step } in bars {
        if let Some(skipped) = step.map(|step| step.skipped).filter(|skipped| *skipped > 0) {
            texts.push((top, "quiet", vec![format!("⋮ {}", format_count(skipped as u64, "more step"))]));
            top += LINE_HEIGHT + 2;
        }

        let (row_class, text_class, bar_class, cross) = match role {
            Role::Offending => ("row offending", "bad", "bar bad", " ✗"),
            Role::Cited => ("row", "", "bar", ""),
            Role::Context => ("row", "quiet", "bar context", ""),
        };
        let text = format!("{}: {}{cross}", describe_origin(operation, run), describe_outcome(operation));

        let mut lines = wrap(&text, MAX_LINE_CHARS);
        if let Some(step) = step.filter(|step| states == States::InText && step.before != step.after) {
            lines.extend(wrap(&format!("then {}", step.after), MAX_LINE_CHARS));
        }

        let height = LINE_HEIGHT * lines.len() as u32 + STRIP_HEIGHT;
        let middle = top + height - STRIP_HEIGHT / 2 - 2;
        let [from, until] = axis.extent(operation);
        draw_row(drawing, top, height, row_class, operation);

        let bar_class = if end_of(operation).is_some() { bar_class } else { &format!("{bar_class} open") };
        drawing.band([from, until], middle - BAR_HEIGHT / 2, BAR_HEIGHT, bar_class, "");
        let after_previous = points.last().map_or(0, |(x, _)| x + axis.pitch);
        let point = ((from + axis.pitch * STEPS_AFTER_REQUEST / 2).max(after_previous).min(until), middle);

        if let Some(step) = step {
            points.push(point);
            let class = if step.before == step.after { "quiet" } else { "strong" };
            if states == States::InColumn {
                drawing.text(
                    WIDTH,
                    middle + 4,
                    Anchor::End,
                    class,
                    &truncate_chars(&step.after, MAX_VALUE_CHARS),
                );
            }
        } else if *role == Role::Offending {
            misfit = Some(point);
        }

        texts.push((top, text_class, lines));
        top += height;
    }

    let dead_end = polyline(points.last().copied().zip(misfit).into_iter().flat_map(<[_; 2]>::from));
    let dots: Vec<String> = points.iter().map(|(x, y)| format!("M{x} {y}h1")).collect();
    let order = polyline(points.into_iter());
    drawing.paths(0, top, &[("order", &order), ("divide", &dead_end), ("effect dots", &dots.concat())]);
    for (top, class, lines) in texts {
        draw_lines(drawing, 0, top, class, &lines);
    }

    drawing.add_space(4);
}

/// Returns when an operation was over. `None` if it may take effect at any later time.
fn end_of(operation: &CitedOperation) -> Option<Time> {
    operation.completed.filter(|_| matches!(operation.outcome, OutcomeKind::Ok | OutcomeKind::Fail))
}

/// An axis that has only the order of requests and answers.
struct OrdinalAxis {
    /// The time of each request and answer with the index of its operation, in ascending order.
    /// The index orders the events of one instant.
    events: Vec<(Time, usize)>,
    /// The position of each event, in steps.
    steps: Vec<u32>,
    /// Length of a step, in horizontal units.
    pitch: u32,
}

impl OrdinalAxis {
    fn new(bars: &[Bar<'_>]) -> OrdinalAxis {
        let mut events = Vec::new();
        for Bar { operation, .. } in bars {
            events.push(((operation.invoked, operation.index), STEPS_AFTER_REQUEST));
            events.push(((end_of(operation).unwrap_or(Time::MAX), operation.index), 1));
        }

        // The sort is stable, so a request stays before an answer of the same instant.
        events.sort_by_key(|(event, _)| *event);
        let mut steps = Vec::new();
        let mut position = 0;
        for (_, distance_to_next) in &events {
            steps.push(position);
            position += distance_to_next;
        }

        let pitch = (AXIS[1] - AXIS[0]) / steps.last().map_or(1, |last| (*last).max(1));
        OrdinalAxis { events: events.into_iter().map(|(event, _)| event).collect(), steps, pitch }
    }

    /// Returns the positions of the request and of the answer of one of the axis' operations.
    fn extent(&self, operation: &CitedOperation) -> [u32; 2] {
        let first = self.events.partition_point(|event| *event < (operation.invoked, operation.index));
        let end = end_of(operation).map_or(self.events.len(), |end| {
            self.events.partition_point(|event| *event <= (end, operation.index))
        });
        [first, end - 1].map(|event| AXIS[0] + self.pitch * self.steps[event])
    }
}
