//! Reports the calls of programs to the volume, which knows neither real paths nor the size of the disk.

use std::fs::{self, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rumormill_node::node::file_operation::FileCall;
use rumormill_node::node::program_disks::SyncOutcome;
use rumormill_node::node::volume::{Entry, Inode, NameChange, SizeChange, SyncTarget};
use rustix::fs::{AtFlags, CWD, FallocateFlags, fallocate, linkat};

use super::disk::Disk;

impl Disk {
    /// Records what a call has done to these real paths.
    pub(crate) fn change_names(&mut self, change: NameChange, paths: &[&Path]) -> io::Result<()> {
        let mut entries = Vec::new();
        for path in paths {
            let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { return Ok(()) };
            let target = match fs::symlink_metadata(path) {
                Ok(real) => Some(self.find_target(change, path, real)?),
                Err(_) => None,
            };

            let folder = self.inode(fs::metadata(folder)?.ino());
            self.volume.mark_modified(folder);
            entries.push(Entry { folder, name: name.to_owned(), target });
        }

        let paths = paths.iter().map(|path| self.describe(path)).collect();
        self.volume.change_names(change, paths, entries)
    }

    /// Returns the number of what a changed entry leads to.
    fn find_target(&mut self, change: NameChange, path: &Path, real: Metadata) -> io::Result<Inode> {
        if change == NameChange::Create {
            let inode = self.adopt(path)?;
            self.volume.mark_created(inode);
            return Ok(inode);
        }

        let inode = self.inode(real.ino());
        self.lower_mut().note_new_name(inode);

        // A file without a name has been passed on in a way that has made it look closed.
        if !self.volume.journal.has_reference(inode) {
            self.adopt_as(inode, path, real)?;
        }
        Ok(inode)
    }

    /// Records a write that is about to be made to a file of this size. Returns false if the disk is full.
    pub(crate) fn write(&mut self, file: Inode, bytes: &Range<u64>, size: u64) -> io::Result<bool> {
        let has_space = self.take_space(file, bytes);
        if has_space {
            self.volume.write(file, bytes, size)?;
        }
        Ok(has_space)
    }

    /// Gives blocks to these bytes of a file, as fallocate(2) does. Returns false if the disk is full.
    pub(crate) fn preallocate(&mut self, file: Inode, bytes: &Range<u64>) -> bool {
        let has_space = self.take_space(file, bytes);
        if has_space {
            self.volume.preallocate(file, bytes);
        }
        has_space
    }

    /// Records that a call has truncated or extended the file at this real path.
    pub(crate) fn change_size(&mut self, file: Inode, path: &Path, change: SizeChange) {
        if change.to != change.from {
            let call = if change.to > change.from { FileCall::Extend } else { FileCall::Truncate };
            self.note_operation(call, &[path], Some(change.to));
        }
        self.volume.change_size(file, self.describe(path), change);
    }

    /// Makes these bytes of a file of this size a hole. Returns false if the disk does not know the file.
    pub(crate) fn punch_hole(&mut self, file: Inode, bytes: &Range<u64>, size: u64) -> io::Result<bool> {
        self.volume.keep_versions(file, bytes)?;
        let opened = if self.volume.has_file(file) { self.volume.cache.open_real(file)? } else { None };
        if let Some(opened) = &opened {
            let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            fallocate(opened, mode, bytes.start, bytes.end - bytes.start)?;
        }

        self.volume.record_hole(file, bytes, size);
        Ok(opened.is_some())
    }

    /// Adds a file that was opened with O_TMPFILE, by the link of its descriptor in /proc.
    pub(crate) fn adopt_nameless(&mut self, file: Inode, link: &Path) {
        // This fails if the file was opened with O_EXCL, and so can never get a name.
        if linkat(CWD, link, CWD, self.volume.cache.real.hidden_link(file), AtFlags::SYMLINK_FOLLOW).is_ok() {
            self.volume.add_nameless(file);
        }
    }

    /// Begins a sync of these real paths, and returns its step.
    pub(crate) fn begin_sync(&mut self, target: SyncTarget, paths: &[&Path]) -> io::Result<u64> {
        match &target {
            SyncTarget::Inodes(ranges) | SyncTarget::Data(ranges) => {
                for (file, _) in ranges {
                    self.range_synced.remove(file);
                }
            }
            SyncTarget::Everything => self.range_synced.clear(),
        }

        let operations = self.note_sync(&target, paths);
        let step = self.volume.begin_sync(&target)?;
        self.sync_operations.push_back(operations);
        self.new_sync_count += 1;
        Ok(step)
    }

    /// Ends the oldest sync.
    pub(crate) fn end_sync(&mut self, outcome: SyncOutcome) {
        let Some(operations) = self.sync_operations.pop_front() else { return };
        if self.volume.end_sync(outcome) == SyncOutcome::Failed {
            self.note_failed_sync(operations);
        }
    }
}
