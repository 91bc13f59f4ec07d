//! The names of a process's open files, by which the tracer recognises simulated sockets and special files at
//! every read.
//!
//! The plain version reads a link in /proc each time. The name of a socket or a pipe never changes, so it is
//! kept until the descriptor is closed. The name of any other file changes when the file is renamed.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Mutex;

use crate::system::lock;
use crate::table::MAX_WATCHED_FD;

/// The known names, by descriptor. The tracer must report each close, also one that it injects.
#[derive(Debug, Default)]
pub(crate) struct FileNames(Mutex<BTreeMap<u32, String>>);

impl FileNames {
    /// Returns the path of an open file, or a name such as `pipe:[7]`.
    pub(crate) fn get(&self, pid: i32, fd: u32) -> Option<String> {
        if let Some(name) = lock(&self.0).get(&fd) {
            return Some(name.clone());
        }

        let name =
            std::fs::read_link(format!("/proc/{pid}/fd/{fd}")).ok()?.into_os_string().into_string().ok()?;

        // The close of a higher descriptor is not trapped.
        if fd <= MAX_WATCHED_FD && !name.starts_with('/') {
            lock(&self.0).insert(fd, name.clone());
        }
        Some(name)
    }

    /// Returns whether a descriptor is known to be a socket, a pipe or another file without a path.
    pub(crate) fn is_known_stream(&self, fd: u32) -> bool {
        lock(&self.0).contains_key(&fd)
    }

    pub(crate) fn forget(&self, fds: &RangeInclusive<u32>) {
        let mut names = lock(&self.0);
        while !fds.is_empty()
            && let Some((&fd, _)) = names.range(fds.clone()).next()
        {
            names.remove(&fd);
        }
    }
}
