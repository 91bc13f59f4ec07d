//! How a request of the built-in client has failed.
//!
//! An error of a history has only a code and a text, so this module defines that text, and reads it again.

use std::fmt;

use super::HttpRequest;
use crate::node::Rejection;

/// Begins the text of an error for which no complete response has arrived.
const NO_RESPONSE: &str = "no HTTP response: ";

/// The words for a connection that the server has reset.
pub(crate) const RESET: &str = "connection reset";

/// The words for a connection that has ended before the response.
pub(crate) const CLOSED: &str = "the server closed the connection";

/// The words for an answer that is a record of TLS.
pub(crate) const SPEAKS_TLS: &str = "the port speaks TLS";

/// The failure of the last attempt at a request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct HttpError {
    pub(crate) stage: Stage,
    pub(crate) cause: Cause,
}

/// The request that has failed. Numbers count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The only one, or the first one of a flow.
    /// The code of the error says whether it can have had an effect.
    First,
    /// A later request of a flow, which has had no effect. Those before it have succeeded.
    Failed(usize),
    /// A later request of a flow, which may have had an effect.
    InDoubt(usize),
    /// A later request of a flow in which an earlier attempt may still have an effect.
    AfterRetry(usize),
    /// A request of `login`, before this request of the flow.
    Login { number: usize, before: usize },
    /// A later page of a listing.
    Page(usize),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cause {
    /// A response that is no success. The reason contains no ": ".
    Response { objection: Objection, status: u16, reason: String, body: String },
    /// No complete response, with the words for why not.
    NoResponse(String),
}

/// Why a response is no success.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Objection {
    Status,
    Unless,
    /// It redirects to the login page.
    LoginPage,
    /// It lacks the value that `keep` has this name for.
    NoValue(String),
}

impl HttpError {
    /// Returns the error of a request, which is given as JSON, or `None` if it does not come from the
    /// built-in client.
    pub(crate) fn of(request: &str, rejection: &Rejection) -> Option<HttpError> {
        HttpRequest::from_json(request)?;
        HttpError::parse(&rejection.text)
    }

    fn parse(text: &str) -> Option<HttpError> {
        let (stage, text) = Stage::parse(text).unwrap_or((Stage::First, text));
        if let Some(words) = text.strip_prefix(NO_RESPONSE) {
            return Some(HttpError { stage, cause: Cause::NoResponse(words.to_owned()) });
        }

        let (before, text) =
            text.strip_prefix("HTTP ").map(|rest| ("", rest)).or(text.split_once(" HTTP "))?;
        let objection = match Vec::from_iter(before.split_whitespace())[..] {
            [] => Objection::Status,
            ["a", "match", "of", "`unless`", "in"] => Objection::Unless,
            ["the", "login", "page", "by"] => Objection::LoginPage,
            ["no", "value", "for", name, "in"] => Objection::NoValue(name.strip_prefix('$')?.to_owned()),
            _ => return None,
        };
        let (status, text) = text.split_at_checked(3)?;
        let (reason, body) = text.split_once(": ").unwrap_or((text, ""));
        let cause = Cause::Response {
            objection,
            status: status.parse().ok()?,
            reason: reason.trim().to_owned(),
            body: body.to_owned(),
        };
        Some(HttpError { stage, cause })
    }

    pub(crate) fn status(&self) -> Option<u16> {
        self.cause.status()
    }

    pub(crate) fn is_refusal(&self) -> bool {
        self.cause.is_refusal()
    }

    /// Returns the error with other words in place of those that the server has chosen.
    pub(crate) fn map_words(self, map: impl Fn(&str) -> String) -> HttpError {
        let cause = match self.cause {
            Cause::Response { objection, status, reason, body } => {
                Cause::Response { objection, status, reason: map(&reason), body: map(&body) }
            }
            Cause::NoResponse(words) => Cause::NoResponse(words),
        };
        HttpError { cause, ..self }
    }
}

