//! Counts the records that have each id, in JSON or in lines of text. It knows nothing about requests.
//!
//! One record may repeat its id, as in `{"key": "a", "url": "/orders/a"}`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rumormill_node::base::hash::IndexSet;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};

use crate::deployment::http::Selector;
use crate::deployment::http::selector::to_text;
use crate::deployment::templates::is_generated_id;

/// Maximum distance of an id from the last slash of its URL, in characters.
const MAX_LINK_CHARS: usize = 200;

/// The number of records for each id that has any.
pub(in crate::process::servers) type Counts<'a> = BTreeMap<&'a str, usize>;

/// The ids to look for.
#[derive(Clone)]
pub(in crate::process::servers) struct IdFinder<'a> {
    ids: IndexSet<&'a str>,
    lengths: BTreeSet<usize>,
    first_chars: Vec<char>,
    /// Whether an id does not count inside a URL or an address of e-mail.
    skips_links: bool,
}

/// A JSON value. Unlike `serde_json::Value` it keeps a key that comes twice, which may be the very duplicate.
pub(super) enum Json {
    Scalar(String),
    List(Vec<Json>),
    Object(Vec<(String, Json)>),
}

impl<'a> IdFinder<'a> {
    pub(in crate::process::servers) fn new(ids: IndexSet<&'a str>) -> IdFinder<'a> {
        let lengths = ids.iter().map(|id| id.len()).collect();
        let first_chars: BTreeSet<_> = ids.iter().filter_map(|id| id.chars().next()).collect();
        IdFinder { ids, lengths, first_chars: first_chars.into_iter().collect(), skips_links: false }
    }

    /// Counts the records of several outputs together. With `ids`, each value that it selects is one record.
    pub(in crate::process::servers) fn count_listed(
        &self,
        outputs: &[&str],
        ids: Option<&Selector>,
    ) -> Counts<'a> {
        if let Some(ids) = ids {
            let records = outputs.iter().flat_map(|output| ids.select_records(output));
            let count =
                |record| self.count_mentions(&to_text(&record)).into_keys().map(|id| (id, 1)).collect();
            return add_up(records.map(count));
        }

        // A link only refers to a record, unless the listing has nothing else of it.
        let mut counts = self.count_records(outputs);
        for (id, count) in (IdFinder { skips_links: true, ..self.clone() }).count_records(outputs) {
            counts.entry(id).and_modify(|with_links| *with_links = count.min(*with_links));
        }
        counts
    }

