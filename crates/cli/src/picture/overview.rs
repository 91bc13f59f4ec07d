//! Overview of a whole run on one time axis: faults, the share of values that each part of the cluster has,
//! and failed operations.

use std::fmt::Write as _;

use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::watch::descriptions;
use rumormill_programs::recording::{Outcome, RecordedFault};

use super::by_group::{HEIGHT as COMPLETENESS_HEIGHT, draw_group_curves};
use super::{RunView, TimeRange};
use crate::picture::svg::{Anchor, Drawing, WIDTH, polyline};

// Heights in pixels.
const FAULT_NAMES_HEIGHT: u32 = 16;
const MARKS_HEIGHT: u32 = 12;
const FAILURE_PROBABILITY_HEIGHT: u32 = 40;
const PANEL_TITLE_HEIGHT: u32 = 15;
const PANEL_GAP: u32 = 4;

/// Approximate width of a letter, on a scale on which the whole drawing is [`WIDTH`] wide.
const CHAR_WIDTH: u32 = 80;

/// Draws the overview of a run.
pub fn overview(view: &RunView<'_>) -> Drawing {
    let mut drawing = Drawing::default();
    let mut panels = Vec::new();
    let mut bottom = FAULT_NAMES_HEIGHT;
    for (is_needed, height, draw) in [
        (view.spread.is_any(), COMPLETENESS_HEIGHT, draw_completeness as DrawPanel),
        (view.run.operations.iter().any(|op| op.outcome != Outcome::Ok), MARKS_HEIGHT, draw_operations),
        (!view.why.is_empty(), FAILURE_PROBABILITY_HEIGHT, draw_failure_curve),
    ] {
        if is_needed {
            panels.push((bottom, draw));
            bottom += PANEL_TITLE_HEIGHT + height + PANEL_GAP;
        }
    }

    if panels.is_empty() && view.run.faults.is_empty() {
        return drawing;
    }

    let bottom = bottom.max(FAULT_NAMES_HEIGHT + 20) - PANEL_GAP;
    draw_faults(&mut drawing, view, bottom);
    draw_time_axis(&mut drawing, &view.stretch, FAULT_NAMES_HEIGHT, bottom - FAULT_NAMES_HEIGHT);
    for (top, draw) in panels {
        draw(&mut drawing, view, top);
    }
    drawing
}

/// Draws a panel whose top is at the given vertical position.
type DrawPanel = fn(&mut Drawing, &RunView<'_>, u32);

/// Draws the share of values that each part of the cluster has.
/// Values too recent to have spread are not counted.
fn draw_completeness(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let title = format!("share of the values older than {} that the nodes have", view.spread.patience);
    let top = draw_panel_title(drawing, top, &title);
    draw_group_curves(drawing, view, top);
}

/// Draws a time axis: vertical lines at round times, with labels below.
pub(super) fn draw_time_axis(drawing: &mut Drawing, stretch: &TimeRange, top: u32, height: u32) {
    let ticks = stretch.ticks();
    let mut lines = String::new();
    for (x, _) in &ticks {
        _ = write!(lines, "M{x} 0v{height}");
    }

    drawing.paths(top, height, &[("grid", &lines)]);
    for (x, name) in ticks {
        let anchor = match x {
            0..300 => Anchor::Start,
            300..9_700 => Anchor::Middle,
            _ => Anchor::End,
        };
        drawing.text(x, top + height + 13, anchor, "quiet", &name);
    }
}

/// Draws each fault as a band, with its name if there is room.
pub(super) fn draw_faults(drawing: &mut Drawing, view: &RunView<'_>, height: u32) {
    let mut next_free_x = 0;
    for (index, RecordedFault { from, until, fault }) in &view.run.faults {
        let until = until.unwrap_or(view.run.ended);
        if !view.stretch.overlaps(*from, until) {
            continue;
        }

        let x = view.stretch.x(*from);
        let end = view.stretch.x(until);
        let title = format!("{}, {from} to {until}", descriptions::fault(*index, fault));
        let class = if is_link_fault(fault) { "fault" } else { "host" };
        drawing.band([x, end], 0, height, class, &title);

        let name = fault.fault.description();
        if x >= next_free_x && x + CHAR_WIDTH * name.len() as u32 <= WIDTH {
            drawing.text(x + 20, 11, Anchor::Start, "strong", name);
            next_free_x = x + CHAR_WIDTH * (name.len() as u32 + 2);
        }
    }
}

/// Draws the title of a panel, and returns the vertical position below it.
fn draw_panel_title(drawing: &mut Drawing, top: u32, title: &str) -> u32 {
    drawing.text(20, top + 11, Anchor::Start, "title quiet", title);
    top + PANEL_TITLE_HEIGHT
}

/// Returns whether a fault affects links, and not nodes.
fn is_link_fault(fault: &Fault) -> bool {
    use FaultKind::{Cut, CutClients, Hold, Link, Lookups, Partition, Reset, SilentDrop, Split};
    matches!(
        fault.fault,
        Partition(_)
            | Cut { .. }
            | Hold { .. }
            | Link(_)
            | CutClients(_)
            | Reset(_)
            | Split(_)
            | SilentDrop(_)
            | Lookups(_)
    )
}

/// Draws marks for operations without the outcome `ok`, and for reads that lacked a value.
fn draw_operations(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let mut fail = Marks::default();
    let mut info = Marks::default();
    let mut stale = Marks::default();
    for operation in view.run.operations.iter().filter(|op| view.stretch.contains(op.asked)) {
        let x = view.stretch.x(operation.asked);
        match operation.outcome {
            Outcome::Fail => fail.add(x),
            Outcome::Info | Outcome::Open => info.add(x),
            Outcome::Ok if operation.lacks > 0 => stale.add(x),
            Outcome::Ok => {}
        }
    }

    let axis = format!("M0 {MARKS_HEIGHT}H{WIDTH}");
    let paths = [("axis", axis.as_str()), ("old", &stale.path), ("info", &info.path), ("fail", &fail.path)];
    let title = format!(
        "operations: {} failed, {} with unknown outcome, {} reads that lacked a value",
        fail.count, info.count, stale.count
    );
    let top = draw_panel_title(drawing, top, &title);
    drawing.paths(top, MARKS_HEIGHT, &paths);
}

/// Tick marks on the time axis, as an SVG path.
/// Positions are rounded down to multiples of 20, and repeats are drawn only once.
#[derive(Default)]
struct Marks {
    path: String,
    last_x: Option<u32>,
    count: usize,
}

impl Marks {
    fn add(&mut self, x: u32) {
        self.count += 1;
        let x = x / 20 * 20;
        if self.last_x.replace(x) != Some(x) {
            _ = write!(self.path, "M{x} 2v{}", MARKS_HEIGHT - 3);
        }
    }
}

/// Draws, for each time, the probability that the run still fails if it continues from there with another
/// seed.
fn draw_failure_curve(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let y = |share: f64| (f64::from(FAILURE_PROBABILITY_HEIGHT - 4) * (1.0 - share)) as u32 + 2;
    let path = polyline(view.why.iter().map(|(time, share)| (view.stretch.x(*time), y(*share))));
    let axis = format!("M0 {FAILURE_PROBABILITY_HEIGHT}H{WIDTH}");
    let title =
        "probability of the same failure if everything random is redrawn from this time on: 0 to 100 %";
    let top = draw_panel_title(drawing, top, title);
    drawing.paths(top, FAILURE_PROBABILITY_HEIGHT, &[("axis", &axis), ("worst", &path)]);
}
