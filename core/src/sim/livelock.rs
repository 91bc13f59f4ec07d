//! Detection of livelocks: events at one instant that cause each other without end, so that time does not advance.
//!
//! A large cluster may have millions of events at one instant, so their number alone proves nothing. So events are grouped into *waves*: a
//! wave contains all events that are pending when the wave begins, and the events that they cause belong to the next wave. Any finite chain of
//! events ends after a few waves.

use super::Sim;
use super::pending::ScheduledEvent;
use crate::base::time::Time;
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

/// Number of events at one instant after which the run is checked for a livelock, unless set by [`Sim::most_at_one_instant`].
const LIVELOCK_THRESHOLD: u64 = 1_000_000;

/// Maximum number of waves (rounds of events at one instant, each caused by the round before) for each node. On a line topology, each
/// node adds a few steps to the longest chain of causes.
const MAX_WAVES_PER_NODE: u64 = 4;
/// Constant added to the limit on waves (rounds of events at one instant), as headroom for small clusters.
const EXTRA_WAVES: u64 = 100;

/// Maximum number of messages in flight at one instant, for each link and each request of a client.
const MAX_MESSAGES_PER_LINK: u64 = 4;
/// Extra messages allowed in flight, as a multiple of the livelock threshold. Messages are limited because an endless flood would fill the memory
/// before it reaches the maximum number of waves.
const MAX_MESSAGES_PER_EVENT: u64 = 4;

/// State of livelock detection for the current instant.
#[derive(Clone, Copy)]
pub(super) struct LivelockCheck {
    pub(super) instant_events: u64,
    /// Waves are counted once an instant has more events than this.
    pub(super) threshold: u64,
    waves: Waves,
}

impl LivelockCheck {
    pub(super) fn new() -> LivelockCheck {
        LivelockCheck { instant_events: 0, threshold: LIVELOCK_THRESHOLD, waves: Waves::default() }
    }
}

/// The waves of one instant: rounds of events, each caused by the round before.
#[derive(Clone, Copy, Debug, Default)]
struct Waves {
    time: Time,
    count: u64,
    /// Value of `instant_events` when the last wave began or ended.
    events: u64,
    /// Whether a `WaveEnd` marker is in the event queue.
    is_end_queued: bool,
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Returns whether this instant exceeds the limit on messages in flight or on waves (rounds of events, each caused by the round before). Also
    /// queues the marker that ends the next wave.
    #[cold]
    #[inline(never)]
    pub(super) fn is_livelocked(&mut self) -> bool {
        if self.livelock.waves.time != self.now {
            self.livelock.waves = Waves { time: self.now, ..Waves::default() };
        }
        // Begin a wave only if an event other than the end of the last wave has happened since.
        if !self.livelock.waves.is_end_queued && self.livelock.instant_events > self.livelock.waves.events {
            self.livelock.waves.is_end_queued = true;
            self.livelock.waves.events = self.livelock.instant_events;
            self.queue.push(self.now, ScheduledEvent::WaveEnd.into());
        }
        let nodes = u64::from(self.members.present());
        let link_budget = MAX_MESSAGES_PER_LINK * nodes * nodes * self.counters.invocations;
        let max_messages = link_budget + MAX_MESSAGES_PER_EVENT * self.livelock.threshold;
        self.livelock.waves.count > MAX_WAVES_PER_NODE * nodes + EXTRA_WAVES
            || self.in_flight.len() as u64 > max_messages
    }

    /// Ends a wave: all events that were pending at its start have been processed.
    pub(super) fn end_wave(&mut self) {
        self.livelock.waves.count += 1;
        self.livelock.waves.events = self.livelock.instant_events;
        self.livelock.waves.is_end_queued = false;
    }
}