    fn count_records(&self, outputs: &[&str]) -> Counts<'a> {
        add_up(outputs.iter().map(|output| match parse_json(output) {
            Some(documents) if documents.len() == 1 => self.count_in_json(&documents[0]),
            Some(documents) => self.count_in_json(&Json::List(documents)),
            None => self.count_in_lines(output),
        }))
    }

    fn count_in_json(&self, json: &Json) -> Counts<'a> {
        match json {
            Json::Scalar(text) => self.count_in_lines(text),
            Json::List(items) => add_up(items.iter().map(|item| self.count_in_item(item))),
            Json::Object(fields) if is_map(fields) => add_up(fields.iter().map(|(key, value)| match value {
                Json::List(_) => take_greater(self.count_in_lines(key), self.count_in_json(value)),
                Json::Scalar(_) | Json::Object(_) => {
                    take_greater(self.count_in_lines(key), self.count_in_item(value))
                }
            })),
            Json::Object(fields) => {
                // A field such as "latest" beside a list only refers to one of its records.
                let mut singles = Vec::new();
                let mut listed = Vec::new();
                for (key, value) in fields {
                    let is_single = self.has_own_id(value) && !has_list(value);
                    if is_single {
                        singles.push(self.count_in_item(value));
                    } else {
                        listed.push(take_greater(self.count_in_lines(key), self.count_in_json(value)));
                    }
                }

                let mut counts = add_up(singles);
                counts.extend(add_up(listed));
                counts
            }
        }
    }

    /// Counts in an item of a list or a map.
    /// It is one record if it is a row, or an object with an id of its own, and has no other id.
    fn count_in_item(&self, item: &Json) -> Counts<'a> {
        let counts = self.count_in_json(item);
        let is_record = match item {
            Json::Scalar(_) => false,
            Json::List(cells) => {
                let is_id =
                    |cell: &Json| matches!(cell, Json::Scalar(text) if self.ids.contains(text.as_str()));
                !cells.iter().all(is_id)
                    && cells.iter().any(|cell| matches!(cell, Json::Scalar(_)) && self.has_own_id(cell))
            }
            Json::Object(_) => self.has_own_id(item),
        };

        if is_record { to_one_record(counts) } else { counts }
    }

    /// Returns whether a value has an id outside of its lists and maps.
    fn has_own_id(&self, json: &Json) -> bool {
        match json {
            Json::Scalar(text) => !self.count_mentions(text).is_empty(),
            Json::List(_) => false,
            Json::Object(fields) => !is_map(fields) && fields.iter().any(|(_, value)| self.has_own_id(value)),
        }
    }

    fn count_in_lines(&self, text: &str) -> Counts<'a> {
        add_up(text.lines().map(|line| {
            let counts = self.count_mentions(line);
            if counts.len() == 1 && counts.keys().any(|id| is_listed_twice(id, line)) {
                counts
            } else {
                to_one_record(counts)
            }
        }))
    }

    /// Counts each place at which an id stands. Where several begin, the longest counts.
    fn count_mentions(&self, text: &str) -> Counts<'a> {
        let mut counts = Counts::new();
        let mut last_end = 0;
        for (start, _) in text.match_indices(&self.first_chars[..]) {
            let find = |length: &usize| {
                let id = *self.ids.get(text.get(start..start + length)?)?;
                let is_in_word = text[..start].ends_with(char::is_alphanumeric)
                    || text[start + length..].starts_with(char::is_alphanumeric);
                let is_skipped = self.skips_links && is_in_link(&text[..start], &text[start + length..]);
                ((is_generated_id(id) || !is_in_word) && !is_skipped).then_some(id)
            };
            if start >= last_end
                && let Some(id) = self.lengths.iter().rev().find_map(find)
            {
                *counts.entry(id).or_default() += 1;
                last_end = start + id.len();
            }
        }
        counts
    }
}

/// Parses one JSON value, or several objects in a row, as `jq` prints them.
pub(super) fn parse_json(output: &str) -> Option<Vec<Json>> {
    let documents: Vec<Json> = serde_json::Deserializer::from_str(output.trim_start_matches('\u{feff}'))
        .into_iter()
        .collect::<Result<_, _>>()
        .ok()?;
    (documents.len() == 1 || documents.iter().all(|json| matches!(json, Json::Object(_))))
        .then_some(documents)
}

/// Returns whether an id between these two texts is a part of a URL or of an address of e-mail.
fn is_in_link(before: &str, after: &str) -> bool {
    let is_in_token = |c: &char| !c.is_whitespace() && !"\"',;|<>()[]{}".contains(*c);
    let mut token = before.chars().rev().take(MAX_LINK_CHARS).take_while(is_in_token);
    after.starts_with('@') || token.any(|c| c == '/' || c == '?')
}

/// Returns whether the keys of an object are data, and not the names of fields.
pub(super) fn is_map(fields: &[(String, Json)]) -> bool {
    fields.iter().all(|(key, _)| key.contains(char::is_numeric))
}

fn has_list(json: &Json) -> bool {
    match json {
        Json::Scalar(_) => false,
        Json::List(_) => true,
        Json::Object(fields) => fields.iter().any(|(_, value)| has_list(value)),
    }
}

/// Returns whether an id follows itself in a line, with only commas, spaces and quotes between.
fn is_listed_twice(id: &str, line: &str) -> bool {
    line.match_indices(id)
        .any(|(start, _)| line[start + id.len()..].trim_start_matches([',', ' ', '"', '\'']).starts_with(id))
}

/// Counts an id once if it is the only one.
fn to_one_record(counts: Counts<'_>) -> Counts<'_> {
    if counts.len() == 1 { counts.into_keys().map(|id| (id, 1)).collect() } else { counts }
}

fn add_up<'a>(parts: impl IntoIterator<Item = Counts<'a>>) -> Counts<'a> {
    let mut sums = Counts::new();
    for (id, count) in parts.into_iter().flatten() {
        *sums.entry(id).or_default() += count;
    }
    sums
}

