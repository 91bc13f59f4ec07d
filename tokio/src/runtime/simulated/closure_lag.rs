//! Decides when the closures of `spawn_blocking` wait, while the tasks go on with later inputs.
//!
//! A closure runs at once and alone, and a sync in it stops its whole host. On a real thread that sync takes
//! time, in which a task may show others what is not yet on the disk. A late start gives tasks that time.
//! Nothing tells in advance which closure will sync, so those wait that closely follow one which has.

use rumormill_node::rng::Key;
use rumormill_node::time::Time;

use super::MIN_LAG;
use crate::runtime::{MAX_LAG, Turn};

/// Number of batches of closures that wait after a sync. A store on `tokio::fs` writes in one, and syncs in
/// the next.
const BATCHES_AFTER_SYNC: u64 = 2;

#[derive(Default)]
pub(super) struct ClosureLag {
    /// `Some` while closures wait.
    pub(super) until: Option<Time>,
    /// The number of further batches that wait.
    batches_left: u64,
}

impl ClosureLag {
    pub(super) fn note_sync(&mut self) {
        self.batches_left = BATCHES_AFTER_SYNC;
    }

    /// Returns whether the closures that are queued now must wait.
    pub(super) fn holds(&mut self, turn: &Turn<'_>) -> bool {
        if self.until.is_some() {
            self.until.take_if(|until| *until <= turn.now);
        } else if self.batches_left > 0 {
            self.batches_left -= 1;
            let length = Key::new(turn.seed, "closures").stream().span(MIN_LAG, turn.max_lag.min(MAX_LAG));
            self.until = Some(turn.now + length);
        }
        self.until.is_some()
    }
}
