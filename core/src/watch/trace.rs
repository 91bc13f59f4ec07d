//! The trace of a run as JSON lines: a header that identifies the run, then one object for each event.
//!
//! Lines have the order in which events are folded into the digest. docs/formats.md describes the format, and
//! [`trace_reader`](super::trace_reader) reads it. This module knows no protocol.

use std::io::{self, Write};

use serde::Serialize;

use super::event_fields::{Endpoint, EventFields};
use crate::base::id::{ClientId, NodeId, NodeSet};
use crate::base::time::Time;
use crate::base::topology::Topology;
pub use crate::former_names::trace::*;
use crate::node::wire::Payload;
use crate::sim::{Cause, ENGINE, Envelope, Observer, TraceEvent};
use crate::workload::ReadOrWrite;

/// The version of the trace format that this program writes.
pub const FORMAT: u32 = 2;

/// The `kind` of a line for a service response that is dropped because the node is down.
pub const DROP_ANSWER: &str = "drop_answer";

/// The `kind` of the last line, which has the result of the run.
pub const RESULT: &str = "result";

/// The first line of a trace: which run it records.
#[derive(Clone, Debug, Serialize)]
pub struct Header<'a> {
    /// The version of the trace format.
    pub trace: u32,
    /// The program's version.
    pub version: &'a str,
    /// The scenario's name.
    pub scenario: &'a str,
    /// The run's seed.
    pub seed: u64,
    /// Number of nodes, including absent ones.
    pub nodes: u32,
    /// Nodes that never start.
    #[serde(skip_serializing_if = "NodeSet::is_empty")]
    pub absent: &'a NodeSet,
    /// The topology: which nodes are neighbours.
    pub topology: Topology,
    /// The name of the protocol.
    pub protocol: &'a str,
}

/// The first line as it is serialized.
#[derive(Serialize)]
struct HeaderLine<'a> {
    #[serde(flatten)]
    header: &'a Header<'a>,
    engine: u32,
}

/// An observer that writes a trace.
///
/// The first write error stops the output. [`finish`](Tracer::finish) returns it.
#[derive(Debug)]
pub struct Tracer<W: Write> {
    out: W,
    line: Vec<u8>,
    /// The latest timestamp, and the beginning of a line with this timestamp.
    prefix_cache: (Time, String),
    /// Caches of serialized payloads, indexed by [`CacheKind`].
    payload_caches: [PayloadCache; 2],
    error: Option<io::Error>,
}

impl<W: Write> Tracer<W> {
    /// Creates a trace and writes its header.
    pub fn new(out: W, header: &Header<'_>) -> Tracer<W> {
        let mut tracer = Tracer {
            out,
            line: Vec::new(),
            prefix_cache: Default::default(),
            payload_caches: Default::default(),
            error: None,
        };
        let line = HeaderLine { header, engine: ENGINE };
        tracer.line = serde_json::to_vec(&line).expect("a header can be written as JSON");
        tracer.end_line();
        tracer
    }

    /// Writes the last line: the result of the run, which is already JSON.
    pub fn result(&mut self, now: Time, result: &str) {
        self.begin(now, RESULT);
        self.line.extend_from_slice(format!(", \"result\": {result}}}").as_bytes());
        self.end_line();
    }

    /// Flushes and returns the output.
    ///
    /// # Errors
    /// The first write error.
    pub fn finish(mut self) -> io::Result<W> {
        match self.error.take() {
            Some(error) => Err(error),
            None => self.out.flush().map(|()| self.out),
        }
    }

    fn end_line(&mut self) {
        self.line.push(b'\n');
        if self.error.is_none() {
            self.error = self.out.write_all(&self.line).err();
        }
    }

    /// Appends text to the current line. Building a line from such pieces takes a quarter of the time that `format!` needs.
    #[inline]
    fn add(&mut self, text: &str) {
        self.line.extend_from_slice(text.as_bytes());
    }

    #[inline]
    fn digits(&mut self, number: u64) {
        self.add(itoa::Buffer::new().format(number));
    }

    fn begin(&mut self, now: Time, kind: &str) {
        // Many consecutive events have the same timestamp, so the beginning of the line is reused.
        let (time, prefix) = &mut self.prefix_cache;
        if *time != now || prefix.is_empty() {
            *time = now;
            prefix.clear();
            prefix.push_str("{\"at_ns\": ");
            prefix.push_str(itoa::Buffer::new().format(now.as_nanos()));
            prefix.push_str(", \"kind\": \"");
        }
        self.line.clear();
        self.line.extend_from_slice(self.prefix_cache.1.as_bytes());
        self.add(kind);
        self.add("\"");
    }

    fn endpoint(&mut self, endpoint: Endpoint) {
        match endpoint {
            Endpoint::Node(NodeId(id)) => {
                self.add("n");
                self.digits(u64::from(id));
            }
            Endpoint::Client(ClientId(id)) => {
                self.add("c");
                self.digits(u64::from(id));
            }
            Endpoint::Service(service) => self.add(service.name()),
        }
    }

    fn key(&mut self, key: &str) {
        self.add(", \"");
        self.add(key);
        self.add("\": ");
    }

    fn number(&mut self, key: &str, number: u64) {
        self.key(key);
        self.digits(number);
    }

    fn json(&mut self, key: &str, value: &(impl Serialize + ?Sized)) {
        self.key(key);
        serde_json::to_writer(&mut self.line, value).expect("the fields of events can be written as JSON");
    }

