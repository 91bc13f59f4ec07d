//! Requests of clients to nodes, and their responses.
//! Timeouts and history are kept by [`Clients`](super::client::Clients).

use super::client::ClientResponse;
use super::client_sessions::SessionAction;
use super::deviations::InputSource;
use super::digest::{fold_digest, rejection_parts, response_hashes};
use super::host::{NodeState, QueuedInput};
use super::maelstrom::backlog::CAPACITY;
use super::maelstrom::deliverer::DeliveryItem;
use super::network::RpcDirection;
use super::pending::ScheduledEvent;
use super::{Programs, Sim, TraceEvent};
use crate::base::id::{ClientId, NodeId};
use crate::node::wire::Payload;
use crate::node::{Call, EventOf, Input, Node, ResponseOf, Source};
use crate::workload::{EventCollector, Operation, Phase};

/// A response on its way to a client.
#[derive(Clone, Debug)]
pub(super) struct PendingResponse<A> {
    pub(super) operation: usize,
    /// The node that sent the response, which may not be the one that was asked.
    pub(super) sender: NodeId,
    pub(super) answer: ClientResponse<A>,
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns the client of an operation that has begun, and the node that it asks.
    pub(super) fn endpoints_of(&self, operation: usize) -> (ClientId, NodeId) {
        let entry = self.clients.entry(operation);
        (entry.client, entry.node)
    }

    /// Records the trace event that `event` builds from an operation, its client and its node.
    pub(super) fn record_operation(
        &mut self,
        event: fn(usize, ClientId, NodeId) -> TraceEvent<'static>,
        operation: usize,
    ) {
        let (client, node) = self.endpoints_of(operation);
        self.record_rare(event(operation, client, node), &self.clients.ordinal(operation));
    }

    /// Begins an operation, and sends its request.
    pub(super) fn invoke(&mut self, operation: usize) {
        self.counters.invocations += 1;
        self.clients.invoke(operation, &self.env.members, self.now);
        self.send_request(operation);
    }

    /// Sends the current request of an operation, and schedules its timeout.
    fn send_request(&mut self, operation: usize) {
        let (client, _) = self.endpoints_of(operation);
        let Operation { node, ref request, effect, phase, .. } = self.clients.schedule()[operation];
        let request = request.clone();

        // Client programs repeat a final request for a while, and its timeout counts from the last attempt.
        let mut last_attempt = self.now;
        if let Some(hosts) = self.client_hosts()
            && phase == Phase::Final
        {
            last_attempt = last_attempt.max(hosts.repeats_final_requests_until());
        }

        // Only the first request of each variant is checked for whether it can be serialized.
        if self.serialization_check.requests.is_first(&request) {
            self.check_payload(&request);
        }
        self.record_rare(TraceEvent::Invoke(operation, client, node, &request, effect), &request);

        let due = self.network.client_due(client.0, node, RpcDirection::Request, self.now);
        match self.deliverers {
            None => self.queue.push(due, ScheduledEvent::Request(operation as u32).into()),
            Some(_) => self.enqueue_delivery(node, due, DeliveryItem::Request(operation as u32)),
        }

        self.queue.push(last_attempt + self.timeout, ScheduledEvent::Expire(operation as u32).into());
    }

    /// Ends an operation whose timeout is due, unless it has ended or the timeout is postponed.
    #[inline(always)]
    pub(super) fn handle_timeout(&mut self, operation: usize) {
        if const { P::EXIST } && self.postpone_timeout(operation) {
            return;
        }

        let has_timed_out = self.clients.expire(operation, self.now);
        if has_timed_out {
            self.record_operation(TraceEvent::TimedOut, operation);
            if const { P::EXIST } && self.has_client_hosts() {
                self.report_timeout_to_client_host(operation);
            }
            self.dispatch_next_client_op();
        }
    }

    /// Schedules the timeout of an open final request again, if client programs still repeat that request.
    /// Returns whether the timeout was postponed.
    ///
    /// The timeout counts from the last attempt, whose time may have moved since the request was sent.
    fn postpone_timeout(&mut self, operation: usize) -> bool {
        let Some(hosts) = self.client_hosts() else { return false };
        let deadline = hosts.repeats_final_requests_until() + self.timeout;
        let is_postponed = self.clients.schedule()[operation].phase == Phase::Final
            && self.clients.is_open(operation)
            && deadline > self.now;
        if is_postponed {
            self.queue.push(deadline, ScheduledEvent::Expire(operation as u32).into());
        }
        is_postponed
    }

