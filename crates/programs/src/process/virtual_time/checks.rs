//! The last steps of a run of servers: its final requests, and the examination by checks and probes that
//! follows.
//!
//! Final requests come from new client processes, so that a broken client library is not taken for a broken
//! server. The next final request first tries the node that has served the last one, so that a final read
//! sees a final write.

use std::collections::BTreeSet;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::{Digest, Setup};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, Evidence, Operation, Outcome, Phase, Problem, ReadOrWrite, Verdict};
use rumormill_node::id::{ClientId, NodeId, NodeSet, abbreviate_nodes};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::{EndedCluster, PastFaults, Recovery};
use rumormill_search::judging::summary::programs::{WrongWrites, set_wrong_writes};
use rumormill_search::judging::warnings::{WarningKind, WarningTopic};

use super::nodes::{SharedRunState, Warnings};
use super::patience::Patience;
use super::single_run::SingleRun;
use crate::deployment::{Deployment, REQUESTS, RoleId};
use crate::process::erased_workload::Grace;
use crate::process::violations::is_caused_by_node;
use crate::process::{Body, ErasedWorkload, ExternalNode};

/// Maximum number of further nodes that get the requests of checks.
/// Each follower that refuses uses up some of the time for recovery.
const MAX_FURTHER_READERS: usize = 8;

/// Leaves only the final reads that go to the role of the clients, and adds the final requests of the user.
/// Those begin at the first node, and their client moves on to others if it fails. Then the other nodes get
/// the requests that checks read.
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
    let mut finals: Vec<_> = listed.map(|request| (node, request.0.clone())).collect();
    let reads: Vec<_> = finals
        .iter()
        .map(|(_, request)| request.clone())
        .filter(|request| deployment.find_reader(request).is_some())
        .collect();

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
            request: Body::new(deployment.to_sent_form(request)),
            effect: ReadOrWrite::Changes,
            phase: Phase::Final,
        });
    }
}

/// A cluster of programs that takes further requests.
pub(crate) type Cluster<'a> = dyn EndedCluster<Body, Body> + 'a;

/// A run whose final requests have ended.
pub struct EndedRun<'a> {
    pub(super) inputs: &'a SingleRun<'a>,
    pub scenario: &'a Scenario,
    pub judge: &'a dyn ErasedWorkload,
    pub past: PastFaults,
    /// The faults with which a scenario repeats the run.
    pub(super) listed_faults: Vec<Fault>,
    pub grace: Grace,
    /// The verdict of the workload's judge.
    pub judged: Verdict,
    pub(super) state: &'a SharedRunState,
}

/// What a check or a probe has found.
pub struct CheckFailure {
    pub problem: Problem,
    /// What tells this failure from others of its kind, and is the same in each run that has it.
    /// It may be empty.
    pub identity: String,
    pub wrong_writes: BTreeSet<WrongWrites>,
    /// The positions in the history of the operations that prove it.
    pub cited: Vec<usize>,
    pub nodes: Vec<NodeId>,
    pub outlook: Outlook,
}

/// Whether more time could turn a failure into a pass.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Outlook {
    /// It could not, as for a record that is there twice.
    Final,
    /// A listing lacks the effect of a write, which may still come.
    Lagging,
    /// Only the author of the check knows.
    Open,
}

/// A failure, with the time and the digest of the run when it was seen.
pub struct TimedFailure {
    pub failure: CheckFailure,
    pub at: Time,
    pub digest: Option<Digest>,
}

/// The result of the checks and the probes of a run.
#[derive(Default)]
pub struct Examination {
    pub failures: Vec<TimedFailure>,
    /// A warning for each part of the system whose recovery stays in doubt.
    pub doubts: Warnings,
    /// Whether the simulation could not go on.
    pub is_cut_short: bool,
}

/// The requests with which a run without faults shows what its nodes do at its end.
pub struct ControlPlan {
    /// One request of each type that is in doubt.
    pub requests: Vec<Body>,
    /// Maximum number of times that each node gets each of them.
    pub repeat_count: usize,
}

/// The history of such a run.
pub struct ControlHistory {
    pub run: Vec<Entry<Body, Body>>,
    pub probes: Vec<Entry<Body, Body>>,
    /// The nodes whose servers have exited.
    pub exited: Vec<NodeId>,
}

/// The request of a check that a node has refused.
pub struct RefusedRead {
    pub node: NodeId,
    /// A sentence with the response.
    pub text: String,
}