    /// Writes a body through the cache, because the same payload is usually written several times.
    fn cached_body(&mut self, kind: CacheKind, payload: &dyn Payload) {
        self.add(", \"body\": ");
        self.payload_caches[kind as usize].write(payload, &mut self.line);
    }

    fn node(&mut self, now: Time, kind: &str, node: NodeId) {
        self.begin(now, kind);
        self.add(", \"node\": \"n");
        self.digits(u64::from(node.0));
        self.add("\"");
    }

    fn envelope(&mut self, now: Time, kind: &str, envelope: &Envelope) {
        self.begin(now, kind);
        self.add(", \"src\": \"n");
        self.digits(u64::from(envelope.src.0));
        self.add("\", \"dst\": \"n");
        self.digits(u64::from(envelope.dst.0));
        self.add("\", \"sent_ns\": ");
        self.digits(envelope.sent.as_nanos());
    }

    /// Writes an event other than a message, a timer or a node's own event.
    fn rare_event(&mut self, now: Time, event: &TraceEvent<'_>) {
        let EventFields { kind, src, dst, operation, dropped, body } = EventFields::of(event);
        self.begin(now, kind);
        for (key, endpoint) in [(if dst.is_some() { "src" } else { "node" }, src), ("dst", dst)] {
            if let Some(endpoint) = endpoint {
                self.key(key);
                self.add("\"");
                self.endpoint(endpoint);
                self.add("\"");
            }
        }
        if let Some(operation) = operation {
            self.number("operation", operation as u64);
        }
        match *event {
            TraceEvent::Deviates(index, deviation) => {
                self.number("deviation", index as u64);
                self.json("otherwise", deviation);
            }
            TraceEvent::FaultBegins(index, fault) | TraceEvent::FaultEnds(index, fault) => {
                self.number("fault", index as u64);
                self.json("what", fault);
            }
            TraceEvent::Start(_, incarnation) => self.number("incarnation", incarnation.into()),
            TraceEvent::PauseEnds(_) => self.json("down", &true),
            TraceEvent::Invoke(.., effects) => self.json("changes", &(effects == ReadOrWrite::Changes)),
            TraceEvent::Response(.., Err(rejection)) => {
                let (code, text) = rejection.code_and_text();
                self.number("code", code);
                self.json("text", text);
            }
            _ => {}
        }
        if let Some(cause) = dropped {
            self.json("why", cause_name(cause));
        }
        if let Some(body) = body {
            self.key("body");
            body.write(&mut self.line);
        }
    }
}

/// Kinds of payloads that occur several times: a node sends the same message to several peers, and several nodes report the same event.
#[derive(Clone, Copy, Debug)]
enum CacheKind {
    Message,
    Event,
}

/// A cache of recently serialized payloads of one type. A lookup is faster than serializing the payload again.
#[derive(Debug, Default)]
struct PayloadCache(Vec<(u64, Vec<u8>)>);

impl PayloadCache {
    /// Number of cache slots. Payloads that map to the same slot replace each other.
    const SLOTS: usize = 1 << 10;
    /// Maximum length of a cached payload in bytes. Longer payloads rarely repeat.
    const MAX_BYTES: usize = 256;

    /// Appends a payload to `text`. Payloads with the same hash count as equal, as in the digest.
    fn write(&mut self, payload: &dyn Payload, text: &mut Vec<u8>) {
        self.0.resize_with(PayloadCache::SLOTS, Default::default);
        let hash = payload.hashed();
        let (cached_hash, json) = &mut self.0[hash as usize % PayloadCache::SLOTS];
        if *cached_hash == hash && !json.is_empty() {
            return text.extend_from_slice(json);
        }
        let start = text.len();
        payload.write(text);
        json.clear();
        if text.len() - start <= PayloadCache::MAX_BYTES {
            *cached_hash = hash;
            json.extend_from_slice(&text[start..]);
        }
    }
}

impl<W: Write> Observer for Tracer<W> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        // Nearly all events are of these kinds. They skip the branches of `rare_event`, and their bodies are cached.
        match event {
            TraceEvent::Deliver(envelope, message) => {
                self.envelope(now, "deliver", envelope);
                self.cached_body(CacheKind::Message, *message);
            }
            TraceEvent::Drop(envelope, cause, message) => {
                self.envelope(now, "drop", envelope);
                self.json("why", drop_cause_name(*message, *cause));
                if let Cause::Cut(fault) = cause {
                    self.number("fault", *fault as u64);
                }
                self.cached_body(CacheKind::Message, *message);
            }
            TraceEvent::Timer(node, timer) => {
                self.node(now, "timer", *node);
                self.json("timer", &format!("{timer:?}"));
            }
            TraceEvent::Event(node, event) => {
                self.node(now, "event", *node);
                self.cached_body(CacheKind::Event, *event);
            }
            _ => self.rare_event(now, event),
        }
        self.line.push(b'}');
        self.end_line();
    }
}

/// Returns the value of `why` for the cause of a drop.
pub fn cause_name(cause: Cause) -> &'static str {
    match cause {
        Cause::Loss => "loss",
        Cause::Cut(_) => "cut",
        Cause::Down => "down",
        Cause::CrashedWhilePaused => "crashed_while_paused",
        Cause::Absent => "absent",
        Cause::Unread => "unread",
        Cause::UnderWay => "under_way",
    }
}

/// The value of `why` for a message that waited too long for bandwidth.
pub(super) const BANDWIDTH: &str = "bandwidth";

/// Returns the value of `why` for this dropped message.
pub(super) fn drop_cause_name(message: &dyn Payload, cause: Cause) -> &'static str {
    if message.was_sent() { cause_name(cause) } else { BANDWIDTH }
}
