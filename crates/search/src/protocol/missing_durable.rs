//! Finds the nodes that have a durable state but no method for it, and refuses the runs that may need it.
//!
//! Such a node would panic at its first crash, which is a mistake in the code and no failure of the protocol.
//! Scenarios that never ask for the state still run, with a warning.

use std::fmt;

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::program::FaultTiming;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_engine::workload::Workload;
use rumormill_harness::panics::{QuietThread, catch_node_panic};
use rumormill_node::node::missing_durable::{describe_missing_durable, detect_missing_durable};

use super::{Protocol, Subject as _};
use crate::execution::build::NodeSubject;

/// Nodes of one type that have a durable state, but implement neither
/// [`durable`](rumormill_engine::node::Node::durable) nor
/// [`to_durable`](rumormill_engine::node::Node::to_durable). `Display` says what to write.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MissingDurable {
    type_name: &'static str,
    nodes: NodeSet,
    /// Whether a run asks for the state even without faults, for example to sync it.
    is_always_needed: bool,
}

impl fmt::Display for MissingDurable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&describe_missing_durable(self.type_name))
    }
}

impl MissingDurable {
    /// Returns an error if a fault takes one of these nodes down.
    #[doc(hidden)]
    pub fn check_fault(&self, fault: &FaultKind) -> Result<(), String> {
        let nodes = match fault {
            FaultKind::Crash(nodes) | FaultKind::Wipe(nodes) | FaultKind::Kill(nodes) => nodes,
            FaultKind::Aimed(aimed) => &aimed.nodes,
            FaultKind::Disk(disks) if disks.fails => &disks.nodes,
            _ => return Ok(()),
        };
        if nodes.iter().any(|node| self.nodes.contains(node)) {
            return Err(self.to_refusal(&format!("the fault `{}`", fault.name())));
        }
        Ok(())
    }

    /// Returns an error if some run of a scenario may ask these nodes for their state.
    pub(crate) fn check_scenario(&self, scenario: &Scenario) -> Result<(), String> {
        if self.is_always_needed {
            return Err(self.to_refusal("a run of this protocol"));
        }

        for fault in &scenario.faults {
            self.check_fault(&fault.fault)?;
        }
        for deviation in &scenario.deviations {
            if let Deviation::Crash(outage) | Deviation::Wipe(outage) = deviation {
                self.check_fault(&FaultKind::Crash(NodeSet::from_nodes([outage.node])))?;
            }
        }
        for fault in scenario.order.iter().filter_map(|step| step.action.to_node_fault()) {
            self.check_fault(&fault)?;
        }

        let kinds = scenario.nemesis.as_ref().map_or_default(|nemesis| nemesis.kinds_to_mix());
        match kinds.into_iter().find(|kind| may_take_down(*kind)) {
            Some(kind) => Err(self.to_refusal(&format!("the fault `{}`", kind.name()))),
            None => Ok(()),
        }
    }

    fn to_refusal(&self, subject: &str) -> String {
        format!("{subject} needs the state of a node, but {self}")
    }
}

fn may_take_down(kind: NemesisKind) -> bool {
    KindRow::of(kind).timing == FaultTiming::Outage
        || matches!(kind, NemesisKind::LongOutage | NemesisKind::Disk)
}

/// Returns an error if a run of the scenario may need a durable state for which its node has no method.
/// Otherwise returns the methods that are missing all the same, for a warning.
pub fn check_durable(protocol: &dyn Protocol, scenario: &Scenario) -> Result<Vec<MissingDurable>, String> {
    let all_missing = protocol.find_missing_durable(scenario);
    for missing in &all_missing {
        missing.check_scenario(scenario)?;
    }
    Ok(all_missing)
}

/// Returns an error if any node has no method for its durable state.
/// An exploration needs that state whatever its faults are, because it looks for the inputs that change it.
pub fn check_durable_to_explore(protocol: &dyn Protocol, scenario: &Scenario) -> Result<(), String> {
    match protocol.find_missing_durable(scenario).first() {
        Some(missing) => Err(missing.to_refusal("an exploration")),
        None => Ok(()),
    }
}

/// Starts the first node of each role outside any run, and asks it for its durable state.
pub(super) fn probe_nodes<N: Node<Workload: Workload>>(
    subject: &NodeSubject<N>,
    scenario: &Scenario,
) -> Vec<MissingDurable> {
    if const { size_of::<N::Durable>() == 0 } {
        return Vec::new();
    }

    let probe = |node: NodeId| {
        let builder = subject.to_builder(scenario);
        let _names = builder.show_roles(scenario);
        let idle = Scenario { operations: Some(Vec::new()), ..scenario.without_faults() };
        builder.build_unchecked(&idle, subject.draw_setup(&idle)).0.probe_durable(node);
    };

    let members = scenario.members();
    let roles = match subject.role_layout(&scenario.protocol) {
        Some(layout) => layout.split_members(&members),
        None => vec![members.iter().collect()],
    };
    probe_roles(subject, scenario, roles, &probe)
}

/// Returns an entry for each role whose first node lacks the method. `probe` asks a node for its state.
fn probe_roles(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    roles: Vec<Vec<NodeId>>,
    probe: &dyn Fn(NodeId),
) -> Vec<MissingDurable> {
    let _quiet = QuietThread::begin();
    let mut all_missing = Vec::new();
    for nodes in roles {
        // A node that panics does so again in its run, which reports it.
        if let Some(type_name) = detect_missing_durable(|| _ = catch_node_panic(|| probe(nodes[0]))) {
            let nodes = NodeSet::from_nodes(nodes);
            all_missing.push(MissingDurable { type_name, nodes, is_always_needed: false });
        }
    }

    // Only a run shows whether the node's own code, or the syncs of another role, ask for the state.
    if !all_missing.is_empty() {
        let asked = detect_missing_durable(|| _ = protocol.run_for(&scenario.without_faults(), &[]));
        for missing in &mut all_missing {
            missing.is_always_needed = asked == Some(missing.type_name);
        }
    }
    all_missing
}