/// The questions to servers whose run has ended. Only `servers` can ask them, which some platforms lack.
pub trait Examine {
    /// Runs the user's checks, and then the probes.
    fn examine(&self, run: &EndedRun<'_>, cluster: &mut Cluster<'_>) -> Examination;

    /// Sends the requests of the plan, and judges nothing.
    fn follow_plan(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut Cluster<'_>,
        plan: &ControlPlan,
    ) -> ControlHistory;

    /// Runs each check once, but not before `start`. Returns the names of those that pass.
    fn list_passing_checks(&self, run: &EndedRun<'_>, cluster: &mut Cluster<'_>, start: Time) -> Vec<String>;

    /// Runs the checks with all their retries, and returns the failure of the one with this name.
    fn find_failure_of(
        &self,
        run: &EndedRun<'_>,
        cluster: &mut Cluster<'_>,
        name: &str,
    ) -> Option<CheckFailure>;

    /// Describes the first request of a check that the servers have refused to the end.
    fn find_refused_read(&self, history: &[Entry<Body, Body>]) -> Option<RefusedRead>;
}

impl TimedFailure {
    pub fn now(failure: CheckFailure, cluster: &Cluster<'_>) -> TimedFailure {
        TimedFailure { failure, at: cluster.now(), digest: cluster.digest() }
    }
}

