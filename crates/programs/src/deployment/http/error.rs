//! How a request of the built-in client has failed.
//!
//! An error of a history has only a code and a text. So that text has words for people, and then the error as
//! JSON, which no report shows.

use std::fmt;

use rumormill_node::node::{ErrorCode, Rejection};
use serde::{Deserialize, Serialize};

use super::HttpRequest;

/// Stands between the words of a rejection and its data; see [`Rejection::words`].
const DATA_SEPARATOR: char = '\u{1e}';

/// The words for an answer that is a record of TLS.
pub const SPEAKS_TLS: &str = "the port speaks TLS";

/// The failure of the last attempt at a request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct HttpError {
    pub stage: Stage,
    pub cause: Cause,
}

/// The request that has failed. Numbers count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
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

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// A response that is no success. `location` is the target of a redirection.
    Response {
        objection: Objection,
        status: u16,
        reason: Box<str>,
        location: Option<String>,
        body: Box<str>,
    },
    NoResponse(Silence),
}

/// Why no complete response has arrived.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Silence {
    Reset,
    Closed,
    /// The answer is a record of TLS.
    Tls,
    /// A reason on which nothing depends, in words.
    Other(String),
}

/// Why a response is no success.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Objection {
    Status,
    Unless,
    /// `unless` cannot read its body, which may have been cut.
    Unreadable,
    /// It redirects to the login page.
    LoginPage,
    /// It lacks the value that `keep` has this name for.
    NoValue(String),
}

impl HttpError {
    /// Returns the error of a request, which is given as JSON, or `None` if it does not come from the
    /// built-in client.
    pub fn of(request: &str, rejection: &Rejection) -> Option<HttpError> {
        HttpRequest::from_json(request)?;
        serde_json::from_str(rejection.text.rsplit_once(DATA_SEPARATOR)?.1).ok()
    }

    /// Returns the form in which a history has the error.
    pub fn to_rejection(&self, code: ErrorCode) -> Rejection {
        let data = serde_json::to_string(self).expect("an error has only texts and numbers");
        Rejection { code, text: format!("{self}{DATA_SEPARATOR}{data}") }
    }

    pub fn status(&self) -> Option<u16> {
        self.cause.status()
    }

    pub fn is_refusal(&self) -> bool {
        self.cause.is_refusal()
    }
}

impl Cause {
    pub fn status(&self) -> Option<u16> {
        match self {
            Cause::Response { status, .. } => Some(*status),
            Cause::NoResponse(_) => None,
        }
    }

    pub fn objection(&self) -> Option<&Objection> {
        match self {
            Cause::Response { objection, .. } => Some(objection),
            Cause::NoResponse(_) => None,
        }
    }

    /// Returns whether the server has declined or redirected the request.
    /// With 408 and 499 it has only stopped waiting.
    pub fn is_refusal(&self) -> bool {
        self.status().is_some_and(|status| status < 499 && status != 408)
            && self.objection() != Some(&Objection::Unreadable)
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
            Cause::NoResponse(silence) => {
                let words = match silence {
                    Silence::Reset => "connection reset",
                    Silence::Closed => "the server closed the connection",
                    Silence::Tls => SPEAKS_TLS,
                    Silence::Other(words) => words,
                };
                write!(f, "no HTTP response: {words}")
            }
            Cause::Response { objection, status, reason, location, body } => {
                match objection {
                    Objection::Status => {}
                    Objection::Unless => f.write_str("a match of `unless` in ")?,
                    Objection::Unreadable => f.write_str("a body that `unless` cannot read in ")?,
                    Objection::LoginPage => f.write_str("the login page by ")?,
                    Objection::NoValue(name) => write!(f, "no value for ${name} in ")?,
                }

                f.write_str(format!("HTTP {status} {reason}").trim_end())?;
                if let Some(location) = location {
                    write!(f, " to {location}")?;
                }

                if body.is_empty() { Ok(()) } else { write!(f, ": {body}") }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_read_from_its_data_whatever_the_server_has_said() {
        let request = HttpRequest { is_marked: true, ..HttpRequest::default() }.to_json();
        let said = "an error at page 7: HTTP 500\u{1e}{}";
        let cause = Cause::Response {
            objection: Objection::Status,
            status: 404,
            reason: "Not: found".into(),
            location: None,
            body: said.into(),
        };

        let error = HttpError { stage: Stage::InDoubt(2), cause };
        let rejection = error.to_rejection(ErrorCode::Crash);
        assert_eq!(
            rejection.words(),
            format!("an unknown outcome at request 2: HTTP 404 Not: found: {said}")
        );

        assert_eq!(HttpError::of(&request, &rejection), Some(error));

        let only_words = Rejection { text: rejection.words().to_owned(), ..rejection };
        assert_eq!(HttpError::of(&request, &only_words), None);
    }
}
