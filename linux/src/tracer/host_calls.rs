//! Handles the calls that concern the machine. Most run in the kernel, and the tracer records what they have made or replaces a result.

use std::ffi::OsStr;
use std::fs::Metadata;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use nix::libc;

use super::Ptracer;
use crate::Gap;
use crate::calls::{FileName, HostCall, NewTime, StatLayout, Syscall};
use crate::files::host::{FileId, FileRecord, Files, Leftovers, Origin};
use crate::machine::clocks::{ClockKind, NANOS_PER_SECOND};
use crate::machine::proc_files::to_real_path;
use crate::machine::resources;
use crate::ptrace::memory::Memory;
use crate::ptrace::tracee::TraceStop;
use crate::scheduler::queues::{Action, ThreadId};

/// The links that lead elsewhere in each process, with their targets in that process's folder of /proc.
const OWN_PATHS: [(&str, &str); 6] = [
    ("/proc/self", ""),
    ("/proc/thread-self", ""),
    ("/dev/fd", "fd"),
    ("/dev/stdin", "fd/0"),
    ("/dev/stdout", "fd/1"),
    ("/dev/stderr", "fd/2"),
];

/// If a path leads elsewhere in each process, returns the path by which this process reaches the file of that thread.
pub(super) fn to_own_path(thread: i32, path: &Path) -> Option<PathBuf> {
    OWN_PATHS.iter().find_map(|(link, target)| {
        let rest = path.strip_prefix(link).ok()?;
        Some(Path::new(&format!("/proc/{thread}/{target}")).iter().chain(rest).collect())
    })
}

/// A file that a call names, with a path that is valid in this process.
pub(super) struct NamedFile {
    pub(super) path: PathBuf,
    follows_link: bool,
}

impl NamedFile {
    fn metadata(&self) -> Option<Metadata> {
        if self.follows_link { self.path.metadata().ok() } else { self.path.symlink_metadata().ok() }
    }
}

impl Ptracer {
    /// Handles a call that concerns the machine. Returns `None` for any other call, and if the call needs nothing but the kernel.
    pub(super) fn handle_host_call(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        let environment = self.environment(id);
        let (memory, clock) = (&environment.memory, &mut environment.clock);
        let answer =
            |result: std::io::Result<()>| Action::Return(result.map_or((-libc::EFAULT).into(), |()| 0));
        match call.to_host_call(memory)? {
            HostCall::SystemInfo(address) => Some(answer(
                memory.write_words(address, &resources::system_info(clock.read(ClockKind::Monotonic))),
            )),
            HostCall::ClockState(address) => {
                clock.charge_for_emulated_read(memory);
                Some(answer(
                    memory.write_words(address, &resources::clock_state(clock.read(ClockKind::Wall))),
                ))
            }
            // The kernel would set the clock of the real machine.
            HostCall::SetClock(name) => {
                self.add_gap(Gap::Named(name));
                Some(Action::Return((-libc::EPERM).into()))
            }
            // Without the capability SYS_PTRACE, the tracer could no longer see the files of the process.
            HostCall::ForbidDumps => Some(Action::Return(0)),
            HostCall::ChangeUser => self.run_then(id, |tracer, _| {
                let thread = tracer.scheduler.thread(id).tracee.0;
                tracer.give_up(&std::fs::read_link(format!("/proc/{thread}/exe")).err()?);
                Some(())
            }),
            HostCall::DiskSpace(address) => self
                .run_then(id, |tracer, _| resources::fix_disk_space(&tracer.environment(id).memory, address)),
            HostCall::CreateIpc { kind, key } if key != libc::IPC_PRIVATE && kind.has_key(key) => None,
            HostCall::CreateIpc { kind, key } => self.run_then(id, |tracer, object| {
                tracer.host.lock().leftovers.add_object(kind, key, object as i32);
                Some(())
            }),
            // A template belongs to no run. It stops before it changes a file or looks at a changed one.
            _ if self.fork_point.is_some() => None,
            HostCall::Stat(name, layout, address) => {
                let file = self.resolve(id, name)?;
                let record = self.host.lock().files.look_up(&file.path, &file.metadata()?)?;
                self.run_then(id, |tracer, _| {
                    write_record(&tracer.environment(id).memory, address, layout, record)
                })
            }
            HostCall::Open { file, flags } => self.open_for_writing(id, file, flags),
            HostCall::MakeFolder(name) => {
                let folder = self.resolve(id, name).filter(|folder| folder.metadata().is_none())?;
                self.watch_parent(&folder.path);
                self.run_then(id, |tracer, _| {
                    tracer.host.lock().files.watch(&folder.path, &folder.metadata()?, Origin::Created);
                    Some(())
                })
            }
            HostCall::ListFolder(name, address) => self.list_folder(id, name, address),
            HostCall::SetTimes { file, accessed, modified } => self.set_times(id, file, accessed, modified),
        }
    }

