//! When the data of files is written, by the rules of ext4: at a sync, before a file replaces another, and
//! when a truncated file is closed.
//!
//! The allocation of blocks is delayed until then, so a commit alone protects no data.
//! `journal` knows nothing of pages.

use std::io;
use std::ops::Range;

use super::content::{Content, Update, WHOLE_FILE};
use super::image::{PAGE, ZEROS, to_pages};
use super::{Cache, Inode, Volume};

/// Nanoseconds after which a write that nothing waits for has ended.
/// An earlier commit has its size, but zeros in place of its data.
const WRITE_NANOS: u64 = 10_000_000;

/// Nanoseconds within which the time of a file does not advance, so that a write leaves the inode unchanged:
/// one tick of a kernel at 250 Hz.
const TICK_NANOS: u64 = 4_000_000;

/// Number of bytes in a group of pages that the kernel may cache and write as one (a large folio).
const GROUP_BYTES: u64 = 16 * PAGE;

/// A call that sets the size of a file.
#[derive(Clone, Copy, Debug)]
pub struct SizeChange {
    pub from: u64,
    pub to: u64,
}

impl<C: Cache> Volume<C> {
    /// Records a write that is about to be made to a file of this size.
    pub fn write(&mut self, file: Inode, bytes: &Range<u64>, size: u64) -> io::Result<()> {
        self.keep_versions(file, bytes)?;
        let step = self.journal.next_step();
        let now = self.now;
        let times = self.times_mut(file);
        times.modified = now;
        times.changed = now;

        let growth = self.change_content(file, |content| {
            if now.abs_diff(content.stamped_at) >= TICK_NANOS {
                content.stamped_at = now;
                content.inode_step = step;
            }
            content.mark_dirty(bytes, step);
            content.grow(content.find_size_ahead(bytes, size)?, step)
        });

        if let Some(growth) = growth.flatten() {
            self.record_append(file, step, growth);
        }
        Ok(())
    }

    /// Keeps the dirty pages that are about to change, if anything has happened since their last change.
    /// The kernel may have written them.
    pub fn keep_versions(&mut self, file: Inode, bytes: &Range<u64>) -> io::Result<()> {
        let step = self.journal.last_event();
        if self.files.get(&file).is_some_and(|content| content.is_dirty_since(bytes, step)) {
            self.change_opened(file, |content, opened| content.read_dirty_pages(opened, bytes))?;
        }
        Ok(())
    }

    /// Records that a call has truncated or extended the file at this path.
    pub fn change_size(&mut self, file: Inode, path: String, change: SizeChange) {
        let paths = if change.to == change.from { Vec::new() } else { vec![path] };
        if change.to > change.from {
            return self.extend(file, paths, change.to);
        }

        self.free(file, paths, &(change.to..u64::MAX));
        if change.to == 0 && self.files.contains_key(&file) {
            self.truncated.insert(file);
        }
    }

    fn extend(&mut self, file: Inode, paths: Vec<String>, size: u64) {
        self.mark_modified(file);
        let step = self.journal.next_step();
        if let Some(update) = self.change_content(file, |content| content.grow(size, step)).flatten() {
            self.record_update(file, step, paths, update);
        }
    }

    fn free(&mut self, file: Inode, paths: Vec<String>, bytes: &Range<u64>) {
        self.mark_modified(file);
        let step = self.journal.next_step();
        if let Some(update) = self.change_content(file, |content| content.free(bytes, step)) {
            self.syncs.cancel_cleaning(file);
            self.record_update(file, step, paths, update);
        }
    }

    /// Gives blocks to these bytes of a file, as fallocate(2) does.
    pub fn preallocate(&mut self, file: Inode, bytes: &Range<u64>) {
        self.mark_changed(file);
        let step = self.journal.next_step();
        self.change_content(file, |content| content.preallocate(&to_pages(bytes), step));
    }

    /// Records a size from fallocate(2) that the file has reached already.
    /// The size in the journal may be lower.
    pub fn confirm_size(&mut self, file: Inode, size: u64) {
        self.extend(file, Vec::new(), size);
    }

    /// Records that these bytes of a file of this size have become a hole. Call `keep_versions` before that.
    pub fn record_hole(&mut self, file: Inode, bytes: &Range<u64>, size: u64) {
        if bytes.start < size {
            self.confirm_size(file, size.min(bytes.end));
        }
        self.free(file, Vec::new(), bytes);
    }

    /// Moves the end of a file from one offset to another, which removes a range or inserts a hole.
    /// Both offsets are multiples of a page. Returns false if the disk does not know the file.
    pub fn move_tail(&mut self, file: Inode, from: u64, to: u64) -> io::Result<bool> {
        let tail = from.min(to)..u64::MAX;
        self.write_and_wait(file, &(from..u64::MAX))?;
        self.mark_modified(file);
        let step = self.journal.next_step();
        let update = self.change_opened(file, |content, opened| {
            let size = opened.size()? - from + to;
            let mut pages = Vec::new();
            opened.visit_pages(&to_pages(&(from..u64::MAX)), &mut |number, page| {
                pages.extend((*page != ZEROS).then(|| (number * PAGE - from + to, opened.share(page))));
                Ok(())
            })?;

            opened.resize(tail.start)?;
            content.free(&tail, step);
            for (offset, page) in pages {
                opened.write_at(&*page, offset)?;
                content.mark_dirty(&(offset..offset + PAGE), step);
            }

            opened.resize(size)?;
            content.grow(size, step);
            let write = content.read_dirty_pages(opened, &tail)?;
            content.mark_clean(&write, step);
            Ok(Update { freed: tail.clone(), ..write })
        })?;

        let Some(update) = update else { return Ok(false) };
        self.syncs.cancel_cleaning(file);
        self.record_update(file, step, Vec::new(), update);
        Ok(true)
    }

