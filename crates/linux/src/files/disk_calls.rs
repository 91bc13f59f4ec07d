//! Handles the system calls of a node with a simulated disk.
//! Those with paths and those that write have modules of their own.
//!
//! The kernel carries out most calls, on real files. It never sees a sync.

use std::fs::{self, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard};

use nix::libc;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::node::program_disks::SyncOutcome;

use super::disks::{Disk, Disks, Inode, SharedDisk, SyncTarget, WHOLE_FILE, with_rights};
use super::host::SharedHost;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, Scheduler, ThreadId, fail};
use crate::system::lock;
use crate::system::proc::{find_field, read_proc};
use crate::table::{ClockKind, FileCall, StatLayout, SyncScope, Syscall};
use crate::{Incarnation, MachineOptions};

mod descriptors;
mod open_files;
mod paths;
mod socket_names;
mod writes;

pub(super) use paths::to_path;

/// What the tracer knows about the disk of its node.
#[derive(Debug)]
pub struct Mount {
    pub(super) disk: SharedDisk,
    /// The threads that wait for a sync, with its step, oldest first.
    syncs: Vec<(ThreadId, u64)>,
    /// Whether syncs end at once, because no simulator ends them.
    has_instant_syncs: bool,
    /// The addresses of shared maps that are read-only, but that mprotect(2) could make writable.
    read_only_maps: IndexSet<(Range<u64>, Inode)>,
    last_executed: Option<paths::ExecutedPath>,
    /// For each process, the number of held copies at which its descriptors were last checked.
    checked_copies: IndexMap<i32, usize>,
    pub(super) open_files: open_files::OpenFiles,
    /// The source files of Python that have been opened for reading, by the paths that the programs have
    /// used.
    pub(crate) python_sources: IndexSet<PathBuf>,
}

impl Mount {
    /// Returns whether a file has changed in this instant, and since the last call.
    pub(crate) fn take_new_change(&self) -> bool {
        std::mem::take(&mut lock(&self.disk).has_new_change)
    }

    /// Returns the folder in which the node's process begins, as it sees it.
    pub fn start_folder(&self) -> PathBuf {
        lock(&self.disk).start_folder()
    }

    /// Returns the path at which programs see a file of the project, or `None` for any other path.
    pub fn to_fixed_path(&self, path: &Path) -> Option<PathBuf> {
        lock(&self.disk).to_fixed(path)
    }

    /// Returns the real folders below which the node can change files, if it cannot do so everywhere.
    pub fn list_writable_folders(&self) -> Vec<PathBuf> {
        lock(&self.disk).list_writable_folders()
    }

    /// Mounts the disk of a node.
    ///
    /// # Errors
    /// If the node has no disk yet, and none can be created.
    pub fn new(disks: &Disks, incarnation: Incarnation, machine: &Arc<MachineOptions>) -> io::Result<Mount> {
        Ok(Mount {
            disk: disks.mount(incarnation, machine)?,
            syncs: Vec::new(),
            has_instant_syncs: false,
            read_only_maps: IndexSet::default(),
            last_executed: None,
            checked_copies: IndexMap::default(),
            open_files: open_files::OpenFiles::default(),
            python_sources: IndexSet::default(),
        })
    }

    pub(super) fn with_instant_syncs(self) -> Mount {
        Mount { has_instant_syncs: true, ..self }
    }

    /// Wakes the threads whose syncs have ended. Returns whether there were any.
    pub(crate) fn wake_synced_threads(&mut self, scheduler: &mut Scheduler) -> bool {
        let disk = lock(&self.disk);
        let count = self.syncs.len();
        self.syncs.retain(|&(id, step)| {
            let Some(outcome) = disk.volume.find_sync_outcome(step) else { return true };
            // Its process may have been killed.
            if scheduler.threads.contains_key(&id) {
                scheduler.wake(
                    id,
                    if outcome == SyncOutcome::Durable { Action::Continue } else { fail(libc::EIO) },
                );
            }
            false
        });
        self.syncs.len() < count
    }
}

/// An open file or folder of the disk.
struct OpenFile {
    inode: Inode,
    /// Its real path. That of a removed file ends with " (deleted)".
    path: PathBuf,
    real: Metadata,
}

