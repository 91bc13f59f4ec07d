//! Runs a simulation by hand, and says after each event what a node has done in it.
//!
//! This is all that a walk needs to know of a [step](crate::sim::step). It comes from the counters,
//! because an observer that follows steps back to their causes would cost more than the nodes themselves.

use super::by_hand::ProcessedEvent;
use crate::base::hash::hash_of;
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::sim::Sim;
use crate::sim::guards::handler_status::InputKind;
use crate::workload::EventCollector;

/// An event in which a node has handled an input, or has finished a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HandledStep {
    pub(crate) node: NodeId,
    /// The sender of the node's last input, or else the node.
    pub(crate) sender: NodeId,
    /// A hash of the type of that input, and of whether the node has sent, synced or answered.
    pub(crate) kind: u64,
    pub(crate) is_timer: bool,
    /// Whether the node has sent several messages, as a leader does.
    pub(crate) is_multicast: bool,
}

/// The counters that show what a node does.
#[derive(Clone, Copy, Default)]
struct ActivityCounters {
    events: u64,
    /// The number of events when the last handler was called.
    events_at_call: u64,
    sent: u64,
    answers: u64,
    syncs: u64,
}

/// Follows the events of one simulation.
pub(crate) struct Stepper {
    /// The sender and the type of the last input of each node.
    inputs: Vec<(NodeId, u64)>,
    activity: ActivityCounters,
    step: Option<HandledStep>,
    has_changed_nodes: bool,
}

impl Stepper {
    pub(crate) fn new(members: &Members) -> Stepper {
        let inputs = (0..members.id_count()).map(|node| (NodeId(node), 0)).collect();
        Stepper { inputs, activity: ActivityCounters::default(), step: None, has_changed_nodes: false }
    }

    /// Processes the next event, as [`Sim::process_next`] does.
    pub(crate) fn process_next<N: Node, W: EventCollector<EventOf<N>>>(
        &mut self,
        sim: &mut Sim<'_, N, W>,
        deadline: Time,
    ) -> bool {
        let Some(event) = sim.process_next_event(deadline) else { return false };
        let call = sim.handler.latest_call();
        let activity = ActivityCounters {
            events: sim.counters.events,
            events_at_call: call.events,
            sent: sim.counters.sent,
            answers: sim.counters.answers,
            syncs: sim.disks.counters.syncs,
        };

        let before = std::mem::replace(&mut self.activity, activity);

        let has_input = activity.events_at_call != before.events_at_call;
        let node = match event {
            _ if has_input => Some(call.node),
            ProcessedEvent::Sync(node) if activity.events > before.events => Some(node),
            _ => None,
        };

        if has_input {
            self.inputs[call.node.index()] = match event {
                ProcessedEvent::Message { src, type_hash } => (src, type_hash),
                ProcessedEvent::Timer { type_hash } => (call.node, !type_hash),
                _ => (call.node, call.input as u64),
            };
        }

        self.step = node.map(|node| {
            let (sender, input_type) = self.inputs[node.index()];
            let effects = (activity.sent - before.sent).min(2) << 3
                | u64::from(activity.answers > before.answers) << 2
                | u64::from(activity.syncs > before.syncs) << 1
                | u64::from(has_input);

            let is_timer = has_input && call.input == InputKind::Timer;
            HandledStep {
                node,
                sender,
                kind: hash_of(&(input_type, effects)),
                is_timer,
                is_multicast: activity.sent - before.sent > 1,
            }
        });

        self.has_changed_nodes = node.is_some() || matches!(event, ProcessedEvent::Faults);
        true
    }

    /// Returns the step of the last event, if it was one.
    #[inline]
    pub(crate) fn step(&self) -> Option<HandledStep> {
        self.step
    }

    /// Returns whether the last event may have changed a node, or taken one down.
    #[inline]
    pub(crate) fn has_changed_nodes(&self) -> bool {
        self.has_changed_nodes
    }

    #[inline]
    pub(crate) fn event_count(&self) -> u64 {
        self.activity.events
    }
}
