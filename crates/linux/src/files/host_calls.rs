//! Calls on the files of the real machine.
//! The kernel carries them out, and the tracer records what they make or replaces a result.

use std::ffi::OsStr;
use std::fs::Metadata;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use nix::libc;

use super::disk_calls::descriptor_link;
use super::host::{FileId, FileRecord, Files, Leftovers, Origin, SharedHost};
use super::machine_paths::guard_setting;
use super::proc_calls::{read_path, with_real_path};
use crate::Gap;
use crate::machine::proc_files::to_real_path;
use crate::machine::resources;
use crate::network::SocketTable;
use crate::ptrace::arguments::read_open_flags;
use crate::ptrace::memory::{Memory, NANOS_PER_SECOND};
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::Action;
use crate::table::{CallPath, NewFile, NewTimes, PathCall, StatLayout, is_for_change};

/// The links that lead elsewhere in each process, with their targets in that process's folder of /proc.
const OWN_PATHS: [(&str, &str); 6] = [
    ("/proc/self", ""),
    ("/proc/thread-self", ""),
    ("/dev/fd", "fd"),
    ("/dev/stdin", "fd/0"),
    ("/dev/stdout", "fd/1"),
    ("/dev/stderr", "fd/2"),
];

/// If a path leads elsewhere in each process, returns the path by which this process reaches the file of that
/// thread.
pub(super) fn to_own_path(thread: i32, path: &Path) -> Option<PathBuf> {
    OWN_PATHS.iter().find_map(|(link, target)| {
        let rest = path.strip_prefix(link).ok()?;
        Some(Path::new(&format!("/proc/{thread}/{target}")).iter().chain(rest).collect())
    })
}

/// A file that a call names, with a path that is valid in this process.
struct NamedFile {
    path: PathBuf,
    follows_link: bool,
}

impl NamedFile {
    fn metadata(&self) -> Option<Metadata> {
        if self.follows_link { self.path.metadata().ok() } else { self.path.symlink_metadata().ok() }
    }
}

/// What a call does to the access time or the modification time of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NewTime {
    Now,
    Given,
    Unchanged,
}

/// Returns what a call does to the access time and the modification time.
pub(super) fn read_new_times(times: NewTimes, memory: &Memory) -> Option<[NewTime; 2]> {
    let address = match times {
        NewTimes::Both(0) | NewTimes::Each(0) => return Some([NewTime::Now; 2]),
        NewTimes::Both(_) => return Some([NewTime::Given; 2]),
        NewTimes::Each(address) => address,
    };
    let words = memory.read_words(address, 4).ok()?;
    Some([words[1], words[3]].map(|nanos| match nanos.cast_signed() {
        libc::UTIME_NOW => NewTime::Now,
        libc::UTIME_OMIT => NewTime::Unchanged,
        _ => NewTime::Given,
    }))
}

/// Carries out a statfs(2), and gives its result the sizes of the virtual machine.
pub(super) fn fix_disk_space(caller: &mut Caller<'_>, address: u64) -> Option<Action> {
    let fixed = caller.execute(caller.call).map(|_| resources::fix_disk_space(caller.memory(), address));
    Some(fixed.err().unwrap_or(Action::Continue))
}

/// A call whose file is not on the node's disk. Its methods return `None` if it needs nothing but the kernel.
pub(super) struct HostCall<'a, 'b> {
    pub(super) host: &'a SharedHost,
    pub(super) caller: &'a mut Caller<'b>,
    /// The path that the kernel must get, if the program's path leads through its disk.
    pub(super) real_path: Option<Vec<u8>>,
}

