//! The last steps of a run of servers: its final requests, its checks, and the probes that follow them.

use rumormill_core::internal::{EndedCluster, PastFaults, ProblemKind, Recovery, WarningKind, WarningTopic};

use super::nodes::{CheckFailure, CheckProgress, SharedRunState, Warnings};
use crate::base::id::{ClientId, NodeId, NodeSet, abbreviate_nodes};
use crate::base::time::Span;
use crate::deployment::{Deployment, REQUESTS, RoleId};
use crate::process::system::System;
use crate::process::{Body, ErasedWorkload, ExternalNode};
use crate::scenario::Scenario;
use crate::sim::Setup;
use crate::workload::{Operation, Outcome, Phase, Problem, ReadOrWrite, Verdict};

/// Maximum number of further nodes that get the requests of checks. Each follower that refuses uses up some of the time for recovery.
const MAX_FURTHER_READERS: usize = 8;

/// Leaves only the final reads that go to the role of the clients, and adds the final requests of the user. Those begin at the
/// first node, and their client moves on to others if it fails. Then the other nodes get the requests that checks read.
pub(super) fn aim_final_requests(
    setup: &mut Setup<ExternalNode>,
    deployment: &Deployment,
    scenario: &Scenario,
) {
    let served = deployment.nodes_of(deployment.served_role(), &setup.members);
    setup.operations.retain(|operation| operation.phase == Phase::Storm || served.contains(&operation.node));
    let down = scenario.permanently_down();
    let node = served.iter().copied().find(|node| !down.contains(*node)).unwrap_or(served[0]);
    let listed = scenario.system.iter().flat_map(|system| &system.final_requests);
    let mut finals = Vec::from_iter(listed.map(|request| (node, request.0.clone())));
    let reads = Vec::from_iter(
        finals
            .iter()
            .map(|(_, request)| request.clone())
            .filter(|request| deployment.find_reader(request).is_some()),
    );
    for other in
        served.iter().filter(|other| **other != node && !down.contains(**other)).take(MAX_FURTHER_READERS)
    {
        finals.extend(reads.iter().map(|read| (*other, read.clone())));
    }

    for (index, (node, request)) in (0..).zip(finals) {
        setup.end = setup.storm_end + scenario.settle;
        setup.operations.push(Operation {
            at: setup.end + Span::from_nanos(index),
            client: ClientId(0),
            node,
            request: Body::new(request),
            effect: ReadOrWrite::Changes,
            phase: Phase::Final,
        });
    }
}

/// A run whose final requests have ended.
pub(crate) struct EndedRun<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(super) system: &'a System,
    pub(crate) judge: &'a dyn ErasedWorkload,
    pub(crate) past: &'a PastFaults,
    /// The verdict of the workload's judge.
    pub(super) judged: Verdict,
    pub(super) state: &'a SharedRunState,
}

/// Why the checks or the probes of a run end early.
pub(crate) enum CheckError {
    Failed(Box<CheckFailure>),
    /// The simulation cannot go on.
    Stopped,
}

/// Asks servers and clients whether they still work. Only `servers` can, which some platforms lack.
pub(crate) trait Probes {
    /// Returns a warning for each part of the system whose recovery stays in doubt.
    fn probe(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut dyn EndedCluster<Body, Body>,
    ) -> Result<Warnings, CheckError>;
}

impl From<CheckFailure> for CheckError {
    fn from(failure: CheckFailure) -> CheckError {
        CheckError::Failed(Box::new(failure))
    }
}

