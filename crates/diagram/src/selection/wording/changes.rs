//! Puts into a few words what a handler has changed in the state of its node, such as "term 5 → 7".
//!
//! This module knows states only as JSON. A `Debug` text in them, as of an `Opaque`, is read like JSON.

use rumormill_engine::base::hash::{IndexSet, hash_of};
use rumormill_engine::base::json_difference::{Difference, DifferenceKind, find_differences};
use rumormill_engine::base::text::{format_count, truncate_chars};
use serde_json::Value as Json;

use super::event_kind::{EventKind, words};
use super::labels::{ENVELOPE_KEYS, Labeller};

/// Maximum number of changes that are kept of one handler.
const MAX_CHANGES: usize = 32;
/// Maximum number of words that are kept of the data of one change.
const MAX_DATA_WORDS: usize = 64;
/// Maximum length of a value or of the name of its place, in characters.
const MAX_CHARS: usize = 30;

/// The items that a list gains or loses are only counted if they are longer than this, in characters.
const MAX_ITEMS_CHARS: usize = 20;
/// Further changes are only counted if a row's would be longer than this, in characters.
const MAX_SUMMARY_CHARS: usize = 64;

/// One place in a state that has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// A hash of the place without its numbers, and of the direction, such as up, down or away.
    pub kind: u64,
    pub path: String,
    /// The number that the place now has, such as a version.
    pub number: Option<serde_json::Number>,
    pub text: String,
    /// The hashes of the first words of what the place gains and loses. A rising number loses nothing.
    pub data: Vec<u64>,
    /// Whether something is taken back: a number falls, or an item is lost. States mostly grow.
    pub(crate) is_setback: bool,
    /// Whether it only adds something: a number rises, or an item or a value appears.
    pub is_gain: bool,
    /// Whether the place is in what a client would read, and not in the node's own state.
    pub(crate) is_of_view: bool,
}

impl Change {
    /// Returns whether this change equals `other`, except perhaps for a prefix of its place.
    /// For example, "disk.term 5 → 7" is the same as "term 5 → 7", but not the reverse.
    pub(crate) fn is_same_as(&self, other: &Change) -> bool {
        self.text.strip_suffix(&other.text).is_some_and(|start| start.is_empty() || start.ends_with('.'))
    }

    /// Returns how many leading parts the places of two changes share: two for `a.b.c` and `a.b[3]`.
    pub(crate) fn count_shared_parts(&self, other: &Change) -> usize {
        let parts = self.path.split(['.', '[']).zip(other.path.split(['.', '[']));
        parts.take_while(|(own, other)| own == other).count()
    }

    /// Returns whether two changes have the same place, or one place is inside the other.
    pub(crate) fn overlaps(&self, other: &Change) -> bool {
        let mut parts = self.path.split(['.', '[']).zip(other.path.split(['.', '[']));
        self.path.is_empty() || other.path.is_empty() || parts.all(|(own, other)| own == other)
    }

    /// Creates the change of the place at `path`. `predicate` says what happens there, such as "5 → 7".
    /// The text keeps only the end of a long path, and calls the empty path "state".
    fn new(path: &str, direction: Direction, predicate: &str) -> Change {
        let place = match path.char_indices().rev().nth(MAX_CHARS) {
            Some((offset, _)) => format!("..{}", &path[offset..]),
            None if path.is_empty() => "state".to_owned(),
            None => path.to_owned(),
        };

        let is_setback = matches!(direction, Direction::Down | Direction::Disappears | Direction::Replaced);
        Change {
            is_setback,
            is_gain: matches!(direction, Direction::Up | Direction::Appears),
            is_of_view: false,
            path: path.to_owned(),
            number: None,
            data: Vec::new(),
            kind: hash_of(&(EventKind::of_line(path), direction)),
            text: format!("{place} {predicate}"),
        }
    }
}

#[derive(PartialEq, Hash)]
enum Direction {
    Up,
    Down,
    Appears,
    Disappears,
    Replaced,
    /// The value becomes this word, as a role does.
    To(EventKind),
    Other,
}

