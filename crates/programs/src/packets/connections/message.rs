//! A request or a response in words, whatever its protocol.

use rumormill_node::base::text::{format_count, printable, truncate_chars};

/// Maximum length of the text of a message, in characters.
pub(super) const MAX_TEXT_CHARS: usize = 2_000;
/// Maximum length of one value in it, in characters.
const MAX_VALUE_CHARS: usize = 300;
/// Random bytes rarely have this many letters and digits in a row.
const MIN_WORD_BYTES: usize = 6;

/// The text of a response that only says that its request has succeeded.
pub(crate) const OK: &str = "ok";

/// An end of a connection. The client has opened it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Client,
    Server,
}

impl Side {
    pub(super) fn other(self) -> Side {
        match self {
            Side::Client => Side::Server,
            Side::Server => Side::Client,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    /// That of PostgreSQL or of MySQL.
    Sql,
    Redis,
    Http,
    /// An unknown protocol that has only had text so far. Each segment counts as a message, as in the next
    /// two.
    Text,
    Binary,
    Tls,
}

impl Protocol {
    pub(crate) fn is_known(self) -> bool {
        matches!(self, Protocol::Sql | Protocol::Redis | Protocol::Http)
    }
}

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// It may change data.
    Writes,
    /// It begins or ends a transaction, or sets its options.
    Controls,
    /// It sets up or tests the connection, or cannot be read. It matters only if it fails.
    Prepares,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessageKind {
    Request(Effect),
    Response,
    Error,
    /// The server sends it without a request.
    Push,
}

#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub kind: MessageKind,
    /// A number within the connection, which only a request and its response share.
    pub call: usize,
    /// One line that is safe to print.
    pub text: String,
}

impl Message {
    pub(super) fn new(kind: MessageKind, text: &str) -> Message {
        let words: Vec<&str> = text.split_whitespace().collect();
        Message { kind, call: 0, text: printable(&without_middle(&words.join(" "), MAX_TEXT_CHARS)) }
    }
}

/// Shortens a text. Its end stays, because that has the condition of a statement, or the keys of a script.
pub(crate) fn without_middle(text: &str, max_chars: usize) -> String {
    let count = text.chars().count();
    if count <= max_chars {
        return text.to_owned();
    }
    let half = max_chars / 2;
    text.chars().take(half).chain(" .. ".chars()).chain(text.chars().skip(count - half)).collect()
}

/// Returns the data if it is UTF-8 without control characters other than white space.
pub(super) fn as_text(data: &[u8]) -> Option<&str> {
    let text = str::from_utf8(data).ok()?;
    text.chars().all(|c| !c.is_control() || c.is_ascii_whitespace()).then_some(text)
}

/// Returns a value as text, or else its size and the words in it.
pub(super) fn describe_value(data: &[u8]) -> String {
    if let Some(text) = as_text(data) {
        return without_middle(text, MAX_VALUE_CHARS);
    }
    let size = format_count(data.len() as u64, "byte");
    match find_words(data) {
        Some(words) => format!("<{size}: {}>", truncate_chars(&words, MAX_VALUE_CHARS)),
        None => format!("<{size}>"),
    }
}

/// Returns the runs of printable bytes that contain a word.
pub(super) fn find_words(data: &[u8]) -> Option<String> {
    let is_word =
        |bytes: &[u8]| bytes.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'));
    let runs = data.split(|byte| !(b' '..=b'~').contains(byte));
    let runs: Vec<_> =
        runs.filter(|run| run.windows(MIN_WORD_BYTES).any(is_word)).map(String::from_utf8_lossy).collect();
    (!runs.is_empty()).then(|| runs.join(" "))
}
