//! The built-in HTTP client: this executable, traced like any other client.
//! It reads one request on each line, and prints one response.
//!
//! This module sends the requests of a flow in order, and logs in when that is needed.
//! It knows nothing of the simulator.
//!
//! Faults and diagrams need no special case for it. Only this process fills in kept values and variables, so
//! no scenario contains a secret.

use std::ffi::OsString;
use std::io::{self, Write};
use std::time::Duration;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::node::{ErrorCode, Rejection};
use rumormill_node::time::Span;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::guard::CURRENT_EXE;
use super::program::Program;
use crate::deployment::Deployment;
use crate::deployment::http::{
    Cause, HttpError, HttpRequest, HttpResponse, Layout, Objection, Selector, Silence, Stage, Statuses,
    is_write,
};
use crate::deployment::templates::{NamedValue, TextTemplate};

mod attempts;
mod connection;
mod cookies;
mod encoding;
mod links;
mod pages;
mod response;
mod session;

use attempts::{Failure, Transport};
use encoding::Message;
use pages::{Pager, Turn};
use response::Response;
use session::Session;

/// The first argument with which this executable becomes the client. Its settings follow.
const COMMAND: &str = "http-client";

/// The line with which the client says that it has read a page, and asks for another. It is no response.
pub(super) const PAGE_LINE: &str = r#"{"progress":"page"}"#;

/// The values that requests have kept, by name.
type Kept = IndexMap<String, NamedValue>;

/// The settings of a client of one node. They travel to its process as JSON.
#[derive(Serialize, Deserialize)]
pub struct HttpClient {
    host: String,
    port: u16,
    retries: u32,
    /// Whether the node may pass requests on to another role.
    may_be_proxy: bool,
    /// The time for all attempts at a request.
    timeout: Duration,
    headers: IndexMap<String, TextTemplate>,
    login: Vec<HttpRequest>,
    ok: Option<Statuses>,
    unless: Option<Selector>,
    /// The variables of the environment that templates use.
    variables: Vec<String>,
}

/// A line with which the client names values that no file may show. It is no response.
#[derive(Serialize, Deserialize)]
pub(super) struct SecretsLine {
    pub(super) secrets: Vec<String>,
}

/// The line for a request that has not succeeded.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "error")]
pub(super) struct ErrorLine {
    code: u64,
    http: HttpError,
}

/// Why a request is sent, which decides what a success is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Load,
    Login,
    Listing,
}

/// A running client.
struct Sender<'a> {
    settings: &'a HttpClient,
    transport: Transport<'a>,
    session: Session<'a>,
    out: &'a mut dyn Write,
}

/// A request that has not succeeded, perhaps because of the login before it.
struct FailedStep {
    failure: Failure,
    /// The number of the request of `login` that has failed, from 1.
    login_number: Option<usize>,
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
            login: clients.list_login_requests(),
            ok: clients.ok.clone(),
            unless: clients.unless.clone(),
            variables: clients.secrets.keys().cloned().collect(),
        };

        let settings = serde_json::to_string(&client).expect("the settings are texts and numbers");
        Some(Program::supervised(CURRENT_EXE.into(), vec![COMMAND.to_owned(), settings]))
    }

    /// Returns the client that the arguments of this process describe, if they are those of
    /// [`Self::to_program`].
    pub fn from_arguments(words: &[OsString]) -> Option<HttpClient> {
        match words {
            [_, command, settings] if command == COMMAND => serde_json::from_str(settings.to_str()?).ok(),
            _ => None,
        }
    }

    /// Sends the requests on stdin, until that ends.
    pub fn serve(self, out: &mut dyn Write) -> io::Result<()> {
        let mut sender =
            Sender { settings: &self, transport: Transport::new(&self), session: Session::new(&self), out };
        for line in io::stdin().lines() {
            let request = serde_json::from_str::<HttpRequest>(&line?).map_err(|error| error.to_string());
            let response = match request.and_then(|request| request.validate().map(|()| request)) {
                Ok(request) => sender.answer(&request),
                Err(text) => {
                    let cause = Cause::NoResponse(Silence::Other(format!("this is no HTTP request: {text}")));
                    format_error(ErrorCode::MalformedRequest, HttpError { stage: Stage::First, cause })
                }
            };

            sender.print(response)?;
        }
        Ok(())
    }
}

impl SecretsLine {
    pub(super) fn parse(line: &[u8]) -> Option<SecretsLine> {
        if line.starts_with(b"{\"secrets\":") { serde_json::from_slice(line).ok() } else { None }
    }
}

