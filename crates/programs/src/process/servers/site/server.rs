//! The state of one node's server, which readiness, exits and stops all follow.

use std::net::SocketAddr;

use rumormill_node::time::Time;
use rumormill_search::judging::summary::programs::ProcessEnd;

use crate::process::servers::stops::Shutdown;
use crate::process::servers::tasks::TaskOutput;
use crate::process::stderr::Tail;

/// What is known about the server of a node, since its last start.
#[derive(Default)]
pub(crate) struct Server {
    pub is_ready: bool,
    /// Whether the stage or an upgrade waits for this node.
    pub is_awaited: bool,
    /// Whether the node starts with its role's `upgrade`.
    pub is_upgraded: bool,
    /// Whether a stop or an upgrade waits for the server to exit.
    pub is_stopping: bool,
    /// `Some` once the server has been asked to exit.
    pub shutdown: Option<Shutdown>,
    /// The time before which `ready` does not count, because the server has ended with an error before.
    pub distrusted_until: Time,
    /// Whether the server was ready after the faults, and then exited with status 0 to be restarted, as
    /// periodic jobs do.
    pub has_done_a_round: bool,
    /// Whether the server has exited, and stays down.
    pub has_left: bool,
    /// How the server ended before its supervisor restarted it, until it is ready again.
    pub last_end: Option<ProcessEnd>,
    /// Without `--ready`, the time from which it counts as ready.
    pub ready_at: Option<Time>,
    pub probe_count: u32,
    pub running_task_count: u32,
    pub running_action_count: u32,
    /// The output of the task that runs.
    pub task_output: TaskOutput,
    /// The exit status and the output of the last run of `--ready` that has failed.
    pub failed_probe: Option<(i32, Vec<String>)>,
    pub listeners: Vec<SocketAddr>,
    /// The most listeners that the node has had at once, also before its last start.
    pub max_listener_count: usize,
    /// Whether a client has ever sent the node a packet.
    pub has_client_packets: bool,
    /// The end of its log, while it is not ready.
    pub log: Tail,
}
