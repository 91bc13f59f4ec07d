//! What the nodes of the exercise did, collected from the lines that they received and printed.
//!
//! The exercise leaves the messages between nodes open.
//! So a message carries a value if its body has that number anywhere.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Mutex;

use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_harness::thread_pool::lock;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use serde_json::Value;

use super::trial::{Trial, VALUES};

/// Maximum number of arrivals, and of sends, that are kept for one value on one node.
/// Only a storm of messages exceeds it.
const MAX_COPIES: usize = 100;

/// Time after which a read must list a value that has arrived.
/// A node with threads may handle its inputs in another order.
const TIME_TO_STORE: Span = Span::from_secs(1);

/// A message in which a node has passed a value on.
#[derive(Debug)]
pub(super) struct SentCopy {
    pub(super) at: Time,
    pub(super) receiver: NodeId,
    /// How often the node had got the value by then.
    pub(super) arrival_count: usize,
    message_type: String,
}

/// What one node did with one value.
#[derive(Debug, Default)]
pub(super) struct Handling {
    /// Where the value came from each time. `None` is a client.
    pub(super) sources: Vec<Option<NodeId>>,
    pub(super) sends: Vec<SentCopy>,
    pub(super) first_arrival: Time,
    /// The nodes that messages with the value have named before it was forwarded, for example as its origin.
    pub(super) named_nodes: BTreeSet<NodeId>,
}

impl Handling {
    /// Returns where the value had come from when the node first forwarded it.
    pub(super) fn early_sources(&self) -> &[Option<NodeId>] {
        &self.sources[..self.sends.first().map_or(self.sources.len(), |send| send.arrival_count)]
    }
}

/// A request of a client, other than `init`.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) node: NodeId,
    client: String,
    pub(super) body: Value,
    pub(super) response: Option<Value>,
    /// The values that the node must have stored when the request arrived.
    pub(super) known_values: Vec<u32>,
}

impl Request {
    /// Returns the response if its type says that the request has succeeded.
    pub(super) fn result(&self) -> Option<&Value> {
        let expected_type = format!("{}_ok", self.body["type"].as_str()?);
        self.response.as_ref().filter(|response| response["type"] == expected_type)
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.body.fmt(f)
    }
}

/// What the nodes did in a run.
#[derive(Debug, Default)]
pub(crate) struct Conduct {
    /// By node and value.
    pub(super) handlings: BTreeMap<(NodeId, u32), Handling>,
    pub(super) requests: Vec<Request>,
    /// The first response to `init`.
    pub(super) init_response: Option<Value>,
    /// The types of messages that have gone to a node from which their value had not come.
    /// Other types are acknowledgements.
    forwarding_types: BTreeSet<String>,
}

impl Conduct {
    /// Returns the number of values that have not reached all nodes.
    pub(super) fn count_incomplete_values(&self, trial: &Trial) -> usize {
        let misses_a_node =
            |value: &u32| trial.node_ids().any(|node| !self.handlings.contains_key(&(node, *value)));
        VALUES.filter(misses_a_node).count()
    }

    /// Pairs the requests of a type with the questions from which they were made, and returns those with a
    /// result.
    pub(super) fn pair_results<Q>(
        &self,
        request_type: &str,
        questions: impl IntoIterator<Item = Q>,
    ) -> Vec<(Q, &Value)> {
        let requests = self.requests.iter().filter(|request| request.body["type"] == request_type);
        requests
            .zip(questions)
            .filter_map(|(request, question)| Some((question, request.result()?)))
            .collect()
    }

    fn add_received(&mut self, at: Time, node: NodeId, src: &str, body: &Value) {
        let source = parse_node(src);
        if source.is_none() && src.starts_with('c') && body["type"] != "init" {
            let first_arrival = |value: u32| Some(self.handlings.get(&(node, value))?.first_arrival);
            let is_known =
                |value: &u32| first_arrival(*value).is_some_and(|arrival| at.since(arrival) >= TIME_TO_STORE);
            let known_values = VALUES.filter(is_known).collect();
            let client = src.to_owned();
            self.requests.push(Request { node, client, body: body.clone(), response: None, known_values });
        }

        let named_nodes: Vec<NodeId> = body.to_string().split('"').filter_map(parse_node).collect();
        for value in find_values(body) {
            let new = || Handling { first_arrival: at, ..Handling::default() };
            let handling = self.handlings.entry((node, value)).or_insert_with(new);
            let is_acknowledgement = !handling.sends.is_empty() && !body["in_reply_to"].is_null();
            if handling.sources.len() < MAX_COPIES && !is_acknowledgement {
                handling.sources.push(source);
            }
            if handling.sends.is_empty() {
                handling.named_nodes.extend(&named_nodes);
            }
        }
    }

    fn add_sent(&mut self, at: Time, node: NodeId, dest: &str, body: &Value) {
        let Some(receiver) = parse_node(dest) else { return self.add_response(dest, body) };
        let message_type = body["type"].to_string();
        for value in find_values(body) {
            let Some(Handling { sources, sends, .. }) = self.handlings.get_mut(&(node, value)) else {
                continue;
            };
            if sends.len() == MAX_COPIES {
                continue;
            }
            if !sources.contains(&Some(receiver)) {
                self.forwarding_types.insert(message_type.clone());
            }

            sends.push(SentCopy {
                at,
                receiver,
                arrival_count: sources.len(),
                message_type: message_type.clone(),
            });
        }
    }

    fn add_response(&mut self, client: &str, body: &Value) {
        if body["type"] == "init_ok" {
            self.init_response.get_or_insert_with(|| body.clone());
            return;
        }

        let is_answered = |request: &&mut Request| {
            request.client == client && request.body["msg_id"] == body["in_reply_to"]
        };

        if let Some(request) = self.requests.iter_mut().rfind(is_answered) {
            request.response.get_or_insert_with(|| body.clone());
        }
    }
}

fn parse_node(address: &str) -> Option<NodeId> {
    address.strip_prefix('n')?.parse().ok().map(NodeId)
}

fn find_values(body: &Value) -> BTreeSet<u32> {
    let text = body.to_string();
    let numbers = text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok());
    numbers.filter(|number| VALUES.contains(number)).collect()
}

/// The log of a run that collects its [`Conduct`].
/// An observer would not do: it does not see what a node sends to itself.
#[derive(Debug, Default)]
pub(crate) struct ConductLog(Mutex<Conduct>);

impl ConductLog {
    /// Returns what the nodes have done, without their acknowledgements to each other.
    pub(crate) fn finish(&self) -> Conduct {
        let mut conduct = std::mem::take(&mut *lock(&self.0));
        for handling in conduct.handlings.values_mut() {
            handling.sends.retain(|send| conduct.forwarding_types.contains(&send.message_type));
        }
        conduct
    }
}

impl LogSink for ConductLog {
    fn wants(&self, kind: LineKind) -> bool {
        kind != LineKind::Log
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        // The engine reports a line that is not a message.
        let Ok(message) = serde_json::from_str::<Value>(text) else { return };
        let address = |key: &str| message[key].as_str().unwrap_or_default();
        match kind {
            LineKind::Received => lock(&self.0).add_received(now, node, address("src"), &message["body"]),
            LineKind::Sent => lock(&self.0).add_sent(now, node, address("dest"), &message["body"]),
            LineKind::Log => {}
        }
    }

    fn write_bytes(&self, _: NodeId, _: &[u8]) {}
}
