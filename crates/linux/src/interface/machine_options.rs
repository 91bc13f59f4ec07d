//! What the user chooses about the machines of all nodes, apart from their disks.

use super::HostNames;

/// The settings that are the same for each node of a system, and for each of its runs.
#[derive(Clone, Debug)]
pub struct MachineOptions {
    pub host_names: HostNames,
    /// Number of processors that programs see, from 1 to 64. Threads still run one at a time.
    pub processor_count: u32,
    /// Whether the network is simulated. Otherwise nodes need the real machine's name and resolver.
    pub has_sockets: bool,
}

impl MachineOptions {
    /// Returns a word with one bit for each processor.
    pub fn processor_mask(&self) -> u64 {
        u64::MAX >> (u64::BITS - self.processor_count)
    }

    /// Returns the processors as Linux lists them: "0", or "0-3".
    pub fn processor_list(&self) -> String {
        if self.processor_count == 1 { "0".to_owned() } else { format!("0-{}", self.processor_count - 1) }
    }
}

impl Default for MachineOptions {
    fn default() -> MachineOptions {
        MachineOptions { host_names: HostNames::default(), processor_count: 1, has_sockets: false }
    }
}
