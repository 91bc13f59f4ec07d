//! Follows the descriptors that matter to the disk: those with O_DIRECT, and those of files for which a close
//! has an effect.
//!
//! A file is closed with the last copy of its descriptor, also by an exit or an exec.
//! So the tracer does not count calls, but looks in /proc.

use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt as _;
use std::{fs, io};

use nix::libc;
use rumormill_node::base::hash::IndexSet;

use super::{DiskCall, Handled, OpenFile, descriptor_link};
use crate::files::disks::Inode;
use crate::scheduler::queues::Action;
use crate::system::proc::list_ids;
use crate::table::{FileCall, Owner};

/// A descriptor by the real id of its process, and the file that it was opened for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Descriptor {
    pid: i32,
    fd: i32,
    file: Inode,
    /// The device and the number of the real file.
    real: (u64, u64),
}

#[derive(Debug, Default)]
pub(in crate::files) struct OpenFiles {
    watched: IndexSet<Descriptor>,
    /// Whether a descriptor has been closed since `watched` was checked.
    has_closed: bool,
    /// The kernel never sees O_DIRECT, which not every real file system has.
    /// Copies of these descriptors lose it.
    direct: IndexSet<Descriptor>,
}

impl OpenFiles {
    /// Notes that a process is about to close these descriptors.
    pub(in crate::files) fn note_closing(&mut self, pid: i32, fds: &RangeInclusive<u32>) {
        self.has_closed = true;
        self.direct.retain(|direct| direct.pid != pid || !fds.contains(&direct.fd.cast_unsigned()));
    }
}

impl Descriptor {
    fn is_open(&self) -> bool {
        fs::metadata(descriptor_link(self.pid, self.fd))
            .is_ok_and(|real| (real.dev(), real.ino()) == self.real)
    }
}

impl DiskCall<'_, '_> {
    fn to_descriptor(&self, fd: u64, file: &OpenFile) -> Descriptor {
        let real = (file.real.dev(), file.real.ino());
        Descriptor { pid: self.caller.pid, fd: fd as i32, file: file.inode, real }
    }

    /// Returns all descriptors of the node for the same file.
    fn list_descriptors(&self, sample: Descriptor) -> Vec<Descriptor> {
        let mut found = Vec::new();
        for pid in self.caller.processes().map(|process| process.pid) {
            let fds = list_ids(&format!("/proc/{pid}/fd")).unwrap_or_default().into_iter();
            found.extend(fds.map(|fd| Descriptor { pid, fd, ..sample }).filter(Descriptor::is_open));
        }
        found
    }

    /// Notes the descriptor that an open(2) with these flags has just returned, if any.
    pub(super) fn note_opened(&mut self, flags: i32) -> io::Result<()> {
        let is_nameless = flags & libc::O_TMPFILE == libc::O_TMPFILE;
        if !is_nameless && flags & libc::O_DIRECT == 0 && !self.disk().volume.has_truncated_files() {
            return Ok(());
        }

        let Some(fd) = self.caller.tracee.registers().map(|registers| registers.rax) else { return Ok(()) };
        let Some(file) = self.find_open_file(fd)? else { return Ok(()) };
        let descriptor = self.to_descriptor(fd, &file);
        if flags & libc::O_DIRECT != 0 {
            self.mount.open_files.direct.insert(descriptor);
        }

        if is_nameless {
            self.disk().adopt_nameless(file.inode, &descriptor_link(descriptor.pid, descriptor.fd));
            self.mount.open_files.watched.insert(descriptor);
        }

        self.watch_if_truncated(fd, &file);
        Ok(())
    }

    /// Watches all descriptors of a file that has been truncated to nothing.
    pub(super) fn watch_if_truncated(&mut self, fd: u64, file: &OpenFile) {
        if self.disk().volume.is_truncated(file.inode) {
            let descriptors = self.list_descriptors(self.to_descriptor(fd, file));
            self.mount.open_files.watched.extend(descriptors);
        }
    }

    /// Tells the disk which watched files have been closed, if this call follows a close, or is one that may
    /// follow an exit and depend on it.
    pub(super) fn report_closed_files(&mut self) -> io::Result<()> {
        let files = &mut self.mount.open_files;
        let may_depend_on_close = match self.caller.call.row().owner {
            Owner::Files(decode) => {
                matches!(decode(self.caller.call.arguments), FileCall::Sync(..) | FileCall::SyncAll)
            }
            owner => matches!(owner, Owner::Paths(_) | Owner::Sleeps(_)),
        };

        let has_closed = std::mem::take(&mut files.has_closed);
        if files.watched.is_empty() || !(has_closed || may_depend_on_close) {
            return Ok(());
        }

        let gone: Vec<_> = files.watched.extract_if(.., |descriptor| !descriptor.is_open()).collect();
        for descriptor in gone {
            let remaining = self.list_descriptors(descriptor);
            let watched = &mut self.mount.open_files.watched;
            // A descriptor that is new was made by a dup or a fork.
            if !remaining.into_iter().any(|copy| watched.insert(copy)) {
                watched.retain(|other| other.file != descriptor.file);
                self.disk().volume.close(descriptor.file)?;
            }
        }
        Ok(())
    }

    pub(super) fn is_direct(&mut self, fd: u64, file: &OpenFile) -> bool {
        let descriptor = self.to_descriptor(fd, file);
        self.mount.open_files.direct.contains(&descriptor)
    }

    /// Handles the F_SETFL of fcntl(2), which sets or clears O_DIRECT.
    pub(super) fn handle_new_flags(&mut self, fd: u64, flags: u64) -> Handled {
        let Some(file) = self.find_open_file(fd)?.filter(|file| file.real.is_file()) else {
            return Ok(Some(Action::Continue));
        };

        let descriptor = self.to_descriptor(fd, &file);
        let direct = libc::O_DIRECT as u64;
        let set = &mut self.mount.open_files.direct;
        _ = if flags & direct == 0 { set.swap_remove(&descriptor) } else { set.insert(descriptor) };
        Ok(Some(
            self.caller
                .execute(self.caller.call.with_argument(2, flags & !direct))
                .err()
                .unwrap_or(Action::Continue),
        ))
    }
}
