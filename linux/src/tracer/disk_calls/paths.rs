//! Handles the calls with paths. Where a path is private to the node, the kernel gets the real one for the time of the call.

use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::Path;

use nix::libc::{self, O_CREAT, O_TRUNC};
use rustix::fs::{Access, access};
use rustix::process::geteuid;

use super::{Executed, Handled, descriptor_link, fail, read_descriptor_link};
use crate::calls::{CallPath, HostCall, NewTime, PathUse, Syscall};
use crate::files::disks::{Errno, Found, Lookup, NameChange, Resolved, SizeChange, is_of_kernel, to_errno};
use crate::machine::clocks::NANOS_PER_SECOND;
use crate::ptrace::memory::BorrowedBytes;
use crate::ptrace::tracee::{RESTART_ALWAYS, Tracee};
use crate::scheduler::queues::{Action, ThreadId};
use crate::system::proc::{find_field, read_proc};
use crate::tracer::Ptracer;

/// A path of a call, and where it leads.
pub(super) struct Target {
    argument: CallPath,
    pub(super) place: Resolved,
    /// What the kernel must find after the real path, so that it refuses what Linux refuses.
    ending: &'static str,
}

impl Target {
    pub(super) fn metadata(&self) -> io::Result<Metadata> {
        let path = to_path(&self.real_text()).to_owned();
        if self.place.descriptor.is_some() { fs::metadata(path) } else { fs::symlink_metadata(path) }
    }

    pub(super) fn real_text(&self) -> Vec<u8> {
        let path = self.place.descriptor.as_ref().unwrap_or(&self.place.real);
        [path.as_os_str().as_bytes(), self.ending.as_bytes()].concat()
    }
}

/// The path of a program that is being executed.
#[derive(Debug)]
pub(super) struct ExecutedPath {
    real: Vec<u8>,
    given: Vec<u8>,
}

/// Data for the argument with this index, which the kernel gets in place of the program's.
pub(super) type Replacement = (usize, Vec<u8>);

pub(crate) fn to_path(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}

/// Returns whether open(2) with these flags may change or create its file.
fn is_for_change(flags: i32) -> bool {
    flags & (libc::O_ACCMODE | O_CREAT | O_TRUNC) != libc::O_RDONLY
}

fn list_replacements(targets: &[Target]) -> Vec<Replacement> {
    let redirected = targets.iter().filter(|target| target.place.is_redirected);
    redirected.map(|target| (target.argument.index, target.real_text())).collect()
}

