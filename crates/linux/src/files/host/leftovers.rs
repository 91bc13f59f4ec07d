//! Shared memory, semaphores and message queues that nodes have created. The kernel keeps them after a
//! process is killed, so a run removes them at its end. It never touches an object that a node has only
//! opened.

use std::process::{Command, Stdio};

use rumormill_node::base::hash::IndexSet;

use super::FileId;
use crate::system::proc::read_proc;
use crate::table::IpcKind;

/// The folder of shm_open(3) and sem_open(3).
const SHARED_MEMORY_FOLDER: &str = "/dev/shm";

impl IpcKind {
    /// Returns the name of its table in /proc/sysvipc, and its option of ipcrm(1).
    fn names(self) -> (&'static str, &'static str) {
        match self {
            IpcKind::Segment => ("shm", "-m"),
            IpcKind::Semaphores => ("sem", "-s"),
            IpcKind::Queue => ("msg", "-q"),
        }
    }

    /// Returns the key and the id of each object on this machine.
    fn list(self) -> IndexSet<(i32, i32)> {
        let parse = |line: &str| {
            let mut numbers = line.split_whitespace().map(|word| word.parse().ok());
            Some((numbers.next()??, numbers.next()??))
        };
        read_proc(&format!("sysvipc/{}", self.names().0)).lines().filter_map(parse).collect()
    }

    pub(crate) fn has_id(self, id: i32) -> bool {
        self.list().iter().any(|(_, used_id)| *used_id == id)
    }

    pub(crate) fn has_key(self, key: i32) -> bool {
        self.list().iter().any(|(used_key, _)| *used_key == key)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Leftovers {
    /// The kind, the key and the id of each object.
    objects: IndexSet<(IpcKind, i32, i32)>,
    /// Files are known by their inode, because sem_open(3) creates them under another name.
    files: IndexSet<FileId>,
}

impl Leftovers {
    pub(crate) fn add_object(&mut self, kind: IpcKind, key: i32, id: i32) {
        self.objects.insert((kind, key, id));
    }

    pub(crate) fn has_object(&self, kind: IpcKind, key: i32, id: i32) -> bool {
        self.objects.contains(&(kind, key, id))
    }

    /// Returns whether a file is a POSIX object. Files in folders below /dev/shm are a user's data.
    pub(crate) fn is_shared_memory(path: &std::path::Path) -> bool {
        path.parent().is_some_and(|folder| folder == std::path::Path::new(SHARED_MEMORY_FOLDER))
    }

    pub(crate) fn add_file(&mut self, file: FileId) {
        self.files.insert(file);
    }

    fn remove_objects(&self) {
        let mut arguments = Vec::new();
        for kind in [IpcKind::Segment, IpcKind::Semaphores, IpcKind::Queue] {
            for (_, id) in kind.list().iter().filter(|(key, id)| self.objects.contains(&(kind, *key, *id))) {
                arguments.extend([kind.names().1.to_owned(), id.to_string()]);
            }
        }

        // These calls have no safe binding. Without ipcrm the objects stay, as they do without rumormill.
        if !arguments.is_empty() {
            _ = Command::new("ipcrm").args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).status();
        }
    }

    fn remove_files(&self) {
        for entry in std::fs::read_dir(SHARED_MEMORY_FOLDER).into_iter().flatten().flatten() {
            if entry.metadata().is_ok_and(|metadata| self.files.contains(&FileId::of(&metadata))) {
                _ = std::fs::remove_file(entry.path());
            }
        }
    }
}

impl Drop for Leftovers {
    fn drop(&mut self) {
        if !self.objects.is_empty() {
            self.remove_objects();
        }
        if !self.files.is_empty() {
            self.remove_files();
        }
    }
}
