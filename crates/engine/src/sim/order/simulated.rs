//! The simulator as the host of an order.
//!
//! While the list is played, messages and syncs take no time, and all that a handler schedules is taken out
//! of the queue. It waits until a step names it. After the last step, the event loop gets the rest.

use super::OrderedStep;
use super::pending::{HostInput, OrderedHost, Outage, Pending};
use super::player::play_all;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::node::wire::type_of;
use crate::node::{EventOf, Node};
use crate::sim::bandwidth::SendQueues;
use crate::sim::disk::DataLoss;
use crate::sim::fault::FaultKind;
use crate::sim::network::{Latency, Network, NetworkConfig, Profile};
use crate::sim::pending::{Alarm, PackedEvent, ScheduledEvent};
use crate::sim::{Cause, DiskConfig, Programs, Sim};
use crate::workload::EventCollector;

/// The order of a simulation.
#[derive(Clone, Default)]
pub(in crate::sim) struct RunOrder {
    pub(in crate::sim) steps: Vec<OrderedStep>,
    pub(in crate::sim) load_start: Time,
    /// The ids of the steps whose input has not existed.
    pub(in crate::sim) missed: Vec<u32>,
}

/// The parts of a simulator that give messages and syncs their times.
pub(in crate::sim) struct Delays {
    network: Network,
    send_queues: Option<Box<SendQueues>>,
    disk: DiskConfig,
}

struct SimulatedHost<'s, 'a, N: Node, W, P> {
    sim: &'s mut Sim<'a, N, W, P>,
    /// The events that only the event loop handles, and the operations that no step has sent.
    later: Vec<(Time, ScheduledEvent)>,
    /// The pauses and the skews that have not ended, each with the index of its fault.
    pauses: Vec<(NodeId, usize)>,
    skews: Vec<(NodeId, usize)>,
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Whether a run of these nodes can have an order. Files, streams and programs need the event loop.
    pub const TAKES_ORDER: bool = !Self::HAS_FILES && !Self::HAS_STREAMS && !P::EXIST;

    /// Returns the ids of the steps of its order whose input has not existed.
    pub fn list_missed_steps(&self) -> Vec<u32> {
        self.order.missed.clone()
    }

    /// Lets messages and syncs take no time, and returns what it has replaced.
    pub(in crate::sim) fn remove_delays(&mut self) -> Delays {
        let network = Network::new(&NetworkConfig::default(), Profile::Ideal, &self.env.members, 0, None);
        self.swap_delays(Delays { network, send_queues: None, disk: DiskConfig { sync: Latency::ZERO } })
    }

    fn swap_delays(&mut self, delays: Delays) -> Delays {
        Delays {
            network: std::mem::replace(&mut self.network, delays.network),
            send_queues: std::mem::replace(&mut self.send_queues, delays.send_queues),
            disk: std::mem::replace(&mut self.disks.config, delays.disk),
        }
    }

