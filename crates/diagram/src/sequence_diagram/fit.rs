//! Fits the text of a row into a width.
//! It wraps, then drops the fields that a row above has shown, and cuts only as a last resort.

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use crate::selection::{Label, Row, Shape};

/// Returns the width of a text in columns.
/// Terminals disagree on sequences such as emoji, so this takes the larger count.
pub(super) fn width_of(text: &str) -> usize {
    text.width().max(text.chars().map(|c| c.width().unwrap_or(0)).sum())
}

/// Returns the label of `rows[index]`, shortened if it is a message and wider than `width`.
/// The parts that it shares with the nearest such message above are replaced by "..". Those that open or
/// close a bracket stay, because they say where the others belong.
pub(super) fn shortened_label(rows: &[Row], index: usize, width: usize) -> String {
    let Row { label, shape, .. } = &rows[index];
    let text = label.to_string();
    if width_of(&text) <= width || !matches!(shape, Shape::Arrows(_)) {
        return text;
    }

    let mut messages = rows[..index].iter().filter(|row| matches!(row.shape, Shape::Arrows(_)));
    let Some(above) = messages.rfind(|row| row.label.head == label.head) else { return text };
    if label.fields.is_empty() || label.fields.len() != above.label.fields.len() {
        return text;
    }
    if above.label == *label {
        return format!("{} as above", label.head);
    }

    let mut fields = Vec::new();
    for (field, old) in label.fields.iter().zip(&above.label.fields) {
        fields.push(keep_changed_parts(field, old));
    }
    fields.retain(|field| field != "..");
    fields.push("the rest as above".to_owned());

    let shortened = Label { head: label.head.clone(), fields }.to_string();
    if width_of(&shortened) < width_of(&text) { shortened } else { text }
}

/// Turns "a {b 1, c 2, d 3, e 4}" into "a {b 1, .., d 3, e 4}" if `old` has another `d`, and into ".." if it
/// is equal.
fn keep_changed_parts(field: &str, old: &str) -> String {
    if field == old {
        return "..".to_owned();
    }

    let mut old_parts = old.split(", ");
    let mut parts = Vec::new();
    for part in field.split(", ") {
        if old_parts.next() != Some(part) || part.contains(['{', '[', '(', ')', ']', '}']) {
            parts.push(part);
        } else if parts.last() != Some(&"..") {
            parts.push("..");
        }
    }
    parts.join(", ")
}

/// Breaks a text into at most `max_lines` lines of at most `width` columns.
/// A text that is too long loses its middle.
pub fn wrap(text: &str, width: usize, max_lines: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut rest = text;
    while width_of(rest) > width {
        if lines.len() + 1 >= max_lines {
            // This is the last line. It keeps the start of `rest` only if no earlier line shows the text's
            // start.
            let start_len = if lines.is_empty() { fitting_start(rest, width / 2) } else { 0 };
            lines.push(elide_middle(rest, start_len, width));
            return lines;
        }

        let end = find_line_break(rest, width);
        lines.push(rest[..end].trim_end().to_owned());
        rest = rest[end..].trim_start();
    }

    lines.push(rest.to_owned());
    lines
}

/// Returns at most `start_len` bytes from the start of a text, "..", and as much of its end as fits.
fn elide_middle(text: &str, start_len: usize, width: usize) -> String {
    let mut start = &text[..start_len];
    let end_width = width.saturating_sub(width_of(start) + "..".len());
    let mut end = &text[fitting_end(text, end_width)..];

    // Whole words are kept, unless that wastes half of the room.
    if let Some(space) = start.rfind(' ')
        && 2 * space > start.len()
    {
        start = &start[..=space];
    }
    if let Some(space) = end.find(' ')
        && 2 * space < end.len()
    {
        end = &end[space..];
    }
    format!("{start}..{end}")
}

/// Returns the byte offset at which to end the first line of a text that is wider than `width`.
/// Prefers a comma in the last quarter of the line, then a space in its second half, and else breaks a word.
fn find_line_break(text: &str, width: usize) -> usize {
    let limit = fitting_start(text, width);
    let (line, overflow) = text.split_at(limit);
    if let Some(comma) = line.rfind(", ")
        && 4 * (comma + 1) > 3 * limit
    {
        return comma + 1;
    }

    // An early space is used only if the next line would otherwise begin with a comma.
    match line.rfind(' ') {
        Some(space) if space > limit / 2 || overflow.starts_with(',') => space,
        Some(_) | None => limit,
    }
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
