//! The one model of what a crash keeps of files, for traced programs and for nodes in Rust.
//!
//! Its owner keeps the files as a process reads them, in a [`Cache`], and reports each change. `write_back`,
//! `journal` and `syncs` decide when one becomes durable, and `power_loss` undoes the others. Nothing here
//! resolves a path, or knows how long a sync takes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use super::machine_settings::DiskModel;
use crate::base::hash::IndexMap;

mod content;
mod extents;
mod image;
mod journal;
mod power_loss;
mod survival;
mod syncs;
mod write_back;

use content::Content;
pub use content::WHOLE_FILE;
pub use image::{Image, PAGE, Page, SharedPage, ZEROS, share, to_pages};
pub use journal::{Entry, Journal, NameChange};
pub use power_loss::{EXPLORED_STATES, Losses, LostFile};
pub use survival::Tearing;
pub use syncs::SyncTarget;
use syncs::Syncs;
pub use write_back::SizeChange;

/// The number of a file or folder as the program sees it.
/// Numbers are given in order of creation, and never reused.
pub type Inode = u64;

pub const ROOT: Inode = 2;

/// The times of a file, in nanoseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub accessed: u64,
    pub modified: u64,
    pub changed: u64,
}

impl Times {
    pub fn all_at(time: u64) -> Times {
        Times { accessed: time, modified: time, changed: time }
    }
}

/// The files and folders as a process reads them, and those that a power loss could bring back.
pub trait Cache {
    /// Returns `None` for anything but a regular file.
    fn open(&mut self, file: Inode) -> io::Result<Option<Box<dyn CachedFile + '_>>>;

    fn is_folder(&self, inode: Inode) -> bool;

    /// Frees what has no name, and cannot get one back.
    fn forget(&mut self, inode: Inode);
}

/// A function that gets pages with their numbers.
pub type PageVisitor<'a> = dyn FnMut(u64, &Page) -> io::Result<()> + 'a;

/// A file of a [`Cache`].
pub trait CachedFile {
    fn size(&self) -> io::Result<u64>;

    fn read_page(&self, number: u64) -> io::Result<SharedPage>;

    /// Visits the pages in this range. It may skip holes.
    fn visit_pages(&self, pages: &Range<u64>, visit: &mut PageVisitor<'_>) -> io::Result<()>;

    fn write_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()>;

    fn resize(&mut self, size: u64) -> io::Result<()>;

    /// Returns a copy of a visited page, which the volume may keep.
    fn share(&self, page: &Page) -> SharedPage {
        share(page)
    }
}

/// The file system of one node: what is durable, and what is on its way there.
#[derive(Debug)]
pub struct Volume<C> {
    pub cache: C,
    pub journal: Journal,
    /// The wall clock of the process that makes the current call, in nanoseconds.
    pub now: u64,
    pub tearing: Tearing,
    model: DiskModel,
    /// The time of all that has not changed during the run.
    start_time: u64,
    times: IndexMap<Inode, Times>,
    files: BTreeMap<Inode, Content>,
    syncs: Syncs,
    /// The files with writes in flight, each with the wall clock at which they end.
    write_ends: BTreeMap<Inode, u64>,
    /// The files that have been truncated to nothing since they were last closed.
    truncated: BTreeSet<Inode>,
    /// The files that were opened with O_TMPFILE, and have been neither linked nor closed.
    nameless: BTreeSet<Inode>,
    used_pages: u64,
}

impl<C: Cache> Volume<C> {
    pub fn new(model: DiskModel, cache: C, start_time: u64) -> Volume<C> {
        Volume {
            cache,
            journal: Journal::default(),
            now: start_time,
            tearing: Tearing::USUAL,
            model,
            start_time,
            times: IndexMap::default(),
            files: BTreeMap::new(),
            syncs: Syncs::default(),
            write_ends: BTreeMap::new(),
            truncated: BTreeSet::new(),
            nameless: BTreeSet::new(),
            used_pages: 0,
        }
    }

