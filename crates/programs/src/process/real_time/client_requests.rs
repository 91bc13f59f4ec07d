//! Requests of clients, their timeouts, and the responses of nodes.

use rumormill_engine::sim::client_sessions::SessionAction;
use rumormill_engine::sim::network::RpcDirection;
use rumormill_engine::sim::{Cause, Observer as _, TraceEvent};
use rumormill_engine::workload::{Entry, Operation};
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::node::{ErrorCode, Rejection};
use rumormill_node::time::Time;
use rumormill_node::wire::Payload;

use super::routing::{InFlight, NodeInput};
use super::{Runner, RunnerEvent};
use crate::process::line::{Address, in_reply_to, parse_response, with_msg_id};
use crate::process::open_requests::{RequestKind, SentRequest, describe_late_reply};

impl Runner<'_> {
    /// Invokes each operation that is due, if a client is idle.
    pub(super) fn invoke_due_operations(&mut self) {
        let now = self.now();
        while self.clients.next_due() <= now {
            if let Some(operation) = self.clients.take_due(&self.members, now) {
                self.invoke(operation);
            }
        }
    }

    /// Starts the operation with this index in the schedule, and sends its request.
    pub(super) fn invoke(&mut self, operation: usize) {
        self.counters.invocations += 1;
        let now = self.now();
        self.clients.invoke(operation, &self.members, now);
        self.send_request(operation);
    }

    /// Schedules the delivery of a client's request, and the request's timeout.
    fn send_request(&mut self, operation: usize) {
        let now = self.now();
        let client = self.clients.entry(operation).client;
        let Operation { node, ref request, effect, .. } = self.clients.schedule()[operation];
        self.observer.see(now, &TraceEvent::Invoke(operation, client, node, request, effect));
        let arrives_at = self.network.client_due(client.0, node, RpcDirection::Request, now);
        self.schedule_delivery(node, arrives_at, InFlight::Input(NodeInput::Request(operation)));
        self.schedule(now + self.timeout, RunnerEvent::Expire(operation));
    }

    /// Assigns a `msg_id` to an operation's request, and writes the request to its node's stdin.
    pub(super) fn write_request(&mut self, operation: usize) {
        let Entry { client, node, .. } = *self.clients.entry(operation);
        let now = self.now();
        self.observer.see(now, &TraceEvent::Request(operation, client, node));
        let msg_id = self.open_requests.add_request(client, RequestKind::Operation(operation), now);
        let request = &self.clients.schedule()[operation].request;
        _ = self.write(Address::Client(client), node, &with_msg_id(&request.text, msg_id));
    }

    /// Counts and records a request that does not reach its node.
    pub(super) fn drop_request(&mut self, operation: usize, cause: Cause) {
        let Entry { client, node, .. } = *self.clients.entry(operation);
        self.counters.requests_dropped += 1;
        self.record(if cause == Cause::Unread {
            TraceEvent::RequestUnread(operation, client, node)
        } else {
            TraceEvent::RequestDropped(operation, client, node)
        });
    }

    /// Ends an operation with a timeout, unless its request was answered.
    pub(super) fn time_out_operation(&mut self, operation: usize) {
        let now = self.now();
        if self.clients.expire(operation, now) {
            let Entry { client, node, .. } = *self.clients.entry(operation);
            self.observer.see(now, &TraceEvent::TimedOut(operation, client, node));
            if !self.judge.waits_on(self.clients.schedule()[operation].effect) {
                self.open_requests.disconnect(client);
            }
            self.continue_session();
        }
    }

    /// Handles a message from a node to a client.
    pub(super) fn handle_reply(&mut self, node: NodeId, client: ClientId, body: &str) {
        let in_reply_to = in_reply_to(body);
        match self.open_requests.match_reply(client, in_reply_to) {
            Ok(SentRequest { kind: RequestKind::Operation(operation), sent_at }) => {
                self.handle_response(node, operation, sent_at, body)
            }
            Ok(SentRequest { kind: RequestKind::Startup(round), .. }) => {
                self.handle_startup_reply(node, round, client, body)
            }
            Err(mismatch) => {
                let (kind, text) = mismatch.describe(client, in_reply_to, body);
                self.report_violation(node, kind, text);
            }
        }
    }

    /// Handles the first response to an operation.
    fn handle_response(&mut self, node: NodeId, operation: usize, sent_at: Time, body: &str) {
        let now = self.now();
        let client = self.clients.entry(operation).client;
        if !self.clients.is_open(operation) {
            return self.handle_late_response(node, operation, sent_at, body);
        }

        self.counters.answers += 1;
        let answer = match parse_response(self.judge, body) {
            Ok(answer) => answer,
            Err((kind, text)) => {
                self.report_violation(node, kind, text);
                let rejection = Rejection { code: ErrorCode::Crash, text: "invalid response".to_owned() };
                self.observer.see(now, &TraceEvent::Response(operation, client, node, Err(&rejection)));
                self.clients.end_as_unknown(operation, rejection, now);
                self.open_requests.disconnect(client);
                return self.continue_session();
            }
        };

        // As in Maelstrom, the history records the time at which the node sent the response, without the
        // latency to the client.
        let payload = answer.as_ref().map(|body| body as &dyn Payload);
        self.observer.see(now, &TraceEvent::Response(operation, client, node, payload));
        self.clients.answer(operation, answer, now);
        self.continue_session();
    }

    /// After a response or a timeout, sends the operation's follow-up request or schedules the client's next
    /// operation.
    fn continue_session(&mut self) {
        match self.clients.next_action() {
            None => {}
            Some(SessionAction::Continue(operation)) => self.send_request(operation),
            Some(SessionAction::Invoke(operation, time)) => {
                self.schedule(time, RunnerEvent::Invoke(operation))
            }
        }
        self.invoke_due_operations();
    }

    /// Handles a response that arrives after the client's timeout.
    fn handle_late_response(&mut self, node: NodeId, operation: usize, sent_at: Time, body: &str) {
        let now = self.now();
        let client = self.clients.entry(operation).client;
        match parse_response(self.judge, body) {
            Ok(answer) => _ = self.clients.answer(operation, answer, now),
            Err(_) => self.clients.late += 1,
        }
        self.observer.see(now, &TraceEvent::Late(operation, client, node));

        // The node is not to blame if the request was delayed on its way, or if the node was paused or had to
        // wait for a CPU.
        let elapsed = now.since(sent_at);
        let was_paused = self.host(node).resumed_at > sent_at;
        if elapsed <= self.timeout || was_paused || self.is_checking || self.report_if_starved(node, sent_at)
        {
            return;
        }

        let is_disconnected = self.open_requests.is_disconnected(client);
        let (kind, text) = describe_late_reply(client, elapsed, self.timeout, is_disconnected, body);
        self.report_violation(node, kind, text);
    }
}
