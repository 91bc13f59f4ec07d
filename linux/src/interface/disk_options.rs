//! What the user chooses about the simulated disks of a program's nodes.

use std::path::PathBuf;

use rumormill_node::base::time::Span;
use rumormill_node::internal::DiskModel;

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
    /// The real folder in which programs start. It is absolute and canonical.
    pub working_folder: PathBuf,
    pub private_paths: PrivatePaths,
}

/// The paths at which a node's changes go to its own disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrivatePaths {
    /// The working directory, /var, /run, and new names in /tmp and /dev/shm.
    Usual,
    /// All but these and what lies below them. They are absolute, and canonical as far as they exist.
    AllExcept(Vec<PathBuf>),
}