impl EndedRun<'_> {
    /// Runs the workload's check of recovery. For servers, the user's checks and the probes follow.
    pub(super) fn check(&self, cluster: &mut dyn EndedCluster<Body, Body>) -> Recovery {
        let mut recovery = self.judge.check_recovery(self.scenario, self.past, cluster);
        let Some(deployment) = self.system.deployment() else { return recovery };
        if recovery.has_failed() {
            return recovery;
        }

        let result = (self.await_restarted_servers(deployment, cluster))
            .and_then(|()| self.run_checks(cluster))
            .and_then(|()| self.run_probes(cluster));
        match result {
            Ok(doubts) if doubts.is_empty() => {}
            Ok(doubts) => {
                recovery.withdraw_success();
                self.state.lock().run().check_warnings.extend(doubts);
            }
            Err(CheckError::Failed(failure)) => self.record_failure(*failure, cluster, &mut recovery),
            Err(CheckError::Stopped) => {
                recovery.withdraw_success();
                recovery.warning =
                    Some(describe_omission("the end of the system's checks, which take too many events"));
            }
        }
        if deployment.checks.is_empty() && self.scenario.workload.name == REQUESTS {
            recovery.warning.get_or_insert(describe_omission(
                "the responses and the data; add [checks] to the system file",
            ));
        }
        recovery
    }

    /// Returns whether a correct role may never serve again, given what has happened to it.
    pub(crate) fn excuses_role(&self, role: RoleId, deployment: &Deployment) -> bool {
        let members = self.scenario.members();
        let others = NodeSet::from_nodes(members.iter().filter(|node| deployment.role_of(*node) != role));
        PastFaults { members: members.without(&others), ..self.past.clone() }.excuses_outage(self.scenario)
    }

    /// Returns whether a correct node may never get ready again, given what has happened to its role or to one that it starts after.
    pub(crate) fn may_stay_unready(&self, node: NodeId, deployment: &Deployment) -> bool {
        let own = deployment.role_of(node);
        let earlier = deployment.role(own).after.iter().map(|name| deployment.find_role(Some(name)));
        earlier.chain([own]).any(|role| self.excuses_role(role, deployment))
    }

    /// Fails if a restarted server neither gets ready nor has served, because a check would then fail for a misleading reason.
    fn await_restarted_servers(
        &self,
        deployment: &Deployment,
        cluster: &mut dyn EndedCluster<Body, Body>,
    ) -> Result<(), CheckError> {
        let mut nodes = cluster.await_nodes().ok_or(CheckError::Stopped)?;
        // A workload looks only at the role that serves it, and only if it has requests.
        let served: Vec<NodeId> = (cluster.history().iter())
            .filter(|entry| entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_)))
            .map(|entry| entry.node)
            .collect();
        nodes.retain(|node| !served.contains(node) && !self.may_stay_unready(*node, deployment));
        if nodes.is_empty() {
            return Ok(());
        }
        let text = format!("after the faults, {} did not get ready again", abbreviate_nodes(&nodes));
        let problem = Problem::new(ProblemKind::Silent, text);
        Err(CheckFailure { problem, identity: String::new(), cited: Vec::new(), nodes }.into())
    }

    /// Runs the user's checks until one fails.
    fn run_checks(&self, cluster: &mut dyn EndedCluster<Body, Body>) -> Result<(), CheckError> {
        loop {
            let progress = self.state.lock().advance_checks(&cluster.history(), cluster.now());
            match progress {
                CheckProgress::Waits(time) => cluster.run_until(time).ok_or(CheckError::Stopped)?,
                CheckProgress::Passed => return Ok(()),
                CheckProgress::Failed(failure) => return Err(failure.into()),
            }
        }
    }

    /// Probes a system that would otherwise pass.
    fn run_probes(&self, cluster: &mut dyn EndedCluster<Body, Body>) -> Result<Warnings, CheckError> {
        match &self.state.probes {
            Some(probes) if self.judged == Verdict::Pass => probes.probe(self, cluster),
            Some(_) | None => Ok(Warnings::new()),
        }
    }

    fn record_failure(
        &self,
        failure: CheckFailure,
        cluster: &dyn EndedCluster<Body, Body>,
        recovery: &mut Recovery,
    ) {
        let CheckFailure { problem, identity, cited, nodes } = failure;
        let mut evidence = self.judge.cite(&cluster.history(), &cited, nodes, cluster.now());
        // Unless a final request shows the problem, anything that has happened before the check may have caused it.
        if !evidence.operations.iter().any(|operation| operation.is_final) {
            evidence.certain_at = cluster.now();
        }
        let numbers = cluster.operation_indices();
        for operation in &mut evidence.operations {
            operation.index = numbers[operation.index];
        }
        self.state.lock().run().incidents.set_identity(&problem.kind, identity);
        recovery.stop_at(cluster.now(), vec![(problem, evidence)]);
    }
}

fn describe_omission(words: &str) -> (String, WarningKind) {
    (format!("not checked: {words}"), WarningKind::about(WarningTopic::LeftOut, &words))
}