impl ErrorLine {
    pub(super) fn parse(line: &[u8]) -> Option<Rejection> {
        if !line.starts_with(br#"{"type":"error","#) {
            return None;
        }
        let ErrorLine { code, http } = serde_json::from_slice(line).ok()?;
        Some(http.to_rejection(ErrorCode::from_number(code)?))
    }
}

impl Sender<'_> {
    fn print(&mut self, line: String) -> io::Result<()> {
        self.out.write_all((line + "\n").as_bytes())?;
        self.out.flush()
    }

    /// Returns the line for the outcome of a request or a flow.
    fn answer(&mut self, request: &HttpRequest) -> String {
        let result = match &request.listing {
            Some(layout) => self.read_listing(request, layout),
            None => self.send_flow(request),
        };
        match result {
            Ok(response) => serde_json::to_string(&response).expect("a response is JSON"),
            Err((code, error)) => format_error(code, error),
        }
    }

    /// Sends the requests of a flow, until one does not succeed.
    fn send_flow(&mut self, flow: &HttpRequest) -> Result<HttpResponse, (ErrorCode, HttpError)> {
        let mut kept = Kept::default();
        let mut last = HttpResponse::default();
        let mut has_changed_state = false;
        for (number, step) in (1..).zip(flow.steps()) {
            let step = HttpRequest { id: flow.id.clone(), key: flow.key.clone(), ..step.clone() };
            let response = self.send_logged_in(&step, &mut kept, Purpose::Load).map_err(|failed| {
                let may_have_effect = failed.failure.may_have_effect;
                let stage = match number {
                    1 => Stage::First,
                    _ if may_have_effect => Stage::InDoubt(number),
                    _ => Stage::Failed(number),
                };

                let code = if has_changed_state { ErrorCode::Crash } else { failed.failure.to_code() };
                let error = failed.into_error(stage, number);
                (
                    code,
                    if last.is_repeated {
                        HttpError { stage: Stage::AfterRetry(number), ..error }
                    } else {
                        error
                    },
                )
            })?;

            has_changed_state |= is_write(&step.method) || step.method == "DELETE";
            last = HttpResponse { is_repeated: last.is_repeated || response.is_repeated, ..response.into() };
        }
        Ok(last)
    }

    /// Reads a listing. One of several pages is read twice, which shows whether it has changed meanwhile.
    fn read_listing(
        &mut self,
        request: &HttpRequest,
        layout: &Layout,
    ) -> Result<HttpResponse, (ErrorCode, HttpError)> {
        let first = self.read_pages(request, layout)?;
        if !first.needs_confirmation() {
            return Ok(first.into_response());
        }
        self.print_progress();
        Ok(self.read_pages(request, layout)?.into_confirmation(first))
    }

    fn read_pages<'a>(
        &mut self,
        request: &'a HttpRequest,
        layout: &'a Layout,
    ) -> Result<Pager<'a>, (ErrorCode, HttpError)> {
        let mut pager = Pager::new(request, layout);
        loop {
            let (request, mut values) = pager.next_request();
            let turn = match self.send_logged_in(&request, &mut values, Purpose::Listing) {
                Ok(page) => pager.add_page(page),
                Err(failed) if failed.login_number.is_none() && pager.is_end(&failed.failure.cause) => {
                    Turn::End
                }
                Err(failed) => {
                    return Err((failed.failure.to_code(), failed.into_error(pager.stage(), 1)));
                }
            };

            if turn == Turn::End {
                return Ok(pager);
            }

            self.print_progress();
        }
    }

    /// Sends a request with a session.
    /// If that has ended, logs in again, and repeats a request that has had no effect.
    fn send_logged_in(
        &mut self,
        request: &HttpRequest,
        kept: &mut Kept,
        purpose: Purpose,
    ) -> Result<Response, FailedStep> {
        let is_new_session = self.log_in()?;
        let mut result = self.send(request, kept, purpose);
        if let Err(first) = &result
            && self.session.end_after(&first.cause)
            && !is_new_session
            && (!first.may_have_effect || matches!(request.method.as_str(), "GET" | "HEAD"))
        {
            self.log_in()?;
            result = self.send(request, kept, purpose);
            if let Err(second) = &result {
                self.session.end_after(&second.cause);
            }
        }

        result.map_err(|failure| FailedStep { failure, login_number: None })
    }

    /// Sends the requests of `login`, unless there is a session. Returns whether it has.
    fn log_in(&mut self) -> Result<bool, FailedStep> {
        if !self.session.is_needed() {
            return Ok(false);
        }

        self.session.reset();
        for (number, request) in (1..).zip(&self.settings.login) {
            let mut kept = Kept::default();
            let result = self.send(request, &mut kept, Purpose::Login);
            self.session.keep(kept);
            self.print_secrets();

            // What a login changes is no effect of the request that needs it.
            result.map_err(|failure| FailedStep {
                failure: Failure { may_have_effect: false, ..failure },
                login_number: Some(number),
            })?;
        }

        self.session.begin();
        Ok(true)
    }

    /// Sends one request with its retries, judges the response, and adds its values to `kept`.
    fn send(
        &mut self,
        request: &HttpRequest,
        kept: &mut Kept,
        purpose: Purpose,
    ) -> Result<Response, Failure> {
        let find_value = |name: &str| kept.get(name).cloned().or_else(|| self.session.find_value(name));
        let message = Message::new(self.settings, request, &find_value, &self.session).map_err(|words| {
            Failure { cause: Cause::NoResponse(Silence::Other(words)), may_have_effect: false }
        })?;

        let settings = self.settings;
        let is_ok = |status| is_acknowledged(settings, request, purpose, status);
        let response = self.transport.send(request, &message, &is_ok)?;
        self.session.take_cookies(&response);
        self.print_secrets();

        let mut objection = self.find_objection(request, &response, purpose);
        for (name, selector) in &request.keep {
            match self.session.select(selector, &response) {
                Some(value) => _ = kept.insert(name.clone(), value),
                None => _ = objection.get_or_insert_with(|| Objection::NoValue(name.clone())),
            }
        }

        match objection {
            Some(objection) => Err(self.transport.to_failure(request, &response, objection)),
            None => Ok(response),
        }
    }

    fn find_objection(
        &mut self,
        request: &HttpRequest,
        response: &Response,
        purpose: Purpose,
    ) -> Option<Objection> {
        if purpose == Purpose::Login && is_write(&request.method) {
            self.session.note_landing(request, response);
        }

        let unless = request.unless.as_ref().or(self.settings.unless.as_ref());
        if self.session.is_redirected_to_login(response) {
            Some(Objection::LoginPage)
        } else if !is_acknowledged(self.settings, request, purpose, response.status) {
            Some(Objection::Status)
        } else if unless.is_some_and(|selector| response.select_all(selector).iter().any(is_present)) {
            Some(Objection::Unless)
        } else if purpose == Purpose::Load
            && is_write(&request.method)
            && response.status < 300
            && unless.is_some_and(|selector| response.may_hide_value(selector))
        {
            Some(Objection::Unreadable)
        } else {
            None
        }
    }

    fn print_progress(&mut self) {
        // If stdout is broken, the response fails, too.
        _ = self.print(PAGE_LINE.to_owned());
    }

    fn print_secrets(&mut self) {
        let secrets = self.session.take_new_secrets();
        if !secrets.is_empty() {
            // If stdout is broken, the response fails, too.
            _ = self.print(serde_json::to_string(&SecretsLine { secrets }).expect("secrets are texts"));
        }
    }
}

