//! The requests, responses and errors of the built-in HTTP client, as scenarios and histories have them.
//!
//! This module knows neither templates nor connections.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::hash::IndexMap;
use crate::node::Rejection;

/// Maximum size of the body of a request or a response, in bytes.
pub(crate) const MAX_BODY_BYTES: usize = 1 << 20;

/// The methods that a request may have.
pub(super) const METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/// The headers that decide how messages are framed and encoded, which is up to the client.
const RESERVED_HEADERS: [&str; 4] = ["content-length", "transfer-encoding", "accept-encoding", "upgrade"];

/// Begins the text of an error for which no complete response has arrived.
const NO_RESPONSE: &str = "no HTTP response: ";

/// A request for the built-in client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct HttpRequest {
    /// What similar requests have in common, such as "PUT /names/$ID".
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) method: String,
    /// The path with its query.
    pub(crate) path: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) body: String,
    /// Headers that add to those of the system file, or replace them.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub(crate) headers: IndexMap<String, String>,
    /// The value of `$ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<String>,
    /// The value of `$KEY`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<serde_json::Value>,
    /// Tells it from a request that a user's load has printed for a user's client, which may have the same fields.
    #[serde(rename = "http", default)]
    pub(crate) is_marked: bool,
}

/// A response that counts as a success.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "http_ok")]
pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    pub(crate) body: String,
    /// Whether the body was longer than [`MAX_BODY_BYTES`].
    #[serde(rename = "truncated", default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_truncated: bool,
}

/// How the last attempt at a request has failed. An error of a history has only a code and a text, so this type defines that text.
#[derive(Debug, PartialEq)]
pub(crate) enum HttpError {
    /// A response with another status than 2xx. The reason contains no ": ".
    Status { status: u16, reason: String, body: String },
    /// No complete response, for this cause.
    NoResponse(String),
}

impl HttpRequest {
    /// Returns `None` if the JSON is another kind of request.
    pub(crate) fn from_json(json: &str) -> Option<HttpRequest> {
        serde_json::from_str::<HttpRequest>(json).ok().filter(|request| request.is_marked)
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a request has only texts and JSON")
    }

    /// Returns whether two requests ask for the same, whatever their types and headers are.
    pub(crate) fn is_same_as(&self, other: &HttpRequest) -> bool {
        self.method == other.method
            && self.path == other.path
            && self.body == other.body
            && self.key == other.key
    }

    /// Returns the id if neither the path nor the body has it.
    pub(crate) fn id_only_in_header(&self) -> Option<&str> {
        self.id.as_deref().filter(|id| !self.path.contains(id) && !self.body.contains(id))
    }

    /// Checks that the request can be sent.
    pub(crate) fn validate(&self) -> Result<(), String> {
        validate_target(&self.method, &self.path)?;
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
        let id = self.id_only_in_header().map(|id| format!(" ({id})")).unwrap_or_default();
        f.write_str(format!("{} {}{id} {}", self.method, self.path, to_one_line(&self.body)).trim_end())
    }
}

impl fmt::Display for HttpResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.status, to_one_line(&self.body)).trim_end())
    }
}

impl HttpError {
    /// Returns the error of a request, which is given as JSON, or `None` if it does not come from the built-in client.
    pub(crate) fn of(request: &str, rejection: &Rejection) -> Option<HttpError> {
        HttpRequest::from_json(request)?;
        if let Some(cause) = rejection.text.strip_prefix(NO_RESPONSE) {
            return Some(HttpError::NoResponse(cause.to_owned()));
        }
        let (status, rest) = rejection.text.strip_prefix("HTTP ")?.split_at_checked(3)?;
        let (reason, body) = rest.split_once(": ").unwrap_or((rest, ""));
        Some(HttpError::Status {
            status: status.parse().ok()?,
            reason: reason.trim().to_owned(),
            body: body.to_owned(),
        })
    }

    pub(crate) fn status(&self) -> Option<u16> {
        match self {
            HttpError::Status { status, .. } => Some(*status),
            HttpError::NoResponse(_) => None,
        }
    }

    /// Returns whether the server has declined or redirected the request. With 408 and 499 it has only stopped waiting.
    pub(crate) fn is_refusal(&self) -> bool {
        self.status().is_some_and(|status| (300..499).contains(&status) && status != 408)
    }
}

impl fmt::Display for HttpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HttpError::NoResponse(cause) => write!(f, "{NO_RESPONSE}{cause}"),
            HttpError::Status { status, reason, body } => {
                f.write_str(format!("HTTP {status} {reason}").trim_end())?;
                if body.is_empty() { Ok(()) } else { write!(f, ": {body}") }
            }
        }
    }
}

/// Returns whether an error is the deliberate answer of a working server.
///
/// For other clients, that is any definite error. But a refused connection is definite, too, and a conflict after a retry is not.
pub(crate) fn is_refusal(request: &str, rejection: &Rejection) -> bool {
    HttpError::of(request, rejection).map_or(rejection.code.is_definite(), |error| error.is_refusal())
}

/// Returns whether a request with this method stores something.
pub(crate) fn is_write(method: &str) -> bool {
    matches!(method, "POST" | "PUT" | "PATCH")
}

/// Replaces each run of white space by one space.
pub(crate) fn to_one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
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

pub(crate) fn validate_header(name: &str, value: &str) -> Result<(), String> {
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
