//! The requests and responses of the built-in HTTP client, as scenarios and histories have them.
//!
//! This module knows neither templates nor connections.

use std::fmt;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::node::Rejection;
use serde::{Deserialize, Serialize};

mod error;
pub mod selector;
mod statuses;

pub use error::{Cause, HttpError, Objection, SPEAKS_TLS, Silence, Stage};
pub use selector::Selector;
pub use statuses::Statuses;

/// Maximum size of the body of a request or a response, in bytes.
pub const MAX_BODY_BYTES: usize = 1 << 20;

/// The methods that a request may have.
pub(super) const METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/// The headers that decide how messages are framed and encoded, which is up to the client.
const RESERVED_HEADERS: [&str; 4] = ["content-length", "transfer-encoding", "accept-encoding", "upgrade"];

/// The last segments of the paths with which forms delete a record.
const DELETE_WORDS: [&str; 3] = ["delete", "destroy", "remove"];

/// Maximum number of pages of a listing.
pub const MAX_PAGES: usize = 1_000;

/// Maximum size of all pages of a listing together, in bytes.
pub const MAX_LISTING_BYTES: usize = 3 << 20;

/// Stands between the types of a flow's requests in the type of the flow. No path of a template has a space.
pub const KIND_SEPARATOR: &str = ", ";

/// A request for the built-in client, perhaps with the rest of its flow.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpRequest {
    /// What similar requests have in common, such as "PUT /names/$ID". That of a flow names all its
    /// templates, even after shrinking has removed some.
    #[serde(rename = "type")]
    pub kind: String,
    pub method: String,
    /// The path with its query.
    pub path: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub body: String,
    /// Headers that add to those of the system file, or replace them.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub headers: IndexMap<String, String>,
    /// Whether the path, the body and the headers have names that the client fills in.
    /// A dollar sign is then `$$`.
    #[serde(rename = "template", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_template: bool,
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub keep: IndexMap<String, Selector>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ok: Option<Statuses>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unless: Option<Selector>,
    /// The further requests of a flow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub then: Vec<HttpRequest>,
    /// `Some` if a check reads the response. It is set for each run, and is no part of a saved failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listing: Option<Layout>,
    /// The value of `$ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The value of `$KEY`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<serde_json::Value>,
    /// Tells it from a request that a user's load has printed for a user's client, which may have the same
    /// fields.
    #[serde(rename = "http", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_marked: bool,
}

/// Where a listing has its ids and its next page.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ids: Option<Selector>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<Selector>,
}

/// A response that counts as a success. That of a flow is the one to its last request.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(tag = "type", rename = "http_ok")]
pub struct HttpResponse {
    pub status: u16,
    pub body: String,
    /// Whether the body was longer than [`MAX_BODY_BYTES`].
    #[serde(rename = "truncated", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_truncated: bool,
    /// The bodies of the further pages of a listing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pages: Vec<String>,
    /// All pages of a reading just before this one, if they may have had other records.
    #[serde(rename = "earlier", default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_pages: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gap: Option<Gap>,
    /// Whether an earlier attempt may have had an effect, or may still have one.
    #[serde(rename = "repeated", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_repeated: bool,
}

/// Why a response does not show the whole listing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gap {
    /// A body has this content coding, and could not be decoded.
    Encoded(String),
    /// There are more pages than [`MAX_PAGES`].
    TooManyPages,
    /// The pages are longer than [`MAX_LISTING_BYTES`], or one is longer than [`MAX_BODY_BYTES`].
    TooLong,
    /// The next page is one that has been read.
    Cycle,
    /// `next` has selected this value, which is no link.
    NoLink(String),
}

impl HttpRequest {
    /// Returns `None` if the JSON is another kind of request.
    pub fn from_json(json: &str) -> Option<HttpRequest> {
        serde_json::from_str::<HttpRequest>(json).ok().filter(|request| request.is_marked)
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a request has only texts and JSON")
    }

    /// Returns whether two requests ask for the same, whatever their types and headers are.
    pub fn is_same_as(&self, other: &HttpRequest) -> bool {
        self.method == other.method
            && self.path == other.path
            && self.body == other.body
            && self.key == other.key
            && self.then == other.then
    }

    /// Returns the requests of the flow.
    pub fn steps(&self) -> impl Iterator<Item = &HttpRequest> {
        std::iter::once(self).chain(&self.then)
    }

    /// Returns the type and the method of each request of the flow, including those that shrinking has
    /// removed.
    ///
    /// A form has no DELETE, so a later POST to a path such as /notes/7/delete counts as one.
    pub fn list_planned_steps(&self) -> Vec<(&str, &str)> {
        let named = self.kind.split(KIND_SEPARATOR).map(|kind| {
            let (method, _) = kind.split_once(' ')?;
            METHODS.contains(&method).then_some((kind, method))
        });

        let mut steps: Vec<_> = self.steps().map(|step| (&*step.kind, &*step.method)).collect();
        // A command or a person may have chosen any type.
        if let Some(named) = named.collect::<Option<Vec<_>>>()
            && named.len() >= steps.len()
            && named.iter().zip(&steps).all(|(named, step)| named.1 == step.1)
        {
            steps = named;
        }

        for (kind, method) in steps.iter_mut().skip(1) {
            if *method == "POST" && DELETE_WORDS.contains(&to_last_segment(kind)) {
                *method = "DELETE";
            }
        }
        steps
    }

