//! Templates of HTTP requests, such as `POST /orders {"key": "$ID"}`, and the values of their variables.
//!
//! This module does not decide which requests a run has.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use rumormill_node::base::hash::IndexMap;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::http::{HttpRequest, METHODS, Selector, Statuses, is_write, validate_target};

mod flow;
mod text;

pub use flow::Flow;
pub(super) use text::is_name;
pub use text::{NamedValue, Syntax, TextTemplate};

/// In the request of a check, the value that `next` has selected in the page before.
pub const NEXT: &str = "NEXT";

/// In the request of a check, the number of the page, from 1.
pub const PAGE: &str = "PAGE";

/// In the request of a check, the number of the page, from 0.
pub const PAGE0: &str = "PAGE0";

/// In the request of a check, the number of records in the pages before.
pub const OFFSET: &str = "OFFSET";

/// The names with which a request counts through the pages of a listing.
pub const COUNTERS: [&str; 3] = [PAGE, PAGE0, OFFSET];

/// The number in the id of the first final request. No load has that many requests.
const FIRST_FINAL_ID: usize = 50_000;

/// The numbers in the ids of probes.
const PROBE_IDS: Range<usize> = 90_000..100_000;

/// The value of `$ID`. All ids have the same length, so none is a part of another.
#[derive(Clone, Copy)]
pub enum RequestId {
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

/// A method, a path and perhaps a body, with spaces between them, and what its response must be.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestTemplate {
    pub(super) method: String,
    pub(super) path: TextTemplate,
    body: TextTemplate,
    pub(super) headers: IndexMap<String, TextTemplate>,
    pub(super) keep: IndexMap<String, Selector>,
    pub(super) ok: Option<Statuses>,
    pub(super) unless: Option<Selector>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
struct TemplateKeys {
    /// The request, such as 'POST /notes {"title": "$ID"}'.
    send: String,
    /// Names for values of the response, which later requests can use.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, Selector>", !default)]
    keep: IndexMap<String, Selector>,
    /// The statuses that acknowledge this request, in place of `clients.ok`.
    ok: Option<Statuses>,
    /// A value that makes the outcome unknown, in place of `clients.unless`.
    unless: Option<Selector>,
    /// Headers that add to `clients.headers`, or replace them.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, TextTemplate>", !default)]
    headers: IndexMap<String, TextTemplate>,
}

impl Values {
    /// Values for a request whose variables do not matter.
    pub(super) const SAMPLE: Values = Values { id: RequestId::Load(0), key: 1, second_key: 2 };

    fn to_text(&self, variable: Variable) -> String {
        match variable {
            Variable::Id => self.id.to_string(),
            Variable::Key => self.key.to_string(),
            Variable::SecondKey => self.second_key.to_string(),
        }
    }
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
pub fn is_generated_id(id: &str) -> bool {
    id.strip_prefix("id")
        .is_some_and(|digits| digits.len() == 5 && digits.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Returns the `$ID` of a request, which is given as JSON.
pub fn find_generated_id(request: &str) -> Option<String> {
    HttpRequest::from_json(request)?.id.filter(|id| is_generated_id(id))
}

impl TryFrom<String> for RequestTemplate {
    type Error = String;

    fn try_from(text: String) -> Result<RequestTemplate, String> {
        let (method, rest) = split_first_word(text.trim());
        let (path, body) = split_first_word(rest);
        let path = TextTemplate::try_from(path.to_owned());

        // A path may be a link that a response has had.
        let is_link = path.as_ref().is_ok_and(|path| path.split_first_name().is_some());
        validate_target(method, if is_link { "/" } else { rest })?;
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
            path: path?,
            body: body.to_owned().try_into()?,
            headers: IndexMap::default(),
            keep: IndexMap::default(),
            ok: None,
            unless: None,
        })
    }
}

impl<'de> Deserialize<'de> for RequestTemplate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RequestTemplate, D::Error> {
        deserializer.deserialize_any(TemplateVisitor)
    }
}

struct TemplateVisitor;

impl<'de> Visitor<'de> for TemplateVisitor {
    type Value = RequestTemplate;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a request such as 'GET /orders', or a table with `send`")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<RequestTemplate, E> {
        text.to_owned().try_into().map_err(E::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<RequestTemplate, A::Error> {
        let TemplateKeys { send, keep, ok, unless, headers } =
            TemplateKeys::deserialize(MapAccessDeserializer::new(table))?;
        Ok(RequestTemplate { headers, keep, ok, unless, ..self.visit_str::<A::Error>(&send)? })
    }
}

impl JsonSchema for RequestTemplate {
    fn schema_name() -> Cow<'static, str> {
        "RequestTemplate".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "string" }, generator.subschema_for::<TemplateKeys>()] })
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
    pub fn kind(&self) -> String {
        format!("{} {}", self.method, self.path.source)
    }

    /// Returns the path, the body and the values of its own headers.
    pub(super) fn texts(&self) -> impl Iterator<Item = &TextTemplate> {
        [&self.path, &self.body].into_iter().chain(self.headers.values())
    }

    /// Returns the names of the values that only the client knows.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.texts().flat_map(TextTemplate::names)
    }

    /// Returns whether the path or the body has the variable.
    pub(super) fn has(&self, variable: Variable) -> bool {
        self.path.has(variable) || self.body.has(variable)
    }

    pub fn has_key(&self) -> bool {
        self.has(Variable::Key) || self.has(Variable::SecondKey)
    }

    pub(super) fn is_write(&self) -> bool {
        is_write(&self.method)
    }

    pub(super) fn fill(&self, values: &Values) -> HttpRequest {
        let is_template = self.names().next().is_some();
        let fill =
            |text: &TextTemplate| if is_template { text.fill_partly(values) } else { text.fill(values) };
        HttpRequest {
            kind: self.kind(),
            method: self.method.clone(),
            path: fill(&self.path),
            body: fill(&self.body),
            headers: self.headers.iter().map(|(name, value)| (name.clone(), fill(value))).collect(),
            is_template,
            keep: self.keep.clone(),
            ok: self.ok.clone(),
            unless: self.unless.clone(),
            ..HttpRequest::default()
        }
    }

    /// Checks that a body which begins like JSON is JSON.
    pub(super) fn validate_json(&self) -> Result<(), String> {
        let body = TextTemplate::try_from(self.body.fill_partly(&Values::SAMPLE))?;
        let body = body.render(&HttpRequest::default(), &|_| Some(NamedValue::new(1)), Syntax::Json)?;
        match serde_json::from_str::<serde::de::IgnoredAny>(&body) {
            Err(error) if body.starts_with(['{', '[']) => Err(format!(
                "the body is not JSON ({error}); write keys, texts and \"$ID\" in double quotes. For another format, set Content-Type in `headers`"
            )),
            Ok(_) | Err(_) => Ok(()),
        }
    }
}
