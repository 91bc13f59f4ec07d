//! Detection of livelocks: events at one instant that cause each other without end, so that time does not
//! advance.
//!
//! The number of events alone proves nothing, because a large cluster may have millions at one instant.
//! Instead, the check counts *waves*. A wave consists of all events that are pending when it begins; the
//! events that they cause form the next wave. A finite chain of events ends after few waves.

use super::timer_storm::TimerPace;
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::sim::pending::ScheduledEvent;
use crate::sim::{Programs, Sim};
use crate::workload::EventCollector;

/// Number of events at one instant after which the run is checked for a livelock, unless set by
/// [`Sim::with_livelock_threshold`].
const LIVELOCK_THRESHOLD: u64 = 1_000_000;

/// Maximum number of waves at one instant, per node.
/// The limit grows with the cluster, because a message may be forwarded through every node.
const MAX_WAVES_PER_NODE: u64 = 4;
/// Number of waves that are allowed on top of the per-node limit, as headroom for small clusters.
const EXTRA_WAVES: u64 = 100;

/// Maximum number of messages in flight, for each combination of a link and a client request.
const MAX_MESSAGES_PER_LINK: u64 = 4;
/// Additional messages allowed in flight, as a multiple of the livelock threshold. Without a limit on
/// messages, an endless flood would exhaust the memory before it reached the limit on waves.
const EXTRA_MESSAGES_FACTOR: u64 = 4;

/// State of livelock detection for the current instant.
#[derive(Clone, Copy)]
pub(in crate::sim) struct LivelockCheck {
    /// Number of events so far at the current instant.
    pub(in crate::sim) instant_events: u64,
    /// The check for a livelock begins when `instant_events` exceeds this number.
    pub(in crate::sim) threshold: u64,
    waves: Waves,
    pub(in crate::sim) timers: TimerPace,
}

impl LivelockCheck {
    pub(in crate::sim) fn new() -> LivelockCheck {
        LivelockCheck {
            instant_events: 0,
            threshold: LIVELOCK_THRESHOLD,
            waves: Waves::default(),
            timers: TimerPace::default(),
        }
    }
}

/// The waves of one instant: rounds of events, each caused by the round before.
#[derive(Clone, Copy, Debug, Default)]
struct Waves {
    time: Time,
    count: u64,
    /// Value of `instant_events` when the last wave began or ended.
    events_at_boundary: u64,
    /// Whether a `WaveEnd` marker is in the event queue.
    is_end_queued: bool,
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns whether this instant has too many messages in flight, or too many waves (rounds of events,
    /// each caused by the one before). A timer storm and an endless exchange count as livelocks, too.
    /// The event loop calls this once an instant has had more than `threshold` events.
    #[cold]
    #[inline(never)]
    pub(in crate::sim) fn is_livelocked(&mut self) -> bool {
        if self.timer_storm().is_some() || self.endless_exchange().is_some() {
            return true;
        }

        let LivelockCheck { instant_events, threshold, ref mut waves, .. } = self.livelock;
        if waves.time != self.now {
            *waves = Waves { time: self.now, ..Waves::default() };
        }

        // If no wave is under way and an event has happened since the last one ended, begin the next. Its
        // marker goes behind the pending events of this instant, and `end_wave` counts it when it is popped.
        if !waves.is_end_queued && instant_events > waves.events_at_boundary {
            waves.is_end_queued = true;
            waves.events_at_boundary = instant_events;
            self.queue.push(self.now, ScheduledEvent::WaveEnd.into());
        }

        let nodes = u64::from(self.env.members.present_count());
        // Each client request may put a few messages on each link without being a flood.
        let link_budget = MAX_MESSAGES_PER_LINK * nodes * nodes * self.counters.invocations;
        let max_messages = link_budget + EXTRA_MESSAGES_FACTOR * threshold;
        let max_waves = MAX_WAVES_PER_NODE * nodes + EXTRA_WAVES;
        waves.count > max_waves || self.in_flight.len() as u64 > max_messages
    }

    /// Ends a wave: all events that were pending at its start have been processed.
    pub(in crate::sim) fn end_wave(&mut self) {
        self.livelock.waves.count += 1;
        self.livelock.waves.events_at_boundary = self.livelock.instant_events;
        self.livelock.waves.is_end_queued = false;
    }
}