impl Cause {
    pub(crate) fn status(&self) -> Option<u16> {
        match self {
            Cause::Response { status, .. } => Some(*status),
            Cause::NoResponse(_) => None,
        }
    }

    pub(crate) fn objection(&self) -> Option<&Objection> {
        match self {
            Cause::Response { objection, .. } => Some(objection),
            Cause::NoResponse(_) => None,
        }
    }

    /// Returns whether the server has declined or redirected the request.
    /// With 408 and 499 it has only stopped waiting.
    pub(crate) fn is_refusal(&self) -> bool {
        self.status().is_some_and(|status| status < 499 && status != 408)
    }
}

impl Stage {
    /// Returns the stage with which a text begins, and the rest of that text.
    fn parse(text: &str) -> Option<(Stage, &str)> {
        let (words, rest) = text.split_once(": ")?;
        let stage = match Vec::from_iter(words.split(' '))[..] {
            ["an", "error", "at", "request", number] => Stage::Failed(number.parse().ok()?),
            ["an", "unknown", "outcome", "at", "request", number] => Stage::InDoubt(number.parse().ok()?),
            ["an", "error", "at", "login", "request", number] => {
                Stage::Login { number: number.parse().ok()?, before: 1 }
            }
            ["an", "error", "at", "login", "request", number, "before", "request", before] => {
                Stage::Login { number: number.parse().ok()?, before: before.parse().ok()? }
            }
            ["an", "error", "after", "a", "retry", "at", "request", number] => {
                Stage::AfterRetry(number.parse().ok()?)
            }
            ["an", "error", "at", "page", number] => Stage::Page(number.parse().ok()?),
            _ => return None,
        };
        Some((stage, rest))
    }
}

/// Writes words that follow "got".
impl fmt::Display for HttpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stage {
            Stage::First => {}
            Stage::Failed(number) => write!(f, "an error at request {number}: ")?,
            Stage::InDoubt(number) => write!(f, "an unknown outcome at request {number}: ")?,
            Stage::Login { number, before: 1 } => write!(f, "an error at login request {number}: ")?,
            Stage::Login { number, before } => {
                write!(f, "an error at login request {number} before request {before}: ")?;
            }
            Stage::AfterRetry(number) => write!(f, "an error after a retry at request {number}: ")?,
            Stage::Page(number) => write!(f, "an error at page {number}: ")?,
        }
        self.cause.fmt(f)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::NoResponse(words) => write!(f, "{NO_RESPONSE}{words}"),
            Cause::Response { objection, status, reason, body } => {
                match objection {
                    Objection::Status => {}
                    Objection::Unless => f.write_str("a match of `unless` in ")?,
                    Objection::LoginPage => f.write_str("the login page by ")?,
                    Objection::NoValue(name) => write!(f, "no value for ${name} in ")?,
                }
                f.write_str(format!("HTTP {status} {reason}").trim_end())?;
                if body.is_empty() { Ok(()) } else { write!(f, ": {body}") }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_is_read_back_whatever_the_server_has_said() {
        let stages = [
            Stage::First,
            Stage::Failed(2),
            Stage::InDoubt(3),
            Stage::Login { number: 2, before: 1 },
            Stage::Login { number: 1, before: 4 },
            Stage::AfterRetry(2),
            Stage::Page(10),
        ];
        let objections =
            [Objection::Status, Objection::Unless, Objection::LoginPage, Objection::NoValue("HTTP".into())];
        let said = "an error at page 7: no value for $X in HTTP 500";
        let responses = objections.map(|objection| Cause::Response {
            objection,
            status: 200,
            reason: "HTTP 404".to_owned(),
            body: said.to_owned(),
        });
        for stage in stages {
            for cause in responses.iter().cloned().chain([Cause::NoResponse(said.to_owned())]) {
                let error = HttpError { stage, cause };
                assert_eq!(HttpError::parse(&error.to_string()), Some(error));
            }
        }
    }
}
