//! The built-in HTTP client: this executable, traced like any other client. It reads one request on each line, and prints one response.
//!
//! It decides what is retried, and whether a request that failed can have had an effect. It knows nothing of the simulator.

use std::ffi::OsString;
use std::io::{self, Write};
use std::net::ToSocketAddrs as _;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::guard::CURRENT_EXE;
use super::program::Program;
use super::read_clock;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::text::truncate_chars;
use crate::base::time::Span;
use crate::deployment::Deployment;
use crate::deployment::http::{HttpError, HttpRequest, HttpResponse, is_write, to_one_line, validate_header};
use crate::deployment::templates::TextTemplate;
use crate::node::ErrorCode;

mod connection;
mod response;

use connection::Connection;
use response::Response;

/// The first argument with which this executable becomes the client. Its settings follow.
const COMMAND: &str = "http-client";

/// Pause before the first retry. It doubles with each further one.
const FIRST_BACKOFF: Duration = Duration::from_millis(100);

/// Maximum length of the body of an error, in characters.
const MAX_ERROR_CHARS: usize = 4096;

/// Maximum length of an error in the log, in characters.
const MAX_LOGGED_CHARS: usize = 100;

/// A client of one node. Its settings travel to its process as JSON.
#[derive(Serialize, Deserialize)]
pub(crate) struct HttpClient {
    host: String,
    port: u16,
    retries: u32,
    /// Whether the node may pass requests on to another role.
    may_be_proxy: bool,
    /// The time for all attempts at a request.
    timeout: Duration,
    headers: IndexMap<String, TextTemplate>,
    #[serde(skip)]
    connection: Option<Connection>,
}

/// An attempt that has not succeeded.
struct FailedAttempt {
    error: HttpError,
    may_have_effect: bool,
}

impl HttpClient {
    /// Returns the program of a client that talks to `node`, or `None` if the clients are the user's own.
    pub(super) fn to_program(deployment: &Deployment, node: NodeId, timeout: Span) -> Option<Program> {
        let clients = &deployment.clients;
        let client = HttpClient {
            host: node.to_string(),
            port: clients.http?,
            retries: clients.retries,
            may_be_proxy: deployment.roles.len() > 1,
            timeout: Duration::from_nanos(timeout.as_nanos()),
            headers: clients.headers.clone(),
            connection: None,
        };
        let settings = serde_json::to_string(&client).expect("the settings are texts and numbers");
        Some(Program::supervised(CURRENT_EXE.into(), vec![COMMAND.to_owned(), settings]))
    }

    /// Returns the client that the arguments of this process describe, if they are those of [`Self::to_program`].
    pub(crate) fn from_arguments(words: &[OsString]) -> Option<HttpClient> {
        match words {
            [_, command, settings] if command == COMMAND => serde_json::from_str(settings.to_str()?).ok(),
            _ => None,
        }
    }

    /// Sends the requests on stdin, until that ends.
    pub(crate) fn serve(mut self, out: &mut dyn Write) -> io::Result<()> {
        for line in io::stdin().lines() {
            let request = serde_json::from_str(&line?).map_err(|error| error.to_string());
            let response = match request.and_then(|request| Ok((self.encode(&request)?, request))) {
                Ok((bytes, request)) => self.send(&request, &bytes),
                Err(text) => {
                    format_error(ErrorCode::MalformedRequest, &format!("this is no HTTP request: {text}"))
                }
            };
            out.write_all((response + "\n").as_bytes())?;
            out.flush()?;
        }
        Ok(())
    }

    fn encode(&self, request: &HttpRequest) -> Result<Vec<u8>, String> {
        request.validate()?;
        let host = if self.port == 80 { self.host.clone() } else { format!("{}:{}", self.host, self.port) };
        let mut headers = vec![("Host", host), ("Accept", "*/*".to_owned())];
        if is_write(&request.method) || !request.body.is_empty() {
            headers.push(("Content-Length", request.body.len().to_string()));
        }
        if !request.body.is_empty() {
            headers.push(("Content-Type", choose_content_type(&request.body).to_owned()));
        }
        let shared = self.headers.iter().filter_map(|(name, value)| Some((name, value.fill_from(request)?)));
        for (name, value) in shared.chain(request.headers.iter().map(|(name, value)| (name, value.clone()))) {
            validate_header(name, &value)?;
            headers.retain(|(other, _)| !other.eq_ignore_ascii_case(name));
            headers.push((name, value));
        }

        let lines: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        Ok(format!(
            "{} {} HTTP/1.1\r\n{lines}\r\n{}",
            request.method,
            escape_path(&request.path),
            request.body
        )
        .into_bytes())
    }

