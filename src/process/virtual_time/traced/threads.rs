//! Checks whether all threads of a process are blocked at the same instant.
//!
//! /proc reports one thread at a time, and a thread may wake another one that has been checked already. Two rounds make the result exact.
//! The first round reads, for each thread, how often it has run, and then the system call that it is blocked in. The kernel reports the
//! call only while the thread is off the processor. The second round reads the state and the run count of all threads again. A thread with
//! the same count has not run in between, so it was blocked in that call when the second round began. This holds for all threads at that
//! instant.
//!
//! The state is needed to exclude threads that have been woken and have not run yet. No new thread can be missed: a thread that starts
//! another one stays stopped until the tracer has handled that event.
//!
//! Reading these files takes most of the simulator's time, and most threads of a large runtime never run. So a thread that has not run
//! between two checks is skipped in the first round of the next ones. If its count is still the same in the second round, it is still
//! blocked in the call that is known from before.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use rustix::process::{Resource, getrlimit};

use super::calls::Syscall;

/// The threads of a process.
#[derive(Debug)]
pub(super) struct ThreadProbe {
    pid: i32,
    files: BTreeMap<i32, Arc<ProcFiles>>,
    /// The threads at the last successful check.
    last_snapshot: BTreeMap<i32, BlockedThread>,
    /// Threads that did not run between the last two successful checks.
    idle: BTreeSet<i32>,
}

/// A blocked thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BlockedThread {
    /// Run time, time spent waiting for a processor, and number of time slices (/proc/PID/task/TID/schedstat).
    schedstat: [u64; 3],
    pub(super) call: Syscall,
}

#[derive(Debug)]
struct ProcFiles {
    syscall: File,
    schedstat: File,
    stat: File,
}

/// Number of threads of all programs whose files are open.
static OPEN_THREADS: AtomicU64 = AtomicU64::new(0);

impl Drop for ProcFiles {
    fn drop(&mut self) {
        OPEN_THREADS.fetch_sub(1, Ordering::Relaxed);
    }
}

impl ProcFiles {
    fn open(pid: i32, thread: i32) -> Option<ProcFiles> {
        let open = |name: &str| File::open(format!("/proc/{pid}/task/{thread}/{name}")).ok();
        let files =
            ProcFiles { syscall: open("syscall")?, schedstat: open("schedstat")?, stat: open("stat")? };
        OPEN_THREADS.fetch_add(1, Ordering::Relaxed);
        Some(files)
    }

    /// Whether the limit on open files allows to keep these files open.
    fn may_stay_open(&self) -> bool {
        /// Three files for each thread, and as many open files for other purposes.
        const FILES_PER_THREAD: u64 = 2 * 3;
        static LIMIT: LazyLock<u64> =
            LazyLock::new(|| getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX));
        OPEN_THREADS.load(Ordering::Relaxed) < *LIMIT / FILES_PER_THREAD
    }

    fn read_schedstat(&self) -> Option<[u64; 3]> {
        read(&self.schedstat, |text| {
            let mut numbers = str::from_utf8(text).ok()?.split_ascii_whitespace().map(str::parse);
            Some([numbers.next()?.ok()?, numbers.next()?.ok()?, numbers.next()?.ok()?])
        })
    }

    fn call(&self) -> Option<Syscall> {
        read(&self.syscall, |text| Syscall::parse(str::from_utf8(text).ok()?))
    }

    /// Returns the letter for the state of the thread. In the file, the letter follows the name of the thread, which may contain any
    /// character.
    fn state(&self) -> Option<u8> {
        read(&self.stat, |text| text.rsplit(|byte| *byte == b')').next()?.get(1).copied())
    }
}

/// Reads and parses a file of /proc. The files that are read here have less than 512 bytes.
fn read<T>(file: &File, parse: impl FnOnce(&[u8]) -> Option<T>) -> Option<T> {
    let mut text = [0; 512];
    let count = file.read_at(&mut text, 0).ok()?;
    parse(&text[..count])
}

impl ThreadProbe {
    pub(super) fn new(pid: i32) -> ThreadProbe {
        ThreadProbe { pid, files: BTreeMap::new(), last_snapshot: BTreeMap::new(), idle: BTreeSet::new() }
    }

