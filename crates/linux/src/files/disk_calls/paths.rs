//! Handles the calls with paths.
//! Where a path is private to the node, the kernel gets the real one for the time of the call.

use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::Path;

use nix::libc::{self, O_CREAT, O_TRUNC};
use rumormill_node::node::file_operation::FileCall;
use rustix::fs::{Access, access};
use rustix::process::geteuid;

use super::{DiskCall, Handled, Mount, descriptor_link, read_descriptor_link};
use crate::files::disks::{
    Disk, Errno, Found, Lookup, NameChange, Resolved, SizeChange, is_of_kernel, to_errno,
};
use crate::files::host_calls::{HostCall, NewTime, read_new_times};
use crate::files::machine_paths::{guard_setting, use_stand_in};
use crate::machine::process::Process;
use crate::ptrace::memory::NANOS_PER_SECOND;
use crate::ptrace::tracee::{RESTART_ALWAYS, Tracee};
use crate::scheduler::caller::Replacement;
use crate::scheduler::queues::{Action, fail};
use crate::system::lock;
use crate::system::proc::{find_field, read_proc};
use crate::table::{CallPath, NewFile, PathCall, is_for_change};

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

pub(crate) fn to_path(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}

/// Pads an absolute path to a length that is the same in most folders.
/// The kernel copies the path of a program to its stack.
fn with_leading_slashes(path: Vec<u8>) -> Vec<u8> {
    const ALIGNMENT_BYTES: usize = 256;
    let padding = path.len().next_multiple_of(ALIGNMENT_BYTES) - path.len();
    [vec![b'/'; padding], path].concat()
}

fn list_replacements(targets: &[Target]) -> Vec<Replacement> {
    let redirected = targets.iter().filter(|target| target.place.is_redirected);
    redirected.map(|target| (target.argument.index, target.real_text())).collect()
}

impl Mount {
    /// After an exec, removes the real path from the name of the process, and from the first arguments of a
    /// script's interpreter.
    pub(crate) fn hide_executed_path(&mut self, process: &mut Process) -> Option<()> {
        let ExecutedPath { real, given } = self.last_executed.take()?;
        if let Some(name) = to_path(&given).file_name()
            && Some(name) != to_path(&real).file_name()
        {
            process.rename_after_exec(name.as_bytes()).ok()?;
        }

        let mut hidden =
            if given.len() <= real.len() { given } else { lock(&self.disk).to_virtual(to_path(&real))? };
        hidden.resize(real.len(), 0);
        let memory = &process.memory;

        // The stack begins with the number of arguments and their addresses.
        // The line with #! may add one before the script.
        let words = memory.read_words(Tracee(process.pid).registers()?.rsp, 4).ok()?;
        let mut addresses = words[1..].iter().take(words[0] as usize);
        let address = addresses.find(|address| memory.read_string(**address).as_ref() == Some(&real))?;
        memory.write(*address, &hidden).ok()
    }
}

/// Returns whether a call opens a file to read what it has, or learns that the file is missing.
fn is_read(usage: PathCall, target: &Target) -> bool {
    if let PathCall::Open { flags, .. } = usage {
        return flags & libc::O_ACCMODE != libc::O_WRONLY && flags & O_TRUNC == 0;
    }
    matches!(usage, PathCall::Look | PathCall::Stat(..)) && target.place.found == Found::Nothing
}

