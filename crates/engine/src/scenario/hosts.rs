//! The scenarios that `rumormill-hosts` writes. Their users see neither keys nor commands, so reports must
//! name none.

use rumormill_harness::failure_file::FailureFile;
use rumormill_harness::replay_request::format_replay_row;

use super::Scenario;

/// The name of their protocol.
pub const HOST_PROTOCOL: &str = "hosts";

/// The name of their workload.
pub const HOST_WORKLOAD: &str = "host-steps";

impl Scenario {
    pub(crate) fn is_of_hosts(&self) -> bool {
        self.workload.name == HOST_WORKLOAD
    }
}

/// Returns the folder for the failures of a test. It is not within `failures/`, because no command and no
/// other test can run them.
pub fn to_host_folder(test_name: &str) -> String {
    format!("host-failures/{test_name}")
}

/// Writes a file to the folder of a test of hosts, and returns rows that say so.
pub(crate) fn save_for_hosts(file: &FailureFile, test_name: &str) -> String {
    let folder = to_host_folder(test_name);
    let rows = file.save_in(&folder, &[]) + &format_replay_row(&file.to_path(&folder));
    rows + "  rerun   run this test again: it begins with its saved failures\n"
}
