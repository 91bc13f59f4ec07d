//! Messages between nodes. The simulator's network model decides on loss, delay and duplicates; delivery is in real time.

use std::sync::Arc;

use super::byte_budget::BytePermit;
use super::child::MAX_UNREAD_LINES;
use super::host::WriteOutcome;
use super::line::Address;
use super::{Body, InFlightMessage, Runner, RunnerEvent};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::backlog::CAPACITY;
use crate::sim::deliverer::DeliveryItem;
use crate::sim::network::{Delivery, RpcDirection};
use crate::sim::{Cause, Envelope, Observer as _, TraceEvent};

/// An input that is queued for a killed node: a message, or the request of an operation.
#[derive(Debug)]
pub(super) enum BackloggedInput {
    Message(InFlightMessage),
    Request(usize),
}

impl Runner<'_> {
    pub(super) fn send(&mut self, src: NodeId, dst: NodeId, body: Body, permit: BytePermit) {
        self.counters.sent += 1;
        let now = self.now();
        let envelope = Envelope { src, dst, sent: now };
        match self.network.route(src, dst, now) {
            Delivery::Lost => {
                self.counters.lost += 1;
                self.observer.see(now, &TraceEvent::Drop(envelope, Cause::Loss, &body));
            }
            Delivery::Once(due) => {
                self.schedule_delivery(
                    due,
                    InFlightMessage { envelope, sender: None, body, _permit: Arc::new(permit) },
                );
            }
            Delivery::Twice(due, duplicate_due) => {
                self.counters.duplicated += 1;
                let permit = Arc::new(permit);
                let first = InFlightMessage {
                    envelope,
                    sender: None,
                    body: body.clone(),
                    _permit: Arc::clone(&permit),
                };
                self.schedule_delivery(due, first);
                self.schedule_delivery(
                    duplicate_due,
                    InFlightMessage { envelope, sender: None, body, _permit: permit },
                );
            }
        }
    }

    /// Sends a message that a node forwards in the name of a client or a service.
    ///
    /// Faults do not affect such a message, because Maelstrom applies faults by the sender that a message names.
    pub(super) fn forward_message(
        &mut self,
        node: NodeId,
        sender: Address,
        dst: NodeId,
        body: Body,
        permit: BytePermit,
    ) {
        self.counters.sent += 1;
        let now = self.now();
        let due = match sender {
            Address::Client(client) => self.network.client_due(client.0, dst, RpcDirection::Request, now),
            Address::Service(service) => self.network.service_due(service, dst, RpcDirection::Response, now),
            Address::Node(_) => now,
        };
        let envelope = Envelope { src: node, dst, sent: now };
        self.schedule_delivery(
            due,
            InFlightMessage { envelope, sender: Some(sender), body, _permit: Arc::new(permit) },
        );
    }

    /// Returns the index of the fault that cuts the link of a message, or `None`. Messages in the name of a client or a service are never
    /// cut.
    pub(super) fn cutting_fault(&self, slot: u32) -> Option<usize> {
        let InFlightMessage { envelope, .. } =
            self.in_flight.get(&slot).filter(|message| message.sender.is_none())?;
        self.network.cut(envelope.src, envelope.dst)
    }

    pub(super) fn schedule_delivery(&mut self, due: Time, message: InFlightMessage) {
        let (slot, dst) = (self.next_slot, message.envelope.dst);
        self.next_slot = self.next_slot.wrapping_add(1);
        self.in_flight.insert(slot, message);
        match self.deliverers {
            None => self.schedule(due, RunnerEvent::Message(slot)),
            Some(_) => self.enqueue_delivery(dst, due, DeliveryItem::Message(slot)),
        }
    }

    pub(super) fn drop_in_flight(&mut self, slot: u32, cause: Cause) {
        if let Some(message) = self.in_flight.remove(&slot) {
            self.record_drop(&message, cause);
        }
    }

    pub(super) fn record_drop(
        &mut self,
        InFlightMessage { envelope, body, .. }: &InFlightMessage,
        cause: Cause,
    ) {
        *match cause {
            Cause::UnderWay => {
                unreachable!("a message gets the cause `UnderWay` only after the end of a run")
            }
            Cause::Loss => &mut self.counters.lost,
            Cause::Cut(_) => &mut self.counters.cut,
            Cause::Down | Cause::CrashedWhilePaused | Cause::Absent | Cause::Unread => {
                &mut self.counters.down
            }
        } += 1;
        if let Cause::Cut(fault) = cause {
            self.cut_by[fault] += 1;
        }
        let now = self.now();
        self.observer.see(now, &TraceEvent::Drop(*envelope, cause, body));
    }

    pub(super) fn deliver(&mut self, slot: u32) {
        let Some(message) = self.in_flight.remove(&slot) else { return };
        let dst = message.envelope.dst;
        if !self.backlogs.is_killed(dst) {
            return self.write_to_node(message);
        }
        self.queue_for_killed(dst, BackloggedInput::Message(message));
    }

    /// Queues a message or a request for a killed node. Drops it if the queue is full.
    pub(super) fn queue_for_killed(&mut self, node: NodeId, input: BackloggedInput) {
        // The new process of a killed node gets nothing before it has answered `init`.
        let capacity = if self.host(node).process.is_some() { MAX_UNREAD_LINES } else { CAPACITY };
        match (self.backlogs.queue(node, capacity), input) {
            (Some(queue), input) => queue.push(input),
            (None, BackloggedInput::Message(message)) => self.record_drop(&message, Cause::Down),
            (None, BackloggedInput::Request(operation)) => {
                self.drop_request(operation, TraceEvent::RequestDropped)
            }
        }
    }

    /// Reports the messages that have not arrived at the end of the run, in the order of sending.
    pub(super) fn report_in_flight(&mut self, now: Time) {
        let queued = self.backlogs.queues().flat_map(|(_, queue)| queue).filter_map(|input| match input {
            BackloggedInput::Message(message) => Some(message),
            BackloggedInput::Request(_) => None,
        });
        let mut messages: Vec<&InFlightMessage> = self.in_flight.values().chain(queued).collect();
        messages
            .sort_by_key(|InFlightMessage { envelope: Envelope { src, dst, sent }, .. }| (*sent, *src, *dst));
        for InFlightMessage { envelope, body, .. } in messages {
            self.observer.see(now, &TraceEvent::Drop(*envelope, Cause::UnderWay, body));
        }
    }

    /// Writes a message to its node. Drops it if the node is down or its queue is full.
    pub(super) fn write_to_node(&mut self, message: InFlightMessage) {
        let Envelope { src, dst, .. } = message.envelope;
        if self.host(dst).process.is_none() {
            let cause = if self.members.contains(dst) { Cause::Down } else { Cause::Absent };
            return self.record_drop(&message, cause);
        }
        if !self.backlogs.try_admit(dst) {
            return self.record_drop(&message, Cause::Unread);
        }
        let sender = message.sender.unwrap_or(Address::Node(src));
        let line = self.format_line(&sender.to_string(), dst, &message.body.text);
        if self.write(dst, line) == WriteOutcome::Refused {
            return self.record_drop(&message, Cause::Unread);
        }
        self.counters.held += u64::from(self.host(dst).pause_faults > 0);
        self.counters.delivered += 1;
        let now = self.now();
        self.observer.see(now, &TraceEvent::Deliver(message.envelope, &message.body));
    }

    pub(super) fn enqueue_delivery(&mut self, node: NodeId, deadline: Time, item: DeliveryItem) {
        if self.deliverers.as_mut().is_some_and(|deliverers| deliverers.enqueue(node, deadline, item)) {
            self.start_next_delivery(node);
        }
    }

    /// Schedules the delivery of the next item in a node's queue. Messages on cut links are dropped.
    pub(super) fn start_next_delivery(&mut self, node: NodeId) {
        while let Some((deadline, item)) =
            self.deliverers.as_mut().and_then(|deliverers| deliverers.next(node))
        {
            if let DeliveryItem::Message(slot) = item
                && let Some(fault) = self.cutting_fault(slot)
            {
                self.drop_in_flight(slot, Cause::Cut(fault));
                continue;
            }
            if let Some(deliverers) = &mut self.deliverers {
                deliverers.hold(node, item);
            }
            return self.schedule(deadline.max(self.now()), RunnerEvent::FinishDelivery(node));
        }
    }
}