impl HostCall<'_, '_> {
    pub(super) fn handle_path_call(
        &mut self,
        usage: PathCall,
        name: CallPath,
        sockets: Option<&SocketTable>,
    ) -> Option<Action> {
        match usage {
            PathCall::Stat(layout, address) => self.answer_status(name, layout, address, sockets),
            PathCall::ReadLink { address, capacity: capacity @ 1.. } => {
                let sockets = sockets?;
                let link = self.resolve(name)?.path;

                // Only a link in /proc/PID/fd has such a text.
                link.read_link()
                    .ok()
                    .filter(|target| target.as_os_str().as_bytes().starts_with(b"socket:["))?;

                let target = format!("socket:[{}]", sockets.find_inode(link.metadata().ok()?.ino())?);
                Some(self.caller.answer(address, &target.as_bytes()[..target.len().min(capacity as usize)]))
            }
            PathCall::Open { .. } | PathCall::OpenHow(_) => {
                let flags =
                    read_open_flags(usage, self.caller.memory()).filter(|flags| is_for_change(*flags))?;
                self.open_for_writing(CallPath { follows_link: true, ..name }, flags)
            }
            PathCall::Create(NewFile::Folder) => {
                let folder = self.resolve(name).filter(|folder| folder.metadata().is_none())?;
                self.watch_parent(&folder.path);
                self.run_then(name, |this, _| {
                    this.host.lock().files.watch(&folder.path, &folder.metadata()?, Origin::Created);
                    Some(())
                })
            }
            PathCall::SetTimes(times) => self.set_times(name, read_new_times(times, self.caller.memory())?),
            _ => None,
        }
    }

    pub(super) fn answer_status(
        &mut self,
        name: CallPath,
        layout: StatLayout,
        address: u64,
        sockets: Option<&SocketTable>,
    ) -> Option<Action> {
        let file = self.resolve(name)?;
        let metadata = file.metadata()?;
        let sockets = sockets.filter(|_| metadata.file_type().is_socket());
        let record = match sockets.and_then(|sockets| sockets.find_inode(metadata.ino())) {
            Some(inode) => FileRecord { inode: Some(inode), ..FileRecord::default() },
            None => self.host.lock().files.look_up(&file.path, &metadata)?,
        };
        self.run_then(name, |this, _| write_record(this.caller.memory(), address, layout, record))
    }

    /// Returns whether a call may change a stored file or name at this path.
    /// Python's compiled modules do not count: without them, each node would compile its imports again.
    pub(super) fn would_change(&self, usage: PathCall, name: CallPath) -> bool {
        let is_open = matches!(usage, PathCall::Open { .. } | PathCall::OpenHow(_));
        let flags = if is_open { read_open_flags(usage, self.caller.memory()) } else { None };
        let is_change = flags.map_or(usage.is_change(), is_for_change);
        if !is_change {
            return false;
        }

        let Some(file) = self.resolve(name) else { return false };
        let is_cache = |path: &Path| path.ends_with("__pycache__");
        if file.path.ancestors().take(2).any(is_cache) {
            return false;
        }

        let is_stored = |path: &Path| path.metadata().is_ok_and(|real| Files::is_stored(path, &real));

        // An open, or a call without a path, changes the file itself if that exists. For any other call, the
        // folder of the file decides.
        let changes_file_itself = is_open || name.address == 0;
        match file.metadata() {
            // Devices, pipes and files without a name keep nothing.
            Some(real) if changes_file_itself => real.nlink() > 0 && Files::is_stored(&file.path, &real),
            Some(_) | None => file.path.parent().is_some_and(is_stored),
        }
    }

    /// Lets the kernel carry out the call, which must not block. If it succeeds, `finish` gets its result.
    fn run_then(
        &mut self,
        name: CallPath,
        finish: impl FnOnce(&mut Self, u64) -> Option<()>,
    ) -> Option<Action> {
        let executed = if let Some(path) = self.real_path.clone() {
            self.caller.execute_with(self.caller.call, &[(name.index, path)])
        } else {
            let path = self.caller.call.row().is_lookup.then(|| read_path(self.caller, name)).flatten();
            let replacement = path.and_then(|path| with_real_path(self.caller, name, &path));
            self.caller.execute(replacement.as_ref().map_or(self.caller.call, |(call, _)| *call))
        };

        let action = executed.map(|result| finish(self, result)).err();
        if std::mem::take(&mut self.host.lock().files.has_missed_watch) {
            self.caller.notes().add_gap(Gap::Named("times of files (the system refused an inotify watch)"));
        }

        Some(action.unwrap_or(Action::Continue))
    }

    /// Returns the file that a call names.
    fn resolve(&self, name: CallPath) -> Option<NamedFile> {
        let thread = self.caller.tracee.0;
        let process = self.caller.process();
        let text = match &self.real_path {
            Some(path) => path.clone(),
            None if name.address == 0 => Vec::new(),
            None => process.memory.read_string(name.address)?,
        };

        let real_text = str::from_utf8(&text)
            .ok()
            .and_then(|text| to_real_path(text, || process.folder_name(name.folder), self.caller.ids()));
        let path = Path::new(OsStr::from_bytes(real_text.as_ref().map_or(&text[..], String::as_bytes)));
        let own_path = to_own_path(thread, path);
        let start = descriptor_link(thread, name.folder);
        let path = own_path.as_deref().unwrap_or(path);
        Some(match text[..] {
            [] => NamedFile { path: start, follows_link: true },
            _ => NamedFile { path: start.join(path), follows_link: name.follows_link },
        })
    }

