//! Recognises the messages and log lines that carry what a cited request wrote.
//!
//! Workloads write small numbers, and so do protocols: "term 2" does not carry the value 2. So a number
//! counts only after it was written, and only under a name that requests use, or under which nothing but
//! written numbers has ever appeared.

use super::labels::{Content, ENVELOPE_KEYS};
use super::texts::{Number, Texts};
use super::timeline::{Entry, Event};
use crate::base::hash::IndexSet;
use crate::base::value::Value;
use crate::watch::descriptions::Fields;
use crate::workload::ReadOrWrite;

/// The numbers of a written value, or of a whole request with its key.
#[derive(Clone, Debug)]
pub(super) struct Written {
    /// The position of the request.
    pub(super) since: usize,
    /// The hashes of the numbers.
    pub(super) values: Vec<u64>,
    /// The value as it appears in labels, if it has no numbers.
    pub(super) text: Option<String>,
}

/// Returns false only if a readable body certainly lacks the value.
/// It searches the whole body, because a label shows only a part.
pub(super) fn may_contain(body: &str, value: &Value) -> bool {
    let data = match serde_json::from_str::<Fields<'_>>(body) {
        Ok(packet) if packet.contains_key("packet_header") => match packet.get("text") {
            Some(text) => serde_json::from_str(text.get()).unwrap_or_default(),
            None => packet.get("content").map_or_else(String::new, |content| content.get().to_owned()),
        },
        Ok(fields) => {
            let data = fields.iter().filter(|(key, _)| !ENVELOPE_KEYS.contains(&key.as_str()));
            data.flat_map(|(key, value)| [key, " ", value.get(), " "]).collect()
        }
        Err(_) => body.to_owned(),
    };

    let value = value.text();
    // An escape sequence can stand for any character.
    if value.contains('\\') || data.contains("\\u") {
        return true;
    }

    let is_separator = |c: char| !c.is_ascii_digit();
    value
        .split(is_separator)
        .all(|digits| digits.is_empty() || data.split(is_separator).any(|other| other == digits))
        && value.split(|c: char| !c.is_ascii_alphabetic()).all(|letters| data.contains(letters))
}

/// Returns for each entry the indices in `followed` of what it carries: the only number, or two of the
/// numbers.
pub(super) fn find_mentions(entries: &[Entry], texts: &Texts, followed: &[Written]) -> Vec<Vec<usize>> {
    let mut requested = IndexSet::default();
    let mut request_names = IndexSet::default();

    // Names that hold other numbers too, and followed numbers that appeared before any request had them.
    let mut foreign_names = IndexSet::default();
    let mut premature = IndexSet::default();
    for (position, entry) in entries.iter().enumerate() {
        let is_write = matches!(entry.event, Event::Invoke { access: ReadOrWrite::Changes, .. });
        for number in &texts.at(position).numbers {
            if matches!(entry.event, Event::Invoke { .. }) {
                requested.insert(number.value);
                request_names.extend(is_write.then_some(number.name));
            } else if entry.event.is_traffic() && !requested.contains(&number.value) {
                foreign_names.insert(number.name);
                if followed.iter().any(|written| written.values.contains(&number.value)) {
                    premature.insert(*number);
                }
            }
        }
    }

    let is_data = |number: &Number| {
        request_names.contains(&number.name)
            || !foreign_names.contains(&number.name)
            || (number.is_distinctive && !premature.contains(number))
    };

    let mentions = |position: usize| {
        let text = texts.at(position);
        let has = |value: &&u64| {
            text.numbers
                .iter()
                .any(|number| number.value == **value && (is_data(number) || text.content == Content::Words))
        };

        let carries = |written: &Written| match &written.text {
            _ if position < written.since => false,
            Some(value) => text.label.fields.iter().any(|field| field.contains(value.as_str())),
            None => written.values.iter().filter(has).count() >= written.values.len().clamp(1, 2),
        };

        let is_readable = matches!(text.content, Content::Readable | Content::Words);
        (0..followed.len()).filter(|index| is_readable && carries(&followed[*index])).collect::<Vec<_>>()
    };

    (0..entries.len()).map(mentions).collect()
}
