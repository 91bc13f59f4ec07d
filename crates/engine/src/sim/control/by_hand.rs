//! Control of a running simulation from outside: one event at a time, with operations and faults that are
//! added while it runs.
//!
//! Works only if every operation begins at its scheduled time (an open loop). The caller must add operations
//! and faults at instants without other events, so that a scenario that lists them from the start produces
//! the same run.

use std::mem::discriminant;

use super::stepping::PacketContent;
use crate::base::hash::hash_of;
use crate::base::id::{Members, NodeId};
use crate::base::time::{Span, Time};
use crate::node::wire::type_of;
use crate::node::{ClusterState, EventOf, Node, RequestOf, ResponseOf};
use crate::sim::fault::{Fault, FaultHistory, FaultKind, TransitionKind};
use crate::sim::pending::{Alarm, PackedEvent, ScheduledEvent};
use crate::sim::{Envelope, Programs, RunOutcome, Sim};
use crate::workload::{Entry, EventCollector, Operation};

/// What kind of event was due. It may have been dropped, queued or ignored.
#[derive(Clone, Copy)]
pub(in crate::sim) enum ProcessedEvent {
    Message { src: NodeId, type_hash: u64, packet: Option<PacketContent> },
    Timer { type_hash: u64 },
    Sync(NodeId),
    Faults,
    Other,
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> ClusterState<N> for Sim<'_, N, W, P> {
    fn time(&self) -> Time {
        self.now
    }

    fn members(&self) -> &Members {
        &self.env.members
    }

    fn running(&self, node: NodeId) -> Option<&N> {
        self.node(node)
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Processes the next event that is due at `deadline` or earlier.
    /// Returns `false` if there is no such event.
    ///
    /// # Panics
    /// If time does not advance, or if a payload cannot be sent over the wire.
    pub fn process_next(&mut self, deadline: Time) -> bool {
        self.process_next_event(deadline).is_some()
    }

    /// Like [`process_next`](Sim::process_next), and says what the event was.
    pub(in crate::sim) fn process_next_event(&mut self, deadline: Time) -> Option<ProcessedEvent> {
        self.assert_can_continue();

        // Queued events run only up to the deadline, and only before the next start or end of a fault.
        self.bounds.next_check = self.next_transition().min(deadline + Span::from_nanos(1));
        if let Some((time, event)) = self.queue.pop_before(self.bounds.next_check) {
            self.advance_to(time);
            let processed = self.classify(event);
            match event.unpack() {
                Ok((slot, dst)) => self.deliver_slow_path(slot, dst),
                Err(event) => self.process_event(event),
            }

            self.report_logs();
            return Some(processed);
        }

        let transition_at = self.next_transition();
        if transition_at > deadline {
            return None;
        }
        self.advance_to(transition_at);
        self.apply_fault_transitions(transition_at);
        self.report_logs();
        Some(ProcessedEvent::Faults)
    }

    /// Panics on a timer storm, a livelock, or a payload that cannot be serialized.
    #[inline(always)]
    fn assert_can_continue(&mut self) {
        if let Some(storm) = self.timer_storm() {
            panic!("{storm}");
        }

        assert!(
            self.livelock.instant_events <= self.livelock.threshold || !self.is_livelocked(),
            "livelock: at {}, events cause each other without end, so the virtual time does not advance",
            self.now
        );

        if let Some(error) = self.serialization_check.error() {
            panic!("{error}");
        }
    }

    /// Returns the kind of a queued event. Call it before the event is processed, which frees its slot.
    fn classify(&self, event: PackedEvent) -> ProcessedEvent {
        match event.unpack() {
            Ok((slot, _)) => {
                let (envelope, message) = self.in_flight.get(slot);
                let type_name = type_of(message);
                let packet = if Self::HAS_STREAMS { type_name.and_then(PacketContent::of) } else { None };
                ProcessedEvent::Message { src: envelope.src, type_hash: hash_of(&type_name), packet }
            }
            Err(ScheduledEvent::Alarm(slot)) => {
                ProcessedEvent::Timer { type_hash: hash_of(&discriminant(&self.alarms.get(slot).timer)) }
            }
            Err(ScheduledEvent::FinishSync(node)) => ProcessedEvent::Sync(node),
            Err(_) => ProcessedEvent::Other,
        }
    }

    /// Returns whether any operation has not begun or not ended.
    pub fn has_unfinished_operations(&self) -> bool {
        self.clients.has_unfinished()
    }

    /// Runs like [`run`](Sim::run), and calls `check` after each recorded event.
    /// Returns `None` if `check` returned `false` or an invariant is broken, which stops the run.
    pub fn run_with_checks(&mut self, mut check: impl FnMut(&Self) -> bool) -> Option<RunOutcome> {
        let max_events = self.bounds.max_events;
        while !self.is_stopped() {
            // Single-step by lowering the event limit, so that `run` needs no per-event hook.
            self.bounds.max_events = max_events.min(self.counters.events + 1);
            let outcome = self.process_events();
            let is_step_limit = matches!(outcome, RunOutcome::MaxEvents(_))
                && (self.bounds.max_events..max_events).contains(&self.counters.events);
            self.check_after_event();
            self.bounds.max_events = max_events;

            if self.is_stopped() || !check(self) {
                break;
            }
            if !is_step_limit {
                self.report_logs();
                return Some(outcome);
            }
        }

        self.report_logs();
        None
    }

    /// Schedules an operation. Returns the operation's index in the schedule.
    pub fn add_operation(&mut self, operation: Operation<RequestOf<N>>) -> usize {
        let time = operation.at;
        let index = self.clients.add(operation);
        self.queue.push(time, ScheduledEvent::Invoke(index as u32).into());
        index
    }

    /// Returns the history entry of an operation, or `None` if it has not begun.
    pub fn operation(&self, index: usize) -> Option<&Entry<RequestOf<N>, ResponseOf<N>>> {
        self.clients.find(index)
    }

    /// Returns all planned operations.
    pub fn operations(&self) -> &[Operation<RequestOf<N>>] {
        self.clients.schedule()
    }

    /// Schedules the start of a fault whose end is not known yet. Returns the fault's index in the schedule.
    pub fn add_fault(&mut self, at: Time, fault: FaultKind) -> usize {
        let index = self.faults.push(Fault { at, lasts: None, fault });
        self.faults.add_transition(index, TransitionKind::Begin, at);
        index
    }

    /// Schedules the end of a fault.
    pub fn end_fault_at(&mut self, fault: usize, at: Time) {
        let entry = &mut self.faults.all[fault];
        entry.lasts = Some(at.since(entry.at));
        self.faults.add_transition(fault, TransitionKind::End, at);
    }

    /// Returns the faults in the form that judges use.
    pub fn fault_history(&self) -> FaultHistory<'_> {
        FaultHistory {
            faults: &self.faults.all,
            ruled_out: &self.faults.ruled_out,
            sent_to_absent_at: self.faults.sent_to_absent_at,
            members: &self.env.members,
            storm_end: self.faults.storm_end,
        }
    }