impl Ptracer {
    /// Returns where a path leads.
    ///
    /// # Errors
    /// The error that the program gets. The kernel never sees a path that the resolver cannot follow.
    pub(super) fn find_target(
        &mut self,
        id: ThreadId,
        argument: CallPath,
        text: &[u8],
    ) -> Result<Target, Errno> {
        let (thread, pid) = (self.real_id(id), self.scheduler.threads[&id].pid);
        let start = &descriptor_link(thread, argument.folder);
        let CallPath { follows_link, follows_link_before_slash, .. } = argument;
        let lookup =
            Lookup { thread, pid, ids: &self.ids, start, text, follows_link, follows_link_before_slash };
        let result = self.disk().resolve(lookup);
        let place =
            result.map_err(|errno| match (!text.starts_with(b"/")).then(|| read_descriptor_link(start)) {
                Some(Err(error)) => self.disk().break_down(error),
                Some(Ok(None)) if errno == libc::ENOENT => libc::EBADF,
                Some(Ok(_)) | None => errno,
            })?;
        let ending = match text.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty()) {
            // Such a call fails, with an error of its own for each of the two names.
            Some(b"..") if !argument.follows_link_before_slash => "/..",
            Some(b"." | b"..") => "/.",
            _ if place.has_slash => "/",
            _ => "",
        };
        Ok(Target { argument, place, ending })
    }

    pub(super) fn handle_disk_path_call(
        &mut self,
        id: ThreadId,
        call: Syscall,
        usage: PathUse,
        arguments: &[CallPath],
    ) -> Handled {
        let mut targets: Vec<Target> = Vec::new();
        for argument in arguments {
            let address = call.arguments[argument.index];
            let memory = &self.environment(id).memory;
            let Some(text) = (if address == 0 { Some(Vec::new()) } else { memory.read_string(address) })
            else {
                let is_too_long = memory.read(address, libc::PATH_MAX as usize).is_ok();
                return Ok(Some(fail(if is_too_long { libc::ENAMETOOLONG } else { libc::EFAULT })));
            };
            // The kernel refuses such a call, or reads the link that a descriptor stands for.
            if text.is_empty() && !argument.may_be_empty {
                return Ok(None);
            }
            let target = match self.find_target(id, *argument, &text) {
                Ok(target) => target,
                Err(errno) => return Ok(Some(fail(errno))),
            };
            if usage == PathUse::ReadLink && target.place.found == Found::Link && target.place.is_on_disk {
                // The program may follow the link itself, so its target must become private.
                _ = self.find_target(id, CallPath { follows_link: true, ..*argument }, &text);
            }
            // link(2) looks up its first path completely before it looks at the second.
            if usage == PathUse::Link
                && targets.is_empty()
                && let Err(error) = target.metadata()
            {
                return Ok(Some(fail(to_errno(error))));
            }
            targets.push(target);
        }
        if let Some(action) = self.replace_stub(id, &call, usage, &mut targets) {
            return Ok(Some(action));
        }
        let target = &targets[0];
        if targets.iter().all(|target| !target.place.is_on_disk) {
            self.note_change_of_machine(id, usage, call.open_flags(usage), &targets);
            return Ok(match usage {
                PathUse::Execute => self.execute_program(id, call, target),
                PathUse::ReadLink => {
                    self.read_link_of_proc(id, &call, target).or_else(|| self.pass_on(id, call, &targets))
                }
                _ => self.pass_on(id, call, &targets),
            });
        }
        match usage {
            PathUse::Execute => Ok(self.execute_program(id, call, target)),
            PathUse::Look | PathUse::ReadLink => Ok(self.pass_on(id, call, &targets)),
            PathUse::Stat | PathUse::Statfs => Ok(self.answer_status(id, &call, target)),
            PathUse::Open(_) => self.open_on_disk(id, call, usage, &targets),
            PathUse::Truncate | PathUse::SetTimes | PathUse::SetAttributes => {
                self.change_file(id, call, usage, &targets)
            }
            PathUse::Create | PathUse::Link | PathUse::Remove | PathUse::Rename => {
                self.change_names(id, call, usage, &targets)
            }
        }
    }

    /// If a call only reads through a stub, makes its path lead to the original. If it changes the file, makes a copy, and returns the
    /// action that begins the call again.
    fn replace_stub(
        &mut self,
        id: ThreadId,
        call: &Syscall,
        usage: PathUse,
        targets: &mut [Target],
    ) -> Option<Action> {
        // Of a renaming only the file matters that loses its name.
        let place = &mut targets[usize::from(usage == PathUse::Rename)].place;
        let Found::Stub(stub) = place.found else { return None };
        let original = self.disk().original_of(stub)?;
        let (flags, exclusive) = (call.open_flags(usage), O_CREAT | libc::O_EXCL);
        let is_device = || fs::metadata(&original).is_ok_and(|real| !real.is_file());
        let needs_copy = match usage {
            PathUse::Create | PathUse::Statfs => return None,
            PathUse::Open(_) if flags & exclusive == exclusive => return None,
            PathUse::Remove | PathUse::Rename => {
                // Without room for a copy, the other names keep their count of links.
                let disk = &mut *self.disk();
                if disk.has_several_names(stub) {
                    _ = disk.copy_up(stub, &place.real);
                }
                return None;
            }
            PathUse::Link | PathUse::Truncate | PathUse::SetTimes | PathUse::SetAttributes => true,
            PathUse::Open(_) if is_for_change(flags) => !is_device(),
            PathUse::Open(_) | PathUse::Stat | PathUse::ReadLink | PathUse::Execute | PathUse::Look => {
                place.descriptor.is_none() && self.is_locked_out(id, &original) && original.is_file()
            }
        };
        if needs_copy {
            if flags & libc::O_ACCMODE != libc::O_RDONLY && place.is_on_disk {
                self.disk().note_inherited(&place.real);
            }
            if let Err(errno) = self.disk().copy_up(stub, &place.real) {
                return Some(fail(errno));
            }
            self.scheduler.thread(id).tracee.postpone_call(RESTART_ALWAYS);
            return Some(Action::Continue);
        }
        if matches!(usage, PathUse::Open(_) | PathUse::Execute) {
            self.disk().lend(stub);
        }
        // The interpreter of a script must get the path that the program has used.
        if usage != PathUse::Execute && place.descriptor.is_none() {
            (place.real, place.is_on_disk, place.is_redirected) = (original, false, true);
        }
        None
    }

    /// Records it for the report if a call is about to change the machine's files.
    pub(super) fn note_change_of_machine(
        &mut self,
        id: ThreadId,
        usage: PathUse,
        flags: i32,
        targets: &[Target],
    ) {
        let target = &targets[if usage == PathUse::Link { 1 } else { 0 }];
        let (path, is_new) = (&target.place.real, target.place.found == Found::Nothing);
        // Devices, pipes and files without a name keep nothing.
        let is_stored = || target.metadata().is_ok_and(|real| real.is_file() && real.nlink() > 0);
        let changed = match usage {
            PathUse::Open(_) if is_new => path.parent().filter(|_| flags & O_CREAT != 0),
            PathUse::Open(_) => (is_for_change(flags) && is_stored()).then_some(&**path),
            PathUse::Create | PathUse::Link => path.parent().filter(|_| is_new),
            PathUse::Remove | PathUse::Rename => path.parent().filter(|_| !is_new),
            PathUse::Truncate | PathUse::SetTimes | PathUse::SetAttributes => {
                (target.place.found == Found::Folder || is_stored()).then_some(&**path)
            }
            PathUse::Stat | PathUse::Statfs | PathUse::ReadLink | PathUse::Execute | PathUse::Look => None,
        };
        if changed.is_some_and(|changed| !is_of_kernel(changed) && access(changed, Access::WRITE_OK).is_ok())
        {
            let node = self.environment(id).incarnation.node;
            self.host.lock().first_change_outside_disk.get_or_insert_with(|| (node, path.clone()));
        }
    }

    /// Returns whether a thread has dropped its privileges, and may be unable to reach a file of the machine by its absolute path.
    fn is_locked_out(&self, id: ThreadId, file: &Path) -> bool {
        let is_closed = |folder: &Path| fs::metadata(folder).is_ok_and(|folder| folder.mode() & 0o001 == 0);
        let is_other_user = || {
            let status = read_proc(&format!("{}/status", self.real_id(id)));
            find_field(&status, "Uid:").and_then(|users| users.split_whitespace().next_back()) != Some("0")
        };
        geteuid().is_root() && file.ancestors().skip(1).any(is_closed) && is_other_user()
    }

    /// Puts replacements on the thread's stack. Returns the call that points to them, and that memory.
    pub(super) fn place_on_stack(
        &mut self,
        id: ThreadId,
        mut call: Syscall,
        replacements: &[Replacement],
    ) -> Result<(Syscall, BorrowedBytes), Errno> {
        let texts: Vec<u8> =
            replacements.iter().flat_map(|(_, text)| text.iter().copied().chain([0])).collect();
        let tracee = self.scheduler.thread(id).tracee;
        let stack = tracee.put_on_stack(&self.environment(id).memory, &texts).or(Err(libc::EFAULT))?;
        let mut address = stack.address;
        for (index, text) in replacements {
            call.arguments[*index] = address;
            address += text.len() as u64 + 1;
        }
        Ok((call, stack))
    }

    /// Like `execute`, with replaced arguments.
    pub(crate) fn execute_with(
        &mut self,
        id: ThreadId,
        original: &Syscall,
        call: Syscall,
        replacements: &[Replacement],
    ) -> Executed {
        if replacements.is_empty() {
            return self.execute(id, original, &call);
        }
        let (call, _stack) = self.place_on_stack(id, call, replacements).map_err(fail)?;
        self.execute(id, original, &call)
    }

    /// Like `execute_with`, for a call that may block.
    pub(crate) fn attempt_with(
        &mut self,
        id: ThreadId,
        original: Syscall,
        call: Syscall,
        replacements: &[Replacement],
    ) -> Action {
        match self.place_on_stack(id, call, replacements) {
            Ok((call, _stack)) => self.attempt_replacement(id, original, call),
            Err(errno) => fail(errno),
        }
    }

    /// Lets the kernel carry out a call that changes nothing on the disk.
    fn pass_on(&mut self, id: ThreadId, call: Syscall, targets: &[Target]) -> Option<Action> {
        let replacements = list_replacements(targets);
        if replacements.is_empty() {
            return None;
        }
        if targets[0].metadata().is_ok_and(|real| real.file_type().is_fifo()) {
            return Some(self.attempt_with(id, call, call, &replacements));
        }
        Some(self.execute_with(id, &call, call, &replacements).err().unwrap_or(Action::Continue))
    }

    fn execute_program(&mut self, id: ThreadId, call: Syscall, target: &Target) -> Option<Action> {
        if !target.place.is_redirected {
            return None;
        }
        if let Err(error) = target.metadata() {
            return Some(fail(to_errno(error)));
        }
        let (index, real) = (target.argument.index, target.real_text());
        let given = self.environment(id).memory.read_string(call.arguments[index])?;
        let Ok((call, stack)) = self.place_on_stack(id, call, &[(index, real.clone())]) else {
            return Some(fail(libc::EFAULT));
        };
        stack.keep();
        self.mount().last_executed = Some(ExecutedPath { real, given });
        self.scheduler.thread(id).tracee.replace_call(&call);
        Some(Action::Continue)
    }

    /// After an exec, replaces the real path that the interpreter of a script on the disk has among its first arguments.
    pub(crate) fn hide_script_path(&mut self, pid: i32) -> Option<()> {
        let ExecutedPath { real, given } = self.mount.as_mut()?.last_executed.take()?;
        let mut hidden =
            if given.len() <= real.len() { given } else { self.disk().to_virtual(to_path(&real))? };
        hidden.resize(real.len(), 0);
        let memory = &self.processes.get(&pid)?.memory;
        // The stack begins with the number of arguments and their addresses. The line with #! may add one before the script.
        let words = memory.read_words(Tracee(pid).registers()?.rsp, 4).ok()?;
        let mut addresses = words[1..].iter().take(words[0] as usize);
        let address = addresses.find(|address| memory.read_string(**address).as_ref() == Some(&real))?;
        memory.write(*address, &hidden).ok()
    }

    /// Answers a readlink(2) of a link in /proc that leads to the disk.
    fn read_link_of_proc(&mut self, id: ThreadId, call: &Syscall, link: &Target) -> Option<Action> {
        let (argument, link) = (link.argument, Some(&link.place.real).filter(|link| is_of_kernel(link))?);
        let target = self.disk().name_open_file(link)?;
        let capacity =
            usize::try_from(call.arguments[argument.index + 2] as i32).ok().filter(|bytes| *bytes > 0)?;
        Some(self.answer(id, call.arguments[argument.index + 1], &target[..target.len().min(capacity)]))
    }

    fn answer_status(&mut self, id: ThreadId, call: &Syscall, target: &Target) -> Option<Action> {
        let real = match target.metadata() {
            Ok(real) => real,
            Err(error) => return Some(fail(to_errno(error))),
        };
        let (address, words) = match call.to_host_call(&self.environment(id).memory)? {
            HostCall::Stat(_, layout, address) => (address, self.disk().stat(&real, layout)),
            HostCall::DiskSpace(address) => (address, self.disk().statfs()),
            _ => return None,
        };
        Some(self.answer_words(id, address, &words))
    }

    fn open_on_disk(
        &mut self,
        id: ThreadId,
        original: Syscall,
        usage: PathUse,
        targets: &[Target],
    ) -> Handled {
        let (flags, path) = (original.open_flags(usage), &targets[0].place.real);
        let before = targets[0].metadata().ok();
        let changes_nothing = !is_for_change(flags) && flags & libc::O_DIRECT == 0;
        if changes_nothing || before.as_ref().is_some_and(|real| real.file_type().is_fifo()) {
            return Ok(self.pass_on(id, original, targets));
        }
        let is_new = before.is_none() && flags & O_CREAT != 0;
        if is_new && !self.disk().has_free_inode() {
            return Ok(Some(fail(libc::ENOSPC)));
        }
        let mut call = original;
        // Not every real file system has O_DIRECT, so `open_files` emulates it.
        if let PathUse::Open(Some(index)) = usage {
            call.arguments[index] &= !(libc::O_DIRECT as u64);
        }
        let fd = match self.execute_with(id, &original, call, &list_replacements(targets)) {
            Ok(fd) => fd,
            Err(action) => return Ok(Some(action)),
        };
        let mut disk = self.disk();
        if is_new {
            disk.change_names(NameChange::Create, &[path])?;
        } else if flags & libc::O_TMPFILE == libc::O_TMPFILE {
            disk.new_inode(fs::metadata(descriptor_link(self.real_id(id), fd as i32))?.ino());
        } else if let Some(before) = before.filter(|before| before.is_file() && flags & O_TRUNC != 0) {
            let file = disk.inode(before.ino());
            disk.change_size(file, path, SizeChange { from: before.len(), to: 0 });
        }
        Ok(Some(Action::Continue))
    }

    /// Handles a call that changes the size, the times or other attributes of a file. The last two are durable at once.
    fn change_file(&mut self, id: ThreadId, call: Syscall, usage: PathUse, targets: &[Target]) -> Handled {
        let (before, times) = (targets[0].metadata(), call.to_host_call(&self.environment(id).memory));
        if let Err(action) = self.execute_with(id, &call, call, &list_replacements(targets)) {
            return Ok(Some(action));
        }
        let (before, mut disk) = (before?, self.disk());
        let (file, now) = (disk.inode(before.ino()), disk.now);
        disk.mark_changed(file);
        if usage == PathUse::Truncate {
            disk.change_size(
                file,
                &targets[0].place.real,
                SizeChange { from: before.len(), to: call.arguments[1] },
            );
        } else if let Some(HostCall::SetTimes { accessed, modified, .. }) = times {
            let (after, times) = (targets[0].metadata()?, disk.times_mut(file));
            let apply = |new_time, old_nanos, seconds: i64, nanos: i64| match new_time {
                NewTime::Now => now,
                NewTime::Given => seconds
                    .max(0)
                    .cast_unsigned()
                    .saturating_mul(NANOS_PER_SECOND)
                    .saturating_add(nanos.cast_unsigned()),
                NewTime::Unchanged => old_nanos,
            };
            times.accessed = apply(accessed, times.accessed, after.atime(), after.atime_nsec());
            times.modified = apply(modified, times.modified, after.mtime(), after.mtime_nsec());
        }
        Ok(Some(Action::Continue))
    }

    fn change_names(&mut self, id: ThreadId, call: Syscall, usage: PathUse, targets: &[Target]) -> Handled {
        let (first, last) = (&targets[0], &targets[targets.len() - 1]);
        if !first.place.is_on_disk || !last.place.is_on_disk {
            return Ok(Some(fail(libc::EXDEV)));
        }
        let exists = last.metadata().is_ok();
        let change = match usage {
            PathUse::Create if !exists && !self.disk().has_free_inode() => {
                return Ok(Some(fail(libc::ENOSPC)));
            }
            PathUse::Create => NameChange::Create,
            PathUse::Link if !exists && self.disk().is_removed(&first.metadata()?) => {
                return Ok(Some(fail(libc::ENOENT)));
            }
            PathUse::Link => NameChange::Link,
            PathUse::Remove => NameChange::Remove,
            _ if exists => NameChange::Replace,
            _ => NameChange::Rename,
        };
        // The kernel must see whether a folder is empty.
        if matches!(change, NameChange::Remove | NameChange::Replace) {
            self.disk().reveal_all(&last.place.real)?;
        }
        if let Err(action) = self.execute_with(id, &call, call, &list_replacements(targets)) {
            return Ok(Some(action));
        }
        let changed = if usage == PathUse::Rename { targets } else { std::slice::from_ref(last) };
        let paths: Vec<&Path> = changed.iter().map(|target| &*target.place.real).collect();
        self.disk().change_names(change, &paths)?;
        Ok(Some(Action::Continue))
    }
}
