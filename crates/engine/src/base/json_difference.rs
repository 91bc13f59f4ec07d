//! Finds and describes all places at which two JSON values differ.

use serde_json::Value as Json;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::text::{format_count, printable, truncate_chars};

/// Maximum number of differences in a short list.
const MAX_DIFFERENCES: usize = 12;
/// Maximum length of a value in a line, in characters.
const MAX_VALUE_CHARS: usize = 72;
/// Number of characters that are shown before the first difference of two long texts.
const CONTEXT_CHARS: usize = 12;
/// Maximum number of elements of a list that are named.
const MAX_ELEMENTS: usize = 8;
/// Two lists of one length with at most this many plain values are shown whole, since they are usually tuples
/// such as a ballot.
const MAX_TUPLE_LENGTH: usize = 3;

/// How much of the differences is put into words.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Extent {
    /// Long values and lists are cut.
    #[default]
    Short,
    /// Nothing is left out.
    Whole,
}

impl Extent {
    pub fn limit(self, short: usize) -> usize {
        match self {
            Extent::Short => short,
            Extent::Whole => usize::MAX,
        }
    }
}

/// One place at which two values differ.
pub struct Difference<'a> {
    /// The way to the place, such as `log[2].term`. Empty for the whole value.
    pub path: String,
    pub kind: DifferenceKind<'a>,
}