/// The state of a descriptor.
struct Cursor {
    position: u64,
    flags: i32,
}

impl Cursor {
    fn read(thread: i32, fd: u64) -> Cursor {
        let info = read_proc(&format!("{thread}/fdinfo/{}", fd as i32));
        let field =
            |name, radix| find_field(&info, name).and_then(|text| u64::from_str_radix(text, radix).ok());
        Cursor { position: field("pos:", 10).unwrap_or(0), flags: field("flags:", 8).unwrap_or(0) as i32 }
    }

    fn is_writable(&self) -> bool {
        self.flags & libc::O_ACCMODE != libc::O_RDONLY
    }
}

/// The next action of a thread, or `None` if its call is to be treated as without a disk.
/// An error is one of the real file system.
pub(super) type Handled = io::Result<Option<Action>>;

/// Returns the link of /proc for a descriptor of a thread, or for its working directory if that is AT_FDCWD.
pub(super) fn descriptor_link(thread: i32, fd: i32) -> PathBuf {
    PathBuf::from(if fd == libc::AT_FDCWD {
        format!("/proc/{thread}/cwd")
    } else {
        format!("/proc/{thread}/fd/{fd}")
    })
}

/// Reads a link of /proc. Returns `None` if its descriptor is not open.
fn read_descriptor_link(link: &Path) -> io::Result<Option<PathBuf>> {
    match fs::read_link(link) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Err(io::Error::other(
            "the system hides the open files of a process that has changed its user; in Docker, use --cap-add SYS_PTRACE",
        )),
        result => Ok(result.ok()),
    }
}

/// A call of a node with a disk.
pub(super) struct DiskCall<'a, 'b> {
    pub(super) mount: &'a mut Mount,
    pub(super) host: &'a SharedHost,
    pub(super) caller: &'a mut Caller<'b>,
}

