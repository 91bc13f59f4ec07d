//! Open files of a template. Each fork gets its own copy of each file, in the same state.

use std::io;

use nix::libc;

use crate::ptrace::memory::Memory;
use crate::ptrace::tracee::Injection;
use crate::system::proc::{find_field, read_proc};
use crate::table::Syscall;

/// An open file of a template.
/// Each fork opens it again, because processes that share an open file also share its position.
pub(super) struct OpenFile {
    fd: u64,
    kind: FileKind,
    flags: u64,
}

#[derive(Clone, Copy)]
enum FileKind {
    /// A regular file, a folder or a device such as /dev/null, with its offset.
    Regular(u64),
    /// An eventfd, with the value of its counter.
    EventFd(u64),
}

impl OpenFile {
    /// Reads the state of a file descriptor from /proc. Returns `None` if a fork cannot get its own copy.
    pub(super) fn from_proc(pid: i32, fd: u64) -> Option<OpenFile> {
        let path = format!("/proc/{pid}/fd/{fd}");
        let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
        let field = |name: &str| find_field(&fdinfo, name);
        let flags = u64::from_str_radix(field("flags:")?, 8).ok()?;
        let target = std::fs::read_link(&path).ok()?;
        if target.as_os_str() == "anon_inode:[eventfd]" {
            const EVENTFD_FLAGS: u64 = (libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) as u64;
            let is_semaphore = field("eventfd-semaphore:").is_some_and(|text| text != "0");
            let value = u64::from_str_radix(field("eventfd-count:")?, 16).ok()?;
            let kind = FileKind::EventFd(value);
            return (!is_semaphore).then_some(OpenFile { fd, kind, flags: flags & EVENTFD_FLAGS });
        }

        let kind = FileKind::Regular(field("pos:")?.parse().ok()?);
        // Pipes and sockets have no path, and files in /proc may describe the template.
        (target.is_absolute() && !target.starts_with("/proc")).then_some(OpenFile { fd, kind, flags })
    }

    pub(super) fn is_seekable(&self) -> bool {
        matches!(self.kind, FileKind::Regular(_))
    }

    /// Makes a fork replace the descriptor that it has inherited with one of its own.
    pub(super) fn reopen(&self, fork: &mut Injection, memory: &Memory) -> io::Result<()> {
        const O_CLOEXEC: u64 = libc::O_CLOEXEC as u64;
        let new_fd = match self.kind {
            FileKind::Regular(_) => {
                // This path is a link.
                open(
                    &format!("/proc/self/fd/{}", self.fd),
                    self.flags & !(libc::O_NOFOLLOW as u64),
                    fork,
                    memory,
                )?
            }
            FileKind::EventFd(value) => fork.call(&Syscall::new(libc::SYS_eventfd2, &[value, self.flags]))?,
        };

        fork.call(&Syscall::new(libc::SYS_dup3, &[new_fd as u64, self.fd, self.flags & O_CLOEXEC]))?;
        fork.call(&Syscall::new(libc::SYS_close, &[new_fd as u64]))?;
        if let FileKind::Regular(offset @ 1..) = self.kind {
            fork.call(&Syscall::new(libc::SYS_lseek, &[self.fd, offset]))?;
        }
        Ok(())
    }
}

/// Makes a fork open a file, and returns the descriptor.
pub(super) fn open(path: &str, flags: u64, fork: &mut Injection, memory: &Memory) -> io::Result<i64> {
    let path = fork.put_on_stack(memory, format!("{path}\0").as_bytes())?;
    fork.call(&Syscall::new(libc::SYS_open, &[path.address, flags]))
}
