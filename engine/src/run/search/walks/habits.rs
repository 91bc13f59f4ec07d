//! What the earlier walks of a batch have shown about its nodes.
//! Each batch learns it anew, so that it depends on no other batch.
//!
//! A walk looks wrong if more nodes ignore its reads than before. So a node that has gone silent is noticed,
//! while followers that are always silent cost nothing. Likewise, wrong clocks take no turns from other
//! faults until a node has read its wall clock, and the styles for files and packets wait until nodes use
//! them.

use super::Screening;
use crate::workload::Verdict;

/// The usual behaviour of the nodes, as far as it is known.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Habits {
    pub(super) reads_wall_clock: bool,
    pub(super) uses_files: bool,
    /// Whether replicas have talked over TCP or UDP. `None` before the first walk.
    pub(super) uses_packets: Option<bool>,
    /// The fewest silent nodes at the end of a walk that has passed its screening.
    fewest_silent: Option<usize>,
    /// The most silent nodes at the end of a walk whose whole run has not failed.
    most_accepted_silent: usize,
}

impl Habits {
    /// Takes note of a walk that has not failed, although its screening may have.
    pub(super) fn learn(&mut self, screening: &Screening) {
        self.reads_wall_clock |= screening.has_read_wall_clock;

        let Some(count) = screening.silent_count else { return };
        match screening.verdict {
            Verdict::Pass => self.fewest_silent = Some(count.min(self.fewest_silent.unwrap_or(count))),
            Verdict::Fail => self.most_accepted_silent = self.most_accepted_silent.max(count),
            Verdict::Unknown => {}
        }
    }

    /// Returns whether so many silent nodes suggest that one is dead.
    ///
    /// The followers of some protocols ignore clients. A whole run counts them in a new cluster, and a
    /// screening compares with earlier walks instead, which costs nothing.
    pub(super) fn is_unusual_silence(&self, silent_count: usize) -> bool {
        self.fewest_silent.is_some_and(|fewest| silent_count > fewest.max(self.most_accepted_silent))
    }
}
