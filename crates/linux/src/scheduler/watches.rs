//! Copies of the files that blocked threads wait for.
//! Polling the copies tells which threads can continue, without running any of them.
//!
//! A copy (pidfd_getfd(2)) exists only during the wait, as does the kernel's own reference to the file.
//! Copies may be unavailable at any time: on old kernels, in sandboxes, or if this process is short of
//! descriptors. So they only save retries, and never change a run.

use std::collections::BTreeSet;
use std::mem::MaybeUninit;
use std::ops::RangeInclusive;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};

use rumormill_node::base::hash::IndexMap;
use rustix::event::epoll::{self, CreateFlags, EventData, EventFlags};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::awaited::Interest;
use super::queues::ThreadId;
use crate::system::count_spare_files;
use crate::table::MAX_WATCHED_FD;

/// Number of watches that are polled directly. Older ones move to an epoll instance, where idle threads cost
/// nothing. Most waits are too short for that to pay, because the cost of adding a program's epoll instance
/// grows with its files.
const MAX_RECENT_WATCHES: usize = 8;

/// Number of events that one call of epoll_wait(2) returns at most.
const EVENTS_PER_CALL: usize = 64;

/// Number of descriptors that the watches of all nodes may still open.
static SPARE_FILES: LazyLock<AtomicI64> = LazyLock::new(|| count_spare_files().cast_signed().into());

/// An open file that counts against [`SPARE_FILES`].
/// It need not be a socket; if it is not, the methods of sockets fail.
#[derive(Debug)]
pub(crate) struct SpareFile(pub(crate) UnixStream);

impl SpareFile {
    fn open(open: impl FnOnce() -> rustix::io::Result<OwnedFd>) -> Option<SpareFile> {
        // Threads may race here, and exceed the share by one file each.
        let file = (SPARE_FILES.load(Ordering::Relaxed) > 0).then(open)?.ok()?;
        SPARE_FILES.fetch_sub(1, Ordering::Relaxed);
        Some(SpareFile(file.into()))
    }
}

impl Drop for SpareFile {
    fn drop(&mut self) {
        SPARE_FILES.fetch_add(1, Ordering::Relaxed);
    }
}

impl AsFd for SpareFile {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// What a call waits for: copies of its files, with the program's descriptors and the awaited events.
pub(super) type AwaitedFiles = Vec<(Interest, SpareFile)>;

#[derive(Debug)]
struct Watch {
    pid: i32,
    files: AwaitedFiles,
}

/// The watched threads of a node. A thread is watched for as long as its call is known to block.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    /// A pidfd for each process, or `None` if the system has refused it.
    processes: IndexMap<i32, Option<SpareFile>>,
    by_thread: IndexMap<ThreadId, Watch>,
    /// The watches with files that are not in `epoll`, oldest first.
    recent: Vec<ThreadId>,
    epoll: Option<SpareFile>,
    /// The process, the descriptor and the thread for each watched file.
    by_descriptor: BTreeSet<(i32, u32, ThreadId)>,
    /// The watches that any signal ends.
    awaiting_signals: BTreeSet<ThreadId>,
}

impl Watches {
    /// Copies files of a process. Returns `None` if one of them is unavailable.
    pub(super) fn copy_files(&mut self, pid: i32, interests: Vec<Interest>) -> Option<AwaitedFiles> {
        let mut files = Vec::with_capacity(interests.len());
        for interest in interests {
            let open = || {
                SpareFile::open(|| {
                    pidfd_open(Pid::from_raw(pid).ok_or(rustix::io::Errno::SRCH)?, PidfdFlags::empty())
                })
            };
            let process = self.processes.entry(pid).or_insert_with(open).as_ref()?;
            if interest.fd.cast_unsigned() > MAX_WATCHED_FD {
                return None;
            }

            files.push((
                interest,
                SpareFile::open(|| pidfd_getfd(process, interest.fd, PidfdGetfdFlags::empty()))?,
            ));
        }
        Some(files)
    }

    pub(crate) fn forget_process(&mut self, pid: i32) {
        self.processes.swap_remove(&pid);
    }

    pub(crate) fn contains(&self, id: ThreadId) -> bool {
        self.by_thread.contains_key(&id)
    }

    /// Watches a thread until one of its files is ready or closed.
    pub(super) fn add(&mut self, id: ThreadId, pid: i32, files: AwaitedFiles) {
        self.by_descriptor.extend(files.iter().map(|(interest, _)| (pid, interest.fd.cast_unsigned(), id)));
        self.recent.extend((!files.is_empty()).then_some(id));
        self.by_thread.insert(id, Watch { pid, files });
        if self.recent.len() > MAX_RECENT_WATCHES && self.move_to_epoll(self.recent[0]).is_some() {
            self.recent.remove(0);
        }
    }

