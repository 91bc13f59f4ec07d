//! The virtual times of the files that change during a run, and the inode numbers of new files.
//! Other files keep their real ones, which caches of compiled code compare.
//!
//! Writes do not stop a program, and the kernel's timestamps are too coarse to tell steps apart. So
//! inotify(7) reports which files have changed. Its queue is read before the time advances, which gives each
//! change the time of the step that made it.

use std::fs::Metadata;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::id::NodeId;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

/// The inode number of the first file that a run creates. File systems rarely count this far.
const FIRST_INODE: u64 = 1 << 44;

/// The types of /proc, /sys and the two versions of cgroups (statfs(2)).
/// The times of their files only say when they were looked up.
const KERNEL_FILE_SYSTEMS: [rustix::fs::FsWord; 4] = [0x9fa0, 0x6265_6572, 0x27_e0eb, 0x6367_7270];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    pub(crate) fn of(metadata: &Metadata) -> FileId {
        FileId { device: metadata.dev(), inode: metadata.ino() }
    }
}

/// What a program sees in place of a file's real attributes.
/// Times are nanoseconds since 1970; `None` leaves the real value.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FileRecord {
    pub(crate) accessed: Option<u64>,
    pub(crate) modified: Option<u64>,
    pub(crate) changed: Option<u64>,
    pub(crate) created: Option<u64>,
    pub(crate) inode: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A node has just created the file.
    Created,
    Existing,
}

#[derive(Debug)]
pub(crate) struct Files {
    real_start: SystemTime,
    /// The wall clock of the node that runs, in nanoseconds.
    now: u64,
    records: IndexMap<FileId, FileRecord>,
    /// Opened with the first watch.
    inotify: Option<OwnedFd>,
    watches: IndexMap<i32, FileId>,
    /// The files that nodes have opened for writing, each with the first such node and its path.
    written: IndexMap<FileId, (NodeId, PathBuf)>,
    created_count: u64,
    /// Whether the system has refused a watch, so that changes of that file keep its times.
    pub(crate) has_missed_watch: bool,
}

impl Default for Files {
    #[expect(clippy::disallowed_methods, reason = "the times of files are real")]
    fn default() -> Files {
        Files {
            real_start: SystemTime::now(),
            now: 0,
            records: IndexMap::default(),
            inotify: None,
            watches: IndexMap::default(),
            written: IndexMap::default(),
            created_count: 0,
            has_missed_watch: false,
        }
    }
}

impl Files {
    /// Sets the time that further changes get.
    pub(crate) fn set_time(&mut self, now: u64) {
        self.read_changes();
        self.now = now;
    }

    pub(crate) fn now(&self) -> u64 {
        self.now
    }

    /// Gives the changes since the last call the current time.
    fn read_changes(&mut self) {
        let Some(inotify) = &self.inotify else { return };
        let mut buffer = [MaybeUninit::uninit(); 4_096];
        let mut reader = inotify::Reader::new(inotify, &mut buffer);
        let now = Some(self.now);

        while let Ok(event) = reader.next() {
            let kind = event.events();
            if kind.contains(ReadFlags::QUEUE_OVERFLOW) {
                for record in self.records.values_mut() {
                    record.modified = now;
                    record.changed = now;
                }
            }

            let Some(&file) = self.watches.get(&event.wd()) else { continue };
            if kind.contains(ReadFlags::IGNORED) {
                self.watches.swap_remove(&event.wd());
                self.records.swap_remove(&file);
                self.written.swap_remove(&file);
            }

            let Some(record) = self.records.get_mut(&file) else { continue };
            let changes_entries =
                ReadFlags::CREATE | ReadFlags::DELETE | ReadFlags::MOVED_FROM | ReadFlags::MOVED_TO;

            // Other events with a name concern a file in the watched folder.
            let is_own = event.file_name().is_none();
            if kind.intersects(changes_entries) || (is_own && kind.contains(ReadFlags::MODIFY)) {
                record.modified = now;
                record.changed = now;
            } else if is_own {
                record.changed = now;
            }
        }
    }

