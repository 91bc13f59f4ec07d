//! A protocol that counts its runs and their events, so that the measurement does not rely on the shrinker's
//! own books.

use std::sync::atomic::{AtomicU64, Ordering};

use rumormill::run::Protocol;
use rumormill_search::protocol::wrapped::{Wrapped, wrap};

/// The work of some runs.
#[derive(Default)]
pub(super) struct Work {
    pub(super) runs: AtomicU64,
    pub(super) events: AtomicU64,
}

impl Work {
    /// Returns a protocol that adds each of its runs to this work.
    pub(super) fn count<'a>(&'a self, protocol: &'a dyn Protocol) -> Wrapped<'a> {
        wrap(protocol, |scenario, options| {
            let summary = protocol.run_with(scenario, options);
            self.runs.fetch_add(1, Ordering::Relaxed);
            self.events.fetch_add(summary.counters.events, Ordering::Relaxed);
            summary
        })
    }
}
