//! The check that what has served once serves in the end: after every run, clients read what they wrote, and
//! write once more. Some node must [serve](service), and [as many](each_node) as in a new cluster.
//!
//! The check begins when all results of the run have been taken, so it changes no figure. Only if it finds a
//! problem do its events count as part of the run, for the digest and for observers. This module knows no
//! engine and no particular workload.

use std::borrow::Cow;
use std::mem::{Discriminant, discriminant};

use rumormill_engine::base::id::{Members, NodeId};
use rumormill_engine::base::rounded::format_span;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::scenario::traits::Wording;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::outcomes::LateAnswers;
use rumormill_engine::sim::{Digest, Observer, Setup};
use rumormill_engine::workload::forgiven::{Forgivable, Forgiven};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Entry, Evidence, Phase, Problem, ReadOrWrite, Verdict, Workload};

use super::Summary;
use super::progress::Progress;
use super::summary::Finding;
use super::summary::{FINDER_LABEL, RECOVERY_LABEL};
use super::warnings::{WarningCause, WarningKind};

mod control;
mod course;
mod each_node;
mod erased;
mod held_events;
mod rounds;
mod service;
mod simulated;

use course::Course;
use each_node::{EachNode, Spared};
use erased::{CheckedCluster, Outline, PlanShape, Probe, Reply, TypedCluster};
pub use held_events::HeldEvents;
use rounds::{CheckError, Rounds};
use service::{LostWrites, Service};
pub(crate) use simulated::EndedSim;
pub use simulated::check_simulation;

/// Time that a cluster has to recover in addition to `settle`, unless it has a [`RecoveryLimit`].
pub const RECOVERY_TIME: Span = Span::from_secs(60);

/// A request that new clients send after the end of a run.
#[derive(Debug)]
pub struct Question<'a, Q> {
    /// The request.
    pub request: Q,
    /// Whether it only reads.
    pub effect: ReadOrWrite,
    /// When it is sent to each node.
    pub targets: &'a [(Time, NodeId)],
}

/// What the check does with a new cluster.
pub type ClusterAction<'a, Q, A> = &'a mut dyn FnMut(&mut dyn EndedCluster<Q, A>);

/// A cluster whose run has ended, and which takes further requests.
/// A method returns `None` if the cluster cannot run on.
pub trait EndedCluster<Q: Clone, A: Clone> {
    /// Returns the earliest time of a further request.
    fn now(&self) -> Time;

    /// Returns the operations of the run and of the check.
    fn history(&self) -> Cow<'_, [Entry<Q, A>]>;

    /// Returns the number that traces give to each operation of the history.
    fn operation_indices(&self) -> Vec<usize>;

    /// Waits until the faults have ended, and until restarted servers are ready or have had their time.
    /// Returns those that are not ready.
    fn await_nodes(&mut self) -> Option<Vec<NodeId>>;

    /// Lets time pass.
    fn run_until(&mut self, end: Time) -> Option<()>;

    /// Returns the digest of all events so far. A cluster in real time has none.
    fn digest(&self) -> Option<Digest> {
        None
    }

    /// Returns when a node has last served or refused a request whose client had stopped waiting.
    fn late_answers_of(&self, node: NodeId) -> LateAnswers;

