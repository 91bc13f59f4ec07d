//! The state of one node's server, which readiness, exits and stops all follow.

use std::net::SocketAddr;

use rumormill_engine::run::judging::summary::programs::ProcessEnd;
use rumormill_node::time::Time;

use crate::process::servers::stops::Shutdown;
use crate::process::servers::tasks::TaskOutput;
use crate::process::stderr::Tail;

/// What is known about the server of a node, since its last start.
#[derive(Default)]
pub(crate) struct Server {
    pub(crate) is_ready: bool,
    /// Whether the stage or an upgrade waits for this node.
    pub(crate) is_awaited: bool,
    /// Whether the node starts with its role's `upgrade`.
    pub(crate) is_upgraded: bool,
    /// Whether a stop or an upgrade waits for the server to exit.
    pub(crate) is_stopping: bool,
    /// `Some` once the server has been asked to exit.
    pub(crate) shutdown: Option<Shutdown>,
    /// The time before which `ready` does not count, because the server has ended with an error before.
    pub(crate) distrusted_until: Time,
    /// Whether the server was ready after the faults, and then exited with status 0 to be restarted, as
    /// periodic jobs do.
    pub(crate) has_done_a_round: bool,
    /// Whether the server has exited, and stays down.
    pub(crate) has_left: bool,
    /// How the server ended before its supervisor restarted it, until it is ready again.
    pub(crate) last_end: Option<ProcessEnd>,
    /// Without `--ready`, the time from which it counts as ready.
    pub(crate) ready_at: Option<Time>,
    pub(crate) probe_count: u32,
    pub(crate) running_task_count: u32,
    pub(crate) running_action_count: u32,
    /// The output of the task that runs.
    pub(crate) task_output: TaskOutput,
    /// The exit status and the output of the last run of `--ready` that has failed.
    pub(crate) failed_probe: Option<(i32, Vec<String>)>,
    pub(crate) listeners: Vec<SocketAddr>,
    /// The most listeners that the node has had at once, also before its last start.
    pub(crate) max_listener_count: usize,
    /// Whether a client has ever sent the node a packet.
    pub(crate) has_client_packets: bool,
    /// The end of its log, while it is not ready.
    pub(crate) log: Tail,
}
