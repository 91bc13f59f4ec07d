//! Keeps the calls without a path away from the machine's files.
//!
//! A process that reads a private file without a copy has the original open. Before the file changes, by any route, it gets its copy, and
//! each such descriptor is opened again for that copy.

use std::os::unix::ffi::OsStrExt as _;
use std::{fs, io};

use nix::libc;

use super::{Cursor, descriptor_link, fail};
use crate::Gap;
use crate::calls::{CallPath, PathUse, Syscall};
use crate::files::disks::{Errno, Found, Inode, to_errno, with_rights};
use crate::ptrace::tracee::RESTART_ALWAYS;
use crate::scheduler::queues::{Action, ThreadId};
use crate::tracer::Ptracer;

impl Ptracer {
    /// Refuses a call of a node with a disk, or lets it begin again with private descriptors. Returns `None` if it may go on.
    pub(crate) fn guard_descriptors(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        self.mount.as_ref()?;
        if let Some(errno) = call.find_refusal() {
            if let Some(name) = call.gap_name().filter(|_| errno == libc::EPERM) {
                self.add_gap(Gap::Named(name));
            }
            return Some(fail(errno));
        }
        if self.scheduler.thread(id).pending.is_none() && self.reopen_copied_files(id) {
            return Some(Action::Continue);
        }
        let fd = call.arguments[0] as i32;
        if fd < 0 || !(call.changes_attributes() || call.is_file_system_request()) {
            return None;
        }
        let argument = CallPath::of_descriptor(fd);
        let target = match self.find_target(id, argument, b"") {
            Ok(target) => target,
            Err(errno) => return Some(fail(errno)),
        };
        if call.is_file_system_request() {
            let is_private = target.place.is_on_disk || matches!(target.place.found, Found::Stub(_));
            return is_private.then(|| fail(libc::EOPNOTSUPP));
        }
        let Some(file) = self.find_lent_file(id, fd) else {
            if !target.place.is_on_disk && call.number != libc::SYS_flock {
                self.note_change_of_machine(id, PathUse::SetAttributes, 0, &[target]);
            }
            return None;
        };
        let copied = self.disk().copy_up(file, &target.place.real);
        Some(copied.and_then(|()| self.reopen(id, fd, file)).map_or_else(fail, |()| Action::Continue))
    }

    fn find_lent_file(&self, id: ThreadId, fd: i32) -> Option<Inode> {
        let link = descriptor_link(self.real_id(id), fd);
        self.disk().find_lent(&link, &fs::metadata(&link).ok()?)
    }

    /// Reopens the descriptors of a thread's process whose files have got a copy. Returns whether there were any.
    fn reopen_copied_files(&mut self, id: ThreadId) -> bool {
        let (count, pid) = (self.disk().count_held_copies(), self.scheduler.threads[&id].pid);
        if count == 0 || self.mount().checked_copies.insert(pid, count) == Some(count) {
            return false;
        }
        let entries = fs::read_dir(format!("/proc/{}/fd", self.real_id(id))).into_iter().flatten().flatten();
        let fds: Vec<i32> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
        let mut has_reopened = false;
        for fd in fds {
            if let Some(file) = self.find_lent_file(id, fd)
                && self.disk().find_held_copy(file).is_some()
            {
                // If this fails, the descriptor still reads the original. Each change through it is checked again.
                _ = self.reopen(id, fd, file);
                has_reopened = true;
            }
        }
        has_reopened
    }

    /// Makes a descriptor refer to the copy of its file, at the same position. The thread begins its call again when it resumes.
    fn reopen(&mut self, id: ThreadId, fd: i32, file: Inode) -> Result<(), Errno> {
        let copy = self.disk().find_held_copy(file).ok_or(libc::EIO)?;
        let Cursor { position, flags, .. } = Cursor::read(self.real_id(id), fd as u64);
        self.scheduler.thread(id).tracee.postpone_call(RESTART_ALWAYS);
        let open = Syscall::new(libc::SYS_open, &[0, flags as u64]);
        let (open, stack) = self.place_on_stack(id, open, &[(0, copy.as_os_str().as_bytes().to_vec())])?;
        let opened = with_rights(&copy, 0o444, || {
            let result = self.run_undisturbed(id, &open);
            u64::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))
        });
        drop(stack);
        let new_fd = opened.map_err(to_errno)?;
        self.run_undisturbed(id, &Syscall::new(libc::SYS_lseek, &[new_fd, position]));
        let arguments = [new_fd, fd as u64, (flags & libc::O_CLOEXEC) as u64];
        let result = self.run_undisturbed(id, &Syscall::new(libc::SYS_dup3, &arguments));
        self.run_undisturbed(id, &Syscall::new(libc::SYS_close, &[new_fd]));
        if result < 0 { Err(-result as Errno) } else { Ok(()) }
    }
}
