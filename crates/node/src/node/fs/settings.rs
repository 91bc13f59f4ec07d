//! The settings of files that are kept in memory, with their defaults.

use crate::node::machine_settings::DiskModel;
use crate::node::volume::PAGE;

/// Default limit on the files of one node, in bytes. A simulation keeps two or three copies of them.
const DEFAULT_MAX_BYTES: u64 = 256 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    pub(crate) model: DiskModel,
    /// The smallest unit in which a power loss or a full disk cuts a write.
    pub(crate) sector_bytes: usize,
    pub(crate) max_bytes: u64,
}

impl Settings {
    pub(crate) const fn of(model: DiskModel) -> Settings {
        let sector_bytes = match model {
            DiskModel::Ordered => PAGE as usize,
            DiskModel::Strict => 1,
        };
        Settings { model, sector_bytes, max_bytes: DEFAULT_MAX_BYTES }
    }
}