    /// Returns the system calls of these threads if all of them are blocked at the same instant. The thread `stopped` is ignored.
    pub(super) fn blocked(
        &mut self,
        threads: &[i32],
        stopped: Option<i32>,
    ) -> Option<BTreeMap<i32, BlockedThread>> {
        let mut snapshot = BTreeMap::new();
        let (idle, active) = threads
            .iter()
            .filter(|id| Some(**id) != stopped)
            .partition::<Vec<i32>, _>(|id| self.idle.contains(id));
        for id in &active {
            let files = self.files(*id)?;
            let Some(schedstat) = files.read_schedstat() else {
                // The thread has ended, and its id may be reused.
                self.files.remove(id);
                return None;
            };
            match files.call() {
                Some(call) if !call.is_write() => _ = snapshot.insert(*id, BlockedThread { schedstat, call }),
                // If the main thread ends before the others, it remains as a zombie until the others have ended, too.
                None if *id == self.pid && files.state() == Some(b'Z') => {}
                // A thread without a system call is running.
                _ => return None,
            }
        }
        if !snapshot.iter().all(|(id, thread)| self.is_blocked(*id, thread)) {
            return None;
        }
        for id in idle {
            let last = self.last_snapshot.get(&id).cloned();
            let Some(thread) = last.filter(|thread| self.is_idle(id, thread)) else {
                self.idle.remove(&id);
                return None;
            };
            snapshot.insert(id, thread);
        }
        let is_unchanged = |(id, thread): &(&i32, &BlockedThread)| {
            **id != self.pid && self.last_snapshot.get(id) == Some(thread)
        };
        self.idle = snapshot.iter().filter(is_unchanged).map(|(id, _)| *id).collect();
        self.last_snapshot.clone_from(&snapshot);
        Some(snapshot)
    }

    /// Returns whether a thread has not run since `thread` was read, and has not been woken. Cheaper than [`is_blocked`](ThreadProbe::is_blocked),
    /// but only right for a thread that was blocked then.
    fn is_idle(&mut self, id: i32, thread: &BlockedThread) -> bool {
        self.files(id)
            .is_some_and(|files| files.call().is_some() && files.read_schedstat() == Some(thread.schedstat))
    }

    /// Returns a thread that was resumed to repeat `call`, if it is blocked in this call.
    pub(super) fn blocked_again(&mut self, id: i32, call: &Syscall) -> Option<BlockedThread> {
        let files = self.files(id)?;
        let thread = BlockedThread {
            schedstat: files.read_schedstat()?,
            call: files.call().filter(|blocked| blocked == call)?,
        };
        self.is_blocked(id, &thread).then_some(thread)
    }

    /// Records that a thread is about to run.
    pub(super) fn mark_active(&mut self, thread: i32) {
        self.idle.remove(&thread);
    }

    /// Returns whether a thread is blocked, and has not run since `thread` was read.
    pub(super) fn is_blocked(&mut self, id: i32, thread: &BlockedThread) -> bool {
        self.files(id).is_some_and(|files| {
            files.state() == Some(b'S') && files.read_schedstat() == Some(thread.schedstat)
        })
    }

    /// Returns the /proc files of a thread. They stay open if the limit on open files allows it.
    fn files(&mut self, thread: i32) -> Option<Arc<ProcFiles>> {
        if let Some(files) = self.files.get(&thread) {
            return Some(Arc::clone(files));
        }
        let files = Arc::new(ProcFiles::open(self.pid, thread)?);
        if files.may_stay_open() {
            self.files.insert(thread, Arc::clone(&files));
        }
        Some(files)
    }

    /// Returns whether the process has running child processes.
    pub(super) fn has_children(&self) -> bool {
        let children = |id: i32| std::fs::read_to_string(format!("/proc/{}/task/{id}/children", self.pid));
        self.list()
            .unwrap_or_default()
            .into_iter()
            .any(|id| children(id).is_ok_and(|text| !text.trim().is_empty()))
    }

    /// Closes the files of all threads that are not needed soon, because the number of open files is limited.
    pub(super) fn retain(&mut self, is_needed: impl Fn(i32) -> bool) {
        self.files.retain(|id, _| is_needed(*id));
        self.idle.retain(|id| is_needed(*id));
    }

    /// Reads the ids of all threads, in ascending order. Returns `None` if the process has ended.
    pub(super) fn list(&self) -> Option<Vec<i32>> {
        let entries = std::fs::read_dir(format!("/proc/{}/task", self.pid)).ok()?;
        let ids = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        let mut ids: Vec<i32> = ids.collect();
        ids.sort_unstable();
        Some(ids)
    }
}