    /// Follows the changes of a file or folder from now on, and returns its record.
    pub(crate) fn watch(&mut self, path: &Path, metadata: &Metadata, origin: Origin) -> &mut FileRecord {
        self.read_changes();
        let file = FileId::of(metadata);
        let now = Some(self.now);
        if origin == Origin::Created {
            let inode = Some(FIRST_INODE + self.created_count);
            self.created_count += 1;
            self.add_watch(path, metadata);
            self.records
                .insert(file, FileRecord { accessed: now, modified: now, changed: now, created: now, inode });
        } else if !self.records.contains_key(&file) {
            // A change without a watch, such as a new symbolic link, gets the time at which it is noticed.
            let if_recent = |time: std::io::Result<SystemTime>| now.filter(|_| self.is_during_run(time.ok()));
            let record = FileRecord {
                accessed: now,
                modified: if_recent(metadata.modified()),
                changed: if_recent(Ok(changed_at(metadata))),
                created: if_recent(metadata.created()),
                inode: None,
            };

            self.add_watch(path, metadata);
            self.records.insert(file, record);
        }
        &mut self.records[&file]
    }

    #[expect(clippy::disallowed_methods, reason = "the times of files are real")]
    fn is_during_run(&self, real_time: Option<SystemTime>) -> bool {
        real_time.is_some_and(|time| time >= self.real_start && time <= SystemTime::now())
    }

    fn add_watch(&mut self, path: &Path, metadata: &Metadata) {
        if self.inotify.is_none() {
            self.inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok();
        }

        let content = match metadata.file_type() {
            kind if kind.is_dir() => WatchFlags::CREATE | WatchFlags::DELETE | WatchFlags::MOVE,
            kind if kind.is_symlink() => WatchFlags::DONT_FOLLOW,
            _ => WatchFlags::MODIFY,
        };
        let flags = content | WatchFlags::ATTRIB | WatchFlags::MOVE_SELF;

        match self.inotify.as_ref().and_then(|inotify| inotify::add_watch(inotify, path, flags).ok()) {
            Some(watch) => _ = self.watches.insert(watch, FileId::of(metadata)),
            None => self.has_missed_watch = true,
        }
    }

    /// Returns the record of a file, or `None` if a program sees its real attributes.
    pub(crate) fn look_up(&mut self, path: &Path, metadata: &Metadata) -> Option<FileRecord> {
        self.read_changes();
        if let Some(record) = self.records.get(&FileId::of(metadata)) {
            return Some(*record);
        }
        let has_changed = self.is_during_run(Some(changed_at(metadata))) && Files::is_stored(path, metadata);
        has_changed.then(|| *self.watch(path, metadata, Origin::Existing))
    }

    pub(crate) fn has_created_files(&self) -> bool {
        self.created_count > 0
    }

    /// Replaces the inode numbers of new files in the entries that getdents64(2) has returned for a folder.
    pub(crate) fn translate_entries(&mut self, folder: &Metadata, mut entries: &mut [u8]) -> Option<()> {
        self.read_changes();
        while !entries.is_empty() {
            // A `struct linux_dirent64` begins with the inode, and has its length at byte 16.
            let length = u16::from_le_bytes(*entries.get(16..)?.first_chunk()?);
            let (entry, rest) = std::mem::take(&mut entries).split_at_mut_checked(length.into())?;
            let inode: &mut [u8; 8] = entry.first_chunk_mut()?;
            let file = FileId { device: folder.dev(), inode: u64::from_le_bytes(*inode) };
            if let Some(virtual_inode) = self.records.get(&file).and_then(|record| record.inode) {
                *inode = virtual_inode.to_le_bytes();
            }

            entries = rest;
        }
        Some(())
    }

    /// Returns whether this is a file, folder or link of an ordinary file system.
    pub(crate) fn is_stored(path: &Path, metadata: &Metadata) -> bool {
        let place = if metadata.is_symlink() { path.parent().unwrap_or(path) } else { path };
        (metadata.is_file() || metadata.is_dir() || metadata.is_symlink())
            && rustix::fs::statfs(place).is_ok_and(|system| !KERNEL_FILE_SYSTEMS.contains(&system.f_type))
    }

    pub(crate) fn add_writer(&mut self, file: FileId, node: NodeId, path: PathBuf) {
        self.written.entry(file).or_insert((node, path));
    }

    /// Returns the lowest node that has written a file which still exists, and the path with which it opened
    /// that file.
    pub(super) fn find_written(&mut self) -> Option<(NodeId, PathBuf)> {
        self.read_changes();
        let is_modified =
            |file: &FileId| self.records.get(file).is_some_and(|record| record.modified.is_some());
        self.written.iter().filter(|(file, _)| is_modified(file)).map(|(_, writer)| writer.clone()).min()
    }
}

/// Returns the real time of the last change of a file or its attributes.
pub(crate) fn changed_at(metadata: &Metadata) -> SystemTime {
    let seconds = metadata.ctime().max(0).cast_unsigned();
    SystemTime::UNIX_EPOCH + std::time::Duration::new(seconds, metadata.ctime_nsec() as u32)
}
