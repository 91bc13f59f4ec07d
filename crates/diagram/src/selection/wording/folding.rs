//! The label of a row that stands for several events, such as "beat 3..9".
//!
//! The events differ only in some words. The label keeps a word only if all events have it.

use rumormill_engine::base::hash::hash_of;

use super::event_kind::has_digit;
use super::labels::Label;

/// Iterates over the words of a text and over what lies between them. A decimal number is one word.
fn split_pieces(text: &str) -> impl Iterator<Item = &str> {
    let mut chars = text.char_indices().peekable();
    std::iter::from_fn(move || {
        let (start, first) = chars.next()?;
        let is_word = is_in_word(text, start, first);
        while let Some(&(offset, c)) = chars.peek() {
            if is_in_word(text, offset, c) != is_word {
                return Some(&text[start..offset]);
            }
            chars.next();
        }
        Some(&text[start..])
    })
}

/// Returns whether the character `c`, at this offset of a text, belongs to a word.
fn is_in_word(text: &str, offset: usize, c: char) -> bool {
    if c == '.' {
        return text[..offset].ends_with(|c: char| c.is_ascii_digit())
            && text[offset + 1..].starts_with(|c: char| c.is_ascii_digit());
    }
    c.is_alphanumeric() || c == '_'
}

/// Returns the hash of the frame of a label: its text with a placeholder for each word that has a digit.
/// So "beat 3" and "beat 9" have the same frame.
pub(crate) fn hash_frame(label: &Label) -> u64 {
    hash_without(label, has_digit)
}

/// Returns the hash of the shape of a label: its text with a placeholder for each word.
/// So "get key a" and "get key b" have the same shape.
pub(crate) fn hash_shape(label: &Label) -> u64 {
    hash_without(label, |piece| piece.contains(char::is_alphanumeric))
}

fn hash_without(label: &Label, is_variable: fn(&str) -> bool) -> u64 {
    let mut hash = 0_u64;
    for text in std::iter::once(&label.head).chain(&label.fields) {
        // This marks where a field begins.
        hash = hash_of(&hash);
        for piece in split_pieces(text) {
            hash = hash_of(&(hash, if is_variable(piece) { "0" } else { piece }));
        }
    }
    hash
}

/// Returns one label for several that have the same [shape](hash_shape). There must be at least one.
pub(crate) fn fold_labels(labels: &[&Label]) -> Label {
    let head = fold_texts(&mut labels.iter().map(|label| &label.head));
    let mut fields = Vec::new();
    for index in 0..labels[0].fields.len() {
        fields.push(fold_texts(&mut labels.iter().filter_map(|label| label.fields.get(index))));
    }
    Label { head, fields }
}

/// Merges texts that differ only in some words: "beat 3", "beat 5" and "beat 9" give "beat 3..9".
/// A word that differs becomes a range if its values are rising numbers, and otherwise "*".
fn fold_texts(texts: &mut dyn Iterator<Item = &String>) -> String {
    // For each piece, the values that it has in turn.
    let mut columns: Vec<Vec<&str>> = Vec::new();
    for text in texts {
        for (index, piece) in split_pieces(text).enumerate() {
            match columns.get_mut(index) {
                Some(column) if column.last() == Some(&piece) => {}
                Some(column) => column.push(piece),
                None => columns.push(vec![piece]),
            }
        }
    }

    let mut folded = String::new();
    for column in columns {
        let numbers: Option<Vec<f64>> = column.iter().map(|word| word.parse().ok()).collect();
        // After a minus sign, a range would seem to end above zero.
        let rises = numbers.is_some_and(|numbers| numbers.is_sorted()) && !folded.ends_with('-');
        match column[..] {
            [only] => folded += only,
            [first, .., last] if rises => folded += &format!("{first}..{last}"),
            _ => folded += "*",
        }
    }
    folded
}
