//! Makes the attempts at one request, and decides whether one that has failed can have had an effect.
//!
//! This module knows neither sessions nor flows.

use std::io::{self, ErrorKind, Write as _};
use std::net::ToSocketAddrs as _;
use std::time::{Duration, Instant};

use rumormill_node::base::text::truncate_chars;
use rumormill_node::node::ErrorCode;

use super::HttpClient;
use super::connection::Connection;
use super::encoding::Message;
use super::response::{Response, TLS_ERROR};
use crate::deployment::http::{Cause, HttpRequest, Objection, Silence, to_one_line};
use crate::process::read_clock;

/// Pause before the first retry. It doubles with each further one.
const FIRST_BACKOFF: Duration = Duration::from_millis(100);

/// Maximum length of the body of an error, in characters.
const MAX_ERROR_CHARS: usize = 4096;

/// Maximum length of an error in the log, in characters.
const MAX_LOGGED_CHARS: usize = 100;

/// The connection of a client, which stays open between requests.
pub(super) struct Transport<'a> {
    settings: &'a HttpClient,
    connection: Option<Connection>,
}

/// A request or an attempt that has not succeeded.
pub(super) struct Failure {
    pub(super) cause: Cause,
    pub(super) may_have_effect: bool,
}

impl Failure {
    pub(super) fn to_code(&self) -> ErrorCode {
        if self.may_have_effect { ErrorCode::Crash } else { ErrorCode::TemporarilyUnavailable }
    }
}

impl<'a> Transport<'a> {
    pub(super) fn new(settings: &'a HttpClient) -> Transport<'a> {
        Transport { settings, connection: None }
    }

    /// Repeats a request until it gets an answer or has no retries left, and returns the outcome of the last
    /// attempt.
    pub(super) fn send(
        &mut self,
        request: &HttpRequest,
        message: &Message,
        is_ok: &dyn Fn(u16) -> bool,
    ) -> Result<Response, Failure> {
        let share = self.settings.timeout / (self.settings.retries + 1);
        let mut backoff = FIRST_BACKOFF.min(share / 4);
        let mut may_have_effect = false;
        let mut attempt_count = 0;
        loop {
            attempt_count += 1;
            let is_last = attempt_count > self.settings.retries;

            // The simulator ends the last attempt, because it gives final requests and probes more time.
            let deadline = (!is_last).then(|| read_clock() + share - backoff);
            let failure = match self.attempt(request, message, deadline) {
                Ok(response) => {
                    let is_temporary =
                        matches!(response.status, 408 | 429 | 499..) && !is_ok(response.status);
                    if is_last || !is_temporary {
                        return Ok(Response { is_repeated: may_have_effect, ..response });
                    }
                    self.to_failure(request, &response, Objection::Status)
                }
                Err(failure) => failure,
            };

            may_have_effect |= failure.may_have_effect;
            if is_last {
                return Err(Failure { may_have_effect, ..failure });
            }

            let name = request.id.as_ref().unwrap_or(&request.kind);
            let line = format!(
                "attempt {attempt_count} of {name} failed: {}\n",
                truncate_chars(&to_one_line(&failure.cause.to_string()), MAX_LOGGED_CHARS)
            );
            _ = io::stderr().write_all(line.as_bytes());
            std::thread::sleep(backoff);
            backoff = (2 * backoff).min(share / 4);
        }
    }

    /// Returns the failure for a response that is no success.
    pub(super) fn to_failure(
        &self,
        request: &HttpRequest,
        response: &Response,
        objection: Objection,
    ) -> Failure {
        let status = response.status;
        let is_declined = objection == Objection::Status
            && (400..499).contains(&status)
            && status != 408
            && !self.may_answer_duplicate(request, status);

        let location = if (300..400).contains(&status) { response.find_header("location") } else { None };
        let cause = Cause::Response {
            objection,
            status,
            reason: response.reason.as_str().into(),
            location: location.map(str::to_owned),
            body: truncate_chars(response.body.trim(), MAX_ERROR_CHARS).into(),
        };

        Failure { cause, may_have_effect: response.is_repeated || !is_declined }
    }

    /// Sends a request once.
    /// Even on a stale connection it is not sent again, because a server may not expect it twice.
    fn attempt(
        &mut self,
        request: &HttpRequest,
        message: &Message,
        deadline: Option<Instant>,
    ) -> Result<Response, Failure> {
        let mut connection = (self.connect(deadline))
            .map_err(|error| Failure { cause: to_cause(&error), may_have_effect: false })?;
        let response = connection
            .exchange(&request.method, &message.bytes, deadline)
            .map_err(|error| Failure { cause: to_cause(&error), may_have_effect: true })?;
        if response.keeps_connection && !message.asks_to_close {
            self.connection = Some(connection);
        }
        Ok(Response { path: message.path.clone(), ..response })
    }

    /// Returns the open connection, or a new one if the server has closed it.
    fn connect(&mut self, deadline: Option<Instant>) -> io::Result<Connection> {
        if let Some(connection) = self.connection.take().filter(Connection::is_idle) {
            return Ok(connection);
        }
        let HttpClient { host, port, .. } = self.settings;
        let address = (host.as_str(), *port).to_socket_addrs().ok().and_then(|mut all| all.next());
        let address = address.ok_or_else(|| io::Error::other("the look-up of the host failed"))?;
        Connection::open(address, deadline)
    }

    /// Returns whether a proxy may have repeated the request after it had its effect, and the status may
    /// refer to the repetition.
    fn may_answer_duplicate(&self, request: &HttpRequest, status: u16) -> bool {
        match status {
            // With `retries`, the user has said that any request may be repeated.
            409 | 412 => {
                (self.settings.may_be_proxy && self.settings.retries > 0)
                    || matches!(request.method.as_str(), "PUT" | "DELETE")
            }
            404 | 410 => request.method == "DELETE",
            _ => false,
        }
    }
}

/// The words become a part of the digest, so they must not depend on the C library.
fn to_cause(error: &io::Error) -> Cause {
    Cause::NoResponse(match error.kind() {
        ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => Silence::Reset,
        ErrorKind::UnexpectedEof => Silence::Closed,
        TLS_ERROR => Silence::Tls,
        ErrorKind::ConnectionRefused => Silence::Other("connection refused".to_owned()),
        ErrorKind::TimedOut | ErrorKind::WouldBlock => Silence::Other("timed out".to_owned()),
        ErrorKind::Other => Silence::Other(error.to_string()),
        kind => Silence::Other(kind.to_string()),
    })
}
