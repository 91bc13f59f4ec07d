//! The restarts that follow the end of a run: a power loss of each node that has kept its power after a
//! failed sync, and the upgrade of each node that still has the old version.
//!
//! A node of the first kind may trust data that only its page cache has. That shows only if it writes again,
//! and then loses power. A restart may also hide a bug, as when it ends a hang or a mix of versions. So it
//! comes only after the run has been judged without it, and can only turn that verdict into a failure.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::workload::{Phase, Workload};
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::roles::layout::{RoleLayout, find_host_faults};
use rumormill_node::node::upgrade::rollout::{Rollout, Version, find_rollout};

use crate::execution::build::JudgedSim;

/// The restarts that are due at the end of a run.
pub(crate) struct LateRestarts {
    pub(super) power_losses: Vec<NodeId>,
    pub(super) upgrades: Vec<NodeId>,
    /// The nodes that have got the final request, and get it again.
    pub(super) readers: Vec<NodeId>,
    /// Whether the check of recovery repeats requests of the load. No judge can read the history after that.
    pub(super) has_check_with_duplicates: bool,
}

/// Returns whether the runs of a type of node can have late restarts.
pub(super) const fn can_restart_late<N: Node>() -> bool {
    has_files::<N>() || N::FIND_ROLLOUT.is_some()
}

impl LateRestarts {
    /// Returns those of a simulation that has ended, if it has any.
    pub(super) fn find<N: Node<Workload: Workload>>(
        scenario: &Scenario,
        roles: Option<&RoleLayout>,
        load: &LoadOf<N>,
        sim: &JudgedSim<'_, N>,
    ) -> Option<LateRestarts> {
        let power_losses = sim.list_postponed_power_losses();
        let rollout = find_rollout::<N>(sim.config());
        let upgrades = rollout.map_or_default(|rollout| list_upgrades(scenario, roles, rollout));
        if power_losses.is_empty() && upgrades.is_empty() {
            return None;
        }

        let final_entries = sim.history().iter().filter(|entry| entry.phase == Phase::Final);
        let mut readers: Vec<NodeId> = final_entries.map(|entry| entry.node).collect();
        readers.sort_unstable();
        readers.dedup();

        let plan = N::Workload::recovery_plan(load, sim.history());
        let has_check_with_duplicates = plan.is_some_and(|plan| plan.has_duplicates);
        Some(LateRestarts { power_losses, upgrades, readers, has_check_with_duplicates })
    }
}

/// Returns the nodes that have the old version and may be restarted. No operator goes on with an upgrade
/// while a node is gone.
fn list_upgrades(scenario: &Scenario, roles: Option<&RoleLayout>, rollout: &Rollout) -> Vec<NodeId> {
    let may_restart = |node| {
        let faults = roles.and_then(|roles| find_host_faults(roles, node));
        faults.is_none_or(|faults| faults.kill || faults.crash.is_some())
    };
    let is_due = |node: &NodeId| rollout.find_version(*node) == Some(Version::Old) && may_restart(*node);

    let nodes: Vec<_> = scenario.members().iter().filter(is_due).collect();
    if nodes.is_empty() || scenario.list_gone_nodes().is_empty() { nodes } else { Vec::new() }
}
