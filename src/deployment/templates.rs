//! Templates of HTTP requests, such as `POST /orders {"key": "$ID"}`, and the values of their variables.
//!
//! This module does not decide which requests a run has.

use std::fmt;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::http::{HttpRequest, METHODS, is_write, validate_target};
use crate::base::text::truncate_chars;

/// Maximum length of an unknown variable in an error, in characters.
const MAX_NAME_CHARS: usize = 40;

/// The number in the id of the first final request. No load has that many requests.
const FIRST_FINAL_ID: usize = 50_000;

/// The numbers in the ids of probes.
const PROBE_IDS: Range<usize> = 90_000..100_000;

/// The value of `$ID`. All ids have the same length, so none is a part of another.
#[derive(Clone, Copy)]
pub(crate) enum RequestId {
    /// The request of the load with this index.
    Load(usize),
    /// The final request with this index.
    Final(usize),
    /// The probe at this position of the history.
    Probe(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Variable {
    Id,
    Key,
    SecondKey,
}

/// What the variables stand for in one request.
pub(super) struct Values {
    pub(super) id: RequestId,
    pub(super) key: u64,
    pub(super) second_key: u64,
}

/// A text that may have the variables $ID, $KEY and $KEY2.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct TextTemplate {
    pub(super) source: String,
    parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq)]
enum Part {
    Text(String),
    Variable(Variable),
}

/// A method, a path and perhaps a body, with spaces between them.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String", !try_from)]
pub(crate) struct RequestTemplate {
    method: String,
    path: TextTemplate,
    body: TextTemplate,
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = match self {
            RequestId::Load(index) => *index,
            RequestId::Final(index) => FIRST_FINAL_ID + index,
            RequestId::Probe(position) => PROBE_IDS.start + position % PROBE_IDS.len(),
        };
        write!(f, "id{number:05}")
    }
}