    /// Handles a request that reaches its node: delivers, queues or drops it, depending on the node's state.
    pub(super) fn receive_request(&mut self, operation: usize) {
        if const { P::EXIST } && self.has_client_hosts() {
            // A client program sends the request to the node, in packets of its own.
            self.pass_request_to_client_host(operation);
            return;
        }

        let (_, node) = self.endpoints_of(operation);
        if self.fault_injector.is_some() {
            self.inject_input_fault(node, InputSource::Request);
        }

        let host = &self.hosts[node.index()];
        if host.queues_inputs() {
            if self.backlogs.try_admit(node) {
                self.queue_input(node, QueuedInput::Request { operation });
            } else {
                self.counters.requests_dropped += 1;
                self.record_operation(TraceEvent::RequestUnread, operation);
            }
            return;
        }

        match host.state {
            NodeState::Up(_) => self.pass_request_to_node(operation),
            // Only a killed node has a queue, in which up to `CAPACITY` inputs wait for its restart.
            NodeState::Down(_) => match self.backlogs.queue(node, CAPACITY) {
                Some(queue) => queue.push(QueuedInput::Request { operation }),
                None => self.drop_request(operation),
            },
        }
    }

    /// Drops a request because its node is down.
    pub(super) fn drop_request(&mut self, operation: usize) {
        self.counters.requests_dropped += 1;
        self.record_operation(TraceEvent::RequestDropped, operation);
    }

    /// Records the arrival of a request, and calls the node's handler.
    fn pass_request_to_node(&mut self, operation: usize) {
        let (client, node) = self.endpoints_of(operation);
        self.record_rare(TraceEvent::Request(operation, client, node), &self.clients.ordinal(operation));
        let request = self.clients.schedule()[operation].request.clone();
        let input = Input::Request(request, Call::new(operation as u64));
        self.dispatch_input(node, input, Source::Client(client));
    }

    /// Schedules the arrival of a response at the client.
    /// `sender` may be another node than the one that the client asked.
    pub(super) fn send_response(
        &mut self,
        sender: NodeId,
        call: &Call,
        answer: ClientResponse<ResponseOf<N>>,
    ) {
        self.counters.answers += 1;
        // Only the first response of each variant is checked for whether it can be serialized.
        if let Ok(response) = &answer
            && self.serialization_check.responses.is_first(response)
        {
            self.check_payload(response);
        }

        let operation = call.number() as usize;
        if const { N::DURABILITY.needs_sync() }
            && let Some(checks) = &mut self.invariant_checks
            && let Some(entry) = self.clients.find(operation)
        {
            checks.outputs.note_response(entry.invoked.at);
        }

        let (client, node) = self.endpoints_of(operation);
        if let Some(observer) = &mut self.observer {
            let payload = answer.as_ref().map(|body| body as &dyn Payload);
            observer.report_response(self.now, sender, client, payload);
        }

        let due = self.network.client_due(client.0, node, RpcDirection::Response, self.now);
        let due = due + self.pipes.delay(node, self.now);
        let slot = self.responses.insert(PendingResponse { operation, sender, answer });
        self.queue.push(due, ScheduledEvent::Response(slot).into());
    }

    /// Handles a response that reaches its client: updates the history and the digest, or records the
    /// response as late.
    pub(super) fn receive_response(
        &mut self,
        operation: usize,
        sender: NodeId,
        answer: ClientResponse<ResponseOf<N>>,
    ) {
        let (client, node) = self.endpoints_of(operation);
        if !self.clients.is_open(operation) {
            self.record_operation(TraceEvent::Late, operation);
            // This only counts the response as late.
            self.clients.answer(operation, answer, self.now);
            return;
        }

        // The steps of `record` are taken one by one here, because the digest and the observer get different
        // events.
        self.counters.events += 1;
        let payload = answer.as_ref().map(|response| response as &dyn Payload);

        // For speed, a successful response is hashed below, in one pass with its history entry. Two cases are
        // hashed here instead: errors, and responses to stateful clients, whose entries may have several
        // responses.
        let has_sessions = self.clients.has_sessions();
        if answer.is_err() || has_sessions {
            let event = TraceEvent::Response(operation, client, node, payload);
            self.digest.add_rare(&event, &answer.as_ref().map_err(rejection_parts));
        }

        // Observers get the sender. The digest has the node that was asked, as the history does.
        self.notify_observer(TraceEvent::Response(operation, client, sender, payload));
        self.clients.answer(operation, answer, self.now);

        if has_sessions {
            self.dispatch_next_client_op();
        } else if !self.digest.is_skipped
            && let Some((event_hash, entry_hash)) = response_hashes(self.now, self.clients.entry(operation))
        {
            self.digest.events = fold_digest(self.digest.events, event_hash);
            self.clients.store_hash(operation, entry_hash);
        }
    }

    /// Sends or schedules the follow-up request of a stateful client, if any.
    fn dispatch_next_client_op(&mut self) {
        match self.clients.next_action() {
            None => {}
            Some(SessionAction::Continue(operation)) => self.send_request(operation),
            Some(SessionAction::Invoke(operation, time)) => {
                self.queue.push(time, ScheduledEvent::Invoke(operation as u32).into())
            }
        }
    }
}
