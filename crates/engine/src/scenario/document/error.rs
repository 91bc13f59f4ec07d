//! The error for an invalid value in a document.

use std::fmt;

use serde::de;

use super::{Item, ItemOrigin, quoted};

/// An invalid value: what is wrong, where, and what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ScenarioError {
    /// Path of the key, such as "protocol.gossip.fanout".
    pub path: String,
    /// Description of the error.
    pub text: String,
    /// The allowed words, if the error is an unknown word.
    pub allowed: Vec<String>,
    /// Position in the file, such as "scenarios/a.json:12:7".
    pub place: String,
    /// Where the invalid value came from. `Document::locate_error` computes `place` from it.
    pub(super) at: Option<Box<ItemOrigin>>,
    /// This and `at` are boxed, because clippy warns users whose functions return an error of 128 bytes or
    /// more.
    pub(super) cause: Box<Cause>,
}

/// What the reader of a document must know about an error to treat a null like a missing key, and to suggest
/// the name of a variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The key at the error's path is null, and its type has no null.
    RefusedNull,
    /// The object at the error's path lacks this required key.
    MissingKey(&'static str),
    /// The type has no field for the key at the error's path.
    UnknownKey,
    /// The object at the error's path has several keys, and none is a variant of its enum.
    MissingVariant,
    /// The key at the error's path is the only one of its object, and is no variant of its enum.
    UnknownVariant,
    Other,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = if self.path.is_empty() { String::new() } else { format!("{}: ", self.path) };
        write!(f, "{}: {prefix}{}", self.place, self.text)?;
        if !self.allowed.is_empty() {
            write!(f, "\n  allowed: {}", self.allowed.join(", "))?;
        }
        Ok(())
    }
}

impl ScenarioError {
    pub(super) fn new(text: impl Into<String>) -> ScenarioError {
        let text = text.into();
        let cause = Box::new(Cause::Other);
        ScenarioError {
            path: String::new(),
            text,
            allowed: Vec::new(),
            place: String::new(),
            at: None,
            cause,
        }
    }

    /// Returns an error for the value at a path.
    pub fn at(path: impl Into<String>, text: impl Into<String>) -> ScenarioError {
        ScenarioError { path: path.into(), ..ScenarioError::new(text) }
    }

    /// Returns an error for an unknown word. Suggests the most similar allowed word.
    pub fn unknown_name(kind: &str, word: &str, allowed: &[&str]) -> ScenarioError {
        let hint = nearest(word, allowed).map_or(String::new(), |hint| format!("; did you mean `{hint}`?"));
        let allowed = allowed.iter().map(|word| (*word).to_owned()).collect();
        ScenarioError { allowed, ..ScenarioError::new(format!("unknown {kind} `{word}`{hint}")) }
    }

    pub(super) fn unknown_key(key: &str, allowed: &[&str]) -> ScenarioError {
        ScenarioError {
            cause: Box::new(Cause::UnknownKey),
            ..ScenarioError::unknown_name("key", key, allowed)
        }
    }

    #[doc(hidden)]
    pub fn is_unknown_key(&self) -> bool {
        *self.cause == Cause::UnknownKey
    }

    /// Prepends a key to the path: the key "gossip" turns "fanout" into "gossip.fanout".
    #[must_use]
    pub fn under_key(mut self, key: &str) -> ScenarioError {
        self.path = if self.path.is_empty() { key.to_owned() } else { format!("{key}.{}", self.path) };
        self
    }

    /// Prepends a dotted path to the error's path. The path of the root is "".
    #[doc(hidden)]
    pub fn under_path(self, path: &str) -> ScenarioError {
        if path.is_empty() { self } else { self.under_key(path) }
    }

    /// Sets `place` directly, such as to "--workload", for an error that does not point to a value in a
    /// parsed document.
    #[must_use]
    pub fn with_position(mut self, place: impl Into<String>) -> ScenarioError {
        self.place = place.into();
        self
    }

    /// Attributes the error to `child`, the value of `key`: prepends the key to the path, and sets the origin
    /// if there is none yet.
    pub(super) fn in_child(self, key: &dyn fmt::Display, child: &Item) -> ScenarioError {
        self.or_origin(&child.origin).under_key(&key.to_string())
    }

    /// Sets the origin, unless the error already has one.
    pub(super) fn or_origin(mut self, origin: &ItemOrigin) -> ScenarioError {
        self.at.get_or_insert_with(|| Box::new(origin.clone()));
        self
    }
}

/// Returns the allowed word that is most similar to a misspelt word, or `None` if no allowed word is similar
/// enough.
pub fn nearest<'a>(word: &str, allowed: &[&'a str]) -> Option<&'a str> {
    let lowercase = word.to_lowercase();
    let length = word.chars().count();
    let max_typos = 1 + length / 3;

    let mut similar = Vec::new();
    for &candidate in allowed {
        // The distance is at least the difference of the lengths, and takes time and memory like their
        // product.
        if candidate.chars().count().abs_diff(length) > max_typos {
            continue;
        }
        let distance = strsim::damerau_levenshtein(&lowercase, &candidate.to_lowercase());
        if distance <= max_typos {
            similar.push((distance, candidate));
        }
    }

    let (_, closest) = similar.into_iter().min()?;
    Some(closest)
}

impl de::Error for ScenarioError {
    fn custom<T: fmt::Display>(text: T) -> ScenarioError {
        ScenarioError::new(text.to_string())
    }
    fn unknown_field(key: &str, allowed: &'static [&'static str]) -> ScenarioError {
        ScenarioError::unknown_key(key, allowed)
    }
    fn unknown_variant(word: &str, allowed: &'static [&'static str]) -> ScenarioError {
        ScenarioError::unknown_name("word", word, allowed)
    }
    fn invalid_type(actual: de::Unexpected<'_>, expected: &dyn de::Expected) -> ScenarioError {
        let expected = describe_expected(&expected.to_string()).to_owned();
        ScenarioError::new(format!("{} is not valid here; write {expected}", describe_unexpected(&actual)))
    }
    fn invalid_value(actual: de::Unexpected<'_>, expected: &dyn de::Expected) -> ScenarioError {
        ScenarioError::invalid_type(actual, expected)
    }
    fn missing_field(key: &'static str) -> ScenarioError {
        ScenarioError {
            cause: Box::new(Cause::MissingKey(key)),
            ..ScenarioError::new(format!("the key `{key}` is missing"))
        }
    }
}

fn describe_unexpected(actual: &de::Unexpected<'_>) -> String {
    match actual {
        de::Unexpected::Bool(value) => value.to_string(),
        de::Unexpected::Unsigned(number) => number.to_string(),
        de::Unexpected::Signed(number) => number.to_string(),
        de::Unexpected::Float(number) => number.to_string(),
        de::Unexpected::Str(text) => quoted(text),
        de::Unexpected::Unit | de::Unexpected::Option => "null".to_owned(),
        de::Unexpected::Seq => "a list".to_owned(),
        de::Unexpected::Map => "an object".to_owned(),
        _ => actual.to_string(),
    }
}

/// Translates serde's name for an expected type into JSON terms.
fn describe_expected(expected: &str) -> &str {
    match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number from 0 to 18446744073709551615",
        "f32" | "f64" => "a number",
        "a sequence" => "a list",
        "a map" => "an object",
        _ if expected.starts_with("struct ") => "an object",
        _ => expected,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_integers_have_their_own_ranges() {
        assert!(describe_expected("u8").ends_with(" 255") && describe_expected("u16").ends_with(" 65535"));
    }
}
