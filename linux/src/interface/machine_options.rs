//! What the user chooses about the machines of all nodes, apart from their disks.

use super::HostNames;

/// The settings that are the same for each node of a system, and for each of its runs.
#[derive(Clone, Debug, Default)]
pub struct MachineOptions {
    pub host_names: HostNames,
}
