//! Draws a selection as lines of text: the time, the lanes with their marks and arrows, and the text of each
//! row.
//!
//! A lane is a solid line while its node runs, a dotted line while the node is paused, and empty while the
//! node is down. If the lanes leave too little room for the text, each row names its nodes instead.

use super::fit::{shortened_label, width_of, wrap};
use super::terminal::{Colour, DiagramStyle, MIN_LINES_FOR_FOOTER};
use crate::base::id::{NodeId, NodeSet};
use crate::watch::selection::{Arrow, LaneState, Mark, Row, Selection, Shape};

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
        let code = match ink {
            _ if self == Colour::Plain || text.trim().is_empty() => return text.to_owned(),
            Ink::Plain => return text.to_owned(),
            Ink::Dim => 2,
            Ink::Red => 31,
            Ink::Yellow => 33,
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

struct Layout<'a> {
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
    let layout = Layout::new(selection, style, width);
    let mut lines: Vec<_> = layout.header(style.lines >= MIN_LINES_FOR_FOOTER).into_iter().collect();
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

impl<'a> Layout<'a> {
    fn new(selection: &'a Selection, style: DiagramStyle, width: usize) -> Layout<'a> {
        let Selection { lanes, rows, .. } = selection;
        let time_width = (MARGIN + rows.iter().map(|row| row.time.len()).max().unwrap_or(0)).min(width / 2);
        let room = width - time_width - MARGIN;
        let text_width = |pitch: usize| {
            room.saturating_sub(column_of(selection, lanes.len().saturating_sub(1), pitch) + 1 + MARGIN)
        };

        let widest = |width: &dyn Fn(&Row) -> usize| rows.iter().map(width).max().unwrap_or(0);
        let label_width = |row: &Row| width_of(&row.label.to_string());
        let has_one_arrow = |row: &Row| matches!(&row.shape, Shape::Arrows(arrows) if arrows.len() == 1 && arrows[0].src != arrows[0].dst);
        let on_arrows = widest(&|row| if has_one_arrow(row) { label_width(row) } else { 0 });
        let beside = widest(&|row| {
            width_of(&row.suffix())
                + width_of(&row.ending())
                + if has_one_arrow(row) { 0 } else { label_width(row) }
        });

        let is_plain = |row: &Row| {
            has_one_arrow(row) == matches!(row.shape, Shape::Arrows(_))
                && (!has_one_arrow(row) || row.label.to_string().is_ascii())
        };

        let labelled = on_arrows + 6;
        let labels_arrows = on_arrows > 0
            && !selection.has_clients
            && labelled <= MAX_LABELLED_LANE
            && text_width(labelled) >= beside.max(MIN_TEXT_WIDTH)
            && rows.iter().all(is_plain);

        let needed = widest(&|row| width_of(&row.to_string()));
        let pitch = match (NARROW_LANE..=WIDE_LANE).rev().find(|pitch| text_width(*pitch) >= needed) {
            _ if labels_arrows => labelled,
            Some(pitch) => pitch,
            None => NARROW_LANE,
        };
        let pitch = Some(pitch).filter(|pitch| !lanes.is_empty() && text_width(*pitch) >= MIN_TEXT_WIDTH);
        let text_width = pitch.map_or(room, text_width);
        let row_lines = match style.lines {
            ..MIN_LINES_FOR_FOOTER if text_width >= 60 => 1,
            ..30 if text_width >= 50 => 2,
            ..=40 => 3,
            _ => 6,
        };

        Layout { selection, colour: style.colour, time_width, pitch, labels_arrows, text_width, row_lines }
    }

    /// Returns the line with the names of the lanes, and with a legend of the marks that need one.
    fn header(&self, has_legend: bool) -> Option<String> {
        let pitch = self.pitch?;
        let Selection { names, rows, .. } = self.selection;
        let last_width = names.last().map_or(0, |name| pitch.max(name.len() + 1));
        let names: String = names.iter().map(|name| format!("{name:<0$} ", pitch - 1)).collect();
        let mut line = format!("{:1$}{2}", "", self.time_width + MARGIN, names.trim_end());
        let has_logs = rows.iter().any(|row| matches!(row.shape, Shape::Marks(Mark::Log, _)));
        let legend =
            if self.selection.has_clients { "  ▪ log" } else { "  ● client's request  ▪ node's log" };
        if has_legend && has_logs && width_of(legend) + last_width <= self.text_width {
            line += &self.colour.paint(Ink::Dim, legend);
        }
        Some(line)
    }

    fn row(&self, index: usize) -> Vec<String> {
        let row = &self.selection.rows[index];
        let suffix = row.suffix();
        let prefix =
            if self.pitch.is_some() { String::new() } else { name_nodes(self.selection, &row.shape) };

        // Wrapping at spaces leaves a part of each line empty.
        let room =
            (self.text_width * self.row_lines * 7 / 8).saturating_sub(width_of(&prefix) + width_of(&suffix));
        let label = shortened_label(&self.selection.rows, index, room);
        let is_on_arrow = self.labels_arrows && matches!(row.shape, Shape::Arrows(_));
        let text = if is_on_arrow { row.remark.clone() } else { format!("{prefix}{label}{suffix}") };
        let ink = match &row.shape {
            _ if row.is_offending || row.is_fatal_line => Ink::Red,
            Shape::Arrows(arrows) if arrows.iter().all(|arrow| arrow.is_dropped) => Ink::Red,
            Shape::Fault | Shape::Marks(Mark::Becomes(_), _) => Ink::Yellow,
            Shape::Gap => Ink::Dim,
            Shape::Arrows(_) | Shape::Marks(..) => Ink::Plain,
        };

        // Further lines are indented, so that they do not look like rows.
        let mut texts = if width_of(&text) <= self.text_width {
            vec![text]
        } else {
            // The row of a crash may say what was lost.
            let is_crash = matches!(row.shape, Shape::Marks(Mark::Becomes(LaneState::Down), _));
            let is_beside_calls = self.selection.has_clients && matches!(row.shape, Shape::Marks(..));
            let lines = if is_beside_calls { self.row_lines.min(3) } else { self.row_lines };
            wrap(&text, self.text_width - MARGIN, lines + usize::from(row.is_offending || is_crash))
        };

        self.add_change(&mut texts, row);
        let mut lines = Vec::new();
        for (number, text) in texts.iter().enumerate() {
            let (time, indent) = if number == 0 { (&*row.time, 0) } else { ("", MARGIN) };
            let time = self.colour.paint(Ink::Dim, &format!("{time:>0$.0$}", self.time_width));
            let lanes = self.pitch.map_or_else(String::new, |pitch| {
                let mut cells = self.lane_cells(row, pitch);
                if number == 0 {
                    self.draw_shape(&mut cells, row, pitch, if is_on_arrow { &label } else { "" });
                }

                let paint = |cell: &char| {
                    self.colour.paint(if *cell == '╳' { Ink::Red } else { Ink::Plain }, &cell.to_string())
                };
                cells.iter().map(paint).collect::<String>() + &" ".repeat(MARGIN)
            });

            let line = format!("{time}{:MARGIN$}{lanes}{:indent$}{}", "", "", self.colour.paint(ink, text));
            lines.push(line.trim_end().to_owned());
        }
        lines
    }

    /// Adds what a row has changed to the last of its lines, or else below it.
    fn add_change(&self, texts: &mut Vec<String>, row: &Row) {
        let ending = row.ending();
        let indent = if texts.len() > 1 { MARGIN } else { 0 };
        match texts.last_mut() {
            _ if ending.is_empty() => {}
            Some(last) if indent + width_of(last) + width_of(&ending) <= self.text_width => {
                *last = format!("{last}{ending}").trim_start().to_owned();
            }
            Some(_) | None => texts.extend(wrap(ending.trim_start(), self.text_width - MARGIN, 2)),
        }
    }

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
        let column = |node: NodeId| column_of(self.selection, self.selection.lane_of(node), pitch);
        match &row.shape {
            Shape::Fault | Shape::Gap => {}
            Shape::Marks(mark, nodes) => {
                for node in nodes {
                    cells[column(*node)] = symbol(*mark);
                }
            }
            Shape::Arrows(arrows) => {
                let ends = |arrow: &Arrow| (column(arrow.src), column(arrow.dst));
                for (from, to) in arrows.iter().map(ends).filter(|(from, to)| from != to) {
                    cells[from.min(to) + 1..from.max(to)].fill('─');
                }

                for arrow in arrows {
                    draw_ends(cells, ends(arrow), arrow.is_dropped);
                }

                if let [arrow] = arrows[..]
                    && !label.is_empty()
                {
                    let (from, to) = ends(&arrow);
                    let start = from.min(to) + (from.abs_diff(to) + 1 - label.len()) / 2;
                    for (cell, letter) in cells[start..].iter_mut().zip(label.chars()) {
                        *cell = letter;
                    }
                }
            }
        }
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
    cells[from] = match (cells[from], is_rightwards) {
        ('┤' | '┼' | '─', true) | ('├' | '┼' | '─', false) => '┼',
        (_, true) => '├',
        (_, false) => '┤',
    };

    cells[if is_rightwards { to - 1 } else { to + 1 }] = match (is_dropped, is_rightwards) {
        (true, _) => '╳',
        (false, true) => '▶',
        (false, false) => '◀',
    };

    // An arrow to a further lane passes through this one.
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
    let names = |mut nodes: Vec<NodeId>| {
        nodes.sort_unstable();
        nodes.dedup();
        if selection.has_clients {
            return nodes
                .iter()
                .map(|node| &*selection.names[selection.lane_of(*node)])
                .collect::<Vec<_>>()
                .join(", ");
        }

        NodeSet::from_nodes(nodes).to_string()
    };
    match shape {
        Shape::Fault | Shape::Gap | Shape::Marks(Mark::Becomes(_), _) => String::new(),
        Shape::Marks(mark, nodes) => format!("{} {} ", names(nodes.clone()), symbol(*mark)),
        Shape::Arrows(arrows) => {
            let (senders, receivers) = arrows.iter().map(|arrow| (arrow.src, arrow.dst)).unzip();
            format!("{} → {}: ", names(senders), names(receivers))
        }
    }
}
