//! The power loss that follows a run in which a node has kept its power after a failed sync.
//!
//! Such a node may trust data that only its page cache has. That shows only if it writes again, and then
//! loses power. The loss also restarts the node, which nothing would do in production. So it comes only after
//! the run has been judged without it, and it can only turn that verdict into a failure.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::node::Node;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::workload::{Phase, Workload};

use crate::execution::build::JudgedSim;

/// A power loss that is due at the end of a run.
pub(crate) struct LatePowerLoss {
    pub(super) victims: Vec<NodeId>,
    /// The nodes that have got the final request, and get it again.
    pub(super) readers: Vec<NodeId>,
    /// Whether the check of recovery repeats requests of the load. No judge can read the history after that.
    pub(super) has_check_with_duplicates: bool,
}

impl LatePowerLoss {
    /// Returns the power loss of a simulation that has ended, if it has postponed one.
    pub(super) fn find<N: Node<Workload: Workload>>(
        load: &LoadOf<N>,
        sim: &JudgedSim<'_, N>,
    ) -> Option<LatePowerLoss> {
        let victims = sim.list_postponed_power_losses();
        if victims.is_empty() {
            return None;
        }

        let final_entries = sim.history().iter().filter(|entry| entry.phase == Phase::Final);
        let mut readers: Vec<NodeId> = final_entries.map(|entry| entry.node).collect();
        readers.sort_unstable();
        readers.dedup();

        let plan = N::Workload::recovery_plan(load, sim.history());
        let has_check_with_duplicates = plan.is_some_and(|plan| plan.has_duplicates);
        Some(LatePowerLoss { victims, readers, has_check_with_duplicates })
    }
}
