//! Bounded string storage for recordings: interned names, and truncated message bodies.

use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{printable, truncate_chars};

/// A string interner: maps each distinct name to a small index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(IndexSet<String>);

/// Maximum number of names. All further names are stored as "other".
const MAX_INTERNED_NAMES: usize = 250;
const MAX_NAME_CHARS: usize = 40;

impl Names {
    /// Interns a name and returns its index. Once the table is full, all new names share the entry "other".
    pub fn intern(&mut self, name: &str) -> u16 {
        if let Some(index) = self.0.get_index_of(name) {
            return index as u16;
        }

        if self.0.len() < MAX_INTERNED_NAMES {
            self.insert(truncate_chars(&printable(name), MAX_NAME_CHARS).into_owned())
        } else if let Some(index) = self.0.get_index_of("other") {
            index as u16
        } else {
            self.insert("other".to_owned())
        }
    }

    /// Adds a name unless the table has it, and returns its index.
    fn insert(&mut self, name: String) -> u16 {
        let (index, _) = self.0.insert_full(name);
        index as u16
    }

    /// Interns a name and returns its index.
    /// If the name is new and the table has `max_names` entries, interns `fallback` instead.
    pub fn intern_bounded(&mut self, max_names: usize, name: &str, fallback: &str) -> u16 {
        let name = truncate_chars(&printable(name), MAX_NAME_CHARS).into_owned();
        let is_full = self.0.len() >= max_names && !self.0.contains(&name);
        self.insert(if is_full { printable(fallback) } else { name })
    }

    /// Returns the names in the order of their indices.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }
}

/// The truncated bodies of a contiguous range of messages, up to a memory limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Texts {
    /// Index of the message whose body is stored first.
    pub first: usize,
    /// Number of stored bodies.
    pub count: usize,
    /// The bodies, one per line.
    pub lines: String,
}

/// Length in bytes to which a text is truncated, excluding the " .." suffix.
pub(super) const MAX_TEXT_BYTES: usize = 240;
/// Total length in bytes after which no more texts are kept.
const MAX_STORED_BYTES: usize = 1 << 20;

impl Texts {
    /// Returns whether message `index` directly follows the stored bodies and memory is left.
    /// The first body always fits.
    pub(super) fn has_room(&self, index: usize) -> bool {
        self.count == 0 || (self.lines.len() < MAX_STORED_BYTES && index == self.first + self.count)
    }

    /// Appends the body of message `index` as one truncated line, if there is [room](Texts::has_room).
    pub(super) fn push(&mut self, index: usize, text: &str) {
        if !self.has_room(index) {
            return;
        }
        if self.count == 0 {
            self.first = index;
        }
        self.lines.extend(truncate(text).chars().map(|c| if c == '\n' { ' ' } else { c }));
        self.lines.push('\n');
        self.count += 1;
    }
}

/// Truncates a text that exceeds [`MAX_TEXT_BYTES`] at a character boundary, and appends " ..".
pub(super) fn truncate(text: &str) -> Box<str> {
    if text.len() <= MAX_TEXT_BYTES {
        return text.into();
    }
    format!("{} ..", &text[..text.floor_char_boundary(MAX_TEXT_BYTES)]).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_consecutive_texts_are_kept_up_to_the_limit() {
        let mut texts = Texts::default();
        for (index, text) in [(3, "a\nb"), (4, "c"), (9, "not next")] {
            texts.push(index, text);
        }
        assert_eq!((texts.first, texts.count, texts.lines.as_str()), (3, 2, "a b\nc\n"));
        for index in 5..1_000_000 {
            texts.push(index, &"ü".repeat(1_000));
        }
        assert!(texts.lines.len() < MAX_STORED_BYTES + 2 * MAX_TEXT_BYTES && texts.count < 5_000);
    }

    #[test]
    fn names_above_the_limit_share_an_index() {
        let mut names = Names::default();
        let indices: Vec<u16> = (0..1_000).map(|number| names.intern(&number.to_string())).collect();
        let expected = (7, MAX_INTERNED_NAMES as u16, MAX_INTERNED_NAMES + 1);
        assert_eq!((indices[7], indices[999], names.iter().count()), expected);
        assert_eq!(names.intern("7"), 7);
    }
}
