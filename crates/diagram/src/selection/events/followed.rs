//! The writes that a diagram follows, and the events and nodes that have them.
//!
//! These are the writes of the values that the problem names, or those in which replicas differ, or else the
//! cited ones.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::watch::descriptions::Fields;
pub(crate) use rumormill_engine::watch::descriptions::carried::strip_frame;
use serde_json::Value as Json;

use super::differing::{DifferingWrites, WrongPart};
use super::indices::Position;
use super::mentions::{Written, find_mentions, may_contain};
use super::requests::{FEW_WRITES, Request, Role};
use super::texts::{Number, Text, Texts, find_numbers};
use crate::selection::timeline::{Entry, Event};
use crate::selection::wording::changes::{Change, list_data, parse_data};
use crate::selection::wording::event_kind::{has_digit, words};
use crate::selection::wording::labels::{Content, Labeller};
use crate::selection::{Absence, Focus, MAX_FOLLOWED_VALUES};

/// What a diagram looks for. It is known before the events have labels, because it decides what those show.
pub(crate) struct Sought {
    /// The words that decide which items of a long list a label shows.
    pub words: Vec<String>,
    /// The values that the problem names, as they appear in labels.
    named: Vec<String>,
    differing: DifferingWrites,
}

impl Sought {
    pub(crate) fn new(entries: &[Entry], requests: &[Request], focus: &Focus) -> Sought {
        let named: Vec<String> = focus.values.iter().map(|value| to_label(&value.text())).collect();
        if !named.is_empty() {
            let words = named.iter().flat_map(|value| words(value)).map(str::to_owned).collect();
            return Sought { words, named, differing: DifferingWrites::default() };
        }

        let differing = DifferingWrites::find(entries, requests, focus).unwrap_or_default();
        let mut distinct = differing.words.clone();
        if distinct.is_empty() {
            let cited = focus.cited.iter().flat_map(|cited| words(&cited.request_text));
            distinct.extend(cited.filter(|word| has_digit(word)).map(str::to_owned));
        }
        Sought { words: distinct.into_iter().take(MAX_FOLLOWED_VALUES).collect(), named, differing }
    }

    /// Returns the writes that messages are searched for, each with what identifies it.
    fn find_writes(&self, writes: &[&Request], texts: &Texts, focus: &Focus) -> Vec<Written> {
        if !self.named.is_empty() {
            return self.named.iter().filter_map(|value| find_write_of(value, writes, texts)).collect();
        }

        if focus.absence == Some(Absence::Progress) {
            return Vec::new();
        }

        let mut chosen = writes.to_vec();
        if self.differing.missing.is_none() && writes.iter().any(|write| write.role >= Role::Cited) {
            chosen.retain(|write| write.role >= Role::Cited);
        } else if focus.absence != Some(Absence::Data) && !focus.is_check {
            chosen.clear();
        } else if self.differing.missing.is_some() || writes.len() > FEW_WRITES {
            chosen.retain(|write| self.differing.invokes.contains(&write.invoke));
        }
        chosen.into_iter().map(|write| to_written(write, texts, focus)).collect()
    }
}

fn to_label(json: &str) -> String {
    Labeller::default().field(json, 1)
}

/// The followed writes, and where they appear.
pub(crate) struct Followed {
    pub writes: Vec<Written>,
    /// The values that the problem is about, as they appear in labels. Empty if no single one is known.
    pub values: Vec<String>,
    /// For each event, the indices of the writes that it carries.
    pub(crate) mentions: Vec<Vec<usize>>,
    /// For each node, the first request or message that gave it one of the writes.
    pub holders: IndexMap<NodeId, Position>,
    pub(crate) wrong_part: WrongPart,
    /// A message with one of `values` has all words of one of these texts.
    data: Vec<String>,
    /// Whether messages must show those texts, because the problem names them as the values of clients.
    is_named: bool,
    /// The outlines of the messages that show the data of any write.
    data_kinds: IndexSet<u64>,
    /// The indices of the writes that messages show, or would show.
    visible: IndexSet<usize>,
    /// What the writes have changed at the nodes that got their requests, if the problem is that one is
    /// absent.
    changes: Vec<Change>,
}

impl Followed {
    pub(crate) fn new(
        sought: Sought,
        entries: &[Entry],
        requests: &[Request],
        texts: &Texts,
        focus: &Focus,
    ) -> Followed {
        let all_writes: Vec<&Request> = requests.iter().filter(|request| request.is_write()).collect();
        let writes = sought.find_writes(&all_writes, texts, focus);
        let mentions = find_mentions(entries, texts, &writes);

        let mut holders = IndexMap::default();
        let mut data_kinds = find_data_kinds(entries, &all_writes, texts);
        let mut visible =
            if data_kinds.is_empty() { IndexSet::default() } else { (0..writes.len()).collect() };
        for (position, entry) in Position::enumerate(entries) {
            if mentions[position.0].is_empty() {
                continue;
            }
            let holder = match entry.event {
                Event::Invoke { node, .. } => Some(node),
                Event::Message(..) => {
                    data_kinds.insert(texts.at(position).outline);
                    visible.extend(&mentions[position.0]);
                    entry.event.receiver()
                }
                _ => None,
            };
            if let Some(node) = holder {
                holders.entry(node).or_insert(position);
            }
        }

        let mut changes = Vec::new();
        for request in all_writes {
            if focus.absence == Some(Absence::Data)
                && writes.iter().any(|write| write.since == request.invoke)
                && let Some(arrival) = request.arrival
            {
                changes.extend_from_slice(&entries[arrival].changes);
            }
        }

        let wrong_part = find_wrong_part(sought.differing.part, entries, requests, focus);
        let is_named = !sought.named.is_empty();
        let (values, data) = match sought.differing.missing {
            Some(item) => (vec![to_label(&item.to_string())], vec![sought.words.join(" "), item.to_string()]),
            None => (sought.named, focus.values.iter().map(|value| value.text().to_string()).collect()),
        };
        Followed {
            writes,
            values,
            mentions,
            holders,
            wrong_part,
            data,
            is_named,
            data_kinds,
            visible,
            changes,
        }
    }

