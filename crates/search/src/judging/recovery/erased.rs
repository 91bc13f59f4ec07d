//! A cluster and the plan of its check, without the types of their workload.
//!
//! This module is compiled again for each workload, so it only converts. The rules of the check are compiled
//! once.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::ErrorCode;
use rumormill_engine::sim::Counters;
use rumormill_engine::sim::outcomes::LateAnswers;
use rumormill_engine::watch::descriptions::describe_payload;
use rumormill_engine::workload::recovery::{LostWrite, RecoveryPlan, describes_state};
use rumormill_engine::workload::{
    Citation, Entry, EntryOf, Evidence, HistoryIndex, Outcome, Phase, Problem, ReadOrWrite, Reason,
    RunContext, Verdict, Workload,
};

use super::{EndedCluster, PastFaults, Question};
use crate::judging::summary::{Finding, has_result, resolve_citation, summarize};

/// Maximum length of a request or an error in the text of a problem, in characters.
const MAX_QUOTED_CHARS: usize = 80;

/// Which requests a workload has for the time after its load.
#[derive(Clone, Copy)]
pub(super) struct PlanShape {
    pub(super) has_final_request: bool,
    pub(super) read_count: usize,
    pub(super) has_write: bool,
    pub(super) has_read_back: bool,
    pub(super) further_count: usize,
    pub(super) has_duplicates: bool,
    pub(super) may_be_refused: bool,
    pub(super) is_judged_by_events: bool,
}

impl PlanShape {
    pub(super) fn list_reads(self) -> Vec<PlannedRequest> {
        (0..self.read_count).map(PlannedRequest::Read).collect()
    }

    /// Returns the kinds of requests that the plan has.
    pub(super) fn list_probes(self) -> Vec<Probe> {
        let mut probes = Vec::new();
        if self.read_count > 0 {
            probes.push(Probe::Read);
        }
        if self.has_write {
            probes.push(Probe::Write);
        }
        probes.extend((0..self.further_count).map(Probe::Further));
        probes
    }
}

/// A kind of request in a plan. A node may serve one kind, and be a follower for another.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Probe {
    Read,
    Write,
    /// The further type with this index.
    Further(usize),
}

impl Probe {
    /// Returns the request that each node must answer.
    pub(super) fn to_request(self) -> PlannedRequest {
        match self {
            Probe::Read => PlannedRequest::Read(0),
            Probe::Write => PlannedRequest::Write,
            Probe::Further(index) => PlannedRequest::Further(index),
        }
    }
}

/// A request of a [`RecoveryPlan`].
#[derive(Clone, Copy)]
pub(super) enum PlannedRequest {
    Read(usize),
    /// It has a new value each time that it is sent.
    Write,
    ReadBack,
    Further(usize),
}

impl PlannedRequest {
    pub(super) fn probe(self) -> Probe {
        match self {
            PlannedRequest::Read(_) | PlannedRequest::ReadBack => Probe::Read,
            PlannedRequest::Write => Probe::Write,
            PlannedRequest::Further(index) => Probe::Further(index),
        }
    }
}

/// What a node has done with a request, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reply {
    /// A timeout, or an error that leaves the outcome open. Such an error may come from a client alone.
    Silence,
    Refusal,
    Service,
}

impl Reply {
    fn of<Q, A>(entry: &Entry<Q, A>) -> Reply {
        match &entry.outcome {
            _ if has_result(entry) => Reply::Service,
            Outcome::Fail(Reason::Rejected(error)) if error.code.is_definite() => Reply::Refusal,
            Outcome::Open | Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) => Reply::Silence,
        }
    }
}

/// An operation of the history, without its request and its response.
pub(super) struct Outline {
    pub(super) node: NodeId,
    pub(super) phase: Phase,
    pub(super) effect: ReadOrWrite,
    /// The index of its type among the further ones of the plan.
    pub(super) further_type: Option<usize>,
    pub(super) invoked: HistoryIndex,
    pub(super) completed: HistoryIndex,
    pub(super) is_ok: bool,
    /// Whether it may have made its node leave.
    pub(super) may_have_left: bool,
    pub(super) reply: Reply,
}

/// An operation of the check.
#[derive(Clone)]
pub(super) struct Attempt {
    pub(super) request: PlannedRequest,
    pub(super) node: NodeId,
    pub(super) invoked: HistoryIndex,
    pub(super) outcome: Outcome<()>,
    pub(super) reply: Reply,
}

impl Attempt {
    pub(super) fn has_timed_out(&self) -> bool {
        matches!(self.outcome, Outcome::Fail(Reason::TimedOut) | Outcome::Info(Reason::TimedOut))
    }

    /// Returns whether a write has got an error such as "exists". That acknowledges nothing, but is an
    /// answer.
    pub(super) fn is_declined_by_state(&self) -> bool {
        let Outcome::Fail(Reason::Rejected(error)) = &self.outcome else { return false };
        self.request.probe() == Probe::Write && describes_state(error.code)
    }

