//! The list of what programs have done to a disk, for the observers of a run.
//! The model of the disk never reads it.

use std::fs::Metadata;
use std::ops::Range;
use std::path::{Path, PathBuf};

use rumormill_node::node::file_operation::{FileCall, FileOperation, MISSING_FILE};
use rumormill_node::node::volume::SyncTarget;

use super::disk::Disk;
use super::paths::is_volatile;
use crate::FIRST_CLIENT_HOST;

/// Maximum number of contiguous ranges whose offsets an operation keeps.
const MAX_RANGES: usize = 16;

/// An operation with its real paths.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    call: FileCall,
    paths: Vec<PathBuf>,
    bytes: Option<u64>,
    /// The first contiguous ranges that it writes.
    ranges: Vec<Range<u64>>,
    error: Option<&'static str>,
}

impl Operation {
    fn new(call: FileCall, paths: &[&Path]) -> Operation {
        let paths = paths.iter().map(PathBuf::from).collect();
        Operation { call, paths, bytes: None, ranges: Vec::new(), error: None }
    }

    fn add_write(&mut self, range: Range<u64>) {
        self.bytes = Some(self.bytes.unwrap_or(0).saturating_add(range.end - range.start));
        if let Some(last) = self.ranges.last_mut().filter(|last| last.end == range.start) {
            last.end = range.end;
        } else if self.ranges.len() < MAX_RANGES {
            self.ranges.push(range);
        }
    }
}

impl Disk {
    /// Notes an operation other than a write on these real paths.
    pub(crate) fn note_operation(&mut self, call: FileCall, paths: &[&Path], bytes: Option<u64>) {
        self.has_new_change |= call.is_structural() || call == FileCall::Extend;
        self.push_operation(Operation { bytes, ..Operation::new(call, paths) });
    }

    /// Notes a write. It is merged with the operation before it, if that is a write to the same file.
    pub(crate) fn note_write(&mut self, path: &Path, range: Range<u64>) {
        self.has_new_change = true;
        match self.operations.last_mut() {
            Some(last) if last.call == FileCall::Write && last.error.is_none() && last.paths == [path] => {
                last.add_write(range);
            }
            Some(_) | None => {
                let mut operation = Operation::new(FileCall::Write, &[path]);
                operation.add_write(range);
                self.push_operation(operation);
            }
        }
    }

    /// Notes what a program finds at a path, if it is the first to read there since a change was lost.
    pub(crate) fn note_read(&mut self, path: &Path) {
        if self.unread_losses.is_empty() || !self.unread_losses.remove(&self.describe(path)) {
            return;
        }

        let found = std::fs::metadata(path).ok();
        let error = found.is_none().then_some(MISSING_FILE);
        let bytes = found.filter(Metadata::is_file).map(|file| file.len());
        self.push_operation(Operation { bytes, error, ..Operation::new(FileCall::Read, &[path]) });
    }

    /// Notes an operation that fails because the disk is full.
    pub(crate) fn note_refusal(&mut self, call: FileCall, path: &Path) {
        self.push_operation(Operation { error: Some("ENOSPC"), ..Operation::new(call, &[path]) });
    }

    /// Notes that the sync which has begun with these operations has failed.
    pub(super) fn note_failed_sync(&mut self, operations: Vec<Operation>) {
        for operation in operations {
            self.push_operation(Operation { error: Some("EIO"), ..operation });
        }
    }

    fn push_operation(&mut self, operation: Operation) {
        // The simulator takes only the operations of nodes.
        if self.node.0 < FIRST_CLIENT_HOST {
            self.operations.push(operation);
        }
    }

    /// Notes the beginning of a sync of these real paths. Returns its operations.
    pub(super) fn note_sync(&mut self, target: &SyncTarget, paths: &[&Path]) -> Vec<Operation> {
        let to_call = |inode| {
            if self.volume.cache.folders.contains_key(inode) { FileCall::SyncFolder } else { FileCall::Sync }
        };
        let operations = match target {
            SyncTarget::Inodes(ranges) | SyncTarget::Data(ranges) => ranges
                .iter()
                .zip(paths)
                .map(|((inode, _), path)| Operation::new(to_call(inode), &[path]))
                .collect(),
            SyncTarget::Everything => vec![Operation::new(FileCall::SyncAll, &[])],
        };

        for operation in &operations {
            self.push_operation(operation.clone());
        }
        operations
    }

    /// Removes and returns the operations so far, except those on files that Linux keeps only in memory.
    pub(super) fn take_operations(&mut self) -> Vec<FileOperation> {
        self.has_new_change = false;
        let mut described = Vec::new();
        for Operation { call, paths, bytes, ranges, error } in std::mem::take(&mut self.operations) {
            let mut paths = paths.iter().map(|path| self.describe(&hide_real_number(path)));
            let mut operation = FileOperation::new(call, paths.next().unwrap_or_default());
            operation.new_path = paths.next();
            operation.bytes = bytes;
            operation.offsets = ranges.iter().map(|range| range.start).collect();
            operation.error = error.map(str::to_owned);
            if !is_volatile(&operation.path) {
                described.push(operation);
            }
        }
        described
    }
}

/// Replaces the name that /proc gives to a file from O_TMPFILE, such as `#81 (deleted)`.
/// Its number differs from run to run.
fn hide_real_number(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    let is_nameless = name.starts_with(b"#") && name.ends_with(b" (deleted)");
    if is_nameless { path.with_file_name("(unnamed)") } else { path.to_owned() }
}
