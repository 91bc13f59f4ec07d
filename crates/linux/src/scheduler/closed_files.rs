//! Keeps the file of a waiting call open when another thread closes its descriptor, as the kernel does
//! (close(2)).
//!
//! A blocked call is retried by descriptor, and would otherwise fail, or get the data of the next file with
//! that number. So the file moves to a high descriptor before the close, the call goes on with that one, and
//! it is closed when the call has ended.

use std::ops::RangeInclusive;

use nix::libc;

use super::Node;
use super::caller::Caller;
use super::long_calls::run_undisturbed;
use super::queues::{Action, Thread, ThreadId};
use crate::table::Syscall;

/// The lowest descriptors to which a file may move, in the order in which they are tried.
/// The usual limit is 1,024.
const FIRST_MOVED_FDS: [u64; 3] = [896, 200, 40];

/// Handles a call that closes the descriptors `fds`. The files that other threads wait for are moved first.
pub(crate) fn close_files(caller: &mut Caller<'_>, fds: &RangeInclusive<u32>) -> Action {
    let closer = caller.tracee;
    let pid = caller.pid;
    let node = &mut *caller.node;
    let watchers = node.scheduler.watches.take_closed(pid, fds);
    node.scheduler.bring_back(&watchers);

    // Processes that clone(2) has made may share their descriptors.
    for process in node.processes.values() {
        process.file_names.forget(fds);
    }

    let closed_fd = |thread: &Thread| {
        thread.pending?.moved_call().awaited_fd().filter(|fd| thread.pid == pid && fds.contains(fd))
    };
    let waiters = node.scheduler.find_threads(|thread| closed_fd(thread).is_some());
    if waiters.is_empty() {
        return Action::Continue;
    }

    for waiter in waiters {
        let thread = node.scheduler.thread(waiter);
        let (Some(fd), Some(registers)) = (closed_fd(thread), thread.tracee.registers()) else {
            continue;
        };

        let duplicate = |first_fd: u64| {
            let first_fd = first_fd.max(u64::from(*fds.end()) + 1);
            let arguments = [fd.into(), libc::F_DUPFD_CLOEXEC as u64, first_fd];
            (first_fd <= i32::MAX as u64)
                .then(|| closer.inject(&Syscall::new(libc::SYS_fcntl, &arguments)).ok())?
        };

        let Some(moved_fd) = FIRST_MOVED_FDS.into_iter().find_map(duplicate) else { continue };
        thread
            .tracee
            .replace_arguments(&Syscall::from_registers(&registers).with_argument(0, moved_fd as u64));

        if let Some(pending) = &mut thread.pending {
            pending.moved_fd = Some(moved_fd as u32);
        }
    }

    Action::Return(run_undisturbed(node, caller.id, &caller.call))
}

/// Lets a thread close the moved files of its process that no call needs any more. Returns whether there were
/// any. A thread at the entry of a call then begins that call again when it resumes.
pub(crate) fn close_moved_files(node: &mut Node, id: ThreadId) -> bool {
    if node.scheduler.unused_moved_fds.is_empty() {
        return false;
    }

    let tracee = node.scheduler.threads[&id].tracee;
    let pid = node.scheduler.threads[&id].pid;
    let unused: Vec<_> = node.scheduler.unused_moved_fds.extract_if(.., |(owner, _)| *owner == pid).collect();
    for (_, fd) in &unused {
        node.processes[&pid].file_names.forget(&(*fd..=*fd));
        _ = tracee.inject(&Syscall::new(libc::SYS_close, &[(*fd).into()]));
    }
    !unused.is_empty()
}
