//! Handles the system calls of a node with a simulated disk. Those with paths and those that write have modules of their own.
//!
//! The kernel carries out most calls, on real files. It never sees a sync.

use std::fs::{self, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::MutexGuard;

use nix::libc;
use rumormill_core::base::hash::{IndexMap, IndexSet};
use rumormill_core::internal::SyncOutcome;

use super::Ptracer;
use crate::calls::{PathUse, StatLayout, Syscall};
use crate::files::disks::{Disk, Inode, SharedDisk, SyncTarget, WHOLE_FILE};
use crate::files::host::IpcKind;
use crate::machine::clocks::ClockKind;
use crate::ptrace::tracee::TraceStop;
use crate::scheduler::queues::{Action, ThreadId, WaitKind};
use crate::system::lock;
use crate::system::proc::{find_field, read_proc};

mod descriptors;
mod open_files;
mod paths;
mod socket_names;
mod writes;

pub(super) use paths::to_path;

/// What the tracer knows about the disk of its node.
#[derive(Debug)]
pub struct Mount {
    disk: SharedDisk,
    /// The threads that wait for a sync, with its step, oldest first.
    syncs: Vec<(ThreadId, u64)>,
    /// The addresses of shared maps that are read-only, but that mprotect(2) could make writable.
    read_only_maps: IndexSet<(Range<u64>, Inode)>,
    last_executed: Option<paths::ExecutedPath>,
    /// For each process, the number of held copies at which its descriptors were last checked.
    checked_copies: IndexMap<i32, usize>,
    open_files: open_files::OpenFiles,
}

impl Mount {
    /// Returns the real path of the folder in which the node's process begins.
    pub fn start_folder(&self) -> PathBuf {
        lock(&self.disk).start_folder()
    }

    /// Mounts the disk of a node.
    ///
    /// # Errors
    /// If the node has no disk yet, and none can be created.
    pub fn new(disks: &crate::Disks, incarnation: crate::Incarnation) -> io::Result<Mount> {
        Ok(Mount {
            disk: disks.mount(incarnation)?,
            syncs: Vec::new(),
            read_only_maps: IndexSet::default(),
            last_executed: None,
            checked_copies: IndexMap::default(),
            open_files: open_files::OpenFiles::default(),
        })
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

/// The next action of a thread, or `None` if its call is to be treated as without a disk. An error is one of the real file system.
type Handled = io::Result<Option<Action>>;

/// The result of a call that has succeeded, or else the next action of its thread.
type Executed = Result<u64, Action>;

fn fail(errno: i32) -> Action {
    Action::Return((-errno).into())
}

/// Returns the link of /proc for a descriptor of a thread, or for its working directory if that is AT_FDCWD.
fn descriptor_link(thread: i32, fd: i32) -> PathBuf {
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

impl Ptracer {
    fn mount(&mut self) -> &mut Mount {
        self.mount.as_mut().expect("the node has a disk")
    }

    fn disk(&self) -> MutexGuard<'_, Disk> {
        lock(&self.mount.as_ref().expect("the node has a disk").disk)
    }

    /// Returns the kernel's id of a thread.
    fn real_id(&self, id: ThreadId) -> i32 {
        self.scheduler.threads[&id].tracee.0
    }

    /// Handles a call that may concern the disk. Returns `None` if it is to be treated like any other call.
    pub(super) fn handle_disk_call(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        self.mount.as_ref()?;
        let now = self.environment(id).clock.read(ClockKind::Wall);
        self.disk().set_time(now);
        if let Err(error) = self.report_closed_files(&call) {
            return Some(self.fail_for_real(error));
        }
        let is_retry = self.scheduler.thread(id).pending.is_some();
        let result = match call.to_path_call() {
            Some((usage, paths)) => self.handle_disk_path_call(id, call, usage, &paths).and_then(|action| {
                if matches!(usage, PathUse::Open(_)) && action == Some(Action::Continue) {
                    self.note_opened(id, call.open_flags(usage))?;
                }
                Ok(action)
            }),
            None if is_retry => return None,
            None => self.handle_call_without_path(id, call),
        };
        // Without the disk these calls would not have stopped, and would not be attempted.
        let is_passed = (call.number == libc::SYS_mmap
            || (call.number == libc::SYS_write && self.sockets.is_none()))
            && !call.is_trapped();
        match result {
            Ok(action) => action.or(is_passed.then_some(Action::Continue)),
            Err(error) => Some(self.fail_for_real(error)),
        }
    }

    /// Ends a call after an error of the real file system, which also ends the run.
    fn fail_for_real(&mut self, error: io::Error) -> Action {
        self.disk().error.get_or_insert(error);
        fail(libc::EIO)
    }

    fn handle_call_without_path(&mut self, id: ThreadId, call: Syscall) -> Handled {
        let [first, second, third, ..] = call.arguments;
        match call.number {
            libc::SYS_write
            | libc::SYS_writev
            | libc::SYS_pwrite64
            | libc::SYS_pwritev
            | libc::SYS_pwritev2 => self.handle_write(id, call),
            libc::SYS_sendfile | libc::SYS_splice | libc::SYS_copy_file_range => self.handle_copy(id, call),
            libc::SYS_ftruncate | libc::SYS_fallocate => self.handle_allocation(id, call),
            libc::SYS_mmap => self.handle_map(id, call),
            libc::SYS_mprotect => Ok(self.handle_unprotect(first..first.saturating_add(second))),
            libc::SYS_msync => self.handle_map_sync(id, call),
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_syncfs => self.handle_file_sync(id, call),
            libc::SYS_sync => self.begin_sync(id, &call, SyncTarget::Everything, 0),
            libc::SYS_sync_file_range => self.handle_range_sync(id, call),
            libc::SYS_fcntl if second as i32 == libc::F_SETFL => self.handle_new_flags(id, call),
            libc::SYS_fstat | libc::SYS_fstatfs => {
                let Some(file) = self.find_open_file(id, first)? else { return Ok(None) };
                let is_stat = call.number == libc::SYS_fstat;
                let words = if is_stat {
                    self.disk().stat(&file.real, StatLayout::Stat)
                } else {
                    self.disk().statfs()
                };
                Ok(Some(self.answer_words(id, second, &words)))
            }
            libc::SYS_fchmod | libc::SYS_fchown => {
                if let Some(file) = self.find_open_file(id, first)? {
                    self.disk().mark_changed(file.inode);
                }
                Ok(None)
            }
            libc::SYS_getdents64 => self.list_disk_folder(id, call),
            libc::SYS_getsockname | libc::SYS_getpeername => Ok(self.answer_socket_name(id, call)),
            libc::SYS_getcwd => Ok(self.answer_working_folder(id, first, second)),
            libc::SYS_setuid | libc::SYS_setreuid | libc::SYS_setresuid => {
                let user = if call.number == libc::SYS_setuid { first } else { second } as u32;
                if user != 0 && user != u32::MAX {
                    self.disk().hand_over_to(user)?;
                }
                Ok(None)
            }
            libc::SYS_shmget => Ok(Some(self.get_ipc_object(id, call, IpcKind::Segment, third as i32))),
            libc::SYS_semget => Ok(Some(self.get_ipc_object(id, call, IpcKind::Semaphores, third as i32))),
            libc::SYS_msgget => Ok(Some(self.get_ipc_object(id, call, IpcKind::Queue, second as i32))),
            _ => Ok(None),
        }
    }

    /// Returns the file of a descriptor, or `None` if that is not on the disk.
    fn find_open_file(&mut self, id: ThreadId, fd: u64) -> io::Result<Option<OpenFile>> {
        // The names of pipes and sockets are cached.
        if (fd as i32) < 0 || self.environment(id).file_names.is_known_stream(fd as u32) {
            return Ok(None);
        }
        let link = descriptor_link(self.real_id(id), fd as i32);
        let Some(path) = read_descriptor_link(&link)?.filter(|path| path.starts_with(self.disk().root()))
        else {
            return Ok(None);
        };
        let real = fs::metadata(link)?;
        Ok(Some(OpenFile { inode: self.disk().inode(real.ino()), path, real }))
    }

    /// Lets the kernel carry out `call` in place of the thread's own, which must not block. The thread keeps its arguments.
    fn execute(&mut self, id: ThreadId, original: &Syscall, call: &Syscall) -> Executed {
        let tracee = self.scheduler.thread(id).tracee;
        if call != original {
            tracee.replace_call(call);
        }
        tracee.resume_until_call(0);
        let stop = self.watchdog.wait(tracee);
        let (TraceStop::Syscall, Some(registers)) = (stop, tracee.registers()) else {
            return Err(self.handle_stop(id, stop));
        };
        if call != original {
            tracee.replace_call(original);
        }
        if registers.rax.cast_signed() < 0 { Err(Action::Continue) } else { Ok(registers.rax) }
    }

    fn answer(&mut self, id: ThreadId, address: u64, bytes: &[u8]) -> Action {
        let written = self.environment(id).memory.write(address, bytes);
        written.map_or(fail(libc::EFAULT), |()| Action::Return(bytes.len() as i64))
    }

    fn answer_words(&mut self, id: ThreadId, address: u64, words: &[u64]) -> Action {
        self.environment(id)
            .memory
            .write_words(address, words)
            .map_or(fail(libc::EFAULT), |()| Action::Return(0))
    }

    fn answer_working_folder(&mut self, id: ThreadId, address: u64, capacity: u64) -> Option<Action> {
        let link = descriptor_link(self.real_id(id), libc::AT_FDCWD);
        let folder = fs::read_link(&link).ok().filter(|folder| folder.exists())?;
        let mut text = self.disk().to_virtual(&folder)?;
        text.push(0);
        Some(if text.len() as u64 <= capacity { self.answer(id, address, &text) } else { fail(libc::ERANGE) })
    }

    fn list_disk_folder(&mut self, id: ThreadId, call: Syscall) -> Handled {
        let [fd, address, capacity, ..] = call.arguments;
        let folder =
            self.find_open_file(id, fd)?.filter(|folder| folder.real.is_dir() && folder.path.exists());
        let Some(folder) = folder else { return Ok(None) };
        let position = Cursor::read(self.real_id(id), fd).position;
        let listing = self.disk().list(&folder.path, position, capacity as u32 as usize)?;
        let Some((records, next)) = listing else { return Ok(Some(fail(libc::EINVAL))) };
        let moved = if next == position {
            Ok(next)
        } else {
            self.execute(id, &call, &Syscall::new(libc::SYS_lseek, &[fd, next]))
        };
        Ok(Some(moved.map_or_else(|action| action, |_| self.answer(id, address, &records))))
    }

    /// Finds or creates a System V object. Each node has keys of its own, as if it were a machine.
    fn get_ipc_object(&mut self, id: ThreadId, call: Syscall, kind: IpcKind, flags: i32) -> Action {
        let key = call.arguments[0] as i32;
        let known = self.disk().ipc_ids.get(&(kind, key)).copied();
        let exclusive = libc::IPC_CREAT | libc::IPC_EXCL;
        match known.filter(|object| key != libc::IPC_PRIVATE && kind.has_id(*object)) {
            Some(_) if flags & exclusive == exclusive => return fail(libc::EEXIST),
            Some(object) => return Action::Return(object.into()),
            None if key != libc::IPC_PRIVATE && flags & libc::IPC_CREAT == 0 => return fail(libc::ENOENT),
            None => {}
        }
        match self.execute(id, &call, &call.with_argument(0, libc::IPC_PRIVATE as u64)) {
            Ok(object) => {
                let mut disk = self.disk();
                disk.ipc_ids.insert((kind, key), object as i32);
                disk.ipc_objects.add_object(kind, libc::IPC_PRIVATE, object as i32);
                Action::Continue
            }
            Err(action) => action,
        }
    }

    fn handle_file_sync(&mut self, id: ThreadId, call: Syscall) -> Handled {
        let (thread, fd) = (self.real_id(id), call.arguments[0]);
        let file = self.find_open_file(id, fd)?;
        let is_stored = || {
            fs::metadata(descriptor_link(thread, fd as i32)).is_ok_and(|real| real.is_file() || real.is_dir())
        };
        let target = match file {
            Some(file) if !file.real.is_file() && !file.real.is_dir() => return Ok(None),
            Some(_) if Cursor::read(thread, fd).flags & libc::O_PATH != 0 => {
                return Ok(Some(fail(libc::EBADF)));
            }
            Some(_) if call.number == libc::SYS_syncfs => SyncTarget::Everything,
            Some(file) if call.number == libc::SYS_fdatasync => {
                SyncTarget::Data(vec![(file.inode, WHOLE_FILE)])
            }
            Some(file) => SyncTarget::Inodes(vec![(file.inode, WHOLE_FILE)]),
            None if !is_stored() => return Ok(None),
            None if Cursor::read(thread, fd).is_writable() => return Ok(None),
            // A folder of the machine may be the parent of a private name, as /tmp is.
            None if call.number == libc::SYS_syncfs => SyncTarget::Everything,
            None => {
                let parent = fs::read_link(descriptor_link(thread, fd as i32)).unwrap_or_default();
                let Some(private) = self.disk().find_private_part(&parent) else { return Ok(None) };
                SyncTarget::Inodes(vec![(private, WHOLE_FILE)])
            }
        };
        self.begin_sync(id, &call, target, 0)
    }

    /// Begins a sync, and suspends the thread until it is over. If it succeeds, the call returns `result`.
    fn begin_sync(&mut self, id: ThreadId, call: &Syscall, target: SyncTarget, result: u64) -> Handled {
        let step = self.disk().begin_sync(target)?;
        self.mount().syncs.push((id, step));
        let thread = self.scheduler.thread(id);
        thread.tracee.set_result(result.cast_signed());
        thread.polls.count_wait(call, None);
        Ok(Some(self.scheduler.wait(id, WaitKind::Sync, None)))
    }

    /// Wakes the threads whose syncs have ended. Returns whether there were any.
    pub fn wake_synced_threads(&mut self) -> bool {
        let Some(mount) = &mut self.mount else { return false };
        let (disk, count) = (lock(&mount.disk), mount.syncs.len());
        mount.syncs.retain(|&(id, step)| {
            let Some(outcome) = disk.find_sync_outcome(step) else { return true };
            // Its process may have been killed.
            if self.scheduler.threads.contains_key(&id) {
                self.scheduler.wake(
                    id,
                    if outcome == SyncOutcome::Durable { Action::Continue } else { fail(libc::EIO) },
                );
            }
            false
        });
        mount.syncs.len() < count
    }
}