/// Returns the changes from `old` to `new`, up to a limit.
/// Several differences in one item of a list become one change, "is replaced", unless all are rising numbers.
pub(crate) fn list_changes(old: &Json, new: &Json) -> Vec<Change> {
    let differences = find_differences(old, new);
    let mut changes = Vec::new();
    for group in differences.chunk_by(is_of_one_item).take(MAX_CHANGES) {
        match find_item(&group[0]) {
            Some(item) if group.len() > 1 && !group.iter().all(is_rise) => {
                changes.push(Change { data: hash_data(group), ..to_replacement(item, group) })
            }
            Some(_) | None => changes.extend(group.iter().take(MAX_CHANGES).map(to_change)),
        }
    }
    changes
}

fn is_of_one_item(a: &Difference<'_>, b: &Difference<'_>) -> bool {
    find_item(a).is_some() && find_item(a) == find_item(b)
}

fn is_rise(difference: &Difference<'_>) -> bool {
    let DifferenceKind::Values(old, new) = difference.kind else { return false };
    find_direction(old, new) == Direction::Up
}

/// Returns the path of the item of a list in which a difference is, such as `log[4]`.
fn find_item<'a>(difference: &'a Difference<'_>) -> Option<&'a str> {
    Some(&difference.path[..=difference.path.find(']')?])
}

