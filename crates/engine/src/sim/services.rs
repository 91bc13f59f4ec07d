//! Requests of nodes to services such as lin-kv, and the responses.
//! This module carries them; [`Services`] computes the responses.
//!
//! A request and a response each count as one message, and have the latency of a message between nodes. The
//! network never loses or duplicates them. A response is dropped if its node is down or has restarted; a
//! paused node receives the response when it resumes.

use super::deviations::InputSource;
use super::host::QueuedInput;
use super::maelstrom::deliverer::DeliveryItem;
use super::network::{RpcDirection, pack_ids};
use super::pending::{ScheduledEvent, Slab};
use super::{Programs, Sim, TraceEvent};
use crate::base::hash::stable_hash;
use crate::base::id::NodeId;
use crate::base::rng::{DomainKeys, OccurrenceCounter, Reseed};
use crate::base::time::Time;
use crate::node::service::{Answer, Ask, Reply, Service, Services};
use crate::node::{EventOf, Input, Node, Rejection, Source};
use crate::workload::EventCollector;

/// The services, with the requests and responses in flight.
#[derive(Clone, Debug)]
pub(super) struct ServiceQueue {
    services: Services,
    keys: DomainKeys,
    occurrences: OccurrenceCounter,
    requests: Slab<(RequestOrigin, Box<Ask>)>,
    responses: Slab<(RequestOrigin, Box<Result<Answer, Rejection>>)>,
}

/// Identifies a request to a service, so that the response finds its way back. The node chooses `request_id`.
#[derive(Clone, Copy, Debug)]
struct RequestOrigin {
    node: NodeId,
    incarnation: u32,
    service: Service,
    request_id: u64,
}

impl RequestOrigin {
    /// Returns the parts that the digest covers: the node, the service and the id of the request.
    fn hashed_parts(&self) -> (u32, u32, u64) {
        (self.node.0, self.service as u32, self.request_id)
    }
}

impl ServiceQueue {
    pub(super) fn is_idle(&self) -> bool {
        self.requests.len() == 0 && self.responses.len() == 0
    }

    /// Changes the seed from a given time on.
    pub(super) fn reseed(&mut self, reseed: Reseed) {
        self.keys.reseed(reseed, "services");
    }

    pub(super) fn new(seed: u64, reseed: Option<Reseed>) -> ServiceQueue {
        ServiceQueue {
            services: Services::default(),
            keys: DomainKeys::new(seed, reseed, "services"),
            occurrences: OccurrenceCounter::default(),
            requests: Slab::new(),
            responses: Slab::new(),
        }
    }

    /// Returns the hash of the requests and responses in flight.
    pub(super) fn hash_of_in_flight(&self) -> u64 {
        let mut requests = Vec::new();
        for (origin, request) in self.requests.iter() {
            requests.push((origin.hashed_parts(), request));
        }

        let mut responses = Vec::new();
        for (origin, answer) in self.responses.iter() {
            responses.push((origin.hashed_parts(), Reply::from(&**answer)));
        }

        stable_hash(&(requests, responses))
    }

