//! The label of a row that stands for several events, such as "beat 3..9".
//!
//! The events differ only in words with a digit. The label keeps such a word only if all events have it.

use super::event_kind::has_digit;
use super::labels::Label;
use crate::base::hash::hash_of;

/// Iterates over the words of a text and over what lies between them. A decimal number is one word.
fn split_pieces(text: &str) -> impl Iterator<Item = &str> {
    let is_in_word = move |offset: usize, c: char| {
        let is_digit = |c: char| c.is_ascii_digit();
        let is_point =
            c == '.' && text[..offset].ends_with(is_digit) && text[offset + 1..].starts_with(is_digit);
        c.is_alphanumeric() || c == '_' || is_point
    };

    let mut chars = text.char_indices().peekable();
    std::iter::from_fn(move || {
        let (start, first) = chars.next()?;
        let is_word = is_in_word(start, first);
        while chars.next_if(|(offset, c)| is_in_word(*offset, *c) == is_word).is_some() {}
        Some(&text[start..chars.peek().map_or(text.len(), |(offset, _)| *offset)])
    })
}

/// Returns the hash of a label without its words that have a digit.
pub(super) fn hash_frame(label: &Label) -> u64 {
    let hash_text = |hash: u64, text: &String| {
        let pieces = split_pieces(text).map(|piece| if has_digit(piece) { "0" } else { piece });
        pieces.fold(hash_of(&hash), |hash, piece| hash_of(&(hash, piece)))
    };
    [&label.head].into_iter().chain(&label.fields).fold(0, hash_text)
}

/// Returns one label for several that have the same [frame](hash_frame). There must be at least one.
pub(super) fn fold_labels(labels: &[&Label]) -> Label {
    let fold_field =
        |index: usize| fold_texts(&mut labels.iter().filter_map(|label| label.fields.get(index)));
    Label {
        head: fold_texts(&mut labels.iter().map(|label| &label.head)),
        fields: (0..labels[0].fields.len()).map(fold_field).collect(),
    }
}

fn fold_texts(texts: &mut dyn Iterator<Item = &String>) -> String {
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
