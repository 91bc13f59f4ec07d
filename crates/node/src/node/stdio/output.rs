//! The output of a node that runs as a process: numbered messages for stdout, and log lines for stderr.
//! This module does not know the node.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::node::data_folder::DataError;
use crate::node::service::Service;
use crate::node::wire::{Envelope, Line, Payload as _, write_line};
use crate::node::{ErrorCode, Rejection};

/// A response that the host sends without involving the node's handlers.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum HostResponse {
    InitOk,
    TopologyOk,
    Error { code: u64, text: String },
}

/// Output of the host since the last call of `Stdio::take_output`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// Complete lines for stdout.
    pub lines: Vec<u8>,
    /// The host's lines for stderr.
    pub log: Vec<String>,
    /// The node's [notes](crate::node::Context::note), for stderr.
    pub notes: Vec<String>,
}

/// Buffers outgoing messages and assigns their `msg_id`s. Also counts the input lines that were ignored.
#[derive(Debug, Default)]
pub(super) struct Writer {
    next_msg_id: u64,
    pub(super) skipped: u64,
    pub(super) out: Output,
    pub(super) stores: Vec<PendingStore>,
}

/// A store that must finish before any later output leaves.
#[derive(Debug)]
pub(super) struct PendingStore {
    /// The lines for stdout since the previous store. They do not wait for this one.
    pub(super) lines_before: Vec<u8>,
    /// The state, or the error at which the host stops.
    pub(super) state: Result<Box<RawValue>, DataError>,
}

/// The sender of a request, and the request's `msg_id`. Without a `msg_id`, the sender expects no response.
#[derive(Clone, Debug)]
pub(super) struct Caller {
    pub(super) name: String,
    pub(super) msg_id: Option<RequestId>,
}

/// The `msg_id` of a request, which its response repeats.
#[derive(Clone, Debug)]
pub(super) enum RequestId {
    Number(u64),
    /// Any other JSON, such as `2.0` or `"2"`, as the sender has written it.
    Other(Box<RawValue>),
}

impl Caller {
    /// Returns the sender of a line. A reply is never answered, so its `msg_id` is dropped.
    pub(super) fn of(line: &Line<'_>) -> Caller {
        #[derive(Deserialize)]
        struct Header {
            msg_id: Box<RawValue>,
        }

        let parse_other = || {
            let Header { msg_id } = serde_json::from_str(line.body).ok()?;
            (msg_id.get() != "null").then_some(RequestId::Other(msg_id))
        };
        let msg_id =
            if line.is_reply { None } else { line.msg_id.map(RequestId::Number).or_else(parse_other) };
        Caller { name: line.src.clone().into_owned(), msg_id }
    }
}

impl Writer {
    /// Queues a store after the lines that were written so far, so that only later lines wait for it.
    pub(super) fn queue_store(&mut self, state: Result<Box<RawValue>, DataError>) {
        self.stores.push(PendingStore { lines_before: std::mem::take(&mut self.out.lines), state });
    }

    /// Writes a message with the next `msg_id`.
    pub(super) fn send(&mut self, src: &str, dest: &str, in_reply_to: Option<u64>, body: &str) {
        let msg_id = self.next_msg_id;
        write_line(&mut self.out.lines, Envelope { src, dest, in_reply_to, msg_id }, body);
        self.next_msg_id += 1;
    }

    /// Writes a request to a service, whose `msg_id` is the driver's number of that question.
    pub(super) fn ask(&mut self, src: &str, service: Service, question: u64, body: &str) {
        let envelope = Envelope { src, dest: service.name(), in_reply_to: None, msg_id: question };
        write_line(&mut self.out.lines, envelope, body);
    }

    pub(super) fn reply(&mut self, src: &str, caller: &Caller, response: &HostResponse) {
        self.reply_json(src, caller, &response.body());
    }

    /// Sends a response. If the caller expects none, that is logged.
    pub(super) fn reply_json(&mut self, src: &str, caller: &Caller, body: &str) {
        match &caller.msg_id {
            Some(RequestId::Number(msg_id)) => self.send(src, &caller.name, Some(*msg_id), body),
            Some(RequestId::Other(msg_id)) => {
                let fields = body.strip_suffix('}').expect("the body of a message is a JSON object");
                self.send(src, &caller.name, None, &format!("{fields}, \"in_reply_to\": {msg_id}}}"));
            }
            None => self.out.log.push(format!(
                "a request from {:?} was carried out, but gets no response, because it has no `msg_id`",
                caller.name
            )),
        }
    }

    pub(super) fn send_error(&mut self, src: &str, caller: &Caller, code: ErrorCode, text: String) {
        self.send_rejection(src, caller, &Rejection { code, text });
    }

    /// Sends an error response. If the caller expects no response, the error is logged.
    pub(super) fn send_rejection(&mut self, src: &str, caller: &Caller, rejection: &Rejection) {
        let (code, text) = rejection.code_and_text();
        match caller.msg_id {
            Some(_) => self.reply(src, caller, &HostResponse::Error { code, text: text.to_owned() }),
            None => self.skip(&format!("message from {:?}, which expects no response: {text}", caller.name)),
        }
    }

    /// Counts and logs an input line that is ignored.
    pub(super) fn skip(&mut self, reason: &str) {
        self.skipped += 1;
        self.out.log.push(format!("{reason} (skipped, {} so far)", self.skipped));
    }
}
