//! Routes messages and requests to nodes in real time.
//! The simulator's network model decides on loss, delay and duplication.

use std::sync::Arc;

use rumormill_engine::sim::backlog::CAPACITY;
use rumormill_engine::sim::deliverer::{Deliverers, DeliveryItem};
use rumormill_engine::sim::network::{Delivery, RpcDirection};
use rumormill_engine::sim::{Cause, Envelope, Observer as _, TraceEvent};
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::child::MAX_UNREAD_LINES;
use super::host::WriteOutcome;
use super::services::ServiceMessage;
use super::{Runner, RunnerEvent};
use crate::process::Body;
use crate::process::line::Address;
use crate::process::semaphore::Permit;

/// A message or request in flight.
#[derive(Debug)]
pub(super) enum InFlight {
    Input(NodeInput),
    ServiceRequest(ServiceMessage),
    ServiceResponse(ServiceMessage),
}

/// An input for a node. It may be buffered while the node is killed or suspended.
#[derive(Clone, Debug)]
pub(super) enum NodeInput {
    Message(PeerMessage),
    /// The request of the operation with this index.
    Request(usize),
}

/// A message between nodes.
#[derive(Clone, Debug)]
pub(super) struct PeerMessage {
    envelope: Envelope,
    /// The `src` field that the node wrote.
    /// As in Maelstrom, a message that claims to be from a client or a service escapes link faults.
    sender: Address,
    body: Body,
    /// Reserves the message's size in the sender's limit of bytes in flight. Dropping it frees these bytes.
    _permit: Arc<Permit>,
}

