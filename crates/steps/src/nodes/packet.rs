//! What the nodes and the clients of a test send to each other.
//! A packet is printed, hashed and serialized as its content, so that reports show the user's own types.

use std::fmt;
use std::hash::{Hash, Hasher};

use rumormill_node::node::wire::marks::{MarkedBody, print_content};
use rumormill_node::node::{Data, ErrorCode, Rejection};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::client::CallId;

const REQUEST_MARK: &str = "@request";
const RESPONSE_MARK: &str = "@response";
const REJECTION_MARK: &str = "@rejection";

#[derive(Clone)]
pub(super) enum Packet<Message, Request, Response> {
    Peer(Message),
    Request(CallId, Request),
    Response(CallId, Response),
    Rejection(CallId, Rejection),
}

/// A rejection as a payload.
#[derive(Serialize, Deserialize)]
enum Refusal {
    Rejected { code: u64, text: String },
}

impl<M: Data, Q: Data, A: Data> fmt::Debug for Packet<M, Q, A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Packet::Peer(message) => print_content(message, f),
            Packet::Request(_, request) => print_content(request, f),
            Packet::Response(_, response) => print_content(response, f),
            Packet::Rejection(_, rejection) => print_content(rejection, f),
        }
    }
}

impl<M: Data, Q: Data, A: Data> Hash for Packet<M, Q, A> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match self {
            Packet::Peer(message) => message.hash(hasher),
            Packet::Request(_, request) => request.hash(hasher),
            Packet::Response(_, response) => response.hash(hasher),
            Packet::Rejection(_, rejection) => rejection.hash(hasher),
        }
    }
}

impl<M: Data, Q: Data, A: Data> Serialize for Packet<M, Q, A> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Packet::Peer(message) => message.serialize(serializer),
            Packet::Request(_, request) => serializer.serialize_newtype_struct(REQUEST_MARK, request),
            Packet::Response(_, response) => serializer.serialize_newtype_struct(RESPONSE_MARK, response),
            Packet::Rejection(_, Rejection { code, text }) => {
                let refusal = Refusal::Rejected { code: code.number(), text: text.clone() };
                serializer.serialize_newtype_struct(REJECTION_MARK, &refusal)
            }
        }
    }
}

/// Only the check that payloads can be sent parses a packet, and that needs no id.
impl<'de, M: Data, Q: Data, A: Data> Deserialize<'de> for Packet<M, Q, A> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let body = MarkedBody::read(deserializer)?;
        let id = CallId::default();
        if body.has_mark(REQUEST_MARK) {
            body.decode().map(|request| Packet::Request(id, request))
        } else if body.has_mark(RESPONSE_MARK) {
            body.decode().map(|response| Packet::Response(id, response))
        } else if body.has_mark(REJECTION_MARK) {
            let Refusal::Rejected { code, text } = body.decode()?;
            let code = ErrorCode::from_number(code).ok_or_else(|| D::Error::custom("unknown error code"))?;
            Ok(Packet::Rejection(id, Rejection { code, text }))
        } else {
            body.decode().map(Packet::Peer)
        }
    }
}
