//! Gives a connection up once its peer has been silent for some time, whether or not data is in flight.
//!
//! Linux has no such option: TCP_USER_TIMEOUT allows few tries in a short time, and counts a slow reader as
//! dead. As in `timers`, the limit applies to the timeouts that have expired, and not to the clock.

use super::timers::{Expiry, STALL_FACTOR};

/// Number of ticks into which the limit is divided. After the first quarter, each tick has a probe.
const TICKS_PER_LIMIT: u64 = 16;
const IDLE_TICKS: u64 = TICKS_PER_LIMIT / 4;

/// Maximum number of ticks while other connections with the same host make progress. The packets of this one
/// then wait in a queue behind theirs, or a fault drops them.
const MAX_STARVED_TICKS: u64 = STALL_FACTOR * TICKS_PER_LIMIT;

#[derive(Debug)]
pub(super) struct Silence {
    tick_nanos: u64,
    /// `None` until it is armed.
    deadline: Option<u64>,
    /// Number of ticks from the peer's last packet to the deadline.
    tick_count: u64,
}

impl Silence {
    pub(super) fn new(limit_nanos: u64) -> Silence {
        Silence { tick_nanos: limit_nanos.div_ceil(TICKS_PER_LIMIT), deadline: None, tick_count: IDLE_TICKS }
    }

    pub(super) fn on_packet(&mut self) {
        self.deadline = None;
        self.tick_count = IDLE_TICKS;
    }

    /// Returns the next deadline.
    pub(super) fn arm(&mut self, now: u64) -> u64 {
        *self.deadline.get_or_insert(now + IDLE_TICKS * self.tick_nanos)
    }

    /// Returns what to do if the deadline has passed.
    /// `host_progress_at` is when any connection with the peer's host last made progress.
    pub(super) fn expire(&mut self, now: u64, host_progress_at: Option<u64>) -> Option<Expiry> {
        self.deadline.filter(|deadline| *deadline <= now)?;
        let host_ticks = host_progress_at.map_or(u64::MAX, |at| now.saturating_sub(at) / self.tick_nanos);
        if self.tick_count.min(host_ticks) >= TICKS_PER_LIMIT || self.tick_count >= MAX_STARVED_TICKS {
            return Some(Expiry::GiveUp);
        }

        // Frequent probes would only lengthen the queue of a busy link.
        let ticks = if host_ticks < IDLE_TICKS { IDLE_TICKS } else { 1 };
        self.tick_count += ticks;
        self.deadline = Some(now + ticks * self.tick_nanos);
        Some(Expiry::Probe)
    }
}
