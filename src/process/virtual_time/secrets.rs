//! Masks the passwords and tokens of the built-in HTTP client in all that a run shows: its events, its
//! evidence and its quotes.
//!
//! Checks read the real responses.
//! A mask is as long as its secret, so lengths and sequence numbers of packets stay right.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use memchr::memmem;
use rumormill_core::internal::ProgramIncidents;
use serde_json::Value;

use crate::base::hash::IndexSet;
use crate::deployment::Deployment;
use crate::deployment::http::HttpError;
use crate::deployment::templates::Syntax;
use crate::node::Rejection;
use crate::process::Body;
use crate::scenario::Scenario;
use crate::sim::Observer;
use crate::watch::trace::{FORMAT, Header, Tracer};
use crate::watch::trace_reader::replay_trace;
use crate::workload::{Entry, Outcome};

/// Minimum length of a value that is masked, in bytes. A shorter one is a part of too many other words.
const MIN_BYTES: usize = 4;

/// Minimum length of the beginning or the end of a secret that is masked at the edge of a packet, in bytes.
const MIN_PART_BYTES: usize = 6;

/// Minimum length of the beginning or the end of a secret that is masked anywhere, in bytes.
/// A quote may have been cut.
const MIN_CUT_BYTES: usize = 12;

/// The keys whose values are the data of a packet.
const PACKET_KEYS: [&str; 2] = ["text", "base64"];

/// The keys whose values are words of rumormill, in a line of a trace or in a body.
const STRUCTURAL_KEYS: [&str; 9] =
    ["kind", "type", "src", "dst", "node", "why", "call", "method", "packet_header"];

/// The secrets of a run, in each form in which they are sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Secrets(IndexSet<String>);

impl Secrets {
    /// Returns the secrets that are known before a run.
    pub(super) fn new(deployment: Option<&Deployment>) -> Secrets {
        let mut secrets = Secrets::default();
        for value in deployment.iter().flat_map(|deployment| deployment.clients.secrets.values()) {
            secrets.add(value);
        }
        secrets
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn add(&mut self, secret: &str) {
        if secret.len() < MIN_BYTES {
            return;
        }
        let value = Value::from(secret);
        let syntaxes = [Syntax::Plain, Syntax::Url, Syntax::Json, Syntax::Xml];
        self.0.extend(syntaxes.map(|syntax| syntax.escape(&value, "\"")));
        // PHP escapes slashes in JSON.
        self.0.insert(Syntax::Json.escape(&value, "\"").replace('/', "\\/"));
    }

    pub(crate) fn mask(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.mask_bytes(text.as_bytes())).into_owned()
    }

    /// Masks what a server has said in an error, before any report quotes it.
    pub(crate) fn mask_error(&self, request: &Body, rejection: Rejection) -> Rejection {
        match HttpError::of(&request.text, &rejection) {
            Some(error) if !self.0.is_empty() => {
                error.map_words(|words| self.mask(words)).to_rejection(rejection.code)
            }
            Some(_) | None => rejection,
        }
    }

    fn mask_bytes(&self, data: &[u8]) -> Vec<u8> {
        let mut masked = data.to_vec();
        for secret in self.0.iter().map(String::as_bytes) {
            let least = secret.len().min(MIN_CUT_BYTES);
            for start in memmem::find_iter(data, &secret[..least]) {
                let length = data[start..].iter().zip(secret).take_while(|(a, b)| a == b).count();
                masked[start..start + length].fill(b'*');
            }
            for end in memmem::find_iter(data, &secret[secret.len() - least..]).map(|start| start + least) {
                let length =
                    data[..end].iter().rev().zip(secret.iter().rev()).take_while(|(a, b)| a == b).count();
                masked[end - length..end].fill(b'*');
            }
        }
        masked
    }