    /// Lets the kernel carry out the call that a thread has entered, which must not block. If it succeeds, `finish` gets its result.
    fn run_then(
        &mut self,
        id: ThreadId,
        finish: impl FnOnce(&mut Ptracer, i64) -> Option<()>,
    ) -> Option<Action> {
        let tracee = self.scheduler.thread(id).tracee;
        let call = Syscall::from_registers(&tracee.registers()?);
        let replacement = self.with_real_path(id, &call);
        if let Some((replacement, _)) = &replacement {
            tracee.replace_arguments(replacement);
        }
        tracee.resume_until_call(0);
        let stop = self.watchdog.wait(tracee);
        if stop != TraceStop::Syscall {
            return Some(self.handle_stop(id, stop));
        }
        if replacement.is_some() {
            tracee.replace_arguments(&call);
        }
        if let Some(result @ 0..) = tracee.registers().map(|registers| registers.rax.cast_signed()) {
            finish(self, result);
        }
        if std::mem::take(&mut self.host.lock().files.has_missed_watch) {
            self.add_gap(Gap::Named("times of files (the system refused an inotify watch)"));
        }
        Some(Action::Continue)
    }

    /// Returns the file that a call names.
    pub(super) fn resolve(&self, id: ThreadId, name: FileName) -> Option<NamedFile> {
        let thread = &self.scheduler.threads[&id];
        let (thread, environment) = (thread.tracee.0, &self.processes[&thread.pid]);
        let text = if name.path == 0 { Vec::new() } else { environment.memory.read_string(name.path)? };
        let real_text = str::from_utf8(&text)
            .ok()
            .and_then(|text| to_real_path(text, || environment.folder_name(name.fd), &self.ids));
        let path = Path::new(OsStr::from_bytes(real_text.as_ref().map_or(&text[..], String::as_bytes)));
        let own_path = to_own_path(thread, path);
        let path = own_path.as_deref().unwrap_or(path);
        let start = PathBuf::from(match name.fd {
            libc::AT_FDCWD => format!("/proc/{thread}/cwd"),
            fd => format!("/proc/{thread}/fd/{fd}"),
        });
        Some(match text[..] {
            [] => NamedFile { path: start, follows_link: true },
            _ => NamedFile { path: start.join(path), follows_link: name.follows_link },
        })
    }

    /// Gives the entries of a folder the inode numbers that stat(2) reports.
    fn list_folder(&mut self, id: ThreadId, name: FileName, address: u64) -> Option<Action> {
        if !self.host.lock().files.has_created_files() {
            return None;
        }
        let folder = self.resolve(id, name)?;
        let metadata = folder.metadata().filter(|metadata| Files::is_stored(&folder.path, metadata))?;
        self.run_then(id, |tracer, length| {
            let mut entries = tracer.environment(id).memory.read(address, length as usize).ok()?;
            tracer.host.lock().files.translate_entries(&metadata, &mut entries)?;
            tracer.environment(id).memory.write(address, &entries).ok()
        })
    }

