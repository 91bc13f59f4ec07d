//! The machine's own files as a node sees them through its disk: it reads the originals, and its first change
//! to one makes a private copy.
//!
//! The folder `host` of the disk stands for the machine's root. An entry is revealed in it when a path first
//! leads there: a folder as an empty folder, and a file as a stub, which is a link to the original. So the
//! kernel can do all the rest, and unused files cost nothing. An original that the node reaches in several
//! ways, by hard links or by a descriptor, has one copy for all of them, which is held forever.

use std::ffi::{OsStr, OsString};
use std::fs::{self, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::{DirEntryExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use nix::libc::{EIO, ENOSPC, EPERM};
use rumormill_node::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_node::node::volume::{Inode, NameChange, PAGE, ROOT};
use rustix::fs::{CWD, Mode, mkfifoat};

use super::copies::{copy_attributes, copy_file};
use super::disk::{Disk, sorted_names, walk};
use super::paths::{HELD, HOST};
use super::real_folder::{is_name_of_disk, remove_tree};
use super::resolver::Errno;
use crate::files::host::FileId;
use crate::ptrace::memory::NANOS_PER_SECOND;

/// Revealed entries have numbers from this one on.
/// They are hashes of paths, so other files of the machine do not change them.
pub(super) const FIRST_REVEALED_INODE: Inode = 1 << 62;

#[derive(Debug, Default)]
pub(super) struct LowerLayer {
    folders: IndexMap<Inode, LowerFolder>,
    /// The original of each stub.
    stubs: IndexMap<Inode, PathBuf>,
    /// The files whose originals have several names, or have been opened through a stub.
    shared: IndexMap<Inode, SharedFile>,
    shared_by_original: IndexMap<FileId, Inode>,
    /// How many of them have a copy.
    held_count: usize,
    /// Absolute paths of the machine that are private, because a private link leads there.
    claimed: IndexSet<PathBuf>,
    /// The revealed entries that the node has renamed or linked, and the stand-ins.
    /// Their paths lead the kernel elsewhere.
    moved: IndexSet<Inode>,
    /// The highest number of a file or link from `--disk-from`.
    last_initial_file: Inode,
    /// Number of power losses. After one, /run is revealed again, and its files need new numbers.
    pub(super) boot_count: u64,
}

#[derive(Debug)]
struct SharedFile {
    original: PathBuf,
    /// Number of the original's hard links that no path has led to.
    unrevealed_names: u64,
    has_several_names: bool,
}

#[derive(Debug)]
struct LowerFolder {
    original: PathBuf,
    /// The names that have been looked up in the original. Only the disk decides about them from then on.
    decided: IndexSet<OsString>,
    is_listed: bool,
}

impl LowerLayer {
    pub(super) fn original_of(&self, stub: Inode) -> Option<&Path> {
        self.stubs.get(&stub).map(PathBuf::as_path)
    }

    pub(super) fn folder_count(&self) -> usize {
        self.folders.len()
    }

    pub(super) fn forget(&mut self, inode: Inode) {
        self.folders.swap_remove(&inode);
        if !self.shared.contains_key(&inode) {
            self.stubs.swap_remove(&inode);
        }
    }

    pub(super) fn is_made_by_node(&self, file: Inode) -> bool {
        self.last_initial_file < file && file < FIRST_REVEALED_INODE
    }

    pub(super) fn note_new_name(&mut self, inode: Inode) {
        if inode >= FIRST_REVEALED_INODE {
            self.moved.insert(inode);
        }
    }

    pub(super) fn claim(&mut self, path: PathBuf) {
        self.claimed.insert(path);
    }

    pub(super) fn is_claimed(&self, path: &Path) -> bool {
        !self.claimed.is_empty() && path.ancestors().any(|folder| self.claimed.contains(folder))
    }

    fn share(&mut self, stub: Inode, original: PathBuf, metadata: &Metadata) {
        let unrevealed_names = metadata.nlink().saturating_sub(1);
        let file = SharedFile { original, unrevealed_names, has_several_names: unrevealed_names > 0 };
        self.shared.entry(stub).or_insert(file);
        self.shared_by_original.insert(FileId::of(metadata), stub);
    }

    fn add_folder(&mut self, inode: Inode, original: PathBuf) {
        self.folders.insert(inode, LowerFolder { original, decided: IndexSet::default(), is_listed: false });
    }
}

impl Disk {
    pub(super) fn lower(&self) -> &LowerLayer {
        &self.volume.cache.lower
    }

    pub(super) fn lower_mut(&mut self) -> &mut LowerLayer {
        &mut self.volume.cache.lower
    }

    /// Makes the folder `host` stand for the machine's root, and reveals the way to the working directory.
    pub(super) fn show_machine(&mut self) -> io::Result<()> {
        self.lower_mut().last_initial_file = self.volume.last_file().unwrap_or(ROOT);
        let mut folder = self.root().join(HOST);
        let inode = self.inode(fs::metadata(&folder)?.ino());
        self.lower_mut().add_folder(inode, PathBuf::from("/"));

        for name in self.project.real().to_owned().iter().skip(1) {
            // A process that drops its privileges keeps its working directory, even if it may not enter the
            // folders above.
            fs::set_permissions(&folder, Permissions::from_mode(fs::metadata(&folder)?.mode() | 0o111))?;
            self.reveal(&folder, name)?;
            folder.push(name);
        }
        Ok(())
    }

    /// Reveals an entry of a real folder of the disk, if the machine has it and the node has not decided
    /// otherwise.
    pub(super) fn reveal(&mut self, folder: &Path, name: &OsStr) -> io::Result<()> {
        let Ok(real) = fs::metadata(folder) else { return Ok(()) };
        let parent = self.inode(real.ino());
        let Some(lower) = self.lower_mut().folders.get_mut(&parent) else { return Ok(()) };
        if !lower.decided.insert(name.to_owned()) {
            return Ok(());
        }

        let path = folder.join(name);
        let original = lower.original.join(name);
        let original = self.stand_ins.find(&original)?.unwrap_or(original);
        let Ok(metadata) = fs::symlink_metadata(&original) else { return Ok(()) };

        // Sockets belong to the machine's services. The node may bind its own in their place.
        if metadata.file_type().is_socket() {
            return Ok(());
        }

        let inode = with_rights(folder, 0o700, || self.create_entry(&path, original, &metadata))?;
        self.volume.journal.add_durable_name(parent, name.to_owned(), inode);
        Ok(())
    }

    /// Creates what stands for a file or folder of the machine at this real path, and returns its number.
    fn create_entry(&mut self, path: &Path, original: PathBuf, metadata: &Metadata) -> io::Result<Inode> {
        let replaced = self.stand_ins.to_machine_path(&original);
        let shown = replaced.clone().or_else(|| self.project.to_fixed(&original));
        let hash = hash_of(&shown.as_ref().unwrap_or(&original).as_os_str().as_encoded_bytes()) >> 2;

        let mut inode = FIRST_REVEALED_INODE | (hash ^ self.lower().boot_count);
        if replaced.is_some() {
            self.lower_mut().moved.insert(inode);
        }

        if metadata.is_dir() {
            fs::create_dir(path)?;
            copy_attributes(metadata, path)?;
            fs::set_permissions(path, Permissions::from_mode(metadata.mode() | 0o700))?;
            self.adopt_as(inode, path, fs::metadata(path)?)?;
            self.lower_mut().add_folder(inode, original);
        } else if metadata.is_symlink() {
            symlink(fs::read_link(&original)?, path)?;
            self.adopt_as(inode, path, fs::symlink_metadata(path)?)?;
        } else if metadata.file_type().is_fifo() {
            mkfifoat(CWD, path, Mode::empty())?;
            copy_attributes(metadata, path)?;
            self.adopt_as(inode, path, fs::metadata(path)?)?;
        } else {
            let known = self.lower().shared_by_original.get(&FileId::of(metadata));
            if let Some(&known) = known.filter(|_| metadata.nlink() > 1) {
                inode = known;
                let file = &mut self.lower_mut().shared[&inode];
                file.unrevealed_names = file.unrevealed_names.saturating_sub(1);
            } else {
                self.lower_mut().stubs.insert(inode, original.clone());
                if metadata.nlink() > 1 {
                    self.lower_mut().share(inode, original.clone(), metadata);
                }
            }

            match self.find_held_copy(inode) {
                Some(copy) => fs::hard_link(copy, path)?,
                None => symlink(original, path)?,
            }

            self.by_real_number.insert(fs::symlink_metadata(path)?.ino(), inode);
        }
        Ok(inode)
    }

    /// Reveals all entries of a real folder of the disk, except real paths and the disks of nodes.
    /// Does nothing for any other path.
    pub(crate) fn reveal_all(&mut self, folder: &Path) -> io::Result<()> {
        let Some(real) = fs::symlink_metadata(folder).ok().filter(|real| real.is_dir()) else {
            return Ok(());
        };

        let inode = self.inode(real.ino());
        let Some(lower) = self.lower().folders.get(&inode).filter(|lower| !lower.is_listed) else {
            return Ok(());
        };

        let listed = self.list_real_paths_in(folder);
        for name in sorted_names(&lower.original).unwrap_or_default() {
            if !is_name_of_disk(&name) && !listed.contains_key(&name) {
                self.reveal(folder, &name)?;
            }
        }

        self.lower_mut().folders[&inode].is_listed = true;
        Ok(())
    }

    /// Prepares a listing of a real folder of the disk.
    /// Returns the machine's regular files in it that are not revealed, with their numbers.
    ///
    /// The plain version reveals them, too.
    /// But Python lists hundreds of modules at each start, and opens few of them.
    pub(super) fn reveal_all_but_files(&mut self, folder: &Path) -> io::Result<IndexMap<OsString, Inode>> {
        let mut files = IndexMap::default();
        let inode = self.inode(fs::metadata(folder)?.ino());
        let Some(lower) = self.lower().folders.get(&inode).filter(|lower| !lower.is_listed) else {
            return Ok(files);
        };

        let mut entries: Vec<_> = fs::read_dir(&lower.original).into_iter().flatten().flatten().collect();
        entries.retain(|entry| !lower.decided.contains(&entry.file_name()));
        entries.sort_by_cached_key(fs::DirEntry::file_name);

        let listed = self.list_real_paths_in(folder);
        for entry in entries {
            let name = entry.file_name();
            if is_name_of_disk(&name) || listed.contains_key(&name) {
                continue;
            }

            if entry.file_type().is_ok_and(|kind| kind.is_file())
                && self.stand_ins.find(&entry.path())?.is_none()
            {
                files.insert(name, entry.ino());
            } else {
                self.reveal(folder, &name)?;
            }
        }
        Ok(files)
    }

    /// Returns whether an entry of the disk stands for one of the machine, and has no other name than that.
    pub(super) fn is_in_place(&mut self, real: &Metadata) -> bool {
        let inode = self.inode(real.ino());
        inode >= FIRST_REVEALED_INODE && !self.lower().moved.contains(&inode)
    }

    /// Undoes all changes in a folder of the machine, as a boot does.
    /// The working directory stays, because a disk may be mounted there.
    pub(super) fn undo_changes_in(&mut self, original: &str) -> io::Result<()> {
        let host = self.root().join(HOST);
        let kept: PathBuf = host.iter().chain(self.project.real().iter().skip(1)).collect();

        // The node may have replaced a folder on the way by a link to the machine.
        let mut pending = Some(host.join(&original[1..]))
            .filter(|folder| folder.canonicalize().is_ok_and(|real| real == *folder));
        while let Some(folder) = pending.take().filter(|folder| *folder != kept) {
            let Some(real) = fs::symlink_metadata(&folder).ok().filter(Metadata::is_dir) else { break };
            let mut kept_names = IndexSet::default();
            for name in sorted_names(&folder).unwrap_or_default() {
                let path = folder.join(&name);
                if kept.starts_with(&path) {
                    kept_names.insert(name);
                    pending = Some(path);
                } else {
                    with_rights(&folder, 0o700, || remove_tree(&path))?;
                    self.change_names(NameChange::Remove, &[&path])?;
                }
            }

            let inode = self.inode(real.ino());
            if let Some(lower) = self.lower_mut().folders.get_mut(&inode) {
                lower.decided = kept_names;
                lower.is_listed = false;
            }
        }
        Ok(())
    }

    /// Records an error of the real file system, which ends the run. Returns the error for the program.
    pub(crate) fn break_down(&mut self, error: io::Error) -> Errno {
        self.error.get_or_insert(error);
        EIO
    }

    pub(crate) fn original_of(&self, stub: Inode) -> Option<PathBuf> {
        self.lower().original_of(stub).map(Path::to_owned)
    }

    /// Records that a process gets a descriptor of a stub's original, or executes it.
    pub(crate) fn lend(&mut self, stub: Inode) {
        if let Some(original) = self.original_of(stub)
            && let Ok(metadata) = fs::metadata(&original)
        {
            self.lower_mut().share(stub, original, &metadata);
        }
    }

    /// If a link of /proc leads to an original that stands for a private file, returns that file.
    /// `real` describes what it leads to.
    pub(crate) fn find_lent(&self, link: &Path, real: &Metadata) -> Option<Inode> {
        let inode = *self.lower().shared_by_original.get(&FileId::of(real))?;
        // The link of a descriptor shows its rights, for the owner only.
        // A regular file that is writable has been opened by its real path.
        let is_writable = fs::symlink_metadata(link).ok()?.mode() & 0o222 == 0o200;
        (!is_writable || !real.is_file()).then_some(inode)
    }

    /// If a link of /proc leads to a private file, returns the path that the program sees.
    pub(crate) fn name_open_file(&self, link: &Path) -> Option<Vec<u8>> {
        let target = fs::read_link(link).ok()?;
        let shared = match target.strip_prefix(self.root().join(HELD)) {
            Ok(name) => name.to_str()?.parse().ok(),
            Err(_) => self.find_lent(link, &fs::metadata(link).ok()?),
        };

        match shared.and_then(|inode| self.lower().shared.get(&inode)) {
            Some(file) => self
                .to_virtual(&file.original)
                .or_else(|| Some(self.to_private(&file.original).into_os_string().into_vec())),
            None => self.to_virtual(&target),
        }
    }

    /// Returns whether the original of a stub has hard links, whose count a removal changes.
    pub(crate) fn has_several_names(&self, stub: Inode) -> bool {
        self.lower().shared.get(&stub).is_some_and(|file| file.has_several_names)
    }

    /// Returns the number of names that a file of the disk has for the program.
    pub(super) fn count_names(&self, file: Inode, real: &Metadata) -> u64 {
        let names = real.nlink().saturating_sub(self.volume.has_file(file).into());
        match self.lower().shared.get(&file) {
            Some(shared) if real.is_file() => (names + shared.unrevealed_names).saturating_sub(1),
            Some(_) | None => names,
        }
    }

    /// Returns whether a file has lost its last name.
    /// The kernel does not know that, because the disk keeps hidden ones.
    pub(crate) fn is_removed(&mut self, real: &Metadata) -> bool {
        let file = self.inode(real.ino());
        self.volume.has_file(file) && !self.volume.is_nameless(file) && self.count_names(file, real) == 0
    }

    /// Returns the number of copies whose originals a process may have open.
    pub(crate) fn count_held_copies(&self) -> usize {
        self.lower().held_count
    }

    /// Returns the real path that the copy of a shared file has whatever happens to its names, or `None` if
    /// there is no copy.
    pub(crate) fn find_held_copy(&self, file: Inode) -> Option<PathBuf> {
        let is_held = self.lower().shared.contains_key(&file) && !self.lower().stubs.contains_key(&file);
        is_held.then(|| self.root().join(format!("{HELD}/{file}")))
    }

    /// Returns the real folder for the simulator's own names, and its number. Creates it if there is none.
    pub(crate) fn open_held_folder(&mut self) -> io::Result<(PathBuf, Inode)> {
        let folder = self.root().join(HELD);
        if !folder.exists() {
            fs::create_dir(&folder)?;
            // A process that has dropped its privileges binds sockets in it.
            fs::set_permissions(&folder, Permissions::from_mode(0o777))?;
            let inode = self.adopt(&folder)?;
            self.volume.journal.add_durable_name(ROOT, HELD.into(), inode);
        }

        let inode = self.inode(fs::metadata(&folder)?.ino());
        Ok((folder, inode))
    }

    /// Replaces a stub by a copy of its original.
    /// `path` is the real path by which the program has reached it.
    ///
    /// # Errors
    /// If the disk is full, or the original is a device.
    pub(crate) fn copy_up(&mut self, stub: Inode, path: &Path) -> Result<(), Errno> {
        let Some(original) = self.original_of(stub) else { return Ok(()) };
        let metadata = fs::metadata(&original).ok();
        if metadata.as_ref().is_some_and(|metadata| !metadata.is_file()) {
            return Err(EPERM);
        }
        if !self.has_room(metadata.as_ref().map_or(0, Metadata::len).div_ceil(PAGE)) {
            return Err(ENOSPC);
        }

        self.replace_stub(stub, path, &original).map_err(|error| self.break_down(error))?;
        if let Some(metadata) = metadata {
            let seconds = metadata.mtime().max(0).cast_unsigned();
            self.volume.times_mut(stub).modified = seconds
                .saturating_mul(NANOS_PER_SECOND)
                .saturating_add(metadata.mtime_nsec().cast_unsigned());
        }
        Ok(())
    }

    fn replace_stub(&mut self, stub: Inode, path: &Path, original: &Path) -> io::Result<()> {
        let mut names = vec![path.to_owned()];
        if self.has_several_names(stub) || !path.starts_with(self.root()) {
            let is_stub = |real: &Metadata| self.by_real_number.get(&real.ino()) == Some(&stub);
            names = walk(self.root())?
                .into_iter()
                .filter(|(_, real)| is_stub(real))
                .map(|(path, _)| path)
                .collect();
        }

        let is_shared = self.lower().shared.contains_key(&stub);
        let (held_folder, held_inode) = self.open_held_folder()?;
        let copy = held_folder.join(stub.to_string());
        match copy_file(original, &copy) {
            // The original may be gone, or the node may be allowed to write it, but not to read it.
            Err(error)
                if matches!(error.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::NotFound) =>
            {
                fs::write(&copy, "")?;
            }
            result => result?,
        }

        self.lower_mut().stubs.swap_remove(&stub);
        self.adopt_as(stub, &copy, fs::metadata(&copy)?)?;
        for name in names {
            with_rights(name.parent().unwrap_or(&name), 0o700, || {
                fs::remove_file(&name).and_then(|()| fs::hard_link(&copy, &name))
            })?;
        }

        if !is_shared {
            return fs::remove_file(copy);
        }

        self.volume.journal.add_durable_name(held_inode, stub.to_string().into(), stub);
        self.lower_mut().held_count += 1;
        Ok(())
    }

    /// Notes that the node opens a file of the machine to change it.
    /// Its content may be what an earlier run has left.
    pub(crate) fn note_inherited(&mut self, path: &Path) {
        // A script that edits the configuration of a package means to begin with its content.
        let is_installed = ["/etc", "/usr"].iter().any(|folder| self.shorten(path).starts_with(folder));
        if self.first_inherited_file.is_none()
            && !is_installed
            && fs::metadata(path).is_ok_and(|real| real.len() > 0)
        {
            self.first_inherited_file = Some(self.describe(path));
        }
    }
}

/// Gives a real file or folder of the disk these permissions for the time of an action.
/// The node may have taken them away.
pub(crate) fn with_rights<T>(
    path: &Path,
    rights: u32,
    action: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let permissions = fs::metadata(path)?.permissions();
    if permissions.mode() & rights == rights {
        return action();
    }
    fs::set_permissions(path, Permissions::from_mode(permissions.mode() | rights))?;
    let result = action();
    fs::set_permissions(path, permissions).and(result)
}