impl DiskCall<'_, '_> {
    pub(super) fn disk(&self) -> MutexGuard<'_, Disk> {
        lock(&self.mount.disk)
    }

    /// Tells the disk the time, and which files have been closed since the last call.
    pub(super) fn catch_up(&mut self) -> io::Result<()> {
        self.disk().volume.set_time(self.caller.process().clock.read(ClockKind::Wall));
        self.report_closed_files()
    }

    pub(super) fn handle_file_call(&mut self, request: FileCall) -> Handled {
        match request {
            FileCall::Change(fd, attribute) => self.change_attribute(fd, attribute),
            _ if self.caller.is_retry => Ok(None),
            FileCall::Stat { fd, address } => {
                let words =
                    self.find_open_file(fd)?.map(|file| self.disk().stat(&file.real, StatLayout::Stat));
                Ok(words.map(|words| self.caller.answer_words(address, &words)))
            }
            FileCall::Space { fd, address } => Ok(self
                .find_open_file(fd)?
                .map(|file| self.caller.answer_words(address, &self.disk().statfs(&file.path)))),
            FileCall::List { fd, address, capacity } => self.list_folder(fd, address, capacity),
            FileCall::WorkingFolder { address, capacity } => {
                Ok(self.answer_working_folder(address, capacity))
            }
            FileCall::SetFlags { fd, flags } => self.handle_new_flags(fd, flags),
            FileCall::Truncate { fd, size } => self.truncate(fd, size),
            FileCall::Allocate { fd, mode, start, length } => self.allocate(fd, mode, start, length),
            FileCall::Sync(fd, scope) => self.handle_file_sync(fd, scope),
            FileCall::SyncAll => self.begin_sync(SyncTarget::Everything, &[], 0),
            FileCall::SyncRange { fd, start, length, flags } => {
                self.handle_range_sync(fd, start, length, flags)
            }
            FileCall::Map { fd, length, protection, flags } => self.handle_map(fd, length, protection, flags),
            FileCall::Unprotect { address, length } => {
                Ok(self.handle_unprotect(address..address.saturating_add(length)))
            }
            FileCall::SyncMap { address, length, flags } => self.handle_map_sync(address, length, flags),
        }
    }

    /// Returns the file of a descriptor, or `None` if that is not on the disk.
    fn find_open_file(&mut self, fd: u64) -> io::Result<Option<OpenFile>> {
        // The names of pipes and sockets are cached.
        if (fd as i32) < 0 || self.caller.process().file_names.is_known_stream(fd as u32) {
            return Ok(None);
        }

        let link = descriptor_link(self.caller.tracee.0, fd as i32);
        let Some(path) = read_descriptor_link(&link)?.filter(|path| path.starts_with(self.disk().root()))
        else {
            return Ok(None);
        };

        let real = fs::metadata(link)?;
        Ok(Some(OpenFile { inode: self.disk().inode(real.ino()), path, real }))
    }

    fn answer_working_folder(&mut self, address: u64, capacity: u64) -> Option<Action> {
        let link = descriptor_link(self.caller.tracee.0, libc::AT_FDCWD);
        let folder = fs::read_link(&link).ok().filter(|folder| folder.exists())?;
        let mut text =
            match self.caller.process().root.as_ref().and_then(|root| folder.strip_prefix(root).ok()) {
                Some(rest) => [b"/", rest.as_os_str().as_encoded_bytes()].concat(),
                None => self.disk().to_virtual(&folder)?,
            };
        text.push(0);
        Some(if text.len() as u64 <= capacity {
            self.caller.answer(address, &text)
        } else {
            fail(libc::ERANGE)
        })
    }

    fn list_folder(&mut self, fd: u64, address: u64, capacity: u64) -> Handled {
        let folder = self.find_open_file(fd)?.filter(|folder| folder.real.is_dir() && folder.path.exists());
        let Some(folder) = folder else { return Ok(None) };
        let position = Cursor::read(self.caller.tracee.0, fd).position;

        // The program needs no right to search the folder, but the disk looks at each entry.
        let listing = with_rights(&folder.path, 0o500, || {
            self.disk().list(&folder.path, position, capacity as u32 as usize)
        })?;
        let Some((records, next)) = listing else { return Ok(Some(fail(libc::EINVAL))) };
        let moved = if next == position {
            Ok(next)
        } else {
            self.caller.execute(Syscall::new(libc::SYS_lseek, &[fd, next]))
        };
        Ok(Some(moved.map_or_else(|action| action, |_| self.caller.answer(address, &records))))
    }

    fn handle_file_sync(&mut self, fd: u64, scope: SyncScope) -> Handled {
        let thread = self.caller.tracee.0;
        let file = self.find_open_file(fd)?;
        let is_stored = || {
            fs::metadata(descriptor_link(thread, fd as i32)).is_ok_and(|real| real.is_file() || real.is_dir())
        };

        let mut path = file.as_ref().map_or_default(|file| file.path.clone());
        let target = match file {
            Some(file) if !file.real.is_file() && !file.real.is_dir() => return Ok(None),
            Some(_) if Cursor::read(thread, fd).flags & libc::O_PATH != 0 => {
                return Ok(Some(fail(libc::EBADF)));
            }
            Some(_) if scope == SyncScope::FileSystem => SyncTarget::Everything,
            Some(file) if scope == SyncScope::Data => SyncTarget::Data(vec![(file.inode, WHOLE_FILE)]),
            Some(file) => SyncTarget::Inodes(vec![(file.inode, WHOLE_FILE)]),
            None if !is_stored() => return Ok(None),
            None if Cursor::read(thread, fd).is_writable() => return Ok(None),
            // A folder of the machine may be the parent of a private name, as /tmp is.
            None if scope == SyncScope::FileSystem => SyncTarget::Everything,
            None => {
                path = fs::read_link(descriptor_link(thread, fd as i32)).unwrap_or_default();
                let Some(private) = self.disk().find_private_part(&path) else { return Ok(None) };
                SyncTarget::Inodes(vec![(private, WHOLE_FILE)])
            }
        };

        self.begin_sync(target, &[&path], 0)
    }

    /// Begins a sync of these real paths, and suspends the thread until it is over.
    /// If it succeeds, the call returns `result`.
    fn begin_sync(&mut self, target: SyncTarget, paths: &[&Path], result: u64) -> Handled {
        let step = self.disk().begin_sync(target, paths)?;
        if self.mount.has_instant_syncs {
            self.disk().end_sync(SyncOutcome::Durable);
            return Ok(Some(Action::Return(result.cast_signed())));
        }

        self.mount.syncs.push((self.caller.id, step));
        Ok(Some(self.caller.wait_for_sync(result)))
    }
}
