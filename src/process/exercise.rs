//! Runs a solution of [the exercise on fanout](crate::exercise), in virtual or in real time. Unlike a test of `broadcast`, it sends no
//! `topology`, which the exercise does not mention.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use rumormill_core::internal::{LogSink, ProblemKind, ProgramFailure};

use super::violations::{ViolationKind, is_caused_by_node, is_caused_by_slowness};
use super::{ErasedWorkload, ExternalNode, Observed, Program, ProgramPool, erase_workload, run_in_full};
use crate::base::time::Span;
use crate::exercise::{Conduct, ConductLog};
use crate::node::wire::DecodeError;
use crate::run::{Protocol, Summary};
use crate::scenario::Scenario;
use crate::sim::Setup;
use crate::workload::broadcast::Broadcast;
use crate::workload::{Problem, ReadOrWrite};

/// A run of a solution.
pub(crate) struct Attempt {
    pub(crate) conduct: Conduct,
    /// Violations of the protocol of nodes, and the reason why the run was stopped. Lost values are not among them.
    pub(crate) problems: Vec<Problem>,
    /// The processes that have ended.
    pub(crate) failures: Vec<ProgramFailure>,
    /// Why this machine was too busy for a run in real time, if it was.
    pub(crate) too_busy: Option<String>,
}

impl Attempt {
    /// Returns whether a correct solution can have all of the problems, because of a limit of the run or of the machine.
    pub(crate) fn has_only_excusable_problems(&self) -> bool {
        self.problems.iter().all(|problem| {
            ProblemKind::of(problem) == Some(ProblemKind::MaxEvents)
                || !is_caused_by_node(problem)
                || (self.too_busy.is_some() && is_caused_by_slowness(problem))
        })
    }

    /// Removes the problems that only say that there were too many messages.
    pub(crate) fn remove_storms(&mut self) {
        self.problems.retain(|problem| {
            let kind = ViolationKind::from_id(&problem.kind);
            !matches!(kind, None | Some(ViolationKind::MessageStorm | ViolationKind::Floods))
        });
    }
}

/// Runs the scenario with the program of `pool` in place of `protocol`.
pub(crate) fn run_in_virtual_time(
    pool: &'static ProgramPool,
    protocol: &'static dyn Protocol,
    scenario: &Scenario,
) -> Attempt {
    let log = Arc::new(ConductLog::default());
    let sink: Arc<dyn LogSink> = log.clone();
    let summary = pool.as_protocol(protocol, &WithoutTopology).run_with_log(scenario, None, None, &sink);

    let mut problems = summary.problems;
    if summary.ended >= summary.settled {
        problems.retain(|problem| ViolationKind::from_id(&problem.kind).is_some());
    }
    Attempt { conduct: log.finish(), problems, failures: summary.programs.failures, too_busy: None }
}

/// Runs the scenario with real processes, until it ends or `interrupt` is set.
pub(crate) fn run_in_real_time(
    program: &Program,
    scenario: &Scenario,
    interrupt: &AtomicBool,
) -> io::Result<Attempt> {
    let log = Arc::new(ConductLog::default());
    let setup = WithoutTopology.setup(scenario);
    let run = run_in_full(setup, None, &WithoutTopology, program, Some(log.clone()), interrupt, None)?;
    Ok(Attempt {
        conduct: log.finish(),
        problems: run.result.problems,
        failures: run.incidents.failures,
        too_busy: run.result.too_busy,
    })
}

/// The workload `broadcast` without the request `topology`.
struct WithoutTopology;

impl ErasedWorkload for WithoutTopology {
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode> {
        erase_workload::<Broadcast>().setup(scenario)
    }

    fn tells_topology(&self) -> bool {
        false
    }

    fn waits_on(&self, read_or_write: ReadOrWrite) -> bool {
        erase_workload::<Broadcast>().waits_on(read_or_write)
    }

    fn response(&self, tag: &str, body: &str) -> Result<String, DecodeError> {
        erase_workload::<Broadcast>().response(tag, body)
    }

    fn judged(
        &self,
        scenario: &Scenario,
        observed: Observed,
        violations: Vec<Problem>,
        grace: Span,
    ) -> Summary {
        erase_workload::<Broadcast>().judged(scenario, observed, violations, grace)
    }
}
