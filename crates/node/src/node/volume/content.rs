//! The content of one file on its way to the disk: dirty pages, writes in flight, the blocks and the size in
//! the journal, and what is durable.
//!
//! The plain version would read the whole file at each sync. With the dirty pages known, a sync costs only as
//! much as was written. The exception is a file with a writable memory map, whose changes cannot be seen: it
//! is compared with what was last written.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use super::CachedFile;
use super::extents::Extents;
use super::image::{Image, PAGE, SharedPage, ZEROS, to_pages, to_whole_pages};

pub const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// Maximum number of versions that are kept of a page that is not durable.
const MAX_VERSIONS: usize = 4;

#[derive(Debug, Default)]
pub(super) struct Content {
    /// It has a page for each block that has been written.
    pub(super) durable: Image,
    /// The size that the next commit makes durable. Appended data counts only when it has a block.
    size: u64,
    /// The pages that have a block with data.
    /// A change of such a page is written in place, and needs no commit.
    written: Extents,
    /// The pages that have a block from fallocate(2).
    /// It reads as zeros until a commit records its first write.
    preallocated: Extents,
    /// The pages that take up space, also those whose allocation is delayed.
    pub(super) extents: Extents,
    /// The pages that have changed since their last write, each with the step of its last change.
    dirty: BTreeMap<u64, u64>,
    /// Writes that have begun, and for which nothing has waited.
    pub(super) in_flight: BTreeMap<u64, Version>,
    /// What the kernel may have written to each page since its durable version, oldest first.
    pub(super) versions: BTreeMap<u64, Vec<Version>>,
    pub(super) has_unseen_writes: bool,
    /// The step of the last change of the inode that fsync(2) must commit, and that fdatasync(2) must.
    pub(super) inode_step: u64,
    pub(super) layout_step: u64,
    /// The wall clock at which the time of modification last advanced, in nanoseconds.
    pub(super) stamped_at: u64,
}

/// A page as it was after the change at `step`.
#[derive(Clone, Debug)]
pub(super) struct Version {
    pub(super) step: u64,
    pub(super) bytes: SharedPage,
    /// The offset in the file at which the data of this page ends.
    pub(super) end: u64,
}

/// An atomic change of a durable file. Its parts apply in this order.
#[derive(Clone, Debug, Default)]
pub(super) struct Update {
    /// The bytes whose whole pages lose their blocks.
    /// If there is no upper bound, the file is cut off at the first.
    pub(super) freed: Range<u64>,
    pub(super) pages: BTreeMap<u64, Version>,
    pub(super) min_size: u64,
}

impl Update {
    /// Returns the pages of which no earlier version outlives this update.
    fn outdated_pages(&self) -> Range<u64> {
        if self.freed.end == u64::MAX { to_pages(&self.freed) } else { to_whole_pages(&self.freed) }
    }
}

impl Content {
    /// Returns the content of a file that is durable as it is.
    pub(super) fn read(file: &dyn CachedFile) -> io::Result<Content> {
        let mut content = Content::default();
        content.durable.size = file.size()?;
        file.visit_pages(&to_pages(&WHOLE_FILE), &mut |number, page| {
            if *page != ZEROS {
                content.durable.set_page(number, file.share(page));
            }
            Ok(())
        })?;

        content.restart();
        Ok(content)
    }

    /// Forgets all that is not durable.
    pub(super) fn restart(&mut self) {
        let size = self.durable.size;
        let durable = std::mem::take(&mut self.durable);
        let [extents, preallocated] = [&mut self.extents, &mut self.preallocated].map(|pages| {
            pages.remove(&(size.div_ceil(PAGE)..u64::MAX));
            std::mem::take(pages)
        });
        *self = Content { size, extents, preallocated, ..Content::default() };

        for number in durable.list_pages() {
            self.written.add(&(number..number + 1));
            self.extents.add(&(number..number + 1));
        }

        self.durable = durable;
    }

    pub(super) fn may_have_changed(&self) -> bool {
        self.has_unseen_writes || !self.dirty.is_empty() || !self.versions.is_empty()
    }

    /// Returns whether a dirty page has no block yet.
    pub(super) fn has_delayed_pages(&self) -> bool {
        self.dirty
            .keys()
            .any(|number| !self.written.contains(*number) && !self.preallocated.contains(*number))
    }

    /// Returns whether a page with these bytes has been dirty since before this step.
    pub(super) fn is_dirty_since(&self, bytes: &Range<u64>, step: u64) -> bool {
        self.dirty.range(to_pages(bytes)).any(|(_, changed_at)| *changed_at < step)
    }

    pub(super) fn mark_dirty(&mut self, bytes: &Range<u64>, step: u64) {
        self.dirty.extend(to_pages(bytes).map(|number| (number, step)));
        self.extents.add(&to_pages(bytes));
    }

    /// Marks each page as dirty that has a version which is not durable.
    pub(super) fn mark_versions_dirty(&mut self, step: u64) {
        for number in self.versions.keys() {
            self.dirty.entry(*number).or_insert(step);
        }
    }

