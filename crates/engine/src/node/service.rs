//! Maelstrom's services for nodes: three key-value stores and a source of timestamps.
//!
//! The services never fail, and partitions do not affect them. See [`Service`] for their consistency
//! guarantees. The responses are those of Maelstrom 0.2.5 (src/maelstrom/service.clj), except for one bug of
//! its seq-kv that is fixed here; see `seq_kv.rs`. This module knows neither the network nor the clock, and
//! the caller passes in the random numbers.

use serde::Deserialize;

use crate::base::rng::Stream;
use crate::base::value::Value;
use crate::node::wire::{Payload as _, decode};
use crate::node::{ErrorCode, Rejection};

mod edn;
mod lin_kv;
mod lww_kv;
mod seq_kv;
mod versions;

use edn::to_edn;
use lin_kv::LinKv;
use lww_kv::LwwKv;
pub use rumormill_node::node::service::{Answer, Ask, Reply, Service};
use seq_kv::SeqKv;

fn key_of(request: &Ask) -> Option<&Value> {
    match request {
        Ask::Read { key } | Ask::Write { key, .. } | Ask::Cas { key, .. } => Some(key),
        Ask::Timestamp => None,
    }
}

/// The state of all services.
#[derive(Clone, Debug, Default)]
pub struct Services {
    lin_kv: LinKv,
    seq_kv: SeqKv,
    lww_kv: LwwKv,
    next_timestamp: u64,
}

impl Services {
    /// Handles a request. `caller` identifies the node or client, because seq-kv remembers for each caller
    /// which state it has seen.
    ///
    /// Returns `None` if the service does not support the request.
    /// In that case the service sends no response.
    pub fn ask(
        &mut self,
        service: Service,
        caller: u32,
        request: &Ask,
        rng: &mut Stream,
    ) -> Option<Result<Answer, Rejection>> {
        if !service.answers(request) {
            return None;
        }

        // Only a request for a timestamp has no key.
        let Some(key) = key_of(request) else {
            let timestamp = self.next_timestamp;
            self.next_timestamp += 1;
            return Some(Ok(Answer::Timestamp(timestamp)));
        };

        match service {
            Service::LinKv => Some(self.lin_kv.handle(key, request)),
            Service::SeqKv => Some(self.seq_kv.handle(caller, key, request, rng)),
            Service::LwwKv => Some(self.lww_kv.handle(key, request, rng)),
            Service::LinTso => None,
        }
    }

    /// Handles a request that is a JSON body, and returns the body of the response, without `in_reply_to`.
    ///
    /// Returns `None` if the service sends no response to this request.
    pub fn answer(&mut self, service: Service, caller: u32, body: &str, rng: &mut Stream) -> Option<String> {
        let request = parse_request(body)?;
        let answer = self.ask(service, caller, &request, rng)?;
        Some(Reply::from(&answer).body())
    }
}

/// Parses the body of a request. Returns `None` if the body is not a valid request to a service.
pub fn parse_request(body: &str) -> Option<Ask> {
    #[derive(Deserialize)]
    struct TypeField {
        #[serde(rename = "type")]
        tag: String,
    }
    let header: TypeField = serde_json::from_str(body).ok()?;
    decode(&header.tag, body).ok()
}

fn missing_key_error() -> Rejection {
    Rejection { code: ErrorCode::KeyDoesNotExist, text: "key does not exist".to_owned() }
}

fn mismatch_error(current: &Value, expected: &str) -> Rejection {
    let text = format!("current value {} is not {expected}", to_edn(current));
    Rejection { code: ErrorCode::PreconditionFailed, text }
}

/// Applies a request to the current value of its key.
/// Returns the response, and the key's new value if the request changes it.
fn apply_request(request: &Ask, current: Option<&Value>) -> (Result<Answer, Rejection>, Option<Value>) {
    match (request, current) {
        (Ask::Read { .. }, Some(value)) => (Ok(Answer::Value(value.clone())), None),
        (Ask::Write { value, .. }, _) => (Ok(Answer::Written), Some(value.clone())),
        (Ask::Cas { to, create: true, .. }, None) => (Ok(Answer::Swapped), Some(to.clone())),
        (Ask::Read { .. } | Ask::Cas { .. }, None) => (Err(missing_key_error()), None),
        (Ask::Cas { from, to, .. }, Some(current)) if from == current => {
            (Ok(Answer::Swapped), Some(to.clone()))
        }
        (Ask::Cas { from, .. }, Some(current)) => (Err(mismatch_error(current, &to_edn(from))), None),
        (Ask::Timestamp, _) => unreachable!("the request has a key, so it does not ask for a timestamp"),
    }
}

#[cfg(test)]
mod tests;
