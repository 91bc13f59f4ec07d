//! Lets the tasks of an async node wait for their simulated disk, and does for a simulated host what a kernel
//! would. With real files, this has no effect.

use std::fmt;
use std::task::{Poll, Waker};

use super::Metadata;
use super::calls::{CallNote, CallTiming, Work};
use super::memory::View;
use super::root::{Root, with_view};
use crate::base::time::Span;

/// Returns the number of the running handler's calls that its disk has yet to perform.
#[inline]
pub fn count_calls() -> usize {
    with_view(|view| view.calls.len()).unwrap_or(0)
}

/// A sync during which its node goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunningSync {
    number: u64,
}

impl RunningSync {
    /// Calls `work`, whose syncs return at once and do not block the node. Returns the last of them.
    pub fn begin_within<T>(work: impl FnOnce() -> T) -> (T, Option<RunningSync>) {
        let set_timing = |timing| {
            with_view(|view| {
                view.sync_timing = timing;
                view.begun_syncs
            })
        };

        let earlier_count = set_timing(CallTiming::BackgroundSync);
        let result = work();
        let count = set_timing(CallTiming::BlockingSync);
        (result, count.filter(|count| Some(*count) > earlier_count).map(|number| RunningSync { number }))
    }

    /// Returns whether the disk has finished this sync.
    pub fn has_ended(self) -> bool {
        with_view(|view| view.finished_syncs >= self.number).unwrap_or(true)
    }

    /// Blocks the node until all its syncs have ended. The later effects of the handler wait for that.
    pub fn block_node(self) {
        with_view(|view| view.record_wait(Work::Barrier));
    }
}

/// Blocks the node for this time on its own clock. The later effects of the handler wait for that.
pub fn stall(length: Span) {
    with_view(|view| view.record_wait(Work::Stall(length)));
}

/// Makes a task wait for a later handler, if the disk has yet to perform any calls.
///
/// An async node needs this before it opens a stream, because its stack chooses the port only later.
pub fn wait_for_calls(waker: &Waker) -> Poll<()> {
    if count_calls() == 0 {
        return Poll::Ready(());
    }
    with_view(|view| view.disk_waiters.push(waker.clone()));
    Poll::Pending
}

/// Returns whether [`wait_for_calls`] has left a task waiting, so that the node needs another handler.
pub fn has_disk_waiters() -> bool {
    with_view(|view| !view.disk_waiters.is_empty()).unwrap_or(false)
}

/// Wakes the tasks whose calls or syncs have finished. Call it when a handler begins.
#[inline]
pub fn wake_tasks() {
    let wakers = with_view(|view| {
        let mut wakers = std::mem::take(&mut view.disk_waiters);
        if !view.sync_waiters.is_empty() {
            let synced = view.sync_waiters.extract_if(..=view.finished_syncs, |_, _| true);
            wakers.extend(synced.map(|(_, waker)| waker));
        }
        wakers
    });
    for waker in wakers.unwrap_or_default() {
        waker.wake();
    }
}

/// Returns whether the node has begun any sync.
#[inline]
pub fn has_synced() -> bool {
    with_view(|view| view.begun_syncs > 0).unwrap_or(false)
}

/// Returns whether a fault has given the process an error lately, after which it may stop.
#[inline]
pub fn may_stop() -> bool {
    with_view(|view| view.excuses_panic()).unwrap_or(false)
}

/// Keeps the errors that the process has had from excusing its next panic.
pub fn forbid_stop() {
    with_view(|view| {
        view.has_met_fault = false;
        view.damage = None;
    });
}

/// Returns whether the files of the process still have the damage with which it began.
pub fn has_damage() -> bool {
    with_view(|view| view.has_damage()).unwrap_or(false)
}

/// Restores the damaged bytes before the next process begins, and returns a line that says so.
pub fn mend_damage() -> Option<String> {
    with_view(View::mend_damage)?
}

/// The files as a process has left them. Its threads and destructors work on this copy later, so they
/// succeed, and change nothing.
pub struct EndedFiles {
    root: Root,
    /// The view that its handles do not reach now.
    spare: View,
}

impl EndedFiles {
    /// Ends the process of the calling thread, which closes its files and releases its locks. Its errors then
    /// excuse nothing more.
    ///
    /// # Panics
    /// If it has no files in memory.
    pub fn end_process() -> EndedFiles {
        let spare = with_view(|view| {
            let copy = view.to_scratch();
            view.close_all();
            view.has_met_fault = false;
            copy
        });
        let (root, spare) = Root::current().zip(spare).expect("a host has files in memory");
        EndedFiles { root, spare }
    }

    /// Returns the root that a thread must enter to work for the process.
    pub fn root(&self) -> &Root {
        &self.root
    }

    /// Lets the root and the handles of the process reach the copy. A second call undoes that, and must come
    /// before a later process of the host runs.
    pub fn swap(&mut self) {
        self.root.run(|| with_view(|view| std::mem::swap(view, &mut self.spare)));
    }
}

impl fmt::Debug for EndedFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EndedFiles").finish_non_exhaustive()
    }
}

/// Drops the clean pages of a file from the page cache, so that the next sync covers all that a read finds.
pub fn evict_pages(metadata: &Metadata) {
    if let Some(file) = metadata.inode {
        with_view(|view| view.evict(file));
    }
}

/// Tells observers that a fault has stopped a read of a file after so many bytes.
pub fn report_failed_read(metadata: &Metadata, read_bytes: u64) {
    if let Some(file) = metadata.inode {
        with_view(|view| view.report_failed_read(file, read_bytes));
    }
}

/// Tells observers that the last call has written only a part of its bytes.
pub fn report_short_write(written_bytes: usize, offered_bytes: usize) {
    with_view(|view| {
        let call = view.calls.last_mut()?;
        let text = format!("writes only {written_bytes} of {offered_bytes} bytes to {}", call.path);
        call.notes.push(CallNote::ShortWrite(text));
        Some(())
    });
}

/// Shows observers a line after the running handler's calls so far. Returns whether it has made any.
pub fn note_after_calls(text: &str) -> bool {
    let is_noted = with_view(|view| {
        let Some(call) = view.calls.last_mut() else { return false };
        call.notes.push(CallNote::Log(text.to_owned()));
        true
    });
    is_noted == Some(true)
}

/// Returns whether a call has panicked because the files exceed their limit in memory.
pub fn is_over_limit() -> bool {
    with_view(|view| view.is_over_limit).unwrap_or(false)
}

/// Returns the number of a file or a folder in memory. No other one of its disk ever has it.
pub fn to_inode(metadata: &Metadata) -> Option<u64> {
    metadata.inode
}

/// Returns the number of hard links that ext4 would report for a file or a folder in memory.
pub fn count_links(metadata: &Metadata) -> Option<u32> {
    metadata.inode.and_then(|inode| with_view(|view| view.count_links(inode)))
}
