//! The disk of one node: its files and folders with their numbers, times and space.
//!
//! The tracer reports each change.
//! `write_back`, `journal` and `syncs` decide when one becomes durable, and `power_loss` undoes the others.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, lchown};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::id::NodeId;
use rumormill_node::base::rng::Key;
use rumormill_node::internal::DiskModel;

use super::content::Content;
use super::copies::copy_tree;
use super::full::SpaceFault;
use super::image::{PAGE, to_pages};
use super::journal::Journal;
use super::log_text::LogText;
use super::lower_layer::{FIRST_REVEALED_INODE, LowerLayer};
use super::operations::Operation;
use super::paths::{DATA, HOST, SHARED_MEMORY, TEMPORARY};
use super::project_path::ProjectPath;
use super::real_folder::RealFolder;
use super::stand_ins::StandIns;
use super::syncs::Syncs;
use crate::files::host::Leftovers;
use crate::ptrace::memory::NANOS_PER_SECOND;
use crate::system::shortage;
use crate::table::IpcKind;
use crate::{DiskOptions, Incarnation, MachineOptions, PrivatePaths};

/// The number of a file or folder as the program sees it.
/// Numbers are given in order of creation, and never reused.
pub(crate) type Inode = u64;

pub(super) const ROOT: Inode = 2;

/// The times of a file, in nanoseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    pub(crate) accessed: u64,
    pub(crate) modified: u64,
    pub(super) changed: u64,
}

#[derive(Debug)]
pub(crate) struct Disk {
    pub(super) node: NodeId,
    pub(super) model: DiskModel,
    pub(super) private_paths: PrivatePaths,
    /// The key for the order in which folders list their entries.
    pub(super) listing_key: Key,
    pub(super) real: RealFolder,
    pub(super) project: ProjectPath,
    /// The wall clock of the process that makes the current call, in nanoseconds.
    pub(crate) now: u64,
    /// The time of all that has not changed during the run.
    start_time: u64,
    pub(super) by_real_number: IndexMap<u64, Inode>,
    next_inode: Inode,
    /// The numbers of the initial content are below this one.
    /// `None` once that content has been given to another user.
    first_new_inode: Option<Inode>,
    /// All but folders and stubs. Each has a hidden link, so that a power loss can undo its removal.
    pub(super) files: BTreeMap<Inode, Content>,
    /// Each folder, with its last known owner and permissions.
    pub(super) folders: IndexMap<Inode, Metadata>,
    pub(super) times: IndexMap<Inode, Times>,
    pub(super) lower: LowerLayer,
    pub(crate) stand_ins: StandIns,
    pub(super) journal: Journal,
    pub(super) syncs: Syncs,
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
    /// The files with writes in flight, each with the wall clock at which they end.
    pub(super) write_ends: BTreeMap<Inode, u64>,
    /// The files that have been truncated to nothing since they were last closed.
    pub(super) truncated: BTreeSet<Inode>,
    /// The files that were opened with O_TMPFILE, and have been neither linked nor closed.
    pub(super) nameless: BTreeSet<Inode>,
    pub(super) capacity_pages: u64,
    pub(super) used_pages: u64,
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
            model: options.model,
            private_paths: options.private_paths.clone(),
            listing_key: Key::new(incarnation.seed, "listing").with(u64::from(incarnation.node.0)),
            real: RealFolder::create()?,
            project: ProjectPath::new(&options.working_folder),
            now: start_time,
            start_time,
            by_real_number: IndexMap::default(),
            next_inode: ROOT,
            first_new_inode: None,
            files: BTreeMap::new(),
            folders: IndexMap::default(),
            times: IndexMap::default(),
            lower: LowerLayer::default(),
            stand_ins: StandIns::new(incarnation.node, machine),
            journal: Journal::default(),
            syncs: Syncs::default(),
            operations: Vec::new(),
            has_new_change: false,
            unread_losses: BTreeSet::new(),
            log_text: LogText::default(),
            range_synced: BTreeSet::new(),
            write_ends: BTreeMap::new(),
            truncated: BTreeSet::new(),
            nameless: BTreeSet::new(),
            capacity_pages: options.size_bytes / PAGE,
            used_pages: 0,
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
        if disk.used_pages > disk.capacity_pages {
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
        &self.real.root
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
        self.times.insert(inode, Times { accessed: self.now, modified: self.now, changed: self.now });
        inode
    }

    pub(crate) fn times_mut(&mut self, inode: Inode) -> &mut Times {
        let start = self.start_time;
        self.times.entry(inode).or_insert(Times { accessed: start, modified: start, changed: start })
    }

    pub(super) fn mark_created(&mut self, inode: Inode) {
        self.mark_modified(inode);
        self.change_content(inode, |content| content.layout_step = content.inode_step);
    }

