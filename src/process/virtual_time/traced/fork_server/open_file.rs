//! Open files of a [template](super). Each fork gets its own copy of each file, in the same state.

use std::io;

use nix::libc;

use crate::process::process_tree::{find_field, read_proc};
use crate::process::virtual_time::traced::calls::Syscall;
use crate::process::virtual_time::traced::memory::Memory;
use crate::process::virtual_time::traced::tracee::StoppedBeforeCall;

/// An open file of a template. Each fork opens it again, because processes that share an open file also share its position.
pub(super) struct OpenFile {
    pub(super) fd: u64,
    pub(super) kind: FileKind,
    pub(super) flags: u64,
}

#[derive(Clone, Copy)]
pub(super) enum FileKind {
    /// A regular file, with its offset.
    Regular(u64),
    /// An eventfd, with the value of its counter.
    EventFd(u64),
}

impl OpenFile {
    /// Reads the state of a file descriptor from /proc. Returns `None` unless it is a regular file or a non-semaphore eventfd.
    pub(super) fn from_proc(pid: i32, fd: u64) -> Option<OpenFile> {
        let path = format!("/proc/{pid}/fd/{fd}");
        let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
        let field = |name: &str| find_field(&fdinfo, name);
        let flags = u64::from_str_radix(field("flags:")?, 8).ok()?;
        if std::fs::read_link(&path).ok()?.as_os_str() == "anon_inode:[eventfd]" {
            const EVENTFD_FLAGS: u64 = (libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) as u64;
            let is_semaphore = field("eventfd-semaphore:").is_some_and(|text| text != "0");
            let value = u64::from_str_radix(field("eventfd-count:")?, 16).ok()?;
            let kind = FileKind::EventFd(value);
            return (!is_semaphore).then_some(OpenFile { fd, kind, flags: flags & EVENTFD_FLAGS });
        }
        let kind = FileKind::Regular(field("pos:")?.parse().ok()?);
        std::fs::metadata(path).ok()?.is_file().then_some(OpenFile { fd, kind, flags })
    }

    /// Makes a process open `path` with the descriptor and the flags of this file.
    pub(super) fn open(&self, path: &str, process: &StoppedBeforeCall, memory: &Memory) -> io::Result<()> {
        let address = process.tracee.scratch_address(path.len() + 1);
        memory.write(address, format!("{path}\0").as_bytes())?;
        self.replace(&Syscall::new(libc::SYS_open, &[address, self.flags]), process)
    }

    /// Injects `call`, which must return a new file descriptor, and moves that descriptor to `self.fd`.
    pub(super) fn replace(&self, call: &Syscall, process: &StoppedBeforeCall) -> io::Result<()> {
        const O_CLOEXEC: u64 = libc::O_CLOEXEC as u64;
        let new_fd = process.inject_call(call)?.cast_unsigned();
        process.inject_call(&Syscall::new(libc::SYS_dup3, &[new_fd, self.fd, self.flags & O_CLOEXEC]))?;
        process.inject_call(&Syscall::new(libc::SYS_close, &[new_fd]))?;
        Ok(())
    }
}
