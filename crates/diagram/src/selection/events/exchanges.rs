//! The requests of clients and the messages between nodes in a timeline, each linked with its answer.
//!
//! This module knows the ids of Maelstrom's protocol and of async nodes. It draws no conclusions.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::sim::{Cause, Envelope};
pub use rumormill_engine::watch::descriptions::carried::{AsyncEnvelope, Rpc, strip_frame};
use rumormill_engine::workload::ReadOrWrite;
use serde_json::Value as Json;

use super::origins::REACTION_TIME;
use super::remarks::Remark;
use super::remarks::stores::check_answers;
use crate::selection::timeline::{Entry, Event, Fate, Note, Outcome, Timeline};

/// The type and the ids of a body.
pub struct Header {
    pub tag: String,
    pub id: Option<Json>,
    pub reply_to: Option<Json>,
}

impl Header {
    /// Returns `None` for a packet, and for a body without a type.
    pub fn parse(body: &str) -> Option<Header> {
        let json: Json = serde_json::from_str(body).ok()?;
        if json.get("packet_header").is_some() {
            return None;
        }

        let tag = json["type"].as_str()?.to_owned();
        let [id, reply_to] = match AsyncEnvelope::parse(body).map(|envelope| envelope.rpc) {
            Some(Rpc::Call(id)) => [Some(id.into()), None],
            Some(Rpc::Reply(id)) => [None, Some(id.into())],
            Some(Rpc::Send) | None => {
                ["msg_id", "in_reply_to"].map(|key| json.get(key).filter(|id| !id.is_null()).cloned())
            }
        };
        Some(Header { tag, id, reply_to })
    }
}

/// Returns the fields of a body without its type and its ids, or `null` if it is not JSON.
pub fn parse_content(body: &str) -> Json {
    let mut json = serde_json::from_str(&strip_frame(body)).unwrap_or_default();
    if let Json::Object(fields) = &mut json {
        fields.retain(|key, _| !["type", "msg_id", "in_reply_to"].contains(&key.as_str()));
    }
    json
}

/// A message between nodes.
pub struct Message<'a> {
    pub envelope: Envelope,
    pub header: Header,
    pub body: &'a str,
    /// `None` if it was dropped.
    pub arrived: Option<Time>,
    /// The index of the message whose id it is the first to name.
    pub request: Option<usize>,
    /// The index of the message in the other direction to which it is a reaction, whatever its ids are.
    pub trigger: Option<usize>,
    /// Whether another message names its id.
    pub is_answered: bool,
}

/// A request of a client that has reached its node, and has ended.
pub struct Call<'a> {
    pub operation: usize,
    pub node: NodeId,
    pub tag: String,
    pub access: ReadOrWrite,
    pub request: &'a str,
    pub response: &'a str,
    pub arrived: Time,
    pub ended: Time,
    pub outcome: Outcome,
    /// The remark on an answer of a store that its node got while it had no other request.
    pub remark: Option<Remark>,
}

impl Call<'_> {
    /// Returns whether the node has sent a message as soon as it got this request.
    pub fn has_caused(&self, message: &Message<'_>) -> bool {
        message.envelope.src == self.node && is_reaction(self.arrived, message.envelope)
    }

    /// Returns whether the node has waited for something before the request ended.
    pub fn has_waited(&self) -> bool {
        self.ended.since(self.arrived) > REACTION_TIME
    }
}

fn is_reaction(input: Time, message: Envelope) -> bool {
    (input..=input + REACTION_TIME).contains(&message.sent)
}

/// The calls and messages of the part of a run from which no event is missing.
pub struct Exchanges<'a> {
    pub calls: Vec<Call<'a>>,
    pub messages: Vec<Message<'a>>,
    /// The time of the first fault or dropped message that there may have been.
    pub disturbed_at: Option<Time>,
    /// The time of the last event.
    pub end: Time,
}

