//! A crash or kill that waits for a sync or a stall.
//! One at a random time rarely hits a sync of a millisecond.
//!
//! This module has only the data. [`aimed_faults`](crate::sim::aimed_faults) applies it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::FaultKind;
use crate::base::id::NodeSet;
use crate::base::time::Span;
use crate::sim::deviations::{default_nth, is_first};

/// Takes nodes down just before one of them finishes a sync, or a stall. It happens at most once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AimedFault {
    /// How the nodes go down.
    pub fault: Outage,
    /// The nodes. They all go down at once.
    pub nodes: NodeSet,
    /// What the fault waits for.
    pub during: Activity,
    /// Which of the syncs or stalls that begin during the fault it waits for, counted from 1 over all its
    /// nodes.
    #[serde(default = "default_nth", skip_serializing_if = "is_first")]
    #[schemars(range(min = 1))]
    pub nth: u32,
    /// How long the nodes stay down.
    pub down: Span,
}

/// How nodes go down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Outage {
    /// As by the fault `crash`: writes that are not synced may be lost.
    Crash,
    /// As by the fault `kill`: all writes are kept.
    Kill,
}

/// What an aimed fault waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    /// A sync of a node's disk.
    Sync,
    /// The stall of a thread that is about to write, or to change a file.
    /// It needs a fault `stall` at the same time.
    Stall,
}

impl Outage {
    /// Returns the fault that takes these nodes down.
    pub fn of(self, nodes: NodeSet) -> FaultKind {
        match self {
            Outage::Crash => FaultKind::Crash(nodes),
            Outage::Kill => FaultKind::Kill(nodes),
        }
    }
}

impl Activity {
    /// Returns the word for it in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Activity::Sync => "sync",
            Activity::Stall => "stall",
        }
    }
}

impl AimedFault {
    /// Returns what the fault does, without its nodes.
    pub(crate) fn description(&self) -> &'static str {
        match (self.fault, self.during) {
            (Outage::Crash, Activity::Sync) => "crash in a sync",
            (Outage::Crash, Activity::Stall) => "crash in a stall",
            (Outage::Kill, Activity::Sync) => "kill in a sync",
            (Outage::Kill, Activity::Stall) => "kill in a stall",
        }
    }
}
