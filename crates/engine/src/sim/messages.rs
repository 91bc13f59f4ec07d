//! The path of a message between nodes, in the order of this file: it is sent, delayed by bandwidth limits
//! and deviations, passed through Maelstrom's stdout pipe and delivery queue (the *deliverer*), and finally
//! delivered, queued or dropped.
//!
//! All steps are here. The models that they ask for delays and losses are `network`, `bandwidth`,
//! `faults::injection`, and those in `maelstrom`.
//!
//! The fate of a message is decided when it is sent, except for what depends on its receiver or on cuts. Each
//! message ends as a `Deliver` or a `Drop` event. Digests, traces and figures have no other source.

use std::borrow::Borrow;

use super::bandwidth::SendFailure;
use super::bandwidth::Transit;
use super::deviations::InputSource;
use super::host::{NodeState, QueuedInput};
use super::maelstrom::backlog::CAPACITY;
use super::maelstrom::deliverer::{Deliverers, DeliveryItem, hold_time};
use super::network::Delivery;
use super::pending::{PackedEvent, ScheduledEvent};
use super::{Cause, Envelope, Observer as _, Programs, Sim, TraceEvent};
use crate::base::id::NodeId;
use crate::base::rng::MayRepeat;
use crate::base::time::Time;
use crate::node::kernel::KernelEvent;
use crate::node::{EventOf, Input, Node, Source};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Sends one copy of a multicast message, cloning it directly into its `in_flight` slot.
    #[inline(always)]
    pub(super) fn send_copy(&mut self, src: NodeId, dst: NodeId, repeat: MayRepeat, message: &N::Message) {
        self.send_with(src, dst, repeat, message, Clone::clone);
    }

    /// Sends a message that has one receiver. The message is moved, because a copy may be expensive.
    #[inline(always)]
    pub(super) fn send_owned(&mut self, src: NodeId, dst: NodeId, message: N::Message) {
        self.send_with(src, dst, MayRepeat::Possibly, message, |message| message);
    }

    /// Queues a message of a node to itself. It passes no link, so nothing is drawn for it.
    #[cold]
    #[inline(never)]
    pub(super) fn send_to_itself(&mut self, node: NodeId, message: N::Message) {
        self.counters.sent += 1;
        self.exclude_from_outputs();
        if let Some(observer) = &mut self.observer {
            observer.report_send(self.now, node, &node, &message);
        }
        let slot = self.store_message(Envelope { src: node, dst: node, sent: self.now }, message);
        self.schedule_slot(slot, Delivery::Once(self.now));
    }

    /// Sends a borrowed or owned message. `into_owned` clones or moves it when it is stored.
    #[inline(always)]
    fn send_with<B: Borrow<N::Message>>(
        &mut self,
        src: NodeId,
        dst: NodeId,
        may_repeat: MayRepeat,
        source: B,
        into_owned: impl FnOnce(B) -> N::Message,
    ) {
        let message = source.borrow();
        self.counters.sent += 1;
        if self.serialization_check.is_due(N::classify_message(message), self.counters.sent) {
            self.check_message(message);
        }

        let envelope = Envelope { src, dst, sent: self.now };
        let delivery = self.network.route_next(src, dst, self.now, may_repeat);
        if self.adjusts_deliveries {
            self.send_adjusted(envelope, delivery, into_owned(source));
            return;
        }

        match delivery {
            Delivery::Once(due) => {
                let slot = self.in_flight.insert_with(|| (envelope, into_owned(source)));
                self.schedule_stored(due, envelope, slot);
            }
            Delivery::Lost => self.drop_message(envelope, Cause::Loss, message),
            Delivery::Twice(..) => self.send_adjusted(envelope, delivery, into_owned(source)),
        }
    }

    /// Slow path of sending: applies bandwidth limits and deviations to the `planned` delivery, and handles
    /// duplicates.
    #[cold]
    #[inline(never)]
    fn send_adjusted(&mut self, envelope: Envelope, planned: Delivery, message: N::Message) {
        let Envelope { src, dst, .. } = envelope;
        if let Some(observer) = &mut self.observer {
            observer.report_send(self.now, src, &dst, &message);
        }

        if self.keep_back(envelope, planned, &message) {
            return;
        }

        // `None` if neither bandwidth nor the size of messages is limited. Otherwise the sender's queue
        // refuses the message, or gives its `transit` (its progress through the queues) and its delay so far.
        let queued = self.send_queues.as_mut().map(|queues| queues.send(envelope, &message));
        let mut delivery = match queued {
            None => planned,
            Some(Err(SendFailure::TooLong)) => {
                self.drop_message(envelope, Cause::TooLong, &message);
                return;
            }
            Some(Err(SendFailure::QueueFull)) => Delivery::Lost,
            // FIFO order is enforced once no queue on the sender's side can delay the message further: either
            // now, or in `take_next_step`.
            Some(Ok((transit, delay))) if transit.has_left_senders_side() => {
                self.network.enforce_fifo(src, dst, planned.delayed_by(delay))
            }
            Some(Ok((_, delay))) => planned.delayed_by(delay),
        };

        if self.fault_injector.is_some() {
            // A lost message stays lost, but it still counts towards the `nth` of deviations.
            delivery = self.inject_message_fault(src, dst, delivery);
        }

        // The message's slot and delivery, or `None` if it is dropped here.
        let stored = if delivery == Delivery::Lost {
            match queued {
                Some(Err(SendFailure::QueueFull)) => self.drop_message(envelope, Cause::QueueFull, &message),
                Some(Err(SendFailure::TooLong)) => self.drop_message(envelope, Cause::TooLong, &message),
                None | Some(Ok(_)) => self.drop_message(envelope, Cause::Loss, &message),
            }
            None
        } else {
            Some((self.store_message(envelope, message), delivery))
        };

        if let Some(Ok((transit, _))) = queued {
            // A lost message is forwarded, too, because it still uses bandwidth.
            self.forward(transit.with_message(stored));
        } else if let Some((slot, delivery)) = stored {
            self.schedule_slot(slot, delivery);
        }
    }

    /// Stores a message that is sent on a slow path, and returns its slot.
    fn store_message(&mut self, envelope: Envelope, message: N::Message) -> u32 {
        let slot = self.in_flight.insert((envelope, message));
        if let Some(check) = &mut self.exchange_check {
            check.record_send(slot, envelope);
        }
        slot
    }

    /// Takes the next step of a message through the bandwidth queues, and schedules the step after it.
    /// Drops the message if it would wait too long in a queue. `ticket` identifies the message in
    /// `send_queues`.
    pub(super) fn reach_link(&mut self, ticket: u32) {
        let Some(queues) = &mut self.send_queues else { return };
        let (transit, delivery) = queues.take_next_step(ticket, self.now, &mut self.network);

        let Some((slot, old_delivery)) = transit.message else {
            // The message is lost, and only uses bandwidth.
            self.forward(transit);
            return;
        };
        let Some(delivery) = delivery else {
            let (envelope, message) = self.in_flight.remove(slot);
            self.drop_message(envelope, Cause::QueueFull, &message);
            return;
        };

        if let Some(injector) = &mut self.fault_injector {
            injector.postpone(transit.envelope, old_delivery, delivery);
        }
        self.forward(transit.with_message(Some((slot, delivery))));
    }

    /// Schedules the arrival of a message at its next bandwidth queue, or its delivery if it has passed the
    /// last one.
    fn forward(&mut self, transit: Transit) {
        let Some(queues) = &mut self.send_queues else { return };
        if let Some((slot, delivery)) = queues.forward(transit, self.now, &mut self.queue) {
            self.schedule_slot(slot, delivery);
        }
    }

    #[inline(always)]
    fn envelope_of(&self, slot: u32) -> Envelope {
        let (envelope, _) = self.in_flight.get(slot);
        *envelope
    }

    /// Schedules one or two deliveries of a stored message.
    pub(super) fn schedule_slot(&mut self, slot: u32, delivery: Delivery) {
        let envelope = self.envelope_of(slot);
        match delivery {
            Delivery::Lost => unreachable!("a lost message has no slot"),
            Delivery::Once(due) => self.schedule_stored(due, envelope, slot),
            Delivery::Twice(due, copy_due) => {
                self.counters.duplicated += 1;
                self.schedule_stored(due, envelope, slot);
                let copy_slot = self.in_flight.insert(self.in_flight.get(slot).clone());
                self.schedule_stored(copy_due, envelope, copy_slot);
            }
        }
    }

    /// Schedules the delivery of the message at index `slot` of `in_flight`.
    ///
    /// The ideal profile has no `deliverers`, and queues the delivery directly.
    /// Otherwise the message first passes the sender's stdout pipe.
    #[inline(always)]
    fn schedule_stored(&mut self, due: Time, envelope: Envelope, slot: u32) {
        match self.deliverers {
            None => self.queue.push(due, PackedEvent::message(slot, envelope.dst)),
            Some(_) => self.enter_stdout_pipe(envelope.src, envelope.dst, due, slot),
        }
    }

    /// Puts a message into the stdout pipe of its sender, which delays it.
    /// The queued event is the message's exit from the pipe. Its deadline at the receiver is stored until
    /// then.
    fn enter_stdout_pipe(&mut self, src: NodeId, dst: NodeId, due: Time, slot: u32) {
        let delay = self.pipes.delay(src, self.now);
        let deadline = self.network.fifo_arrival(src, dst, due + delay);
        self.pipes.set_deadline(slot, deadline);
        self.queue.push(self.now + delay, PackedEvent::message(slot, dst));
    }

    /// Moves a message from its sender's stdout to the queue of the receiver's deliverer.
    fn leave_stdout_pipe(&mut self, slot: u32, dst: NodeId) {
        self.enqueue_delivery(dst, self.pipes.deadlines[slot as usize], DeliveryItem::Message(slot));
    }

    fn deliverers(&mut self) -> &mut Deliverers {
        self.deliverers.as_mut().expect("deliverers are used only in the profile \"maelstrom\"")
    }

    /// Queues an item at the node's deliverer, and starts delivering if the deliverer is idle.
    pub(super) fn enqueue_delivery(&mut self, node: NodeId, deadline: Time, item: DeliveryItem) {
        let is_idle = self.deliverers().enqueue(node, deadline, item);
        if is_idle {
            self.start_next_delivery(node);
        }
    }

    /// Takes the next item from the queue of an idle deliverer and schedules its delivery.
    /// Messages whose link is cut are skipped: they are dropped, or kept back by a `hold` fault.
    fn start_next_delivery(&mut self, node: NodeId) {
        while let Some((deadline, item)) = self.deliverers().next(node) {
            if let DeliveryItem::Message(slot) = item {
                let src = self.envelope_of(slot).src;
                if let Some(fault) = self.network.cutting_fault(src, node) {
                    self.hold_or_drop(slot, fault);
                    continue;
                }
            }

            self.deliverers().hold(node, item);
            let due = self.now + hold_time(deadline, self.now);
            self.queue.push(due, ScheduledEvent::FinishDelivery(node).into());
            return;
        }
    }

    /// Delivers the item that a deliverer holds, and takes the next item.
    pub(super) fn finish_delivery(&mut self, node: NodeId) {
        match self.deliverers().take_held(node) {
            DeliveryItem::Message(slot) => self.take_arrival(slot),
            DeliveryItem::Request(operation) => self.receive_request(operation as usize),
            DeliveryItem::ServiceRequest(slot) => self.answer_service_request(slot),
            DeliveryItem::ServiceResponse(slot) => self.deliver_service_response(slot),
        }
        self.start_next_delivery(node);
    }

    /// Delivers a message that is due.
    /// If no fault can interfere, it is recorded in place and moved only once, from its slot to the node.
    #[inline(always)]
    pub(super) fn deliver_fast_path(&mut self, slot: u32, dst: NodeId) {
        let is_direct =
            self.network.is_direct() && self.fault_injector.is_none() && self.exchange_check.is_none();
        if const { !Self::CAN_EXIT } && is_direct && self.hosts[dst.index()].is_ready() {
            let (envelope, message) = self.in_flight.get(slot);
            let envelope = *envelope;
            let event = TraceEvent::Deliver(envelope, message);
            if let Some(attached) = &mut self.observer {
                // Only the slow path reports the node's state after its handler.
                if attached.observer.wants_states() {
                    self.deliver_slow_path(slot, dst);
                    return;
                }
                attached.report(self.now, event);
            }

            // This does what `record` does, which cannot be called while the message is borrowed.
            self.counters.delivered += 1;
            self.counters.events += 1;
            self.digest.add(&event, message);
            self.dispatch_message(dst, envelope.src, slot);
            return;
        }

        self.deliver_slow_path(slot, dst);
    }

    /// Handles a message that is due, in any profile and under any fault.
    /// In the profile "maelstrom", the message has only left its sender's stdout pipe, and goes to the
    /// deliverer.
    #[inline(never)]
    pub(super) fn deliver_slow_path(&mut self, slot: u32, dst: NodeId) {
        if self.deliverers.is_some() {
            self.leave_stdout_pipe(slot, dst);
        } else if let Some(fault) = self.network.cutting_fault(self.envelope_of(slot).src, dst) {
            self.hold_or_drop(slot, fault);
        } else {
            self.take_arrival(slot);
        }
    }

    /// Takes a message that reaches its receiver out of its slot, and handles it.
    fn take_arrival(&mut self, slot: u32) {
        if self.exchange_check.is_some() {
            return self.follow_arrival(slot);
        }

        let (envelope, message) = self.in_flight.remove(slot);
        self.handle_arrival(envelope, message);
    }

    /// Handles a message on a link that the fault with index `fault` has cut: a `hold` fault keeps it for
    /// later, any other drops it.
    #[inline(never)]
    fn hold_or_drop(&mut self, slot: u32, fault: usize) {
        if !self.faults.try_hold(fault, slot) {
            let (envelope, message) = self.in_flight.remove(slot);
            self.drop_message(envelope, Cause::Cut(fault), &message);
        }
    }

    /// Delivers a message that a `hold` fault kept back, unless another fault still cuts its link.
    pub(super) fn release_held(&mut self, slot: u32) {
        self.deliver_slow_path(slot, self.envelope_of(slot).dst);
    }

    /// Handles a message that reaches its receiver: delivers, queues or drops it, depending on the receiver's
    /// state.
    pub(super) fn handle_arrival(&mut self, envelope: Envelope, mut message: N::Message) {
        let Envelope { src, dst, sent } = envelope;
        if self.fault_injector.is_some() {
            self.inject_input_fault(dst, InputSource::Peer(src));
        }

        let host = &self.hosts[dst.index()];
        if host.queues_inputs() {
            let is_in_kernel = const { Self::HAS_STREAMS } && self.offer_segment(envelope, &mut message);
            if is_in_kernel || self.backlogs.try_admit(dst) {
                self.queue_input(dst, QueuedInput::Message { src, sent, message });
            } else {
                self.drop_message(envelope, Cause::Unread, &message);
            }
            return;
        }

        if matches!(host.state, NodeState::Up(_)) {
            self.deliver(envelope, message);
            return;
        }

        // The receiver is down. Its kernel may consume the message, which then counts as dropped. Otherwise,
        // if the node was killed, a few messages wait for its restart.
        let is_consumed = self.notify_kernel(dst, KernelEvent::Message(&message))
            || (const { Self::HAS_STREAMS } && self.offer_segment(envelope, &mut message));
        if !is_consumed && let Some(queue) = self.backlogs.queue(dst, CAPACITY) {
            queue.push(QueuedInput::Message { src, sent, message });
        } else {
            let cause = if self.env.members.contains(dst) { Cause::Down } else { Cause::Absent };
            self.drop_message(envelope, cause, &message);
        }
    }

    fn deliver(&mut self, envelope: Envelope, message: N::Message) {
        self.counters.delivered += 1;
        self.record(TraceEvent::Deliver(envelope, &message), &message);
        self.dispatch_input(envelope.dst, Input::Message(envelope.src, message), Source::Peer(envelope.src));
    }

    /// Counts a dropped message under its cause, and records the drop.
    #[inline(never)]
    pub(super) fn drop_message(&mut self, envelope: Envelope, cause: Cause, message: &N::Message) {
        match cause {
            Cause::Loss => self.counters.lost += 1,
            Cause::QueueFull => {
                self.counters.lost += 1;
                self.counters.overflows += 1;
            }
            Cause::TooLong => {
                self.counters.lost += 1;
                self.counters.too_long += 1;
            }
            Cause::Cut(fault) => {
                self.counters.cut += 1;
                self.faults.drops_by_fault[fault] += 1;
            }
            Cause::Absent => {
                self.counters.down += 1;
                self.counters.to_absent += 1;
                self.faults.sent_to_absent_at.get_or_insert(envelope.sent);
            }
            Cause::Down | Cause::CrashedWhilePaused | Cause::Unread => self.counters.down += 1,
            Cause::UnderWay => {
                unreachable!("a message gets the cause `UnderWay` only after the end of the run")
            }
        }
        self.record_rare(TraceEvent::Drop(envelope, cause, message), &(cause, message));
    }
}