pub enum DifferenceKind<'a> {
    /// What each side has there, if anything.
    Values(Option<&'a Json>, Option<&'a Json>),
    /// The elements that only the first list has, and those that only the second has.
    Elements(Vec<&'a Json>, Vec<&'a Json>),
    /// Both lists have the same elements, but in another order from this index on. The slices begin there.
    Order(usize, [&'a [Json]; 2]),
}

/// Returns a line for each change from `old` to `new`.
pub(crate) fn list_changes(old: &Json, new: &Json, extent: Extent) -> Vec<String> {
    list(&find_differences(old, new), extent, &|difference| {
        difference.describe(|[old, new]| format!("{old} -> {new}"), ["removed", "added"], extent)
    })
}

/// Returns a line for each difference between the states of two nodes.
pub(crate) fn list_between(
    differences: &[Difference<'_>],
    [first, second]: [NodeId; 2],
    extent: Extent,
) -> Vec<String> {
    list(differences, extent, &|difference| {
        difference.describe(
            |[a, b]| format!("{first} has {a}, {second} has {b}"),
            [&format!("only {first} has"), &format!("only {second} has")],
            extent,
        )
    })
}

/// Returns a line for each difference. A short list ends with the number of those that it leaves out.
fn list(
    differences: &[Difference<'_>],
    extent: Extent,
    describe: &dyn Fn(&Difference<'_>) -> String,
) -> Vec<String> {
    let mut lines: Vec<String> =
        differences.iter().take(extent.limit(MAX_DIFFERENCES)).map(describe).collect();
    let more = differences.len() - lines.len();
    if more > 0 {
        lines.push(format!("and {}", format_count(more as u64, "more difference")));
    }
    lines
}

pub fn find_differences<'a>(first: &'a Json, second: &'a Json) -> Vec<Difference<'a>> {
    let mut found = Vec::new();
    compare(Some(first), Some(second), String::new(), &mut found);
    found
}

/// Adds to `found` each place at or below `path` at which two values differ. `None` is a missing value.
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
            let only_second = second.keys().filter(|key| !first.contains_key(*key));
            for key in first.keys().chain(only_second) {
                compare(first.get(key), second.get(key), format!("{path}{dot}{}", printable(key)), found);
            }
        }
        (Some(Json::Array(first)), Some(Json::Array(second))) if !are_tuples(first, second) => {
            compare_lists(first, second, path, found)
        }
        _ => found.push(Difference { path, kind: DifferenceKind::Values(first, second) }),
    }
}

/// Returns whether two lists are short, equally long and without nested values, and so are shown whole.
fn are_tuples(first: &[Json], second: &[Json]) -> bool {
    let is_plain = |value: &Json| !value.is_array() && !value.is_object();
    first.len() == second.len() && first.len() <= MAX_TUPLE_LENGTH && first.iter().chain(second).all(is_plain)
}

/// Adds the differences between two unequal lists to `found`.
///
/// Lists with the same elements differ only in order. Lists in which no element has moved are compared index
/// by index. All others are compared as multisets, because one insertion changes all later indices.
fn compare_lists<'a>(first: &'a [Json], second: &'a [Json], path: String, found: &mut Vec<Difference<'a>>) {
    let start = first.iter().zip(second).take_while(|(a, b)| a == b).count();
    let only_first = subtract(&first[start..], &second[start..]);
    let only_second = subtract(&second[start..], &first[start..]);
    let changed_count = first.iter().zip(second).filter(|(a, b)| a != b).count();

    if only_first.is_empty() && only_second.is_empty() {
        found.push(Difference {
            path,
            kind: DifferenceKind::Order(start, [&first[start..], &second[start..]]),
        });
    } else if first.len() == second.len() && changed_count == only_first.len() {
        // Each changed index has lost its element altogether, so no element has moved.
        for index in start..first.len() {
            compare(first.get(index), second.get(index), format!("{path}[{index}]"), found);
        }
    } else {
        found.push(Difference { path, kind: DifferenceKind::Elements(only_first, only_second) });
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
    /// Returns the number of values that differ.
    /// Another order counts as none, because correct replicas of a set often differ in that.
    pub fn size(&self) -> usize {
        match &self.kind {
            DifferenceKind::Values(..) => 1,
            DifferenceKind::Elements(first, second) => first.len() + second.len(),
            DifferenceKind::Order(..) => 0,
        }
    }

    /// Returns this difference as one line, which begins with its path if it has one.
    /// `describe_values` words the values of the two sides, as in "1 -> 2". `labels` introduce the elements
    /// that only the first list has, and those that only the second has.
    fn describe(
        &self,
        describe_values: impl Fn([String; 2]) -> String,
        labels: [&str; 2],
        extent: Extent,
    ) -> String {
        let text = match &self.kind {
            DifferenceKind::Values(first, second) => describe_values(show_both(*first, *second, extent)),
            DifferenceKind::Elements(first, second) => {
                let mut parts = Vec::new();
                for (label, elements) in labels.into_iter().zip([first, second]) {
                    if !elements.is_empty() {
                        parts.push(format!("{label} {}", show_elements(elements, extent)));
                    }
                }
                parts.join("; ")
            }
            DifferenceKind::Order(index, rests) => {
                let text = format!("the same elements, in another order from index {index} on");
                match extent {
                    Extent::Short => text,
                    Extent::Whole => format!("{text}: {}", describe_values(rests.map(show_whole_list))),
                }
            }
        };

        if self.path.is_empty() {
            text
        } else {
            format!("{}: {text}", truncate_chars(&self.path, extent.limit(2 * MAX_VALUE_CHARS)))
        }
    }
}

fn shorten(text: &str, extent: Extent) -> String {
    printable(&truncate_chars(text, extent.limit(MAX_VALUE_CHARS)))
}

fn to_text(value: Option<&Json>) -> String {
    value.map_or_else(|| "nothing".to_owned(), Json::to_string)
}

pub fn show(value: &Json, extent: Extent) -> String {
    shorten(&value.to_string(), extent)
}

/// Shows two values. A long common start is left out, so that truncation does not hide the difference.
fn show_both(first: Option<&Json>, second: Option<&Json>, extent: Extent) -> [String; 2] {
    let texts = [first, second].map(to_text);
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(a, b)| a == b).count();
    if common < extent.limit(MAX_VALUE_CHARS / 2) {
        return texts.map(|text| shorten(&text, extent));
    }
    texts.map(|text| {
        let rest: String = text.chars().skip(common - CONTEXT_CHARS).collect();
        shorten(&format!("..{rest}"), extent)
    })
}

fn show_whole_list(elements: &[Json]) -> String {
    let elements: Vec<&Json> = elements.iter().collect();
    format!("[{}]", show_elements(&elements, Extent::Whole))
}

fn show_elements(elements: &[&Json], extent: Extent) -> String {
    let shown: Vec<String> =
        elements.iter().take(extent.limit(MAX_ELEMENTS)).map(|element| show(element, extent)).collect();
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
            assert_eq!(list_changes(&old, &new, Extent::Short).join(" | "), expected);
        }
    }
}
