//! Open requests of the clients, and the matching of responses to them.
//! As in Maelstrom, each client numbers its requests from 1 and has one active request at a time.
//!
//! This module knows neither the nodes nor the outcomes of operations.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::ClientId;
use rumormill_node::time::{Span, Time};

use super::line::{Address, Violation, shorten_line};
use super::startup::StartupRound;
use super::violations::ViolationKind;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    Startup(StartupRound),
    /// An operation of the workload, by its index.
    Operation(usize),
}

/// A request to a node that has no response yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SentRequest {
    pub(super) kind: RequestKind,
    pub(super) sent_at: Time,
}

/// Why a response belongs to no open request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UnmatchedReply {
    /// The request already has a response.
    Answered,
    /// The request already has a response, and the client waits for that of the request with this `msg_id`.
    Outdated(u64),
    /// The client has never sent such a request.
    NoSuchRequest,
    /// The client has disconnected.
    Disconnected,
    NoSuchClient,
}

impl UnmatchedReply {
    /// Returns the protocol violation to report for this response, with advice on how to fix the node.
    pub(super) fn describe(self, client: ClientId, in_reply_to: Option<u64>, body: &str) -> Violation {
        let excerpt = shorten_line(body.as_bytes());
        match (self, in_reply_to) {
            (UnmatchedReply::Answered, _) => (
                ViolationKind::AnswersTwice,
                format!("answers {client} twice: {excerpt}; answer each request once"),
            ),
            (UnmatchedReply::Outdated(open), _) => {
                let text = format!(
                    "answers an old request of {client} again, while {client} waits for the answer to msg_id {open}: {excerpt}; \
                     in_reply_to must be the msg_id of the open request"
                );
                (ViolationKind::WrongInReplyTo, text)
            }
            (UnmatchedReply::NoSuchRequest, Some(msg_id)) => {
                let text = format!(
                    "answers {client} with in_reply_to {msg_id}, but {client} sent no such request: {excerpt}; in_reply_to must be the \
                     request's msg_id"
                );
                (ViolationKind::WrongInReplyTo, text)
            }
            (UnmatchedReply::NoSuchRequest, None) => {
                let text = format!(
                    "answers {client} without in_reply_to: {excerpt}; set it to the request's msg_id, an integer"
                );
                (ViolationKind::NoInReplyTo, text)
            }
            (UnmatchedReply::Disconnected, _) => {
                let text = format!(
                    "answers {client} again, but {client} disconnected after the first answer: {excerpt}; answer each request once"
                );
                (ViolationKind::AnswersNobody, text)
            }
            (UnmatchedReply::NoSuchClient, _) => {
                let text = format!(
                    "answers {client}, but there is no such client: {excerpt}; dest must be the request's src"
                );
                (ViolationKind::AnswersNobody, text)
            }
        }
    }
}

/// Describes a response that took longer than the clients' timeout.
pub(super) fn describe_late_reply(
    client: ClientId,
    latency: Span,
    timeout: Span,
    is_disconnected: bool,
    body: &str,
) -> Violation {
    let (kind, suffix) = if is_disconnected {
        (ViolationKind::Late, "")
    } else {
        (ViolationKind::LateButConnected, " and continue with another request")
    };

    let excerpt = shorten_line(body.as_bytes());
    let text = format!(
        "answers {client} after {latency}, but clients time out after {timeout}{suffix}: {excerpt}; answer first, and do slow work afterwards"
    );
    (kind, text)
}

/// The open requests of all clients.
#[derive(Debug, Default)]
pub(super) struct OpenRequests(IndexMap<ClientId, ClientRequests>);

#[derive(Debug, Default)]
struct ClientRequests {
    /// The `msg_id` of the client's last request.
    last_msg_id: u64,
    /// Requests without a response, by `msg_id`. They include those that have timed out.
    open: IndexMap<u64, SentRequest>,
    is_disconnected: bool,
}

impl OpenRequests {
    /// Adds a request and returns its `msg_id`.
    pub(super) fn add_request(&mut self, client: ClientId, kind: RequestKind, sent_at: Time) -> u64 {
        let requests = self.0.entry(client).or_default();
        requests.last_msg_id += 1;
        requests.open.insert(requests.last_msg_id, SentRequest { kind, sent_at });
        requests.last_msg_id
    }

