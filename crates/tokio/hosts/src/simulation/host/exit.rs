//! The rule for when a host whose `main` has failed counts as recovered.
//!
//! A program in a crash loop is up for some of the time, so being up proves nothing. It must clearly outlast
//! its previous processes.

use std::ops::Range;

use rumormill_node::time::{Span, Time};
use rumormill_steps::judge::workload::{Failure, FailureKind};

use crate::Error;

/// Time between the failure of a `main` and its next start.
pub(super) const RESTART_DELAY: Span = Span::from_secs(1);

/// Minimum time for which a `main` must run after a restart.
const MIN_UPTIME: Span = Span::from_secs(1);

/// Uptime from which a process is in no crash loop. The simulator waits several times as long for a host.
const STABLE_UPTIME: Span = Span::from_secs(30);

/// A failure of `main`.
pub(super) struct Exit {
    pub(super) failure: Failure,
    /// Whether the process has ended soon enough to belong to a crash loop.
    pub(super) is_early: bool,
    at: Time,
    required_uptime: Span,
}

impl Exit {
    pub(super) fn new(error: &Error, lifetime: Range<Time>, previous: Option<&Exit>) -> Exit {
        let uptime = lifetime.end.since(lifetime.start);
        let is_early = uptime < STABLE_UPTIME;
        let so_far = previous.map_or(MIN_UPTIME, |exit| exit.required_uptime);
        let required_uptime =
            if is_early { (uptime + uptime).clamp(so_far, STABLE_UPTIME) } else { MIN_UPTIME };

        Exit {
            failure: Failure::new(FailureKind::NoRecovery, "main", error),
            is_early,
            at: lifetime.end,
            required_uptime,
        }
    }

    /// Returns whether the host has recovered, given that this is its latest failure.
    pub(super) fn has_recovered(&self, now: Time) -> bool {
        now.since(self.at) >= RESTART_DELAY + self.required_uptime
    }
}
