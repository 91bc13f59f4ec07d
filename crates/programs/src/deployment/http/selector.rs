//! Selects values of a response: by a JSONPath, a header, a cookie or a regular expression.
//! It knows no connection.

use std::fmt;

use regex_lite::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
#[cfg(feature = "programs")]
use serde_json_path::JsonPath;

use crate::deployment::Pattern;

#[cfg(not(feature = "programs"))]
mod without_json_path;
#[cfg(not(feature = "programs"))]
use without_json_path::JsonPath;

/// Maximum nesting of a JSONPath, in opening brackets. Its parser is recursive, and takes exponential time.
const MAX_DEPTH: usize = 6;

/// A JSONPath such as "$.id", or "header:NAME", "cookie:NAME" or "regex:PATTERN".
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String", !try_from, !into)]
pub struct Selector {
    source: String,
    pub kind: SelectorKind,
}

#[derive(Clone)]
pub enum SelectorKind {
    Json(JsonPath),
    Header(String),
    Cookie(String),
    /// The value is the first group, or else the whole match.
    Regex(Regex),
}

impl TryFrom<String> for Selector {
    type Error = String;

    fn try_from(source: String) -> Result<Selector, String> {
        let kind = match source.split_once(':') {
            _ if source.starts_with('$') => SelectorKind::Json(parse_json_path(&source)?),
            Some(("header", name)) if !name.trim().is_empty() => SelectorKind::Header(name.trim().to_owned()),
            Some(("cookie", name)) if !name.trim().is_empty() => SelectorKind::Cookie(name.trim().to_owned()),
            Some(("regex", pattern)) => SelectorKind::Regex(Pattern::compile(pattern)?),
            Some(_) | None => {
                return Err(
                    "write a JSONPath such as \"$.id\", or header:NAME, cookie:NAME or regex:PATTERN"
                        .to_owned(),
                );
            }
        };
        Ok(Selector { source, kind })
    }
}

fn parse_json_path(text: &str) -> Result<JsonPath, String> {
    let mut depth = 0_usize;
    for character in text.chars() {
        match character {
            '[' | '(' => depth += 1,
            ']' | ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > MAX_DEPTH {
            return Err(format!("a JSONPath has at most {MAX_DEPTH} brackets inside each other"));
        }
    }

    JsonPath::parse(text).map_err(|error| {
        format!(
            "this is not a JSONPath ({error}); write one such as $.items[*].id, and a name with other characters than letters as $['a-b']"
        )
    })
}

impl From<Selector> for String {
    fn from(selector: Selector) -> String {
        selector.source
    }
}

impl PartialEq for Selector {
    fn eq(&self, other: &Selector) -> bool {
        self.source == other.source
    }
}

/// The hash of a system is made from this text, so it must not show the internals of a library.
impl fmt::Debug for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.source, f)
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source)
    }
}

impl Selector {
    pub fn is_for_body(&self) -> bool {
        matches!(self.kind, SelectorKind::Json(_) | SelectorKind::Regex(_))
    }

    pub fn is_json(&self) -> bool {
        matches!(self.kind, SelectorKind::Json(_))
    }

    /// Returns the values of a body, without those that are null or empty.
    /// A body may be several JSON values in a row.
    pub fn select(&self, body: &str) -> Vec<Value> {
        let mut values = self.select_even_empty(body);
        values.retain(|value| !value.is_null() && value != "");
        values
    }

    fn select_even_empty(&self, body: &str) -> Vec<Value> {
        let mut values = Vec::new();
        match &self.kind {
            SelectorKind::Json(path) => {
                for document in parse_documents(body).map_while(Result::ok) {
                    values.extend(path.query(&document).into_iter().cloned());
                }
            }
            SelectorKind::Regex(regex) => {
                let matches = regex.captures_iter(body).filter_map(|all| all.get(1).or(all.get(0)));
                values.extend(matches.map(|found| Value::from(found.as_str())));
            }
            SelectorKind::Header(_) | SelectorKind::Cookie(_) => {}
        }
        values
    }

    /// Returns the records of a listing, also those without an id.
    /// A list that is selected stands for its items.
    pub fn select_records(&self, body: &str) -> Vec<Value> {
        let to_items = |value| match value {
            Value::Array(items) => items,
            other => vec![other],
        };
        self.select_even_empty(body).into_iter().flat_map(to_items).collect()
    }
}

fn parse_documents(body: &str) -> impl Iterator<Item = serde_json::Result<Value>> {
    serde_json::Deserializer::from_str(body.trim_start_matches('\u{feff}')).into_iter()
}

/// Returns the error at which a JSONPath stops reading a body. It selects nothing from there on.
pub fn find_json_error(body: &str) -> Option<serde_json::Error> {
    parse_documents(body).find_map(Result::err)
}

/// Returns whether a body begins like an object or a list of JSON, and not like `[info]` or `{'a': 1}`.
pub fn is_meant_as_json(body: &str) -> bool {
    let body = body.trim_start_matches('\u{feff}').trim_start();
    let inner = body.trim_start_matches(|c: char| c == '{' || c == '[' || c.is_whitespace());
    inner.len() < body.len() && (inner.is_empty() || inner.starts_with('"'))
}

/// Returns a text without its quotes, and any other value as JSON.
pub fn to_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