    /// Returns the id if no path and no body has it.
    pub fn id_only_in_header(&self) -> Option<&str> {
        self.id
            .as_deref()
            .filter(|id| self.steps().all(|step| !step.path.contains(id) && !step.body.contains(id)))
    }

    /// Checks that the request can be sent.
    pub fn validate(&self) -> Result<(), String> {
        let is_link = self.is_template && self.path.starts_with('$');
        validate_target(&self.method, if is_link { "/" } else { &self.path })?;
        for step in &self.then {
            if !step.then.is_empty() {
                return Err("a request in `then` has no `then` of its own; write one list".to_owned());
            }
            step.validate()?;
        }

        if self.body.len() > MAX_BODY_BYTES {
            return Err("a body has at most 1 MiB; send a shorter one".to_owned());
        }
        if self.id.as_ref().is_some_and(|id| id.is_empty() || id.contains(char::is_control)) {
            return Err("`id` must be a text of printable characters".to_owned());
        }

        self.headers.iter().try_for_each(|(name, value)| validate_header(name, value))
    }
}

/// Writes the request like a template, and adds its id if that would not show.
impl fmt::Display for HttpRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = self.id_only_in_header().map_or_default(|id| format!(" ({id})"));
        f.write_str(format!("{} {}{id} {}", self.method, self.path, to_one_line(&self.body)).trim_end())?;
        self.then.iter().try_for_each(|step| write!(f, ", then {step}"))
    }
}

impl fmt::Display for HttpResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.status, to_one_line(&self.body)).trim_end())
    }
}

/// Returns whether an error is the deliberate answer of a working server.
///
/// For other clients, that is any definite error.
/// But a refused connection is definite, too, and a conflict after a retry is not.
pub fn is_refusal(request: &str, rejection: &Rejection) -> bool {
    HttpError::of(request, rejection).map_or(rejection.code.is_definite(), |error| error.is_refusal())
}

/// Returns whether a request with this method stores something.
pub fn is_write(method: &str) -> bool {
    matches!(method, "POST" | "PUT" | "PATCH")
}

/// Returns the type of a flow as a write: the types of those of its steps that store something.
/// Each step is a type and a method.
pub fn to_write_kind(steps: &[(&str, &str)]) -> String {
    let kinds = steps.iter().filter(|(_, method)| is_write(method)).map(|(kind, _)| *kind);
    kinds.collect::<Vec<_>>().join(KIND_SEPARATOR)
}

fn to_last_segment(kind: &str) -> &str {
    let path = kind.split('?').next().unwrap_or_default();
    path.trim_end_matches('/').rsplit('/').next().unwrap_or_default()
}

/// Returns whether a DELETE of this type is for the record of its flow.
/// `DELETE /cart` and `DELETE /notes/$NOTE/star` are not.
pub fn names_record(kind: &str, body: &str) -> bool {
    let last_segment = to_last_segment(kind);
    let query = kind.split_once('?').map_or("", |(_, query)| query);
    !body.is_empty()
        || DELETE_WORDS.contains(&last_segment)
        || last_segment.contains('$')
        || query.contains('$')
}

/// Returns the type of a body for which no header names one.
pub fn choose_content_type(body: &str) -> &'static str {
    if body.starts_with(['{', '[', '"']) {
        "application/json"
    } else if body.contains('=') && !body.contains(char::is_whitespace) {
        "application/x-www-form-urlencoded"
    } else {
        "text/plain; charset=utf-8"
    }
}

/// Returns a text that ends with a body, in one line.
/// Of a page of HTML it has the title, since its start says nothing.
pub fn to_quote(text: &str) -> String {
    let lowercase = text.to_ascii_lowercase();
    let find_title = || {
        let page = lowercase.find("<!doctype html").or(lowercase.find("<html"))?;
        let start = page + lowercase[page..].find("<title>")? + "<title>".len();
        let title = &text[start..start + lowercase[start..].find('<')?];
        Some(format!("{}a page with the title \"{}\"", &text[..page], title.trim()))
    };
    to_one_line(find_title().as_deref().unwrap_or(text))
}

/// Replaces each run of white space by one space.
pub fn to_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub(super) fn validate_target(method: &str, path: &str) -> Result<(), String> {
    if !METHODS.contains(&method) {
        return Err(format!(
            "a request begins with its method, as in 'GET /orders'; write one of {}",
            METHODS.join(", ")
        ));
    }

    if !path.starts_with('/') {
        return Err("the path must begin with /, as in 'GET /orders'; `talk_to` and `http` name the host and the port".to_owned());
    }
    Ok(())
}

pub fn validate_header(name: &str, value: &str) -> Result<(), String> {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) {
        return Err("the name of a header has only letters, digits, -, _ and dots".to_owned());
    }
    if RESERVED_HEADERS.iter().any(|reserved| name.eq_ignore_ascii_case(reserved)) {
        return Err(format!("the client frames and encodes messages itself; remove the header {name}"));
    }
    if value.contains(char::is_control) {
        return Err(format!("the header {name} has a line break or another control character; remove it"));
    }
    Ok(())
}