fn take_greater<'a>(mut counts: Counts<'a>, others: Counts<'a>) -> Counts<'a> {
    for (id, other) in others {
        let count = counts.entry(id).or_default();
        *count = other.max(*count);
    }
    counts
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Json, D::Error> {
        deserializer.deserialize_any(JsonVisitor)
    }
}

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Scalar(String::new()))
    }

    fn visit_bool<E>(self, _: bool) -> Result<Json, E> {
        Ok(Json::Scalar(String::new()))
    }

    fn visit_f64<E>(self, _: f64) -> Result<Json, E> {
        Ok(Json::Scalar(String::new()))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Json, E> {
        Ok(Json::Scalar(number.to_string()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Json, E> {
        Ok(Json::Scalar(number.to_string()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(Json::Scalar(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Json, A::Error> {
        std::iter::from_fn(|| items.next_element().transpose()).collect::<Result<_, _>>().map(Json::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Json, A::Error> {
        std::iter::from_fn(|| fields.next_entry().transpose()).collect::<Result<_, _>>().map(Json::Object)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the records of "o-1" in an output that has ' for ".
    fn count(output: &str) -> usize {
        let finder = IdFinder::new(IndexSet::from_iter(["o-1", "o-2", "o-1-2", "x-o-1"]));
        finder.count_listed(&[&output.replace('\'', "\"")], None).get("o-1").copied().unwrap_or_default()
    }

    #[test]
    fn an_id_is_not_found_in_a_longer_one() {
        assert_eq!(count("o-10 no-1 o-1-2 x-o-1 o-1é oé"), 0);
    }

    #[test]
    fn a_record_may_repeat_its_id() {
        for output in [
            "o-1|/orders/o-1\no-2|/orders/o-2",
            "{'key': 'o-1', 'url': '/o-1'}\n{'key': 'o-2'}",
            "[{'key': 'o-1', 'links': [{'href': '/o-1'}, {'href': '/o-1/pay'}], 'paid': true, 'sum': 1.5}]",
            "[{'data': {'key': 'o-1'}, 'links': {'self': '/o-1'}}]",
            "[['o-1', 'note on o-1', null], ['o-2', '', -1]]",
            "{'o-1': {'key': 'o-1', 'url': '/o-1'}, 'o-2': {}}",
            "{'orders': [{'key': 'o-1'}], 'newest': {'key': 'o-1', 'url': '/o-1'}}",
            "o-1,o-1@example.test",
            "{\n'key': 'o-1',\n'slug': 'o-1'\n}\n{\n'key': 'o-2'\n}",
            "{'items': [{'key': 'o-1'}], 'links': [{'href': '/orders?after=o-1'}]}",
            "{'latest': 'o-1', 'orders': ['o-2', 'o\\u002d1']}",
        ] {
            assert_eq!(count(output), 1, "{output}");
        }
    }

    #[test]
    fn two_records_count_wherever_they_are() {
        for output in [
            "1|o-1\n2|o-1",
            "o-1,o-2,o-1",
            "/orders/o-1\n/orders/o-1",
            "cart|{o-1,o-1}",
            "[['o-1', 'o-1']]",
            "{'ann': 'o-1', 'bob': 'o-1'}",
            "{'page': {'latest': 'o-1', 'orders': ['o-1', 'o-1']}}",
            "['o-1', 'o-1']",
            "{'orders': [{'key': 'o-1', 'url': '/o-1'}, {'key': 'o-1', 'url': '/o-1'}]}",
            "{'units': 3, 'orders': {'o-1': 1, 'o-1': 1}}",
            "{'7': 'o-1', '8': 'o-1'}",
            "{'7': ['o-1', 'o-1']}",
            "{'ann': ['o-1'], 'bob': ['o-1']}",
            "[{'user': 'ann', 'orders': ['o-1', 'o-1']}]",
            "[[{'key': 'o-1'}, {'key': 'o-1'}]]",
            "{'log': 'o-1\\no-1'}",
        ] {
            assert_eq!(count(output), 2, "{output}");
        }
    }
}
