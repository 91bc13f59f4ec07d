//! The facts about a subject that judges, searches and reports ask for. A subject writes them into each
//! scenario that it checks, and no file contains them.
//!
//! Each fact is one reason to treat subjects differently. None says what kind of subject it is.

use rumormill_harness::failure_file::{FailureFile, to_test_folder};
use rumormill_harness::replay_request::format_replay_row;

use super::Scenario;

/// The name of the protocol in the saved failures of hosts.
pub const HOST_PROTOCOL: &str = "hosts";

/// The name of the protocol in the saved failures of a `Test` of nodes.
pub const NODE_TEST_PROTOCOL: &str = "tested-nodes";

/// What a subject is like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traits {
    pub cost: RunCost,
    /// Whether the simulator sees the state of the nodes, and makes all their random choices.
    pub is_transparent: bool,
    pub rare_paths: RarePathOwner,
    /// Whether its messages are packets of TCP and UDP. Their number says nothing about the protocol.
    pub sends_packets: bool,
    /// Whether its requests are steps, which clients among its nodes carry out and count.
    pub has_steps: bool,
    /// Whether the nodes are replicas, whose views the judge compares.
    pub compares_views: bool,
    /// If the last ids are those of clients, the number of the others. A listed partition is drawn among
    /// those.
    pub server_count: Option<u32>,
    /// Whether the subject decides by itself what follows the final requests.
    pub ends_its_runs: bool,
    /// Whether it has checks that judge it while it settles, and that choose its final requests.
    pub has_checks: bool,
    /// Whether it says which of its nodes can be absent, or can take each other's place.
    pub knows_spare_nodes: bool,
    /// Whether its user can say how many nodes may be gone forever.
    pub can_claim_outages: bool,
    pub patience: Patience,
    pub wording: Wording,
    /// The folder for the failures of such tests, if only the test itself can run them.
    pub own_folder: Option<&'static str>,
}

/// What one run costs. It decides how many runs the shrinker and a retest make.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunCost {
    /// Calls of functions.
    Handlers,
    /// A process for each node.
    Processes,
    /// The boot of servers, which comes before the scenario begins.
    Boot,
}

/// The code that asks for rare paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RarePathOwner {
    Nodes,
    /// Only the simulator, so no change of the nodes can rename one.
    Simulator,
    Nobody,
}

/// Which values of `settle` are deadlines. Without a deadline, a run that is only late gets more time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// Any that is written.
    UntilSettled,
    /// Those up to the default, because a hunt lengthens that by itself.
    BeyondLongSettling,
    /// None, because the test has chosen the value, and not its user.
    Unlimited,
}

/// How the user changes a run, and so how a report words its advice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// With the keys of a scenario file.
    Keys,
    /// With calls on nodes, and with keys in `sim.scenario`.
    NodeCalls,
    /// With calls on hosts.
    HostCalls,
}

impl Traits {
    /// Those of nodes in Rust that a scenario file describes.
    pub const OF_NODES: Traits = Traits {
        cost: RunCost::Handlers,
        is_transparent: true,
        rare_paths: RarePathOwner::Nodes,
        sends_packets: false,
        has_steps: false,
        compares_views: false,
        server_count: None,
        ends_its_runs: false,
        has_checks: false,
        knows_spare_nodes: false,
        can_claim_outages: true,
        patience: Patience::UntilSettled,
        wording: Wording::Keys,
        own_folder: None,
    };

    /// Those of external programs.
    pub const OF_PROGRAMS: Traits = Traits {
        cost: RunCost::Processes,
        is_transparent: false,
        rare_paths: RarePathOwner::Nobody,
        ends_its_runs: true,
        patience: Patience::BeyondLongSettling,
        ..Traits::OF_NODES
    };

    /// Those of the servers of a system file.
    pub const OF_SYSTEMS: Traits =
        Traits { cost: RunCost::Boot, has_checks: true, knows_spare_nodes: true, ..Traits::OF_PROGRAMS };

    /// Returns whether a run takes so long that each one must be worth it.
    pub fn is_costly(self) -> bool {
        self.cost > RunCost::Handlers
    }

    /// Returns whether each run begins with a boot.
    pub fn boots(self) -> bool {
        self.cost == RunCost::Boot
    }
}

impl Default for Traits {
    fn default() -> Traits {
        Traits::OF_NODES
    }
}

impl Wording {
    /// Returns words that tell the user how to set a key of a scenario.
    pub fn advise_key(self, key: &str, json: &str) -> String {
        match self {
            Wording::NodeCalls => format!(r##"call `sim.scenario(r#"{{ "{key}": {json} }}"#)`"##),
            Wording::Keys | Wording::HostCalls => format!(r#"write "{key}": {json} in the scenario"#),
        }
    }

    /// Returns words that tell the user how to say that the others must serve while so many nodes are gone.
    pub fn advise_tolerates(self, count: usize) -> String {
        match self {
            Wording::NodeCalls => format!("call `.tolerates({count})` on the nodes"),
            Wording::Keys | Wording::HostCalls => self.advise_key("tolerates", &count.to_string()),
        }
    }
}

/// Returns the folder in which the test of a scenario saves its failures. `node_type` is the full name of the
/// type of its nodes.
pub fn to_failure_folder(scenario: &Scenario, node_type: &str) -> String {
    match scenario.traits.own_folder {
        Some(folder) => format!("{folder}/{}", scenario.name),
        None => to_test_folder(node_type, &scenario.name),
    }
}

/// Writes a file to the folder of a test that begins with its saved failures, and returns rows that say so.
pub fn save_for_test(file: &FailureFile, folder: &str) -> String {
    let rows = file.save_in(folder, &[]) + &format_replay_row(&file.to_path(folder));
    rows + "  rerun   run this test again: it begins with its saved failures\n"
}
