//! Keeps the calls without a path away from the machine's files.
//!
//! A process that reads a private file without a copy has the original open. Before the file changes, by any
//! route, it gets its copy, and each such descriptor is opened again for that copy.

use std::os::unix::ffi::OsStrExt as _;
use std::{fs, io};

use nix::libc;
use rumormill_node::node::file_operation::FileCall;

use super::{Cursor, DiskCall, Handled, descriptor_link};
use crate::files::disks::{Errno, Found, Inode, to_errno, with_rights};
use crate::ptrace::tracee::RESTART_ALWAYS;
use crate::scheduler::queues::{Action, fail};
use crate::system::proc::list_ids;
use crate::table::{Attribute, CallPath, PathCall, Syscall};

impl DiskCall<'_, '_> {
    /// Handles a call that changes or locks a file through any descriptor.
    /// If that has the original open, the call begins again.
    pub(super) fn change_attribute(&mut self, fd: u64, attribute: Attribute) -> Handled {
        if let Some(action) = self.guard_descriptor(fd as i32, attribute) {
            return Ok(Some(action));
        }
        if attribute == Attribute::Lock && !self.caller.is_retry {
            self.note_lock(fd)?;
        }

        if attribute == Attribute::Rights
            && let Some(file) = self.find_open_file(fd)?
        {
            self.disk().volume.mark_changed(file.inode);
        }
        Ok(None)
    }

    /// Tells the observers of a call of flock(2).
    fn note_lock(&mut self, fd: u64) -> io::Result<()> {
        let call = match self.caller.call.arguments[1] as i32 & !libc::LOCK_NB {
            libc::LOCK_EX => FileCall::Lock,
            libc::LOCK_SH => FileCall::LockShared,
            libc::LOCK_UN => FileCall::Unlock,
            _ => return Ok(()),
        };

        if let Some(file) = self.find_open_file(fd)? {
            self.disk().note_operation(call, &[&file.path], None);
        }
        Ok(())
    }

    fn guard_descriptor(&mut self, fd: i32, attribute: Attribute) -> Option<Action> {
        if fd < 0 {
            return None;
        }

        let argument = CallPath::of_descriptor(fd);
        let target = match self.find_target(argument, b"") {
            Ok(target) => target,
            Err(errno) => return Some(fail(errno)),
        };
        if attribute == Attribute::OfFileSystem {
            let is_private = target.place.is_on_disk || matches!(target.place.found, Found::Stub(_));
            return is_private.then(|| fail(libc::EOPNOTSUPP));
        }

        let Some(file) = self.find_lent_file(fd) else {
            if target.place.is_on_disk || attribute == Attribute::Lock {
                return None;
            }
            return self.check_change_of_machine(PathCall::SetAttributes, &[target]).err().map(fail);
        };

        let copied = self.disk().copy_up(file, &target.place.real);
        Some(copied.and_then(|()| self.reopen(fd, file)).map_or_else(fail, |()| Action::Continue))
    }

    fn find_lent_file(&self, fd: i32) -> Option<Inode> {
        let link = descriptor_link(self.caller.tracee.0, fd);
        self.disk().find_lent(&link, &fs::metadata(&link).ok()?)
    }

    /// Reopens the descriptors of a thread's process whose files have got a copy.
    /// Returns whether there were any.
    pub(in crate::files) fn reopen_copied_files(&mut self) -> bool {
        let count = self.disk().count_held_copies();
        let pid = self.caller.pid;
        if count == 0 || self.mount.checked_copies.insert(pid, count) == Some(count) {
            return false;
        }

        let mut has_reopened = false;
        for fd in list_ids(&format!("/proc/{}/fd", self.caller.tracee.0)).unwrap_or_default() {
            if let Some(file) = self.find_lent_file(fd)
                && self.disk().find_held_copy(file).is_some()
            {
                // If this fails, the descriptor still reads the original.
                // Each change through it is checked again.
                _ = self.reopen(fd, file);
                has_reopened = true;
            }
        }
        has_reopened
    }

    /// Makes a descriptor refer to the copy of its file, at the same position.
    /// The thread begins its call again when it resumes.
    fn reopen(&mut self, fd: i32, file: Inode) -> Result<(), Errno> {
        let copy = self.disk().find_held_copy(file).ok_or(libc::EIO)?;
        let Cursor { position, flags, .. } = Cursor::read(self.caller.tracee.0, fd as u64);
        self.caller.tracee.postpone_call(RESTART_ALWAYS);
        let open = Syscall::new(libc::SYS_open, &[0, flags as u64]);
        let (open, stack) = self.caller.place_on_stack(open, &[(0, copy.as_os_str().as_bytes().to_vec())])?;
        let opened = with_rights(&copy, 0o444, || {
            let result = self.caller.run_undisturbed(&open);
            u64::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))
        });

        drop(stack);
        let new_fd = opened.map_err(to_errno)?;
        self.caller.run_undisturbed(&Syscall::new(libc::SYS_lseek, &[new_fd, position]));
        let arguments = [new_fd, fd as u64, (flags & libc::O_CLOEXEC) as u64];
        let result = self.caller.run_undisturbed(&Syscall::new(libc::SYS_dup3, &arguments));
        self.caller.run_undisturbed(&Syscall::new(libc::SYS_close, &[new_fd]));
        if result < 0 { Err(-result as Errno) } else { Ok(()) }
    }
}