    /// Returns the size that reaches the journal ahead of its data, if these bytes are appended to a block
    /// that has been written.
    pub(super) fn find_size_ahead(&self, bytes: &Range<u64>, old_size: u64) -> Option<u64> {
        let last = old_size / PAGE;
        let end = bytes.end.min(old_size.next_multiple_of(PAGE));
        (end > old_size && bytes.start < end && self.written.contains(last)).then_some(end)
    }

    /// Raises the size in the journal. Returns the update, if there is one.
    pub(super) fn grow(&mut self, size: u64, step: u64) -> Option<Update> {
        (size > self.size).then(|| {
            self.size = size;
            self.layout_step = step;
            Update { min_size: size, ..Update::default() }
        })
    }

    pub(super) fn preallocate(&mut self, pages: &Range<u64>, step: u64) {
        self.layout_step = step;
        self.preallocated.add(pages);
    }

    /// Records that these bytes have become a hole or, if they have no upper bound, that the file now ends at
    /// the first.
    pub(super) fn free(&mut self, bytes: &Range<u64>, step: u64) -> Update {
        let pages = to_whole_pages(bytes);
        let old = (self.size, self.written.count(), self.preallocated.count());
        if bytes.end == u64::MAX {
            self.size = bytes.start;
        }

        for set in [&mut self.written, &mut self.preallocated, &mut self.extents] {
            set.remove(&pages);
        }

        self.dirty.retain(|number, _| !pages.contains(number));
        self.in_flight.retain(|number, _| !to_pages(bytes).contains(number));

        // A part of a page is filled with zeros in memory, like any other write.
        for number in
            [bytes.start, bytes.end].into_iter().filter(|edge| edge % PAGE != 0).map(|edge| edge / PAGE)
        {
            if self.written.contains(number) || self.dirty.contains_key(&number) {
                self.dirty.insert(number, step);
            }
        }

        if bytes.end != u64::MAX || old != (self.size, self.written.count(), self.preallocated.count()) {
            self.layout_step = step;
        }

        Update { freed: bytes.clone(), pages: BTreeMap::new(), min_size: self.size }
    }

    /// Marks the pages with these bytes that have changed through a memory map.
    pub(super) fn find_unseen_writes(
        &mut self,
        file: &dyn CachedFile,
        bytes: &Range<u64>,
        step: u64,
    ) -> io::Result<()> {
        if !self.has_unseen_writes {
            return Ok(());
        }
        file.visit_pages(&to_pages(bytes), &mut |number, page| {
            let known = match self.versions.get(&number).and_then(|versions| versions.last()) {
                _ if !self.written.contains(number) && !self.dirty.contains_key(&number) => &ZEROS,
                Some(version) => &*version.bytes,
                None => self.durable.page(number),
            };

            if page != known {
                self.mark_dirty(&(number * PAGE..(number + 1) * PAGE), step);
            }
            Ok(())
        })
    }

    /// Adds the dirty pages with these bytes to their versions.
    /// Returns the update that a write of them makes.
    pub(super) fn read_dirty_pages(
        &mut self,
        file: &dyn CachedFile,
        bytes: &Range<u64>,
    ) -> io::Result<Update> {
        let size = file.size()?;
        let mut update = Update { min_size: self.size, ..Update::default() };
        for (&number, &step) in self.dirty.range(to_pages(bytes)).filter(|(number, _)| **number * PAGE < size)
        {
            let version =
                Version { step, bytes: file.read_page(number)?, end: size.min((number + 1) * PAGE) };
            let versions = self.versions.entry(number).or_default();
            versions.retain(|earlier| earlier.step != step);
            if versions.len() == MAX_VERSIONS {
                versions.remove(0);
            }

            versions.push(version.clone());
            update.min_size = update.min_size.max(version.end);
            update.pages.insert(number, version);
        }
        Ok(update)
    }

    /// Returns whether a write changes blocks or the size, so that it is durable only with a commit.
    pub(super) fn changes_layout(&self, write: &Update) -> bool {
        write.min_size > self.size || write.pages.keys().any(|number| !self.written.contains(*number))
    }

    /// Marks the pages of a write at this step as clean, unless they have changed since.
    pub(super) fn mark_clean(&mut self, write: &Update, step: u64) {
        if self.changes_layout(write) {
            self.layout_step = self.layout_step.max(step);
        }

        self.size = self.size.max(write.min_size);
        for (number, version) in &write.pages {
            self.written.add(&(*number..number + 1));
            if self.dirty.get(number) == Some(&version.step) {
                self.dirty.remove(number);
            }
        }
    }

    /// Makes the update of this step durable.
    pub(super) fn commit(&mut self, update: Update, step: u64) {
        self.durable.free(&update.freed);
        self.drop_versions(update.outdated_pages(), step);
        for (number, version) in update.pages {
            self.durable.set_page(number, version.bytes);
            self.drop_versions(number..number + 1, version.step);
        }
        self.durable.size = self.durable.size.max(update.min_size);
    }

    fn drop_versions(&mut self, pages: Range<u64>, last_step: u64) {
        let emptied = self.versions.extract_if(pages, |_, versions| {
            versions.retain(|version| version.step > last_step);
            versions.is_empty()
        });
        emptied.for_each(drop);
    }
}
