//! The exit of a run with secrets. Its summary, its events and its log are masked here, and all reports and
//! files are made from these three.
//!
//! Inside the run, and so for its checks, all texts are real. If a client can learn secrets, events and
//! logs wait for the end, because a server sends and logs a token before the client knows that it is one.
//!
//! Masking any later would come after texts have been cut and escaped, and could not tell a password from our
//! own words.

use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_engine::watch::trace::{FORMAT, Header, Tracer};
use rumormill_engine::watch::trace_reader::replay_trace;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_search::judging::summary::mask_summary;
use serde_json::Value;
use serde_json::value::RawValue;

use super::secrets::Secrets;
use super::single_run::{Extras, RunResult, SingleRun};
use crate::process::lock;

/// The keys of a line of a trace whose texts a program has chosen, apart from `body`.
const TEXT_KEYS: [&str; 5] = ["text", "path", "new_path", "waiter", "awaited"];

/// The keys of a body whose texts are ours.
const OWN_KEYS: [&str; 2] = ["type", "packet_header"];

/// The fields of a JSON object, as they were written.
type Fields = IndexMap<String, Box<RawValue>>;

impl SingleRun<'_> {
    /// Makes the run, and masks all that it shows.
    pub(super) fn run(&self, observer: Option<&mut dyn Observer>) -> RunResult {
        let system = self.system();
        let learns_secrets = system.file().is_some_and(|file| file.clients.has_secrets());
        if system.secrets.is_empty() && !learns_secrets {
            return self.run_steps(observer);
        }

        let log = self.extras.log.map(|sink| Arc::new(MaskedLog::new(sink.clone())));
        if let Some(log) = &log
            && !learns_secrets
        {
            log.release(&system.secrets);
        }

        let sink = log.clone().map(|log| log as Arc<dyn LogSink>);
        let run = SingleRun { extras: Extras { log: sink.as_ref(), ..self.extras }, ..*self };

        let mut result = match observer {
            // The observer of a search shows nothing.
            Some(observer) if self.extras.steering.is_none() && !learns_secrets => {
                run.run_steps(Some(&mut MaskedObserver::new(observer, &system.secrets, self.scenario)))
            }
            Some(observer) if self.extras.steering.is_none() => {
                let mut events = hold_events(self.scenario);
                let result = run.run_steps(Some(&mut events));
                replay_masked(events, &result.secrets, observer);
                result
            }
            observer => run.run_steps(observer),
        };

        if let Some(log) = log {
            log.release(&result.secrets);
        }

        mask_summary(&mut result.summary, &|text| result.secrets.mask(text));
        result
    }
}

/// An observer that passes each event on at once, and masks secrets that are known beforehand.
pub struct MaskedObserver<'a> {
    observer: &'a mut dyn Observer,
    secrets: &'a Secrets,
    scenario: &'a Scenario,
}

impl<'a> MaskedObserver<'a> {
    pub fn new(
        observer: &'a mut dyn Observer,
        secrets: &'a Secrets,
        scenario: &'a Scenario,
    ) -> MaskedObserver<'a> {
        MaskedObserver { observer, secrets, scenario }
    }

    /// Returns a trace of this event alone with masks, or `None` if the event has no secret.
    fn mask(&self, now: Time, event: &TraceEvent<'_>) -> Option<String> {
        if self.secrets.is_empty() {
            return None;
        }

        let mut events = hold_events(self.scenario);
        events.see(now, event);
        let trace = to_text(events);
        let (header, line) = trace.trim_end().split_once('\n')?;
        let masked = mask_event(line, self.secrets);
        (masked != line).then(|| format!("{header}\n{masked}\n"))
    }
}