    pub(super) fn is_unsupported(&self) -> bool {
        matches!(&self.outcome, Outcome::Fail(Reason::Rejected(error)) if error.code == ErrorCode::NotSupported)
    }

    pub(super) fn is_rejected(&self) -> bool {
        matches!(self.outcome, Outcome::Fail(Reason::Rejected(_)) | Outcome::Info(Reason::Rejected(_)))
    }

    /// Returns what the node has done instead of serving, in words that follow its name.
    pub(super) fn describe_outcome(&self) -> String {
        match &self.outcome {
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                let text = printable(&truncate_chars(error.words(), MAX_QUOTED_CHARS));
                let text = if text.is_empty() { text } else { format!(" ({text})") };
                format!("answered with error {}{text}", error.code.number())
            }
            Outcome::Ok(()) => "sent a response of the wrong type".to_owned(),
            Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => "gave no answer".to_owned(),
        }
    }
}

/// An [`EndedCluster`] with its plan and its judge.
pub(super) trait CheckedCluster {
    fn shape(&self) -> PlanShape;

    fn now(&self) -> Time;

    fn list_outlines(&self) -> Vec<Outline>;

    fn operation_indices(&self) -> Vec<usize>;

    fn await_nodes(&mut self) -> Option<Vec<NodeId>>;

    fn run_until(&mut self, end: Time) -> Option<()>;

    /// Sends a request of the plan to each target, and returns how each operation has ended.
    /// Returns `None` if the cluster cannot run on.
    fn ask(
        &mut self,
        request: PlannedRequest,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<Attempt>>;

    fn late_answers_of(&self, node: NodeId) -> LateAnswers;

    fn with_new_cluster(&mut self, action: &mut dyn FnMut(&mut dyn CheckedCluster));

    /// Returns the best reply that the load has got to a request of this type, or `None` if it has sent none.
    fn best_reply_of_run(&self, request: PlannedRequest) -> Option<Reply>;

    /// Describes the request of an attempt.
    fn describe(&self, attempt: &Attempt) -> String;

    /// Returns an acknowledged write that the reads lack, if the plan can look for one.
    fn find_lost_write(&self, since: Time) -> Option<LostWrite>;

    fn resolve(&self, citation: Citation) -> Evidence;

    /// Returns the problems that the judge finds in the history together with the requests of the check.
    /// The error says why the judge gave up, if the plan needs a verdict.
    fn judge_again(&self, past: &PastFaults) -> Result<Vec<Finding>, Problem>;
}

pub(super) struct TypedCluster<'a, W: Workload> {
    pub(super) config: &'a W::Config,
    pub(super) plan: &'a RecoveryPlan<W::Request, W::Response>,
    /// The number of requests that were sent with a new value.
    pub(super) write_count: i64,
    pub(super) cluster: &'a mut dyn EndedCluster<W::Request, W::Response>,
}

impl<W: Workload> TypedCluster<'_, W> {
    /// Returns whether an error that tells the state can be the answer to a request. It acknowledges no
    /// write, and a read has no precondition that could fail.
    fn is_served_by_error(&self, request: PlannedRequest, entry: &EntryOf<W>) -> bool {
        let Outcome::Fail(Reason::Rejected(error)) = &entry.outcome else { return false };
        match request.probe() {
            Probe::Read => error.code == ErrorCode::KeyDoesNotExist,
            Probe::Write => false,
            Probe::Further(_) => true,
        }
    }

    fn to_request(&self, request: PlannedRequest) -> W::Request {
        const IN_SHAPE: &str = "the check sends only the requests that the plan has";
        match request {
            PlannedRequest::Read(index) => self.plan.reads[index].clone(),
            PlannedRequest::Write => self.plan.write.as_ref().expect(IN_SHAPE)(self.write_count),
            PlannedRequest::Further(index) => {
                (self.plan.further_types[index].to_request)(&self.cluster.history(), self.write_count)
            }
            PlannedRequest::ReadBack => self.plan.read_back.clone().expect(IN_SHAPE),
        }
    }
}

