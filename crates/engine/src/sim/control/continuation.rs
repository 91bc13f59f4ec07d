//! Continues a run that has ended, with further requests and without further faults.
//! Read the results of the run first.

use std::ops::Range;

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node, RequestOf};
use crate::sim::active_faults::FaultSchedule;
use crate::sim::fault::TransitionKind;
use crate::sim::network::RandomLoss;
use crate::sim::observer::AttachedObserver;
use crate::sim::outcomes::LateAnswers;
use crate::sim::pending::ScheduledEvent;
use crate::sim::{Observer, Programs, Sim};
use crate::workload::{EventCollector, ReadOrWrite};

/// Returns the cluster with another observer, which gets log lines if the earlier one did.
pub fn with_next_observer<'b, N: Node, W, P>(
    sim: Sim<'_, N, W, P>,
    observer: Option<&'b mut dyn Observer>,
) -> Sim<'b, N, W, P> {
    Sim { observer: attach_next(sim.observer.as_ref(), observer), ..sim }
}

/// Prepares `observer` to replace `earlier`, or returns `None` if there is no new observer.
/// The result keeps the log queue of `earlier`, but not its reactor and its driver, which would add faults.
fn attach_next<'b>(
    earlier: Option<&AttachedObserver<'_>>,
    observer: Option<&'b mut dyn Observer>,
) -> Option<AttachedObserver<'b>> {
    let observer = Some(observer?);
    let log = earlier.map_or_default(|earlier| earlier.log.clone());
    Some(AttachedObserver { observer, log, reactor: None, driver: None })
}

impl<'a, N: Node, W, P> Sim<'a, N, W, P> {
    /// Like [`with_next_observer`], in place.
    pub fn replace_observer(&mut self, observer: Option<&'a mut dyn Observer>) {
        self.observer = attach_next(self.observer.as_ref(), observer);
    }
}

impl FaultSchedule {
    /// Cancels the faults that have not begun, and the aimed faults that still wait for a sync or a stall.
    /// Returns the time of the last scheduled end of a fault, or time 0 if there is none.
    fn cancel_future_faults(&mut self) -> Time {
        let transitions = &mut self.transitions;
        let begins = transitions.iter().filter(|transition| transition.kind == TransitionKind::Begin);
        let cancelled: Vec<usize> = begins.map(|transition| transition.fault).collect();
        transitions.retain(|transition| !cancelled.contains(&transition.fault));
        self.waiting.clear();

        // The latest transition comes first.
        let last_end = transitions.iter().find(|transition| transition.kind == TransitionKind::End);
        last_end.map_or(Time::ZERO, |transition| transition.at)
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Cancels the faults that have not begun, and allows `event_budget` more events.
    /// Returns when the last fault ends, or the end of the run if that is later.
    pub fn prepare_continuation(&mut self, event_budget: u64) -> Time {
        self.bounds.max_events = self.counters.events.saturating_add(event_budget);
        self.bounds.event_limit = u64::MAX;
        self.faults.cancel_future_faults().max(self.end())
    }

    pub fn set_random_loss(&mut self, random_loss: RandomLoss) {
        self.network.set_random_loss(random_loss);
    }

    pub fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.clients.late_answers_of(node)
    }

    /// Returns whether the limits of the network have dropped a message, or keep a link busy for longer than
    /// a client waits.
    pub fn is_congested(&self) -> bool {
        let Some(queues) = &self.send_queues else { return false };
        self.counters.overflows + self.counters.too_long > 0 || queues.is_busy_at(self.end() + self.timeout)
    }

    /// Returns the time up to which a run that has ended has processed all events.
    pub fn end(&self) -> Time {
        self.bounds.end.max(self.now)
    }

    /// Lets the next [`run`](Sim::run) last until `end`.
    pub fn postpone_end(&mut self, end: Time) {
        self.bounds.end = end;
        self.update_next_check();
    }

    /// Schedules a request for each of these times and nodes. Returns the indices of the operations.
    /// `timeout` replaces the client timeout for the rest of the run.
    pub fn add_final_requests(
        &mut self,
        request: &RequestOf<N>,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Range<usize> {
        let operations = self.clients.add_for_new_clients(request, effect, targets);
        self.timeout = timeout;
        self.schedule_operations(operations.clone());
        operations
    }

    /// Schedules the final request of the workload once more, for each of these times and nodes.
    pub fn repeat_final_request(
        &mut self,
        request: &RequestOf<N>,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
    ) {
        let operations = self.clients.repeat_final_request(request, effect, targets);
        self.schedule_operations(operations);
    }

    /// Advances the clock to the end of the run, and makes all operations so far a part of the load.
    pub fn extend_load(&mut self) {
        self.now = self.end();
        self.clients.extend_load();
    }

    fn schedule_operations(&mut self, operations: Range<usize>) {
        for operation in operations {
            let at = self.clients.schedule()[operation].at;
            self.queue.push(at, ScheduledEvent::Invoke(operation as u32).into());
        }
        self.update_next_check();
    }
}
