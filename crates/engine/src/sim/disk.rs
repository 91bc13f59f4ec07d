//! The disks of nodes that [sync](crate::node::Context::sync): their settings, their faults, and how long a
//! sync takes.
//!
//! The submodule `syncs` executes the syncs of a node, and `file_calls` its calls on files.
//! `node::torn_writes` draws which unsynced writes survive a crash.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fault::machine::FullDisk;
use super::network::{FaultIndex, Latency};
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::{DomainKeys, Key, Reseed};
use crate::base::time::{Span, Time};

mod file_calls;
pub(super) mod file_faults;
mod syncs;

pub(super) use syncs::Disk;

pub(super) use crate::node::program_disks::DataLoss;

/// The disks of nodes that say when they sync.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DiskConfig {
    /// How long a sync takes.
    pub sync: Latency,
}

impl Default for DiskConfig {
    fn default() -> DiskConfig {
        DiskConfig { sync: Latency::Constant(Span::from_millis(1)) }
    }
}

impl DiskConfig {
    pub fn is_default(&self) -> bool {
        *self == DiskConfig::default()
    }
}

/// Disks that are slow or fail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskFault {
    /// The nodes with these disks.
    pub nodes: NodeSet,
    /// How long a sync takes that begins during the fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync: Option<Latency>,
    /// Whether syncs fail, as on a full disk.
    /// A node whose sync fails crashes, and restarts at the end of the fault. If it has synced a file,
    /// it gets an error instead, and loses power at the end of the fault or later.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fails: bool,
}

/// Disk statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskCounters {
    /// Number of syncs that began.
    pub syncs: u64,
    /// Number of crashes that lost unsynced writes.
    pub lossy_crashes: u64,
}

/// The state that all disks of a cluster share.
#[derive(Clone, Debug)]
pub(super) struct Disks {
    keys: DomainKeys,
    pub(super) config: DiskConfig,
    /// Active disk faults, oldest first. If several affect a node, the newest applies.
    active_faults: Vec<(FaultIndex, DiskFault)>,
    /// Nodes that are down because a fault made their sync fail.
    failed_nodes: Vec<(FaultIndex, NodeId)>,
    /// The active faults that fill disks, oldest first.
    full_disks: Vec<(FaultIndex, FullDisk)>,
    /// A hash of the two calls on files between which a node has just stopped, if a walk should see that.
    pub(super) file_step: Option<u64>,
    pub(super) counters: DiskCounters,
    /// How often nodes with files have stopped after an error.
    exit_count: usize,
}

impl Disks {
    pub(super) fn new(seed: u64, reseed: Option<Reseed>, config: DiskConfig) -> Disks {
        let keys = DomainKeys::new(seed, reseed, "disk");
        let counters = DiskCounters::default();
        Disks {
            keys,
            config,
            active_faults: Vec::new(),
            failed_nodes: Vec::new(),
            full_disks: Vec::new(),
            file_step: None,
            counters,
            exit_count: 0,
        }
    }

    pub(super) fn reseed(&mut self, reseed: Reseed) {
        self.keys.reseed(reseed, "disk");
    }

    pub(super) fn begin_fault(&mut self, index: FaultIndex, fault: &DiskFault) {
        self.active_faults.push((index, fault.clone()));
    }

    pub(super) fn fill(&mut self, index: FaultIndex, fault: &FullDisk) {
        self.full_disks.push((index, fault.clone()));
    }

    pub(super) fn end_fault(&mut self, index: FaultIndex) {
        self.full_disks.retain(|(fault, _)| *fault != index);
        self.active_faults.retain(|(fault, _)| *fault != index);
    }

    /// Removes and returns the nodes that this fault has taken down.
    pub(super) fn take_failed_nodes(&mut self, index: FaultIndex) -> Vec<NodeId> {
        self.failed_nodes.extract_if(.., |(fault, _)| *fault == index).map(|(_, node)| node).collect()
    }

    /// Returns the key of a random draw.
    /// It depends only on node and time, so removing an unrelated fault does not change the draw.
    fn key(&self, node: NodeId, time: Time) -> Key {
        self.keys.key_at(time).with(u64::from(node.0)).with(time.as_nanos())
    }

    /// Returns the active disk faults of a node, newest first.
    fn faults_of(&self, node: NodeId) -> impl Iterator<Item = &(FaultIndex, DiskFault)> {
        self.active_faults.iter().rev().filter(move |(_, fault)| fault.nodes.contains(node))
    }

    /// Returns the newest fault that lets the syncs of a node fail.
    fn find_failure(&self, node: NodeId) -> Option<FaultIndex> {
        self.faults_of(node).find(|(_, fault)| fault.fails).map(|(index, _)| *index)
    }

    /// Returns the oldest fault that fills the disk of a node.
    fn find_full_disk(&self, node: NodeId) -> Option<&(FaultIndex, FullDisk)> {
        self.full_disks.iter().find(|(_, fault)| fault.nodes.contains(node))
    }

    /// Draws the duration of a sync.
    /// `queued`, the number of pending syncs, is part of the key, so that simultaneous syncs differ.
    fn draw_sync_time(&self, node: NodeId, now: Time, queued: usize) -> Span {
        let latency = self.faults_of(node).find_map(|(_, fault)| fault.sync).unwrap_or(self.config.sync);
        latency.draw(&mut self.key(node, now).with(queued as u64).stream())
    }

    /// Returns whether a sync of this node fails now.
    /// If so, remembers to restart the node at the end of the fault.
    fn check_sync_failure(&mut self, node: NodeId) -> bool {
        let Some(index) = self.find_failure(node) else { return false };

        // An external program keeps running after a failed sync, so it can fail again during the same fault.
        if !self.failed_nodes.contains(&(index, node)) {
            self.failed_nodes.push((index, node));
        }
        true
    }
}