    pub fn add_empty_file(&mut self, file: Inode) {
        self.files.insert(file, Content::default());
    }

    /// Adds a file of the cache whose content counts as durable.
    pub fn add_durable_file(&mut self, file: Inode) -> io::Result<()> {
        let content = match self.cache.open(file)? {
            Some(opened) => Content::read(&*opened)?,
            None => Content::default(),
        };
        self.used_pages += content.extents.count();
        self.files.insert(file, content);
        Ok(())
    }

    pub fn has_file(&self, file: Inode) -> bool {
        self.files.contains_key(&file)
    }

    pub fn last_file(&self) -> Option<Inode> {
        self.files.keys().next_back().copied()
    }

    pub fn count_files_below(&self, end: Inode) -> usize {
        self.files.len() - self.files.range(end..).count()
    }

    pub fn has_unsynced_data(&self, file: Inode) -> bool {
        self.files.get(&file).is_some_and(Content::may_have_changed)
    }

    /// Returns whether a power loss could lose anything.
    pub fn has_unsynced_changes(&self) -> bool {
        self.journal.change_count() > 0 || self.files.values().any(Content::may_have_changed)
    }

    pub fn used_pages(&self) -> u64 {
        self.used_pages
    }

    /// Returns how many of these pages of a file take up no space yet, if the volume has that file.
    pub fn count_missing(&self, file: Inode, pages: &Range<u64>) -> Option<u64> {
        Some(self.files.get(&file)?.extents.count_missing(pages))
    }

    /// Lets these pages of a file take up space.
    pub fn reserve(&mut self, file: Inode, pages: &Range<u64>) {
        self.change_content(file, |content| content.extents.add(pages));
    }

    pub fn times_mut(&mut self, inode: Inode) -> &mut Times {
        self.times.entry(inode).or_insert(Times::all_at(self.start_time))
    }

    pub fn mark_created(&mut self, inode: Inode) {
        self.mark_modified(inode);
        self.change_content(inode, |content| content.layout_step = content.inode_step);
    }

    pub fn mark_modified(&mut self, inode: Inode) {
        let now = self.now;
        self.times_mut(inode).modified = now;
        self.change_content(inode, |content| content.stamped_at = now);
        self.mark_changed(inode);
    }

    /// Records a change of an inode. The next fsync(2) of its file commits the journal.
    pub fn mark_changed(&mut self, inode: Inode) {
        self.times_mut(inode).changed = self.now;
        if let Some(content) = self.files.get_mut(&inode) {
            content.inode_step = self.journal.next_step();
        }
    }

    /// Records that a file may change without a system call from now on.
    pub fn expect_unseen_writes(&mut self, file: Inode) {
        self.change_content(file, |content| content.has_unseen_writes = true);
    }

    /// Changes the content of a file, and counts the space that this takes or frees.
    /// Returns `None` for a file that no power loss can bring back.
    fn change_content<T>(&mut self, file: Inode, change: impl FnOnce(&mut Content) -> T) -> Option<T> {
        let content = self.files.get_mut(&file)?;
        self.used_pages -= content.extents.count();
        let result = change(content);
        self.used_pages += content.extents.count();
        Some(result)
    }

    /// Like `change_content`, with the cached file. Also returns `None` for anything but a regular file.
    fn change_opened<T>(
        &mut self,
        file: Inode,
        change: impl FnOnce(&mut Content, &mut dyn CachedFile) -> io::Result<T>,
    ) -> io::Result<Option<T>> {
        let Some(content) = self.files.get_mut(&file) else { return Ok(None) };
        let Some(mut opened) = self.cache.open(file)? else { return Ok(None) };
        self.used_pages -= content.extents.count();
        let result = change(content, &mut *opened);
        self.used_pages += content.extents.count();
        result.map(Some)
    }
}
