//! Fits the text of a row into a width.
//! It wraps, then drops the fields that a row above has shown, and cuts only as a last resort.

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use crate::watch::selection::{Label, Row, Shape};

/// Returns the width of a text in columns.
/// Terminals disagree on sequences such as emoji, so this takes the larger count.
pub(super) fn width_of(text: &str) -> usize {
    text.width().max(text.chars().map(|c| c.width().unwrap_or(0)).sum())
}

/// Returns the label of a row. If it is wider than `width`, fields that are the same in all rows of its type
/// are left to the first. Any field may be the deciding one, so `width` is all the room that the row may wrap
/// into.
pub(super) fn shortened_label(rows: &[Row], index: usize, width: usize) -> String {
    let Row { label, shape, .. } = &rows[index];
    let is_same_type = |row: &&Row| matches!(row.shape, Shape::Arrows(_)) && row.label.head == label.head;
    let text = label.to_string();
    if width_of(&text) <= width
        || !matches!(shape, Shape::Arrows(_))
        || !rows[..index].iter().any(|row| is_same_type(&row))
    {
        return text;
    }

    let varies =
        |field: &&String| rows.iter().filter(is_same_type).any(|row| !row.label.fields.contains(field));
    let mut fields: Vec<String> = label.fields.iter().filter(varies).cloned().collect();
    if fields.len() < label.fields.len() {
        fields.push(if fields.is_empty() { "as above" } else { "the rest as above" }.to_owned());
    }

    let shortened = Label { head: label.head.clone(), fields }.to_string();
    if width_of(&shortened) < width_of(&text) { shortened } else { text }
}

/// Breaks a text into at most `max_lines` lines of at most `width` columns.
/// A text that is too long loses its middle.
pub fn wrap(text: &str, width: usize, max_lines: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut rest = text;
    while width_of(rest) > width {
        if lines.len() + 1 >= max_lines {
            let start = if lines.is_empty() { &rest[..fitting_start(rest, width / 2)] } else { "" };
            let end = fitting_end(rest, width.saturating_sub(width_of(start) + 2));

            // Whole words are kept, unless that wastes half of the room.
            let start = start
                .rfind(' ')
                .filter(|space| 2 * space > start.len())
                .map_or(start, |space| &start[..=space]);

            let end = &rest[end..];
            let end = end.find(' ').filter(|space| 2 * space < end.len()).map_or(end, |space| &end[space..]);
            lines.push(format!("{start}..{end}"));
            return lines;
        }

        let limit = fitting_start(rest, width);
        // A long word is broken rather than leaving half of a line empty, but not at its comma.
        let is_late = |offset: &usize| *offset > limit / 2 || rest[limit..].starts_with(',');
        let after_field =
            rest[..limit].rfind(", ").map(|offset| offset + 1).filter(|offset| 4 * offset > 3 * limit);
        let end = after_field.or(rest[..limit].rfind(' ').filter(is_late)).unwrap_or(limit);
        lines.push(rest[..end].trim_end().to_owned());
        rest = rest[end..].trim_start();
    }

    lines.push(rest.to_owned());
    lines
}

/// Returns the most characters that a line takes.
/// Without a limit, a run of characters without width would cost quadratic time.
fn max_chars(width: usize) -> usize {
    width.saturating_mul(4)
}

/// Returns the length in bytes of the longest start of a text that fits.
fn fitting_start(text: &str, width: usize) -> usize {
    let ends = text.char_indices().map(|(offset, c)| offset + c.len_utf8()).take(max_chars(width));
    ends.take_while(|end| width_of(&text[..*end]) <= width).last().unwrap_or(0)
}

/// Returns the offset of the longest end of a text that fits.
fn fitting_end(text: &str, width: usize) -> usize {
    let starts = text.char_indices().rev().map(|(offset, _)| offset).take(max_chars(width));
    starts.take_while(|start| width_of(&text[*start..]) <= width).last().unwrap_or(text.len())
}
