//! The scenarios that `rumormill-hosts` and the `Test` of nodes write. Their users see neither keys nor
//! commands, so reports must name none.

use rumormill_harness::failure_file::FailureFile;
use rumormill_harness::replay_request::format_replay_row;

use super::Scenario;

/// The name of the protocol in a test of hosts.
pub const HOST_PROTOCOL: &str = "hosts";

/// The name of the protocol in a `Test` of nodes.
pub const NODE_TEST_PROTOCOL: &str = "tested-nodes";

/// The name of the workload whose requests are steps.
pub const HOST_WORKLOAD: &str = "host-steps";

/// The name of its final request.
pub const END_OF_RUN: &str = "end-of-run";

impl Scenario {
    /// Returns whether its clients are code, which runs on nodes of the cluster.
    #[doc(hidden)]
    pub fn has_steps(&self) -> bool {
        self.workload.name == HOST_WORKLOAD
    }

    #[doc(hidden)]
    pub fn is_of_hosts(&self) -> bool {
        self.has_steps() && !self.is_of_node_test()
    }

    #[doc(hidden)]
    pub fn is_of_node_test(&self) -> bool {
        self.protocol.name == NODE_TEST_PROTOCOL
    }

    /// Returns whether a `Test` has written it, of hosts or of nodes.
    #[doc(hidden)]
    pub fn is_of_test(&self) -> bool {
        self.has_steps() || self.is_of_node_test()
    }

    /// Returns words that tell its user how to set a key which a `Test` takes from `sim.scenario`.
    pub(crate) fn advise_key(&self, key: &str, json: &str) -> String {
        if self.is_of_node_test() {
            format!(r##"call `sim.scenario(r#"{{ "{key}": {json} }}"#)`"##)
        } else {
            format!(r#"write "{key}": {json} in the scenario"#)
        }
    }

    /// Returns words that tell its user how to say that the others must serve while so many nodes are gone.
    #[doc(hidden)]
    pub fn advise_tolerates(&self, count: usize) -> String {
        if self.is_of_node_test() {
            format!("call `.tolerates({count})` on the nodes")
        } else {
            self.advise_key("tolerates", &count.to_string())
        }
    }

    /// Returns the folder for the failures of its `Test`.
    #[doc(hidden)]
    pub fn to_own_folder(&self) -> String {
        if self.is_of_node_test() { to_node_test_folder(&self.name) } else { to_host_folder(&self.name) }
    }
}

/// Returns the folder for the failures of a test. It is not within `failures/`, because no command and no
/// other test can run them.
pub fn to_host_folder(test_name: &str) -> String {
    format!("host-failures/{test_name}")
}

/// Returns the same for a `Test` of nodes.
pub fn to_node_test_folder(test_name: &str) -> String {
    format!("node-failures/{test_name}")
}

/// Writes a file to the folder of the `Test` of a scenario, and returns rows that say so.
pub fn save_for_test(file: &FailureFile, scenario: &Scenario) -> String {
    let folder = scenario.to_own_folder();
    let rows = file.save_in(&folder, &[]) + &format_replay_row(&file.to_path(&folder));
    rows + "  rerun   run this test again: it begins with its saved failures\n"
}
