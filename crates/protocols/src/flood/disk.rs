//! The persistent state of a flood node, and the nonces that distinguish its disks.
//! It knows nothing about the node's behaviour.

use std::collections::BTreeMap;

use rumormill_node::id::NodeId;
use rumormill_node::value::ValueSet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Durable {
    /// All values in order of arrival. Values are on disk before the node acknowledges a broadcast or a Tell.
    pub(super) values: ValueSet,
    pub(super) disk: Disk,
    /// For each peer, the disk nonce in its latest Hello.
    #[serde(rename = "asked")]
    pub(super) peer_disks: BTreeMap<NodeId, u64>,
}

/// A mechanism that preserves values through a fault.
/// Each can be switched off, to see which faults it protects against.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "FloodSafeguard")]
pub enum Safeguard {
    /// After a crash a node sends all its values again.
    TellAgain,
    /// A node that has lost its disk gets all values from its neighbours.
    Refill,
    /// A message that a peer sent before it lost its disk does not prove that the peer still has the values.
    DoubtOldDisks,
}

/// The state of this node's disk, with the nonce that identifies it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Disk {
    #[default]
    Blank,
    /// An earlier disk may have been lost with its values, and some neighbours have not replied to Hello.
    #[serde(rename = "Asking")]
    Recovering(u64),
    /// No recovery is in progress.
    #[serde(rename = "Whole")]
    Complete(u64),
}

impl Durable {
    /// Whether `disk` is the nonce of the peer's current disk, as far as this node knows.
    /// If not, the peer may have lost its values.
    pub(super) fn is_current_disk(&self, peer: NodeId, disk: u64) -> bool {
        self.peer_disks.get(&peer).is_none_or(|latest| *latest == disk)
    }
}

impl Disk {
    /// Returns the nonce, or 0 for a blank disk.
    /// The disk stays blank only if `retry` is null, in which case no nonce is needed.
    pub(super) const fn nonce(self) -> u64 {
        match self {
            Disk::Blank => 0,
            Disk::Recovering(nonce) | Disk::Complete(nonce) => nonce,
        }
    }
}
