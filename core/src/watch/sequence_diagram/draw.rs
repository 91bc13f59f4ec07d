//! Draws a sequence diagram: a lane (column) for each node, arrows between lanes, and a note at the right of each line.
//!
//! A lane is a solid line while its node runs, a dotted line while the node is paused, and empty while the node is down.

use std::fmt::Write as _;

use super::{DiagramLine, DiagramRow, LaneState, LineKind};
use crate::base::id::NodeId;
use crate::watch::descriptions::format_seconds;

const MAX_DIAGRAM_LANES: usize = 8;
/// Maximum total width of the lanes in characters.
const MAX_TOTAL_WIDTH: usize = 76;
/// Maximum width of a lane in characters.
const MAX_LANE_WIDTH: usize = 20;
/// Width of the last lane in characters: one for its vertical line, and two for the gap before the note.
const LAST_LANE_WIDTH: usize = 3;

/// Draws the rows with a lane for each node, or as a plain list if there are more than `MAX_DIAGRAM_LANES` nodes.
pub(super) fn draw(nodes: &[NodeId], initially_up: &[NodeId], rows: &[DiagramRow<'_>]) -> String {
    let lanes = if nodes.len() > MAX_DIAGRAM_LANES { &[] } else { nodes };
    let state = |node| if initially_up.contains(node) { LaneState::Up } else { LaneState::Down };
    let lane_width = (MAX_TOTAL_WIDTH / lanes.len().max(1)).min(MAX_LANE_WIDTH);
    let lanes = lanes.iter().map(|node| (*node, state(node))).collect();
    let mut canvas = Canvas { lanes, lane_width, text: String::new() };
    canvas.draw_header();
    rows.iter().for_each(|row| canvas.draw_row(row));
    canvas.text
}

struct Canvas {
    lanes: Vec<(NodeId, LaneState)>,
    lane_width: usize,
    text: String,
}

impl Canvas {
    fn draw_header(&mut self) {
        if !self.lanes.is_empty() {
            let pad = |(node, _): &(NodeId, _)| format!("{:<1$}", node.to_string(), self.lane_width);
            let names: String = self.lanes.iter().map(pad).collect();
            _ = writeln!(self.text, "{:9}  {}", "", names.trim_end());
        }
    }

    fn draw_row(&mut self, row: &DiagramRow<'_>) {
        match row {
            DiagramRow::Line(line) => self.draw_line(line),
            DiagramRow::Folded(count, until) => {
                let pronoun = if *count == 1 { "this" } else { "these" };
                let note = format!("... {count} more like {pronoun}, until {}", format_seconds(*until));
                self.write_row("", self.empty_cells(), &note);
            }
            DiagramRow::Gap(count) => {
                self.write_row("", self.empty_cells(), &format!("... {count} lines left out ..."))
            }
        }
    }

    /// Draws an event: its symbol or arrow in the lanes, and its note at the right.
    fn draw_line(&mut self, line: &DiagramLine) {
        let mut cells = self.empty_cells();
        let note = match &line.kind {
            LineKind::Fault(text) => text.clone(),
            LineKind::State(node, state, text) => {
                if let Some(lane) = self.lane_index(*node) {
                    cells[lane * self.lane_width] = state_symbol(*state);
                    self.lanes[lane].1 = *state;
                }
                text.clone()
            }
            LineKind::Note(node, text) => {
                if let Some(lane) = self.lane_index(*node) {
                    cells[lane * self.lane_width] = '●';
                }
                text.clone()
            }
            LineKind::Message { src, dst, label, dropped, sent } => {
                let mut notes = Vec::new();
                match (self.lane_index(*src), self.lane_index(*dst)) {
                    (Some(src), Some(dst)) if src != dst => {
                        let (from, to) = (src * self.lane_width, dst * self.lane_width);
                        let has_label = draw_arrow(&mut cells, from, to, label, dropped.is_some());
                        notes.extend((!has_label).then(|| label.clone()));
                    }
                    (_, _) => notes.push(format!("{src} to {dst}: {label}")),
                }
                notes.extend(dropped.clone());
                let sent_at = sent.0;
                notes.extend((sent_at != line.time).then(|| format!("sent {}", format_seconds(sent_at))));
                notes.join(", ")
            }
        };
        self.write_row(&format_seconds(line.time), cells, &note);
    }

    fn lane_index(&self, node: NodeId) -> Option<usize> {
        self.lanes.iter().position(|(lane_node, _)| *lane_node == node)
    }

    /// Returns the cells of a line without events.
    fn empty_cells(&self) -> Vec<char> {
        let width =
            self.lanes.len().checked_sub(1).map_or(0, |last| last * self.lane_width + LAST_LANE_WIDTH);
        let mut cells = vec![' '; width];
        for (lane, (_, state)) in self.lanes.iter().enumerate() {
            cells[lane * self.lane_width] = match state {
                LaneState::Up => '│',
                LaneState::Paused => '┊',
                LaneState::Down => ' ',
            };
        }
        cells
    }

    fn write_row(&mut self, time: &str, cells: Vec<char>, note: &str) {
        let cells: String = cells.into_iter().collect();
        _ = writeln!(self.text, "{}", format!("{time:>9}  {cells}{note}").trim_end());
    }
}

const fn state_symbol(state: LaneState) -> char {
    match state {
        LaneState::Up => '┬',
        LaneState::Down => '┴',
        LaneState::Paused => '=',
    }
}

/// Draws an arrow between the cells `from` and `to`, with the label centred on it. Returns false if the label did not fit.
fn draw_arrow(cells: &mut [char], from: usize, to: usize, label: &str, is_dropped: bool) -> bool {
    let (left, right) = (from.min(to), from.max(to));
    let rightwards = from < to;
    cells[left + 1..right].fill('─');
    cells[from] = if rightwards { '├' } else { '┤' };
    let head = if rightwards { right - 1 } else { left + 1 };
    cells[head] = match (is_dropped, rightwards) {
        (true, _) => '╳',
        (false, true) => '▶',
        (false, false) => '◀',
    };
    let shaft_len = right - left - 2;
    let label_len = label.chars().count();
    // At least one cell of the shaft stays visible on each side of the label.
    if label_len + 2 > shaft_len {
        return false;
    }
    let label_start = left + 1 + usize::from(!rightwards) + (shaft_len - label_len) / 2;
    for (cell, letter) in cells[label_start..].iter_mut().zip(label.chars()) {
        *cell = letter;
    }
    true
}
