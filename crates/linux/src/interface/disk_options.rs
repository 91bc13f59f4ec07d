//! What the user chooses about the simulated disks of a program's nodes.

use std::path::PathBuf;

use rumormill_node::base::time::Span;
use rumormill_node::node::machine_settings::DiskModel;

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

impl DiskOptions {
    /// The size of a disk unless the user chooses one, in bytes.
    pub const DEFAULT_BYTES: u64 = 1 << 30;

    /// Returns the settings of a disk that only keeps a node's changes from the machine's files.
    pub fn for_private_files(working_folder: PathBuf) -> DiskOptions {
        DiskOptions {
            model: DiskModel::Ordered,
            size_bytes: DiskOptions::DEFAULT_BYTES,
            initial_content: None,
            grace: None,
            keep_in: None,
            working_folder,
            private_paths: PrivatePaths::AllExcept(Vec::new()),
        }
    }
}

/// The paths at which a node's changes go to its own disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PrivatePaths {
    /// The working directory, /var, /run, and new names in /tmp and /dev/shm.
    Usual,
    /// All but these and what lies below them. They are absolute, and canonical as far as they exist.
    AllExcept(Vec<PathBuf>),
}
