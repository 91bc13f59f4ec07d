//! The files of one process, with the calls of Linux as safe methods on top of `rumormill_node::fs`.
//!
//! What exists on the real disk can be read, but not changed. Every other path is on the host's disk.
//! No call here knows a pointer, or what a crash keeps.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libc::{EBADF, EEXIST, EINVAL, ENOTDIR};
use rumormill_harness::thread_pool::lock;
use rumormill_node::fs::{self, File, Metadata};
use rumormill_node::node::file_support::report_failed_read;

use super::identity::Identity;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::sharing::Sharing;

mod attributes;
mod open_file;
mod paths;
mod range_locks;
mod read_faults;
mod system_files;

use attributes::find_inode;
pub(crate) use attributes::{Attributes, Status};
pub(crate) use open_file::OpenFile;
use paths::Resolver;
pub(crate) use paths::{Contents, Entry, OwnPath, Place};
pub(crate) use range_locks::RangeLock;
use read_faults::ReadFaults;
pub(crate) use system_files::{SystemFile, find_link_target};

/// The descriptors of simulated files. They lie below those of sockets, and above any that Linux gives out.
const FIRST_FD: RawFd = 1 << 29;
const FD_COUNT: u64 = 1 << 29;

/// The permissions that new files and folders do not get.
const UMASK: u32 = 0o022;

/// What Linux appends to the path of a descriptor whose file has been removed.
const REMOVED_MARK: &[u8] = b" (deleted)";
/// What it puts before the name of a file in memory. The name of an open [`SystemFile`] is its path.
const MEMORY_MARK: &[u8] = b"/memfd:";

/// How many descriptors and devices all processes have used.
static USED_FD_COUNT: AtomicU64 = AtomicU64::new(0);
static USED_DEVICE_COUNT: AtomicU64 = AtomicU64::new(0);

/// Why a call has failed.
pub(crate) enum FileError {
    Errno(i32),
    Refusal(Refusal),
}

pub(crate) type FileResult<T> = Result<T, FileError>;

impl From<i32> for FileError {
    fn from(errno: i32) -> FileError {
        FileError::Errno(errno)
    }
}

impl From<Refusal> for FileError {
    fn from(refusal: Refusal) -> FileError {
        FileError::Refusal(refusal)
    }
}

impl From<io::Error> for FileError {
    fn from(error: io::Error) -> FileError {
        FileError::Errno(error.raw_os_error().unwrap_or(match error.kind() {
            ErrorKind::NotFound => libc::ENOENT,
            ErrorKind::AlreadyExists => EEXIST,
            ErrorKind::IsADirectory => libc::EISDIR,
            ErrorKind::NotADirectory => ENOTDIR,
            ErrorKind::DirectoryNotEmpty => libc::ENOTEMPTY,
            ErrorKind::InvalidInput => EINVAL,
            ErrorKind::InvalidFilename => libc::ENAMETOOLONG,
            ErrorKind::ResourceBusy => libc::EBUSY,
            ErrorKind::FileTooLarge => libc::EFBIG,
            _ => libc::EIO,
        }))
    }
}

/// Returns whether a descriptor is in the range that simulated files have used so far.
pub(crate) fn is_file(fd: RawFd) -> bool {
    fd >= FIRST_FD && ((fd - FIRST_FD) as u64) < USED_FD_COUNT.load(Ordering::Relaxed).min(FD_COUNT)
}

pub(crate) struct FileSystem {
    /// The wall clock of the present handler, since 1970.
    pub(crate) now: Duration,
    pub(crate) read_faults: ReadFaults,
    /// SQLite keeps the locks of all files in a static, by device and inode. So each process has a device.
    device: u64,
    identity: Identity,
    attributes: Arc<Mutex<Attributes>>,
    sharing: Arc<Sharing>,
    working_folder: PathBuf,
    open_files: BTreeMap<RawFd, OpenFile>,
}

impl FileSystem {
    /// Returns the files of a new process. `attributes` are those of its host.
    pub(crate) fn new(
        identity: Identity,
        attributes: Arc<Mutex<Attributes>>,
        sharing: Arc<Sharing>,
    ) -> FileSystem {
        FileSystem {
            now: Duration::ZERO,
            read_faults: ReadFaults::default(),
            device: (1 << 31) | USED_DEVICE_COUNT.fetch_add(1, Ordering::Relaxed),
            identity,
            attributes,
            working_folder: sharing.real_paths.top.clone(),
            sharing,
            open_files: BTreeMap::new(),
        }
    }