impl Runner<'_> {
    /// Sends a message printed by `node` through the network model.
    /// `sender` is its `src` field, which may differ from `node`.
    pub(super) fn send(&mut self, node: NodeId, sender: Address, dst: NodeId, body: Body, permit: Permit) {
        self.counters.sent += 1;
        let now = self.now();
        let delivery = match sender {
            Address::Node(src) => self.network.route(src, dst, now),
            Address::Client(client) => {
                Delivery::Once(self.network.client_due(client.0, dst, RpcDirection::Request, now))
            }
            Address::Service(service) => {
                Delivery::Once(self.network.service_due(service, dst, RpcDirection::Response, now))
            }
        };

        let src = if let Address::Node(src) = sender { src } else { node };
        let envelope = Envelope { src, dst, sent: now };
        let input = NodeInput::Message(PeerMessage { envelope, sender, body, _permit: Arc::new(permit) });
        match delivery {
            Delivery::Lost => self.drop_input(&input, Cause::Loss),
            Delivery::Once(due) => self.schedule_delivery(dst, due, InFlight::Input(input)),
            Delivery::Twice(due, duplicate_due) => {
                self.counters.duplicated += 1;
                self.schedule_delivery(dst, due, InFlight::Input(input.clone()));
                self.schedule_delivery(dst, duplicate_due, InFlight::Input(input));
            }
        }
    }

    /// Stores a message or request in `in_flight`, and returns its slot (the key in that map).
    pub(super) fn add_in_flight(&mut self, message: InFlight) -> u32 {
        self.last_slot = self.last_slot.wrapping_add(1);
        self.in_flight.insert(self.last_slot, message);
        self.last_slot
    }

    /// Schedules the arrival of a message or request.
    /// In the "maelstrom" profile, the node's deliverer handles one at a time.
    pub(super) fn schedule_delivery(&mut self, dst: NodeId, due: Time, message: InFlight) {
        let slot = self.add_in_flight(message);
        let Some(deliverers) = &mut self.deliverers else {
            return self.schedule(due, RunnerEvent::Arrive(slot));
        };
        let was_idle = deliverers.enqueue(dst, due, DeliveryItem::Message(slot));
        if was_idle {
            self.start_next_delivery(dst);
        }
    }

    fn deliverers(&mut self) -> &mut Deliverers {
        self.deliverers.as_mut().expect("deliverers are used only in the profile \"maelstrom\"")
    }

    /// Schedules the next delivery from a node's queue. Messages on cut links are dropped.
    fn start_next_delivery(&mut self, node: NodeId) {
        while let Some((deadline, delivery)) = self.deliverers().next(node) {
            if !self.drop_if_cut(message_slot(delivery)) {
                self.deliverers().hold(node, delivery);
                return self.schedule(deadline.max(self.now()), RunnerEvent::FinishDelivery(node));
            }
        }
    }

    /// Delivers the message at the head of the node's delivery queue, and schedules the next one.
    pub(super) fn finish_delivery(&mut self, node: NodeId) {
        let delivery = self.deliverers().take_held(node);
        self.deliver(message_slot(delivery));
        self.start_next_delivery(node);
    }

    pub(super) fn deliver_unless_cut(&mut self, slot: u32) {
        if !self.drop_if_cut(slot) {
            self.deliver(slot);
        }
    }

    /// Drops the message in a slot of `in_flight` if its link is cut.
    /// Returns whether the message was dropped.
    fn drop_if_cut(&mut self, slot: u32) -> bool {
        if let InFlight::Input(NodeInput::Message(message)) = &self.in_flight[&slot]
            && let Address::Node(src) = message.sender
            && let Some(fault) = self.network.cutting_fault(src, message.envelope.dst)
            && let Some(InFlight::Input(input)) = self.in_flight.swap_remove(&slot)
        {
            self.drops_by_fault[fault] += 1;
            self.drop_input(&input, Cause::Cut(fault));
            return true;
        }
        false
    }

    fn deliver(&mut self, slot: u32) {
        match self.in_flight.swap_remove(&slot).expect("an item is stored until it arrives") {
            InFlight::Input(input) => self.deliver_input(input),
            InFlight::ServiceRequest(request) => self.answer_service_request(request),
            InFlight::ServiceResponse(response) => self.deliver_service_response(response),
        }
    }

    /// Writes an input to its node, or drops it if the node is down.
    /// After a `kill`, the input is queued for the restart instead.
    pub(super) fn deliver_input(&mut self, input: NodeInput) {
        let dst = match &input {
            NodeInput::Message(message) => message.envelope.dst,
            NodeInput::Request(operation) => self.clients.entry(*operation).node,
        };
        let has_process = self.host(dst).process.is_some();

        // A killed node keeps its backlog until its new process answers `init`.
        // Once that process exists, the limit is that of its stdin.
        let capacity = if has_process { MAX_UNREAD_LINES } else { CAPACITY };
        if let Some(queue) = self.backlogs.queue(dst, capacity) {
            return queue.push(input);
        }
        if !has_process || self.backlogs.is_killed(dst) {
            let cause = if self.members.contains(dst) { Cause::Down } else { Cause::Absent };
            return self.drop_input(&input, cause);
        }
        if !self.backlogs.try_admit(dst) {
            return self.drop_input(&input, Cause::Unread);
        }

        match &input {
            NodeInput::Request(operation) => self.write_request(*operation),
            NodeInput::Message(PeerMessage { envelope, sender, body, .. }) => {
                if self.write(*sender, dst, &body.text) == WriteOutcome::Refused {
                    return self.drop_input(&input, Cause::Unread);
                }
                self.counters.held += u64::from(self.host(dst).pause_faults > 0);
                self.counters.delivered += 1;
                self.record(TraceEvent::Deliver(*envelope, body));
            }
        }
    }

    /// Counts and records an input that does not reach its node.
    pub(super) fn drop_input(&mut self, input: &NodeInput, cause: Cause) {
        let message = match input {
            NodeInput::Message(message) => message,
            NodeInput::Request(operation) => return self.drop_request(*operation, cause),
        };

        match cause {
            Cause::Cut(_) => self.counters.cut += 1,
            Cause::Down | Cause::CrashedWhilePaused | Cause::Absent | Cause::Unread => {
                self.counters.down += 1
            }
            Cause::UnderWay => {}
            _ => self.counters.lost += 1,
        }

        self.record(TraceEvent::Drop(message.envelope, cause, &message.body));
    }

    /// Reports the messages that have not arrived at the end of the run, in the order of sending.
    pub(super) fn report_undelivered_messages(&mut self, now: Time) {
        let mut slots: Vec<u32> = self.in_flight.keys().copied().collect();
        slots.sort_unstable();
        let mut messages = Vec::new();
        for slot in &slots {
            if let InFlight::Input(NodeInput::Message(message)) = &self.in_flight[slot] {
                messages.push((message.envelope, &message.body));
            }
        }

        self.backlogs.for_each(&mut |_, input| {
            if let NodeInput::Message(message) = input {
                messages.push((message.envelope, &message.body));
            }
        });

        messages.sort_by_key(|(envelope, _)| (envelope.sent, envelope.src, envelope.dst));
        for (envelope, body) in messages {
            self.observer.see(now, &TraceEvent::Drop(envelope, Cause::UnderWay, body));
        }
    }
}

fn message_slot(item: DeliveryItem) -> u32 {
    let DeliveryItem::Message(slot) = item else { unreachable!("the runner queues all items as messages") };
    slot
}
