//! The calls on an open file of a view.

use std::future::poll_fn;
use std::io::{self, ErrorKind, SeekFrom};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;

use super::{SharedView, View};
use crate::node::file_operation::FileCall;
use crate::node::fs::calls::{Call, CallTiming, Edit, Work};
use crate::node::fs::faults::{Errno, FailingSyncs};
use crate::node::fs::file::{BackgroundSync, Handle, LockKind, SyncScope};
use crate::node::fs::{Metadata, OpenOptions, TryLockError};
use crate::node::program_disks::SyncOutcome;
use crate::node::volume::{Cache as _, Inode, to_pages};

/// Maximum length of a file in bytes, as on ext4.
const MAX_LENGTH: u64 = 1 << 44;

pub(super) struct OpenFile {
    view: SharedView,
    number: u64,
    inode: Inode,
    options: OpenOptions,
    /// It changes only while the view is locked.
    position: AtomicU64,
    /// The file's count of failures at the last sync of this handle. Linux reports one to each open file.
    seen_failures: AtomicU64,
}

impl OpenFile {
    /// Opens a file of `shared`, which the caller has locked as `view`.
    pub(super) fn new(shared: &SharedView, view: &mut View, inode: Inode, options: &OpenOptions) -> OpenFile {
        view.usage(inode).handle_count += 1;
        OpenFile {
            view: shared.clone(),
            number: view.take_number(),
            inode,
            options: options.clone(),
            position: AtomicU64::new(0),
            seen_failures: AtomicU64::new(view.usage(inode).failure_count),
        }
    }

    fn read_from(&self, view: &View, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if !self.options.read {
            return Err(Errno::BadDescriptor.to_error());
        }
        Ok(view.tree.files.get(&self.inode).ok_or(ErrorKind::IsADirectory)?.read(buffer, offset))
    }

    /// Writes what fits, and returns where that is in the file.
    fn write_to(&self, view: &mut View, bytes: &[u8], offset: u64) -> io::Result<Range<u64>> {
        if !self.options.can_write() {
            return Err(Errno::BadDescriptor.to_error());
        }
        if bytes.is_empty() {
            return Ok(offset..offset);
        }

        let file = self.inode;
        let path = view.path_of(file);
        let image = &view.tree.files[&file];
        let offset = if self.options.append { image.size } else { offset };
        let mut written = offset..check_length(offset.saturating_add(bytes.len() as u64))?;
        if let Some(space) = &mut view.faults.space {
            written.end = offset + space.claim(image, &written, view.settings.sector_bytes as u64);
            view.has_met_fault |= space.has_hit;
        }
        if written.is_empty() {
            return Err(view.refuse(path, FileCall::Write));
        }

        let new_pages = to_pages(&written).filter(|page| !image.has_page(*page)).count();
        view.take_pages(&path, new_pages as u64)?;
        view.usage(file).has_dropped_writes = false;
        let bytes = bytes[..count_bytes(&written)].to_vec();
        view.record_on(path, FileCall::Write, Work::Edit(Edit::Write { file, offset, bytes }));
        Ok(written)
    }

    fn begin_sync(&self, view: &mut View, scope: SyncScope, timing: CallTiming) -> SyncOutcome {
        let inode = self.inode;
        let is_folder = view.tree.is_folder(inode);

        // A retry has nothing to write, so it succeeds although the data is not on the disk.
        let is_retry = view.usage(inode).has_dropped_writes;
        if !is_retry && view.faults.syncs.as_mut().is_some_and(FailingSyncs::decide_failure) {
            view.usage(inode).failure_count += 1;
            view.has_met_fault = true;
            view.usage(inode).has_dropped_writes = !is_folder;
        }

        let failure_count = view.usage(inode).failure_count;
        let has_unreported_failure = self.seen_failures.swap(failure_count, Relaxed) < failure_count;
        let outcome = if has_unreported_failure { SyncOutcome::Failed } else { SyncOutcome::Durable };

        view.begun_syncs += 1;
        let name = if is_folder { FileCall::SyncFolder } else { FileCall::Sync };
        view.record_on(view.path_of(inode), name, Work::Sync { inode, scope, outcome, timing });
        outcome
    }
}