    fn to_resolver(&self) -> Resolver<'_> {
        Resolver {
            identity: self.identity,
            real_paths: &self.sharing.real_paths,
            attributes: &self.attributes,
        }
    }

    /// Returns where a path leads that is relative to an open folder, or to `AT_FDCWD`.
    pub(crate) fn locate(&self, folder: RawFd, path: &Path) -> FileResult<Place> {
        if path.as_os_str().is_empty() {
            Err(libc::ENOENT.into())
        } else if folder == libc::AT_FDCWD || path.is_absolute() {
            self.to_resolver().resolve(&self.working_folder.join(path))
        } else {
            self.to_resolver().resolve(&self.working_folder.join(self.find_path(folder)?).join(path))
        }
    }

    /// Like [`locate`](FileSystem::locate), for a call that creates the path if it is missing.
    pub(crate) fn locate_new(&self, folder: RawFd, path: &Path) -> FileResult<Place> {
        let place = self.locate(folder, path)?;
        if let Place::Real(path) = &place {
            self.sharing.real_paths.note_wanted(path);
        }
        Ok(place)
    }

    /// Returns the absolute path of a simulated or a real descriptor.
    pub(crate) fn find_path(&self, fd: RawFd) -> FileResult<PathBuf> {
        if is_file(fd) {
            return Ok(self.file(fd)?.path.clone());
        }

        let target = std::fs::read_link(format!("/proc/self/fd/{fd}")).or(Err(EBADF))?;
        let bytes = target.as_os_str().as_bytes();
        let bytes = bytes.strip_prefix(MEMORY_MARK).filter(|name| name.starts_with(b"/")).unwrap_or(bytes);
        Ok(OsStr::from_bytes(bytes.trim_suffix(REMOVED_MARK)).into())
    }

    pub(crate) fn working_folder(&self) -> &Path {
        &self.working_folder
    }

    pub(crate) fn change_working_folder(&mut self, place: Place) -> FileResult<()> {
        let (is_folder, path) = match place {
            Place::Real(path) => (std::fs::metadata(&path)?.is_dir(), path.canonicalize()?),
            Place::Own(own) => (fs::metadata(&own.on_disk)?.is_dir(), own.absolute),
            Place::System(file) => (file.text.is_none(), file.path),
        };
        if !is_folder {
            return Err(ENOTDIR.into());
        }
        self.working_folder = path;
        Ok(())
    }

    pub(crate) fn file(&self, fd: RawFd) -> FileResult<&OpenFile> {
        self.open_files.get(&fd).ok_or(Refusal::ForeignFile.into())
    }

    /// Reads from a file. As on Linux, a bad page ends the read early, or fails it if it is the first one.
    pub(crate) fn read(&mut self, fd: RawFd, max_bytes: usize, offset: Option<u64>) -> FileResult<Vec<u8>> {
        let bytes = self.file(fd)?.locate_read(max_bytes, offset)?;
        let Some(good_bytes) = self.read_faults.fail_read(bytes) else {
            return self.file(fd)?.read(max_bytes, offset);
        };

        let file = self.file(fd)?;
        report_failed_read(&file.metadata()?, good_bytes);
        if good_bytes == 0 { Err(libc::EIO.into()) } else { file.read(good_bytes as usize, offset) }
    }

    pub(crate) fn open(&mut self, own: &OwnPath, flags: i32, mode: u32) -> FileResult<RawFd> {
        let file = OpenFile::open(own, flags)?;
        let is_created = flags & libc::O_CREAT != 0 && self.note_creation(own, &file.metadata()?, mode);
        let fd = self.add(file);
        if flags & libc::O_TRUNC != 0 && !is_created {
            self.touch(fd)?;
        }
        Ok(fd)
    }

    pub(crate) fn duplicate(&mut self, fd: RawFd) -> FileResult<RawFd> {
        let copy = self.file(fd)?.try_clone()?;
        Ok(self.add(copy))
    }

    /// Gives a file a descriptor that no other host of any run has, so that a shared file is noticed.
    fn add(&mut self, file: OpenFile) -> RawFd {
        let fd = FIRST_FD + (USED_FD_COUNT.fetch_add(1, Ordering::Relaxed) % FD_COUNT) as RawFd;
        self.open_files.insert(fd, file);
        fd
    }

    pub(crate) fn close(&mut self, fd: RawFd) {
        self.open_files.remove(&fd);
    }

    /// Keeps further changes of times and permissions from the host's later processes.
    pub(crate) fn detach_attributes(&mut self) {
        let copy = lock(&self.attributes).clone();
        self.attributes = Arc::new(Mutex::new(copy));
    }

    pub(crate) fn has_open_files(&self) -> bool {
        !self.open_files.is_empty()
    }

    pub(crate) fn close_all(&mut self) {
        self.open_files.clear();
    }

    /// Changes the content of a file, and sets its time. It refuses a real one.
    pub(crate) fn edit<T>(
        &self,
        call: &'static str,
        fd: RawFd,
        edit: impl FnOnce(&OpenFile) -> FileResult<T>,
    ) -> FileResult<T> {
        let result = edit(self.own_file(call, fd)?)?;
        self.touch(fd)?;
        Ok(result)
    }

    /// Returns a file that this call wants to change, and refuses a real one.
    pub(crate) fn own_file(&self, call: &'static str, fd: RawFd) -> FileResult<&OpenFile> {
        if is_file(fd) { self.file(fd) } else { Err(Refusal::RealFile(call, self.find_path(fd)?).into()) }
    }

    fn touch(&self, fd: RawFd) -> FileResult<()> {
        self.set_time(&self.file(fd)?.metadata()?, self.now);
        Ok(())
    }

    /// Returns a lock of another open file that keeps this one from taking the wanted lock.
    pub(crate) fn find_conflict(&self, fd: RawFd, wanted: &RangeLock) -> FileResult<Option<RangeLock>> {
        let file = self.file(fd)?;
        let inode = find_inode(&file.metadata()?);
        for other in self.open_files.values().filter(|it| !Arc::ptr_eq(&it.range_locks, &file.range_locks)) {
            if let Some(conflict) = lock(&other.range_locks).find_conflict(wanted)
                && find_inode(&other.metadata()?) == inode
            {
                return Ok(Some(conflict));
            }
        }
        Ok(None)
    }

    /// Takes a lock, and returns false if another open file has a conflicting one.
    pub(crate) fn try_lock_range(&self, fd: RawFd, wanted: RangeLock) -> FileResult<bool> {
        let is_free = self.find_conflict(fd, &wanted)?.is_none();
        if is_free {
            lock(&self.file(fd)?.range_locks).add(wanted);
        }
        Ok(is_free)
    }

    pub(crate) fn unlock_range(&self, fd: RawFd, bytes: &Range<u64>) -> FileResult<()> {
        lock(&self.file(fd)?.range_locks).release(bytes);
        Ok(())
    }

    /// Syncs a real descriptor. In a real folder, that covers the names which the host has changed there.
    pub(crate) fn sync_real(&self, fd: RawFd) -> FileResult<()> {
        let path = self.find_path(fd)?;
        let changed = &lock(&self.attributes).changed_real_folders;
        // `rumormill_node::fs` changes the folder of the test without our knowledge.
        if changed.contains(&path) || (changed.is_empty() && path == self.sharing.real_paths.top) {
            File::open(".")?.sync_all()?;
        }
        Ok(())
    }

    pub(crate) fn create_folder(&self, place: &Place, mode: u32) -> FileResult<()> {
        let Place::Own(own) = place else { return Err(EEXIST.into()) };
        fs::create_dir(&own.on_disk)?;
        self.note_creation(own, &fs::metadata(&own.on_disk)?, mode);
        Ok(())
    }

    pub(crate) fn remove_file(&self, own: &OwnPath) -> FileResult<()> {
        fs::remove_file(&own.on_disk)?;
        self.note_new_names(own);
        Ok(())
    }

    pub(crate) fn remove_folder(&self, own: &OwnPath) -> FileResult<()> {
        fs::remove_dir(&own.on_disk)?;
        self.note_new_names(own);
        Ok(())
    }

    pub(crate) fn rename(&mut self, from: &OwnPath, to: &OwnPath, flags: u32) -> FileResult<()> {
        match flags {
            libc::RENAME_NOREPLACE if fs::exists(&from.on_disk)? && fs::exists(&to.on_disk)? => {
                return Err(EEXIST.into());
            }
            0 | libc::RENAME_NOREPLACE => fs::rename(&from.on_disk, &to.on_disk)?,
            _ => return Err(Refusal::RareFileCall("a rare flag of `renameat2`").into()),
        }

        let open_paths = self.open_files.values_mut().map(|file| &mut file.path);
        for path in open_paths.chain([&mut self.working_folder]) {
            if let Ok(rest) = path.strip_prefix(&from.absolute) {
                *path = to.absolute.components().chain(rest.components()).collect();
            }
        }
        self.note_new_names(from);
        self.note_new_names(to);
        Ok(())
    }

    pub(crate) fn list(&self, folder: &Place) -> FileResult<Contents> {
        self.to_resolver().list(folder)
    }

    /// Gives a new file or folder its permissions. Returns false if it is not new.
    fn note_creation(&self, own: &OwnPath, metadata: &Metadata, mode: u32) -> bool {
        let is_new = lock(&self.attributes).add(metadata, self.now, mode & 0o7777 & !UMASK);
        if is_new {
            self.note_new_names(own);
        }
        is_new
    }

    /// Notes that the folder of this path has changed.
    fn note_new_names(&self, own: &OwnPath) {
        match own.on_disk.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            Some(parent) => _ = fs::metadata(parent).inspect(|folder| self.set_time(folder, self.now)),
            None => {
                self.sharing.real_paths.note_wanted(&own.absolute);
                let mut attributes = lock(&self.attributes);
                attributes.changed_real_folders.extend(own.absolute.parent().map(Path::to_owned));
                attributes.own_entries.insert(own.absolute.clone());
            }
        }
    }

    pub(crate) fn to_status(&self, metadata: &Metadata) -> Status {
        lock(&self.attributes).find_status(metadata, self.device, self.now)
    }

    pub(crate) fn set_time(&self, metadata: &Metadata, time: Duration) {
        lock(&self.attributes).of(metadata, self.now).modified_at = time;
    }

    pub(crate) fn set_permissions(&self, metadata: &Metadata, mode: u32) {
        lock(&self.attributes).of(metadata, self.now).permissions = mode & 0o7777;
    }
}
