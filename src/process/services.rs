//! Requests of nodes to Maelstrom's services, and the responses. No fault affects the services or their links.

use std::sync::Arc;

use super::byte_budget::BytePermit;
use super::host::WriteOutcome;
use super::{Body, Runner, RunnerEvent};
use crate::base::id::NodeId;
use crate::node::service::Service;
use crate::sim::deliverer::DeliveryItem;
use crate::sim::network::RpcDirection;
use crate::sim::{Observer as _, TraceEvent};

/// A message in flight between a node and a service.
#[derive(Debug)]
pub(super) struct InFlightServiceMessage {
    node: NodeId,
    service: Service,
    /// The incarnation of the node that sent the request. Later incarnations of the node do not get the response.
    incarnation: u32,
    body: Body,
    direction: RpcDirection,
    /// The bytes that the request reserves in the node's byte limit until the response arrives.
    _permit: Arc<BytePermit>,
}

impl Runner<'_> {
    pub(super) fn ask_service(&mut self, node: NodeId, service: Service, body: Body, permit: BytePermit) {
        let message = InFlightServiceMessage {
            node,
            service,
            incarnation: self.host(node).incarnation,
            body,
            direction: RpcDirection::Request,
            _permit: Arc::new(permit),
        };
        self.send_service_message(message);
    }

    fn send_service_message(&mut self, message: InFlightServiceMessage) {
        self.counters.sent += 1;
        let now = self.now();
        let due = self.network.service_due(message.service, message.node, message.direction, now);
        let (slot, node, direction) = (self.next_slot, message.node, message.direction);
        self.next_slot = self.next_slot.wrapping_add(1);
        self.service_messages.insert(slot, message);
        match (&self.deliverers, direction) {
            (Some(_), RpcDirection::Response) => {
                self.enqueue_delivery(node, due, DeliveryItem::Message(slot))
            }
            (Some(_) | None, _) => self.schedule(due, RunnerEvent::ServiceMessage(slot)),
        }
    }

    /// Returns whether a slot holds a message between a node and a service.
    pub(super) fn is_service_message(&self, slot: u32) -> bool {
        self.service_messages.contains_key(&slot)
    }

    /// Delivers a message between a node and a service: the service handles a request, or the node gets the response.
    pub(super) fn deliver_service_message(&mut self, slot: u32) {
        let Some(message) = self.service_messages.remove(&slot) else { return };
        let (now, InFlightServiceMessage { node, service, incarnation, body, direction, _permit }) =
            (self.now(), message);
        match direction {
            RpcDirection::Request => {
                self.counters.delivered += 1;
                self.observer.see(now, &TraceEvent::Asks(node, service, &body));
                let Some(answer) = self.services.answer(service, node.0, &body.text, &mut self.service_rng)
                else {
                    return;
                };
                let body = Body::new(super::line::with_in_reply_to(&answer, &body.text));
                self.send_service_message(InFlightServiceMessage {
                    node,
                    service,
                    incarnation,
                    body,
                    direction: RpcDirection::Response,
                    _permit,
                });
            }
            RpcDirection::Response => {
                let is_delivered = self.host(node).incarnation == incarnation && {
                    let line = self.format_line(service.name(), node, &body.text);
                    self.write(node, line) == WriteOutcome::Queued
                };
                if is_delivered {
                    self.counters.delivered += 1;
                    self.observer.see(now, &TraceEvent::Told(node, service, &body));
                } else {
                    self.counters.down += 1;
                    self.observer.see(now, &TraceEvent::AnswerDropped(node, service, &body));
                }
            }
        }
    }
}
