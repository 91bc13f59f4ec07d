//! A command that the user runs on a node at one moment of a run (`run --exec`), and its results.
//! This module starts no process.
//!
//! Until that moment the run is the same as without the command.
//! It stops soon after the command has ended, and has no verdict.

use rumormill_node::id::NodeId;
use rumormill_node::node::log::LogQueue;
use rumormill_node::time::{Span, Time};

/// Maximum virtual time of a command.
pub const MAX_COMMAND_TIME: Span = Span::from_secs(60);

/// Maximum number of bytes that are kept of the stdout of a command.
pub const MAX_STDOUT_BYTES: usize = 64 << 20;

/// Virtual time for which the node runs on after the command, so that it can answer a signal.
const AFTERMATH: Span = Span::from_millis(100);

#[derive(Clone, Debug)]
pub struct Inspection {
    pub node: NodeId,
    pub at: Time,
    pub command: String,
    pub stage: Stage,
    /// The command's stdout, with one more line break at its end.
    /// Lines are left out once it has exceeded [`MAX_STDOUT_BYTES`].
    pub stdout: Vec<u8>,
    /// The stderr of the command, and what the node logs meanwhile.
    pub log: LogQueue,
    /// The exit status of the command, and when it has ended.
    pub end: Option<(i32, Time)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    expect(dead_code, reason = "only a tracer begins commands")
)]
pub enum Stage {
    Waiting,
    /// The command has begun in the shell of the node, next to its server.
    WithServer,
    /// The command has run at this time on the disk of the node, but without its processes and its network.
    Alone(Time),
}

impl Inspection {
    pub fn new(node: NodeId, at: Time, command: String) -> Inspection {
        Inspection {
            node,
            at,
            command,
            stage: Stage::Waiting,
            stdout: Vec::new(),
            log: LogQueue::default(),
            end: None,
        }
    }

    /// Returns the time after which nothing more is of interest.
    pub fn deadline(&self) -> Time {
        self.end.map_or(self.at + MAX_COMMAND_TIME, |(_, at)| at + AFTERMATH)
    }

    pub(super) fn is_running_on(&self, node: NodeId) -> bool {
        self.stage == Stage::WithServer && self.node == node
    }

    pub(super) fn is_over(&self, now: Time) -> bool {
        match self.stage {
            Stage::Waiting => false,
            Stage::WithServer => now >= self.deadline(),
            Stage::Alone(_) => true,
        }
    }
}
