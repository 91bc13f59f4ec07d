//! Timers of nodes. Timers run on the node's own clock, and are ignored if the node has set them again,
//! cancelled them, or crashed since.

use super::deviations::InputSource;
use super::guards::timer_storm::SHORT_DELAY;
use super::host::{NodeState, QueuedInput};
use super::pending::{Alarm, ScheduledEvent};
use super::{Programs, Sim, TraceEvent};
use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::kernel::KernelEvent;
use crate::node::{EventOf, Input, Node, Source};
use crate::workload::EventCollector;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Schedules a timer to fire after `delay` on the node's own clock.
    /// If the timer is already pending, its earlier alarm stays in the queue, but is ignored because of its
    /// older generation.
    pub(super) fn set_timer(&mut self, id: NodeId, timer: N::Timer, delay: Span) {
        // `fire_timer` reads this after the handler, to detect timer storms.
        if delay < SHORT_DELAY {
            self.livelock.timers.last_short_delay = Some(delay);
        }

        self.timer_generation += 1;
        let generation = self.timer_generation;
        self.hosts[id.index()].cold_state_mut().timers.set(timer, generation);

        let slot = self.alarms.insert(Alarm { host: id, timer, generation });
        let due = self.now + self.env.clocks.virtual_span(id, delay);
        self.queue.push(due, ScheduledEvent::Alarm(slot).into());
    }

    /// Runs the handler of a due timer, or queues the timer if the node is blocked. Ignores the timer if it
    /// has been set again or cancelled since the call of `set_timer` that `generation` identifies.
    pub(super) fn fire_timer(&mut self, id: NodeId, timer: N::Timer, generation: u64) {
        if self.fault_injector.is_some()
            && self.hosts[id.index()].cold_state_mut().timers.is_pending(timer, generation)
        {
            self.inject_input_fault(id, InputSource::Timer);
        }

        if const { Self::HAS_STREAMS }
            && !self.hosts[id.index()].is_ready()
            && self.offer_timer(id, timer, generation)
        {
            return;
        }

        let host = &mut self.hosts[id.index()];
        if host.queues_inputs() {
            if host.cold_state_mut().timers.is_pending(timer, generation) {
                self.queue_input(id, QueuedInput::Timer { timer, generation });
            }
            return;
        }

        let is_current = host.cold_state_mut().timers.fire(timer, generation);
        if !is_current {
            return;
        }

        // Only its kernel sets timers for a node that is down.
        if P::kernel(&self.config).is_some() && matches!(host.state, NodeState::Down(_)) {
            self.notify_kernel(id, KernelEvent::Wake);
            return;
        }

        // A tick only wakes the node to check its own deadlines, and is left out of traces and digests.
        if !N::is_tick(&timer) {
            self.counters.timers += 1;
            self.record(TraceEvent::Timer(id, &timer), &hash_of(&timer));
        }

        // A timer whose handler sets a short timer may be part of a timer storm.
        self.livelock.timers.last_short_delay = None;
        if const { N::DURABILITY.needs_sync() }
            && let Some(checks) = &mut self.invariant_checks
        {
            checks.outputs.note_timer(id, timer, self.now);
        }
        self.dispatch_input(id, Input::Timer(timer), Source::timer(&timer));
        if let Some(delay) = self.livelock.timers.last_short_delay {
            self.count_short_timer(id, delay);
        }
    }
}
