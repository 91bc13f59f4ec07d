//! Decides which read of a process meets a page that its disk cannot read.
//!
//! The reads that matter most are those of a restart, which a period of failing syncs seldom includes. So
//! this is a rare path, which is open during all faults. A process has at most one such read, so that it can
//! still get anywhere.

use std::ops::Range;

use rumormill_node::node::adapters::DetachedContext;
use rumormill_node::rng::Key;
use rumormill_node::time::Time;

/// The rare paths of any read, and the further one of those in the first handler of a process.
const ANY_READ: &str = "failing reads";
const FIRST_READ: &str = "failing reads at a start";

const PAGE_BYTES: u64 = 4_096;

#[derive(Default)]
pub(crate) struct ReadFaults {
    /// The context and the time of the present handler, if a read may fail in it.
    pub(crate) handler: Option<(DetachedContext, Time)>,
    has_started: bool,
    pub(crate) failed_at: Option<Time>,
}

impl ReadFaults {
    pub(crate) fn end_handler(&mut self) {
        self.handler = None;
        self.has_started = true;
    }

    /// Decides whether a read of these bytes fails, and returns how many of them precede its bad page.
    pub(super) fn fail_read(&mut self, bytes: Range<u64>) -> Option<u64> {
        let (context, now) = self.handler.as_ref()?;
        if self.failed_at.is_some() || bytes.is_empty() {
            return None;
        }
        if !(context.rare_path(ANY_READ) || (!self.has_started && context.rare_path(FIRST_READ))) {
            return None;
        }

        self.failed_at = Some(*now);
        let mut rng = Key::new(now.as_nanos(), "read").stream();
        let bad_byte = bytes.start + rng.below(bytes.end - bytes.start);
        Some((bad_byte - bad_byte % PAGE_BYTES).saturating_sub(bytes.start))
    }
}