    /// Starts the same nodes once more, [without load and faults](to_idle_setup), and passes them to
    /// `action`. No observer sees them. If they cannot be started, `action` is not called.
    fn with_new_cluster(&mut self, action: ClusterAction<'_, Q, A>);

    /// Sends the requests, which go to different nodes, and returns the ended operations in that order.
    fn ask_each(&mut self, questions: Vec<Question<'_, Q>>, timeout: Span) -> Option<Vec<Entry<Q, A>>>;

    /// Sends the same request at each of these times and to each of these nodes.
    fn ask(
        &mut self,
        request: &Q,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<Entry<Q, A>>> {
        self.ask_each(vec![Question { request: request.clone(), effect, targets }], timeout)
    }
}

/// Returns the setup of a run without requests and faults, which ends with its warm-up.
pub fn to_idle_setup<N: Node>(setup: Setup<N>) -> Setup<N> {
    Setup {
        operations: Vec::new(),
        faults: Vec::new(),
        deviations: Vec::new(),
        order: Vec::new(),
        reseed: None,
        storm_end: setup.load_start,
        end: setup.load_start,
        ..setup
    }
}

/// What has happened to a cluster in its run.
#[derive(Clone, Debug)]
pub struct PastFaults {
    /// Members of the cluster.
    pub members: Members,
    /// The members of each role of Rust nodes.
    pub roles: RoleMembers,
    /// The faults, including those that deviations have added.
    pub faults: Vec<Fault>,
    /// Nodes that lost their disks, each with the time.
    pub wipes: Vec<(NodeId, Time)>,
    /// End of the storm.
    pub storm_end: Time,
    /// Whether the run had deviations.
    pub has_deviations: bool,
    /// Whether the limits of the network have dropped a message, or still hold one back for long.
    pub is_congested: bool,
    /// Whether client programs send the requests.
    pub has_client_programs: bool,
    /// Whether the user has to wait for as long as the nodes do.
    pub is_in_real_time: bool,
    /// The limit of a system. Other clusters have [`RECOVERY_TIME`].
    pub limit: Option<RecoveryLimit>,
}

/// The time by which a cluster must have recovered.
#[derive(Clone, Debug)]
pub struct RecoveryLimit {
    /// The time from which a request that fails is not repeated.
    pub deadline: Time,
    /// A sentence that names the limit, and says how to raise it.
    pub advice: String,
}

impl PastFaults {
    /// Returns whether the run had faults or deviations.
    fn has_faults(&self) -> bool {
        !self.faults.is_empty() || self.has_deviations
    }

    /// Returns whether a correct cluster may never serve again.
    pub fn excuses_outage(&self, scenario: &Scenario) -> bool {
        self.find_excuse(scenario).is_some()
    }

    /// Returns a sentence that says why a correct cluster may never serve again, or `None` if it must serve.
    pub(crate) fn find_excuse(&self, scenario: &Scenario) -> Option<String> {
        let progress = Progress::new(scenario, &self.roles);
        if !progress.is_demanded() {
            return Some(progress.describe());
        }

        // A single node needs no other node and no message.
        let members: Vec<NodeId> = self.members.iter().collect();
        if members.len() == 1 {
            return None;
        }

        let mut quorums = self.roles.with_quorum.iter().chain([&members]);
        if quorums.any(|nodes| self.has_lost_half_of_disks(nodes, &progress)) {
            return Some("Half of the disks are lost, which may be the cause".to_owned());
        }
        if self.is_congested {
            return Some("The limits of the network may be the cause".to_owned());
        }
        None
    }

    /// Returns whether some of these nodes were wiped, and at least half were wiped or are gone.
    fn has_lost_half_of_disks(&self, nodes: &[NodeId], progress: &Progress) -> bool {
        let lost_count =
            nodes.iter().filter(|node| self.is_wiped(**node) || progress.is_gone(**node)).count();
        nodes.iter().any(|node| self.is_wiped(*node)) && 2 * lost_count >= nodes.len()
    }

    /// Adds a sentence to the problem of a cluster that has stopped, if it had to do without some nodes.
    fn mention_gone_nodes(&self, problem: &mut Problem, scenario: &Scenario) {
        let progress = Progress::new(scenario, &self.roles);
        if progress.has_gone_nodes() {
            problem.text += &format!(". {}", progress.describe());
        }
    }

    fn find_deadline(&self, scenario: &Scenario) -> Time {
        match &self.limit {
            Some(limit) => limit.deadline,
            None => self.storm_end + scenario.settle + RECOVERY_TIME,
        }
    }

    fn describe_limit(&self, scenario: &Scenario) -> String {
        if let Some(limit) = &self.limit {
            return limit.advice.clone();
        }
        let settle = format_span(scenario.settle);
        let more = format_span(RECOVERY_TIME);
        let setting = match scenario.traits.wording {
            Wording::Keys => "`settle`",
            Wording::NodeCalls | Wording::HostCalls => "`.recovers_within(time)`",
        };
        format!("Nodes have {settle} and another {more} to recover; {setting} extends that")
    }

    fn is_wiped(&self, node: NodeId) -> bool {
        self.wipes.iter().any(|(wiped, _)| *wiped == node)
    }

    /// Returns the members that are not down forever.
    pub(crate) fn survivors(&self, scenario: &Scenario) -> Vec<NodeId> {
        self.members.clone().without(&scenario.permanently_down()).iter().collect()
    }
}

/// The result of the check. The default is that of a check that was not needed.
#[derive(Debug, Default)]
pub struct Recovery {
    findings: Vec<Finding>,
    /// Number of the first findings that do not depend on what happens later.
    certain_count: usize,
    /// The problems among the findings that more time might have removed.
    pub(crate) eventual: Vec<Problem>,
    /// Why the judge could not decide whether the responses of the check are right.
    undecided: Option<Problem>,
    /// Whether the run had faults, and the cluster has recovered from them.
    has_succeeded: bool,
    /// Whether the judge must see the events that the check has caused.
    pub(crate) awaits_events: bool,
    /// Whether the check has repeated requests of the load, which a correct node need not survive.
    has_duplicates: bool,
    /// Whether a problem has stopped the simulation, so that it cannot run on.
    pub(crate) has_stopped: bool,
    /// Says what the check could not confirm, although that is no failure.
    pub warning: Option<(String, WarningKind)>,
    pub(crate) forgiven: Forgiven,
    ended: Time,
    /// The digest of the run together with the check. `None` in real time.
    digest: Option<Digest>,
}

impl Recovery {
    /// Returns whether the check has found a problem.
    pub fn has_failed(&self) -> bool {
        !self.findings.is_empty()
    }

    /// Returns whether the check keeps its run from passing.
    pub(crate) fn prevents_pass(&self) -> bool {
        self.has_failed() || self.undecided.is_some()
    }

    /// Returns the problems that the check has found.
    pub fn list_problems(&self) -> Vec<Problem> {
        self.findings.iter().map(|finding| finding.problem.clone()).collect()
    }

    /// Keeps reports from saying that the cluster has recovered, because a part of it may not have.
    pub fn withdraw_success(&mut self) {
        self.has_succeeded = false;
    }

    /// Adds problems that were certain at `ended`, when the run had this digest.
    /// Observers get no later event. `stop_at` keeps all findings so far, unless the check is interrupted.
    /// Any warning is dropped, because the check now fails.
    pub fn add_certain(&mut self, problems: Vec<(Problem, Evidence)>, ended: Time, digest: Option<Digest>) {
        for (problem, evidence) in problems {
            self.findings.push(Finding { problem, evidence: Some(evidence) });
        }
        self.certain_count = self.findings.len();
        self.ended = ended;
        self.digest = digest;
        self.warning = None;
    }

    /// Adds the problems that have stopped the check at `ended`, if there are any.
    /// Earlier findings may be their consequence, so only those from `add_certain` are kept. After an
    /// interruption, none is kept. What may be the consequence of a duplicate is only a warning.
    pub fn stop_at(&mut self, ended: Time, problems: Vec<(Problem, Evidence)>) {
        let Some((first, _)) = problems.first() else { return };
        self.has_stopped = true;
        let is_interrupted = ProblemKind::of(first) == Some(ProblemKind::Interrupted);
        if self.has_duplicates && !is_interrupted {
            let text = format!(
                "not checked: whether the nodes answer in the end. Earlier requests were repeated, and then: {}",
                first.text
            );
            self.warning = Some((text, WarningKind::of(&"failure after a duplicate")));
            return;
        }

        self.awaits_events = false;
        self.findings.truncate(if is_interrupted { 0 } else { self.certain_count });
        self.add_certain(problems, ended, None);
    }

    /// Replaces this result by that of the search for endless traffic, if that has found a problem.
    /// After duplicates only the traffic itself counts, because they may have caused any other problem.
    pub(super) fn add_traffic_result(&mut self, later: Recovery) {
        let Some(first) = later.findings.first() else { return };
        let is_endless_traffic = ProblemKind::of(&first.problem) == Some(ProblemKind::Livelock);
        if is_endless_traffic || !self.has_duplicates {
            *self = later;
        }
    }

    /// Fails the run if the check has failed. Adds a row if it has failed or succeeded.
    pub fn judge(&self, summary: &mut Summary) {
        if self.has_failed() {
            summary.verdict = Verdict::Fail;
        }
        self.list_findings(summary);
    }

    /// Adds the problems of the check and its row to a summary, and leaves it to the caller to fail the run.
    /// A pass becomes unknown if the check is undecided.
    pub fn list_findings(&self, summary: &mut Summary) {
        if self.has_failed() {
            summary.has_failed_recovery = true;
            summary.rows.push((FINDER_LABEL, "the check of recovery".to_owned()));
            for (position, finding) in self.findings.iter().enumerate() {
                summary.insert_finding(position, finding.clone());
            }
            summary.eventual.extend(self.eventual.iter().cloned());
            return;
        }

        summary.forgiven.merge(self.forgiven);
        if let Some(problem) = self.undecided.clone()
            && summary.verdict == Verdict::Pass
        {
            summary.verdict = Verdict::Unknown;
            let evidence = Some(Evidence::at(summary.ended, Vec::new()));
            summary.insert_finding(summary.problems.len(), Finding { problem, evidence });
        }
        if self.has_succeeded {
            let text = "the cluster served again after the faults";
            summary.has_recovered = true;
            summary.rows.push((RECOVERY_LABEL, text.to_owned()));
        }
    }

    /// Makes a failed check a part of its run, and shows its events to the observer.
    /// Call this after all figures have been computed.
    pub fn extend_run(&self, summary: &mut Summary, events: HeldEvents, observer: Option<&mut dyn Observer>) {
        if !self.has_failed() {
            return;
        }
        summary.ended = self.ended;
        summary.digest = self.digest.unwrap_or(summary.digest);
        if let Some(observer) = observer {
            events.replay_until(self.ended, observer);
        }
    }
}

/// Checks that a cluster has kept its data, and serves again.
/// Does nothing if the workload has no plan for that.
pub fn check_recovery<W: Workload>(
    scenario: &Scenario,
    config: &W::Config,
    past: &PastFaults,
    cluster: &mut dyn EndedCluster<W::Request, W::Response>,
) -> Recovery {
    let Some(plan) = W::recovery_plan(config, &cluster.history()) else { return Recovery::default() };
    check_cluster(scenario, past, &mut TypedCluster::<W> { config, plan: &plan, write_count: 0, cluster })
}

/// Returns whether the check is worth its cost. A cluster that has failed all its final requests is reported
/// for that instead. So are servers and processes in real time that did not serve even before their faults.
fn is_checkable(shape: PlanShape, past: &PastFaults, history: &[Outline]) -> bool {
    if shape.has_final_request {
        return history.iter().any(|entry| entry.phase == Phase::Final && entry.reply == Reply::Service);
    }
    let is_cheap = !past.is_in_real_time && !past.has_client_programs;
    if history.iter().any(|entry| is_cheap || entry.reply == Reply::Service) {
        return true;
    }

    // No request had a result. The servers were ready at the start, so the faults may be to blame if one had
    // begun when the first request was sent or, with client programs, when the first request ended.
    let moments =
        history.iter().map(|entry| if past.has_client_programs { entry.completed } else { entry.invoked });
    let Some(earliest) = moments.min() else { return false };
    past.faults.iter().any(|fault| fault.at <= earliest.at)
}

/// Sends the requests of the plan, and turns their outcome into findings or a warning.
/// Findings replace everything else: a result that has some is neither a success, undecided nor a warning.
fn check_cluster(scenario: &Scenario, past: &PastFaults, cluster: &mut dyn CheckedCluster) -> Recovery {
    let shape = cluster.shape();
    let history = cluster.list_outlines();
    if !is_checkable(shape, past, &history) {
        return Recovery::default();
    }

    let course = Course::new(scenario, past, history);
    let mut spared = Spared::default();
    let mut rounds = Rounds::new(scenario, past, cluster);
    let setback = follow_plan(&course, &mut rounds, &mut spared).err();
    let backlog = describe_backlog(&rounds);

    // Warnings are alike if the check has ended in the same way.
    let kind = WarningKind::of(&setback.as_ref().map(discriminant));
    let mut recovery = Recovery { has_duplicates: shape.has_duplicates, ..Recovery::default() };
    let mut warning = backlog.or_else(|| spared.describe(&course));
    recovery.forgiven.add(Forgivable::MissingAnswer, spared.count());
    if matches!(setback, Some(CheckError::Failed(..) | CheckError::Inconclusive(_) | CheckError::Overloaded))
    {
        recovery.forgiven.add(Forgivable::Outage, 1);
    }

    // Judge the history again only if the plan has reads. It has none if a final request has read everything,
    // and the judge of such a workload does not expect the plan's write after that request.
    let mut findings = Vec::new();
    if shape.read_count > 0 {
        match cluster.judge_again(past) {
            Ok(found) => findings = found,
            Err(problem) => recovery.undecided = Some(problem),
        }
    }

    match setback {
        Some(CheckError::Failed(mut problem, citation)) => {
            if let Some(excuse) = past.find_excuse(scenario) {
                warning = Some(format!("{}. {excuse}", problem.text));
            } else {
                past.mention_gone_nodes(&mut problem, scenario);
                problem.text += &format!(". {}", past.describe_limit(scenario));
                let evidence = cluster.resolve(*citation);
                findings.push(Finding { problem, evidence: Some(evidence) });
            }
        }
        Some(CheckError::Stopped) => {
            warning = Some("not checked: the recovery, which takes too many events".to_owned());
            recovery.forgiven.add(Forgivable::Outage, 1);
        }
        Some(CheckError::Inconclusive(text)) if course.find_last_server().is_some() => warning = Some(text),
        // The report says already that nothing was served.
        Some(CheckError::Inconclusive(_)) => {}
        Some(CheckError::Overloaded | CheckError::Unsupported) => {}
        None if recovery.undecided.is_some() => {}
        None => {
            recovery.has_succeeded =
                !past.faults.is_empty() && !course.survivors.is_empty() && !shape.may_be_refused;
            recovery.awaits_events = shape.is_judged_by_events;
        }
    }

    if findings.is_empty() {
        recovery.warning = warning.map(|text| (text, kind));
        return recovery;
    }
    to_failed_check(findings, cluster)
}

/// Returns the result of a check that has these findings.
fn to_failed_check(mut findings: Vec<Finding>, cluster: &mut dyn CheckedCluster) -> Recovery {
    // The evidence has positions in the history, but reports need the numbers that traces use.
    let numbers = cluster.operation_indices();
    for evidence in findings.iter_mut().filter_map(|finding| finding.evidence.as_mut()) {
        evidence.renumber(&numbers);
    }
    Recovery {
        findings,
        ended: cluster.now(),
        awaits_events: cluster.shape().is_judged_by_events,
        ..Recovery::default()
    }
}

/// Returns the warning about the nodes that had a backlog at a deadline, if there are any.
fn describe_backlog(rounds: &Rounds<'_>) -> Option<String> {
    let (opening, node) = match (rounds.overloaded.first(), rounds.backlogged.first()) {
        (Some(node), _) => ("not checked: whether the cluster serves in the end, because", node),
        (None, node) => ("long after the load,", node?),
    };
    Some(format!(
        "{opening} {node} still answers requests after their timeout. Lower the rate, or raise `settle`"
    ))
}

impl WarningCause for Option<Discriminant<CheckError>> {
    const ID: &'static str =
        "core::option::Option<core::mem::Discriminant<rumormill_core::run::recovery::rounds::CheckError>>";
}

/// Waits for the nodes, requires the cluster to serve, and then each node to answer.
/// If a correct cluster may not serve either, its nodes must still answer.
fn follow_plan(course: &Course<'_>, rounds: &mut Rounds<'_>, spared: &mut Spared) -> Result<(), CheckError> {
    let Course { scenario, past, .. } = course;
    let unready = rounds.cluster.await_nodes().ok_or(CheckError::Stopped)?;
    let control_from = rounds.cluster.now() + scenario.timeout;

    let shape = rounds.cluster.shape();
    let mut probes = choose_probes(past, rounds.cluster);
    let mut excuse = None;
    if !shape.may_be_refused {
        excuse = require_service(course, rounds, &mut probes, &unready)?;
    }

    // The probes of a system send each type of request to each node, but the judge does not see them.
    if past.has_client_programs {
        probes.retain(|probe| *probe == Probe::Read);
    }

    // A control may share files with the nodes, so a healthy cluster gets all its requests first.
    for &probe in &probes {
        EachNode::new(course, rounds, probe).ask_first_round()?;
    }
    for &probe in &probes {
        EachNode::new(course, rounds, probe).require_answers(spared, control_from)?;
    }
    excuse.map_or(Ok(()), Err)
}

/// Returns the kinds of requests that the check sends. In real time and without faults, it leaves out one
/// that the load has tried and that has never succeeded, because waiting for it would cost minutes.
fn choose_probes(past: &PastFaults, cluster: &mut dyn CheckedCluster) -> Vec<Probe> {
    let shape = cluster.shape();
    let mut probes = shape.list_probes();
    if past.is_in_real_time && !past.has_faults() && !shape.has_duplicates {
        probes.retain(|probe| {
            let best = cluster.best_reply_of_run(probe.to_request());
            *probe == Probe::Read || best.is_none_or(|reply| reply == Reply::Service)
        });
    }
    probes
}

/// Requires some node to serve each probe. A probe that a new cluster does not serve either is removed.
/// Returns the first excuse for a probe that no node serves, if there is one.
fn require_service(
    course: &Course<'_>,
    rounds: &mut Rounds<'_>,
    probes: &mut Vec<Probe>,
    unready: &[NodeId],
) -> Result<Option<CheckError>, CheckError> {
    let Course { scenario, past, .. } = course;
    let shape = rounds.cluster.shape();
    let mut service = Service::new(course, rounds);

    // A store that accepts stale reads need not copy a write before it acknowledges it.
    let last_wipe = past.wipes.iter().map(|(_, at)| *at).max().unwrap_or(Time::ZERO);
    let may_lose_any = !scenario.list_gone_nodes().is_empty() || past.excuses_outage(scenario);
    let lost_writes = if may_lose_any { LostWrites::Ignore } else { LostWrites::FailSince(last_wipe) };

    if !probes.contains(&Probe::Read) {
        service.require_ready(unready)?;
    }

    let mut excuse = None;
    for probe in probes.clone() {
        let result = match probe {
            Probe::Read => service.read(&shape.list_reads(), lost_writes),
            Probe::Write => service.write(),
            Probe::Further(_) => service.ask_in_turn(probe.to_request(), ProblemKind::Silent),
        };
        match result {
            Ok(()) => {}
            Err(CheckError::Overloaded) => return Ok(Some(CheckError::Overloaded)),
            Err(CheckError::Unsupported) => probes.retain(|other| *other != probe),
            Err(reason @ CheckError::Inconclusive(_)) => {
                probes.retain(|other| *other != probe);
                excuse.get_or_insert(reason);
            }
            Err(error @ (CheckError::Failed(..) | CheckError::Stopped)) => return Err(error),
        }

        // This follows the reads, because a server that has served one of them counts as ready.
        if probe == Probe::Read {
            service.require_ready(unready)?;
        }
    }
    Ok(excuse)
}