/// Returns whether an id is a [`RequestId`], and not one that a command has chosen.
pub(crate) fn is_generated_id(id: &str) -> bool {
    id.strip_prefix("id")
        .is_some_and(|digits| digits.len() == 5 && digits.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Returns the `$ID` of a request, which is given as JSON.
pub(crate) fn find_generated_id(request: &str) -> Option<String> {
    HttpRequest::from_json(request)?.id.filter(|id| is_generated_id(id))
}

impl TryFrom<String> for TextTemplate {
    type Error = String;

    fn try_from(source: String) -> Result<TextTemplate, String> {
        let mut parts = Vec::new();
        let mut rest = source.as_str();
        while let Some((text, after)) = rest.split_once('$') {
            let part;
            (part, rest) = parse_after_dollar(after)?;
            parts.extend([Part::Text(text.to_owned()), part]);
        }
        parts.push(Part::Text(rest.to_owned()));
        Ok(TextTemplate { source, parts })
    }
}

/// Returns what a dollar sign stands for, given the text after it, and the rest of that text.
fn parse_after_dollar(text: &str) -> Result<(Part, &str), String> {
    let dollar = Part::Text("$".to_owned());
    if let Some(rest) = text.strip_prefix('$') {
        return Ok((dollar, rest));
    }
    let word_end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let in_braces = text.strip_prefix('{').and_then(|rest| rest.split_once('}'));
    let (name, rest) = in_braces.unwrap_or(text.split_at(word_end));
    // Words such as $set and $filter belong to query languages.
    let looks_like_variable = text.starts_with(|c: char| c.is_ascii_uppercase() || c == '{')
        || ["id", "key", "key2"].contains(&name);
    match name {
        "ID" => Ok((Part::Variable(Variable::Id), rest)),
        "KEY" => Ok((Part::Variable(Variable::Key), rest)),
        "KEY2" => Ok((Part::Variable(Variable::SecondKey), rest)),
        _ if looks_like_variable => Err(format!(
            "unknown variable ${}; a template has only $ID, $KEY and $KEY2. Write ${{ID}} before a letter, and $$ for a dollar sign",
            truncate_chars(name, MAX_NAME_CHARS)
        )),
        _ => Ok((dollar, text)),
    }
}

impl From<TextTemplate> for String {
    fn from(template: TextTemplate) -> String {
        template.source
    }
}

impl TextTemplate {
    pub(super) fn has(&self, variable: Variable) -> bool {
        self.parts.contains(&Part::Variable(variable))
    }

    /// Returns the value of a header for a request, or `None` if the request lacks one of its variables.
    pub(crate) fn fill_from(&self, request: &HttpRequest) -> Option<String> {
        let to_text = |part: &Part| match part {
            Part::Text(text) => Some(text.clone()),
            Part::Variable(Variable::Id) => request.id.clone(),
            Part::Variable(Variable::Key) => request.key.clone().map(|key| super::Scalar(key).to_string()),
            Part::Variable(Variable::SecondKey) => None,
        };
        self.parts.iter().map(to_text).collect()
    }

    fn fill(&self, values: &Values) -> String {
        let to_text = |part: &Part| match part {
            Part::Text(text) => text.clone(),
            Part::Variable(Variable::Id) => values.id.to_string(),
            Part::Variable(Variable::Key) => values.key.to_string(),
            Part::Variable(Variable::SecondKey) => values.second_key.to_string(),
        };
        self.parts.iter().map(to_text).collect()
    }
}

impl TryFrom<String> for RequestTemplate {
    type Error = String;

    fn try_from(text: String) -> Result<RequestTemplate, String> {
        let (method, rest) = split_first_word(text.trim());
        let (path, body) = split_first_word(rest);
        validate_target(method, path)?;
        if body.starts_with("HTTP/1.") {
            return Err(
                "all that follows the path is the body; remove the version, and write headers in `headers`"
                    .to_owned(),
            );
        }
        if matches!(method, "GET" | "HEAD") && !body.is_empty() && !body.starts_with('{') {
            return Err(
                "all that follows the path is the body; for a space in the path, write %20".to_owned()
            );
        }
        Ok(RequestTemplate {
            method: method.to_owned(),
            path: path.to_owned().try_into()?,
            body: body.to_owned().try_into()?,
        })
    }
}

fn split_first_word(text: &str) -> (&str, &str) {
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}

/// Returns whether a text is meant as a request, even as a wrong one, and not as a shell command.
pub(super) fn looks_like_request(text: &str) -> bool {
    let (first, _) = split_first_word(text.trim());
    METHODS.contains(&first) || first.eq_ignore_ascii_case("get") || first.starts_with("http://")
}

impl RequestTemplate {
    /// Returns the `type` of its requests.
    pub(crate) fn kind(&self) -> String {
        format!("{} {}", self.method, self.path.source)
    }

    pub(super) fn has(&self, variable: Variable) -> bool {
        self.path.has(variable) || self.body.has(variable)
    }

    pub(crate) fn has_key(&self) -> bool {
        self.has(Variable::Key) || self.has(Variable::SecondKey)
    }

    pub(super) fn is_write(&self) -> bool {
        is_write(&self.method)
    }

    /// Returns the request without its fields `id` and `key`, which also depend on the headers.
    pub(super) fn fill(&self, values: &Values) -> HttpRequest {
        HttpRequest {
            kind: self.kind(),
            method: self.method.clone(),
            path: self.path.fill(values),
            body: self.body.fill(values),
            is_marked: true,
            ..HttpRequest::default()
        }
    }

    /// Checks that a body which begins like JSON is JSON.
    pub(super) fn validate_json(&self) -> Result<(), String> {
        let body = self.body.fill(&Values { id: RequestId::Load(0), key: 1, second_key: 2 });
        match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
            Err(error) if body.starts_with(['{', '[']) => Err(format!(
                "the body is not JSON ({error}); write keys, texts and \"$ID\" in double quotes. For another format, set Content-Type in `headers`"
            )),
            Ok(_) | Err(_) => Ok(()),
        }
    }
}
