//! Finds and describes all places at which two JSON values differ.

use serde_json::Value as Json;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::text::{printable, truncate_chars};

/// Maximum length of a value in a line, in characters.
const MAX_VALUE_CHARS: usize = 72;
/// Number of characters that are shown before the first difference of two long texts.
const CONTEXT_CHARS: usize = 12;
/// Maximum number of elements of a list that are named.
const MAX_ELEMENTS: usize = 8;
/// Two lists of one length with at most this many plain values are shown whole, since they are usually tuples such as a ballot.
const MAX_TUPLE_LENGTH: usize = 3;

/// One place at which two values differ.
pub(super) struct Difference<'a> {
    /// The way to the place, such as `log[2].term`. Empty for the whole value.
    path: String,
    kind: Kind<'a>,
}

enum Kind<'a> {
    /// What each side has there, if anything.
    Values(Option<&'a Json>, Option<&'a Json>),
    /// The elements that only the first list has, and those that only the second has.
    Elements(Vec<&'a Json>, Vec<&'a Json>),
    /// Both lists have the same elements, but in another order from this index on.
    Order(usize),
}

pub(super) fn find_differences<'a>(first: &'a Json, second: &'a Json) -> Vec<Difference<'a>> {
    let mut found = Vec::new();
    compare(Some(first), Some(second), String::new(), &mut found);
    found
}

fn compare<'a>(
    first: Option<&'a Json>,
    second: Option<&'a Json>,
    path: String,
    found: &mut Vec<Difference<'a>>,
) {
    match (first, second) {
        _ if first == second => {}
        (Some(Json::Object(first)), Some(Json::Object(second))) => {
            let dot = if path.is_empty() { "" } else { "." };
            for key in first.keys().chain(second.keys().filter(|key| !first.contains_key(*key))) {
                compare(first.get(key), second.get(key), format!("{path}{dot}{}", shorten(key)), found);
            }
        }
        (Some(Json::Array(first)), Some(Json::Array(second))) if !are_tuples(first, second) => {
            compare_lists(first, second, path, found)
        }
        _ => found.push(Difference { path, kind: Kind::Values(first, second) }),
    }
}

fn are_tuples(first: &[Json], second: &[Json]) -> bool {
    let is_plain = |value: &Json| !value.is_array() && !value.is_object();
    first.len() == second.len() && first.len() <= MAX_TUPLE_LENGTH && first.iter().chain(second).all(is_plain)
}

/// Compares lists index by index if no element has moved. Otherwise compares them as sets, because one insertion changes all later indices.
fn compare_lists<'a>(first: &'a [Json], second: &'a [Json], path: String, found: &mut Vec<Difference<'a>>) {
    let start = first.iter().zip(second).take_while(|(a, b)| a == b).count();
    let only_first = subtract(&first[start..], &second[start..]);
    let only_second = subtract(&second[start..], &first[start..]);
    let changed_count = first.iter().zip(second).filter(|(a, b)| a != b).count();

    if only_first.is_empty() && only_second.is_empty() {
        found.push(Difference { path, kind: Kind::Order(start) });
    } else if first.len() == second.len() && changed_count == only_first.len() {
        for index in start..first.len() {
            compare(first.get(index), second.get(index), format!("{path}[{index}]"), found);
        }
    } else {
        found.push(Difference { path, kind: Kind::Elements(only_first, only_second) });
    }
}

/// Returns what is left of `list` when each element of `other` is removed once.
fn subtract<'a>(list: &'a [Json], other: &[Json]) -> Vec<&'a Json> {
    let mut counts: IndexMap<&Json, usize> = IndexMap::default();
    for element in other {
        *counts.entry(element).or_default() += 1;
    }
    let mut left = Vec::new();
    for element in list {
        match counts.get_mut(element) {
            Some(count) if *count > 0 => *count -= 1,
            Some(_) | None => left.push(element),
        }
    }
    left
}