    /// Plays the order after the first starts of the nodes, and then restores the `delays`.
    pub(in crate::sim) fn play_order(&mut self, delays: Delays) {
        let steps = std::mem::take(&mut self.order.steps);
        let storm = self.order.load_start..self.faults.storm_end;
        let members = self.env.members.clone();
        let roles = self.roles.clone();

        let mut host = SimulatedHost { sim: self, later: Vec::new(), pauses: Vec::new(), skews: Vec::new() };
        let (pending, missed) = play_all(&mut host, &members, roles.as_deref(), &steps, storm);
        host.fill_queue(&pending);

        self.order.missed = missed;
        if !self.is_stopped() {
            self.env.step_seed = None;
        }
        self.swap_delays(delays);
        self.update_next_check();
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> SimulatedHost<'_, '_, N, W, P> {
    fn begin_fault(&mut self, fault: FaultKind) -> usize {
        let now = self.sim.now;
        let index = self.sim.add_fault(now, fault);
        // The only crash of an order loses all that it can.
        self.sim.faults.from_deviations.push((index, DataLoss::AllUnsynced));
        self.sim.apply_fault_transitions(now);
        index
    }

    fn end_fault(&mut self, index: Option<usize>) {
        let Some(index) = index else { return };
        let now = self.sim.now;
        self.sim.end_fault_at(index, now);
        self.sim.apply_fault_transitions(now);
    }

    fn send_request(&mut self, operation: usize) {
        self.later.retain(|(_, event)| *event != ScheduledEvent::Invoke(operation as u32));
        self.sim.invoke(operation);
    }

    fn apply(&mut self, input: HostInput) {
        let sim = &mut *self.sim;
        match input {
            // The nodes have started already.
            HostInput::Start => {}
            HostInput::Request(operation, _) => self.send_request(operation),
            HostInput::Message(slot) => {
                let (envelope, message) = sim.in_flight.remove(slot);
                sim.handle_arrival(envelope, message);
            }
            HostInput::Copy(slot) => {
                let (envelope, message) = sim.in_flight.get(slot).clone();
                sim.counters.duplicated += 1;
                sim.handle_arrival(envelope, message);
            }
            HostInput::Loss(slot) => {
                let (envelope, message) = sim.in_flight.remove(slot);
                sim.drop_message(envelope, Cause::Loss, &message);
            }
            HostInput::Timer(slot) => sim.process_event(ScheduledEvent::Alarm(slot)),
            HostInput::SyncEnd(node) => sim.process_event(ScheduledEvent::FinishSync(node)),
            HostInput::Pause(node) => {
                let index = self.begin_fault(FaultKind::Pause(NodeSet::from_nodes([node])));
                self.pauses.push((node, index));
            }
            HostInput::Resume(node) => {
                let index = take_fault(&mut self.pauses, node);
                self.end_fault(index);
            }
            HostInput::Restart(node, outage) => {
                let nodes = NodeSet::from_nodes([node]);
                let index = self.begin_fault(match outage {
                    Outage::Crash => FaultKind::Crash(nodes),
                    Outage::Kill => FaultKind::Kill(nodes),
                });
                self.end_fault(Some(index));
            }
            HostInput::Skew(clock) => {
                let index = take_fault(&mut self.skews, clock.node);
                self.end_fault(index);
                if !clock.ahead.is_zero() {
                    let index = self.begin_fault(FaultKind::Skew(clock.to_skew()));
                    self.skews.push((clock.node, index));
                }
            }
        }
    }

    /// Empties the queue into `pending`, and returns the requests and responses in it, which take no step.
    fn empty_queue(&mut self, pending: &mut Pending) -> Vec<ScheduledEvent> {
        let sim = &mut *self.sim;
        let mut immediate = Vec::new();
        let mut queue = std::mem::take(&mut sim.queue);
        while let Some((due, event)) = queue.pop_before(Time::MAX) {
            match event.unpack() {
                Ok((slot, to)) => pending.add_message(sim.in_flight.get(slot).0.src, to, slot),
                Err(ScheduledEvent::Alarm(slot)) => {
                    pending.add_timer(sim.alarms.get(slot).host, slot, due.as_nanos());
                }
                Err(ScheduledEvent::FinishSync(node)) => pending.add_sync(node, false),
                Err(event @ (ScheduledEvent::Request(_) | ScheduledEvent::Response(_))) => {
                    immediate.push(event)
                }
                Err(event) => self.later.push((due, event)),
            }
        }
        immediate
    }

    /// Removes cancelled timers from `pending`, and marks which of its syncs block their node.
    fn update_waits(&mut self, pending: &mut Pending) {
        let Sim { hosts, alarms, .. } = &mut *self.sim;
        pending.timers.retain(|pending| {
            let Alarm { host, timer, generation } = *alarms.get(pending.slot);
            let timers = hosts[host.index()].cold_state().map(|state| &state.timers);
            let is_set = timers.is_some_and(|timers| timers.is_pending(timer, generation));
            if !is_set {
                alarms.remove(pending.slot);
            }
            is_set
        });
        for sync in &mut pending.syncs {
            sync.blocks = hosts[sync.node.index()].waits_for_sync();
        }
    }

    /// Gives the event loop all that is still pending. Nothing is due before the time of the next step.
    fn fill_queue(self, pending: &Pending) {
        let SimulatedHost { sim, later, .. } = self;
        if !pending.is_stopped {
            sim.advance_to(Time::from_nanos(pending.now_nanos));
        }

        let soon = sim.now + Span::from_nanos(1);
        for slot in pending.own_messages.iter().chain(pending.messages.iter().map(|message| &message.slot)) {
            sim.queue.push(soon, PackedEvent::message(*slot, sim.in_flight.get(*slot).0.dst));
        }
        for sync in &pending.syncs {
            sim.queue.push(soon, ScheduledEvent::FinishSync(sync.node).into());
        }
        for timer in &pending.timers {
            sim.queue
                .push(Time::from_nanos(timer.due_nanos).max(soon), ScheduledEvent::Alarm(timer.slot).into());
        }
        for (due, event) in later {
            sim.queue.push(due.max(soon), event.into());
        }
    }
}

/// Removes the fault of a node from a list, and returns its index in the schedule.
fn take_fault(faults: &mut Vec<(NodeId, usize)>, node: NodeId) -> Option<usize> {
    faults.extract_if(.., |(other, _)| *other == node).next().map(|(_, index)| index)
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> OrderedHost for SimulatedHost<'_, '_, N, W, P> {
    fn perform(&mut self, input: HostInput, pending: &mut Pending) {
        self.sim.advance_to(Time::from_nanos(pending.now_nanos));
        self.sim.env.step_seed = Some(pending.to_seed());
        self.apply(input);

        let mut immediate = self.empty_queue(pending);
        while !immediate.is_empty() && !self.sim.is_stopped() {
            for event in immediate {
                self.sim.process_event(event);
            }
            immediate = self.empty_queue(pending);
        }
        self.update_waits(pending);

        let sim = &mut *self.sim;
        sim.report_logs();
        sim.check_after_event();
        pending.is_stopped |= sim.is_stopped()
            || sim.timer_storm().is_some()
            || sim.serialization_check.error().is_some()
            || sim.counters.events >= sim.bounds.event_limit;
    }

    fn find_request(&self, index: usize) -> Option<NodeId> {
        let is_unsent = self.later.iter().any(|(_, event)| *event == ScheduledEvent::Invoke(index as u32));
        is_unsent.then(|| self.sim.clients.schedule()[index].node)
    }

    fn name_message(&self, slot: u32) -> &'static str {
        type_of(&self.sim.in_flight.get(slot).1).unwrap_or_default()
    }

    fn name_timer(&self, slot: u32) -> String {
        format!("{:?}", self.sim.alarms.get(slot).timer)
    }
}
