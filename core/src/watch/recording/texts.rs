//! Memory-limited storage for names, which are few, and for texts, which may be many.

use std::borrow::Cow;

use indexmap::IndexSet;
use serde::Deserialize;

use crate::base::hash::BuildWordHasher;
use crate::base::text::{cut_short, printable};

/// A list of names, each of which has an index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(IndexSet<String, BuildWordHasher>);

/// Maximum number of names. All further names are stored as "other".
const MAX_INTERNED_NAMES: usize = 250;
/// Maximum length of a name in characters.
const MAX_NAME_CHARS: usize = 40;

impl Names {
    /// Returns the index of a name, adding it if it is new.
    pub fn place(&mut self, name: &str) -> u16 {
        let index = match self.0.get_index_of(name) {
            Some(index) => index,
            None if self.0.len() < MAX_INTERNED_NAMES => {
                self.0.insert_full(cut_short(&printable(name), MAX_NAME_CHARS).into_owned()).0
            }
            None => self.0.get_index_of("other").unwrap_or_else(|| self.0.insert_full("other".into()).0),
        };
        index as u16
    }

    /// Returns the index of a name, adding it if it is new. Once there are `max_names` names, a new one is replaced by `fallback`.
    pub fn place_among(&mut self, max_names: usize, name: &str, fallback: &str) -> u16 {
        let name = cut_short(&printable(name), MAX_NAME_CHARS).into_owned();
        let is_full = self.0.len() >= max_names && !self.0.contains(&name);
        self.0.insert_full(if is_full { printable(fallback) } else { name }).0 as u16
    }

    /// Returns the names in the order of their indices.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }
}

/// The beginnings of consecutive texts, up to a memory limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Texts {
    /// Index of the first text.
    pub first: usize,
    /// Number of texts.
    pub count: usize,
    /// The texts, one in each line.
    pub lines: String,
}

/// Length in bytes to which a text is truncated, without the mark at its end.
const MAX_TEXT_BYTES: usize = 240;
/// Total length in bytes after which no more texts are kept.
const MAX_STORED_BYTES: usize = 1 << 20;

impl Texts {
    /// Returns whether the text with this index is kept: if the limit is not reached, and the index follows that of the last kept one.
    pub(super) fn has_room(&self, index: usize) -> bool {
        self.count == 0 || self.lines.len() < MAX_STORED_BYTES && index == self.first + self.count
    }

    /// Keeps a text if there is [room](Texts::has_room) for it.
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

/// Returns a text, truncated if it is too long.
pub(super) fn truncate(text: &str) -> Box<str> {
    if text.len() <= MAX_TEXT_BYTES {
        return text.into();
    }
    let end = (0..=MAX_TEXT_BYTES).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(0);
    format!("{} ..", &text[..end]).into()
}

/// Returns the type of a message body, or "message" if it has none.
pub fn tag(body: &str) -> Cow<'_, str> {
    // Fast path for bodies that this program serialized.
    let first = body.strip_prefix("{\"type\": \"").and_then(|rest| rest.split_once('"'));
    if let Some((tag, _)) = first.filter(|(tag, _)| !tag.contains('\\')) {
        return Cow::Borrowed(tag);
    }
    #[derive(Deserialize)]
    struct BodyTag<'a> {
        #[serde(rename = "type", borrow)]
        tag: Cow<'a, str>,
    }
    serde_json::from_str::<BodyTag<'_>>(body).map_or(Cow::Borrowed("message"), |tagged| tagged.tag)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_is_found_in_any_json_formatting() {
        for (body, expected) in [
            (r#"{"type": "tell", "value": 3}"#, "tell"),
            (r#"{"value":{"type":"no"},"type":"tell"}"#, "tell"),
            (r#"{"type": "a\"b"}"#, "a\"b"),
            ("[1, 2]", "message"),
        ] {
            assert_eq!(tag(body), expected);
        }
    }

    #[test]
    fn only_consecutive_texts_are_kept_up_to_the_limit() {
        let mut texts = Texts::default();
        for (index, text) in [(3, "a\nb"), (4, "c"), (9, "not next")] {
            texts.push(index, text);
        }
        assert_eq!((texts.first, texts.count, texts.lines.as_str()), (3, 2, "a b\nc\n"));
        (5..1_000_000).for_each(|index| texts.push(index, &"ü".repeat(1_000)));
        assert!(texts.lines.len() < MAX_STORED_BYTES + 2 * MAX_TEXT_BYTES && texts.count < 5_000);
    }

    #[test]
    fn names_above_the_limit_share_an_index() {
        let mut names = Names::default();
        let indices: Vec<u16> = (0..1_000).map(|number| names.place(&number.to_string())).collect();
        let expected = (7, MAX_INTERNED_NAMES as u16, MAX_INTERNED_NAMES + 1);
        assert_eq!((indices[7], indices[999], names.iter().count()), expected);
        assert_eq!(names.place("7"), 7);
    }
}
