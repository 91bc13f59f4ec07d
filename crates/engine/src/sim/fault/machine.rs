//! The faults of a program's machine: its clock, its disk, its name server, its address and its processes.
//!
//! This module has only the data. The simulator records their times, and the tracer carries them out.

pub use rumormill_node::node::machine_settings::LookupError;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::base::byte_size::ByteSize;
use crate::base::id::NodeSet;
use crate::base::time::{Offset, Span};

/// A step of the wall clock, which is taken back when the fault ends. The monotonic clock does not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClockStep {
    /// The nodes whose clocks step.
    pub nodes: NodeSet,
    /// Whether it hits the nodes, their client programs, or both.
    #[serde(default, skip_serializing_if = "Hosts::is_default")]
    pub on: Hosts,
    /// How far the clocks step forward. A negative value such as "-1h" means back.
    pub by: Offset,
    /// Lets each clock step right after it has been read this many times. Without this key, it steps at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub after_reads: Option<u32>,
}

/// Disks that another program has filled. That program also takes all space that is freed meanwhile.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FullDisk {
    /// The nodes whose disks are full.
    pub nodes: NodeSet,
    /// The space that is left on each disk, or none without this key.
    /// For programs, it is rounded down to blocks of 4 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub free: Option<ByteSize>,
    /// Lets each write fail that makes a file longer, as it does if the file happens to end with its block.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refuses_appends: bool,
}

impl FullDisk {
    /// Returns the fault with which no file of these nodes can grow.
    pub fn without_appends(nodes: NodeSet) -> FullDisk {
        FullDisk { nodes, free: None, refuses_appends: true }
    }
}

impl ClockStep {
    /// Returns the step of the clocks of these nodes right after this many reads.
    pub fn between_reads(nodes: NodeSet, by: Offset, read_count: u32) -> ClockStep {
        ClockStep { nodes, on: Hosts::Nodes, by, after_reads: Some(read_count) }
    }
}

/// A name server that answers late, with an error, or both.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BadLookups {
    /// The nodes that ask the name server.
    pub nodes: NodeSet,
    /// Whether it hits the nodes, their client programs, or both.
    #[serde(default, skip_serializing_if = "Hosts::is_default")]
    pub on: Hosts,
    /// The error with which the name server answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<LookupError>,
    /// The time that each answer takes.
    #[serde(default, skip_serializing_if = "Span::is_zero")]
    pub delay: Span,
}

/// A kill after which nodes start with other IP addresses, as containers do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAddress {
    /// The nodes that are killed. They keep their names and their files.
    pub nodes: NodeSet,
    /// Lets a node keep its address unless the other hosts find it by its name. Random faults have this key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub if_looked_up: bool,
}

/// SIGKILL for one child process, as from the kernel when memory runs out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChildKill {
    /// The nodes on which the process may run.
    pub nodes: NodeSet,
    /// The name of its program, as `ps` shows it. Without this key, it may be any child.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// The hosts that a fault of some nodes hits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Hosts {
    /// The nodes themselves.
    #[default]
    Nodes,
    /// The hosts of the client programs that talk to the nodes.
    Clients,
    /// The nodes, and the hosts of their client programs if they have any.
    Both,
}

impl Hosts {
    fn is_default(&self) -> bool {
        *self == Hosts::Nodes
    }

    /// Returns words such as "the clients of db".
    pub(super) fn describe(self, nodes: &NodeSet) -> String {
        match self {
            Hosts::Nodes => nodes.to_string(),
            Hosts::Clients => format!("the clients of {nodes}"),
            Hosts::Both => format!("{nodes} and clients"),
        }
    }
}
