//! The sequence diagram of a failure as SVG: the same rows as in the terminal, evenly spaced, each with its
//! time.
//!
//! This module only draws.
//! The rows are selected by `watch::selection` in the engine, so it also works for traces.

use std::fmt::Write as _;

use rumormill_diagram::selection::{LaneState, Mark, Row, Selection, Shape};
use rumormill_diagram::sequence_diagram::draw::symbol as mark_symbol;
use rumormill_diagram::sequence_diagram::fit::wrap as wrap_row;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use crate::picture::svg::{Anchor, Drawing, WIDTH};

/// Maximum length of a line of text, in characters. It fits the width of a phone.
const MAX_LINE_CHARS: usize = 56;
const MAX_ROW_LINES: usize = 4;
/// Height of a line of text, in pixels.
const LINE_HEIGHT: u32 = 14;
/// Height of the strip under a text that has the arrows or marks of its row, in pixels.
const SHAPE_HEIGHT: u32 = 12;
/// Height of the names of the lanes, in pixels.
const HEADER_HEIGHT: u32 = 18;
/// Space beside the outer lanes, in horizontal units.
const SIDE: u32 = 600;

/// The parts of a diagram.
/// They are collected first, because texts must cover lines, and lines the backgrounds of rows.
#[derive(Default)]
struct Parts {
    lanes: String,
    arrows: String,
    dropped: String,
    signs: Vec<Sign>,
    texts: Vec<Text>,
}

struct Sign {
    x: u32,
    y: u32,
    class: &'static str,
    symbol: char,
}

struct Text {
    x: u32,
    baseline: u32,
    anchor: Anchor,
    class: &'static str,
    line: String,
}

/// Draws the events that explain a failure.
///
/// Behind each row is a `<rect class="row" data-at="NANOSECONDS">`. That of the wrong outcome also has the
/// class "offending".
pub(super) fn draw_sequence(selection: &Selection) -> Drawing {
    let Selection { lanes, names, rows, omitted, .. } = selection;
    let mut drawing = Drawing::default();
    let pitch = (WIDTH - 2 * SIDE) / (lanes.len().max(2) as u32 - 1);
    let x = |node: NodeId| SIDE + pitch * selection.lane_of(node) as u32;
    for (node, name) in lanes.iter().zip(names) {
        drawing.text(x(*node), 12, Anchor::Middle, "strong", name);
    }

    let mut parts = Parts::default();
    let mut top = 0;
    for row in rows {
        let height = parts.add_row(row, top, &x);
        for (node, _) in lanes.iter().zip(&row.states).filter(|(_, state)| **state != LaneState::Down) {
            _ = write!(parts.lanes, "M{} {top}v{height}", x(*node));
        }
        let class = if row.is_offending { "row offending" } else { "row" };
        drawing.timed_row(HEADER_HEIGHT + top, height, class, &format_row_target(row), &row.to_string());
        top += height;
    }

    let paths = [("lane", &*parts.lanes), ("first", &*parts.arrows), ("divide", &*parts.dropped)];
    drawing.paths(HEADER_HEIGHT, top, &paths);
    for Sign { x, y, class, symbol } in parts.signs {
        drawing.sign(x, HEADER_HEIGHT + y, class, &symbol.to_string());
    }

    for Text { x, baseline, anchor, class, line } in parts.texts {
        drawing.text(x, HEADER_HEIGHT + baseline, anchor, class, &line);
    }

    if !omitted.is_empty() {
        drawing.paragraph("quiet", omitted, MAX_LINE_CHARS);
    }
    drawing
}

/// Returns the attributes with which a click in a page goes to a time, and selects the operation with that
/// index.
pub(super) fn format_target(at: Time, operation: Option<usize>) -> String {
    let operation = operation.map_or_default(|index| format!(" data-operation=\"{index}\""));
    format!("data-at=\"{}\"{operation}", at.as_nanos())
}

