//! What the user chooses about the simulated disks of a program's nodes.

use std::path::PathBuf;

use rumormill_core::base::time::Span;
use rumormill_core::internal::DiskModel;

/// The settings of every node's disk.
#[derive(Clone, Debug)]
pub struct DiskOptions {
    pub model: DiskModel,
    pub size_bytes: u64,
    /// A folder with the files that the data folder has at first.
    pub initial_content: Option<PathBuf>,
    /// A power loss may take the writes that were acknowledged at most this long before it.
    pub grace: Option<Span>,
    /// The folder to which the disks of failing runs are copied.
    pub keep_in: Option<PathBuf>,
}
