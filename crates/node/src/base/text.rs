//! Text for people: escapes control characters, truncates long text, and splits a quantity into number and
//! unit.

use std::borrow::Cow;

pub mod file_names;
pub mod log_line;

/// Returns whether `c` is an invisible character that can reorder a line or make different words look the
/// same. Zero-width joiners do not count, because some scripts and emoji need them.
pub fn is_deceptive(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// Escapes control characters and invisible characters that reorder text.
/// Text from a node or a file may contain such characters, which must not reach the terminal.
/// A character that stands for a non-UTF-8 byte of a file name is written as that byte, such as `\xff`.
pub fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match file_names::raw_byte(c) {
            Some(byte) => escaped += &format!("\\x{byte:02x}"),
            None if c.is_control() || is_deceptive(c) => escaped.extend(c.escape_default()),
            None => escaped.push(c),
        }
    }
    escaped
}

/// Truncates a text to at most `max_chars` characters. A truncated text ends with "..".
pub fn truncate_chars(text: &str, max_chars: usize) -> Cow<'_, str> {
    if text.chars().nth(max_chars).is_none() {
        return Cow::Borrowed(text);
    }

    let kept: String = text.chars().take(max_chars.saturating_sub(2)).collect();
    Cow::Owned(kept + "..")
}

/// Splits a text such as "1.5 ms" into its number and its unit.
/// Returns `None` if the text has only digits and dots.
pub fn split_number_and_unit(text: &str) -> Option<(&str, &str)> {
    let unit_start = text.find(|c: char| !c.is_ascii_digit() && c != '.')?;
    let (number, unit) = text.split_at(unit_start);
    Some((number, unit.trim_start()))
}

/// Formats a count with its noun: "1 node", "3 nodes".
pub fn format_count(count: u64, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}

/// Formats a number with commas between groups of three digits: "1,830".
pub fn format_thousands(number: u64) -> String {
    let mut text = number.to_string();
    let mut group_start = text.len();
    while group_start > 3 {
        group_start -= 3;
        text.insert(group_start, ',');
    }
    text
}

/// Replaces bidirectional and zero-width characters with JSON-compatible `\u` escapes.
/// Keeps line breaks and ANSI colours.
pub fn escape_invisible(text: &str) -> Cow<'_, str> {
    if !text.contains(is_deceptive) {
        return Cow::Borrowed(text);
    }

    let mut escaped = String::new();
    for c in text.chars() {
        if is_deceptive(c) {
            escaped += &format!("\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    Cow::Owned(escaped)
}
