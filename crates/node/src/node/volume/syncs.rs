//! The syncs of a disk. A sync protects what its files held when it began, from the moment it ends.
//!
//! As in ext4, a sync writes the dirty pages of its file.
//! It commits the journal only if that has a change of the file's own inode.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::ops::Range;

use super::content::{Update, WHOLE_FILE};
use super::journal::Change;
use super::{Cache, Inode, Volume};
use crate::node::machine_settings::DiskModel;
use crate::node::program_disks::{DataLoss, SyncOutcome};

/// What a sync makes durable.
#[derive(Debug)]
pub enum SyncTarget {
    /// Folders, or ranges of bytes in files with all of their inodes, as for fsync(2).
    Inodes(Vec<(Inode, Range<u64>)>),
    /// The same, but of the inode of a file only its size and blocks, as for fdatasync(2).
    Data(Vec<(Inode, Range<u64>)>),
    Everything,
}

#[derive(Debug, Default)]
pub(super) struct Syncs {
    pending: VecDeque<PendingSync>,
    /// The steps of the syncs that have failed since the node started.
    failed: BTreeSet<u64>,
}

#[derive(Debug)]
struct PendingSync {
    step: u64,
    /// The files and folders that it names, or `None` for all.
    inodes: Option<Vec<Inode>>,
    /// The step of the last change that it must commit.
    needed_step: u64,
    writes: Vec<Write>,
    /// Whether it follows a failed sync and has nothing to write, so that it cannot fail.
    is_empty_retry: bool,
}

/// The dirty pages of one file that a sync writes.
/// They stay dirty until it ends, because a kill may come first.
#[derive(Debug)]
struct Write {
    file: Inode,
    /// The step of its change in the journal.
    step: u64,
    /// `None` if a part of the file has been freed since, so that the update no longer describes its pages.
    update: Option<Update>,
}

impl Syncs {
    /// Keeps the pages of a file dirty that the pending syncs write.
    pub(super) fn cancel_cleaning(&mut self, file: Inode) {
        let writes = self.pending.iter_mut().flat_map(|sync| &mut sync.writes);
        for write in writes.filter(|write| write.file == file) {
            write.update = None;
        }
    }
}

impl<C: Cache> Volume<C> {
    /// Reads what a sync will make durable. Returns the step of the sync.
    pub fn begin_sync(&mut self, target: &SyncTarget) -> io::Result<u64> {
        let (ranges, inodes) = match target {
            SyncTarget::Inodes(ranges) | SyncTarget::Data(ranges) => {
                (ranges.clone(), Some(ranges.iter().map(|(inode, _)| *inode).collect::<Vec<_>>()))
            }
            SyncTarget::Everything => (self.files.keys().map(|file| (*file, WHOLE_FILE)).collect(), None),
        };

        let has_folder = ranges.iter().any(|(inode, _)| self.cache.is_folder(*inode));
        let mut needed_step = if has_folder || inodes.is_none() { u64::MAX } else { 0 };
        let mut writes = Vec::new();
        for (file, bytes) in ranges {
            self.end_writes(file, &bytes);
            let write = self.prepare_write(file, &bytes)?;
            let Some(content) = self.files.get(&file) else { continue };
            let inode_step = if matches!(target, SyncTarget::Data(_)) { 0 } else { content.inode_step };
            needed_step = needed_step.max(content.layout_step).max(inode_step);

            let Some(update) = write else { continue };
            if content.changes_layout(&update) {
                needed_step = u64::MAX;
            }

            let step = self.journal.record_sync_write(file, update.clone());
            writes.push(Write { file, step, update: Some(update) });
        }

        let is_empty_retry = !self.syncs.failed.is_empty() && writes.is_empty() && !has_folder;
        let step = self.journal.next_event();
        self.syncs.pending.push_back(PendingSync { step, inodes, needed_step, writes, is_empty_retry });

        Ok(step)
    }

    /// Ends the oldest sync, and returns the outcome that its caller gets.
    /// If it fails, its pages count as clean although they have not been written, as in Linux.
    pub fn end_sync(&mut self, outcome: SyncOutcome) -> SyncOutcome {
        let Some(sync) = self.syncs.pending.pop_front() else { return SyncOutcome::Durable };
        let has_failed = outcome == SyncOutcome::Failed && !sync.is_empty_retry;
        for write in &sync.writes {
            if let Some(update) = &write.update {
                self.change_content(write.file, |content| content.mark_clean(update, write.step));
            }
            if has_failed {
                self.journal.drop_data(write.step);
            }
        }

        if has_failed {
            self.syncs.failed.insert(sync.step);
            return SyncOutcome::Failed;
        }

        if sync.needed_step > self.journal.committed_step {
            self.journal.committed_step = self.journal.committed_step.max(sync.step);
        }

        let committed_step = if self.model == DiskModel::Ordered { self.journal.committed_step } else { 0 };
        let is_named = |change: &Change| {
            sync.inodes.as_ref().is_none_or(|inodes| inodes.iter().any(|inode| change.concerns(*inode)))
        };

        self.commit(&mut |change| {
            change.step < committed_step || (change.step < sync.step && is_named(change))
        });
        SyncOutcome::Durable
    }

    /// Lets the next sync of a file write the pages that a failed one has dropped.
    ///
    /// This stands in for their removal from the cache. A read then finds what the disk has, which may be the
    /// new data, because a write that has reported an error may still have arrived.
    pub fn revive_dropped_pages(&mut self, file: Inode) {
        let step = self.journal.next_step();
        self.change_content(file, |content| content.mark_versions_dirty(step));
    }

    /// Returns whether a sync has failed since the node started.
    pub fn has_failed_sync(&self) -> bool {
        !self.syncs.failed.is_empty()
    }

    /// Forgets the syncs of a node that goes down.
    /// A kill comes before they write anything, and a power loss while they do.
    pub fn abandon_syncs(&mut self, loss: DataLoss) {
        let syncs = std::mem::take(&mut self.syncs);
        if loss == DataLoss::Nothing {
            for write in syncs.pending.iter().flat_map(|sync| &sync.writes) {
                self.journal.withdraw(write.file, write.step);
            }
        }
    }

    /// Returns how the sync with this step has ended, or `None` if it is still going on.
    pub fn find_sync_outcome(&self, step: u64) -> Option<SyncOutcome> {
        let has_ended = self.syncs.pending.front().is_none_or(|oldest| oldest.step > step);
        let has_failed = self.syncs.failed.contains(&step);
        has_ended.then_some(if has_failed { SyncOutcome::Failed } else { SyncOutcome::Durable })
    }
}