impl<W: Workload> CheckedCluster for TypedCluster<'_, W> {
    fn shape(&self) -> PlanShape {
        PlanShape {
            has_final_request: W::final_request().is_some(),
            read_count: self.plan.reads.len(),
            has_write: self.plan.write.is_some(),
            has_read_back: self.plan.read_back.is_some(),
            further_count: self.plan.further_types.len(),
            has_duplicates: self.plan.has_duplicates,
            may_be_refused: self.plan.may_be_refused,
            is_judged_by_events: self.plan.is_judged_by_events,
        }
    }

    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn list_outlines(&self) -> Vec<Outline> {
        let history = self.cluster.history();
        let types = &self.plan.further_types;
        let mut outlines = Vec::with_capacity(history.len());
        for entry in history.iter() {
            outlines.push(Outline {
                node: entry.node,
                phase: entry.phase,
                effect: to_effect::<W>(&entry.request),
                further_type: types.iter().position(|known| known.name == W::function(&entry.request)),
                invoked: entry.invoked,
                completed: entry.completed,
                is_ok: matches!(entry.outcome, Outcome::Ok(_)),
                may_have_left: W::is_about_its_node(&entry.request)
                    && !matches!(entry.outcome, Outcome::Fail(_)),
                reply: Reply::of(entry),
            });
        }
        outlines
    }

    fn operation_indices(&self) -> Vec<usize> {
        self.cluster.operation_indices()
    }

    fn await_nodes(&mut self) -> Option<Vec<NodeId>> {
        self.cluster.await_nodes()
    }

    fn run_until(&mut self, end: Time) -> Option<()> {
        self.cluster.run_until(end)
    }

    fn ask(
        &mut self,
        request: PlannedRequest,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<Attempt>> {
        // Each target gets a write of its own, whereas all get the same read.
        let may_write = request.probe() != Probe::Read;
        let mut questions = Vec::new();
        for targets in targets.chunks(if may_write { 1 } else { targets.len() }) {
            let request = self.to_request(request);
            questions.push(Question { effect: to_effect::<W>(&request), request, targets });
            self.write_count += i64::from(may_write);
        }

        let mut attempts = Vec::new();
        for entry in &self.cluster.ask_each(questions, timeout)? {
            // A response of the wrong type is at best a refusal. So is an error, unless the plan accepts it.
            let can_serve = match &entry.outcome {
                Outcome::Ok(response) => W::answers(&entry.request, response),
                Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => {
                    self.plan.may_be_refused || self.is_served_by_error(request, entry)
                }
            };
            let reply = if can_serve { Reply::of(entry) } else { Reply::of(entry).min(Reply::Refusal) };

            let outcome = match &entry.outcome {
                Outcome::Ok(_) => Outcome::Ok(()),
                Outcome::Open => Outcome::Open,
                Outcome::Fail(reason) => Outcome::Fail(reason.clone()),
                Outcome::Info(reason) => Outcome::Info(reason.clone()),
            };

            attempts.push(Attempt { request, node: entry.node, invoked: entry.invoked, outcome, reply });
        }
        Some(attempts)
    }

    fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.cluster.late_answers_of(node)
    }

    fn with_new_cluster(&mut self, action: &mut dyn FnMut(&mut dyn CheckedCluster)) {
        let TypedCluster { config, plan, .. } = *self;
        self.cluster.with_new_cluster(&mut |cluster| {
            action(&mut TypedCluster::<W> { config, plan, write_count: 0, cluster });
        });
    }

    fn best_reply_of_run(&self, request: PlannedRequest) -> Option<Reply> {
        let to_type = |request| (W::function(request), W::is_read(request));
        let history = self.cluster.history();
        let request = self.to_request(request);
        let wanted = to_type(&request);
        let load = history.iter().filter(|entry| entry.phase == Phase::Storm);
        load.filter(|entry| to_type(&entry.request) == wanted).map(Reply::of).max()
    }

    fn describe(&self, attempt: &Attempt) -> String {
        let history = self.cluster.history();
        let entry = history.iter().rfind(|entry| entry.invoked == attempt.invoked);
        let request = &entry.expect("each attempt is in the history").request;
        let text =
            W::describe_request(request).unwrap_or_else(|| describe_payload(request, MAX_QUOTED_CHARS));
        printable(&truncate_chars(&text, MAX_QUOTED_CHARS))
    }

    fn find_lost_write(&self, since: Time) -> Option<LostWrite> {
        self.plan.find_lost_write?(&self.cluster.history(), since)
    }

    fn resolve(&self, citation: Citation) -> Evidence {
        resolve_citation::<W>(&self.cluster.history(), citation, self.now())
    }

    fn judge_again(&self, past: &PastFaults) -> Result<Vec<Finding>, Problem> {
        // The judge gets no faults, events or counters, and no figure is requested.
        let context =
            RunContext { storm_end: past.storm_end, ended: self.now(), ..RunContext::new(&past.members) };
        let history = self.cluster.history();
        let witness = W::witness(&past.members);
        let summary =
            summarize::<W>(self.config, &history, &witness, &context, Counters::default(), Some(&[]));

        if self.plan.needs_verdict
            && summary.verdict == Verdict::Unknown
            && let Some(problem) = summary.problems.first()
        {
            return Err(problem.clone());
        }

        Ok(if summary.verdict == Verdict::Fail { summary.list_findings().collect() } else { Vec::new() })
    }
}

fn to_effect<W: Workload>(request: &W::Request) -> ReadOrWrite {
    if W::is_read(request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes }
}