fn check_length(length: u64) -> io::Result<u64> {
    if length <= MAX_LENGTH { Ok(length) } else { Err(ErrorKind::FileTooLarge.into()) }
}

fn count_bytes(bytes: &Range<u64>) -> usize {
    (bytes.end - bytes.start) as usize
}

fn to_result(outcome: SyncOutcome) -> io::Result<()> {
    match outcome {
        SyncOutcome::Durable => Ok(()),
        SyncOutcome::Failed => Err(Errno::Io.to_error()),
    }
}

impl Handle for OpenFile {
    fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let view = self.view.lock();
        let count = self.read_from(&view, buffer, self.position.load(Relaxed))?;
        self.position.fetch_add(count as u64, Relaxed);
        Ok(count)
    }

    fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        let mut view = self.view.lock();
        let written = self.write_to(&mut view, bytes, self.position.load(Relaxed))?;
        self.position.store(written.end, Relaxed);
        Ok(count_bytes(&written))
    }

    #[cfg(unix)]
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.read_from(&self.view.lock(), buffer, offset)
    }

    #[cfg(unix)]
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        Ok(count_bytes(&self.write_to(&mut self.view.lock(), bytes, offset)?))
    }

    fn seek(&self, position: SeekFrom) -> io::Result<u64> {
        let view = self.view.lock();
        let position = match position {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(offset) => view.tree.size_of(self.inode).checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.load(Relaxed).checked_add_signed(offset),
        };

        let position = position.filter(|position| *position <= MAX_LENGTH).ok_or(ErrorKind::InvalidInput)?;
        self.position.store(position, Relaxed);
        Ok(position)
    }

    fn set_len(&self, size: u64) -> io::Result<()> {
        if !self.options.can_write() {
            return Err(ErrorKind::InvalidInput.into());
        }
        self.view.lock().resize(self.inode, check_length(size)?);
        Ok(())
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(self.view.lock().to_metadata(self.inode))
    }

    fn sync(&self, scope: SyncScope) -> io::Result<()> {
        let mut view = self.view.lock();
        let timing = view.sync_timing;
        to_result(self.begin_sync(&mut view, scope, timing))
    }

    fn sync_in_background(self: Arc<Self>) -> BackgroundSync {
        let mut view = self.view.lock();
        let outcome = self.begin_sync(&mut view, SyncScope::All, CallTiming::BackgroundSync);
        let number = view.begun_syncs;

        let shared = self.view.clone();
        Box::pin(poll_fn(move |cx| {
            let mut view = shared.lock();
            if view.finished_syncs >= number || !view.has_disk {
                return Poll::Ready(to_result(outcome));
            }
            view.sync_waiters.insert(number, cx.waker().clone());
            Poll::Pending
        }))
    }

    fn lock(&self, kind: LockKind) -> io::Result<()> {
        self.try_lock(kind).map_err(|_| ErrorKind::Deadlock.into())
    }

    fn try_lock(&self, kind: LockKind) -> Result<(), TryLockError> {
        let mut view = self.view.lock();
        let locks = &mut view.usage(self.inode).locks;
        locks.remove(&self.number);
        if locks.values().any(|other| *other == LockKind::Exclusive || kind == LockKind::Exclusive) {
            return Err(TryLockError::WouldBlock);
        }
        locks.insert(self.number, kind);
        Ok(())
    }

    fn unlock(&self) -> io::Result<()> {
        self.view.lock().usage(self.inode).locks.remove(&self.number);
        Ok(())
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        let view = &mut *self.view.lock();
        // A handle may outlive its process, whose end has closed it.
        if view.usages.get(&self.inode).is_none_or(|usage| usage.handle_count == 0) {
            return;
        }

        if self.options.can_write() {
            let path = view.path_of(self.inode);
            view.record(Call {
                name: None,
                path,
                new_path: None,
                work: Work::Close(self.inode),
                notes: Vec::new(),
            });
        }
        view.usage(self.inode).locks.remove(&self.number);
        view.usage(self.inode).handle_count -= 1;
        view.free_if_unused(self.inode);
    }
}