impl DiskCall<'_, '_> {
    /// Returns where a path leads.
    ///
    /// # Errors
    /// The error that the program gets. The kernel never sees a path that the resolver cannot follow.
    pub(super) fn find_target(&mut self, argument: CallPath, text: &[u8]) -> Result<Target, Errno> {
        let thread = self.caller.tracee.0;
        let pid = self.caller.pid;
        let start = &descriptor_link(thread, argument.folder);
        let CallPath { follows_link, follows_link_before_slash, .. } = argument;
        let lookup = Lookup {
            thread,
            pid,
            ids: self.caller.ids(),
            root: self.caller.process().root.as_deref(),
            start,
            text,
            follows_link,
            follows_link_before_slash,
        };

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

    pub(in crate::files) fn handle_path_call(&mut self, usage: PathCall, arguments: &[CallPath]) -> Handled {
        let action = self.redirect_call(usage, arguments)?;
        if let (PathCall::Open { flags, .. }, Some(Action::Continue)) = (usage, action) {
            self.note_opened(flags)?;
        }
        Ok(action)
    }

    fn redirect_call(&mut self, usage: PathCall, arguments: &[CallPath]) -> Handled {
        let mut targets: Vec<Target> = Vec::new();
        for argument in arguments {
            let address = argument.address;
            let memory = self.caller.memory();
            let Some(text) = (if address == 0 { Some(Vec::new()) } else { memory.read_string(address) })
            else {
                let is_too_long = memory.read(address, libc::PATH_MAX as usize).is_ok();
                return Ok(Some(fail(if is_too_long { libc::ENAMETOOLONG } else { libc::EFAULT })));
            };

            if matches!(usage, PathCall::Open { flags, .. } if !is_for_change(flags))
                && text.ends_with(b".py")
            {
                self.mount.python_sources.insert(to_path(&text).to_owned());
            }

            // The kernel refuses such a call, or reads the link that a descriptor stands for.
            if text.is_empty() && !argument.may_be_empty {
                return Ok(None);
            }

            let target = match self.find_target(*argument, &text) {
                Ok(target) => target,
                Err(errno) => return Ok(Some(fail(errno))),
            };

            if matches!(usage, PathCall::ReadLink { .. })
                && target.place.found == Found::Link
                && target.place.is_on_disk
            {
                // The program may follow the link itself, so its target must become private.
                _ = self.find_target(CallPath { follows_link: true, ..*argument }, &text);
            }

            // link(2) looks up its first path completely before it looks at the second.
            if usage == PathCall::Link
                && targets.is_empty()
                && let Err(error) = target.metadata()
            {
                return Ok(Some(fail(to_errno(error))));
            }

            targets.push(target);
        }

        if usage == PathCall::ChangeRoot {
            return Ok(Some(self.change_root(&targets[0].place)));
        }
        if let Some(action) = targets.iter().find_map(|target| self.guard_configuration(usage, target)) {
            return Ok(Some(action));
        }
        if let Some(action) = self.replace_stub(usage, &mut targets) {
            return Ok(Some(action));
        }

        let target = &targets[0];
        if targets.iter().all(|target| !target.place.is_on_disk) {
            if let Err(errno) = self.check_change_of_machine(usage, &targets) {
                return Ok(Some(fail(errno)));
            }
            return Ok(match usage {
                PathCall::Execute => self.execute_program(target),
                PathCall::ReadLink { address, capacity } => {
                    self.read_link_of_proc(target, address, capacity).or_else(|| self.pass_on(&targets))
                }
                _ => self.ask_host(usage, target).or_else(|| self.pass_on(&targets)),
            });
        }

        if is_read(usage, target) {
            self.disk().note_read(&target.place.real);
        }

        match usage {
            PathCall::Execute => Ok(self.execute_program(target)),
            PathCall::Look | PathCall::ReadLink { .. } => Ok(self.pass_on(&targets)),
            PathCall::Stat(layout, address) => {
                self.answer_status(target, address, |disk, real| disk.stat(real, layout))
            }
            PathCall::Space(address) => {
                self.answer_status(target, address, |disk, _| disk.statfs(&target.place.real))
            }
            PathCall::ChangeRoot => unreachable!("chroot has returned"),
            PathCall::OpenHow(_) => unreachable!("the table refuses openat2 to a node with a disk"),
            PathCall::Open { flags, flags_index } => self.open_on_disk(flags, flags_index, &targets),
            PathCall::Truncate(_) | PathCall::SetTimes(_) | PathCall::SetAttributes => {
                self.change_file(usage, &targets)
            }
            PathCall::Create(_) | PathCall::Link | PathCall::Remove | PathCall::Rename => {
                self.change_names(usage, &targets)
            }
        }
    }

    /// Emulates chroot(2).
    fn change_root(&mut self, place: &Resolved) -> Action {
        match place.found {
            Found::Nothing => fail(libc::ENOENT),
            Found::Stub(_) | Found::Link | Found::Other => fail(libc::ENOTDIR),
            Found::Folder if !self.caller.is_root() => fail(libc::EPERM),
            Found::Folder => {
                let is_top = self.disk().is_top(&place.real);
                self.caller.process_mut().root = (!is_top).then(|| place.real.clone());
                Action::Return(0)
            }
        }
    }

    /// Handles a call that reaches a stand-in without a private form, or would change a setting of the real
    /// kernel.
    fn guard_configuration(&mut self, usage: PathCall, target: &Target) -> Option<Action> {
        if target.place.is_on_disk || matches!(target.place.found, Found::Stub(_)) {
            return None;
        }

        let replaced = self.disk().stand_ins.to_machine_path(&target.place.real);
        match replaced {
            Some(path) => {
                let real = [target.place.real.as_os_str().as_bytes(), target.ending.as_bytes()].concat();
                Some(use_stand_in(self.caller, usage, target.argument, &path, real))
            }
            None => guard_setting(self.caller, usage, target.argument, &target.place.real),
        }
    }

    /// If a call only reads through a stub, makes its path lead to the original.
    /// If it changes the file, makes a copy, and returns the action that begins the call again.
    fn replace_stub(&mut self, usage: PathCall, targets: &mut [Target]) -> Option<Action> {
        // Of a renaming only the file matters that loses its name.
        let place = &mut targets[usize::from(usage == PathCall::Rename)].place;
        let Found::Stub(stub) = place.found else { return None };
        let original = self.disk().original_of(stub)?;
        let flags = usage.open_flags();
        let exclusive = O_CREAT | libc::O_EXCL;
        let is_device = || fs::metadata(&original).is_ok_and(|real| !real.is_file());
        let needs_copy = match usage {
            PathCall::Create(_) | PathCall::Space(_) | PathCall::OpenHow(_) | PathCall::ChangeRoot => {
                return None;
            }
            PathCall::Open { .. } if flags & exclusive == exclusive => return None,
            PathCall::Remove | PathCall::Rename => {
                // Without room for a copy, the other names keep their count of links.
                let disk = &mut *self.disk();
                if disk.has_several_names(stub) {
                    _ = disk.copy_up(stub, &place.real);
                }
                return None;
            }
            PathCall::Link | PathCall::Truncate(_) | PathCall::SetTimes(_) | PathCall::SetAttributes => true,
            PathCall::Open { .. } if is_for_change(flags) => !is_device(),
            PathCall::Open { .. }
            | PathCall::Stat(..)
            | PathCall::ReadLink { .. }
            | PathCall::Execute
            | PathCall::Look => {
                place.descriptor.is_none() && self.is_locked_out(&original) && original.is_file()
            }
        };

        if needs_copy {
            if flags & libc::O_ACCMODE != libc::O_RDONLY && place.is_on_disk {
                self.disk().note_inherited(&place.real);
            }
            if let Err(errno) = self.disk().copy_up(stub, &place.real) {
                return Some(fail(errno));
            }

            self.caller.tracee.postpone_call(RESTART_ALWAYS);
            return Some(Action::Continue);
        }

        if matches!(usage, PathCall::Open { .. } | PathCall::Execute) {
            self.disk().lend(stub);
        }

        // The interpreter of a script must get the path that the program has used.
        if place.reaches_original || (usage != PathCall::Execute && place.descriptor.is_none()) {
            place.real = original;
            place.is_on_disk = false;
            place.is_redirected = !place.reaches_original;
        }
        None
    }

    /// Records it for the report if a call is about to change files of the machine that the user has not
    /// listed.
    ///
    /// # Errors
    /// If all paths are private.
    /// The call has then found a file that no path has opened, as in /proc/self/exe of a script.
    pub(super) fn check_change_of_machine(
        &mut self,
        usage: PathCall,
        targets: &[Target],
    ) -> Result<(), Errno> {
        let target = &targets[if usage == PathCall::Link { 1 } else { 0 }];
        let flags = usage.open_flags();
        let path = &target.place.real;
        let is_new = target.place.found == Found::Nothing;

        // Devices, pipes and files without a name keep nothing.
        let is_stored = || target.metadata().is_ok_and(|real| real.is_file() && real.nlink() > 0);
        let changed = match usage {
            PathCall::Open { .. } if is_new => path.parent().filter(|_| flags & O_CREAT != 0),
            PathCall::Open { .. } => (is_for_change(flags) && is_stored()).then_some(&**path),
            PathCall::Create(_) | PathCall::Link => path.parent().filter(|_| is_new),
            PathCall::Remove | PathCall::Rename => path.parent().filter(|_| !is_new),
            PathCall::Truncate(_) | PathCall::SetTimes(_) | PathCall::SetAttributes => {
                (target.place.found == Found::Folder || is_stored()).then_some(&**path)
            }
            PathCall::Stat(..)
            | PathCall::Space(_)
            | PathCall::ReadLink { .. }
            | PathCall::Execute
            | PathCall::Look
            | PathCall::ChangeRoot
            | PathCall::OpenHow(_) => None,
        };

        let Some(changed) = changed.filter(|changed| !is_of_kernel(changed) && !self.disk().is_exempt(path))
        else {
            return Ok(());
        };
        if self.disk().is_all_private() {
            return Err(libc::EROFS);
        }

        if access(changed, Access::WRITE_OK).is_ok() {
            let node = self.caller.process().incarnation.node;
            self.host.lock().first_change_outside_disk.get_or_insert_with(|| (node, path.clone()));
        }
        Ok(())
    }

    /// Gives a listed file virtual times and numbers if its path is redirected.
    /// Other calls get them after the disk has passed them on.
    fn ask_host(&mut self, usage: PathCall, target: &Target) -> Option<Action> {
        if !target.place.is_redirected || !self.disk().is_exempt(&target.place.real) {
            return None;
        }
        if let PathCall::Space(address) = usage {
            return self.answer_status(target, address, |disk, _| disk.statfs(&target.place.real)).ok()?;
        }
        let mut call = HostCall { host: self.host, caller: self.caller, real_path: Some(target.real_text()) };
        call.handle_path_call(usage, target.argument, None)
    }

    /// Returns whether a thread has dropped its privileges, and may be unable to reach a file of the machine
    /// by its absolute path.
    fn is_locked_out(&self, file: &Path) -> bool {
        let is_closed = |folder: &Path| fs::metadata(folder).is_ok_and(|folder| folder.mode() & 0o001 == 0);
        let is_other_user = || {
            let status = read_proc(&format!("{}/status", self.caller.tracee.0));
            find_field(&status, "Uid:").and_then(|users| users.split_whitespace().next_back()) != Some("0")
        };
        geteuid().is_root() && file.ancestors().skip(1).any(is_closed) && is_other_user()
    }

    /// Lets the kernel carry out a call that changes nothing on the disk.
    fn pass_on(&mut self, targets: &[Target]) -> Option<Action> {
        let replacements = list_replacements(targets);
        if replacements.is_empty() {
            return None;
        }
        if targets[0].metadata().is_ok_and(|real| real.file_type().is_fifo()) {
            return Some(self.caller.attempt_with(self.caller.call, &replacements));
        }
        Some(self.caller.execute_with(self.caller.call, &replacements).err().unwrap_or(Action::Continue))
    }

    fn execute_program(&mut self, target: &Target) -> Option<Action> {
        // An earlier exec may have failed.
        self.mount.last_executed = None;
        if !target.place.is_redirected {
            return None;
        }
        if let Err(error) = target.metadata() {
            return Some(fail(to_errno(error)));
        }

        let index = target.argument.index;
        let real = with_leading_slashes(target.real_text());
        let given = self.caller.memory().read_string(target.argument.address)?;
        let Ok((call, stack)) = self.caller.place_on_stack(self.caller.call, &[(index, real.clone())]) else {
            return Some(fail(libc::EFAULT));
        };

        stack.keep();
        self.mount.last_executed = Some(ExecutedPath { real, given });
        self.caller.tracee.replace_call(&call);
        Some(Action::Continue)
    }

    /// Answers a readlink(2) of a link in /proc that leads to the disk.
    fn read_link_of_proc(&mut self, link: &Target, address: u64, capacity: i32) -> Option<Action> {
        let link = Some(&link.place.real).filter(|link| is_of_kernel(link))?;
        let target = self.disk().name_open_file(link)?;
        let capacity = usize::try_from(capacity).ok().filter(|bytes| *bytes > 0)?;
        Some(self.caller.answer(address, &target[..target.len().min(capacity)]))
    }

    /// Answers with the words that the disk makes from the real status of a file.
    fn answer_status(
        &self,
        target: &Target,
        address: u64,
        describe: impl FnOnce(&mut Disk, &Metadata) -> Vec<u64>,
    ) -> Handled {
        Ok(Some(match target.metadata() {
            Ok(real) => self.caller.answer_words(address, &describe(&mut self.disk(), &real)),
            Err(error) => fail(to_errno(error)),
        }))
    }

    fn has_room_for(&mut self, kind: NewFile, path: &Path) -> bool {
        let mut disk = self.disk();
        disk.has_free_inode() && (kind != NewFile::Folder || disk.claim_folder(path))
    }

    fn open_on_disk(&mut self, flags: i32, flags_index: Option<usize>, targets: &[Target]) -> Handled {
        let path = &targets[0].place.real;
        let before = targets[0].metadata().ok();
        let changes_nothing = !is_for_change(flags) && flags & libc::O_DIRECT == 0;
        if changes_nothing || before.as_ref().is_some_and(|real| real.file_type().is_fifo()) {
            return Ok(self.pass_on(targets));
        }

        let is_new = before.is_none() && flags & O_CREAT != 0;
        if is_new && !self.disk().has_free_inode() {
            self.disk().note_refusal(FileCall::Create, path);
            return Ok(Some(fail(libc::ENOSPC)));
        }

        let mut call = self.caller.call;
        // Not every real file system has O_DIRECT, so `open_files` emulates it.
        if let Some(index) = flags_index {
            call.arguments[index] &= !(libc::O_DIRECT as u64);
        }

        let fd = match self.caller.execute_with(call, &list_replacements(targets)) {
            Ok(fd) => fd,
            Err(action) => return Ok(Some(action)),
        };

        let mut disk = self.disk();
        if is_new {
            disk.note_operation(FileCall::Create, &[path], None);
            disk.change_names(NameChange::Create, &[path])?;
        } else if flags & libc::O_TMPFILE == libc::O_TMPFILE {
            disk.new_inode(fs::metadata(descriptor_link(self.caller.tracee.0, fd as i32))?.ino());
        } else if let Some(before) = before.filter(|before| before.is_file() && flags & O_TRUNC != 0) {
            let file = disk.inode(before.ino());
            disk.change_size(file, path, SizeChange { from: before.len(), to: 0 });
        }
        Ok(Some(Action::Continue))
    }

    /// Handles a call that changes the size, the times or other attributes of a file.
    /// The last two are durable at once.
    fn change_file(&mut self, usage: PathCall, targets: &[Target]) -> Handled {
        let before = targets[0].metadata();
        let times = if let PathCall::SetTimes(times) = usage {
            read_new_times(times, self.caller.memory())
        } else {
            None
        };

        if let Err(action) = self.caller.execute_with(self.caller.call, &list_replacements(targets)) {
            return Ok(Some(action));
        }

        let before = before?;
        let mut disk = self.disk();
        let file = disk.inode(before.ino());
        let now = disk.volume.now;
        disk.volume.mark_changed(file);

        if let PathCall::Truncate(size) = usage {
            disk.change_size(file, &targets[0].place.real, SizeChange { from: before.len(), to: size });
        } else if let Some([accessed, modified]) = times {
            let after = targets[0].metadata()?;
            let times = disk.volume.times_mut(file);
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

    fn change_names(&mut self, usage: PathCall, targets: &[Target]) -> Handled {
        let first = &targets[0];
        let last = &targets[targets.len() - 1];
        if !first.place.is_on_disk || !last.place.is_on_disk {
            return Ok(Some(fail(libc::EXDEV)));
        }

        let exists = last.metadata().is_ok();
        let may_place_link = match usage {
            PathCall::Create(NewFile::Other) | PathCall::Link => !exists,
            _ => usage == PathCall::Rename,
        };
        if may_place_link && targets.iter().any(|target| self.disk().is_reserved(&target.place.real)) {
            return Ok(Some(fail(libc::EBUSY)));
        }

        let change = match usage {
            PathCall::Create(kind) if !exists && !self.has_room_for(kind, &last.place.real) => {
                self.disk().note_refusal(FileCall::Create, &last.place.real);
                return Ok(Some(fail(libc::ENOSPC)));
            }
            PathCall::Create(_) => NameChange::Create,
            PathCall::Link if !exists && self.disk().is_removed(&first.metadata()?) => {
                return Ok(Some(fail(libc::ENOENT)));
            }
            PathCall::Link => NameChange::Link,
            PathCall::Remove => NameChange::Remove,
            _ if exists => NameChange::Replace,
            _ => NameChange::Rename,
        };

        // The kernel must see whether a folder is empty.
        if matches!(change, NameChange::Remove | NameChange::Replace) {
            self.disk().reveal_all(&last.place.real)?;
        }
        if let Err(action) = self.caller.execute_with(self.caller.call, &list_replacements(targets)) {
            return Ok(Some(action));
        }

        let changed = if usage == PathCall::Rename { targets } else { std::slice::from_ref(last) };
        let paths: Vec<&Path> = changed.iter().map(|target| &*target.place.real).collect();
        let call = match change {
            NameChange::Create | NameChange::Link => FileCall::Create,
            NameChange::Remove => FileCall::Remove,
            NameChange::Rename | NameChange::Replace => FileCall::Rename,
        };
        self.disk().note_operation(call, &paths, None);
        self.disk().change_names(change, &paths)?;
        Ok(Some(Action::Continue))
    }
}
