//! What the earlier walks of a batch have shown about its nodes.
//! Each batch learns it anew, so that it depends on no other batch.
//!
//! A walk looks wrong if more nodes ignore or refuse its reads than before. So a node that has stopped is
//! noticed, while followers that are always silent cost nothing. Likewise, wrong clocks take no turns from
//! other faults until a node has read its wall clock, and the styles for files and packets wait until nodes
//! use them.

use rumormill_engine::workload::Verdict;

use super::Screening;

/// The usual behaviour of the nodes, as far as it is known.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Habits {
    pub(super) reads_wall_clock: bool,
    pub(super) uses_files: bool,
    /// Whether replicas have talked over TCP or UDP. `None` before the first walk.
    pub(super) uses_packets: Option<bool>,
    /// Whether nodes send messages without requests and faults, as with heartbeats.
    pub(super) talks_when_idle: bool,
    pub(super) has_final_reads: bool,
    silent: UsualCount,
    unserved: UsualCount,
}

/// The numbers of nodes that have not served a read while another one has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FollowerCounts {
    pub(super) silent: usize,
    /// Those that are silent or refuse.
    pub(super) unserved: usize,
}

/// How many nodes usually act in some way at the end of a walk.
#[derive(Clone, Copy, Debug, Default)]
struct UsualCount {
    /// The fewest in a walk that has passed its screening.
    fewest: Option<usize>,
    /// The most in a walk whose whole run has not failed.
    most_accepted: usize,
}

impl UsualCount {
    fn learn(&mut self, count: usize, verdict: Verdict) {
        match verdict {
            Verdict::Pass => self.fewest = Some(count.min(self.fewest.unwrap_or(count))),
            Verdict::Fail => self.most_accepted = self.most_accepted.max(count),
            Verdict::Unknown => {}
        }
    }

    fn is_exceeded_by(self, count: usize) -> bool {
        self.fewest.is_some_and(|fewest| count > fewest.max(self.most_accepted))
    }
}

impl Habits {
    /// Takes note of a walk that has not failed, although its screening may have.
    pub(super) fn learn(&mut self, screening: &Screening) {
        self.reads_wall_clock |= screening.has_read_wall_clock;

        let Some(counts) = screening.followers else { return };
        self.silent.learn(counts.silent, screening.verdict);
        self.unserved.learn(counts.unserved, screening.verdict);
    }

    /// Returns whether so many followers suggest that a node is dead, or refuses forever.
    ///
    /// The followers of some protocols ignore or refuse clients. A whole run counts them in a new cluster,
    /// and a screening compares with earlier walks instead, which costs nothing.
    pub(super) fn has_unusual_followers(&self, counts: FollowerCounts) -> bool {
        self.silent.is_exceeded_by(counts.silent) || self.unserved.is_exceeded_by(counts.unserved)
    }
}
