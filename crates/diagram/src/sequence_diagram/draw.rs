//! Draws a selection as lines of text: the time, the lanes with their marks and arrows, and the text of each
//! row.
//!
//! A lane is a solid line while its node runs, a dotted line while the node is paused, and empty while the
//! node is down. If the lanes leave too little room for the text, each row names its nodes instead.

use rumormill_engine::base::id::{NodeId, NodeSet};

use super::fit::{shortened_label, width_of, wrap};
use super::terminal::{Colour, DiagramStyle, MIN_LINES_FOR_FOOTER};
use crate::selection::{Arrow, LaneState, Mark, Row, Selection, Shape};

/// Columns between the time, the lanes and the text.
const MARGIN: usize = 2;
/// Lanes are drawn only if they leave this many columns for the text.
const MIN_TEXT_WIDTH: usize = 28;
/// The narrowest width that is respected.
const MIN_WIDTH: usize = 20;
/// Minimum distance between lanes, in columns.
const NARROW_LANE: usize = 4;
/// The distance between lanes if there is room, in columns.
const WIDE_LANE: usize = 7;
/// Maximum distance between lanes whose arrows carry their labels.
const MAX_LABELLED_LANE: usize = 26;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ink {
    Plain,
    Dim,
    Red,
    Yellow,
}