impl Observer for MaskedObserver<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match self.mask(now, event) {
            Some(trace) => {
                _ = replay_trace(trace.as_bytes(), self.observer).expect("a masked trace is valid")
            }
            None => self.observer.see(now, event),
        }
    }

    fn wants_logs(&self) -> bool {
        self.observer.wants_logs()
    }

    fn wants_sends(&self) -> bool {
        self.observer.wants_sends()
    }

    fn see_send(&mut self, now: Time, src: NodeId, dst: &dyn std::fmt::Display, body: &str) {
        self.observer.see_send(now, src, dst, &mask_body(body, self.secrets));
    }

    fn reset(&mut self) -> bool {
        self.observer.reset()
    }
}

/// Returns a log that masks secrets which are known beforehand.
pub fn mask_log(sink: Arc<dyn LogSink>, secrets: &Secrets) -> Arc<dyn LogSink> {
    let log = MaskedLog::new(sink);
    log.release(secrets);
    Arc::new(log)
}

fn to_text(events: Tracer<Vec<u8>>) -> String {
    String::from_utf8_lossy(&events.finish().expect("writing to memory succeeds")).into_owned()
}

fn hold_events(scenario: &Scenario) -> Tracer<Vec<u8>> {
    let header = Header {
        trace: FORMAT,
        version: "",
        scenario: "",
        seed: scenario.seed,
        nodes: scenario.nodes,
        absent: &scenario.absent,
        topology: scenario.topology,
        topology_seed: None,
        value_sizes: None,
        protocol: "",
    };
    Tracer::new(Vec::new(), &header)
}

fn replay_masked(events: Tracer<Vec<u8>>, secrets: &Secrets, observer: &mut dyn Observer) {
    let mut masked = String::new();
    for line in to_text(events).lines() {
        masked += &mask_event(line, secrets);
        masked.push('\n');
    }
    replay_trace(masked.as_bytes(), observer).expect("a masked trace is valid");
}

/// Masks a line of a trace. Requests stay as they are, because they are those of the scenario.
fn mask_event(line: &str, secrets: &Secrets) -> String {
    map_fields(line, &|key, json, event| match key {
        "body" if event.get("kind").is_some_and(|kind| kind.get() == "\"invoke\"") => json.to_owned(),
        "body" => mask_body(json, secrets),
        _ if TEXT_KEYS.contains(&key) => map_strings(json, &|text| secrets.mask(text)),
        _ => json.to_owned(),
    })
}

fn mask_body(body: &str, secrets: &Secrets) -> String {
    let mask_base64 = |text: &str| match STANDARD.decode(text) {
        Ok(data) => STANDARD.encode(secrets.mask_part(&data)),
        Err(_) => secrets.mask(text),
    };
    map_fields(body, &|key, json, fields| match (key, fields.contains_key("packet_header")) {
        _ if OWN_KEYS.contains(&key) => json.to_owned(),
        ("text", true) => map_strings(json, &|text| secrets.mask_text_part(text)),
        ("base64", true) => map_strings(json, &mask_base64),
        ("content", true) => mask_content(json, secrets),
        _ => map_strings(json, &|text| secrets.mask(text)),
    })
}

/// Masks the JSON that a packet carries. If a secret is a number in there, the JSON becomes a string.
fn mask_content(json: &str, secrets: &Secrets) -> String {
    let masked = secrets.mask(&map_strings(json, &|text| secrets.mask(text)));
    if serde_json::from_str::<&RawValue>(&masked).is_ok() { masked } else { Value::from(masked).to_string() }
}

/// Replaces the JSON of each field of an object. `map` also gets its key, and all fields.
fn map_fields(object: &str, map: &dyn Fn(&str, &str, &Fields) -> String) -> String {
    let Ok(fields) = serde_json::from_str::<Fields>(object) else { return object.to_owned() };
    let mut mapped = Fields::default();
    let mut is_changed = false;
    for (key, json) in &fields {
        let new_json = map(key, json.get(), &fields);
        is_changed |= new_json != json.get();
        mapped.insert(key.clone(), RawValue::from_string(new_json).expect("a masked field is JSON"));
    }
    if is_changed { serde_json::to_string(&mapped).expect("the fields are JSON") } else { object.to_owned() }
}

