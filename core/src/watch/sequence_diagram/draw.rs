//! Draws a sequence diagram: a column for each node, arrows between columns, and a note at the right of each line.
//!
//! The column of a running node is a solid line, that of a paused node a dotted line, and that of a node that is down is empty.

use std::fmt::Write as _;

use super::{DiagramLine, DiagramRow, LaneState, LineKind, format_time};
use crate::base::id::NodeId;
use crate::watch::descriptions::seconds;

const MAX_DIAGRAM_LANES: usize = 8;
/// Maximum total width of the columns in characters.
const MAX_TOTAL_WIDTH: usize = 76;
/// Maximum width of a column in characters.
const MAX_COLUMN_WIDTH: usize = 20;
/// Width of the last column in characters: its line, and the gap before the note.
const LAST_COLUMN_WIDTH: usize = 3;

/// Draws lines in columns, or as a list if there are more than `MAX_DIAGRAM_LANES` nodes.
pub(super) fn draw(nodes: &[NodeId], up: &[NodeId], rows: &[DiagramRow<'_>]) -> String {
    let lanes = if nodes.len() > MAX_DIAGRAM_LANES { &[] } else { nodes };
    let state = |node| if up.contains(node) { LaneState::Up } else { LaneState::Down };
    let width = (MAX_TOTAL_WIDTH / lanes.len().max(1)).min(MAX_COLUMN_WIDTH);
    let lanes = lanes.iter().map(|node| (*node, state(node))).collect();
    let mut picture = Picture { lanes, width, text: String::new() };
    picture.draw_header();
    rows.iter().for_each(|row| picture.draw_row(row));
    picture.text
}

struct Picture {
    lanes: Vec<(NodeId, LaneState)>,
    width: usize,
    text: String,
}

impl Picture {
    fn draw_header(&mut self) {
        if !self.lanes.is_empty() {
            let names: Vec<String> =
                self.lanes.iter().map(|(node, _)| format!("{:<1$}", node.to_string(), self.width)).collect();
            _ = writeln!(self.text, "{:9}  {}", "", names.concat().trim_end());
        }
    }

    fn draw_row(&mut self, row: &DiagramRow<'_>) {
        match row {
            DiagramRow::DiagramLine(line) => self.draw_line(line),
            DiagramRow::Folded(count, until) => {
                let pronoun = if *count == 1 { "this" } else { "these" };
                let note = format!("... {count} more like {pronoun}, until {}", seconds(*until));
                self.write("", self.empty_cells(), &note);
            }
            DiagramRow::Gap(count) => {
                self.write("", self.empty_cells(), &format!("... {count} lines left out ..."))
            }
        }
    }

    fn draw_line(&mut self, line: &DiagramLine) {
        let mut cells = self.empty_cells();
        let note = match &line.kind {
            LineKind::Fault(text) => text.clone(),
            LineKind::State(node, state, text) => {
                if let Some(lane) = self.lane_index(*node) {
                    cells[lane * self.width] = state_symbol(*state);
                    self.lanes[lane].1 = *state;
                }
                text.clone()
            }
            LineKind::Client(node, text) => {
                if let Some(lane) = self.lane_index(*node) {
                    cells[lane * self.width] = '●';
                }
                text.clone()
            }
            LineKind::Message { src, dst, label, dropped, sent } => {
                let mut notes = Vec::new();
                match (self.lane_index(*src), self.lane_index(*dst)) {
                    (Some(src), Some(dst)) if src != dst => {
                        let (from, to) = (src * self.width, dst * self.width);
                        if !draw_arrow(&mut cells, from, to, label, dropped.is_some()) {
                            notes.push(label.clone());
                        }
                    }
                    (_, _) => notes.push(format!("{src} to {dst}: {label}")),
                }
                notes.extend(dropped.clone());
                if sent.0 != line.at {
                    notes.push(format!("sent {}", seconds(sent.0)));
                }
                notes.join(", ")
            }
        };
        self.write(&format_time(line.at), cells, &note);
    }

    fn lane_index(&self, node: NodeId) -> Option<usize> {
        self.lanes.iter().position(|(other, _)| *other == node)
    }

    /// Returns the cells of a line without events.
    fn empty_cells(&self) -> Vec<char> {
        let last_lane_offset = self.width * self.lanes.len().saturating_sub(1);
        let mut cells =
            vec![' '; if self.lanes.is_empty() { 0 } else { last_lane_offset + LAST_COLUMN_WIDTH }];
        for (lane, (_, state)) in self.lanes.iter().enumerate() {
            cells[lane * self.width] = match state {
                LaneState::Up => '│',
                LaneState::Paused => '┊',
                LaneState::Down => ' ',
            };
        }
        cells
    }

    fn write(&mut self, time: &str, cells: Vec<char>, note: &str) {
        let cells: String = cells.into_iter().collect();
        _ = writeln!(self.text, "{}", format!("{time:9}  {cells}{note}").trim_end());
    }
}

const fn state_symbol(state: LaneState) -> char {
    match state {
        LaneState::Up => '┬',
        LaneState::Down => '┴',
        LaneState::Paused => '=',
    }
}

/// Draws an arrow between two columns. Returns whether its label fitted.
fn draw_arrow(cells: &mut [char], from: usize, to: usize, label: &str, dropped: bool) -> bool {
    let (low, high) = (from.min(to), from.max(to));
    let rightwards = from < to;
    cells[low + 1..high].fill('─');
    cells[from] = if rightwards { '├' } else { '┤' };
    let head = if rightwards { high - 1 } else { low + 1 };
    cells[head] = match (dropped, rightwards) {
        (true, _) => '╳',
        (false, true) => '▶',
        (false, false) => '◀',
    };
    let room = high - low - 2;
    let length = label.chars().count();
    if length + 2 > room {
        return false;
    }
    let first = low + 1 + usize::from(!rightwards) + (room - length) / 2;
    for (cell, letter) in cells[first..].iter_mut().zip(label.chars()) {
        *cell = letter;
    }
    true
}
