//! Counters of messages, faults and operations of a run. The figures in reports are computed from them.

use serde::Serialize;

use super::Pace;

/// Counters of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    /// Messages that nodes sent, including lost ones. A duplicate counts once.
    pub sent: u64,
    /// Messages that were delivered, including duplicates.
    pub delivered: u64,
    /// Messages to and from services, which `sent` also includes. No fault affects these messages.
    pub services: u64,
    /// Duplicates that the network created.
    pub duplicated: u64,
    /// Messages lost at random.
    pub lost: u64,
    /// Messages dropped because they would have waited too long for bandwidth. `lost` includes them.
    pub overflows: u64,
    /// Messages dropped because they were too long. `lost` includes them.
    // Not serialized: the digest hashes the serialized counters, so a new field would change every digest.
    // Each drop is hashed as an event.
    #[serde(skip)]
    pub too_long: u64,
    /// Messages dropped at cut links.
    pub cut: u64,
    /// Messages dropped because the receiver was down or absent, or went down while they waited for it.
    pub down: u64,
    /// Messages dropped because the receiver was absent. `down` includes them.
    #[serde(skip)]
    #[doc(hidden)]
    pub to_absent: u64,
    /// Requests of clients that were dropped because the node was down.
    pub requests_dropped: u64,
    /// Timers that fired.
    pub timers: u64,
    /// Messages, requests, responses of services and timers that waited for a paused node.
    pub held: u64,
    /// Times that a node went down.
    pub crashes: u64,
    /// Times that a node lost its disk.
    pub wipes: u64,
    /// Times that a node was paused.
    pub pauses: u64,
    /// Times that a node started again.
    pub restarts: u64,
    /// Events of all kinds.
    pub events: u64,
    /// Operations that clients began.
    pub invocations: u64,
    /// Responses that nodes sent to clients.
    pub answers: u64,
    /// Responses that arrived after the client's timeout.
    pub late: u64,
    /// Those of them that answered a read. Like `too_long`, it is not a part of the digest.
    #[doc(hidden)]
    #[serde(skip)]
    pub late_reads: u64,
    /// Operations that a fresh client began, because the scheduled client still waited for a response.
    pub stand_ins: u64,
    /// How much of the planned load the clients have sent.
    /// `None` unless they wait for responses before they send more (a closed loop).
    #[doc(hidden)]
    pub pace: Option<Pace>,
}

impl Counters {
    /// Returns the number of messages that were lost at random, and not to a limit of bandwidth or size.
    pub const fn lost_at_random(&self) -> u64 {
        self.lost - self.overflows - self.too_long
    }
}