/// Replaces each string in JSON, and leaves the rest as it is written.
fn map_strings(json: &str, map: &dyn Fn(&str) -> String) -> String {
    let mut mapped = String::new();
    let mut rest = json;
    while let Some(start) = rest.find('"') {
        let mut literals = serde_json::Deserializer::from_str(&rest[start..]).into_iter::<String>();
        let Some(Ok(text)) = literals.next() else { break };
        mapped += &rest[..start];
        let end = start + literals.byte_offset();
        match map(&text) {
            new_text if new_text == text => mapped += &rest[start..end],
            new_text => mapped += &Value::from(new_text).to_string(),
        }
        rest = &rest[end..];
    }
    mapped + rest
}

/// The log of the options `--log*`. It is held until its secrets are known.
#[derive(Debug)]
struct MaskedLog {
    sink: Arc<dyn LogSink>,
    state: Mutex<LogState>,
}

#[derive(Debug)]
enum LogState {
    Held(Vec<LogEntry>),
    Released(Box<Secrets>),
}

#[derive(Debug)]
enum LogEntry {
    Line { at: Time, node: NodeId, kind: LineKind, text: String },
    Bytes(NodeId, Vec<u8>),
}

impl MaskedLog {
    fn new(sink: Arc<dyn LogSink>) -> MaskedLog {
        MaskedLog { sink, state: Mutex::new(LogState::Held(Vec::new())) }
    }

    /// Writes what is held, and later entries at once.
    fn release(&self, secrets: &Secrets) {
        let state = std::mem::replace(&mut *lock(&self.state), LogState::Released(Box::new(secrets.clone())));
        if let LogState::Held(entries) = state {
            for entry in entries {
                self.write(entry);
            }
        }
    }

    fn write(&self, entry: LogEntry) {
        match (&mut *lock(&self.state), entry) {
            (LogState::Held(entries), entry) => entries.push(entry),
            (LogState::Released(secrets), LogEntry::Bytes(node, bytes)) => {
                self.sink.write_bytes(node, &secrets.mask_part(&bytes));
            }
            (LogState::Released(secrets), LogEntry::Line { at, node, kind, text }) => {
                let is_packet = kind != LineKind::Log && text.starts_with('{');
                let text = if is_packet { mask_body(&text, secrets) } else { text };
                self.sink.write_line(at, node, kind, &secrets.mask(&text));
            }
        }
    }
}

impl LogSink for MaskedLog {
    fn wants(&self, kind: LineKind) -> bool {
        self.sink.wants(kind)
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        self.write(LogEntry::Line { at: now, node, kind, text: text.to_owned() });
    }

    fn write_bytes(&self, node: NodeId, bytes: &[u8]) {
        self.write(LogEntry::Bytes(node, bytes.to_vec()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_texts_of_programs_are_masked_in_an_event() {
        let secrets = Secrets::new(&["1000", "crash", "packet"].map(str::to_owned));
        for kept in [
            r#"{"at_ns": 1000, "kind": "fault_begins", "what": {"at": "1000s", "fault": {"crash": ["n0"]}}}"#,
            r#"{"kind": "invoke", "body": {"path": "/crash"}}"#,
        ] {
            assert_eq!(mask_event(kept, &secrets), kept);
        }

        let to_packet = |content: &str, data: &[u8]| {
            let data = STANDARD.encode(data);
            let body = format!(r#""content":{content},"base64":"{data}","packet_header":"seq 1000""#);
            format!(r#"{{"kind":"packet","body":{{"type":"tcp:1000",{body}}}}}"#)
        };
        let masked = mask_event(&to_packet("[1000]", b"\xff 1000 cras"), &secrets);
        assert_eq!(masked, to_packet("\"[****]\"", b"\xff **** ****"));
    }
}