    /// Makes the next signal end a thread's watch.
    pub(crate) fn end_at_signal(&mut self, id: ThreadId) {
        self.awaiting_signals.insert(id);
    }

    fn move_to_epoll(&mut self, id: ThreadId) -> Option<()> {
        if self.epoll.is_none() {
            self.epoll = SpareFile::open(|| epoll::create(CreateFlags::CLOEXEC));
        }

        let epoll = self.epoll.as_ref()?;
        for (interest, file) in &self.by_thread[&id].files {
            let events = EventFlags::from_bits_retain(interest.events.bits().into());
            // EPERM means that the file cannot be polled, so its state never changes.
            match epoll::add(epoll, file, EventData::new_u64(id.into()), events) {
                Ok(()) | Err(rustix::io::Errno::PERM | rustix::io::Errno::EXIST) => {}
                Err(_) => return None,
            }
        }
        Some(())
    }

    pub(crate) fn remove(&mut self, id: ThreadId) {
        let Some(Watch { pid, files }) = self.by_thread.swap_remove(&id) else { return };
        self.awaiting_signals.remove(&id);

        // The oldest recent watch may be partly in `epoll`, after a failure.
        let may_be_in_epoll = !self.recent.iter().skip(1).any(|recent| *recent == id);
        self.recent.retain(|recent| *recent != id);
        for (interest, file) in &files {
            self.by_descriptor.remove(&(pid, interest.fd.cast_unsigned(), id));
            // Closing the copy would not remove it, because the program still has the file open.
            if let Some(epoll) = self.epoll.as_ref().filter(|_| may_be_in_epoll) {
                _ = epoll::delete(epoll, file);
            }
        }
    }

    /// Ends the watches with a ready file, and returns their threads.
    pub(crate) fn take_ready(&mut self) -> Vec<ThreadId> {
        let recent_files =
            || self.recent.iter().flat_map(|id| self.by_thread[id].files.iter().map(move |file| (*id, file)));
        let mut polled: Vec<_> =
            recent_files().map(|(_, (interest, file))| PollFd::new(file, interest.events)).collect();
        polled.extend(self.epoll.iter().map(|epoll| PollFd::new(epoll, PollFlags::IN)));

        let mut ready: Vec<ThreadId> = match poll_now(&mut polled) {
            Some(0) => return Vec::new(),
            Some(_) => {
                let ready_files = recent_files().zip(&polled).filter(|(_, file)| !file.revents().is_empty());
                ready_files.map(|((id, _), _)| id).collect()
            }
            None => self.by_thread.keys().copied().collect(),
        };

        let mut has_events =
            self.epoll.is_some() && polled.last().is_some_and(|file| !file.revents().is_empty());
        for id in &ready {
            self.remove(*id);
        }

        while has_events && let Some(epoll) = &self.epoll {
            let mut buffer = [MaybeUninit::uninit(); EVENTS_PER_CALL];
            let Ok((events, _)) = epoll::wait(epoll, &mut buffer, Some(&Timespec::default())) else { break };
            has_events = events.len() == EVENTS_PER_CALL;
            for id in events.iter().map(|event| { event.data }.u64() as ThreadId) {
                self.remove(id);
                ready.push(id);
            }
        }
        ready
    }

    /// Ends the watches of these descriptors of a process, and returns their threads.
    pub(crate) fn take_closed(&mut self, pid: i32, fds: &RangeInclusive<u32>) -> Vec<ThreadId> {
        let watched = self.by_descriptor.range((pid, *fds.start(), 0)..);
        let closed = watched.take_while(|(watched_pid, fd, _)| *watched_pid == pid && fds.contains(fd));
        let threads: Vec<ThreadId> = closed.map(|(_, _, id)| *id).collect();
        for id in &threads {
            self.remove(*id);
        }
        threads
    }

    /// Ends the watches that a signal ends.
    pub(crate) fn on_signal(&mut self) {
        while let Some(id) = self.awaiting_signals.pop_first() {
            self.remove(id);
        }
    }
}

/// Returns the events that have occurred on each file, or `None` if the system fails to tell.
pub(super) fn poll_files(files: &AwaitedFiles) -> Option<Vec<(Interest, PollFlags)>> {
    let mut polled: Vec<_> =
        files.iter().map(|(interest, file)| PollFd::new(file, interest.events)).collect();
    poll_now(&mut polled)?;
    Some(files.iter().zip(polled).map(|((interest, _), file)| (*interest, file.revents())).collect())
}

/// Polls without blocking, and returns the number of files with events.
fn poll_now(files: &mut [PollFd<'_>]) -> Option<usize> {
    if files.is_empty() { Some(0) } else { retry_on_intr(|| poll(files, Some(&Timespec::default()))).ok() }
}