impl Difference<'_> {
    /// Returns the number of values that differ. Another order counts as none, because correct replicas of a set often differ in that.
    pub(super) fn size(&self) -> usize {
        match &self.kind {
            Kind::Values(..) => 1,
            Kind::Elements(first, second) => first.len() + second.len(),
            Kind::Order(_) => 0,
        }
    }

    /// Describes the difference as a change from the first value to the second.
    pub(super) fn describe_change(&self) -> String {
        self.describe(|[old, new]| format!("{old} -> {new}"), ["removed", "added"])
    }

    /// Describes the difference between the states of two nodes.
    pub(super) fn describe_between(&self, first: NodeId, second: NodeId) -> String {
        self.describe(
            |[a, b]| format!("{first} has {a}, {second} has {b}"),
            [&format!("only {first} has"), &format!("only {second} has")],
        )
    }

    /// `labels` introduce the elements that only one of two lists has.
    fn describe(&self, describe_values: impl Fn([String; 2]) -> String, labels: [&str; 2]) -> String {
        let text = match &self.kind {
            Kind::Values(first, second) => describe_values(show_both(*first, *second)),
            Kind::Elements(first, second) => {
                let sides =
                    labels.into_iter().zip([first, second]).filter(|(_, elements)| !elements.is_empty());
                let parts: Vec<String> =
                    sides.map(|(label, elements)| format!("{label} {}", show_elements(elements))).collect();
                parts.join("; ")
            }
            Kind::Order(index) => format!("the same elements, in another order from index {index} on"),
        };
        if self.path.is_empty() { text } else { format!("{}: {text}", self.path) }
    }
}

fn shorten(text: &str) -> String {
    printable(&truncate_chars(text, MAX_VALUE_CHARS))
}

fn to_text(value: Option<&Json>) -> String {
    value.map_or_else(|| "nothing".to_owned(), Json::to_string)
}

pub(super) fn show(value: Option<&Json>) -> String {
    shorten(&to_text(value))
}

/// Shows two values. A long common start is left out, so that truncation does not hide the difference.
fn show_both(first: Option<&Json>, second: Option<&Json>) -> [String; 2] {
    let texts = [first, second].map(to_text);
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(a, b)| a == b).count();
    if common < MAX_VALUE_CHARS / 2 {
        return texts.map(|text| shorten(&text));
    }
    texts.map(|text| {
        shorten(&"..".chars().chain(text.chars().skip(common - CONTEXT_CHARS)).collect::<String>())
    })
}

fn show_elements(elements: &[&Json]) -> String {
    let shown: Vec<String> = elements.iter().take(MAX_ELEMENTS).map(|element| show(Some(element))).collect();
    match elements.len() - shown.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_change_names_its_place() {
        let long = "a".repeat(100);
        for (old, new, expected) in [
            (json!({ "term": 1, "id": 0 }), json!({ "term": 2, "id": 0 }), "term: 1 -> 2"),
            (json!({ "a": { "b": 1 } }), json!({ "a": { "c": 1 } }), "a.b: 1 -> nothing | a.c: nothing -> 1"),
            (json!([1, 2]), json!([2, 1]), "[1,2] -> [2,1]"),
            (json!([{ "term": 1 }, 0]), json!([{ "term": 2 }, 0]), "[0].term: 1 -> 2"),
            (json!([1, 2, 3, 4]), json!([2, 3, 4, 4]), "removed 1; added 4"),
            (json!([1, 2, 3, 4]), json!([1, 2, 4, 3]), "the same elements, in another order from index 2 on"),
            (json!(long), json!(format!("{long}b")), r#"..aaaaaaaaaaaa" -> ..aaaaaaaaaaaab""#),
            (json!({}), json!({ "\n": 1 }), r"\n: nothing -> 1"),
        ] {
            let lines: Vec<_> =
                find_differences(&old, &new).iter().map(Difference::describe_change).collect();
            assert_eq!(lines.join(" | "), expected);
        }
    }
}