    /// Also masks the parts of a secret that begins in one packet and ends in the next.
    fn mask_packet(&self, data: &[u8]) -> Vec<u8> {
        let mut masked = self.mask_bytes(data);
        for secret in self.0.iter().map(String::as_bytes) {
            for length in MIN_PART_BYTES..secret.len() {
                if data.ends_with(&secret[..length]) {
                    masked[data.len() - length..].fill(b'*');
                }
                if data.starts_with(&secret[secret.len() - length..]) {
                    masked[..length].fill(b'*');
                }
            }
        }
        masked
    }

    /// Masks the texts in JSON, and leaves its keys and their order as they are.
    fn mask_json(&self, json: &str) -> String {
        let mut masked = String::new();
        let mut key = String::new();
        let mut rest = json;
        while let Some(start) = rest.find('"') {
            let mut literals = serde_json::Deserializer::from_str(&rest[start..]).into_iter::<String>();
            let Some(Ok(text)) = literals.next() else { break };
            let (through_literal, after) = rest.split_at(start + literals.byte_offset());
            if after.trim_start().starts_with(':') {
                masked += through_literal;
                key = text;
            } else {
                masked += &rest[..start];
                masked += &Value::from(self.mask_value(&key, &text)).to_string();
            }
            rest = after;
        }
        masked + rest
    }

    fn mask_value(&self, key: &str, text: &str) -> String {
        if STRUCTURAL_KEYS.contains(&key) {
            return text.to_owned();
        }
        if !PACKET_KEYS.contains(&key) {
            return self.mask(text);
        }
        match STANDARD.decode(text) {
            Ok(data) if key == "base64" => STANDARD.encode(self.mask_packet(&data)),
            Ok(_) | Err(_) => String::from_utf8_lossy(&self.mask_packet(text.as_bytes())).into_owned(),
        }
    }

    /// Passes the events of a run to an observer.
    /// They were held until now, because a token is sent before the client keeps it.
    pub(super) fn replay(&self, events: Tracer<Vec<u8>>, observer: &mut dyn Observer) {
        let trace = events.finish().unwrap_or_default();
        let trace = String::from_utf8_lossy(&trace);
        let (header, lines) = trace.split_once('\n').unwrap_or_default();
        _ = replay_trace(format!("{header}\n{}", self.mask_json(lines)).as_bytes(), observer);
    }

    pub(super) fn mask_responses(&self, history: &[Entry<Body, Body>]) -> Vec<Entry<Body, Body>> {
        let mut history = history.to_vec();
        for entry in &mut history {
            if let Outcome::Ok(response) = &mut entry.outcome
                && !self.0.is_empty()
            {
                response.text = self.mask_json(&response.text);
            }
        }
        history
    }

    pub(super) fn mask_logs(&self, incidents: &mut ProgramIncidents) {
        let quoted = incidents.quotes.iter_mut().flat_map(|quote| &mut quote.lines);
        let of_failures = incidents.failures.iter_mut().flat_map(|failure| &mut failure.stderr);
        let of_errors = incidents.errors.iter_mut().flat_map(|error| &mut error.stderr);
        for line in quoted.chain(of_failures).chain(of_errors) {
            *line = self.mask(line);
        }
    }
}

/// Returns an observer that holds the events of a scenario's run for [`Secrets::replay`].
pub(super) fn hold_events(scenario: &Scenario) -> Tracer<Vec<u8>> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_masked_in_any_form_and_across_packets_but_not_in_keys() {
        let mut secrets = Secrets::default();
        secrets.add("password");
        secrets.add("a \"long\" token");
        let data = STANDARD.encode(b"\xffa%20%22long%22%20token");
        let json = format!(
            r#"{{"password": "my password", "body": ["\"a \\\"long\\\" token"], "text": "\" token, a \"long", "base64": "{data}"}}"#
        );
        let stars = STANDARD.encode(b"\xff**********************");
        let expected = format!(
            r#"{{"password": "my ********", "body": ["\"****************"], "text": "*******, *******", "base64": "{stars}"}}"#
        );
        assert_eq!(secrets.mask_json(&json), expected);
        assert_eq!(secrets.mask("has `a \"long\" toke ...`"), "has `************* ...`");
    }
}
