//! The files that a template has looked at during its startup.
//! It serves only while they are unchanged: a node may read at its start what it has written before a crash.

use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rumormill_node::base::hash::{IndexMap, IndexSet};

use crate::files::host::changed_at;

/// Time after a change of a file within which another change may leave the file's times as they are.
/// It exceeds a tick of the kernel.
const TIMESTAMP_GRANULARITY: Duration = Duration::from_millis(15);

/// What a call finds out about a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Access {
    Content,
    Attributes,
    /// The target of a symbolic link.
    Link,
}

/// What a call would find.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Finding {
    Nothing,
    Link(PathBuf),
    /// `changed_at` is `None` for a folder that is not listed, because its times change with each new file in
    /// it.
    File {
        inode: u64,
        mode: u32,
        changed_at: Option<SystemTime>,
    },
    /// A pipe or a socket, which gives other data to each reader.
    Stream,
}

#[derive(Clone, Debug)]
pub(super) struct ReadFiles {
    findings: IndexMap<(PathBuf, Access), Finding>,
    /// Files that keep changing. A template stops before it looks at one.
    unstable_paths: IndexSet<PathBuf>,
    /// A file that is newer than this may come from a run, and has virtual times there.
    /// A template stops before it, too.
    first_run_at: SystemTime,
}

impl ReadFiles {
    pub(super) fn new(unstable_paths: IndexSet<PathBuf>, first_run_at: SystemTime) -> ReadFiles {
        ReadFiles { findings: IndexMap::default(), unstable_paths, first_run_at }
    }

    /// Records the state of a file before the template looks at it.
    /// Returns `None` if the template must not do so.
    #[expect(clippy::disallowed_methods, reason = "the times of files are real")]
    pub(super) fn record(&mut self, path: PathBuf, access: Access) -> Option<()> {
        // These describe the process and the machine, and their attributes mean nothing.
        if path.starts_with("/proc") || path.starts_with("/sys") {
            // Simulated sockets answer reads of /proc/net.
            return (!path.iter().any(|name| name == "net")).then_some(());
        }

        let finding = look_at(&path, access);
        if finding == Finding::Stream || self.unstable_paths.contains(&path) || self.is_new(&path) {
            return None;
        }

        if let Finding::File { changed_at: Some(changed_at), .. } = finding
            && let Ok(age) = SystemTime::now().duration_since(changed_at)
        {
            std::thread::sleep(TIMESTAMP_GRANULARITY.saturating_sub(age));
        }

        self.findings.entry((path, access)).or_insert(finding);
        Some(())
    }

    fn is_new(&self, path: &Path) -> bool {
        let Ok(metadata) = std::fs::metadata(path) else { return false };
        let time = if metadata.is_file() { Some(changed_at(&metadata)) } else { metadata.created().ok() };
        time.is_some_and(|time| time >= self.first_run_at)
    }

    /// Returns the files that have changed since the template looked at them.
    pub(super) fn list_changed(&self) -> Vec<PathBuf> {
        let changed =
            self.findings.iter().filter(|((path, access), finding)| look_at(path, *access) != **finding);
        changed.map(|((path, _), _)| path.clone()).collect()
    }
}

fn look_at(path: &Path, access: Access) -> Finding {
    if access == Access::Link {
        return std::fs::read_link(path).map_or(Finding::Nothing, Finding::Link);
    }
    let Ok(metadata) = std::fs::metadata(path) else { return Finding::Nothing };
    if metadata.file_type().is_fifo() || metadata.file_type().is_socket() {
        return Finding::Stream;
    }

    let has_content = metadata.is_file() || (metadata.is_dir() && access == Access::Content);
    let changed_at = has_content.then(|| changed_at(&metadata));
    Finding::File { inode: metadata.ino(), mode: metadata.mode(), changed_at }
}