impl Colour {
    fn paint(self, ink: Ink, text: &str) -> String {
        if self == Colour::Plain || text.trim().is_empty() {
            return text.to_owned();
        }

        let code = match ink {
            Ink::Plain => return text.to_owned(),
            Ink::Dim => 2,
            Ink::Red => 31,
            Ink::Yellow => 33,
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

struct LaneLayout<'a> {
    selection: &'a Selection,
    colour: Colour,
    time_width: usize,
    /// The distance between lanes with short names, or `None` if there is no room for them.
    pitch: Option<usize>,
    /// Whether the labels of messages stand on their arrows.
    labels_arrows: bool,
    text_width: usize,
    /// Maximum number of lines of one row.
    row_lines: usize,
}

/// Returns the lines of the diagram.
pub(super) fn draw(selection: &Selection, style: DiagramStyle) -> Vec<String> {
    if selection.rows.is_empty() {
        return Vec::new();
    }

    let width = style.width.max(MIN_WIDTH);
    let layout = LaneLayout::new(selection, style, width);
    let mut lines = Vec::new();
    if let Some(header) = layout.header(style.lines >= MIN_LINES_FOR_FOOTER) {
        lines.push(header);
    }
    for index in 0..selection.rows.len() {
        lines.extend(layout.row(index));
    }

    if !selection.omitted.is_empty() {
        let indent = layout.time_width + MARGIN;
        for line in wrap(&selection.omitted, width - indent, 3) {
            lines.push(format!("{:indent$}{}", "", style.colour.paint(Ink::Dim, &line)));
        }
    }
    lines
}

/// Returns the columns of `room` that remain for the text if the lanes are `pitch` apart.
fn text_width_at(selection: &Selection, room: usize, pitch: usize) -> usize {
    let last_lane = selection.lanes.len().saturating_sub(1);
    room.saturating_sub(column_of(selection, last_lane, pitch) + 1 + MARGIN)
}

/// Returns the distance between lanes at which each arrow can carry its label within `room` columns.
/// Returns `None` if the labels must stand beside the lanes: if they do not fit, if the diagram shows
/// clients, or if a row has several arrows, an arrow to its own sender, or a label on an arrow that is not
/// ASCII.
fn pitch_for_labels(selection: &Selection, room: usize) -> Option<usize> {
    /// Columns for the ends of an arrow, and for some line on both sides of its label.
    const LABEL_PADDING: usize = 6;
    if selection.has_clients {
        return None;
    }

    let mut widest_on_arrow = 0;
    let mut widest_beside = 0;
    for row in &selection.rows {
        let label = row.label.to_string();
        let mut width_beside = width_of(&row.suffix()) + width_of(&row.ending());
        if let Shape::Arrows(arrows) = &row.shape {
            let is_one_arrow = arrows.len() == 1 && arrows[0].src != arrows[0].dst;
            if !is_one_arrow || !label.is_ascii() {
                return None;
            }
            widest_on_arrow = widest_on_arrow.max(width_of(&label));
        } else {
            width_beside += width_of(&label);
        }
        widest_beside = widest_beside.max(width_beside);
    }

    let pitch = widest_on_arrow + LABEL_PADDING;
    let fits = pitch <= MAX_LABELLED_LANE
        && text_width_at(selection, room, pitch) >= widest_beside.max(MIN_TEXT_WIDTH);
    if widest_on_arrow > 0 && fits { Some(pitch) } else { None }
}

/// Returns the widest distance between lanes at which no row wraps, or else the narrowest one.
fn pitch_without_labels(selection: &Selection, room: usize) -> usize {
    let needed = selection.rows.iter().map(|row| width_of(&row.to_string())).max().unwrap_or(0);
    (NARROW_LANE..=WIDE_LANE)
        .rfind(|pitch| text_width_at(selection, room, *pitch) >= needed)
        .unwrap_or(NARROW_LANE)
}

fn ink_of(row: &Row) -> Ink {
    if row.is_offending || row.is_fatal_line {
        return Ink::Red;
    }
    match &row.shape {
        Shape::Arrows(arrows) if arrows.iter().all(|arrow| arrow.is_dropped) => Ink::Red,
        Shape::Fault | Shape::Marks(Mark::Becomes(_), _) => Ink::Yellow,
        Shape::Gap => Ink::Dim,
        Shape::Arrows(_) | Shape::Marks(..) => Ink::Plain,
    }
}

impl<'a> LaneLayout<'a> {
    /// Divides `width` columns among the times, the lanes and the text.
    /// Labels stand on their arrows if they fit. The lanes are left out if too little room remains for the
    /// text.
    fn new(selection: &'a Selection, style: DiagramStyle, width: usize) -> LaneLayout<'a> {
        let longest_time = selection.rows.iter().map(|row| row.time.len()).max().unwrap_or(0);
        let time_width = (MARGIN + longest_time).min(width / 2);
        let room = width - time_width - MARGIN;

        let labelled_pitch = pitch_for_labels(selection, room);
        let labels_arrows = labelled_pitch.is_some();
        let pitch = labelled_pitch.unwrap_or_else(|| pitch_without_labels(selection, room));
        let width_beside_lanes = text_width_at(selection, room, pitch);
        let has_lanes = !selection.lanes.is_empty() && width_beside_lanes >= MIN_TEXT_WIDTH;
        let (pitch, text_width) = if has_lanes { (Some(pitch), width_beside_lanes) } else { (None, room) };

        // The shorter and wider the diagram, the fewer lines a row may wrap into.
        let row_lines = match style.lines {
            ..MIN_LINES_FOR_FOOTER if text_width >= 60 => 1,
            ..30 if text_width >= 50 => 2,
            ..=40 => 3,
            _ => 6,
        };

        LaneLayout {
            selection,
            colour: style.colour,
            time_width,
            pitch,
            labels_arrows,
            text_width,
            row_lines,
        }
    }

    /// Returns the line with the names of the lanes, or `None` if no lanes are drawn.
    /// If `has_legend` is set and a row shows a log line, a legend of the marks follows, provided that it
    /// fits.
    fn header(&self, has_legend: bool) -> Option<String> {
        let pitch = self.pitch?;
        let Selection { names, rows, .. } = self.selection;
        // The last name extends into the columns of the text, and so takes room from the legend.
        let last_width = names.last().map_or(0, |name| pitch.max(name.len() + 1));
        let name_width = pitch - 1;
        let names: String = names.iter().map(|name| format!("{name:<name_width$} ")).collect();
        let mut line = " ".repeat(self.time_width + MARGIN) + names.trim_end();

        let has_logs = rows.iter().any(|row| matches!(row.shape, Shape::Marks(Mark::Log, _)));
        let legend =
            if self.selection.has_clients { "  ▪ log" } else { "  ● client's request  ▪ node's log" };
        if has_legend && has_logs && width_of(legend) + last_width <= self.text_width {
            line += &self.colour.paint(Ink::Dim, legend);
        }
        Some(line)
    }

    /// Returns the lines of the row with this index: its time, the lanes, and its text, which may wrap.
    /// Only the first line has the time and the row's arrows or marks.
    fn row(&self, index: usize) -> Vec<String> {
        let row = &self.selection.rows[index];
        let suffix = row.suffix();
        let prefix =
            if self.pitch.is_some() { String::new() } else { name_nodes(self.selection, &row.shape) };

        // Wrapping at spaces leaves a part of each line empty, so count on only 7/8 of the room.
        let room =
            (self.text_width * self.row_lines * 7 / 8).saturating_sub(width_of(&prefix) + width_of(&suffix));
        let label = shortened_label(&self.selection.rows, index, room);
        let is_on_arrow = self.labels_arrows && matches!(row.shape, Shape::Arrows(_));
        let text = if is_on_arrow { row.remark.clone() } else { format!("{prefix}{label}{suffix}") };
        let mut texts = self.wrap_text(row, text);
        self.add_change(&mut texts, row);

        let mut lines = Vec::new();
        for (number, text) in texts.iter().enumerate() {
            // Further lines are indented, so that they do not look like rows.
            let (time, indent) = if number == 0 { (&*row.time, 0) } else { ("", MARGIN) };
            // The time is right-aligned in `time_width` columns, and cut off if it is longer.
            let time = self.colour.paint(Ink::Dim, &format!("{time:>0$.0$}", self.time_width));

            let mut lanes = String::new();
            if let Some(pitch) = self.pitch {
                let mut cells = self.lane_cells(row, pitch);
                if number == 0 {
                    self.draw_shape(&mut cells, row, pitch, if is_on_arrow { &label } else { "" });
                }
                lanes = self.paint_cells(&cells) + &" ".repeat(MARGIN);
            }

            let text = self.colour.paint(ink_of(row), text);
            let line = format!("{time}{:MARGIN$}{lanes}{:indent$}{text}", "", "");
            lines.push(line.trim_end().to_owned());
        }
        lines
    }

    /// Breaks the text of a row into as many lines as the row may have.
    fn wrap_text(&self, row: &Row, text: String) -> Vec<String> {
        if width_of(&text) <= self.text_width {
            return vec![text];
        }

        // In a diagram of clients' calls, the text of a mark gets at most three lines.
        let is_beside_calls = self.selection.has_clients && matches!(row.shape, Shape::Marks(..));
        let mut max_lines = if is_beside_calls { self.row_lines.min(3) } else { self.row_lines };
        // The offending row gets one more line, and so does a crash, whose text may say what was lost.
        let is_crash = matches!(row.shape, Shape::Marks(Mark::Becomes(LaneState::Down), _));
        if row.is_offending || is_crash {
            max_lines += 1;
        }
        wrap(&text, self.text_width - MARGIN, max_lines)
    }

    /// Joins the cells of the lanes. The crosses of dropped messages are red.
    fn paint_cells(&self, cells: &[char]) -> String {
        let mut text = String::new();
        for &cell in cells {
            let ink = if cell == '╳' { Ink::Red } else { Ink::Plain };
            text += &self.colour.paint(ink, &cell.to_string());
        }
        text
    }

    /// Appends `row.ending()`, which says what the row has changed, to `texts`, the wrapped lines of the row.
    /// The ending goes on the last line if it fits, and otherwise on up to two new lines.
    fn add_change(&self, texts: &mut Vec<String>, row: &Row) {
        let ending = row.ending();
        if ending.is_empty() {
            return;
        }

        let indent = if texts.len() > 1 { MARGIN } else { 0 };
        match texts.last_mut() {
            Some(last) if indent + width_of(last) + width_of(&ending) <= self.text_width => {
                *last = format!("{last}{ending}").trim_start().to_owned();
            }
            Some(_) | None => texts.extend(wrap(ending.trim_start(), self.text_width - MARGIN, 2)),
        }
    }

    /// Returns one character for each column of the lanes, with the line of each lane but no arrows or marks.
    fn lane_cells(&self, row: &Row, pitch: usize) -> Vec<char> {
        let mut cells = vec![' '; column_of(self.selection, row.states.len() - 1, pitch) + 1];
        for (lane, state) in row.states.iter().enumerate() {
            cells[column_of(self.selection, lane, pitch)] = match state {
                LaneState::Up if row.shape == Shape::Gap => '┆',
                LaneState::Up => '│',
                LaneState::Paused => '┊',
                LaneState::Down => ' ',
            };
        }
        cells
    }

    fn draw_shape(&self, cells: &mut [char], row: &Row, pitch: usize, label: &str) {
        match &row.shape {
            Shape::Fault | Shape::Gap => {}
            Shape::Marks(mark, nodes) => {
                for node in nodes {
                    cells[self.column(*node, pitch)] = symbol(*mark);
                }
            }
            Shape::Arrows(arrows) => self.draw_arrows(cells, arrows, pitch, label),
        }
    }

    /// Draws the lines of arrows, then their ends, and then the label in the middle of a single arrow.
    fn draw_arrows(&self, cells: &mut [char], arrows: &[Arrow], pitch: usize, label: &str) {
        let ends: Vec<(usize, usize)> = arrows
            .iter()
            .map(|arrow| (self.column(arrow.src, pitch), self.column(arrow.dst, pitch)))
            .collect();
        for &(from, to) in &ends {
            if from != to {
                cells[from.min(to) + 1..from.max(to)].fill('─');
            }
        }

        for (arrow, &columns) in arrows.iter().zip(&ends) {
            draw_ends(cells, columns, arrow.is_dropped);
        }

        if let [(from, to)] = ends[..]
            && !label.is_empty()
        {
            let start = from.min(to) + (from.abs_diff(to) + 1 - label.len()) / 2;
            for (cell, letter) in cells[start..].iter_mut().zip(label.chars()) {
                *cell = letter;
            }
        }
    }

    fn column(&self, node: NodeId, pitch: usize) -> usize {
        column_of(self.selection, self.selection.lane_of(node), pitch)
    }
}

/// Returns the column of a lane. A long name moves the lanes after it.
fn column_of(selection: &Selection, lane: usize, pitch: usize) -> usize {
    selection.names[..lane].iter().map(|name| pitch.max(name.len() + 1)).sum()
}

/// Draws the tail and the head of an arrow between two columns.
fn draw_ends(cells: &mut [char], (from, to): (usize, usize), is_dropped: bool) {
    if from == to {
        cells[from] = '↺';
        return;
    }

    let is_rightwards = from < to;
    // The tail becomes a crossing if another arrow already occupies the opposite side of the lane.
    cells[from] = match (cells[from], is_rightwards) {
        ('┤' | '┼' | '─', true) | ('├' | '┼' | '─', false) => '┼',
        (_, true) => '├',
        (_, false) => '┤',
    };

    let head = if is_rightwards { to - 1 } else { to + 1 };
    cells[head] = match (is_dropped, is_rightwards) {
        (true, _) => '╳',
        (false, true) => '▶',
        (false, false) => '◀',
    };

    // If the line of a longer arrow has covered the receiver's lane, restore the lane.
    if cells[to] == '─' {
        cells[to] = '│';
    }
}

/// Returns the character that stands for a mark.
pub const fn symbol(mark: Mark) -> char {
    match mark {
        Mark::Request => '●',
        Mark::Log => '▪',
        Mark::Note => '◦',
        Mark::Becomes(LaneState::Up) => '┬',
        Mark::Becomes(LaneState::Down) => '┴',
        Mark::Becomes(LaneState::Paused) => '=',
    }
}

/// Returns what replaces the lanes in front of a row's text, such as "n0 → n1: ".
fn name_nodes(selection: &Selection, shape: &Shape) -> String {
    match shape {
        Shape::Fault | Shape::Gap | Shape::Marks(Mark::Becomes(_), _) => String::new(),
        Shape::Marks(mark, nodes) => format!("{} {} ", join_names(selection, nodes.clone()), symbol(*mark)),
        Shape::Arrows(arrows) => {
            let (senders, receivers) = arrows.iter().map(|arrow| (arrow.src, arrow.dst)).unzip();
            format!("{} → {}: ", join_names(selection, senders), join_names(selection, receivers))
        }
    }
}

/// Lists nodes in order, each once.
fn join_names(selection: &Selection, mut nodes: Vec<NodeId>) -> String {
    nodes.sort_unstable();
    nodes.dedup();
    if !selection.has_clients {
        return NodeSet::from_nodes(nodes).to_string();
    }

    let names: Vec<&str> = nodes.iter().map(|node| &*selection.names[selection.lane_of(*node)]).collect();
    names.join(", ")
}