    /// Returns the update that a write of the dirty pages with these bytes makes, or `None` if there are
    /// none.
    pub(super) fn prepare_write(&mut self, file: Inode, bytes: &Range<u64>) -> io::Result<Option<Update>> {
        if !self.files.get(&file).is_some_and(Content::may_have_changed) {
            return Ok(None);
        }

        let step = self.journal.next_step();
        let write = self.change_opened(file, |content, opened| {
            // `keep_versions` is not called before a write to a map, so the pages that the kernel may write
            // along are kept now.
            if content.has_unseen_writes && *bytes != WHOLE_FILE {
                let group = bytes.start / GROUP_BYTES * GROUP_BYTES
                    ..bytes.end.checked_next_multiple_of(GROUP_BYTES).unwrap_or(u64::MAX);
                content.find_unseen_writes(opened, &group, step)?;
                content.read_dirty_pages(opened, &group)?;
            }

            content.find_unseen_writes(opened, bytes, step)?;
            content.read_dirty_pages(opened, bytes)
        })?;

        Ok(write.filter(|write| !write.pages.is_empty()))
    }

    /// Begins to write the dirty pages with these bytes.
    /// Their blocks and the size join the journal at once, and their data when it is written.
    pub fn start_write(&mut self, file: Inode, bytes: &Range<u64>) -> io::Result<()> {
        let Some(write) = self.prepare_write(file, bytes)? else { return Ok(()) };
        let step = self.journal.next_step();
        let min_size = write.min_size;
        self.change_content(file, |content| {
            content.mark_clean(&write, step);
            content.in_flight.extend(write.pages);
        });

        self.write_ends.insert(file, self.now + WRITE_NANOS);
        self.record_update(file, step, Vec::new(), Update { min_size, ..Update::default() });
        Ok(())
    }

    /// Writes the pages with these bytes.
    /// They are durable with the next commit, or the next sync of this file.
    pub fn write_and_wait(&mut self, file: Inode, bytes: &Range<u64>) -> io::Result<()> {
        self.start_write(file, bytes)?;
        self.end_writes(file, bytes);
        Ok(())
    }

    /// Waits for the writes in flight of these bytes.
    pub(super) fn end_writes(&mut self, file: Inode, bytes: &Range<u64>) {
        let Some(content) = self.files.get_mut(&file) else { return };
        let update = Update {
            pages: content.in_flight.extract_if(to_pages(bytes), |_, _| true).collect(),
            ..Update::default()
        };
        if !update.pages.is_empty() {
            let step = self.journal.next_step();
            self.record_update(file, step, Vec::new(), update);
        }
    }

    /// Sets the wall clock, in nanoseconds, and ends the writes that are due.
    pub fn set_time(&mut self, now: u64) {
        self.now = now;
        let due: Vec<_> = self.write_ends.extract_if(.., |_, end| *end <= now).collect();
        for (file, _) in due {
            self.end_writes(file, &WHOLE_FILE);
        }
    }

    /// Begins to write a file if a part of it has no blocks yet. ext4 calls this `auto_da_alloc`.
    pub(super) fn allocate_delayed_pages(&mut self, file: Inode) -> io::Result<()> {
        let step = self.journal.next_step();
        if self.files.get(&file).is_some_and(|content| content.has_unseen_writes) {
            self.change_opened(file, |content, opened| {
                content.find_unseen_writes(opened, &WHOLE_FILE, step)
            })?;
        }

        if self.files.get(&file).is_some_and(Content::has_delayed_pages) {
            self.start_write(file, &WHOLE_FILE)?;
        }
        Ok(())
    }

    /// Adds an empty file without a name. It exists until it is closed.
    pub fn add_nameless(&mut self, file: Inode) {
        self.add_empty_file(file);
        self.mark_created(file);
        self.journal.add_reference(file);
        self.nameless.insert(file);
    }

    pub fn is_nameless(&self, file: Inode) -> bool {
        self.nameless.contains(&file)
    }

    /// Returns whether a file has been truncated to nothing since it was last closed.
    pub fn is_truncated(&self, file: Inode) -> bool {
        self.truncated.contains(&file)
    }

    pub fn has_truncated_files(&self) -> bool {
        !self.truncated.is_empty()
    }

    /// Records that the last descriptor from one opening of a file has been closed.
    pub fn close(&mut self, file: Inode) -> io::Result<()> {
        if self.nameless.remove(&file) {
            self.release(vec![file]);
        }
        if self.truncated.remove(&file) { self.allocate_delayed_pages(file) } else { Ok(()) }
    }

    /// Records that all processes of the node have ended.
    pub fn close_all(&mut self) -> io::Result<()> {
        let files: Vec<_> = self.nameless.union(&self.truncated).copied().collect();
        files.into_iter().try_for_each(|file| self.close(file))
    }
}
