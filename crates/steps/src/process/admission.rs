//! Decides how many steps of a host may be open. Further ones are skipped, so that an outage leaves no
//! backlog.

use std::cell::Cell;

/// Maximum number of open steps of a host: if they take turns, and if they overlap in a run without a crowd.
const MAX_SERIAL_STEPS: usize = 3;
const MAX_CONCURRENT_STEPS: usize = 16;

/// Maximum number of events that the open steps of a host may be expected to cost in a run with a crowd.
/// Otherwise large steps would use up the budget, or reach the limit of a run.
const MAX_CROWD_EVENTS: usize = 100_000;

/// Whether the steps of a host overlap.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Concurrency {
    Serial,
    Usual,
    Crowded,
}

/// What the steps of a run have cost so far.
#[derive(Default)]
pub struct StepCosts {
    event_count: Cell<usize>,
    returned_count: Cell<usize>,
}

impl StepCosts {
    pub fn count_event(&self) {
        self.event_count.update(|count| count + 1);
    }

    pub(super) fn count_return(&self) {
        self.returned_count.update(|count| count + 1);
    }

    /// Returns the maximum number of open steps of a host.
    pub(super) fn find_limit(&self, concurrency: Concurrency) -> usize {
        match concurrency {
            Concurrency::Serial => MAX_SERIAL_STEPS,
            Concurrency::Usual => MAX_CONCURRENT_STEPS,
            Concurrency::Crowded => {
                let events_per_step = 1 + self.event_count.get() / self.returned_count.get().max(1);
                MAX_CONCURRENT_STEPS.max(MAX_CROWD_EVENTS / events_per_step)
            }
        }
    }
}
