//! The faults that a property test adds to a scenario without a nemesis: all that apply.

use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::workload::{FaultClass, Workload};
use rumormill_search::protocol::{Protocol, of};
use rumormill_search::walks::OpenSettings;

/// What decides which faults apply to a type of node.
pub(super) struct NodeTraits {
    /// The faults that its workload demands, without restarts if it stores nothing.
    pub(super) survives: Vec<FaultClass>,
    syncs: bool,
}

impl NodeTraits {
    pub(super) fn of<N: Node<Workload: Workload>>() -> NodeTraits {
        let traits =
            NodeTraits { survives: N::Workload::SURVIVES.to_vec(), syncs: N::DURABILITY.needs_sync() };
        let stores_data = size_of::<N::Durable>() > 0 || of::<N>().has_files();
        if stores_data { traits } else { traits.without_restarts() }
    }

    fn without_restarts(mut self) -> NodeTraits {
        self.survives.retain(|class| ![FaultClass::Crash, FaultClass::Kill].contains(class));
        self
    }
}

/// Returns a nemesis with the faults that can take effect on the nodes, and that correct ones survive.
/// Returns `None` if there are none.
pub(super) fn choose_nemesis(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    traits: &NodeTraits,
    open: OpenSettings,
) -> Option<Nemesis> {
    use NemesisKind::*;
    let can_restart = protocol.find_missing_durable(scenario).is_empty();

    let mut kinds = vec![Pause, Skew];
    if scenario.nodes > 1 {
        kinds.extend([Partition, Flaky, Slow]);
    }
    if can_restart {
        kinds.extend([Crash, Kill, CrashAll]);
    }
    if can_restart && traits.syncs {
        kinds.extend([KillAll, CrashInSync, KillInSync, SlowSync]);
    }
    kinds.retain(|kind| KindRow::of(*kind).class.is_none_or(|class| traits.survives.contains(&class)));
    if kinds.is_empty() {
        return None;
    }

    // A long outage prolongs one of the other faults, which a fixed length rules out.
    if open.time_limit && kinds.iter().any(|kind| KindRow::of(LongOutage).contains.contains(kind)) {
        kinds.push(LongOutage);
    }
    kinds.extend([Reactive, Swarm]);
    Some(Nemesis { kinds, ..Nemesis::default() })
}
