//! Compares a saved run with what its test has and allows today. This module runs nothing.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::renumbering::renumber;
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::{Fault as TimedFault, FaultKind, Group, Partition};
use rumormill_engine::sim::order::Action;
use rumormill_node::base::id::NodeSet;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::time::{Span, Time};
use rumormill_node::{Members, NodeId};
use rumormill_search::Protocol;
use rumormill_search::plan::loads::find_time_limit;
use serde::Deserialize;

use crate::fault::FaultSet as _;
use crate::outline::Outline;
use crate::plan::END_OF_RUN;
use crate::session::Session;
use crate::testing::saved_failures::Outcome;
use crate::testing::search::Search;
use crate::{Fault, NetworkFault};

/// Maximum length of a fault that is no long outage.
const LONGEST_SHORT_OUTAGE: Span = Span::from_secs(30);

/// Gives a saved run the name of its test and the ids of its nodes. The error says why it does not fit.
pub(super) fn fit_to_test(
    file: &mut ScenarioFile,
    search: &Search<'_>,
    outline: &Outline,
) -> Result<(), String> {
    let given = &search.given;
    let saved = &file.scenario;
    if saved.protocol.name != given.protocol.name {
        return Err(format!("it is a run of the protocol `{}`, and not of such a test", saved.protocol.name));
    }
    if saved.workload.name != given.workload.name {
        return Err("it has other clients than the test".to_owned());
    }
    if given.traits.has_steps
        && let Some(step) = find_missing_step(outline, saved)
    {
        return Err(format!("the test no longer has the step {step:?}"));
    }

    for setting in saved.protocol.list_varied(saved.seed) {
        let mut today = given.protocol.list_varied(saved.seed).into_iter();
        if today.any(|other| other.path == setting.path && !other.values.contains(&setting.drawn)) {
            return Err(format!("the test no longer chooses {}", setting.describe()));
        }
    }

    // The test may have been renamed together with its folder.
    file.scenario.name.clone_from(&given.name);
    let layout = search.protocol.role_layout(&given.protocol).expect("a test has a layout");
    fit_cluster(file, given, &layout)
}

