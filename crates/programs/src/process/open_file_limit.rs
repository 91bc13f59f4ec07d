//! Manages the limit on open files (RLIMIT_NOFILE), which bounds the number of parallel runs.
//!
//! Each node needs several file descriptors.
//! On most systems the soft limit is 1,024, and the hard limit is much higher.

use std::io;
use std::sync::OnceLock;

use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Number of open files that the runner needs for each node: the pipes for stdin, stdout and stderr.
pub(super) const FILES_PER_NODE: u64 = 3;

/// More files than any limit allows. A run reserves this many in order to run alone.
pub(super) const ALL_FILES: u64 = 1 << 40;

/// The soft RLIMIT_NOFILE before [`raise_to_hard_limit`].
/// Holds `None` if it was unlimited or could not be raised.
static ORIGINAL_LIMIT: OnceLock<Option<u64>> = OnceLock::new();

/// Raises the soft RLIMIT_NOFILE to the hard limit.
/// Returns the number of file descriptors available for nodes.
pub(super) fn raise_to_hard_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    ORIGINAL_LIMIT.get_or_init(|| {
        setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }).ok()?;
        limit.current
    });
    rumormill_linux::system::count_files_for_nodes()
}

/// Returns the soft limit from before [`raise_to_hard_limit`]. Nodes run with this limit.
/// `None` if it was not raised.
pub(super) fn original_limit() -> Option<u64> {
    *ORIGINAL_LIMIT.get()?
}

/// Sets the limit on open files of this process.
/// A supervisor calls this function, so that its node gets the original limit.
pub fn set_open_file_limit(max_files: u64) {
    let limit = getrlimit(Resource::Nofile);
    // Errors are ignored: a node also works with a higher limit.
    _ = setrlimit(Resource::Nofile, Rlimit { current: Some(max_files), ..limit });
}

/// Returns whether an error means that the system has no more processes, threads, files or memory.
pub(super) fn is_exhaustion(error: &io::Error) -> bool {
    let errnos = [Errno::AGAIN, Errno::MFILE, Errno::NFILE, Errno::NOMEM];
    errnos.iter().any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// Returns the maximum number of simultaneous runs in real time, for runs of `nodes` nodes.
pub fn max_parallel_runs(nodes: usize) -> usize {
    let files_per_run = FILES_PER_NODE * nodes as u64;
    usize::try_from(raise_to_hard_limit() / files_per_run.max(1)).unwrap_or(usize::MAX).max(1)
}
