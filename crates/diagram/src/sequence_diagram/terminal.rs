//! The diagram that fits the room which a report has for it.

use super::draw;
use crate::selection::{Focus, Selection, Timeline};

/// A diagram with fewer lines than this has no legend, and does not count what it leaves out.
pub(super) const MIN_LINES_FOR_FOOTER: usize = 9;

/// The room and the colours of a diagram.
#[derive(Clone, Copy, Debug)]
pub struct DiagramStyle {
    /// Maximum width, in columns.
    pub width: usize,
    /// Maximum number of lines, with the names of the lanes and the last line.
    /// Only cited operations and their calls can exceed it.
    pub lines: usize,
    /// Whether the text has colours.
    pub colour: Colour,
}

/// Whether text has colours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Colour {
    /// It has none.
    Plain,
    /// It has ANSI escape sequences.
    Ansi,
}

impl Default for DiagramStyle {
    fn default() -> DiagramStyle {
        DiagramStyle { width: 100, lines: 40, colour: Colour::Plain }
    }
}

/// Draws the events that explain a failure. Returns "" if there are none.
pub fn draw_diagram(timeline: &Timeline, focus: &Focus, style: DiagramStyle) -> String {
    timeline.with_selector(focus, style.lines, |select, lines| {
        fit_diagram(select, DiagramStyle { lines, ..style })
    })
}

/// Draws a diagram of at most `style.lines` lines, or else the smallest one that `select` offers.
/// `select` chooses the rows, given their maximum number.
fn fit_diagram(select: &dyn Fn(usize) -> Selection, style: DiagramStyle) -> String {
    let has_footer = style.lines >= MIN_LINES_FOR_FOOTER;
    let header_and_footer_lines = if has_footer { 2 } else { 1 };
    let mut max_rows = style.lines.saturating_sub(header_and_footer_lines);

    // A row may wrap into several lines, so retry with fewer rows until the diagram fits.
    loop {
        let mut selection = select(max_rows);
        if !has_footer {
            selection.omitted.clear();
        }

        let lines = draw::draw(&selection, style);
        let excess = lines.len().saturating_sub(style.lines);
        if excess == 0 || max_rows == 0 {
            return lines.into_iter().map(|line| line + "\n").collect();
        }

        max_rows = if selection.has_clients {
            // The rows of calls are only estimated, so their number says little.
            max_rows - 1
        } else {
            // The rows that go may be twice as long as the average one.
            let row_count = max_rows.min(selection.rows.len());
            row_count.saturating_sub((excess * row_count).div_ceil(2 * lines.len()))
        };
    }
}