    /// Returns all faults, including those that are over.
    pub fn faults(&self) -> &[Fault] {
        &self.faults.all
    }

    /// Returns the messages in flight between nodes with their due times, earliest first.
    /// Bandwidth limits may delay them further.
    pub fn in_flight(&self) -> Vec<(Time, Envelope, &N::Message)> {
        let mut messages = Vec::new();
        for (at, event) in self.queue.iter() {
            if let Some((slot, due)) = self.message_of(event, at) {
                let (envelope, message) = self.in_flight.get(slot);
                messages.push((due, *envelope, message));
            }
        }

        messages.sort_by_key(|(due, envelope, _)| (*due, envelope.sent, envelope.src, envelope.dst));
        messages
    }

    /// Returns the slot in `in_flight` and the due time of the message that a queued event carries.
    /// `at` is the time of the event. Returns `None` if the event carries no message, or one that will be
    /// lost.
    fn message_of(&self, event: PackedEvent, at: Time) -> Option<(u32, Time)> {
        match event.unpack() {
            Ok((slot, _)) => Some((slot, at)),
            Err(ScheduledEvent::ReachLink(ticket)) => self.send_queues.as_ref()?.in_transit(ticket),
            Err(_) => None,
        }
    }

    /// Returns the pending timers of a node, each with the time at which it fires, the next one first.
    pub fn timers(&self, node: NodeId) -> Vec<(Time, N::Timer)> {
        let mut timers = Vec::new();
        for (due, event) in self.queue.iter() {
            let Err(ScheduledEvent::Alarm(slot)) = event.unpack() else { continue };
            let Alarm { host, timer, generation } = *self.alarms.get(slot);
            let Some(state) = self.hosts[node.index()].cold_state() else { continue };
            if host == node && state.timers.is_pending(timer, generation) {
                timers.push((due, timer));
            }
        }

        timers.sort_by_key(|(due, _)| *due);
        timers
    }
}