impl FailedStep {
    /// Returns the error of the request with this number in its flow. `stage` is that request's own.
    fn into_error(self, stage: Stage, before: usize) -> HttpError {
        let stage = self.login_number.map_or(stage, |number| Stage::Login { number, before });
        HttpError { stage, cause: self.failure.cause }
    }
}

fn is_acknowledged(settings: &HttpClient, request: &HttpRequest, purpose: Purpose, status: u16) -> bool {
    if let Some(own) = &request.ok {
        return own.contains(status);
    }

    let is_success = (200..300).contains(&status);
    let is_listed = settings.ok.as_ref().map_or(is_success, |ok| ok.contains(status));
    match purpose {
        // The body of a redirection is no listing.
        Purpose::Listing => is_success,
        Purpose::Login => is_success || (is_write(&request.method) && matches!(status, 302 | 303)),
        Purpose::Load => is_listed || (is_success && matches!(request.method.as_str(), "GET" | "HEAD")),
    }
}

/// Returns whether a value says something.
/// Many servers send `"errors": []` or `"error": false` with a success.
pub(super) fn is_present(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_set) => *is_set,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    }
}

fn format_error(code: ErrorCode, http: HttpError) -> String {
    serde_json::to_string(&ErrorLine { code: code.number(), http }).expect("an error is JSON")
}
