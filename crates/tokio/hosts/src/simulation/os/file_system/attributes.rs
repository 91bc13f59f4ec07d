//! The times and permissions of a host's files, which its simulated disk does not keep.
//!
//! They outlive a crash, even where the change that has set them does not. Permissions forbid nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use rumormill_node::fs::Metadata;
use rumormill_node::node::file_support::{count_links, to_inode};

/// What one host keeps through all its starts.
#[derive(Clone, Default)]
pub(crate) struct Attributes {
    by_inode: BTreeMap<u64, FileAttributes>,
    /// The real folders in which the host has created, renamed or removed an entry of its own.
    pub(super) changed_real_folders: BTreeSet<PathBuf>,
    /// Those entries. They stay the host's own, whatever appears on the real disk.
    pub(super) own_entries: BTreeSet<PathBuf>,
}

/// The attributes of a file or a folder. Times count from 1970.
#[derive(Clone, Copy)]
pub(crate) struct FileAttributes {
    pub(crate) created_at: Duration,
    pub(crate) modified_at: Duration,
    pub(crate) permissions: u32,
}

/// What stat(2) tells of a file or a folder.
pub(crate) struct Status {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    pub(crate) is_folder: bool,
    /// It is 0 for an open one that has been removed or replaced.
    pub(crate) link_count: u32,
    pub(crate) length: u64,
    pub(crate) attributes: FileAttributes,
}

pub(super) fn find_inode(metadata: &Metadata) -> u64 {
    to_inode(metadata).expect("the files of a host are in memory")
}

impl Attributes {
    /// Adds a file unless it is known, and returns whether it was new.
    pub(super) fn add(&mut self, metadata: &Metadata, now: Duration, permissions: u32) -> bool {
        let is_new = !self.by_inode.contains_key(&find_inode(metadata));
        if is_new {
            self.of(metadata, now).permissions = permissions;
        }
        is_new
    }

    /// Returns the attributes of a file. One that `rumormill_node::fs` has created gets them now.
    pub(super) fn of(&mut self, metadata: &Metadata, now: Duration) -> &mut FileAttributes {
        let permissions = if metadata.is_dir() { 0o755 } else { 0o644 };
        let new = FileAttributes { created_at: now, modified_at: now, permissions };
        self.by_inode.entry(find_inode(metadata)).or_insert(new)
    }

    pub(super) fn find_status(&mut self, metadata: &Metadata, device: u64, now: Duration) -> Status {
        Status {
            device,
            inode: find_inode(metadata),
            is_folder: metadata.is_dir(),
            link_count: count_links(metadata).expect("the files of a host are in memory"),
            length: metadata.len(),
            attributes: *self.of(metadata, now),
        }
    }
}
