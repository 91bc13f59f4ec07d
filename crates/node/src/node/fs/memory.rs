//! The files in memory as one incarnation of a node sees them, with the results and errors of Linux.
//!
//! Each call takes effect here at once, and is listed for the disk. A crash discards the whole view, so what
//! destructors do to it is lost. This module does not know what is durable.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

use super::calls::{Call, CallTiming, Edit, Finding, Work};
use super::damage::Damage;
use super::faults::{DiskFaults, Errno};
use super::file::LockKind;
use super::listing::Kind;
use super::settings::Settings;
use super::tree::{ROOT_PATH, Tree};
use super::{FileType, Metadata};
use crate::base::rng::Key;
use crate::base::text::format_thousands;
use crate::node::file_operation::FileCall;
use crate::node::volume::{Cache as _, Image, Inode, PAGE, ROOT};

mod names;
mod open_file;
mod paths;

#[derive(Clone)]
pub(super) struct SharedView(Arc<Mutex<View>>);

impl SharedView {
    pub(super) fn lock(&self) -> MutexGuard<'_, View> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) struct View {
    settings: Settings,
    /// The key for the order in which folders list their entries.
    listing_key: Key,
    tree: Tree,
    usages: BTreeMap<Inode, Usage>,
    /// The last number of a file, a folder or a handle.
    pub(super) last_number: u64,
    /// The pages of all files, and one more for each file and folder.
    used_pages: u64,

    /// Whether a disk takes the calls. Otherwise they are not listed, and syncs finish at once.
    pub(super) has_disk: bool,
    pub(super) calls: Vec<Call>,
    /// The paths that have lost a change in a power loss, and have not been read since.
    pub(super) unread_losses: BTreeSet<String>,
    pub(super) faults: DiskFaults,
    /// Whether a fault has made a call fail.
    pub(super) has_met_fault: bool,
    /// The damage that the files had when this view began, until it is mended.
    pub(super) damage: Option<Damage>,
    /// The damage that this view has mended, and its disk has not.
    pub(super) mended: Option<Damage>,
    pub(super) is_over_limit: bool,

    /// The timing of a sync that does not ask for the background itself.
    pub(super) sync_timing: CallTiming,
    pub(super) begun_syncs: u64,
    pub(super) finished_syncs: u64,
    /// The tasks that wait for a sync, by its number from 1.
    pub(super) sync_waiters: BTreeMap<u64, Waker>,
    /// The tasks that open a stream once the disk has performed all calls.
    pub(super) disk_waiters: Vec<Waker>,
}

/// What the view knows of a file or a folder besides its content.
#[derive(Clone, Debug, Default)]
struct Usage {
    /// Its present path, as reports write it.
    path: Arc<str>,
    name_count: u32,
    handle_count: u32,
    /// The locks on it, by the numbers of their handles.
    locks: BTreeMap<u64, LockKind>,
    /// Whether a sync has failed since its last write. Linux then takes its pages for clean.
    has_dropped_writes: bool,
    /// The number of its syncs that the disk has failed.
    failure_count: u64,
}

impl View {
    /// Creates a view of all that has a name in `tree`. New files get numbers above `last_number`.
    pub(super) fn new(settings: Settings, listing_key: Key, mut tree: Tree, last_number: u64) -> View {
        let mut usages: BTreeMap<Inode, Usage> = BTreeMap::new();
        for (inode, path) in tree.list_paths(ROOT, ROOT_PATH.into()) {
            usages.entry(inode).or_insert(Usage { path, ..Usage::default() }).name_count += 1;
        }
        tree.folders.retain(|folder, _| usages.contains_key(folder));
        tree.files.retain(|file, _| usages.contains_key(file));

        View {
            used_pages: usages.len() as u64 + tree.files.values().map(Image::count_pages).sum::<u64>(),
            settings,
            listing_key,
            tree,
            usages,
            last_number,
            has_disk: false,
            calls: Vec::new(),
            unread_losses: BTreeSet::new(),
            faults: DiskFaults::default(),
            has_met_fault: false,
            damage: None,
            mended: None,
            is_over_limit: false,
            sync_timing: CallTiming::BlockingSync,
            begun_syncs: 0,
            finished_syncs: 0,
            sync_waiters: BTreeMap::new(),
            disk_waiters: Vec::new(),
        }
    }

    pub(super) fn without_disk(settings: Settings) -> View {
        View::new(settings, Key::new(0, "listing"), Tree::new(), ROOT)
    }

    pub(super) fn into_shared(self) -> SharedView {
        SharedView(Arc::new(Mutex::new(self)))
    }

    /// Returns a copy for the destructors of a process that has ended. Its handles are valid, and it has
    /// no faults and no failed syncs.
    pub(super) fn to_scratch(&self) -> View {
        let mut usages = self.usages.clone();
        for usage in usages.values_mut() {
            usage.failure_count = 0;
        }

        View {
            tree: self.tree.clone(),
            usages,
            last_number: self.last_number,
            used_pages: self.used_pages,
            has_disk: true,
            ..View::without_disk(self.settings)
        }
    }

    /// Closes all handles, and releases their locks.
    pub(super) fn close_all(&mut self) {
        let inodes: Vec<Inode> = self.usages.keys().copied().collect();
        for inode in inodes {
            if self.usage(inode).handle_count > 0 && !self.tree.is_folder(inode) {
                let path = self.path_of(inode);
                self.record(Call {
                    name: None,
                    path,
                    new_path: None,
                    work: Work::Close(inode),
                    notes: Vec::new(),
                });
            }

            let usage = self.usage(inode);
            usage.handle_count = 0;
            usage.locks.clear();
            self.free_if_unused(inode);
        }
    }

