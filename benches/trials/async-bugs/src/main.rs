//! Small async nodes with typical bugs that a setting turns on. `README.md` lists the bugs.

use std::process::ExitCode;
use std::time::Duration;

use rumormill_tokio::Async;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod cancelled_read;
mod channel_deadlock;
mod detached_task;
mod half_open;
mod lost_wakeup;
mod refill_race;
mod stale_reply;
mod truncated_transfer;

/// Streams have only Linux's default timeouts.
const STREAM_TIMEOUT: Duration = rumormill_tokio::LINUX_TIMEOUTS;

/// The settings of each node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether the node has its bug.
    pub bug: bool,
}

fn main() -> ExitCode {
    rumormill::cli::main(
        rumormill::protocol::all()
            .and::<Async<cancelled_read::Link>>("cancelled-read")
            .and::<Async<channel_deadlock::Actors>>("channel-deadlock")
            .and::<Async<detached_task::QuorumSet>>("detached-task")
            .and::<Async<half_open::Feed>>("half-open")
            .and::<Async<lost_wakeup::Outbox>>("lost-wakeup")
            .and::<Async<refill_race::Allocator>>("refill-race")
            .and::<Async<stale_reply::Proxy>>("stale-reply")
            .and::<Async<truncated_transfer::Registry>>("truncated-transfer"),
    )
}
