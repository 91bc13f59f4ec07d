//! Requests of nodes to Maelstrom's services, and the responses.
//! No fault affects the services or their links.

use rumormill_engine::node::service::Service;
use rumormill_engine::sim::TraceEvent;
use rumormill_engine::sim::network::RpcDirection;
use rumormill_node::id::NodeId;

use super::host::WriteOutcome;
use super::routing::InFlight;
use super::{Runner, RunnerEvent};
use crate::process::Body;
use crate::process::line::{Address, with_in_reply_to};
use crate::process::semaphore::Permit;

/// A message in flight between a node and a service.
#[derive(Debug)]
pub(super) struct ServiceMessage {
    node: NodeId,
    service: Service,
    /// The incarnation of the node that sent the request.
    /// Later incarnations of the node do not get the response.
    incarnation: u32,
    body: Body,
    /// Counts the request against the limit on the node's bytes in flight, until the response arrives.
    _permit: Permit,
}

impl Runner<'_> {
    /// Sends a node's request to a service through the network model.
    pub(super) fn ask_service(&mut self, node: NodeId, service: Service, body: Body, permit: Permit) {
        self.counters.sent += 1;
        let incarnation = self.host(node).incarnation;
        let request = ServiceMessage { node, service, incarnation, body, _permit: permit };
        let due = self.network.service_due(service, node, RpcDirection::Request, self.now());
        let slot = self.add_in_flight(InFlight::ServiceRequest(request));
        self.schedule(due, RunnerEvent::Arrive(slot));
    }

    /// Handles a request that has arrived at its service, and sends the response back to the node.
    pub(super) fn answer_service_request(&mut self, request: ServiceMessage) {
        let ServiceMessage { node, service, .. } = request;
        self.counters.delivered += 1;
        self.record(TraceEvent::Asks(node, service, &request.body));
        let Some(body) = self.call_service(service, node.0, &request.body) else { return };
        self.counters.sent += 1;
        let due = self.network.service_due(service, node, RpcDirection::Response, self.now());
        self.schedule_delivery(node, due, InFlight::ServiceResponse(ServiceMessage { body, ..request }));
    }

    /// Returns a service's response, or `None` if the service ignores the request.
    pub(super) fn call_service(&mut self, service: Service, caller: u32, request: &Body) -> Option<Body> {
        let Some(answer) = self.services.answer(service, caller, &request.text, &mut self.service_rng) else {
            self.violations.misused_service = Some(service);
            return None;
        };
        Some(Body::new(with_in_reply_to(&answer, &request.text)))
    }

    /// Writes a service's response to its node.
    /// Drops the response if the node is down or has restarted since the request.
    pub(super) fn deliver_service_response(&mut self, response: ServiceMessage) {
        let ServiceMessage { node, service, incarnation, body, .. } = response;
        if self.host(node).incarnation == incarnation
            && self.write(Address::Service(service), node, &body.text) == WriteOutcome::Queued
        {
            self.counters.delivered += 1;
            self.record(TraceEvent::Told(node, service, &body));
        } else {
            self.counters.down += 1;
            self.record(TraceEvent::AnswerDropped(node, service, &body));
        }
    }
}