    /// Gives the entries of a folder the inode numbers that stat(2) reports.
    pub(super) fn list_folder(&mut self, fd: u64, address: u64) -> Option<Action> {
        if !self.host.lock().files.has_created_files() {
            return None;
        }

        let name = CallPath::of_descriptor(fd as i32);
        let folder = self.resolve(name)?;
        let metadata = folder.metadata().filter(|metadata| Files::is_stored(&folder.path, metadata))?;
        self.run_then(name, |this, length| {
            let mut entries = this.caller.memory().read(address, length as usize).ok()?;
            this.host.lock().files.translate_entries(&metadata, &mut entries)?;
            this.caller.memory().write(address, &entries).ok()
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

    fn open_for_writing(&mut self, name: CallPath, flags: i32) -> Option<Action> {
        let file = self.resolve(name)?;
        let origin = match file.metadata() {
            _ if flags & libc::O_TMPFILE == libc::O_TMPFILE => Origin::Created,
            None if flags & libc::O_CREAT != 0 => {
                self.watch_parent(&file.path);
                Origin::Created
            }
            Some(metadata) if metadata.is_file() && Files::is_stored(&file.path, &metadata) => {
                self.watch_written_file(&file.path, &metadata, Origin::Existing);
                return None;
            }
            Some(metadata) if metadata.is_file() => {
                let usage = PathCall::Open { flags, flags_index: None };
                return guard_setting(self.caller, usage, name, &file.path.canonicalize().ok()?);
            }
            _ => return None,
        };

        self.run_then(name, |this, fd| {
            let path = PathBuf::from(format!("/proc/{}/fd/{fd}", this.caller.tracee.0));
            this.watch_written_file(&path, &path.metadata().ok()?, origin)
        })
    }

    fn watch_written_file(&mut self, path: &Path, metadata: &Metadata, origin: Origin) -> Option<()> {
        let node = self.caller.process().incarnation.node;
        let file = FileId::of(metadata);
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

    fn set_times(&mut self, name: CallPath, [accessed, modified]: [NewTime; 2]) -> Option<Action> {
        let file = self.resolve(name)?;
        let metadata = file.metadata().filter(|metadata| Files::is_stored(&file.path, metadata))?;
        let before = *self.host.lock().files.watch(&file.path, &metadata, Origin::Existing);
        self.run_then(name, |this, _| {
            let files = &mut this.host.lock().files;
            let now = Some(files.now());
            let apply = |new_time, old_time| match new_time {
                NewTime::Now => now,
                NewTime::Given => None,
                NewTime::Unchanged => old_time,
            };

            let record = files.watch(&file.path, &metadata, Origin::Existing);
            record.accessed = apply(accessed, before.accessed);
            record.modified = apply(modified, before.modified);
            Some(())
        })
    }
}

/// Writes the virtual attributes of a file into the `struct stat` or `struct statx` at `address`.
fn write_record(memory: &Memory, address: u64, layout: StatLayout, record: FileRecord) -> Option<()> {
    /// Number of words up to the end of the times, in both structures.
    const WORDS: usize = 16;
    let FileRecord { accessed, modified, changed, created, inode } = record;

    // The index of the inode, and that of each time with its value.
    // A time is a word of seconds and a word of nanoseconds.
    let (inode_index, times) = match layout {
        StatLayout::Stat => (1, vec![(9, accessed), (11, modified), (13, changed)]),
        StatLayout::Statx => (4, vec![(8, accessed), (10, created), (12, changed), (14, modified)]),
    };

    let mut words = memory.read_words(address, WORDS).ok()?;
    words[inode_index] = inode.unwrap_or(words[inode_index]);
    for (index, nanos) in times {
        if let Some(nanos) = nanos {
            words[index] = nanos / NANOS_PER_SECOND;
            words[index + 1] = nanos % NANOS_PER_SECOND;
        }
    }

    memory.write_words(address, &words).ok()
}