fn find_missing_step(outline: &Outline, saved: &Scenario) -> Option<String> {
    #[derive(Deserialize)]
    struct Tagged {
        r#type: String,
    }

    let requests = saved.operations.iter().flatten().map(|operation| &operation.request.0);
    let mut steps =
        requests.filter_map(|request| serde_json::from_str(request).ok()).map(|it: Tagged| it.r#type);
    steps
        .find(|step| step != END_OF_RUN && !outline.roles.iter().any(|role| role.steps.contains_key(&**step)))
}

/// Gives each node of a saved run the id that its name has today. The test's other nodes are absent, as far
/// as their roles can do without them.
fn fit_cluster(file: &mut ScenarioFile, given: &Scenario, layout: &RoleLayout) -> Result<(), String> {
    let saved = &file.scenario;
    let mut ids = Vec::new();
    let mut present = Vec::new();
    for old_id in (0..saved.nodes).map(NodeId) {
        let name = saved.names.get(old_id.index()).cloned().unwrap_or_else(|| format!("{old_id:?}"));
        let id = given.names.iter().position(|other| *other == name).map(|index| NodeId(index as u32));
        if !saved.absent.contains(old_id) {
            present.push(
                id.ok_or_else(|| format!("it has {name}, and the test has {}", given.names.join(", ")))?,
            );
        }
        ids.push(id);
    }

    let saved_count = present.len();
    for role in layout.split_members(&Members::all(given.nodes)) {
        if !role.iter().any(|id| present.contains(id)) {
            present.push(role[0]);
        }
    }

    // The number of nodes decides some draws, so it stays as low as the file allows.
    let count = ids.iter().flatten().chain(&present).map(|id| id.0 + 1).max().unwrap_or(given.nodes);
    let has_moved = (0..).zip(&ids).any(|(old_id, id)| id.is_some_and(|id| id.0 != old_id));
    if has_moved {
        if saved.regions.is_some() || !saved.groups.is_empty() || saved.edges.is_some() {
            return Err("its regions, groups or edges name nodes whose ids have changed".to_owned());
        }
        // A node that the test no longer has is absent, so nothing in the run names it.
        renumber(file, &|id| ids[id.index()].unwrap_or(id));
    }

    let scenario = &mut file.scenario;
    if present.len() > saved_count {
        add_to_larger_sides(scenario, &present[saved_count..]);
    }
    if given.traits.has_steps && has_moved {
        for operation in scenario.operations.iter_mut().flatten() {
            operation.client = operation.node.0;
        }
    }
    scenario.nodes = count;
    scenario.names = layout.to_names(count);
    scenario.absent = NodeSet::from_nodes((0..count).map(NodeId).filter(|id| !present.contains(id)));
    Ok(())
}

/// Puts new nodes on the larger side of each cut. On no side, they would connect what the run has divided.
fn add_to_larger_sides(scenario: &mut Scenario, new_nodes: &[NodeId]) {
    for fault in &mut scenario.faults {
        let sides: Vec<&mut NodeSet> = match &mut fault.fault {
            FaultKind::Cut { from, to } | FaultKind::Hold { from, to } => vec![from, to],
            FaultKind::Partition(Partition::Groups(groups)) if !groups.contains(&Group::Rest) => groups
                .iter_mut()
                .filter_map(|group| if let Group::Nodes(nodes) = group { Some(nodes) } else { None })
                .collect(),
            _ => continue,
        };

        // The first node decides a tie, so that two opposite cuts agree.
        let larger = sides.into_iter().max_by_key(|side| (side.iter().count(), side.iter().next()));
        if let Some(side) = larger {
            *side = NodeSet::from_nodes(side.iter().chain(new_nodes.iter().copied()));
        }
    }
}

/// Returns the result for a saved run that its test no longer allows, because it begins too early, needs a
/// fault of the network, or loses too many nodes. `given` is the scenario of the test.
pub(super) fn judge_forbidden_run(outline: &Outline, given: &Scenario, saved: &Scenario) -> Option<Outcome> {
    if saved.warmup < given.warmup {
        return Some(Outcome::Untested("the test has a longer warmup now".to_owned()));
    }
    if let Some(fault) = find_forbidden_fault(outline, saved) {
        let reason = describe_forbidden(&format!("NetworkFault::{fault:?}"));
        let is_default = fault != NetworkFault::SilentDrop;
        return Some(if is_default { Outcome::Untested(reason) } else { Outcome::Outdated(reason) });
    }

    let gone_count = saved.list_gone_nodes().len();
    match given.tolerates() {
        Some(limit) if saved.tolerates() != Some(limit) && gone_count > limit as usize => {
            Some(Outcome::Untested(format!("it loses more nodes than `.tolerates({limit})`")))
        }
        None if saved.tolerates() > Some(0) && gone_count > 0 => {
            Some(Outcome::Outdated("it loses a node, and the test no longer calls `.tolerates`".to_owned()))
        }
        Some(_) | None => None,
    }
}

/// Corrects the outcome of a saved run that has a fault which its nodes no longer allow. That fault does
/// nothing, so a pass does not show that the bug is fixed.
///
/// With `without_faults`, the test says that such a run is harmless. A fault that is merely missing from
/// `with_faults` may be an oversight.
pub(super) fn judge_ruled_out_fault(
    session: &dyn Session,
    protocol: &dyn Protocol,
    saved: &Scenario,
    outcome: Outcome,
) -> Outcome {
    let Some(roles) = protocol.role_layout(&saved.protocol) else { return outcome };
    let of_deviations = saved.deviations.iter().filter_map(|deviation| Some(deviation.to_node_fault()?.1));
    let of_steps = saved.order.iter().filter_map(|step| step.action.to_node_fault());
    let of_steps = of_steps.map(|fault| TimedFault { at: Time::ZERO, lasts: None, fault });
    let mut faults = saved.faults.iter().cloned().chain(of_deviations).chain(of_steps);
    let Some(fault) = faults.find(|fault| is_ruled_out(fault, &roles)) else { return outcome };

    let reason = describe_forbidden(fault.fault.name());
    match outcome {
        Outcome::Fails(_) | Outcome::FailsNearby(..) => outcome,
        _ if has_ruled_out(session, &fault.fault) => Outcome::Untested(reason),
        Outcome::Fixed | Outcome::Untested(_) | Outcome::Outdated(_) => Outcome::Outdated(reason),
    }
}

fn describe_forbidden(fault_name: &str) -> String {
    format!("the test no longer allows its fault `{fault_name}`")
}

/// Returns whether a role has ruled out a fault that it would have by default.
fn has_ruled_out(session: &dyn Session, kind: &FaultKind) -> bool {
    let fault = match kind {
        FaultKind::Pause(_) => Fault::Pause,
        FaultKind::Kill(_) => Fault::Kill,
        FaultKind::Crash(_) => Fault::Crash,
        FaultKind::Skew(_) => Fault::ClockSkew,
        _ => return false,
    };
    session.rules_out(fault)
}

/// Returns a fault of the network that a saved run needs, and that its test no longer allows.
fn find_forbidden_fault(outline: &Outline, saved: &Scenario) -> Option<NetworkFault> {
    #[derive(Deserialize)]
    struct Allowed {
        network_faults: Vec<String>,
    }

    let Allowed { network_faults } = saved.protocol_config();
    NetworkFault::ALL.into_iter().find(|fault| {
        let was_allowed =
            fault.to_kind().is_some_and(|kind| network_faults.iter().any(|it| it == kind.name()));
        was_allowed && !outline.faults.contains(fault) && needs_fault(saved, *fault, outline)
    })
}

/// Returns whether a saved run has something that only a fault of this kind could cause in the test.
fn needs_fault(saved: &Scenario, kind: NetworkFault, outline: &Outline) -> bool {
    use FaultKind::{Cut, Hold, Link, Partition, Reset, SilentDrop, Split};
    let has_fault = |is_of_kind: fn(&FaultKind) -> bool| saved.faults.iter().any(|it| is_of_kind(&it.fault));

    // Both a partition and a slow link make a packet late.
    let allows_delays =
        [NetworkFault::Partition, NetworkFault::Slow].iter().any(|it| outline.faults.contains(it));
    let has_delay =
        !saved.order.is_empty() || saved.deviations.iter().any(|it| matches!(it, Deviation::Delay(_)));
    let has_forbidden_delay = !allows_delays && has_delay;

    // Both a partition and a flaky link lose the message of a step.
    let has_step = |is_of_kind: fn(&Action) -> bool| saved.order.iter().any(|it| is_of_kind(&it.action));
    let allows_loss =
        [NetworkFault::Partition, NetworkFault::Flaky].iter().any(|it| outline.faults.contains(it));
    let has_forbidden_loss = !allows_loss && has_step(|it| matches!(it, Action::Lose(_)));

    match kind {
        NetworkFault::Partition => {
            has_forbidden_delay
                || has_forbidden_loss
                || has_fault(|it| matches!(it, Partition(_) | Cut { .. } | Hold { .. }))
        }
        NetworkFault::LongOutage => {
            let order_length = if saved.order.is_empty() { None } else { find_time_limit(saved) };
            let mut lengths = saved.faults.iter().map(|fault| fault.lasts).chain([order_length]);
            lengths.any(|length| length > Some(LONGEST_SHORT_OUTAGE))
        }
        NetworkFault::Flaky => {
            has_forbidden_loss
                || has_step(|it| matches!(it, Action::Copy(_)))
                || has_fault(|it| matches!(it, Link(link) if link.loss.is_some() || link.duplicate.is_some()))
                || saved
                    .deviations
                    .iter()
                    .any(|it| matches!(it, Deviation::Lose(_) | Deviation::Duplicate(_)))
        }
        NetworkFault::Slow => {
            has_forbidden_delay || has_fault(|it| matches!(it, Link(link) if link.latency.is_some()))
        }
        NetworkFault::Reset => has_fault(|it| matches!(it, Reset(_))),
        NetworkFault::Split => {
            let paths = saved.protocol.list_rare_paths();
            has_fault(|it| matches!(it, Split(_)))
                || ["small buffers", "split segments"].iter().any(|name| paths.contains_key(*name))
        }
        NetworkFault::SilentDrop => has_fault(|it| matches!(it, SilentDrop(_))),
        // Other faults cause it, and the retest shows what they do without it.
        NetworkFault::LostReset => false,
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::scenario::document::Document;

    use super::*;

    #[test]
    fn a_new_node_joins_one_side_of_each_cut() {
        let read = |side: &str| {
            let text = format!(
                r#"{{ "name": "x", "nodes": 4, "protocol": {{ "x": {{}} }}, "workload": {{ "echo": {{}} }}, "faults": [
                    {{ "at": "1s", "fault": {{ "partition": [["n0"], {side}] }} }},
                    {{ "at": "2s", "fault": {{ "cut": {{ "from": {side}, "to": ["n0"] }} }} }}
                ] }}"#
            );
            ScenarioFile::read(&Document::parse("x", &text).unwrap()).unwrap().scenario
        };

        let mut saved = read(r#"["n1", "n2"]"#);
        add_to_larger_sides(&mut saved, &[NodeId(3)]);
        assert_eq!(saved.faults, read(r#"["n1..n3"]"#).faults);
    }
}
