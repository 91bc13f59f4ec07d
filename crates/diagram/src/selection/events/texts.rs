//! The texts of a run's events, each split into a *template* and the numbers in it.
//!
//! "voted for n2 in term 3" has the template "voted for # in term #". Messages and log lines are treated
//! alike: those with the same template say the same kind of thing.

use rumormill_engine::base::hash::{IndexMap, hash_of};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::printable;
pub(crate) use rumormill_engine::watch::descriptions::carried::strip_frame;

use super::identifiers::find_identifiers;
use super::indices::Position;
use crate::selection::timeline::{Entry, Event, Note, Outcome};
use crate::selection::wording::event_kind::{EventKind, has_digit, words};
use crate::selection::wording::folding::hash_frame;
use crate::selection::wording::labels::{Content, Label, Labeller};
use crate::selection::wording::log_lines::without_prefix;

/// Maximum number of numbers that are kept of one text.
const MAX_NUMBERS: usize = 64;

/// The text of an event.
#[derive(Debug)]
pub struct Text {
    pub label: Label,
    pub content: Content,
    /// The hash of the whole text.
    pub hash: u64,
    pub kind: EventKind,
    /// The kind of the whole label.
    /// For a message it is finer than `kind`, because it has the names and the words of the fields.
    pub template: EventKind,
    /// The hash of its words outside of lists.
    pub outline: u64,
    /// The hash of all that is no number. Only texts with the same one can share a row.
    pub(crate) frame: u64,
    pub numbers: Vec<Number>,
    /// The hashes of tokens such as "n0.40".
    pub(crate) identifiers: Vec<u64>,
}

/// A word with a digit, such as "12", "n3" or "7f3a".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Number {
    /// The hash of the last word before it that has no digit, which is usually the name of its field.
    pub name: u64,
    /// The hash of the word.
    pub value: u64,
    /// Whether it is too long to be equal to another number by chance.
    pub(crate) is_distinctive: bool,
    /// Whether it is a small whole number, and so not a port, a version or a time.
    pub is_count: bool,
}

/// The texts of all entries. Entries with equal bodies share one.
#[derive(Debug)]
pub struct Texts {
    distinct: Vec<Text>,
    indices: Vec<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum TextFormat {
    Json,
    Log(NodeId),
    /// Plain text whose kind does not follow from its words.
    OfKind(EventKind),
    Plain,
}

impl Texts {
    pub(crate) fn new(entries: &[Entry], labeller: Labeller<'_>) -> Texts {
        let mut known: IndexMap<(TextFormat, &str), u32> = IndexMap::default();
        let mut distinct = Vec::new();
        let mut indices = Vec::new();
        for entry in entries {
            let (format, body) = choose_text(entry);
            let index = *known.entry((format, body)).or_insert_with(|| {
                distinct.push(Text::new(format, body, labeller));
                distinct.len() as u32 - 1
            });
            indices.push(index);
        }
        Texts { distinct, indices }
    }

    pub fn at(&self, position: Position) -> &Text {
        &self.distinct[self.indices[position.0] as usize]
    }
}

/// Returns the text that stands for an entry, and how it is read.
fn choose_text(entry: &Entry) -> (TextFormat, &str) {
    let body = &*entry.body;
    match entry.event {
        Event::Note(node, Note::Log) => (TextFormat::Log(node), body),
        Event::Note(_, Note::BeginsSync) => (TextFormat::Plain, "begins a sync"),
        Event::Note(_, Note::HasSynced) => (TextFormat::Plain, "has synced"),
        Event::Note(_, Note::File { kind, .. }) => (TextFormat::OfKind(kind), body),
        Event::Note(_, Note::Split) => (TextFormat::OfKind(EventKind::of_line("split")), body),
        Event::Note(_, Note::Timer | Note::Stalls(_) | Note::Waits | Note::OwnPath)
        | Event::Ends { outcome: Outcome::Error(_), .. } => (TextFormat::Plain, body),
        // A response is labelled only if it is shown, because it can be long.
        Event::Ends { .. } => (TextFormat::Plain, ""),
        _ => (TextFormat::Json, body),
    }
}

impl Text {
    /// Returns false for a packet that only manages a connection.
    pub(crate) fn has_data(&self) -> bool {
        !matches!(self.content, Content::TcpOpen | Content::TcpControl)
    }

    /// Labels a body that has this format, and derives the hashes and numbers by which texts are compared.
    fn new(format: TextFormat, body: &str, labeller: Labeller<'_>) -> Text {
        let (label, content) = match format {
            TextFormat::Json => labeller.label(body),
            TextFormat::Log(node) => (Label::plain(without_prefix(body, node)), Content::Readable),
            TextFormat::OfKind(_) | TextFormat::Plain => (Label::plain(printable(body)), Content::Readable),
        };

        let text = label.to_string();
        let template = match format {
            TextFormat::OfKind(kind) => kind,
            TextFormat::Json | TextFormat::Log(_) | TextFormat::Plain => EventKind::of_line(&text),
        };

        Text {
            hash: hash_of(&text),
            outline: if format == TextFormat::Json { hash_outline(&text) } else { hash_of(&template) },
            frame: hash_frame(&label),
            identifiers: if content == Content::Readable { find_identifiers(&text) } else { Vec::new() },
            // The fields of binary data are its size, its strings and hexadecimal bytes. Only strings count.
            numbers: find_numbers(if content == Content::Words { &label.fields[1] } else { &text }),
            kind: if format == TextFormat::Json {
                EventKind::of_message(&strip_frame(body))
            } else {
                template
            },
            label,
            content,
            template,
        }
    }
}

/// Returns a hash of the words of a label that have no digit, such as "vote granted false".
/// A list contributes only whether it is empty, so that the values in a message do not make the message rare.
fn hash_outline(label: &str) -> u64 {
    let mut text = String::new();
    let mut depth = 0_usize;
    for character in label.replace("[]", " none").chars() {
        match character {
            '[' => depth += 1,
            ']' => depth = depth.saturating_sub(1),
            _ if depth == 0 => text.push(character),
            _ => {}
        }
    }

    hash_of(&EventKind::of_line(&text))
}

/// Returns the first `MAX_NUMBERS` words that have a digit, as hashes.
/// The name of a number is the last word without a digit before it, as in "term 3", or 0 if there is none.
pub(crate) fn find_numbers(text: &str) -> Vec<Number> {
    let mut name = 0;
    let mut numbers = Vec::new();
    for word in words(text) {
        let value = hash_of(word);
        if !has_digit(word) {
            name = value;
        } else if numbers.len() < MAX_NUMBERS {
            numbers.push(Number {
                name,
                value,
                is_distinctive: word.len() >= 3,
                is_count: word.parse::<u8>().is_ok(),
            });
        }
    }
    numbers
}
