//! Runs a simulation by hand, and says after each event what a node has done in it.
//!
//! This is all that a walk needs to know of a [step](crate::sim::step). It comes from the counters,
//! because an observer that follows steps back to their causes would cost more than the nodes themselves.

use rumormill_harness::handler_status::{HandlerCall, InputKind};
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::streams::Segment;
use rumormill_node::node::tcp::PacketType;

use super::by_hand::ProcessedEvent;
use crate::base::hash::hash_of;
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::sim::{Programs, Sim};
use crate::workload::EventCollector;

/// An event in which a node has handled an input, has finished a sync, or has changed a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HandledStep {
    pub node: NodeId,
    /// The sender of the node's last input, or else the node.
    pub sender: NodeId,
    /// A hash of the type of that input, and of whether the node has sent, synced or answered.
    pub kind: u64,
    pub is_timer: bool,
    pub sent: SentCount,
    /// Whether the node has used its files. The kind then depends on its last and its next call, too.
    pub uses_files: bool,
    /// `Some` if the input is a packet of TCP or UDP.
    pub packet: Option<PacketContent>,
}

/// How many messages a node has sent in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SentCount {
    None,
    /// A voter does so.
    One,
    /// A leader does so.
    Several,
}

/// Whether a packet has bytes of a node, or only concerns its kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PacketContent {
    Data,
    Control,
}

impl PacketContent {
    /// Returns `None` unless messages of this type are packets.
    pub(super) fn of(type_name: &str) -> Option<PacketContent> {
        Some(match Segment::find_kind(type_name)? {
            PacketType::Data | PacketType::Udp | PacketType::ConnectedUdp => PacketContent::Data,
            _ => PacketContent::Control,
        })
    }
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
pub struct Stepper {
    /// The sender and the type of the last input of each node.
    inputs: Vec<(NodeId, u64)>,
    activity: ActivityCounters,
    step: Option<HandledStep>,
    has_changed_nodes: bool,
}

impl Stepper {
    pub fn new(members: &Members) -> Stepper {
        let inputs = (0..members.id_count()).map(|node| (NodeId(node), 0)).collect();
        Stepper { inputs, activity: ActivityCounters::default(), step: None, has_changed_nodes: false }
    }

    /// Processes the next event, as [`Sim::process_next`] does, and stores what a node has done in it.
    /// Returns `false` if no event is due at `deadline` or earlier.
    pub fn process_next<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
        &mut self,
        sim: &mut Sim<'_, N, W, P>,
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

        // The event count at a call identifies that call, so a handler has run if this count has changed.
        let has_input = activity.events_at_call != before.events_at_call;
        if has_input {
            self.inputs[call.node.index()] = identify_input(event, call);
        }

        let file_step = if const { has_files::<N>() } { sim.disks.file_step.take() } else { None };
        self.step = match event {
            _ if has_input => Some(self.to_step(call.node, Some(call.input), before)),
            // The end of a sync from before a crash records no event, and is no step.
            ProcessedEvent::Sync(node) if activity.events > before.events || file_step.is_some() => {
                Some(self.to_step(node, None, before))
            }
            _ => None,
        };

        // A step also says what its packet carries. Steps with other calls on files are of another kind.
        if let (Some(step), ProcessedEvent::Message { packet, .. }) = (&mut self.step, event) {
            step.packet = packet;
        }
        if let (Some(step), Some(calls)) = (&mut self.step, file_step) {
            step.kind ^= calls;
            step.uses_files = true;
        }

        self.has_changed_nodes = self.step.is_some() || matches!(event, ProcessedEvent::Faults);
        true
    }

    /// Returns the step in which a node has handled `input`, or else has finished a sync.
    /// `before` has the counters from before the step.
    #[inline(always)]
    fn to_step(&self, node: NodeId, input: Option<InputKind>, before: ActivityCounters) -> HandledStep {
        let sent = match self.activity.sent - before.sent {
            0 => SentCount::None,
            1 => SentCount::One,
            _ => SentCount::Several,
        };
        let has_answered = self.activity.answers > before.answers;
        let has_synced = self.activity.syncs > before.syncs;

        // Two bits for none, one or several messages, and one bit for each other fact.
        let effects = (sent as u64) << 3
            | u64::from(has_answered) << 2
            | u64::from(has_synced) << 1
            | u64::from(input.is_some());

        // The end of a sync has no input of its own, and takes the sender and type of the node's last input.
        let (sender, input_type) = self.inputs[node.index()];
        HandledStep {
            node,
            sender,
            kind: hash_of(&(input_type, effects)),
            is_timer: input == Some(InputKind::Timer),
            sent,
            uses_files: false,
            packet: None,
        }
    }

    /// Returns the step of the last event, if it was one.
    #[inline]
    pub fn step(&self) -> Option<HandledStep> {
        self.step
    }

    /// Returns whether the last event may have changed a node, or taken one down.
    #[inline]
    pub fn has_changed_nodes(&self) -> bool {
        self.has_changed_nodes
    }

    #[inline]
    pub fn event_count(&self) -> u64 {
        self.activity.events
    }
}

/// Returns the sender of the input of a handler, and a number that stands for its type.
#[inline(always)]
fn identify_input(event: ProcessedEvent, call: HandlerCall) -> (NodeId, u64) {
    match event {
        ProcessedEvent::Message { src, type_hash, .. } => (src, type_hash),
        // Inverted, to keep the types of timers apart from those of messages.
        ProcessedEvent::Timer { type_hash } => (call.node, !type_hash),
        ProcessedEvent::Sync(_) | ProcessedEvent::Faults | ProcessedEvent::Other => {
            (call.node, call.input as u64)
        }
    }
}
