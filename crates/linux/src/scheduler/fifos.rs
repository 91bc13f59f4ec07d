//! Opening a named pipe, which waits until the other end is opened (fifo(7)).
//!
//! An attempt that blocks leaves no trace in the pipe, so two threads that both wait would never meet.
//! The tracer therefore keeps an end open for a thread that waits.

use std::ffi::OsString;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::{FileTypeExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use nix::libc;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::Node;
use super::queues::ThreadId;
use crate::ptrace::arguments::read_open_flags;
use crate::ptrace::memory::Memory;
use crate::table::{CallPath, Syscall};

/// If a thread's blocked call opens a named pipe, opens the same end for it until the call ends.
pub(super) fn hold_fifo_open(node: &mut Node, id: ThreadId, call: &Syscall) {
    let thread = node.scheduler.thread(id);
    if thread.fifo_end.is_none() {
        thread.fifo_end = open_same_end(thread.pid, call, &node.processes[&thread.pid].memory);
    }
}

/// If a thread waits to open a named pipe that the other side has used or left meanwhile, returns both ends,
/// so that its attempt succeeds.
pub(super) fn stand_in_for_fifo_partner(node: &mut Node, id: ThreadId) -> Option<File> {
    let end = node.scheduler.thread(id).fifo_end.as_ref()?;
    let mut files = [PollFd::new(end, PollFlags::IN)];
    poll(&mut files, Some(&Timespec::default())).ok()?;
    let has_had_writer = files[0].revents().intersects(PollFlags::IN | PollFlags::HUP);
    has_had_writer
        .then(|| open_end(Path::new(&format!("/proc/self/fd/{}", end.as_raw_fd())), libc::O_RDWR))?
}

fn open_same_end(pid: i32, call: &Syscall, memory: &Memory) -> Option<File> {
    let usage = call.path_call()?;
    let flags = read_open_flags(usage, memory)?;
    let CallPath { folder: folder_fd, address: path_address, .. } = call.paths(usage)[0];
    let path = PathBuf::from(OsString::from_vec(memory.read_string(path_address)?));
    let path = match path.strip_prefix("/") {
        Ok(path) => Path::new(&format!("/proc/{pid}/root")).join(path),
        Err(_) if folder_fd == libc::AT_FDCWD => Path::new(&format!("/proc/{pid}/cwd")).join(path),
        Err(_) => Path::new(&format!("/proc/{pid}/fd/{folder_fd}")).join(path),
    };
    path.metadata().ok().filter(|metadata| metadata.file_type().is_fifo())?;

    let mode = flags & libc::O_ACCMODE;
    // The end for writing can be opened without waiting only while the pipe has a reader.
    let _reader = (mode == libc::O_WRONLY).then(|| open_end(&path, libc::O_RDONLY));
    open_end(&path, mode)
}

fn open_end(path: &Path, mode: i32) -> Option<File> {
    let mut options = File::options();
    options.read(mode != libc::O_WRONLY).write(mode != libc::O_RDONLY).custom_flags(libc::O_NONBLOCK);
    options.open(path).ok()
}
