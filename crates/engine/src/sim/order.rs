//! The order of a run: a list that says which input comes next, and not when.
//!
//! `player` has the rules by which a list is played. It drives either the simulator (`simulated`) or a host
//! without a queue, a network and observers (`lean`), on which a search is several times as fast. A step
//! names its message by the step that has sent it, so a list stays valid without some of its steps.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Sim;
use super::fault::{FaultKind, Skew};
use crate::base::id::{NodeId, NodeSet, by_name};
use crate::base::time::{Offset, Span};
use crate::node::Node;
use crate::workload::Workload;

pub mod lean;
pub mod pending;
pub mod player;
pub(super) mod simulated;

/// Returns whether a run of these nodes can have an order.
pub fn takes_order<N: Node<Workload: Workload>>() -> bool {
    // The check of replicas repeats a run with a further fault in its middle.
    Sim::<N>::TAKES_ORDER && N::Workload::memory().is_none() && !N::Workload::COMPARES_VIEWS
}

/// One step of an order. Timers that are due fire by themselves before it, unless their node is paused.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderedStep {
    /// The number by which later steps refer to it. It also seeds the random numbers of its handlers.
    pub id: u32,
    /// What happens.
    #[serde(rename = "do")]
    pub action: Action,
}

/// What a step of an order does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// Sends the request with this index in `operations`.
    Request(usize),
    /// Delivers a message.
    Deliver(MessageName),
    /// Delivers a copy of a message, which stays in flight.
    Copy(MessageName),
    /// Loses a message.
    Lose(MessageName),
    /// Lets time pass until a timer has fired. No message arrives meanwhile.
    Timer(TimerName),
    /// Finishes the oldest background sync of a node.
    Sync(
        #[serde(with = "by_name")]
        #[schemars(with = "String")]
        NodeId,
    ),
    /// Pauses a node until the next step that gives it an input. Its late timers follow that input.
    Pause(
        #[serde(with = "by_name")]
        #[schemars(with = "String")]
        NodeId,
    ),
    /// Restarts a node without its unsynced writes.
    Crash(Restart),
    /// Restarts a node with all its writes.
    Kill(Restart),
    /// Sets the wall clock of a node.
    Skew(ClockOffset),
    /// Ends all pauses and skews, and lets the cluster run without faults for this time.
    Run(Span),
}

/// A message in flight. If none fits exactly, it is the newest of its type on its link, or else one of any
/// type with this `sent_in` and `after`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MessageName {
    /// The sender.
    #[serde(with = "by_name")]
    #[schemars(with = "String")]
    pub from: NodeId,
    /// The receiver.
    #[serde(with = "by_name")]
    #[schemars(with = "String")]
    pub to: NodeId,
    /// The name of its variant. Without this key, any message fits.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub type_name: Option<Arc<str>>,
    /// The id of the step in which it was sent. The start of the nodes has the id 0.
    #[serde(default)]
    pub sent_in: u32,
    /// The number of messages that were sent earlier in that step.
    #[serde(default)]
    pub after: u32,
}

/// A timer that is set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TimerName {
    /// Its node.
    #[serde(with = "by_name")]
    #[schemars(with = "String")]
    pub node: NodeId,
    /// The timer as `Debug` prints it. If none has this text, it is the earliest of that variant. Without
    /// this key, it is the node's earliest timer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Arc<str>>,
}

/// A restart that takes no time.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restart {
    /// The node.
    #[serde(with = "by_name")]
    #[schemars(with = "String")]
    pub node: NodeId,
    /// Makes it interrupt the step before it, when that waits for a sync and has finished so many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_syncs: Option<u32>,
}

/// A wall clock that is ahead.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClockOffset {
    /// Its node.
    #[serde(with = "by_name")]
    #[schemars(with = "String")]
    pub node: NodeId,
    /// How far it is ahead from now on.
    pub ahead: Span,
}

impl ClockOffset {
    fn to_skew(self) -> Skew {
        let offset = Offset::from_nanos(self.ahead.as_nanos().try_into().unwrap_or(i64::MAX));
        Skew { nodes: NodeSet::from_nodes([self.node]), offset, ..Skew::default() }
    }
}

impl Action {
    /// Returns the fault of a node that it is, if it is one.
    pub fn to_node_fault(&self) -> Option<FaultKind> {
        let to_set = |node: &NodeId| NodeSet::from_nodes([*node]);
        match self {
            Action::Pause(node) => Some(FaultKind::Pause(to_set(node))),
            Action::Crash(restart) => Some(FaultKind::Crash(to_set(&restart.node))),
            Action::Kill(restart) => Some(FaultKind::Kill(to_set(&restart.node))),
            Action::Skew(clock) => Some(FaultKind::Skew(clock.to_skew())),
            Action::Request(_)
            | Action::Deliver(_)
            | Action::Copy(_)
            | Action::Lose(_)
            | Action::Timer(_)
            | Action::Sync(_)
            | Action::Run(_) => None,
        }
    }

    /// Returns the nodes that it names.
    pub fn list_nodes(&self) -> Vec<NodeId> {
        self.clone().list_nodes_mut().into_iter().map(|node| *node).collect()
    }

    pub fn list_nodes_mut(&mut self) -> Vec<&mut NodeId> {
        match self {
            Action::Deliver(message) | Action::Copy(message) | Action::Lose(message) => {
                vec![&mut message.from, &mut message.to]
            }
            Action::Timer(TimerName { node, .. })
            | Action::Sync(node)
            | Action::Pause(node)
            | Action::Crash(Restart { node, .. })
            | Action::Kill(Restart { node, .. })
            | Action::Skew(ClockOffset { node, .. }) => vec![node],
            Action::Request(_) | Action::Run(_) => Vec::new(),
        }
    }
}
