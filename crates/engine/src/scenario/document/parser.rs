//! Parses strict JSON into a tree of items, each with its byte offset for error messages.
//!
//! serde_json has no offsets. Its raw values give them, but then each level of nesting is scanned again, and
//! a test parses its settings several times for each run. This module does not explain a syntax error.

use super::{Item, ItemKind, ItemOrigin, MAX_NESTING, ScenarioError, json_error_message};
use crate::base::hash::IndexSet;

/// The number of an object's first keys with which a new one is compared. Later ones are kept in a set.
const SCANNED_KEYS: usize = 32;

type ParseResult<T> = Result<T, ScenarioError>;

/// Parses a text with one value. Fails on a syntax error, a duplicate key, and nesting that is too deep.
pub(super) fn parse_strict(text: &str) -> ParseResult<Item> {
    let mut parser = ItemParser { text, bytes: text.as_bytes(), offset: 0 };
    let item = parser.parse_item(0)?;
    parser.skip_space();
    if parser.offset == text.len() { Ok(item) } else { Err(to_syntax_error()) }
}

fn to_syntax_error() -> ScenarioError {
    ScenarioError::new("not JSON")
}

/// Returns whether an object with these `fields` already has the key of its next field.
///
/// The first [`SCANNED_KEYS`] keys are compared one by one, so a small object needs no set. Each later key is
/// added to `later_keys`.
fn is_repeated_key(key: &str, fields: &[(String, Item)], later_keys: &mut Option<IndexSet<String>>) -> bool {
    if fields.iter().take(SCANNED_KEYS).any(|(other, _)| other == key) {
        return true;
    }
    if fields.len() < SCANNED_KEYS {
        return false;
    }

    let is_new = later_keys.get_or_insert_default().insert(key.to_owned());
    !is_new
}

struct ItemParser<'a> {
    text: &'a str,
    bytes: &'a [u8],
    offset: usize,
}