/// Returns one change for several differences in the list item at the path `item`.
/// The text names the first changed number directly in the item, as in `log[4] is replaced (term 2 → 3)`.
fn to_replacement(item: &str, differences: &[Difference<'_>]) -> Change {
    for difference in differences {
        if let DifferenceKind::Values(old @ Some(Json::Number(_)), new @ Some(Json::Number(_))) =
            difference.kind
            && let Some(field) = difference.path[item.len()..].strip_prefix('.')
            && !field.contains(['.', '['])
        {
            let predicate = format!("is replaced ({field} {} → {})", show(old), show(new));
            return Change::new(item, Direction::Replaced, &predicate);
        }
    }
    Change::new(item, Direction::Replaced, "is replaced")
}

/// Returns the changes of one handler in one text, such as "term 5 → 7, 2 more".
/// If they do not all fit, the text names those with the lowest `rank`, in their original order.
pub(crate) fn summarize_changes<K: Ord>(changes: &[Change], rank: impl Fn(&Change) -> K) -> String {
    let mut ranked: Vec<usize> = (0..changes.len()).collect();
    ranked.sort_by_key(|index| rank(&changes[*index]));

    // The first change is named, however long it is.
    let mut named = Vec::new();
    let mut length = 0;
    for index in ranked {
        length += changes[index].text.chars().count();
        if length > MAX_SUMMARY_CHARS && !named.is_empty() {
            break;
        }
        named.push(index);
    }
    named.sort_unstable();

    let mut texts: Vec<_> = named.iter().map(|index| changes[*index].text.clone()).collect();
    // A list of this length may have been cut off, so the true number is unknown.
    if changes.len() >= MAX_CHANGES {
        texts.push("many more".to_owned());
    } else if texts.len() < changes.len() {
        texts.push(format!("{} more", changes.len() - texts.len()));
    }
    texts.join(", ")
}

fn to_change(difference: &Difference<'_>) -> Change {
    let (direction, predicate) = match &difference.kind {
        DifferenceKind::Values(None, Some(new)) if is_long(new) => match find_first_number(new) {
            Some((key, number)) => {
                (Direction::Appears, format!("is added ({} {number})", show(Some(&Json::from(key)))))
            }
            None => (Direction::Appears, "is added".to_owned()),
        },
        DifferenceKind::Values(Some(old), None) if is_long(old) => {
            (Direction::Disappears, "is removed".to_owned())
        }
        DifferenceKind::Values(old @ Some(Json::String(before)), new @ Some(Json::String(after))) => {
            (find_direction(*old, *new), join_values(&show_end(before, after), &show_end(after, before)))
        }
        DifferenceKind::Values(old, new) => {
            (find_direction(*old, *new), join_values(&show(*old), &show(*new)))
        }
        DifferenceKind::Elements(removed, added) => match (&removed[..], &added[..]) {
            ([], added) => (Direction::Up, format!("gains {}", show_items(added))),
            (removed, []) => (Direction::Down, format!("loses {}", show_items(removed))),
            (removed, added) => (
                Direction::Replaced,
                format!("loses {} and gains {}", show_items(removed), show_items(added)),
            ),
        },
        DifferenceKind::Order(..) => (Direction::Other, "is reordered".to_owned()),
    };

    let new = match difference.kind {
        DifferenceKind::Values(_, Some(new)) => find_first_number(new).map_or(new, |(_, number)| number),
        DifferenceKind::Values(_, None) | DifferenceKind::Elements(..) | DifferenceKind::Order(..) => {
            &Json::Null
        }
    };
    let data = hash_data(std::slice::from_ref(difference));
    Change { number: new.as_number().cloned(), data, ..Change::new(&difference.path, direction, &predicate) }
}

/// Returns the [data](Change::data) of the change that has these differences.
fn hash_data(differences: &[Difference<'_>]) -> Vec<u64> {
    let mut values: Vec<&Json> = Vec::new();
    for difference in differences {
        match &difference.kind {
            DifferenceKind::Values(_, new) if is_rise(difference) => values.extend(new),
            DifferenceKind::Values(old, new) => values.extend(new.iter().chain(old)),
            DifferenceKind::Elements(removed, added) => values.extend(removed.iter().chain(added)),
            DifferenceKind::Order(..) => {}
        }
    }
    values.into_iter().flat_map(list_data).take(MAX_DATA_WORDS).map(|word| hash_of(&word)).collect()
}

/// Iterates over the words of the keys in a path, without the indices of lists and tuples.
pub(crate) fn list_keys(path: &str) -> impl Iterator<Item = &str> {
    path.split(['.', '[']).filter(|part| !part.starts_with('#') && !part.ends_with(']')).flat_map(words)
}

/// Returns the numbers of a value and the words of its strings, without types, ids and the names of fields.
pub(crate) fn list_data(value: &Json) -> IndexSet<String> {
    let mut data = IndexSet::default();
    let mut open = vec![value];
    while let Some(value) = open.pop() {
        match value {
            Json::Object(fields) => {
                let own =
                    fields.iter().filter(|(key, _)| *key != "type" && !ENVELOPE_KEYS.contains(&key.as_str()));
                open.extend(own.map(|(_, field)| field));
            }
            Json::Array(items) => open.extend(items),
            Json::Number(_) | Json::String(_) => data.extend(words(&value.to_string()).map(str::to_owned)),
            Json::Null | Json::Bool(_) => {}
        }
    }
    data
}

/// Returns the [data](list_data) of a body in JSON.
pub(crate) fn parse_data(body: &str) -> IndexSet<String> {
    list_data(&serde_json::from_str(body).unwrap_or_default())
}

/// Returns "old → new", or "changes" if shortening has made the two texts equal.
fn join_values(old: &str, new: &str) -> String {
    if old == new { "changes".to_owned() } else { format!("{old} → {new}") }
}

/// Returns the first field of an object that is a number, such as its version.
fn find_first_number(value: &Json) -> Option<(&str, &Json)> {
    let (key, number) = value.as_object()?.iter().find(|(_, field)| field.is_number())?;
    Some((key, number))
}

/// Returns how a value has changed. `None` stands for a place that does not exist.
/// A value that becomes null does not count as disappearing; only one whose place is removed does.
fn find_direction(old: Option<&Json>, new: Option<&Json>) -> Direction {
    match (old.unwrap_or(&Json::Null), new.unwrap_or(&Json::Null)) {
        _ if new.is_none() => Direction::Disappears,
        (Json::Null, _) => Direction::Appears,
        (Json::Number(old), Json::Number(new)) if old.as_f64() < new.as_f64() => Direction::Up,
        (Json::Number(_), Json::Number(_)) => Direction::Down,
        (_, Json::Bool(_) | Json::String(_)) => Direction::To(EventKind::of_line(&show(new))),
        _ => Direction::Other,
    }
}

fn to_text(value: &Json) -> String {
    Labeller::default().field(&value.to_string(), 1)
}

fn is_long(value: &Json) -> bool {
    to_text(value).chars().count() > MAX_CHARS
}

fn show(value: Option<&Json>) -> String {
    match value {
        None => "nothing".to_owned(),
        Some(value) => truncate_chars(&to_text(value), MAX_CHARS).into_owned(),
    }
}

/// Shows a text from the word before its first difference from another one.
fn show_end(text: &str, other: &str) -> String {
    let shared_count = text.split(' ').zip(other.split(' ')).take_while(|(a, b)| a == b).count();
    let end: Vec<&str> = text.split(' ').skip(shared_count.saturating_sub(1)).collect();
    let dots = if shared_count > 1 { ".." } else { "" };
    show(Some(&Json::from(format!("{dots}{}", end.join(" ")))))
}

/// Names the items if that is short, and otherwise counts them.
fn show_items(items: &[&Json]) -> String {
    let texts: Vec<String> = items.iter().take(MAX_ITEMS_CHARS).map(|item| to_text(item)).collect();
    let text = texts.join(" and ");
    if text.chars().count() <= MAX_ITEMS_CHARS { text } else { format_count(items.len() as u64, "item") }
}

#[cfg(test)]
mod tests {
    pub(super) use rumormill_engine::watch::descriptions::carried::expand_debug_texts;
    use serde_json::json;

    use super::*;

    fn describe(old: Json, new: Json) -> String {
        let changes = list_changes(&expand_debug_texts(old), &expand_debug_texts(new));
        changes.into_iter().map(|change| change.text).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn a_change_names_its_place_and_both_values() {
        assert_eq!(
            describe(json!({ "term": 5, "vote": 1 }), json!({ "term": 7 })),
            "term 5 → 7, vote 1 → nothing"
        );
        assert_eq!(describe(json!([1, 2]), json!([1])), "state loses 2");
        assert_eq!(describe(json!([1, 2, []]), json!([2, 1, [7]])), "#0 1 → 2, #1 2 → 1, #2 gains 7");
        assert_eq!(describe(json!({ "log": [] }), json!({ "log": ["x".repeat(50)] })), "log gains 1 item");
    }

    #[test]
    fn the_two_sides_of_a_change_never_look_alike() {
        assert_eq!(describe(json!({}), json!({ "key": null })), "key nothing → null");
        assert_eq!(describe(json!({ "key": null }), json!({})), "key null → nothing");
        assert_eq!(describe(json!("x".repeat(50)), json!("x".repeat(51))), "state changes");
    }

    #[test]
    fn a_debug_text_is_compared_field_by_field() {
        let opaque = |text: &str| json!({ "Disk": { "rust_debug": text } });
        let old = opaque("Disk { term: Term(5), vote: None, log: [], seen: {1: Alive} }");
        let new = opaque("Disk { term: Term(7), vote: Some(2), log: [Noop], seen: {1: Dead} }");
        assert_eq!(describe(old, new), "log gains Noop, seen.1 Alive → Dead, term 5 → 7, vote null → 2");
    }

    #[test]
    fn another_variant_is_a_change_even_with_the_same_content() {
        let opaque = |text: &str| json!({ "Disk": { "rust_debug": text } });
        let text = describe(opaque("Disk { role: Candidate(3) }"), opaque("Disk { role: Leader(3) }"));
        assert_eq!(text, "role.Candidate 3 → nothing, role.Leader nothing → 3");
    }

    #[test]
    fn an_item_is_replaced_unless_its_numbers_only_rise() {
        let peers = |next: u32, acked: u32| json!({ "peers": [{ "acked": acked, "next": next }] });
        assert_eq!(describe(peers(3, 2), peers(4, 3)), "peers[0].acked 2 → 3, peers[0].next 3 → 4");
        assert_eq!(describe(peers(3, 2), peers(4, 1)), "peers[0] is replaced (acked 2 → 1)");
    }

    #[test]
    fn a_number_that_falls_is_another_kind_of_change_than_one_that_rises() {
        let kind =
            |key: &str, old: u32, new: u32| list_changes(&json!({ key: old }), &json!({ key: new }))[0].kind;
        assert_eq!(kind("n1", 1, 2), kind("n2", 7, 9));
        assert_ne!(kind("n1", 1, 2), kind("n1", 2, 1));
    }
}
