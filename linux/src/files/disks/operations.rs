//! The list of what programs have done to a disk, for the observers of a run.
//! The model of the disk never reads it.

use std::path::{Path, PathBuf};

use rumormill_node::internal::volume::SyncTarget;
use rumormill_node::node::file_operation::{FileCall, FileOperation};

use super::disk::Disk;
use super::paths::is_volatile;
use crate::FIRST_CLIENT_HOST;

/// An operation with its real paths.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    call: FileCall,
    paths: Vec<PathBuf>,
    bytes: Option<u64>,
    error: Option<&'static str>,
}

impl Operation {
    fn new(call: FileCall, paths: &[&Path]) -> Operation {
        Operation { call, paths: paths.iter().map(PathBuf::from).collect(), bytes: None, error: None }
    }
}

impl Disk {
    /// Notes an operation on these real paths.
    /// A write is merged with the operation before it, if that is a write to the same file.
    pub(crate) fn note_operation(&mut self, call: FileCall, paths: &[&Path], bytes: Option<u64>) {
        self.has_new_change |= call.is_structural() || matches!(call, FileCall::Write | FileCall::Extend);
        match self.operations.last_mut() {
            Some(last)
                if call == FileCall::Write
                    && last.call == call
                    && last.error.is_none()
                    && last.paths == paths =>
            {
                last.bytes = last.bytes.zip(bytes).map(|(earlier, new)| earlier.saturating_add(new));
            }
            _ => self.push_operation(Operation { bytes, ..Operation::new(call, paths) }),
        }
    }

    /// Notes that a program tries to read a file, if it is the first to do so since the file has lost a
    /// change.
    pub(crate) fn note_read(&mut self, path: &Path) {
        if !self.unread_losses.is_empty() && self.unread_losses.remove(&self.describe(path)) {
            self.push_operation(Operation::new(FileCall::Read, &[path]));
        }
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
        for Operation { call, paths, bytes, error } in std::mem::take(&mut self.operations) {
            let mut paths = paths.iter().map(|path| self.describe(&hide_real_number(path)));
            let mut operation = FileOperation::new(call, paths.next().unwrap_or_default());
            operation.new_path = paths.next();
            operation.bytes = bytes;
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
