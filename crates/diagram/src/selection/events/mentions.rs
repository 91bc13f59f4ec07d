//! Recognises the messages and log lines that carry what a cited request wrote.
//!
//! Workloads write small numbers, and so do protocols: "term 2" does not carry the value 2. So a number
//! counts only after it was written, and only under a name that requests use, or under which nothing but
//! written numbers has ever appeared.

use rumormill_engine::base::hash::IndexSet;
use rumormill_engine::watch::descriptions::Fields;
use rumormill_engine::workload::ReadOrWrite;

use super::indices::Position;
use super::texts::{Number, Text, Texts};
use crate::selection::timeline::{Entry, Event};
use crate::selection::wording::labels::{Content, ENVELOPE_KEYS};

/// The numbers of a written value, or of a whole request with its key.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    /// The position of the request.
    pub since: Position,
    /// The hashes of the numbers.
    pub values: Vec<u64>,
    /// The value as it appears in labels, if it has no numbers.
    pub text: Option<String>,
}

/// Returns false only if a readable body certainly lacks the value.
/// It searches the whole body, because a label shows only a part.
pub(crate) fn may_contain(body: &str, value: &str) -> bool {
    let data = extract_data(body);
    // An escape sequence can stand for any character.
    if value.contains('\\') || data.contains("\\u") {
        return true;
    }

    // Only the runs of digits and of letters are compared, so punctuation and layout do not matter.
    let has_numbers = digit_runs(value).all(|digits| digit_runs(&data).any(|other| other == digits));
    has_numbers && value.split(|c: char| !c.is_ascii_alphabetic()).all(|letters| data.contains(letters))
}

fn digit_runs(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty())
}

/// Returns the text of a body without the header of a packet and the ids of a message.
fn extract_data(body: &str) -> String {
    match serde_json::from_str::<Fields<'_>>(body) {
        Ok(packet) if packet.contains_key("packet_header") => match packet.get("text") {
            Some(text) => serde_json::from_str(text.get()).unwrap_or_default(),
            None => packet.get("content").map_or_else(String::new, |content| content.get().to_owned()),
        },
        Ok(fields) => {
            let data = fields.iter().filter(|(key, _)| !ENVELOPE_KEYS.contains(&key.as_str()));
            data.flat_map(|(key, value)| [key, " ", value.get(), " "]).collect()
        }
        Err(_) => body.to_owned(),
    }
}

/// Returns for each entry the indices of the writes in `followed` that the entry carries.
/// An entry can carry a write only from the position of its request on.
pub(crate) fn find_mentions(entries: &[Entry], texts: &Texts, followed: &[Written]) -> Vec<Vec<usize>> {
    let names = NumberNames::new(entries, texts, followed);
    let mut mentions = Vec::with_capacity(entries.len());
    for position in (0..entries.len()).map(Position) {
        let mut carried = Vec::new();
        for (index, written) in followed.iter().enumerate() {
            if position >= written.since && carries(texts.at(position), written, &names) {
                carried.push(index);
            }
        }
        mentions.push(carried);
    }
    mentions
}

/// Returns whether the text of an event has what a write has written.
/// A value without numbers must occur in a field. Otherwise the text needs two of the numbers, or the number
/// if there is only one, under names that suggest data of clients.
fn carries(text: &Text, written: &Written, names: &NumberNames) -> bool {
    if !matches!(text.content, Content::Readable | Content::Words) {
        return false;
    }
    if let Some(value) = &written.text {
        return text.label.fields.iter().any(|field| field.contains(value.as_str()));
    }

    // In binary data, the word before a number is not its name.
    let is_binary = text.content == Content::Words;
    let found = written.values.iter().filter(|&&value| {
        text.numbers.iter().any(|number| number.value == value && (is_binary || names.is_data(number)))
    });
    found.count() >= written.values.len().clamp(1, 2)
}

/// What a run shows about the names under which numbers appear.
#[derive(Default)]
struct NumberNames {
    /// The names that writes use.
    of_writes: IndexSet<u64>,
    /// The names that also hold numbers which no request had.
    foreign: IndexSet<u64>,
    /// The followed numbers that appeared before any request had them.
    premature: IndexSet<Number>,
}

impl NumberNames {
    /// Goes through a run in order, and classifies the names of numbers, such as "term" in "term 3".
    /// If a message or a note has a number before any request has had it, its name is `foreign`. If that
    /// number is also a followed one, it is `premature`.
    fn new(entries: &[Entry], texts: &Texts, followed: &[Written]) -> NumberNames {
        let mut names = NumberNames::default();
        let mut requested = IndexSet::default();
        for (position, entry) in Position::enumerate(entries) {
            for number in &texts.at(position).numbers {
                if let Event::Invoke { access, .. } = entry.event {
                    requested.insert(number.value);
                    if access == ReadOrWrite::Changes {
                        names.of_writes.insert(number.name);
                    }
                } else if entry.event.is_traffic() && !requested.contains(&number.value) {
                    names.foreign.insert(number.name);
                    if followed.iter().any(|written| written.values.contains(&number.value)) {
                        names.premature.insert(*number);
                    }
                }
            }
        }
        names
    }

    /// Returns whether a number probably comes from a client, and not from the protocol.
    /// It does if writes use its name, if its name has held only numbers of requests, or if it is too long
    /// for a coincidence and did not appear under this name before a request had it.
    fn is_data(&self, number: &Number) -> bool {
        self.of_writes.contains(&number.name)
            || !self.foreign.contains(&number.name)
            || (number.is_distinctive && !self.premature.contains(number))
    }
}