    /// Watches the folder in which a file is about to be created.
    fn watch_parent(&mut self, path: &Path) {
        if let Some(folder) = path.parent()
            && let Ok(metadata) = folder.metadata()
            && Files::is_stored(folder, &metadata)
        {
            self.host.lock().files.watch(folder, &metadata, Origin::Existing);
        }
    }

    fn open_for_writing(&mut self, id: ThreadId, name: FileName, flags: i32) -> Option<Action> {
        let file = self.resolve(id, name)?;
        let origin = match file.metadata() {
            _ if flags & libc::O_TMPFILE == libc::O_TMPFILE => Origin::Created,
            None if flags & libc::O_CREAT != 0 => {
                self.watch_parent(&file.path);
                Origin::Created
            }
            Some(metadata) if metadata.is_file() && Files::is_stored(&file.path, &metadata) => {
                self.watch_written_file(id, &file.path, &metadata, Origin::Existing);
                return None;
            }
            _ => return None,
        };
        self.run_then(id, |tracer, fd| {
            let path = PathBuf::from(format!("/proc/{}/fd/{fd}", tracer.scheduler.thread(id).tracee.0));
            tracer.watch_written_file(id, &path, &path.metadata().ok()?, origin)
        })
    }

    fn watch_written_file(
        &mut self,
        id: ThreadId,
        path: &Path,
        metadata: &Metadata,
        origin: Origin,
    ) -> Option<()> {
        let (node, file) = (self.environment(id).incarnation.node, FileId::of(metadata));
        let mut host = self.host.lock();
        host.files.watch(path, metadata, origin);
        let path = path.canonicalize().ok()?;
        if Leftovers::is_shared_memory(&path) && origin == Origin::Created {
            host.leftovers.add_file(file);
        } else if !Leftovers::is_shared_memory(&path) && !path.iter().any(|name| name == "__pycache__") {
            // Python writes its compiled modules in whichever run comes first.
            host.files.add_writer(file, node, path);
        }
        Some(())
    }

    fn set_times(
        &mut self,
        id: ThreadId,
        name: FileName,
        accessed: NewTime,
        modified: NewTime,
    ) -> Option<Action> {
        let file = self.resolve(id, name)?;
        let metadata = file.metadata().filter(|metadata| Files::is_stored(&file.path, metadata))?;
        let before = *self.host.lock().files.watch(&file.path, &metadata, Origin::Existing);
        self.run_then(id, |tracer, _| {
            let files = &mut tracer.host.lock().files;
            let now = Some(files.now());
            let apply = |new_time, old_time| match new_time {
                NewTime::Now => now,
                NewTime::Given => None,
                NewTime::Unchanged => old_time,
            };
            let record = files.watch(&file.path, &metadata, Origin::Existing);
            (record.accessed, record.modified) =
                (apply(accessed, before.accessed), apply(modified, before.modified));
            Some(())
        })
    }
}

/// Writes the virtual attributes of a file into the `struct stat` or `struct statx` at `address`.
fn write_record(memory: &Memory, address: u64, layout: StatLayout, record: FileRecord) -> Option<()> {
    /// Number of words up to the end of the times, in both structures.
    const WORDS: usize = 16;
    let FileRecord { accessed, modified, changed, created, inode } = record;
    // The index of the inode, and that of each time with its value. A time is a word of seconds and a word of nanoseconds.
    let (inode_index, times) = match layout {
        StatLayout::Stat => (1, vec![(9, accessed), (11, modified), (13, changed)]),
        StatLayout::Statx => (4, vec![(8, accessed), (10, created), (12, changed), (14, modified)]),
    };
    let mut words = memory.read_words(address, WORDS).ok()?;
    words[inode_index] = inode.unwrap_or(words[inode_index]);
    for (index, nanos) in times {
        if let Some(nanos) = nanos {
            (words[index], words[index + 1]) = (nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND);
        }
    }
    memory.write_words(address, &words).ok()
}