    /// Lets the service execute a request, and returns its response, if any.
    /// Random draws are keyed by node, service and time, so that other requests do not change them.
    fn answer(
        &mut self,
        origin: RequestOrigin,
        request: &Ask,
        now: Time,
    ) -> Option<Result<Answer, Rejection>> {
        let node_and_service = pack_ids(origin.node.0, origin.service as u32);
        let occurrence = self.occurrences.count_and_record(now, (node_and_service, 0));
        let key = self.keys.key_at(now).with(node_and_service).with(now.as_nanos()).with(occurrence);
        self.services.ask(origin.service, origin.node.0, request, &mut key.stream())
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Sends a node's request to a service.
    #[cold]
    #[inline(never)]
    pub(super) fn ask_service(&mut self, node: NodeId, service: Service, request_id: u64, request: Box<Ask>) {
        self.counters.sent += 1;
        self.counters.services += 1;
        if let Some(observer) = &mut self.observer {
            observer.report_send(self.now, node, &service, &*request);
        }

        let incarnation = self.hosts[node.index()].incarnation;
        let origin = RequestOrigin { node, incarnation, service, request_id };
        let slot = self.service_queue.requests.insert((origin, request));
        let due = match self.deliverers {
            None => self.network.service_due(service, node, RpcDirection::Request, self.now),
            // The request first passes the stdout pipe. `forward_service_request` adds the latency.
            Some(_) => self.now + self.pipes.delay(node, self.now),
        };
        self.queue.push(due, ScheduledEvent::ServiceRequest(slot).into());
    }

    /// Delivers a request to its service.
    /// In the profile "maelstrom", puts it into the service's delivery queue instead.
    #[cold]
    #[inline(never)]
    pub(super) fn forward_service_request(&mut self, slot: u32) {
        let Some(deliverers) = &self.deliverers else {
            self.answer_service_request(slot);
            return;
        };

        let &(RequestOrigin { node, service, .. }, _) = self.service_queue.requests.get(slot);
        let queue_id = deliverers.service_queue_id(service);
        let due = self.network.service_due(service, node, RpcDirection::Request, self.now);
        self.enqueue_delivery(queue_id, due, DeliveryItem::ServiceRequest(slot));
    }

    /// Delivers a request to its service, and sends the response immediately.
    #[cold]
    #[inline(never)]
    pub(super) fn answer_service_request(&mut self, slot: u32) {
        let (origin, request) = self.service_queue.requests.remove(slot);
        let RequestOrigin { node, service, .. } = origin;
        self.counters.delivered += 1;
        self.record_rare(TraceEvent::Asks(node, service, &*request), &stable_hash(&*request));

        let Some(answer) = self.service_queue.answer(origin, &request, self.now) else { return };
        self.counters.sent += 1;
        self.counters.services += 1;
        self.exclude_from_outputs();

        let slot = self.service_queue.responses.insert((origin, Box::new(answer)));
        let due = self.network.service_due(service, node, RpcDirection::Response, self.now);
        match self.deliverers {
            None => self.queue.push(due, ScheduledEvent::ServiceResponse(slot).into()),
            Some(_) => self.enqueue_delivery(node, due, DeliveryItem::ServiceResponse(slot)),
        }
    }

    /// Delivers a service's response to its node.
    /// Drops the response if the node has crashed since its request, and queues it if the node is paused or
    /// waits for a sync.
    #[cold]
    #[inline(never)]
    pub(super) fn deliver_service_response(&mut self, slot: u32) {
        let &(origin, _) = self.service_queue.responses.get(slot);
        let RequestOrigin { node, incarnation, service, request_id } = origin;
        if self.fault_injector.is_some() && self.hosts[node.index()].incarnation == incarnation {
            self.inject_input_fault(node, InputSource::Answer);
        }

        let host = &self.hosts[node.index()];
        // The incarnation changes at the crash, not at the restart.
        // So this test covers nodes that are still down, too.
        if host.incarnation != incarnation {
            self.drop_service_response(slot);
            return;
        }
        if host.queues_inputs() {
            self.queue_input(node, QueuedInput::ServiceResponse(slot));
            return;
        }

        let (_, answer) = self.service_queue.responses.remove(slot);
        let reply = Reply::from(&*answer);
        self.counters.delivered += 1;
        self.record_rare(TraceEvent::Told(node, service, &reply), &stable_hash(&reply));
        self.dispatch_input(node, Input::Answer(request_id, answer), Source::Service(service));
    }

    /// Drops a service's response, because its node is down or has restarted.
    pub(super) fn drop_service_response(&mut self, slot: u32) {
        let (RequestOrigin { node, service, .. }, answer) = self.service_queue.responses.remove(slot);
        self.counters.down += 1;
        let reply = Reply::from(&*answer);
        self.record_rare(TraceEvent::AnswerDropped(node, service, &reply), &stable_hash(&reply));
    }
}
