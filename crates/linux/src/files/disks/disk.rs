//! The disk of one node: its files and folders with their numbers, times and space.
//!
//! The tracer reports each change. The volume decides when one becomes durable, and undoes the others.

use std::collections::{BTreeSet, VecDeque};
use std::ffi::OsString;
use std::fs::{self, Metadata, Permissions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::id::NodeId;
use rumormill_node::base::rng::Key;
use rumormill_node::node::volume::{Inode, PAGE, ROOT, Times, Volume, to_pages};

use super::copies::copy_tree;
use super::full::SpaceFault;
use super::log_text::LogText;
use super::lower_layer::FIRST_REVEALED_INODE;
use super::operations::Operation;
use super::paths::{DATA, HOST, SHARED_MEMORY, TEMPORARY};
use super::project_path::ProjectPath;
use super::real_files::RealFiles;
use super::stand_ins::StandIns;
use crate::files::host::Leftovers;
use crate::ptrace::memory::NANOS_PER_SECOND;
use crate::system::shortage;
use crate::table::IpcKind;
use crate::{DiskOptions, Incarnation, MachineOptions, PrivatePaths};

#[derive(Debug)]
pub(crate) struct Disk {
    pub(super) node: NodeId,
    pub(crate) volume: Volume<RealFiles>,
    pub(super) private_paths: PrivatePaths,
    /// The key for the order in which folders list their entries.
    pub(super) listing_key: Key,
    pub(super) project: ProjectPath,
    pub(super) by_real_number: IndexMap<u64, Inode>,
    next_inode: Inode,
    /// The numbers of the initial content are below this one.
    /// `None` once that content has been given to another user.
    first_new_inode: Option<Inode>,
    pub(crate) stand_ins: StandIns,
    /// The operations with which each unfinished sync has begun.
    pub(super) sync_operations: VecDeque<Vec<Operation>>,
    /// Number of syncs of which the simulator has not been told.
    pub(super) new_sync_count: usize,
    /// The operations of which the simulator has not been told.
    pub(super) operations: Vec<Operation>,
    /// Whether one of them has changed a file, and no thread has waited for that reason since.
    pub(crate) has_new_change: bool,
    /// The paths, as reports write them, that have lost a change in a power loss and have not been read
    /// since.
    pub(super) unread_losses: BTreeSet<String>,
    pub(super) log_text: LogText,
    /// The files that have had a sync_file_range(2) since their last sync.
    pub(crate) range_synced: BTreeSet<Inode>,
    pub(super) capacity_pages: u64,
    /// Whether a call has failed because of the size of the disk.
    pub(super) was_full: bool,
    pub(super) space_fault: Option<SpaceFault>,
    /// The id of that fault, once a program has noticed it.
    pub(super) space_hit: Option<usize>,
    /// The first file of the machine that the node has opened to change its content.
    pub(super) first_inherited_file: Option<String>,
    /// The real paths of Unix sockets, each with the path by which it was bound.
    pub(crate) socket_names: IndexMap<PathBuf, Vec<u8>>,
    /// The ids of the node's System V objects, by the keys that its programs use.
    /// The real objects have no keys.
    pub(crate) ipc_ids: IndexMap<(IpcKind, i32), i32>,
    pub(crate) ipc_objects: Leftovers,
    /// The first error of the real file system.
    pub(crate) error: Option<io::Error>,
}

impl Disk {
    pub(super) fn create(
        options: &DiskOptions,
        incarnation: Incarnation,
        machine: &Arc<MachineOptions>,
    ) -> io::Result<Disk> {
        let start_time = incarnation.start_date.as_unix_seconds() * NANOS_PER_SECOND;
        let mut disk = Disk {
            node: incarnation.node,
            volume: Volume::new(options.model, RealFiles::create()?, start_time),
            private_paths: options.private_paths.clone(),
            listing_key: Key::new(incarnation.seed, "listing").with(u64::from(incarnation.node.0)),
            project: ProjectPath::new(&options.working_folder),
            by_real_number: IndexMap::default(),
            next_inode: ROOT,
            first_new_inode: None,
            stand_ins: StandIns::new(incarnation.node, machine),
            sync_operations: VecDeque::new(),
            new_sync_count: 0,
            operations: Vec::new(),
            has_new_change: false,
            unread_losses: BTreeSet::new(),
            log_text: LogText::default(),
            range_synced: BTreeSet::new(),
            capacity_pages: options.size_bytes / PAGE,
            was_full: false,
            space_fault: None,
            space_hit: None,
            first_inherited_file: None,
            socket_names: IndexMap::default(),
            ipc_ids: IndexMap::default(),
            ipc_objects: Leftovers::default(),
            error: None,
        };

        let root = disk.root().to_owned();
        for (name, mode) in
            [("", 0o755), (DATA, 0o700), (TEMPORARY, 0o1777), (SHARED_MEMORY, 0o1777), (HOST, 0o755)]
        {
            fs::create_dir(root.join(name))?;
            fs::set_permissions(root.join(name), Permissions::from_mode(mode))?;
        }

        if let Some(source) = &options.initial_content {
            copy_tree(&source.canonicalize()?, &root.join(DATA))?;
        }

        disk.adopt(&root)?;
        disk.first_new_inode = Some(disk.next_inode);
        if disk.volume.used_pages() > disk.capacity_pages {
            return Err(io::Error::other("the content of --disk-from is larger than --disk-size"));
        }

        disk.show_machine()?;
        if let PrivatePaths::AllExcept(listed) = &options.private_paths {
            // A node may create a listed path, but would create the folders above it only on its disk.
            for folder in listed.iter().filter_map(|path| path.parent()) {
                _ = fs::create_dir_all(folder);
            }
        }
        Ok(disk)
    }

    /// Returns the real folder that the program sees at the mount point.
    pub(crate) fn root(&self) -> &Path {
        &self.volume.cache.real.root
    }

    /// Returns the number that the program sees for a file or folder of this disk.
    pub(crate) fn inode(&mut self, real_number: u64) -> Inode {
        self.by_real_number.get(&real_number).copied().unwrap_or_else(|| self.new_inode(real_number))
    }

    /// Numbers a new file. The real file system may have reused its real number.
    pub(crate) fn new_inode(&mut self, real_number: u64) -> Inode {
        let inode = self.next_inode;
        self.next_inode += 1;
        self.by_real_number.insert(real_number, inode);
        *self.volume.times_mut(inode) = Times::all_at(self.volume.now);
        inode
    }

    /// Numbers something that is new on this disk. What it holds already counts as durable.
    pub(super) fn adopt(&mut self, path: &Path) -> io::Result<Inode> {
        let real = fs::symlink_metadata(path)?;
        let inode = self.new_inode(real.ino());
        self.adopt_as(inode, path, real)?;
        Ok(inode)
    }

    pub(super) fn adopt_as(&mut self, inode: Inode, path: &Path, real: Metadata) -> io::Result<()> {
        self.by_real_number.insert(real.ino(), inode);
        if real.is_dir() {
            self.volume.cache.folders.insert(inode, real);
            for name in sorted_names(path)? {
                let child = self.adopt(&path.join(&name))?;
                self.volume.journal.add_durable_name(inode, name, child);
            }
            return Ok(());
        }

        fs::hard_link(path, self.volume.cache.real.hidden_link(inode))?;
        if real.len() > 0 {
            return self.volume.add_durable_file(inode);
        }
        self.volume.add_empty_file(inode);
        Ok(())
    }

    /// Returns whether this many pages are free.
    /// Like ext4, it commits the journal before it gives up, which frees replaced files.
    pub(super) fn has_room(&mut self, pages: u64) -> bool {
        let fits = |disk: &Disk| pages <= disk.capacity_pages.saturating_sub(disk.volume.used_pages());
        if !fits(self) {
            self.volume.commit_all();
        }
        self.was_full |= !fits(self);
        fits(self)
    }

    /// Returns whether another file or folder fits. There are as many inodes as pages.
    pub(crate) fn has_free_inode(&mut self) -> bool {
        if self.count_own_inodes() >= self.capacity_pages {
            self.volume.commit_all();
        }
        let is_free = self.count_own_inodes() < self.capacity_pages;
        self.was_full |= !is_free;
        is_free
    }

    /// Counts the files and folders without those that only stand for the machine's.
    pub(super) fn count_own_inodes(&self) -> u64 {
        let files = self.volume.count_files_below(FIRST_REVEALED_INODE);
        (files + self.volume.cache.folders.len().saturating_sub(self.lower().folder_count())) as u64
    }

    /// Takes the space for these bytes of a file. Returns false if the disk is full.
    pub(super) fn take_space(&mut self, file: Inode, bytes: &Range<u64>) -> bool {
        let pages = to_pages(bytes);
        // A file without a name is not counted, but cannot grow beyond the free space.
        let missing = self.volume.count_missing(file, &pages).unwrap_or(pages.end);
        let has_room = self.has_room(missing) && shortage::claim(missing * PAGE).is_ok();
        if has_room {
            self.volume.reserve(file, &pages);
        }
        has_room
    }

    /// Gives the data folder and its initial content to the first user to whom a process of root changes, as
    /// a package would.
    pub(crate) fn hand_over_to(&mut self, user: u32) -> io::Result<()> {
        let Some(first_new) = self.first_new_inode.take() else { return Ok(()) };
        for (path, real) in walk(&self.root().join(DATA))? {
            if real.uid() == 0 && self.inode(real.ino()) < first_new {
                // Only root may do this, and only root could have changed its user.
                _ = lchown(path, Some(user), None);
            }
        }
        Ok(())
    }
}

pub(super) fn sorted_names(folder: &Path) -> io::Result<Vec<OsString>> {
    let mut names =
        fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
    names.sort_unstable();
    Ok(names)
}

/// Returns a folder and all that is in it, parents first.
/// Leaves out the content of folders that cannot be read.
pub(super) fn walk(folder: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let mut found = Vec::new();
    let mut pending = vec![folder.to_owned()];
    while let Some(path) = pending.pop() {
        let real = fs::symlink_metadata(&path)?;
        if real.is_dir() && real.mode() & 0o500 == 0o500 {
            pending.extend(sorted_names(&path)?.iter().rev().map(|name| path.join(name)));
        }
        found.push((path, real));
    }
    Ok(found)
}
