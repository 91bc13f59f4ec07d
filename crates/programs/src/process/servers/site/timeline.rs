//! The moments at which a run passes from faults to settling, and on to its final requests.

use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::RECOVERY_TIME;

use crate::process::virtual_time::patience::Patience;

/// The planned end of a run, and how its servers have delayed that.
pub(crate) struct Timeline {
    pub storm_end: Time,
    pub settle: Span,
    pub patience: Patience,
    /// The latest time at which a stop or an action has ended.
    pub healed_at: Time,
    /// When the last server got ready that was not ready at the end of `settle`.
    pub late_ready_at: Time,
    /// The latest time at which something began to work for which the run has had to wait.
    pub recovered_at: Time,
    /// The time before which no request begins.
    pub requests_wait_until: Time,
    /// The time until which a final request is repeated.
    pub repeats_until: Time,
    /// The time at which a client has last asked for a further page of a listing.
    pub latest_page_at: Time,
}

impl Timeline {
    pub(crate) fn new(storm_end: Time, settle: Span, patience: Patience) -> Timeline {
        Timeline {
            storm_end,
            settle,
            patience,
            healed_at: Time::ZERO,
            late_ready_at: Time::ZERO,
            recovered_at: Time::ZERO,
            requests_wait_until: Time::ZERO,
            repeats_until: Time::ZERO,
            latest_page_at: Time::ZERO,
        }
    }

    /// Returns the end of `settle`. It begins when the last fault has really ended.
    pub(crate) fn settled_at(&self) -> Time {
        self.storm_end.max(self.healed_at).max(self.late_ready_at) + self.settle
    }

    /// Returns the time by which the servers must have recovered from the faults.
    pub(crate) fn recovery_deadline(&self) -> Time {
        self.storm_end.max(self.healed_at) + self.settle + self.patience.limit
    }

    /// Notes that something works at `now`, for which the run has waited since `start`.
    pub(crate) fn note_recovery_since(&mut self, start: Time, now: Time) {
        if now > start + RECOVERY_TIME {
            self.recovered_at = now;
        }
    }
}
