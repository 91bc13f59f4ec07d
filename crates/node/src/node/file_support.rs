//! Whether a node has files, and what its hosts need to know of them.
//!
//! The files themselves are in `fs`. Without that feature no node has any, and `absent` takes its place.

use super::Node;
#[cfg(feature = "fs")]
use crate::base::byte_size::ByteSize;

#[cfg(not(feature = "fs"))]
mod absent;
pub mod order;

#[cfg(not(feature = "fs"))]
use absent::Settings;
#[cfg(not(feature = "fs"))]
pub use absent::{FileDisk, Root, Scope, count_calls, enter, has_disk_waiters, wait_for_calls, wake_tasks};

#[cfg(feature = "fs")]
pub use super::fs::{
    calls::{Call, CallNote, CallTiming},
    damage::DamageKind,
    disk::FileDisk,
    faults::{DiskFaults, FailingSyncs, LackOfSpace, postpones_power_loss},
    hosting::{
        EndedFiles, RunningSync, count_calls, count_links, evict_pages, forbid_stop, has_damage,
        has_disk_waiters, has_synced, is_over_limit, may_stop, mend_damage, note_after_calls,
        report_failed_read, report_short_write, stall, to_inode, wait_for_calls, wake_tasks,
    },
    root::{Root, Scope, enter},
};
#[cfg(feature = "fs")]
use super::{fs::settings::Settings, machine_settings::DiskModel};

/// The `error` of the operation that a node would have made next, had it not gone down.
pub const PREVENTED: &str = "ECANCELED";

/// Whether a node has files, and what a power loss may leave of them. See [`Node::FILES`].
///
/// Every value except [`NONE`](Files::NONE) needs the feature `fs` of `rumormill-node`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Files(pub(super) Option<Settings>);

impl Files {
    /// The node has no files.
    pub const NONE: Files = Files(None);

    /// Returns these settings, or the other ones if these have no files.
    pub(super) const fn or(self, other: Files) -> Files {
        if self.0.is_some() { self } else { other }
    }
}

#[cfg(feature = "fs")]
impl Files {
    /// All that POSIX permits. Only a sync of its folder protects a name, an unsynced write may be torn at
    /// any byte, and an append may leave zeros.
    pub const STRICT: Files = Files(Some(Settings::of(DiskModel::Strict)));

    /// What ext4 does with its default options. Names reach the disk in order, and pages are not torn.
    pub const EXT4: Files = Files(Some(Settings::of(DiskModel::Ordered)));

    /// Lets the node rely on whole sectors: no write is torn within an aligned block of so many bytes.
    ///
    /// # Panics
    /// Unless the number is a power of two up to 4,096.
    #[must_use]
    pub const fn sector(mut self, bytes: usize) -> Files {
        assert!(
            bytes.is_power_of_two() && bytes <= 4_096,
            "a sector has a power of two of bytes, up to 4,096"
        );
        if let Some(settings) = &mut self.0 {
            settings.sector_bytes = bytes;
        }
        self
    }

    /// Sets the limit on the files of a node that are kept in memory, which is 256 MiB by default.
    /// A call that exceeds it panics. Holes do not count, and real files have no limit.
    #[must_use]
    pub const fn max_size(mut self, size: ByteSize) -> Files {
        if let Some(settings) = &mut self.0 {
            settings.max_bytes = size.as_bytes();
        }
        self
    }
}

/// Returns whether any node of this type has files. Call it in a `const` block.
pub const fn has_files<N: Node>() -> bool {
    let has_files = N::FILES.0.is_some();
    assert!(
        !has_files || N::DURABILITY.needs_sync(),
        "a crash can interrupt the handlers of a node with files, so it cannot have `Durability::AtOnce`"
    );
    has_files
}
