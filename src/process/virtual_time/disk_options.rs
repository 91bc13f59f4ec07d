//! What the user chooses about the simulated disks of a program's nodes.

use std::path::PathBuf;

use rumormill_core::internal::DiskModel;

use crate::base::time::Span;

/// The settings of every node's disk.
#[derive(Clone, Debug)]
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    expect(dead_code, reason = "only traced programs have simulated disks")
)]
pub(crate) struct DiskOptions {
    pub(crate) model: DiskModel,
    pub(crate) size_bytes: u64,
    /// A folder with the files that the data folder has at first.
    pub(crate) initial_content: Option<PathBuf>,
    /// A power loss may take the writes that were acknowledged at most this long before it.
    pub(crate) grace: Option<Span>,
    /// The folder to which the disks of failing runs are copied.
    pub(crate) keep_in: Option<PathBuf>,
}
