//! Reduces the sentence of a check to the words that are the same in each run with the same failure.
//!
//! If too much is removed, two failures count as one.
//! If too little is, one failure is reported many times, and shrinks badly.

use std::sync::LazyLock;

use regex_lite::Regex;
use rumormill_engine::workload::{Entry, Outcome};
use rumormill_node::base::hash::IndexSet;
use serde_json::Value;

use crate::process::Body;

/// Maximum number of words of an identity.
const MAX_WORDS: usize = 20;

/// Minimum length of a text in a response that counts as an id, in bytes.
/// Shorter ones are often states, such as "paid".
const MIN_ID_BYTES: usize = 8;

/// Words that come and go with the number of items, or that stand in the place of a number.
const VARIABLE_WORDS: &str =
    "an and or more other it they them their this these one none null nil nan inf true false ms us µs ns";

/// Matches a quotation, a list or a map.
/// An apostrophe begins no quotation, and a tag such as "[lost]" at the start is no list.
static ENCLOSED: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r#""(\\.|[^"\\])*"|(\B|\bb)'(\\.|[^'\\])*'|`[^`]*`|“[^”]*”|‘[^’]*’|[ =:(]\[[^\]]*\]|\{[^}]*\}"#,
    )
    .expect("the expression is valid")
});

/// Returns the words that the requests and responses of a history have as data, such as the names of
/// accounts.
pub(super) fn list_data_words(history: &[Entry<Body, Body>]) -> IndexSet<String> {
    let mut words = IndexSet::default();
    let parse = |body: &Body| serde_json::from_str::<Value>(&body.text).unwrap_or_default();
    for entry in history {
        collect_texts(&parse(&entry.request), 1, &mut words);
        if let Outcome::Ok(response) = &entry.outcome {
            collect_texts(&parse(response), MIN_ID_BYTES, &mut words);
        }
    }
    words
}

fn collect_texts(value: &Value, min_bytes: usize, words: &mut IndexSet<String>) {
    match value {
        Value::String(text) if text.len() >= min_bytes => _ = words.insert(text.to_lowercase()),
        Value::Array(items) => {
            for item in items {
                collect_texts(item, min_bytes, words);
            }
        }
        Value::Object(fields) => {
            for (_, field) in fields.iter().filter(|(key, _)| *key != "type") {
                collect_texts(field, min_bytes, words);
            }
        }
        Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Returns the distinct words of a sentence in the singular, without numbers, ids, quotations, lists and
/// `data_words`.
pub(super) fn to_identity(sentence: &str, data_words: &IndexSet<String>) -> String {
    let sentence = sentence.to_lowercase();
    let identity = join_fixed_words(&ENCLOSED.replace_all(&sentence, " "), data_words);
    // A check that prints JSON has all its words in quotes.
    if identity.is_empty() { join_fixed_words(&sentence, data_words) } else { identity }
}

fn join_fixed_words(text: &str, data_words: &IndexSet<String>) -> String {
    let words: IndexSet<String> = (text.split(|c: char| !c.is_alphanumeric() && !"-_./:@+'".contains(c)))
        .map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()).trim_end_matches("'s"))
        .filter(|word| !is_data(word, data_words))
        .map(to_singular)
        .filter(|word| VARIABLE_WORDS.split(' ').all(|variable| variable != word))
        .collect();
    words.into_iter().take(MAX_WORDS).collect::<Vec<_>>().join(" ")
}

fn is_data(word: &str, data_words: &IndexSet<String>) -> bool {
    // A short hexadecimal id may happen to have no digit.
    let is_hex = |part: &str| {
        part.len() >= 4
            && part.chars().all(|c| c.is_ascii_hexdigit())
            && !["added", "dead", "feed"].contains(&part)
    };
    word.chars().count() < 2
        || word.contains(|c: char| c.is_numeric() || "/@".contains(c))
        || data_words.contains(word)
        || word.split(['-', '_', ':', '.']).any(|part| is_hex(part) || data_words.contains(part))
}

fn to_singular(word: &str) -> String {
    let ends_with_any = |endings: &[&str]| endings.iter().any(|ending| word.ends_with(ending));
    match word {
        "are" => "is",
        "was" | "were" => "was",
        "has" | "have" => "has",
        "do" | "does" => "does",
        _ if word.len() < 3 || ends_with_any(&["ss", "us", "is"]) => word,
        _ if word.ends_with("ies") => return format!("{}y", &word[..word.len() - 3]),
        _ if ends_with_any(&["sses", "xes", "tches", "nches", "shes"]) => &word[..word.len() - 2],
        _ => word.trim_suffix('s'),
    }
    .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row has the sentences of one failure.
    const FAILURES: &[&[&str]] = &[
        &[
            "order-38 was acknowledged, but is lost",
            "7 was acknowledged, but is lost.",
            "ann was acknowledged, but is lost",
        ],
        &[
            "order-38 was charged twice",
            "550e8400-e29b-41d4-a716-446655440000 was charged twice",
            "fcab was charged twice",
        ],
        &["1 entry is missing on db0: [x]", "12 entries are missing on db2: [left, right] and 10 more"],
        &["1 batch has no owner: 0x1f", "3 batches have no owner: 1, 2 and 3"],
        &["key 'left' isn't 3 but None", "key \"a \\\" word\" isn't -1.5 but 4", "key b'up' isn't 1 but 2"],
        &["ann's balance is negative", "user:bob's balance is negative"],
        &["stale: Row(id=1)", "stale: Row(id=1), Row(id=2)"],
        &[r#"{"error": "lost", "id": 1}"#, r#"{"error": "lost", "id": 22}"#],
        &[r#"{"error": "twice", "id": 1}"#],
        &["[lost] key 1"],
        &["[twice] key 1"],
        &["KeyError: 'names'"],
        &["ZeroDivisionError: division by zero"],
    ];

    #[test]
    fn sentences_have_the_same_identity_only_if_they_differ_in_their_data() {
        let data_words: IndexSet<_> = ["ann", "bob"].into_iter().map(str::to_owned).collect();
        let mut identities = IndexSet::default();
        for sentences in FAILURES {
            let identity = to_identity(sentences[0], &data_words);
            for sentence in *sentences {
                assert_eq!(to_identity(sentence, &data_words), identity, "{sentence}");
            }
            assert!(identities.insert(identity), "{sentences:?}");
        }
    }
}