    /// Tells the disk that the clean pages of a file have left the page cache.
    pub(super) fn evict(&mut self, file: Inode) {
        let Some(usage) = self.usages.get_mut(&file) else { return };
        usage.has_dropped_writes = false;
        self.record(Call {
            name: None,
            path: self.path_of(file),
            new_path: None,
            work: Work::Evict(file),
            notes: Vec::new(),
        });
    }

    pub(super) fn report_failed_read(&mut self, file: Inode, read_bytes: u64) {
        let finding = Finding::BadPage { size: self.tree.size_of(file), read_bytes };
        self.record_on(self.path_of(file), FileCall::Read, Work::Read(finding));
    }

    /// Records a call with which the node only waits.
    pub(super) fn record_wait(&mut self, work: Work) {
        self.record(Call { name: None, path: self.path_of(ROOT), new_path: None, work, notes: Vec::new() });
    }

    pub(super) fn excuses_panic(&self) -> bool {
        (self.has_met_fault || self.has_damage()) && !self.is_over_limit
    }

    /// Returns whether its files still have the bad bytes with which it began.
    pub(super) fn has_damage(&self) -> bool {
        self.damage.as_ref().is_some_and(|damage| damage.is_in(&self.tree))
    }

    /// Restores the damaged bytes, as an operator would from a backup, unless the node has replaced them.
    /// Returns a line that says so.
    pub(super) fn mend_damage(&mut self) -> Option<String> {
        let damage = self.damage.take().filter(|damage| damage.is_in(&self.tree))?;
        self.tree.apply(&Edit::Write {
            file: damage.file,
            offset: damage.offset,
            bytes: damage.good.clone(),
        });
        Some(format!("gets the damaged bytes of {} back from an operator", self.mended.insert(damage).path))
    }

    /// A folder that has a name is also linked by its `.`, and by the `..` of each folder in it.
    pub(super) fn count_links(&self, inode: Inode) -> u32 {
        let name_count = self.usages.get(&inode).map_or(0, |usage| usage.name_count);
        let Some(entries) = self.tree.folders.get(&inode).filter(|_| name_count > 0) else {
            return name_count;
        };
        let folder_count = entries.values().filter(|entry| self.tree.is_folder(**entry)).count();
        name_count + 1 + folder_count as u32
    }

    fn take_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    fn usage(&mut self, inode: Inode) -> &mut Usage {
        self.usages.get_mut(&inode).expect("a name or a handle keeps it")
    }

    fn path_of(&self, inode: Inode) -> Arc<str> {
        Arc::clone(&self.usages[&inode].path)
    }

    fn to_metadata(&self, inode: Inode) -> Metadata {
        let (kind, length) = match self.tree.files.get(&inode) {
            Some(image) => (Kind::File, image.size),
            None => (Kind::Folder, PAGE),
        };
        Metadata { file_type: FileType(kind), length, inode: Some(inode) }
    }

    /// Applies a call to this view, and lists it for the disk.
    fn record(&mut self, call: Call) {
        if let Work::Edit(edit) = &call.work {
            self.tree.apply(edit);
        }
        if self.has_disk {
            self.calls.push(call);
        }
    }

    /// Records a call that has one path, and that observers see.
    fn record_on(&mut self, path: Arc<str>, name: FileCall, work: Work) {
        self.record(Call { name: Some(name), path, new_path: None, work, notes: Vec::new() });
    }

    /// Records a call that does not fit on the disk, and returns its error.
    fn refuse(&mut self, path: Arc<str>, name: FileCall) -> io::Error {
        self.has_met_fault = true;
        self.record_on(path, name, Work::Refusal);
        Errno::NoSpace.to_error()
    }

    fn resize(&mut self, file: Inode, size: u64) {
        let name = match size.cmp(&self.tree.size_of(file)) {
            std::cmp::Ordering::Less => Some(FileCall::Truncate),
            std::cmp::Ordering::Equal => None,
            std::cmp::Ordering::Greater => Some(FileCall::Extend),
        };

        self.used_pages -= self.tree.files[&file].count_pages();
        let work = Work::Edit(Edit::Resize { file, size });
        self.record(Call { name, path: self.path_of(file), new_path: None, work, notes: Vec::new() });
        self.used_pages += self.tree.files[&file].count_pages();
    }

    /// Counts new pages of the file or folder at `path`.
    ///
    /// # Panics
    /// If they exceed the limit. A node could hide an error, and its run would then test nothing.
    fn take_pages(&mut self, path: &str, count: u64) -> io::Result<()> {
        if self.used_pages + count <= self.settings.max_bytes / PAGE {
            self.used_pages += count;
            return Ok(());
        }

        self.is_over_limit = true;
        assert!(
            std::thread::panicking(),
            "with {path}, the node's files exceed the limit of {} bytes in memory. Look for a file that is never \
             cut or removed, or raise the limit with `Files::max_size`",
            format_thousands(self.settings.max_bytes)
        );
        Err(Errno::NoSpace.to_error())
    }

    fn release_name(&mut self, inode: Inode) {
        let usage = self.usage(inode);
        usage.name_count -= 1;
        if usage.name_count == 0 {
            usage.path = format!("{} (removed)", usage.path).into();
        }
        self.free_if_unused(inode);
    }

    fn free_if_unused(&mut self, inode: Inode) {
        if matches!(self.usage(inode), Usage { name_count: 0, handle_count: 0, .. }) {
            self.usages.remove(&inode);
            self.used_pages -= 1 + self.tree.files.get(&inode).map_or(0, Image::count_pages);
            self.tree.forget(inode);
        }
    }
}
