//! The wall clock of a node that runs for real, and a flag that notices whether simulated nodes read theirs,
//! so that a search spends time on wrong ones only if they do.
//!
//! The flag belongs to the thread, because the tasks of async nodes have no context. No run depends on it.

use std::cell::Cell;
use std::time::{SystemTime, UNIX_EPOCH};

use super::{Context, Node};
use crate::base::time::Time;

thread_local! {
    static HAS_READ: Cell<bool> = const { Cell::new(false) };
}

/// Where a node outside the simulator gets the time of [`Context::now`].
#[derive(Clone, Copy, Debug)]
pub(super) enum WallClock {
    /// The system's clock, which all processes of a machine share.
    System,
    /// The time that comes with each input.
    Manual,
}

impl WallClock {
    /// Returns the reading for an input that has arrived at `now`.
    pub(super) fn read(self, now: Time) -> Time {
        match self {
            WallClock::System => read_unix_time(),
            WallClock::Manual => now,
        }
    }
}

/// Returns the system's time, which counts from 1970.
pub(super) fn read_unix_time() -> Time {
    #[expect(clippy::disallowed_methods, reason = "only nodes that run for real read it")]
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time::from_nanos(u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX))
}

/// Records that the code of a node has read its wall clock.
#[inline(always)]
pub fn note_wall_clock_read() {
    HAS_READ.set(true);
}

/// Returns whether a node on this thread has read its wall clock since the last call.
pub fn take_wall_clock_read() -> bool {
    HAS_READ.take()
}

/// Returns [`Context::now`] without recording a read, for an adapter that only passes the time on.
pub fn peek_wall_clock<N: Node>(ctx: &Context<'_, N>) -> Time {
    ctx.env.now
}