/// Like [`format_target`]. A row with messages also names the link of the first dropped one, or else of the
/// first one.
pub(super) fn format_row_target(row: &Row) -> String {
    let mut target = format_target(row.at, row.operation);
    if let Shape::Arrows(arrows) = &row.shape
        && let Some(arrow) = arrows.iter().min_by_key(|arrow| !arrow.is_dropped)
    {
        _ = write!(target, " data-src=\"{}\" data-dst=\"{}\"", arrow.src.0, arrow.dst.0);
    }
    target
}

impl Parts {
    /// Adds a row below `top`, and returns its height. `x` returns the position of a node's lane.
    fn add_row(&mut self, row: &Row, top: u32, x: &dyn Fn(NodeId) -> u32) -> u32 {
        let text = if row.time.is_empty() { row.to_string() } else { format!("{} · {row}", row.time) };
        let lines = wrap_row(&text, MAX_LINE_CHARS, MAX_ROW_LINES);
        let text_height = LINE_HEIGHT * lines.len() as u32 + 4;
        let below = top + text_height + SHAPE_HEIGHT / 2 - 2;
        let mut class = if row.is_offending || row.is_fatal_line { "bad" } else { "" };
        let mut height = text_height + SHAPE_HEIGHT;
        let (text_x, anchor) = match &row.shape {
            Shape::Fault => {
                class = "bad";
                height = text_height;
                (0, Anchor::Start)
            }
            Shape::Gap => {
                class = "quiet";
                height = text_height;
                (WIDTH / 2, Anchor::Middle)
            }
            Shape::Marks(mark, nodes) => {
                // The text stands beside an outer lane, and above the marks on other lanes.
                let place = match nodes.iter().map(|node| x(*node)).collect::<Vec<_>>()[..] {
                    [x] if x <= SIDE => (x + 200, Anchor::Start),
                    [x] if x >= WIDTH - 2 * SIDE => (x - 200, Anchor::End),
                    ref all => (all.iter().sum::<u32>() / all.len().max(1) as u32, Anchor::Middle),
                };
                let y = if place.1 == Anchor::Middle { below } else { top + 9 };
                height = if place.1 == Anchor::Middle { height } else { text_height };

                let sign_class = match mark {
                    _ if row.is_offending => "bad",
                    Mark::Request => "told",
                    Mark::Log | Mark::Note => "quiet",
                    Mark::Becomes(_) => "bad",
                };

                let sign =
                    |node: &NodeId| Sign { x: x(*node), y, class: sign_class, symbol: mark_symbol(*mark) };
                self.signs.extend(nodes.iter().map(sign));
                place
            }
            Shape::Arrows(arrows) => {
                let mut left = WIDTH;
                let mut right = 0;
                for arrow in arrows {
                    let from = x(arrow.src);
                    let to = x(arrow.dst);
                    left = left.min(from).min(to);
                    right = right.max(from).max(to);
                    self.add_arrow([from, to], below, arrow.is_dropped);
                }

                if arrows.iter().all(|arrow| arrow.is_dropped) {
                    class = "bad";
                }

                (left.midpoint(right), Anchor::Middle)
            }
        };

        for (line, number) in lines.into_iter().zip(1..) {
            self.texts.push(Text {
                x: text_x,
                baseline: top + LINE_HEIGHT * number - 1,
                anchor,
                class,
                line,
            });
        }
        height
    }

    fn add_arrow(&mut self, [from, to]: [u32; 2], y: u32, is_dropped: bool) {
        // Heads from both sides must not cover each other, and that of a dropped message stays clear of the
        // receiver.
        let [short, whole] = [400, 60].map(|gap| if from < to { to - gap } else { to + gap });
        let (end, path, class, symbol) = match (is_dropped, from < to) {
            (true, _) => (short, &mut self.dropped, "bad", '✕'),
            (false, true) => (whole, &mut self.arrows, "told", '▶'),
            (false, false) => (whole, &mut self.arrows, "told", '◀'),
        };
        _ = write!(path, "M{from} {y}H{end}");
        self.signs
            .extend([Sign { x: from, y, class: "told", symbol: '•' }, Sign { x: end, y, class, symbol }]);
    }
}
