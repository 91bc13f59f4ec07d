//! What a host of an order does, and what it tells the player: the messages, timers and syncs that wait.
//!
//! Tests are mostly built without the optimiser, where comparing two `Time`s is a call. So times are plain
//! nanoseconds here.

use std::collections::VecDeque;

use super::ClockOffset;
use crate::base::id::NodeId;

/// The nodes of a run, which do only what they are told.
pub trait OrderedHost {
    /// Performs an input at `pending.now_nanos`, and adds its effects to `pending`.
    fn perform(&mut self, input: HostInput, pending: &mut Pending);

    /// Returns the node of an operation, unless it does not exist or cannot be sent again.
    fn find_request(&self, index: usize) -> Option<NodeId>;

    /// Returns the variant of the message in a slot. It is empty if the type has none.
    fn name_message(&self, slot: u32) -> &'static str;

    fn name_timer(&self, slot: u32) -> String;
}

/// One thing that a host does. A number is the slot of a message or a timer.
#[derive(Clone, Copy, Debug)]
pub enum HostInput {
    /// The first start of all nodes.
    Start,
    /// The operation with this index, sent to this node.
    Request(usize, NodeId),
    Message(u32),
    Copy(u32),
    Loss(u32),
    Timer(u32),
    /// The end of a node's oldest sync.
    SyncEnd(NodeId),
    Pause(NodeId),
    Resume(NodeId),
    Restart(NodeId, Outage),
    Skew(ClockOffset),
}

/// How a node stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    Crash,
    Kill,
}

#[derive(Clone, Copy, Debug)]
pub struct PendingMessage {
    pub from: NodeId,
    pub to: NodeId,
    pub slot: u32,
    /// The id of the step that has sent it, and the number of earlier messages of that step.
    pub sent_in: u32,
    pub after: u32,
    pub(super) sent_nanos: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct PendingTimer {
    pub node: NodeId,
    pub(super) slot: u32,
    pub due_nanos: u64,
}

#[derive(Clone, Copy, Debug)]
pub struct PendingSync {
    pub node: NodeId,
    pub(super) blocks: bool,
}

/// All inputs that wait for a step, and the state of the present one.
#[derive(Default)]
pub struct Pending {
    pub now_nanos: u64,
    /// The messages between two nodes, the oldest first.
    pub messages: Vec<PendingMessage>,
    /// The slots of the messages of nodes to themselves. They arrive within their step.
    pub(super) own_messages: VecDeque<u32>,
    /// The timers, in the order in which they are due.
    pub timers: Vec<PendingTimer>,
    /// The syncs, the oldest first.
    pub syncs: Vec<PendingSync>,
    /// Whether the run has failed or reached a limit, so that no further handler may run.
    pub is_stopped: bool,
    /// Whether the lean host may give a restarted node its state without encoding it. That saves a fifth of
    /// the time of a search, but hides a state that does not survive its encoding.
    pub skips_read_back: bool,
    pub(super) step_id: u32,
    /// The number of messages that the present step has sent.
    pub sent_count: u32,
    /// The number of its inputs so far.
    pub(super) step_input_count: u32,
}

impl Pending {
    /// Returns the word from which the present handler's random numbers follow.
    pub(super) fn to_seed(&self) -> u64 {
        (self.step_id as u64) << 32 | self.step_input_count as u64
    }

    pub(super) fn add_message(&mut self, from: NodeId, to: NodeId, slot: u32) {
        if from.0 == to.0 {
            return self.own_messages.push_back(slot);
        }

        let Pending { step_id: sent_in, sent_count: after, now_nanos: sent_nanos, .. } = *self;
        self.messages.push(PendingMessage { from, to, slot, sent_in, after, sent_nanos });
        self.sent_count += 1;
    }

    /// Adds a timer behind all that are due no later.
    pub(super) fn add_timer(&mut self, node: NodeId, slot: u32, due_nanos: u64) {
        let timers = &self.timers[..];
        let mut index = timers.len();
        while index > 0 && timers[index - 1].due_nanos > due_nanos {
            index -= 1;
        }
        self.timers.insert(index, PendingTimer { node, slot, due_nanos });
    }

    pub(super) fn add_sync(&mut self, node: NodeId, blocks: bool) {
        self.syncs.push(PendingSync { node, blocks });
    }
}