    /// Forgets a client, so that a new client can reuse its id.
    pub(super) fn reset_client(&mut self, client: ClientId) {
        self.0.swap_remove(&client);
    }

    pub(super) fn disconnect(&mut self, client: ClientId) {
        self.0.entry(client).or_default().is_disconnected = true;
    }

    /// Finds the request that a response belongs to, and removes it from the open requests.
    pub(super) fn match_reply(
        &mut self,
        client: ClientId,
        in_reply_to: Option<u64>,
    ) -> Result<SentRequest, UnmatchedReply> {
        let requests = self.0.get_mut(&client).ok_or(UnmatchedReply::NoSuchClient)?;
        match in_reply_to.and_then(|msg_id| requests.open.swap_remove(&msg_id)) {
            // An open request matches even if its client has disconnected.
            Some(request) => Ok(request),
            None if requests.is_disconnected => Err(UnmatchedReply::Disconnected),
            None if in_reply_to.is_some_and(|msg_id| (1..=requests.last_msg_id).contains(&msg_id)) => {
                let is_waiting = requests.open.contains_key(&requests.last_msg_id);
                Err(if is_waiting {
                    UnmatchedReply::Outdated(requests.last_msg_id)
                } else {
                    UnmatchedReply::Answered
                })
            }
            None => Err(UnmatchedReply::NoSuchRequest),
        }
    }

    /// Returns the clients that have an open request of this kind, in ascending order.
    pub(super) fn clients_waiting_for(&self, kind: RequestKind) -> Vec<ClientId> {
        let mut clients = Vec::new();
        for (client, requests) in &self.0 {
            if requests.open.values().any(|request| request.kind == kind) {
                clients.push(*client);
            }
        }
        clients.sort();
        clients
    }

    /// Checks the `src` of a line that a node has printed.
    /// If `src` names a client, that client must exist and be connected.
    pub(super) fn check_sender(&self, src: Address, line: &[u8]) -> Result<(), Violation> {
        let Address::Client(client) = src else { return Ok(()) };
        if self.0.get(&client).is_some_and(|requests| !requests.is_disconnected) {
            return Ok(());
        }
        let excerpt = shorten_line(line);
        let text = format!("sends a message with src {client}, but there is no such client: {excerpt}");
        Err((ViolationKind::WrongSrc, text))
    }

    pub(super) fn is_disconnected(&self, client: ClientId) -> bool {
        self.0.get(&client).is_some_and(|requests| requests.is_disconnected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn msg_ids_start_at_one_per_client_and_match_one_reply() {
        let mut requests = OpenRequests::default();
        let [a, b] = [ClientId(7), ClientId(8)];
        let request =
            |operation| SentRequest { kind: RequestKind::Operation(operation), sent_at: Time::ZERO };
        assert_eq!(requests.add_request(a, RequestKind::Operation(0), Time::ZERO), 1);
        assert_eq!(requests.add_request(b, RequestKind::Operation(1), Time::ZERO), 1);
        assert_eq!(requests.add_request(a, RequestKind::Operation(2), Time::ZERO), 2);
        assert_eq!(requests.match_reply(a, Some(2)), Ok(request(2)));
        assert_eq!(requests.match_reply(a, Some(2)), Err(UnmatchedReply::Answered));
        assert_eq!(requests.match_reply(a, Some(3)), Err(UnmatchedReply::NoSuchRequest));
        assert_eq!(requests.match_reply(a, None), Err(UnmatchedReply::NoSuchRequest));
        assert_eq!(requests.match_reply(ClientId(9), Some(1)), Err(UnmatchedReply::NoSuchClient));
        requests.disconnect(a);
        assert_eq!(requests.match_reply(a, Some(1)), Ok(request(0)));
        assert_eq!(requests.match_reply(a, Some(1)), Err(UnmatchedReply::Disconnected));
        requests.reset_client(a);
        assert_eq!(requests.add_request(a, RequestKind::Startup(StartupRound::Init), Time::ZERO), 1);
    }
}