impl EndedRun<'_> {
    /// Runs the workload's check of recovery. For servers, the user's checks and the probes follow.
    pub(super) fn check(&self, cluster: &mut Cluster<'_>) -> Recovery {
        let mut recovery = match self.judged {
            Verdict::Fail => Recovery::default(),
            Verdict::Pass | Verdict::Unknown => self.judge.check_recovery(self.scenario, &self.past, cluster),
        };
        let Some(deployment) = self.inputs.system().deployment() else { return recovery };
        if recovery.list_problems().iter().any(is_silence) {
            return recovery;
        }

        let mut examination = self.examine(deployment, cluster);
        if self.judged == Verdict::Fail || recovery.has_failed() {
            // A check that cannot decide adds nothing to a failure.
            examination.failures.retain(|timed| is_caused_by_node(&timed.failure.problem));
        }

        if !examination.doubts.is_empty() || examination.is_cut_short {
            recovery.withdraw_success();
        }

        if examination.is_cut_short {
            recovery.warning =
                Some(describe_omission("the end of the system's checks, which take too many events"));
        }

        self.state.lock().run().check_warnings.extend(examination.doubts);
        self.record_failures(examination.failures, cluster, &mut recovery);

        if deployment.checks.is_empty() && self.scenario.workload.name == REQUESTS {
            recovery.warning.get_or_insert(describe_omission(
                "the responses and the data; add [checks] to the system file",
            ));
        }
        recovery
    }

    pub fn has_faults(&self) -> bool {
        !self.past.faults.is_empty() || self.past.has_deviations
    }

    /// Runs the same requests without faults, and then follows the plan.
    /// Returns `None` if that run ends early.
    pub fn run_control(&self, plan: &ControlPlan) -> Option<ControlHistory> {
        let scenario = self.inputs.to_scenario_without_faults(self.listed_faults.clone());
        self.inputs.run_beside(&scenario, self.state, &|examiner, run, cluster| {
            examiner.follow_plan(run, cluster, plan)
        })
    }

    /// Runs the same requests without faults, and returns what the check with this name then objects to.
    pub fn find_failure_without_faults(&self, name: &str) -> Option<CheckFailure> {
        let scenario = self.inputs.to_scenario_without_faults(self.listed_faults.clone());
        self.inputs.run_beside(&scenario, self.state, &|examiner, run, cluster| {
            examiner.find_failure_of(run, cluster, name)
        })?
    }

    /// Repeats the run with checks that begin only at `start`. Returns the names of those that pass.
    pub fn run_with_late_checks(&self, start: Time) -> Vec<String> {
        let scenario = self.inputs.to_plain_scenario(self.listed_faults.clone());
        let passing = self.inputs.run_beside(&scenario, self.state, &|examiner, run, cluster| {
            examiner.list_passing_checks(run, cluster, start)
        });
        passing.unwrap_or_default()
    }

    /// Returns whether a correct role may never serve again, given what has happened to it.
    pub fn excuses_role(&self, role: RoleId, deployment: &Deployment) -> bool {
        let members = self.scenario.members();
        let others = NodeSet::from_nodes(members.iter().filter(|node| deployment.role_of(*node) != role));
        PastFaults { members: members.without(&others), ..self.past.clone() }.excuses_outage(self.scenario)
    }

    /// Returns whether a correct node may never get ready again, given what has happened to its role or to
    /// one that it starts after.
    pub fn may_stay_unready(&self, node: NodeId, deployment: &Deployment) -> bool {
        let own = deployment.role_of(node);
        let earlier = deployment.role(own).after.iter().map(|name| deployment.find_role(Some(name)));
        earlier.chain([own]).any(|role| self.excuses_role(role, deployment))
    }

    fn examine(&self, deployment: &Deployment, cluster: &mut Cluster<'_>) -> Examination {
        let Some(mut unready) = cluster.await_nodes() else {
            return Examination { is_cut_short: true, ..Examination::default() };
        };

        // A workload looks only at the role that serves it, and only if it has requests.
        let served: Vec<NodeId> = (cluster.history().iter())
            .filter(|entry| entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_)))
            .map(|entry| entry.node)
            .collect();
        unready.retain(|node| !served.contains(node) && !self.may_stay_unready(*node, deployment));

        // Without one of its servers, a check would fail for a misleading reason.
        if !unready.is_empty() {
            let text = format!(
                "after the faults, {} did not get ready again. {}",
                abbreviate_nodes(&unready),
                Patience::of(deployment, self.scenario).advise_on_recovery()
            );

            let failure = CheckFailure {
                problem: Problem::new(ProblemKind::Silent, text),
                identity: String::new(),
                wrong_writes: BTreeSet::new(),
                cited: Vec::new(),
                nodes: unready,
                outlook: Outlook::Final,
            };

            return Examination {
                failures: vec![TimedFailure::now(failure, cluster)],
                ..Examination::default()
            };
        }

        self.state.examiner.as_ref().map_or_default(|examiner| examiner.examine(self, cluster))
    }

    /// Makes the failures a part of the run. It ends with the last of them, and so lacks the time in which an
    /// answer has only stayed the same.
    fn record_failures(
        &self,
        mut failures: Vec<TimedFailure>,
        cluster: &Cluster<'_>,
        recovery: &mut Recovery,
    ) {
        let Some(&TimedFailure { at: ended, digest, .. }) = failures.iter().max_by_key(|timed| timed.at)
        else {
            return;
        };
        // The first problem of a run gives it its title.
        failures.sort_by_key(|timed| !is_caused_by_node(&timed.failure.problem));
        let problems = failures.into_iter().map(|timed| self.to_problem(timed, cluster)).collect();
        recovery.add_certain(problems, ended, digest);
    }

    fn to_problem(&self, timed: TimedFailure, cluster: &Cluster<'_>) -> (Problem, Evidence) {
        let CheckFailure { problem, identity, wrong_writes, cited, nodes, .. } = timed.failure;
        let history = cluster.history();
        let known_count = history.partition_point(|entry| entry.invoked.at <= timed.at);

        let mut evidence = self.judge.cite(&history[..known_count], &cited, nodes, timed.at);
        // Unless a final request shows the problem, anything that has happened before the check may have
        // caused it.
        if !evidence.operations.iter().any(|operation| operation.is_final) {
            evidence.certain_at = timed.at;
        }

        let numbers = cluster.operation_indices();
        for operation in &mut evidence.operations {
            operation.index = numbers[operation.index];
        }

        self.state.lock().run().incidents.set_identity(&problem.kind, identity);
        set_wrong_writes(&mut self.state.lock().run().incidents, &problem.kind, wrong_writes);
        (problem, evidence)
    }
}

/// Returns whether a problem is that answers are missing. Checks would then only show its consequences.
pub(super) fn is_silence(problem: &Problem) -> bool {
    use ProblemKind::{NoFinalAnswer, NoFinalWrite, NoMemberList, NothingWasAnswered, Silent};
    matches!(
        ProblemKind::of(problem),
        Some(Silent | NoFinalAnswer | NoFinalWrite | NoMemberList | NothingWasAnswered)
    )
}

fn describe_omission(words: &str) -> (String, WarningKind) {
    (format!("not checked: {words}"), WarningKind::about(WarningTopic::LeftOut, &words))
}
