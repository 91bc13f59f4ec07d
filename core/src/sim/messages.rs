//! Sending and delivery of messages between nodes.

use std::borrow::Borrow;

use super::backlog::CAPACITY;
use super::deviations::InputSource;
use super::handlers::InputRef;
use super::host::{NodeState, QueuedInput};
use super::network::Delivery;
use super::pending::PackedEvent;
use super::{Cause, Envelope, Sim, TraceEvent, call_observer, fold_digest};
use crate::base::id::NodeId;
use crate::base::rng::MayRepeat;
use crate::base::time::Time;
use crate::node::wire::Unsent;
use crate::node::{EventOf, Input, Node, Source};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Sends a message that has several receivers. Each copy is made directly in its slot.
    #[inline(always)]
    pub(super) fn send_copy(
        &mut self,
        src: NodeId,
        dst: NodeId,
        may_repeat: MayRepeat,
        message: &N::Message,
    ) {
        self.send_with(src, dst, may_repeat, message, Clone::clone);
    }

    /// Sends a message that has one receiver. The message is moved, because a copy may be expensive.
    #[inline(always)]
    pub(super) fn send_owned(&mut self, src: NodeId, dst: NodeId, message: N::Message) {
        self.send_with(src, dst, MayRepeat::Possibly, message, |message| message);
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
        if self.serialization_check.is_due(message, self.counters.sent) {
            self.check_message(message);
        }
        let envelope = Envelope { src, dst, sent: self.now };
        let delivery = self.network.route_next(src, dst, self.now, may_repeat);
        if self.adjusts_deliveries {
            return self.send_adjusted(envelope, delivery, into_owned(source));
        }
        match delivery {
            Delivery::Once(due) => self.schedule_message(due, envelope, || into_owned(source)),
            Delivery::Lost => self.drop_message(envelope, Cause::Loss, message),
            Delivery::Twice(due, copy_due) => self.schedule_duplicates(due, copy_due, envelope, message),
        }
    }

    #[cold]
    #[inline(never)]
    fn schedule_duplicates(&mut self, due: Time, copy_due: Time, envelope: Envelope, message: &N::Message) {
        self.counters.duplicated += 1;
        self.schedule_message(due, envelope, || message.clone());
        self.schedule_message(copy_due, envelope, || message.clone());
    }

    #[inline(always)]
    fn schedule_message(&mut self, due: Time, envelope: Envelope, message: impl FnOnce() -> N::Message) {
        let slot = self.in_flight.insert_with(|| (envelope, message()));
        self.schedule_stored(due, envelope, slot);
    }

    /// Schedules the delivery of a message that is stored in a slot.
    #[inline(always)]
    pub(super) fn schedule_stored(&mut self, due: Time, envelope: Envelope, slot: u32) {
        match self.deliverers {
            None => self.queue.push(due, PackedEvent::message(slot, envelope.dst)),
            Some(_) => self.enter_stdout_pipe(envelope.src, envelope.dst, due, slot),
        }
    }

    #[inline(never)]
    pub(super) fn drop_message(&mut self, envelope: Envelope, cause: Cause, message: &N::Message) {
        *match cause {
            Cause::Loss => &mut self.counters.lost,
            Cause::Cut(_) => &mut self.counters.cut,
            Cause::Down | Cause::CrashedWhilePaused | Cause::Absent | Cause::Unread => {
                &mut self.counters.down
            }
            Cause::UnderWay => {
                unreachable!("a message gets the cause `UnderWay` only after the end of the run")
            }
        } += 1;
        if let Cause::Cut(fault) = cause {
            self.cut_by[fault] += 1;
        }
        self.record(TraceEvent::Drop(envelope, cause, message), &(cause, message));
    }

    /// Drops a message that would wait too long for bandwidth, before it leaves its sender.
    #[cold]
    #[inline(never)]
    pub(super) fn drop_unsent(&mut self, envelope: Envelope, message: &N::Message) {
        /// Distinguishes these drops in digests, where the variants of `Cause` have the numbers 0 to 6.
        const BANDWIDTH: u32 = 7;
        self.counters.lost += 1;
        self.counters.overflows += 1;
        self.record(TraceEvent::Drop(envelope, Cause::Loss, &Unsent(message)), &(BANDWIDTH, message));
    }

    /// Delivers a message that is due. On the fast path, without active faults, the message is read in its slot and moved only once, to
    /// the node.
    #[inline(always)]
    pub(super) fn deliver_fast_path(&mut self, slot: u32, dst: NodeId) {
        let is_direct = self.network.is_direct() && self.fault_injector.is_none();
        if is_direct && self.hosts[dst.index()].is_ready() {
            let (envelope, message) = self.in_flight.get(slot);
            let envelope = *envelope;
            self.counters.delivered += 1;
            let event = TraceEvent::Deliver(envelope, message);
            self.counters.events += 1;
            if !self.skips_digest {
                self.digest = fold_digest(self.digest, event.hash_from(&self.time_hash, message));
            }
            if let Some(observer) = &mut self.observer {
                call_observer(*observer, self.now, event);
            }
            self.run_handler(dst, InputRef::InSlot(envelope.src, slot), Source::Peer(envelope.src));
            return;
        }
        self.deliver_slow_path(slot, dst);
    }

    #[inline(never)]
    fn deliver_slow_path(&mut self, slot: u32, dst: NodeId) {
        if self.deliverers.is_some() {
            return self.leave_stdout_pipe(slot, dst);
        }
        let (envelope, message) = self.in_flight.remove(slot);
        match self.network.cut(envelope.src, envelope.dst) {
            Some(fault) => self.drop_message(envelope, Cause::Cut(fault), &message),
            None => self.handle_arrival(envelope, message),
        }
    }

    pub(super) fn handle_arrival(&mut self, envelope: Envelope, message: N::Message) {
        let Envelope { src, dst, sent } = envelope;
        if self.fault_injector.is_some() {
            self.inject_input_fault(dst, InputSource::Peer(src));
        }
        let host = &mut self.hosts[dst.index()];
        if host.is_paused_and_up() {
            if !self.backlogs.try_admit(dst) {
                return self.drop_message(envelope, Cause::Unread, &message);
            }
            host.cold_state_mut().inbox.push(QueuedInput::Message { src, sent, message });
            self.counters.held += 1;
            return;
        }
        match host.state {
            NodeState::Up(_) => self.deliver(envelope, message),
            NodeState::Down(_) => match self.backlogs.queue(dst, CAPACITY) {
                Some(queue) => queue.push(QueuedInput::Message { src, sent, message }),
                None => {
                    let cause = if self.members.contains(dst) { Cause::Down } else { Cause::Absent };
                    self.drop_message(envelope, cause, &message);
                }
            },
        }
    }

    fn deliver(&mut self, envelope: Envelope, message: N::Message) {
        self.counters.delivered += 1;
        self.record(TraceEvent::Deliver(envelope, &message), &message);
        self.dispatch_input(envelope.dst, Input::Message(envelope.src, message), Source::Peer(envelope.src));
    }
}