impl ItemParser<'_> {
    /// Returns the next byte, or 0 at the end. JSON allows no zero byte, so the end matches nothing.
    fn peek(&self) -> u8 {
        if self.offset < self.bytes.len() { self.bytes[self.offset] } else { 0 }
    }

    /// Skips the next byte if it is this one, and returns whether it was.
    fn take(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == byte;
        if is_next {
            self.offset += 1;
        }
        is_next
    }

    fn skip_space(&mut self) {
        while let b' ' | b'\n' | b'\r' | b'\t' = self.peek() {
            self.offset += 1;
        }
    }

    fn parse_item(&mut self, depth: usize) -> ParseResult<Item> {
        self.skip_space();
        let origin = ItemOrigin::Text(self.offset);
        if depth > MAX_NESTING {
            let text = format!("nested deeper than {MAX_NESTING} levels");
            return Err(ScenarioError::new(text).or_origin(&origin));
        }

        let kind = match self.peek() {
            b'{' => ItemKind::Object(self.parse_fields(depth)?),
            b'[' => ItemKind::List(self.parse_elements(depth)?),
            b'"' => ItemKind::Text(self.parse_string()?),
            b't' => self.parse_word("true", ItemKind::Bool(true))?,
            b'f' => self.parse_word("false", ItemKind::Bool(false))?,
            b'n' => self.parse_word("null", ItemKind::Null)?,
            _ => ItemKind::Number(self.parse_number()?),
        };
        Ok(Item { origin, kind })
    }

    /// Skips the opening bracket or the comma before an entry, or else the closing bracket.
    /// Returns whether an entry follows.
    fn begin_entry(&mut self, entry_count: usize, closing: u8) -> ParseResult<bool> {
        let is_first = entry_count == 0;
        if is_first {
            self.offset += 1;
        }

        self.skip_space();
        if self.take(closing) {
            return Ok(false);
        }
        if is_first || self.take(b',') { Ok(true) } else { Err(to_syntax_error()) }
    }

    fn parse_fields(&mut self, depth: usize) -> ParseResult<Vec<(String, Item)>> {
        let mut fields = Vec::new();
        let mut later_keys = None;
        while self.begin_entry(fields.len(), b'}')? {
            self.skip_space();
            let origin = ItemOrigin::Text(self.offset);
            let key = self.parse_string()?;
            if is_repeated_key(&key, &fields, &mut later_keys) {
                return Err(ScenarioError::at(key, "the key is given twice").or_origin(&origin));
            }

            self.skip_space();
            if !self.take(b':') {
                return Err(to_syntax_error());
            }

            // Errors should point to the key, not to the value.
            let Item { kind, .. } = self.parse_item(depth + 1).map_err(|error| error.under_key(&key))?;
            fields.push((key, Item { origin, kind }));
        }
        Ok(fields)
    }

    fn parse_elements(&mut self, depth: usize) -> ParseResult<Vec<Item>> {
        let mut items = Vec::new();
        while self.begin_entry(items.len(), b']')? {
            let item = self.parse_item(depth + 1);
            items.push(item.map_err(|error| error.under_key(&items.len().to_string()))?);
        }
        Ok(items)
    }

    fn parse_string(&mut self) -> ParseResult<String> {
        let start = self.offset;
        if !self.take(b'"') {
            return Err(to_syntax_error());
        }

        let mut has_escape = false;
        loop {
            match self.peek() {
                b'"' => break,
                b'\\' => {
                    has_escape = true;
                    self.offset += 2;
                }
                0..b' ' => return Err(to_syntax_error()),
                _ => self.offset += 1,
            }
        }
        self.offset += 1;

        if !has_escape {
            return Ok(self.text[start + 1..self.offset - 1].to_owned());
        }
        serde_json::from_str(&self.text[start..self.offset]).map_err(|error| {
            ScenarioError::new(json_error_message(&error)).or_origin(&ItemOrigin::Text(start))
        })
    }

    fn parse_word(&mut self, word: &str, kind: ItemKind) -> ParseResult<ItemKind> {
        if word.bytes().all(|byte| self.take(byte)) { Ok(kind) } else { Err(to_syntax_error()) }
    }

    /// Returns a number as it is written.
    fn parse_number(&mut self) -> ParseResult<String> {
        let start = self.offset;
        self.take(b'-');
        if !self.take(b'0') {
            self.skip_digits()?;
        }
        if self.take(b'.') {
            self.skip_digits()?;
        }
        if self.take(b'e') || self.take(b'E') {
            if !self.take(b'+') {
                self.take(b'-');
            }
            self.skip_digits()?;
        }
        Ok(self.text[start..self.offset].to_owned())
    }

    /// Skips at least one digit.
    fn skip_digits(&mut self) -> ParseResult<()> {
        let start = self.offset;
        while self.peek().is_ascii_digit() {
            self.offset += 1;
        }
        if self.offset > start { Ok(()) } else { Err(to_syntax_error()) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn it_agrees_with_serde_json_on_each_small_change_of_a_text() {
        let text =
            r#" {"a": [0, -1.5e+3, true, null], "é\"": {"x": "\u00e9\n", "y": [], "z": {}}, "f": false}"#;
        let insertions =
            ["", ",", ":", "\"", "\\", "0", "-", ".", "e", " ", "\n", "\0", "]", "}", "[", "{", "é"];
        for (offset, letter) in text.char_indices() {
            for rest in [&text[offset..], &text[offset + letter.len_utf8()..], ""] {
                for insertion in insertions {
                    let changed = format!("{}{insertion}{rest}", &text[..offset]);
                    let ours = parse_strict(&changed).ok().map(|item| item.json());
                    let ours = ours.map(|json| serde_json::from_str::<Value>(&json).unwrap());
                    assert_eq!(ours, serde_json::from_str(&changed).ok(), "{changed}");
                }
            }
        }
    }

    #[test]
    fn a_repeated_key_is_found_anywhere_in_a_large_object() {
        let fields: String = (0..3 * SCANNED_KEYS).map(|number| format!("\"{number}\": 0, ")).collect();
        for number in 0..=3 * SCANNED_KEYS {
            let result = parse_strict(&format!("{{{fields}\"{number}\": 0}}"));
            assert_eq!(result.is_ok(), number == 3 * SCANNED_KEYS);
        }
    }
}