    /// Returns whether the messages that carry the write with this index show its data, and do not encode
    /// them.
    pub(crate) fn is_visible(&self, write: usize) -> bool {
        self.visible.contains(&write)
    }

    /// Returns whether a message is of a kind that shows the data of clients.
    pub(crate) fn has_data_kind(&self, text: &Text) -> bool {
        self.data_kinds.contains(&text.outline)
    }

    /// Returns whether there are values, and a message certainly has none of them.
    pub(crate) fn is_lacked_by(&self, message: &Entry, text: &Text) -> bool {
        !self.data.is_empty()
            && text.content == Content::Readable
            && ((self.is_named && !has_bytes(&message.body)) || self.has_data_kind(text))
            && !self.data.iter().any(|value| may_contain(&message.body, value))
    }

    /// Returns how many leading parts the place of a change shares with one that a followed write has
    /// changed.
    pub(crate) fn measure_closeness(&self, change: &Change) -> usize {
        self.changes.iter().map(|own| own.count_shared_parts(change)).max().unwrap_or(0)
    }
}

/// Returns the value that the problem names, or else the part in which replicas differ, or else what the
/// wrong answer is about.
fn find_wrong_part(
    differing: WrongPart,
    entries: &[Entry],
    requests: &[Request],
    focus: &Focus,
) -> WrongPart {
    if let Some(value) = focus.values.first() {
        return WrongPart { values: parse_data(&value.text()), ..WrongPart::default() };
    }

    match requests.iter().find(|request| request.role == Role::Offending) {
        Some(&Request { invoke, end: Some(end), .. }) if focus.absence.is_none() => {
            let request: Json = serde_json::from_str(&entries[invoke].body).unwrap_or_default();
            let mut values = list_data(&request);
            values.extend(parse_data(&entries[end].body));
            WrongPart { keys: list_data(request.get("key").unwrap_or(&request)), values }
        }
        Some(_) | None => differing,
    }
}

/// Returns whether a message has encoded data, as a `Packet` does. That may hold any value.
fn has_bytes(body: &str) -> bool {
    serde_json::from_str::<Fields<'_>>(&strip_frame(body)).is_ok_and(|fields| fields.contains_key("bytes"))
}

/// Returns the outlines of the messages that have all numbers of some write, under the same names.
fn find_data_kinds(entries: &[Entry], writes: &[&Request], texts: &Texts) -> IndexSet<u64> {
    let mut by_last_number: IndexMap<&Number, &[Number]> = IndexMap::default();
    for write in writes {
        let numbers = &texts.at(write.invoke).numbers;
        by_last_number.extend(numbers.last().map(|last| (last, &numbers[..])));
    }

    let mut kinds = IndexSet::default();
    for (position, _) in Position::enumerate(entries).filter(|(_, entry)| entry.event.is_message()) {
        let Text { numbers, outline, .. } = texts.at(position);
        let mut similar = numbers.iter().filter_map(|number| by_last_number.get(number));
        if similar.any(|write| write.iter().all(|number| numbers.contains(number))) {
            kinds.insert(*outline);
        }
    }
    kinds
}

/// Returns the distinct numbers of a write, or those of its cited response if the request has none.
fn to_written(write: &Request, texts: &Texts, focus: &Focus) -> Written {
    let values: IndexSet<u64> = match (&texts.at(write.invoke).numbers[..], write.cited) {
        ([], Some(cited)) => hash_numbers(&focus.cited[cited].outcome_text).into_iter().collect(),
        (numbers, _) => numbers.iter().map(|number| number.value).collect(),
    };
    Written { since: write.invoke, values: values.into_iter().collect(), text: None }
}

/// Finds the first write whose label has all words of a followed value.
/// The result identifies the value by its numbers, or by its text if it has none.
fn find_write_of(value: &str, writes: &[&Request], texts: &Texts) -> Option<Written> {
    let write = writes.iter().find(|write| {
        let label = texts.at(write.invoke).label.to_string();
        words(value).all(|word| words(&label).any(|other| other == word))
    })?;

    let numbers = hash_numbers(value);
    let text = if numbers.is_empty() { Some(value.to_owned()) } else { None };
    Some(Written { since: write.invoke, values: numbers, text })
}

/// Returns the hashes of the numbers in a text.
fn hash_numbers(text: &str) -> Vec<u64> {
    find_numbers(text).iter().map(|number| number.value).collect()
}
