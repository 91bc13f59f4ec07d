//! Finds the writes behind the difference between the final states of two replicas.
//!
//! It compares the bodies of the two reads, and then the data that differ with the bodies of the writes. It
//! knows no workload, and does not read what a judge says about them.

use rumormill_engine::base::hash::IndexSet;
use rumormill_engine::base::json_difference::{Difference, DifferenceKind, find_differences};
use serde_json::Value as Json;

use super::contrast::FEW;
use super::indices::Position;
use super::requests::Request;
use crate::selection::Focus;
use crate::selection::timeline::Entry;
use crate::selection::wording::changes::{list_data, list_keys, parse_data};
use crate::selection::wording::event_kind::words;
use crate::selection::wording::labels::ENVELOPE_KEYS;

/// The writes whose data are at the first place in which two replicas differ.
#[derive(Default)]
pub(crate) struct DifferingWrites {
    pub(crate) invokes: Vec<Position>,
    /// The words of their data.
    pub words: IndexSet<String>,
    /// What only one replica has, if a single write has made it.
    pub missing: Option<Json>,
    pub part: WrongPart,
}

/// The words by which the wrong part of a state can be known.
#[derive(Default)]
pub(crate) struct WrongPart {
    /// The keys under which a map would have it.
    pub keys: IndexSet<String>,
    /// The data that is wrong or missing there.
    pub values: IndexSet<String>,
}

impl DifferingWrites {
    /// Returns `None` unless the problem cites two final reads that differ.
    pub(crate) fn find(entries: &[Entry], requests: &[Request], focus: &Focus) -> Option<DifferingWrites> {
        let mut states: Vec<Json> = Vec::new();
        for request in requests {
            if focus.cited(request.operation).is_some_and(|cited| cited.is_final) {
                states.push(serde_json::from_str(&entries[request.end?].body).ok()?);
            }
        }
        let [first, second] = &states[..] else { return None };

        let differences = find_differences(first, second);
        let difference = differences.iter().find(|difference| !ENVELOPE_KEYS.contains(&&*difference.path))?;
        let items = list_items(difference);

        let mut differing = DifferingWrites::default();
        differing.part.values = items.iter().flat_map(list_data).collect();
        if let DifferenceKind::Values(..) = difference.kind {
            // The first key is the field of the response that holds the state.
            differing.part.keys = list_keys(&difference.path).skip(1).map(str::to_owned).collect();
        }

        for item in &items {
            for invoke in find_writes_of(item, &difference.path, entries, requests) {
                differing.invokes.push(invoke);
                differing.words.extend(parse_data(&entries[invoke].body));
            }
        }

        if let ([item], [_]) = (&items[..], &differing.invokes[..]) {
            differing.missing = Some(item.clone());
        }
        Some(differing)
    }
}

/// Returns what each side has at a difference. A side that has nothing there gives no item.
fn list_items(difference: &Difference<'_>) -> Vec<Json> {
    match &difference.kind {
        // A state that is one number is usually a sum, which equals the number of a write only by chance.
        DifferenceKind::Values(Some(Json::Number(_)), _) if !difference.path.contains(['.', '[']) => {
            Vec::new()
        }
        DifferenceKind::Values(Some(Json::String(first)), Some(Json::String(second))) => {
            let parts = [find_own_part(first, second), find_own_part(second, first)];
            parts.into_iter().filter(|part| !part.is_empty()).map(Json::from).collect()
        }
        DifferenceKind::Values(first, second) => first.iter().chain(second).copied().cloned().collect(),
        DifferenceKind::Elements(first, second) => {
            let longer = if first.len() < second.len() { second } else { first };
            vec![longer[0].clone()]
        }
        DifferenceKind::Order(_, rests) => rests.iter().map(|rest| rest[0].clone()).collect(),
    }
}

/// Returns a text without the start and the end that it shares with another one.
fn find_own_part<'a>(text: &'a str, other: &str) -> &'a str {
    let start = count_equal_bytes(text.chars().zip(other.chars()));
    let rest = &text[start..];
    let end = count_equal_bytes(rest.chars().rev().zip(other[start..].chars().rev()));
    &rest[..rest.len() - end]
}

fn count_equal_bytes(pairs: impl Iterator<Item = (char, char)>) -> usize {
    pairs.take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}

/// Returns the latest few of the writes that share the most data with an item and with its place.
fn find_writes_of(item: &Json, path: &str, entries: &[Entry], requests: &[Request]) -> Vec<Position> {
    // The keys in the path may come from a client, but the indices of lists do not.
    let keys: Vec<&str> = path.split(['[', ']']).step_by(2).collect();
    let text = format!("{} {item}", keys.concat());
    let own: IndexSet<&str> = words(&text).collect();

    let mut best_count = 1;
    let mut best = Vec::new();
    for write in requests.iter().rev().filter(|request| request.is_write()) {
        let mut shared = parse_data(&entries[write.invoke].body);
        shared.retain(|word| {
            own.contains(word.as_str()) || item.as_str().is_some_and(|text| text.contains(word))
        });
        if shared.len() > best_count {
            best_count = shared.len();
            best.clear();
        }
        if shared.len() == best_count && best.len() < FEW {
            best.push(write.invoke);
        }
    }
    best
}
