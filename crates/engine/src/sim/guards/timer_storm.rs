//! Detection of timer storms: timers that set timers with so short a delay that the run could never reach its
//! end.
//!
//! Time advances in such a run, so it is no livelock. But the messages that the timers send would exhaust the
//! memory before `max_events` stops the run. A burst of short timers is no storm, and neither is a pace at
//! which the run can finish.

use std::fmt;

use crate::base::id::NodeId;
use crate::base::rounded::format_time;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node};
use crate::sim::{Programs, Sim};
use crate::workload::EventCollector;

/// Timers with a shorter delay than this are counted.
pub(in crate::sim) const SHORT_DELAY: Span = Span::from_nanos(100_000);

/// Number of short timers and messages over which the pace is measured, as a multiple of the livelock
/// threshold.
const WINDOW_FACTOR: u64 = 2;
/// Minimum number of short timers in a storm, per node.
/// In a large cluster, a few timers of each node would fill a window.
const MIN_TIMERS_PER_NODE: u64 = 100;

/// How far the measured pace is projected.
/// Retries at a moderate pace may end with a fault, long before the run does.
const HORIZON: Span = Span::from_secs(10);

/// Number of timers that any run may have, even if its `max_events` is lower: such a run soon stops by
/// itself.
const MIN_TIMER_LIMIT: u64 = 100_000_000;

/// Returns whether a run that needs this many timers would far exceed its limit of events.
/// The factor of 2 allows for nodes that are down, and for a changing pace.
pub(crate) fn has_too_many_timers(timers: u128, max_events: u64) -> bool {
    timers > 2 * u128::from(max_events.max(MIN_TIMER_LIMIT))
}

/// The short timers that handlers of timers have set in the current window.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::sim) struct TimerPace {
    /// The delay of the last short timer that was set.
    pub(in crate::sim) last_short_delay: Option<Span>,
    count: u64,
    since: Time,
    sent_before: u64,
    pub(in crate::sim) storm: Option<TimerStorm>,
}

/// The evidence of a timer storm. It prints as a message for the user.
#[derive(Clone, Copy, Debug)]
pub struct TimerStorm {
    at: Time,
    node: NodeId,
    delay: Span,
    /// Number of timers at the measured pace, until the end of the run or the [`HORIZON`].
    projected: u128,
    max_events: u64,
}

impl fmt::Display for TimerStorm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TimerStorm { at, node, delay, projected, max_events } = *self;
        let at = format_time(at);
        write!(
            f,
            "timer storm: at {at}, {node} keeps setting a timer for {delay}. At this pace the run needs about {:.1e} more timers, and max_events is \
             {max_events}. Choose a longer period, or increase max_events",
            projected as f64
        )
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns the timer storm that has stopped the run, if any.
    pub fn timer_storm(&self) -> Option<TimerStorm> {
        self.livelock.timers.storm
    }

    /// Counts a short timer that the handler of a timer has set, and checks for a timer storm.
    ///
    /// When a window of timers and messages is full, its rate of timers is projected over the rest of the
    /// run, up to `HORIZON`. If that gives too many timers, the run is stopped like a livelock.
    #[cold]
    #[inline(never)]
    pub(in crate::sim) fn count_short_timer(&mut self, node: NodeId, delay: Span) {
        let pace = &mut self.livelock.timers;
        if pace.count == 0 {
            pace.since = self.now;
            pace.sent_before = self.counters.sent;
        }
        pace.count += 1;

        // The pace is measured only over a full window.
        let timers_and_messages = pace.count + self.counters.sent - pace.sent_before;
        let window = WINDOW_FACTOR.saturating_mul(self.livelock.threshold);
        let min_timers = MIN_TIMERS_PER_NODE * u64::from(self.env.members.present_count());
        if timers_and_messages < window || pace.count < min_timers {
            return;
        }

        let elapsed = self.now.since(pace.since);
        let remaining = self.bounds.end.since(self.now).min(HORIZON);
        // Resetting the count begins the next window.
        let count = std::mem::take(&mut pace.count);

        // If no time has passed, the check for a livelock decides.
        let projected = (u128::from(count) * u128::from(remaining.as_nanos()))
            .checked_div(elapsed.as_nanos().into())
            .unwrap_or(0);

        let max_events = self.bounds.event_limit;
        if has_too_many_timers(projected, max_events) {
            pace.storm = Some(TimerStorm { at: self.now, node, delay, projected, max_events });
            // With a threshold of 0, the event loop calls `is_livelocked` at once, which reports the storm.
            self.livelock.threshold = 0;
        }
    }
}
