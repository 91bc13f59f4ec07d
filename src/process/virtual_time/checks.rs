//! The last steps of the run of a system file: its final requests, and its checks.

use rumormill_core::internal::{EndedCluster, Ordeal, ProblemKind, Recovery, WarningKind, WarningTopic};

use super::nodes::{CheckFailure, CheckProgress, SharedRunState};
use crate::base::id::{ClientId, NodeId, NodeSet, abbreviate_nodes};
use crate::base::time::Span;
use crate::deployment::{Deployment, REQUESTS};
use crate::process::system::System;
use crate::process::{Body, ErasedWorkload, ExternalNode};
use crate::scenario::Scenario;
use crate::sim::Setup;
use crate::workload::{Evidence, Operation, Outcome, Phase, Problem, ReadOrWrite};

/// Leaves only the final reads that go to the role of the clients, and adds the final requests of the user.
pub(super) fn aim_final_requests(
    setup: &mut Setup<ExternalNode>,
    deployment: &Deployment,
    scenario: &Scenario,
) {
    let served = deployment.nodes_of(deployment.served_role(), &setup.members);
    setup.operations.retain(|operation| operation.phase == Phase::Storm || served.contains(&operation.node));
    let down = scenario.permanently_down();
    let node = served.iter().copied().find(|node| !down.contains(*node)).unwrap_or(served[0]);
    for (index, request) in (0..).zip(scenario.system.iter().flat_map(|system| &system.final_requests)) {
        setup.end = setup.storm_end + scenario.settle;
        setup.operations.push(Operation {
            at: setup.end + Span::from_nanos(index),
            client: ClientId(0),
            node,
            request: Body::new(request.0.clone()),
            effect: ReadOrWrite::Changes,
            phase: Phase::Final,
        });
    }
}

/// A run whose final requests have ended.
pub(super) struct EndedRun<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) system: &'a System,
    pub(super) judge: &'a dyn ErasedWorkload,
    pub(super) ordeal: &'a Ordeal,
    pub(super) state: &'a SharedRunState,
}

impl EndedRun<'_> {
    /// Checks that the cluster has recovered, and then runs the checks of a system file.
    pub(super) fn check(&self, cluster: &mut dyn EndedCluster<Body, Body>) -> Recovery {
        let EndedRun { scenario, system, judge, ordeal, state } = *self;
        let mut recovery = judge.check_recovery(scenario, ordeal, cluster);
        let Some(deployment) = system.file() else { return recovery };
        if recovery.has_failed() {
            return recovery;
        }
        let is_excused = |node| may_stay_unready(node, deployment, scenario, ordeal);
        let omission = match run_checks(state, judge, cluster, &is_excused) {
            Some(problem) => {
                recovery.stop_at(cluster.now(), Vec::from_iter(problem));
                (deployment.checks.is_empty() && scenario.workload.name == REQUESTS)
                    .then_some("the responses and the data; add [checks] to the system file")
            }
            None => Some("the checks of the system file, which take too many events"),
        };
        let warning = omission
            .map(|text| (format!("not checked: {text}"), WarningKind::about(WarningTopic::LeftOut, &text)));
        recovery.warning = recovery.warning.or(warning);
        recovery
    }
}

/// Returns whether a right node may never get ready again, given what has happened to its role or to one that it starts after.
fn may_stay_unready(node: NodeId, deployment: &Deployment, scenario: &Scenario, ordeal: &Ordeal) -> bool {
    let own = deployment.role_of(node);
    let earlier = deployment.role(own).after.iter().map(|name| deployment.find_role(Some(name)));
    earlier.chain([own]).any(|role| {
        let members = scenario.members();
        let others = NodeSet::from_nodes(members.iter().filter(|node| deployment.role_of(*node) != role));
        Ordeal { members: members.without(&others), ..ordeal.clone() }.excuses_outage(scenario)
    })
}

/// Runs the checks. Returns the problem that the first failing one has found, or `None` if the simulation has stopped.
fn run_checks(
    state: &SharedRunState,
    judge: &dyn ErasedWorkload,
    cluster: &mut dyn EndedCluster<Body, Body>,
    is_excused: &dyn Fn(NodeId) -> bool,
) -> Option<Option<(Problem, Evidence)>> {
    let mut unready = cluster.await_nodes()?;
    // A workload looks only at the role that serves it, and only if it has requests.
    let served: Vec<NodeId> = (cluster.history().iter())
        .filter(|entry| entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_)))
        .map(|entry| entry.node)
        .collect();
    unready.retain(|node| !served.contains(node) && !is_excused(*node));
    if !unready.is_empty() {
        let text = format!("after the faults, {} did not get ready again", abbreviate_nodes(&unready));
        return Some(Some((Problem::new(ProblemKind::Silent, text), Evidence::at(cluster.now(), unready))));
    }
    loop {
        let progress = state.lock().advance_checks(&cluster.history(), cluster.now());
        match progress {
            CheckProgress::Waits(time) => cluster.run_until(time)?,
            CheckProgress::Passed => return Some(None),
            CheckProgress::Failed(CheckFailure { problem, cited, nodes }) => {
                let mut evidence = judge.cite(&cluster.history(), &cited, nodes, cluster.now());
                let numbers = cluster.operation_indices();
                evidence
                    .operations
                    .iter_mut()
                    .for_each(|operation| operation.index = numbers[operation.index]);
                return Some(Some((problem, evidence)));
            }
        }
    }
}