impl<'a> Exchanges<'a> {
    pub fn new(timeline: &'a Timeline) -> Exchanges<'a> {
        let entries = timeline.gapless_entries();
        let disturbed_at = if entries.len() == timeline.entries.len() || timeline.full_at.is_some() {
            entries.iter().find(|entry| is_disturbance(&entry.event)).map(|entry| entry.at)
        } else {
            Some(Time::ZERO)
        };

        let end = entries.last().map_or(Time::ZERO, |entry| entry.at);
        Exchanges { calls: list_calls(entries), messages: list_messages(entries), disturbed_at, end }
    }
}

fn is_disturbance(event: &Event) -> bool {
    match event {
        Event::Message(_, fate) => !matches!(fate, Fate::Delivered | Fate::Dropped(Cause::UnderWay)),
        other => matches!(other, Event::FaultBegins(..) | Event::Deviates(_)),
    }
}

fn list_calls(entries: &[Entry]) -> Vec<Call<'_>> {
    let remarks = check_answers(entries);
    let mut invoked = IndexMap::default();
    // For each node: the operations that it has not answered, with their arrivals and their remarks.
    let mut open: IndexMap<NodeId, IndexMap<usize, (Time, Option<Remark>)>> = IndexMap::default();
    let mut calls = Vec::new();
    for entry in entries {
        match entry.event {
            Event::Invoke { operation, node, access, .. } => {
                invoked.insert(operation, (node, access, &*entry.body));
            }
            Event::Arrives { operation, node } if invoked.contains_key(&operation) => {
                open.entry(node).or_default().insert(operation, (entry.at, None));
            }
            Event::Note(node, Note::Told(_)) => {
                let Some(only) = open.get_mut(&node).filter(|open| open.len() == 1) else { continue };
                let (_, remark) = &mut only[0];
                // A successful write makes the earlier answers obsolete.
                if Header::parse(&entry.body)
                    .is_some_and(|header| ["write_ok", "cas_ok"].contains(&&*header.tag))
                {
                    *remark = None;
                }
                *remark = remarks.get(&entry.serial).map(|answer| answer.remark).or(*remark);
            }
            Event::Ends { operation, outcome, .. } => {
                if let Some((node, access, request)) = invoked.swap_remove(&operation)
                    && let Some((arrived, remark)) = open.entry(node).or_default().swap_remove(&operation)
                    && let Some(Header { tag, .. }) = Header::parse(request)
                {
                    let response = &entry.body;
                    let ended = entry.at;
                    calls.push(Call {
                        operation,
                        node,
                        tag,
                        access,
                        request,
                        response,
                        arrived,
                        ended,
                        outcome,
                        remark,
                    });
                }
            }
            _ => {}
        }
    }
    calls
}

fn list_messages(entries: &[Entry]) -> Vec<Message<'_>> {
    let mut messages: Vec<Message<'_>> = Vec::new();
    // For each sender and receiver: the delivered messages, with their indices.
    let mut arrivals: IndexMap<(NodeId, NodeId), Vec<(&Entry, usize)>> = IndexMap::default();
    // For each sender, receiver and id: the indices of the delivered messages that have no reply yet.
    let mut open: IndexMap<(NodeId, NodeId, String), Vec<usize>> = IndexMap::default();
    for entry in entries {
        let Event::Message(envelope @ Envelope { src, dst, .. }, fate) = entry.event else { continue };
        let Some(header) = Header::parse(&entry.body) else { continue };

        let trigger = arrivals.get(&(dst, src)).and_then(|inputs| find_trigger(inputs, entry, envelope));
        let request =
            header.reply_to.as_ref().and_then(|id| open.get_mut(&(dst, src, id.to_string()))?.pop());
        if let Some(request) = request {
            messages[request].is_answered = true;
        }

        if fate == Fate::Delivered {
            arrivals.entry((src, dst)).or_default().push((entry, messages.len()));
            if let Some(id) = &header.id {
                open.entry((src, dst, id.to_string())).or_default().push(messages.len());
            }
        }

        let arrived = (fate == Fate::Delivered).then_some(entry.at);
        messages.push(Message {
            envelope,
            header,
            body: &entry.body,
            arrived,
            request,
            trigger,
            is_answered: false,
        });
    }
    messages
}

/// Returns the index of the input that has caused a message. For a program, that is the latest one before it.
fn find_trigger(inputs: &[(&Entry, usize)], message: &Entry, envelope: Envelope) -> Option<usize> {
    if let Some(cause) = message.cause {
        let (_, index) = inputs[inputs.binary_search_by_key(&cause, |(input, _)| input.serial).ok()?];
        return Some(index);
    }

    let (input, index) = inputs[..inputs.partition_point(|(input, _)| input.at <= envelope.sent)].last()?;
    is_reaction(input.at, envelope).then_some(*index)
}
