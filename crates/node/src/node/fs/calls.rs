//! The calls of a handler, in the form in which its simulated disk performs them later.

use std::sync::Arc;

use super::file::SyncScope;
use crate::base::time::Span;
use crate::node::file_operation::{FileCall, FileOperation, MISSING_FILE};
use crate::node::program_disks::SyncOutcome;
use crate::node::volume::{Entry, Inode, NameChange};

/// A call that has changed or synced a file, or that observers should see.
#[derive(Debug)]
pub struct Call {
    /// `None` if observers do not see it.
    pub name: Option<FileCall>,
    /// The paths as reports write them. Only a renaming has the second one.
    pub(super) path: Arc<str>,
    pub(super) new_path: Option<Arc<str>>,
    pub(super) work: Work,
    /// What observers see right after it.
    pub notes: Vec<CallNote>,
}

/// A row that waits for a call, because the disk performs that only after its handler has returned.
#[derive(Clone, Debug)]
pub enum CallNote {
    /// The sentence about a write that has taken only a part of its bytes.
    ShortWrite(String),
    /// A line of the node's log.
    Log(String),
}

#[derive(Debug)]
pub(super) enum Work {
    Edit(Edit),
    Sync {
        inode: Inode,
        scope: SyncScope,
        outcome: SyncOutcome,
        timing: CallTiming,
    },
    /// The node waits until the earlier syncs have finished. It makes nothing durable itself.
    Barrier,
    /// The node waits for this time on its own clock.
    Stall(Span),
    Close(Inode),
    /// The program wants to read this file from the disk, and not from the page cache.
    Evict(Inode),
    /// The disk was full.
    Refusal,
    Read(Finding),
}

/// What a read finds at its path.
#[derive(Debug)]
pub(super) enum Finding {
    File {
        size: u64,
    },
    /// The disk has failed after so many bytes of a read.
    BadPage {
        size: u64,
        read_bytes: u64,
    },
    Folder,
    Nothing,
}

#[derive(Debug)]
pub(super) enum Edit {
    CreateFile(Entry),
    CreateFolder(Entry),
    Names(NameChange, Vec<Entry>),
    Write { file: Inode, offset: u64, bytes: Vec<u8> },
    Resize { file: Inode, size: u64 },
}

/// How a call takes time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallTiming {
    /// It changes a file or a name, so a crash just before it leaves another state.
    Change,
    /// The node waits until this sync has finished.
    BlockingSync,
    /// The node goes on during this sync.
    BackgroundSync,
    /// The node waits for this time on its own clock.
    Stall(Span),
    /// It takes no time.
    Instant,
}

impl Call {
    /// Returns how the call takes time.
    pub fn timing(&self) -> CallTiming {
        match self.work {
            Work::Edit(_) if self.name.is_some() => CallTiming::Change,
            Work::Sync { timing, .. } => timing,
            Work::Barrier => CallTiming::BlockingSync,
            Work::Stall(length) => CallTiming::Stall(length),
            Work::Edit(_) | Work::Close(_) | Work::Evict(_) | Work::Refusal | Work::Read(_) => {
                CallTiming::Instant
            }
        }
    }

    /// Returns what observers see when the call begins.
    pub fn to_operation(&self) -> Option<FileOperation> {
        let mut operation = FileOperation::new(self.name?, self.path.to_string());
        operation.new_path = self.new_path.as_deref().map(str::to_owned);
        match &self.work {
            Work::Edit(Edit::Write { offset, bytes, .. }) => {
                operation.bytes = Some(bytes.len() as u64);
                operation.offsets = vec![*offset];
            }
            Work::Edit(Edit::Resize { size, .. }) | Work::Read(Finding::File { size }) => {
                operation.bytes = Some(*size);
            }
            Work::Read(Finding::Nothing) => operation.error = Some(MISSING_FILE.to_owned()),
            Work::Read(Finding::BadPage { size, read_bytes }) => {
                operation.bytes = Some(*size);
                operation.error = Some(match read_bytes {
                    0 => "EIO".to_owned(),
                    _ => format!("a short read of {read_bytes} bytes"),
                });
            }
            Work::Refusal => operation.error = Some("ENOSPC".to_owned()),
            Work::Edit(_)
            | Work::Sync { .. }
            | Work::Barrier
            | Work::Stall(_)
            | Work::Close(_)
            | Work::Evict(_)
            | Work::Read(Finding::Folder) => {}
        }
        Some(operation)
    }
}