    /// Makes the attempts at a request, and returns the line for its outcome.
    fn send(&mut self, request: &HttpRequest, bytes: &[u8]) -> String {
        let share = self.timeout / (self.retries + 1);
        let mut backoff = FIRST_BACKOFF.min(share / 4);
        let mut may_have_effect = false;
        let mut attempt_count = 0;
        loop {
            attempt_count += 1;
            let is_last = attempt_count > self.retries;
            // The simulator ends the last attempt, because it gives final requests and probes more time.
            let deadline = (!is_last).then(|| read_clock() + share - backoff);
            let failure = match self.attempt(request, bytes, deadline) {
                Ok(response) => return serde_json::to_string(&response).expect("a response is JSON"),
                Err(failure) => failure,
            };
            may_have_effect |= failure.may_have_effect;

            let text = failure.error.to_string();
            if is_last || (failure.error.is_refusal() && failure.error.status() != Some(429)) {
                let code = if may_have_effect { ErrorCode::Crash } else { ErrorCode::TemporarilyUnavailable };
                return format_error(code, &text);
            }
            let name = request.id.as_ref().unwrap_or(&request.kind);
            let line = format!(
                "attempt {attempt_count} of {name} failed: {}\n",
                truncate_chars(&to_one_line(&text), MAX_LOGGED_CHARS)
            );
            _ = io::stderr().write_all(line.as_bytes());
            std::thread::sleep(backoff);
            backoff = (2 * backoff).min(share / 4);
        }
    }

    /// Sends a request once. Even on a stale connection it is not sent again, because a server may not expect it twice.
    fn attempt(
        &mut self,
        request: &HttpRequest,
        bytes: &[u8],
        deadline: Option<Instant>,
    ) -> Result<HttpResponse, FailedAttempt> {
        let mut connection = (self.connect(deadline))
            .map_err(|error| FailedAttempt { error: to_http_error(&error), may_have_effect: false })?;
        let Response { status, reason, body, is_truncated, keeps_connection } = connection
            .exchange(&request.method, bytes, deadline)
            .map_err(|error| FailedAttempt { error: to_http_error(&error), may_have_effect: true })?;
        if keeps_connection && !self.asks_to_close(request) {
            self.connection = Some(connection);
        }

        if (200..300).contains(&status) {
            return Ok(HttpResponse { status, body, is_truncated });
        }
        let error = HttpError::Status {
            status,
            reason,
            body: truncate_chars(body.trim(), MAX_ERROR_CHARS).into_owned(),
        };
        let is_declined = error.is_refusal() && status >= 400 && !self.may_answer_duplicate(request, status);
        Err(FailedAttempt { error, may_have_effect: !is_declined })
    }

    /// Returns the open connection, or a new one if the server has closed it.
    fn connect(&mut self, deadline: Option<Instant>) -> io::Result<Connection> {
        if let Some(connection) = self.connection.take().filter(Connection::is_idle) {
            return Ok(connection);
        }
        let address = (self.host.as_str(), self.port).to_socket_addrs().ok().and_then(|mut all| all.next());
        let address = address.ok_or_else(|| io::Error::other("the look-up of the host failed"))?;
        Connection::open(address, deadline)
    }

    fn asks_to_close(&self, request: &HttpRequest) -> bool {
        let is_close = |name: &str, value: &str| {
            name.eq_ignore_ascii_case("connection") && value.eq_ignore_ascii_case("close")
        };
        request.headers.iter().any(|(name, value)| is_close(name, value))
            || self
                .headers
                .iter()
                .any(|(name, value)| is_close(name, &value.fill_from(request).unwrap_or_default()))
    }

    /// Returns whether a proxy may have repeated the request after it had its effect, and the status may refer to the repetition.
    fn may_answer_duplicate(&self, request: &HttpRequest, status: u16) -> bool {
        match status {
            // With `retries`, the user has said that any request may be repeated.
            409 | 412 => {
                (self.may_be_proxy && self.retries > 0) || matches!(request.method.as_str(), "PUT" | "DELETE")
            }
            404 | 410 => request.method == "DELETE",
            _ => false,
        }
    }
}

fn format_error(code: ErrorCode, text: &str) -> String {
    json!({ "type": "error", "code": code.number(), "text": text }).to_string()
}

/// The words become a part of the digest, so they must not depend on the C library.
fn to_http_error(error: &io::Error) -> HttpError {
    use io::ErrorKind;
    HttpError::NoResponse(match error.kind() {
        ErrorKind::ConnectionRefused => "connection refused".to_owned(),
        ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => "connection reset".to_owned(),
        ErrorKind::TimedOut | ErrorKind::WouldBlock => "timed out".to_owned(),
        ErrorKind::UnexpectedEof => "the server closed the connection".to_owned(),
        ErrorKind::Other => error.to_string(),
        kind => kind.to_string(),
    })
}

fn choose_content_type(body: &str) -> &'static str {
    if body.starts_with(['{', '[', '"']) {
        "application/json"
    } else if body.contains('=') && !body.contains(char::is_whitespace) {
        "application/x-www-form-urlencoded"
    } else {
        "text/plain; charset=utf-8"
    }
}

/// Escapes the bytes that a request line must not have. Escapes that the path has already stay as they are.
fn escape_path(path: &str) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_graphic() && !br##""#<>\^`{|}"##.contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    path.bytes().map(escape).collect()
}