    pub(super) fn mark_modified(&mut self, inode: Inode) {
        let now = self.now;
        self.times_mut(inode).modified = now;
        self.change_content(inode, |content| content.stamped_at = now);
        self.mark_changed(inode);
    }

    /// Records a change of an inode. The next fsync(2) of its file commits the journal.
    pub(crate) fn mark_changed(&mut self, inode: Inode) {
        self.times_mut(inode).changed = self.now;
        if let Some(content) = self.files.get_mut(&inode) {
            content.inode_step = self.journal.next_step();
        }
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
            self.folders.insert(inode, real);
            for name in sorted_names(path)? {
                let child = self.adopt(&path.join(&name))?;
                self.journal.add_durable_name(inode, name, child);
            }
            return Ok(());
        }

        fs::hard_link(path, self.real.hidden_link(inode))?;
        let file = if real.len() > 0 { self.open(inode)? } else { None };
        let content = file.map_or_else(|| Ok(Content::default()), |file| Content::read(&file))?;
        self.used_pages += content.extents.count();
        self.files.insert(inode, content);
        Ok(())
    }

    /// Opens a file whatever its permissions are. Returns `None` if it is no regular file.
    fn open(&self, file: Inode) -> io::Result<Option<File>> {
        let path = self.real.hidden_link(file);
        let real = fs::symlink_metadata(&path)?;
        if !real.is_file() {
            return Ok(None);
        }

        let open = || match File::options().read(true).write(true).open(&path) {
            // A program that is running cannot be opened for writing.
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => File::open(&path).map(Some),
            result => result.map(Some),
        };
        if real.mode() & 0o600 == 0o600 {
            return open();
        }

        fs::set_permissions(&path, Permissions::from_mode(0o600))?;
        let result = open();
        fs::set_permissions(&path, real.permissions()).and(result)
    }

    /// Changes the content of a file, and counts the space that this takes or frees.
    /// Returns `None` for a file that no power loss can bring back.
    pub(super) fn change_content<T>(
        &mut self,
        file: Inode,
        change: impl FnOnce(&mut Content) -> T,
    ) -> Option<T> {
        let content = self.files.get_mut(&file)?;
        self.used_pages -= content.extents.count();
        let result = change(content);
        self.used_pages += content.extents.count();
        Some(result)
    }

    /// Like `change_content`, with the real file. Also returns `None` for anything but a regular file.
    pub(super) fn change_opened<T>(
        &mut self,
        file: Inode,
        change: impl FnOnce(&mut Content, &File) -> io::Result<T>,
    ) -> io::Result<Option<T>> {
        let opened = if self.files.contains_key(&file) { self.open(file)? } else { None };
        opened.and_then(|opened| self.change_content(file, |content| change(content, &opened))).transpose()
    }

    /// Returns whether this many pages are free.
    /// Like ext4, it commits the journal before it gives up, which frees replaced files.
    pub(super) fn has_room(&mut self, pages: u64) -> bool {
        let fits = |disk: &Disk| pages <= disk.capacity_pages.saturating_sub(disk.used_pages);
        if !fits(self) {
            self.commit_all();
        }
        self.was_full |= !fits(self);
        fits(self)
    }

    /// Returns whether another file or folder fits. There are as many inodes as pages.
    pub(crate) fn has_free_inode(&mut self) -> bool {
        if self.count_own_inodes() >= self.capacity_pages {
            self.commit_all();
        }
        let is_free = self.count_own_inodes() < self.capacity_pages;
        self.was_full |= !is_free;
        is_free
    }

    /// Counts the files and folders without those that only stand for the machine's.
    pub(super) fn count_own_inodes(&self) -> u64 {
        let files = self.files.len() - self.files.range(FIRST_REVEALED_INODE..).count();
        (files + self.folders.len().saturating_sub(self.lower.folder_count())) as u64
    }

    /// Takes the space for these bytes of a file. Returns false if the disk is full.
    pub(super) fn take_space(&mut self, file: Inode, bytes: &Range<u64>) -> bool {
        let pages = to_pages(bytes);
        // A file without a name is not counted, but cannot grow beyond the free space.
        let missing =
            self.files.get(&file).map_or(pages.end, |content| content.extents.count_missing(&pages));
        let has_room = self.has_room(missing) && shortage::claim(missing * PAGE).is_ok();
        if has_room {
            self.change_content(file, |content| content.extents.add(&pages));
        }
        has_room
    }

    /// Records that a file may change without a system call from now on.
    pub(crate) fn expect_unseen_writes(&mut self, file: Inode) {
        self.change_content(file, |content| content.has_unseen_writes = true);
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
