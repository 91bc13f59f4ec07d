//! Counts the events of hosts in the last whole second before the end of a run, when no step is under way.

use rumormill_node::time::Time;
use rumormill_steps::search::walks::IdleCost;

/// The events of an idle second from which its cost is high. Three nodes with a heartbeat every half second
/// have more.
const MIN_COSTLY_EVENTS: u64 = 25;

#[derive(Clone, Copy, Default)]
pub(super) struct IdleMeter {
    second: u64,
    event_count: u64,
    /// The count of the second before.
    previous_count: u64,
}

impl IdleMeter {
    /// Returns the meter after a further event.
    pub(super) fn count(self, now: Time) -> IdleMeter {
        let second = now.since(Time::ZERO).as_millis() / 1_000;
        match second.saturating_sub(self.second) {
            0 => IdleMeter { event_count: self.event_count + 1, ..self },
            1 => IdleMeter { second, event_count: 1, previous_count: self.event_count },
            _ => IdleMeter { second, event_count: 1, previous_count: 0 },
        }
    }

    pub(super) fn to_cost(self) -> IdleCost {
        if self.previous_count >= MIN_COSTLY_EVENTS { IdleCost::High } else { IdleCost::Low }
    }
}
