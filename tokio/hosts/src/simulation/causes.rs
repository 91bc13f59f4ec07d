//! What besides a fault may explain an unknown outcome. Only the hosts see these things, so they note them for
//! the judge, which knows the faults.

use std::collections::VecDeque;
use std::ops::Range;

use rumormill_node::time::{Span, Time};
use serde::{Deserialize, Serialize};

/// More than this many steps within this time are a flood, under which a right server may shed load.
const FLOOD_STEPS: usize = 40;
const FLOOD_TIME: Span = Span::from_secs(2);

/// The times for which a step may have waited for a timeout that slow packets can cause without any fault.
/// A packet takes 3 ms on average, and one in a million takes over 40 ms.
const SHORT_TIMEOUTS: Range<Span> = Span::from_millis(20)..Span::from_millis(200);

/// Time without a step after which a right server may have closed the connection of a host.
const IDLE_TIME: Span = Span::from_millis(500);

/// Maximum time that a step takes if a closed connection makes it fail.
const QUICK_STEP: Span = Span::from_secs(1);

/// How long the packets of a run may take without a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Latency {
    Bounded,
    #[default]
    Unbounded,
}

/// What has happened in a run so far.
#[derive(Default)]
pub(super) struct Causes {
    /// The times of the latest steps of all hosts.
    recent_steps: VecDeque<Time>,
    /// When there was last a flood, a restart after an error, or a write that met a tiny buffer.
    pub(super) disturbed_at: Option<Time>,
}

impl Causes {
    pub(super) fn note_step(&mut self, now: Time) {
        self.recent_steps.push_back(now);
        if self.recent_steps.len() > FLOOD_STEPS
            && let Some(oldest) = self.recent_steps.pop_front()
            && now.since(oldest) < FLOOD_TIME
        {
            self.disturbed_at = Some(now);
        }
    }
}

/// Returns whether a step that took so long may have failed by chance, after its host was idle for `idle_time`.
pub(super) fn is_by_chance(duration: Span, idle_time: Span, latency: Latency) -> bool {
    let may_be_late = latency == Latency::Unbounded && SHORT_TIMEOUTS.contains(&duration);
    may_be_late || (idle_time >= IDLE_TIME && duration <= QUICK_STEP)
}
