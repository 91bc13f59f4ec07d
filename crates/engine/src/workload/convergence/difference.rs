//! Says in a few words how two states differ. It knows only their JSON.

use serde_json::Value as Json;

use crate::base::hash::IndexSet;
use crate::base::text::{format_count, printable, truncate_chars};

/// States up to this length are shown whole, in characters.
pub(super) const MAX_WHOLE_CHARS: usize = 48;
/// Number of characters of a long text that are shown before and after the first difference.
const CONTEXT_CHARS: usize = 12;

/// What each of two states has, in words that follow "has".
pub struct Difference {
    pub odd: String,
    pub usual: String,
}

impl Difference {
    /// Describes how the state `odd`, which few nodes have, differs from the `usual` state.
    /// Short states are shown whole. Of long states, only the first place at which they differ is shown.
    pub fn between(odd: &Json, usual: &Json) -> Difference {
        // The states differ by their own `==`, but that difference need not show in their JSON.
        let [odd, usual] = if odd == usual {
            [format!("a state that is not `==`, with the same JSON {}", show(Some(odd))), show(Some(usual))]
        } else {
            describe([Some(odd), Some(usual)], "")
        };
        Difference { odd: printable(&odd), usual: printable(&usual) }
    }
}

fn show(value: Option<&Json>) -> String {
    let text = value.map_or_else(|| "nothing".to_owned(), Json::to_string);
    truncate_chars(&text, MAX_WHOLE_CHARS).into_owned()
}

/// Returns a short text for each of two different values, such as `3 at .items[2]`.
///
/// `path` says where the values are in their states, and `None` is a value that a state lacks. Long objects,
/// lists and strings are narrowed down to their first difference.
fn describe(values: [Option<&Json>; 2], path: &str) -> [String; 2] {
    let is_long = values.iter().flatten().any(|value| value.to_string().chars().count() > MAX_WHOLE_CHARS);
    match values {
        [Some(Json::Object(a)), Some(Json::Object(b))] if is_long => {
            let key = a.keys().chain(b.keys()).find(|key| a.get(*key) != b.get(*key));
            let key = key.expect("the objects differ");
            describe([a.get(key), b.get(key)], &format!("{path}.{}", truncate_chars(key, MAX_WHOLE_CHARS)))
        }
        [Some(Json::Array(a)), Some(Json::Array(b))] if is_long => match describe_extra_element([a, b]) {
            Some(texts) => texts.map(|text| at_path(text, path)),
            None => {
                let index = a.iter().zip(b).take_while(|(a, b)| a == b).count();
                describe([a.get(index), b.get(index)], &format!("{path}[{index}]"))
            }
        },
        [Some(Json::String(a)), Some(Json::String(b))] if is_long => {
            let index = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
            [at_path(excerpt(a, index), path), at_path(excerpt(b, index), path)]
        }
        _ => values.map(|value| at_path(show(value), path)),
    }
}

/// Appends the place of a value in its state, unless the value is the whole state.
fn at_path(text: String, path: &str) -> String {
    if path.is_empty() { text } else { format!("{text} at {path}") }
}

/// Describes two lists by an element that only the longer one has, such as "3 elements with 7".
/// For a set, this says more than the first index at which the lists differ. Returns `None` if the lists are
/// equally long, or if there is no such element.
fn describe_extra_element(lists: [&[Json]; 2]) -> Option<[String; 2]> {
    let [a, b] = lists;
    if a.len() == b.len() {
        return None;
    }

    let (shorter, longer) = if a.len() < b.len() { (a, b) } else { (b, a) };
    let common: IndexSet<&Json> = shorter.iter().collect();
    let extra = longer.iter().find(|element| !common.contains(element))?;
    Some(lists.map(|list| {
        let word = if list.len() == longer.len() { "with" } else { "without" };
        format!("{} {word} {}", format_count(list.len() as u64, "element"), show(Some(extra)))
    }))
}

/// Quotes the part of a text around the character with this index.
fn excerpt(text: &str, index: usize) -> String {
    let start = index.saturating_sub(CONTEXT_CHARS);
    let end = index + CONTEXT_CHARS;
    let part: String = text.chars().take(end).skip(start).collect();
    let leading_dots = if start > 0 { ".." } else { "" };
    let trailing_dots = if text.chars().count() > end { ".." } else { "" };
    format!("{leading_dots}{}{trailing_dots}", Json::from(part))
}
