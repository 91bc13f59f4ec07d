//! Finds out whether the nodes stop sending messages when no timer fires.
//!
//! Heartbeats, retries and periodic exchanges start with a timer. If messages continue without timers, each
//! one is sent in response to an earlier one, in a chain that never ends.

use super::endless_exchanges::count_needed_messages;
use crate::node::{EventOf, Node};
use crate::sim::pending::ScheduledEvent;
use crate::sim::{Programs, Sim, Time};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns whether the nodes keep sending messages when the run continues without timers and clients.
    /// Gives up with `false` after `event_budget` events. This changes the run's results, so read them first.
    pub fn sends_forever(&mut self, mut event_budget: u64) -> bool {
        // Without an observer, the outbox needs no log.
        self.observer = None;
        self.outbox = Some(Box::default());
        // Timers never fail to fire in a run, so a correct node may break its invariants here.
        self.invariant_checks = None;

        // If each node forwards a message only once, every chain of messages is shorter than this.
        let max_hops = 2 * self.env.members.present_count() + 20;
        let mut slots = Vec::new();
        for _ in 0..max_hops {
            if !self.deliver_one_hop(&mut slots, &mut event_budget) {
                return false;
            }
        }
        self.in_flight.len() > 0
    }

    /// Goes on after [`sends_forever`](Sim::sends_forever), and returns whether the nodes send more messages
    /// than any backlog of their requests explains. Returns `false` at once if that takes over
    /// `max_messages`.
    pub fn outlasts_any_backlog(&mut self, max_messages: u64) -> bool {
        let needed =
            count_needed_messages(self.env.members.present_count().into(), self.counters.invocations);
        if needed > max_messages {
            return false;
        }

        let limit = self.counters.sent + needed;
        while self.counters.sent < limit && self.step_without_timers() {}
        self.in_flight.len() > 0
    }

    /// Processes events until no message that was sent up to now is in flight.
    /// Returns `false` if the events or the budget run out first. `slots` is the cache of `list_sent_until`.
    fn deliver_one_hop(&mut self, slots: &mut Vec<u32>, event_budget: &mut u64) -> bool {
        let cutoff = self.now;
        let mut remaining = Vec::new();
        loop {
            // Only these slots are checked, so a few late messages do not cost a pass over all others each.
            remaining.retain(|slot| self.is_sent_until(cutoff, *slot));
            if remaining.is_empty() {
                remaining = self.list_sent_until(cutoff, slots);
            }
            if remaining.is_empty() {
                return true;
            }

            // Each of these messages needs at least one event, so they are not checked again until then.
            for _ in 0..remaining.len() {
                if *event_budget == 0 || !self.step_without_timers() {
                    return false;
                }
                *event_budget -= 1;
            }
        }
    }

    fn is_sent_until(&self, cutoff: Time, slot: u32) -> bool {
        self.in_flight.try_get(slot).is_some_and(|(envelope, _)| envelope.sent <= cutoff)
    }

    /// Returns the slots of the messages in flight that were sent at `cutoff` or earlier.
    ///
    /// `slots` caches where in `in_flight` they can be. Without the cache, each hop would visit as many slots
    /// as the busiest moment of the run needed, which is quadratic in the number of nodes.
    fn list_sent_until(&self, cutoff: Time, slots: &mut Vec<u32>) -> Vec<u32> {
        /// Number of free slots that are cached in addition to one for each message.
        const SPARE_SLOTS: usize = 16;
        let count = self.in_flight.len();
        let cached_count = slots.iter().filter_map(|slot| self.in_flight.try_get(*slot)).count();

        let is_incomplete = cached_count < count;
        let is_mostly_empty = slots.len() > 4 * (count + SPARE_SLOTS);
        // The new cache includes the free slots that the next messages will get, so that it stays complete
        // for a while.
        if is_incomplete || is_mostly_empty {
            *slots = self.in_flight.occupied_slots().collect();
            slots.extend(self.in_flight.next_free_slots(count + SPARE_SLOTS));
        }

        slots.iter().copied().filter(|slot| self.is_sent_until(cutoff, *slot)).collect()
    }

    /// Processes the next event, but ignores timers and clients. Returns `false` if there is no event.
    fn step_without_timers(&mut self) -> bool {
        let Some((time, event)) = self.queue.pop_before(Time::MAX) else { return false };
        self.advance_to(time);
        match event.unpack() {
            Ok((slot, dst)) => self.deliver_slow_path(slot, dst),
            Err(
                event @ (ScheduledEvent::FinishDelivery(_)
                | ScheduledEvent::ReachLink(_)
                | ScheduledEvent::FinishSync(_)
                | ScheduledEvent::ServiceRequest(_)
                | ScheduledEvent::ServiceResponse(_)),
            ) => self.process_event(event),
            Err(
                ScheduledEvent::WaveEnd
                | ScheduledEvent::Alarm(_)
                | ScheduledEvent::Invoke(_)
                | ScheduledEvent::Request(_)
                | ScheduledEvent::Response(_)
                | ScheduledEvent::Expire(_),
            ) => {}
        }
        true
    }
}
