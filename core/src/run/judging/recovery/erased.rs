//! A cluster and the plan of its check, without the types of their workload.
//!
//! This module is compiled again for each workload, so it only converts. The rules of the check are compiled
//! once.

use super::rounds::MAX_QUOTED_CHARS;
use super::{EndedCluster, PastFaults};
use crate::base::id::NodeId;
use crate::base::text::{printable, truncate_chars};
use crate::base::time::{Span, Time};
use crate::run::judging::summary::{Finding, has_result, resolve_citation, summarize};
use crate::sim::Counters;
use crate::watch::descriptions::describe_payload;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::{
    Citation, Evidence, HistoryIndex, Outcome, Phase, Problem, ReadOrWrite, RunContext, Verdict, Workload,
};

/// Which requests a workload has for the time after its load.
#[derive(Clone, Copy)]
pub(super) struct PlanShape {
    pub(super) has_final_request: bool,
    pub(super) read_count: usize,
    pub(super) has_write: bool,
    pub(super) has_read_back: bool,
    pub(super) is_judged_by_events: bool,
}

/// A request of a [`RecoveryPlan`].
#[derive(Clone, Copy)]
pub(super) enum PlannedRequest {
    Read(usize),
    Write { attempt: i64 },
    ReadBack,
}

/// An operation of the history, without its request and its response.
pub(super) struct Outline {
    pub(super) node: NodeId,
    pub(super) phase: Phase,
    pub(super) effect: ReadOrWrite,
    pub(super) invoked: HistoryIndex,
    pub(super) completed: HistoryIndex,
    pub(super) is_ok: bool,
    pub(super) has_result: bool,
}

/// An operation of the check.
pub(super) struct Attempt {
    pub(super) request: PlannedRequest,
    pub(super) node: NodeId,
    pub(super) invoked: HistoryIndex,
    pub(super) outcome: Outcome<()>,
    /// Whether the response fits the request, or the error of a read tells the state.
    pub(super) is_served: bool,
}

/// An [`EndedCluster`] with its plan and its judge.
pub(super) trait CheckedCluster {
    fn shape(&self) -> PlanShape;

    fn now(&self) -> Time;

    fn list_outlines(&self) -> Vec<Outline>;

    fn operation_indices(&self) -> Vec<usize>;

    fn await_nodes(&mut self) -> Option<Vec<NodeId>>;

    /// Sends a request of the plan to each target, and returns how each operation has ended.
    /// Returns `None` if the cluster cannot run on.
    fn ask(
        &mut self,
        request: PlannedRequest,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<Attempt>>;

    fn describe(&self, request: PlannedRequest) -> String;

    /// Returns an acknowledged write that the reads lack, if the plan can look for one.
    fn find_lost_write(&self) -> Option<(Problem, Citation)>;

    fn resolve(&self, citation: Citation) -> Evidence;

    /// Returns the problems that the judge finds in the history together with the requests of the check.
    /// The error says why the judge gave up, if the plan needs a verdict.
    fn judge_again(&self, past: &PastFaults) -> Result<Vec<Finding>, Problem>;
}

pub(super) struct TypedCluster<'a, W: Workload> {
    pub(super) config: &'a W::Config,
    pub(super) plan: RecoveryPlan<W::Request, W::Response>,
    pub(super) cluster: &'a mut dyn EndedCluster<W::Request, W::Response>,
}

impl<W: Workload> TypedCluster<'_, W> {
    fn to_request(&self, request: PlannedRequest) -> W::Request {
        const IN_SHAPE: &str = "the check sends only the requests that the plan has";
        match request {
            PlannedRequest::Read(index) => self.plan.reads[index].clone(),
            PlannedRequest::Write { attempt } => self.plan.write.as_ref().expect(IN_SHAPE)(attempt),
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
            is_judged_by_events: self.plan.is_judged_by_events,
        }
    }

    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn list_outlines(&self) -> Vec<Outline> {
        let history = self.cluster.history();
        let mut outlines = Vec::with_capacity(history.len());
        for entry in history.iter() {
            outlines.push(Outline {
                node: entry.node,
                phase: entry.phase,
                effect: to_effect::<W>(&entry.request),
                invoked: entry.invoked,
                completed: entry.completed,
                is_ok: matches!(entry.outcome, Outcome::Ok(_)),
                has_result: has_result(entry),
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

    fn ask(
        &mut self,
        request: PlannedRequest,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<Attempt>> {
        let typed = self.to_request(request);
        let mut attempts = Vec::new();
        for entry in &self.cluster.ask(&typed, to_effect::<W>(&typed), targets, timeout)? {
            let is_served = match &entry.outcome {
                Outcome::Ok(response) => W::answers(&entry.request, response),
                Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => {
                    W::is_read(&entry.request) && has_result(entry)
                }
            };

            let outcome = match &entry.outcome {
                Outcome::Ok(_) => Outcome::Ok(()),
                Outcome::Open => Outcome::Open,
                Outcome::Fail(reason) => Outcome::Fail(reason.clone()),
                Outcome::Info(reason) => Outcome::Info(reason.clone()),
            };

            attempts.push(Attempt { request, node: entry.node, invoked: entry.invoked, outcome, is_served });
        }
        Some(attempts)
    }

    fn describe(&self, request: PlannedRequest) -> String {
        let request = self.to_request(request);
        let text =
            W::describe_request(&request).unwrap_or_else(|| describe_payload(&request, MAX_QUOTED_CHARS));
        printable(&truncate_chars(&text, MAX_QUOTED_CHARS))
    }

    fn find_lost_write(&self) -> Option<(Problem, Citation)> {
        self.plan.find_lost_write?(&self.cluster.history())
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
