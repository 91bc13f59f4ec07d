//! Runs a trial of [the exercises on fanout](crate::exercise), in virtual or in real time. Unlike a test of
//! `broadcast`, it sends no `topology`, which the exercises do not mention, and it judges no response.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{Setup, WhenBusy};
use rumormill_engine::watch::log_sink::LogSink;
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Operation, Phase, Problem, ReadOrWrite};
use rumormill_node::id::ClientId;
use rumormill_node::time::Span;
use rumormill_node::wire::DecodeError;
pub(crate) use rumormill_programs::process::violations::{
    ViolationKind, is_caused_by_node, is_caused_by_slowness,
};
use rumormill_programs::process::{
    Body, ErasedWorkload, ExternalNode, Observed, Program, ProgramPool, erase_workload, run_in_full,
};
use rumormill_search::judging::summary::programs::ProgramFailure;
use rumormill_search::{Protocol, RunOptions, Summary};

use crate::exercise::{Attempt, ConductLog, RunProblem, Trial};

/// Runs the scenario of a trial with the program of `pool` in place of `protocol`.
pub(crate) fn run_in_virtual_time(
    pool: &'static ProgramPool,
    protocol: &'static dyn Protocol,
    trial: Trial,
    scenario: &Scenario,
) -> Attempt {
    let log = Arc::new(ConductLog::default());
    let sink: Arc<dyn LogSink> = log.clone();
    // A protocol needs a `'static` workload, and a command has about ten trials.
    let workload = Box::leak(Box::new(trial));
    let summary =
        pool.as_protocol(protocol, workload).run_with(scenario, RunOptions::logged(Arc::clone(&sink)));
    to_attempt(&log, summary.problems, summary.programs.failures, None)
}

/// Runs the scenario of a trial with real processes, until it ends or `interrupt` is set.
pub(crate) fn run_in_real_time(
    program: &Program,
    trial: &Trial,
    scenario: &Scenario,
    interrupt: &AtomicBool,
) -> io::Result<Attempt> {
    let log = Arc::new(ConductLog::default());
    let run = run_in_full(trial.setup(scenario), None, trial, program, Some(log.clone()), interrupt, None)?;
    Ok(to_attempt(&log, run.result.problems, run.incidents.failures, run.result.too_busy))
}

fn to_attempt(
    log: &ConductLog,
    problems: Vec<Problem>,
    failures: Vec<ProgramFailure>,
    too_busy: Option<String>,
) -> Attempt {
    let classify = |problem: Problem| RunProblem {
        is_excusable: ProblemKind::of(&problem) == Some(ProblemKind::MaxEvents)
            || !is_caused_by_node(&problem)
            || (too_busy.is_some() && is_caused_by_slowness(&problem)),
        is_storm: matches!(
            ViolationKind::from_id(&problem.kind),
            None | Some(ViolationKind::MessageStorm | ViolationKind::Floods)
        ),
        problem,
    };
    Attempt {
        conduct: log.finish(),
        problems: problems.into_iter().map(classify).collect(),
        failures,
        too_busy,
    }
}

impl ErasedWorkload for Trial {
    fn setup(&self, scenario: &Scenario) -> Setup<ExternalNode> {
        let operations = self.requests.iter().map(|request| Operation {
            at: request.at,
            client: ClientId(request.node.0),
            node: request.node,
            request: Body::new(request.body.to_string()),
            effect: ReadOrWrite::Changes,
            // Unlike a request of the load, a final one is sent however late its client gets free.
            phase: Phase::Final,
        });

        let setup = erase_workload::<Broadcast>().setup(scenario);
        Setup { operations: operations.collect(), when_busy: WhenBusy::Waits, ..setup }
    }

    fn tells_topology(&self) -> bool {
        false
    }

    fn waits_on(&self, read_or_write: ReadOrWrite) -> bool {
        erase_workload::<Broadcast>().waits_on(read_or_write)
    }

    fn response(&self, _: &str, body: &str) -> Result<String, DecodeError> {
        Ok(body.to_owned())
    }

    fn judged(
        &self,
        scenario: &Scenario,
        observed: Observed,
        violations: Vec<Problem>,
        grace: Span,
    ) -> Summary {
        let observed = Observed { history: Vec::new(), ..observed };
        let summary = erase_workload::<Broadcast>().judged(scenario, observed, Vec::new(), grace);
        Summary { problems: violations, idle: None, ..summary }
    }
}
