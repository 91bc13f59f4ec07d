//! The kind of an event: what is left of it without its numbers and ids.
//! Diagrams compare the kinds of two runs.
//!
//! This module knows no protocol and no program.

use std::collections::BTreeMap;

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::sim::FileOperation;
use serde_json::value::RawValue;

/// Keys under which programs put the type of a message, in order of preference.
pub(crate) const TYPE_KEYS: [&str; 6] = ["type", "kind", "t", "cmd", "op", "method"];

/// A hash that is equal for events which say the same kind of thing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EventKind(u64);

impl EventKind {
    /// Returns the kind of a message with this JSON body.
    /// The kind is the type of the message, or else its first word. A packet whose data has no word is known
    /// only by its port and its approximate size.
    pub(crate) fn of_message(body: &str) -> EventKind {
        let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(body).unwrap_or_default();

        // The type of a packet is its port.
        let outer_type = string_field(&fields, "type");
        if !fields.contains_key("packet_header") {
            return EventKind(hash_of(&outer_type.as_deref().or_else(|| find_type(body))));
        }

        let text = string_field(&fields, "text").or_else(|| Some(fields.get("content")?.get().to_owned()));
        if let Some(word) = text.as_deref().and_then(find_type) {
            return EventKind(hash_of(word));
        }

        let data = text.or_else(|| string_field(&fields, "base64")).unwrap_or_default();
        // The logarithm of the square is 2 * log2(size), which gives two classes for each doubling.
        let size_class = (data.len() as u64).max(1).pow(2).ilog2();
        EventKind(hash_of(&(outer_type, size_class)))
    }

    /// Returns the kind of a file operation: its call, and the pattern of its path.
    pub(crate) fn of_file(operation: &FileOperation) -> EventKind {
        EventKind(hash_of(&operation.to_kind()))
    }

    /// Returns the kind of a line of text: its words without those that have a digit.
    pub fn of_line(line: &str) -> EventKind {
        EventKind(words(line).filter(|word| !has_digit(word)).fold(0, |hash, word| hash_of(&(hash, word))))
    }
}

fn string_field(fields: &BTreeMap<&str, &RawValue>, key: &str) -> Option<String> {
    serde_json::from_str(fields.get(key)?.get()).ok()
}

/// Returns the word after a key such as "type", or else the first word. Words with a digit do not count.
fn find_type(text: &str) -> Option<&str> {
    for key in TYPE_KEYS {
        if let Some((_, after_key)) = text.split_once(&format!("\"{key}\":"))
            && let Some(word) = words(after_key).next()
            && !has_digit(word)
        {
            return Some(word);
        }
    }
    words(text).find(|word| !has_digit(word))
}

/// Iterates over the runs of letters, digits and underscores in a text.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

pub(crate) fn has_digit(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit())
}
