//! What a run and its traced nodes tell each other. These are plain data, on every platform.

use rumormill_node::node::wire::JsonBody as Body;

mod caveat;
mod child_exit;
mod disk_options;
mod gap;
mod host_names;
mod incarnation;
mod machine_options;
mod stall_pace;
mod stop_counts;
mod subnet;
mod waiter;

pub use caveat::Caveat;
pub use child_exit::ChildExit;
pub use disk_options::{DiskOptions, PrivatePaths};
pub use gap::{Gap, describe_gaps, list_gaps};
pub use host_names::HostNames;
pub use incarnation::{FIRST_CLIENT_HOST, Incarnation};
pub use machine_options::MachineOptions;
pub use stall_pace::StallPace;
pub use stop_counts::{STOP_COUNTS, StopCounts};
pub use subnet::Subnet;
pub use waiter::{Blocker, Peer, Place, Runtime, Waiter, WaiterKind};

/// Maximum number of bytes in messages that have not reached their receivers, including those that wait for a
/// paused node.
pub const MAX_BYTES_IN_FLIGHT: usize = 256 << 20;
/// Number of bytes that each message counts in addition to its length, for the memory that holds it.
pub const MESSAGE_OVERHEAD_BYTES: usize = 128;

/// Returns the number of bytes that a message counts towards [`MAX_BYTES_IN_FLIGHT`].
pub fn message_bytes(message: &Body) -> usize {
    message.line_length.map_or(message.text.len(), |length| length as usize) + MESSAGE_OVERHEAD_BYTES
}

/// The sender name of messages that are packets of simulated sockets.
/// Programs cannot forge it, because it is not a valid `src`.
pub const PACKET_SENDER: &str = "socket";
