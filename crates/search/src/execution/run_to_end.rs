//! Runs a simulator to its end, and names what has stopped it early.
//! This module is compiled again for each node type.

use rumormill_engine::node::{EventOf, Node, Violation};
use rumormill_engine::sim::in_flight::count_in_flight;
use rumormill_engine::sim::{Observer, Programs, RunOutcome, Sim};
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{EventCollector, Evidence, Problem};
use rumormill_harness::panics::{catch_node_panic, locate_described_panic};

use super::panics::{RunEnd, describe_panic};

/// Maximum number of messages in flight that observers get from a stopped run. A backlog would hide the
/// cause.
const MAX_REPORTED_IN_FLIGHT: usize = 1_000;

/// How a run has ended.
#[derive(Default)]
pub(crate) struct Ending {
    /// The problem that ended the run early, or the broken invariant.
    pub(crate) problem: Option<Problem>,
    /// The `eventually` invariant that is that problem. It may still come to hold.
    pub(crate) unmet: Option<Violation>,
}

/// A cluster after its run.
pub struct FinishedRun<'a, N: Node, W, P> {
    /// The cluster.
    pub sim: Sim<'a, N, W, P>,
    /// The problem that ended the run early, or the broken invariant.
    pub problem: Option<Problem>,
    /// Conditions that should hold sometimes, and whether they did.
    pub reached: Vec<(&'static str, bool)>,
}

/// Decides after each event whether a run ends with a problem.
pub(crate) type Guard<'g, 'a, N, W, P> = &'g mut dyn FnMut(&Sim<'a, N, W, P>) -> Option<Problem>;

/// Runs a cluster to its end, or until it breaks an invariant. Asks the guard after each event.
///
/// Whenever the simulation reaches its end, `go_on` may postpone that end, and returns true if it has. The
/// `eventually` invariants are checked after the last end. A panic of a node becomes the problem of the
/// result.
pub(crate) fn run_to_end<'a, N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &mut Sim<'a, N, W, P>,
    max_events: u64,
    mut guard: Option<Guard<'_, 'a, N, W, P>>,
    go_on: &mut dyn FnMut(&mut Sim<'a, N, W, P>) -> bool,
) -> Ending {
    let mut aborted = None;
    // After a panic the simulator is in an inconsistent state, and is only read.
    let outcome = catch_node_panic(|| {
        loop {
            let outcome = match &mut guard {
                None => Some(sim.run()),
                Some(guard) => sim.run_with_checks(|sim: &Sim<'a, N, W, P>| {
                    aborted = guard(sim);
                    aborted.is_none()
                }),
            };

            // Without an outcome, an invariant or the guard has stopped the run.
            let Some(outcome) = outcome else { return RunOutcome::Done };
            if outcome != RunOutcome::Done || sim.is_stopped() || !go_on(sim) {
                return outcome;
            }
        }
    });
    // The notes of a handler that panicked are still to be reported.
    sim.report_logs();

    let has_ended = matches!(outcome, Ok(RunOutcome::Done)) && !sim.is_stopped();
    let unmet = if has_ended { find_unmet_invariant(sim) } else { None };
    let problem = match &unmet {
        Some(violation) => Some(to_problem(violation)),
        None => aborted.or_else(|| find_abnormal_end(sim, outcome, max_events)),
    };
    match problem.as_ref().map(ProblemKind::of) {
        None => sim.report_in_flight(),
        // A message that has not arrived may explain these. Its text may come from the code that has
        // panicked.
        Some(Some(ProblemKind::Panic | ProblemKind::Invariant))
            if count_in_flight(sim) <= MAX_REPORTED_IN_FLIGHT =>
        {
            _ = catch_node_panic(|| sim.report_in_flight());
        }
        Some(_) => {}
    }
    Ending { problem, unmet }
}

/// Runs a cluster, and checks the invariants of its nodes. The guard may end the run early.
pub fn run_with_guard<'a, N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    mut sim: Sim<'a, N, W, P>,
    max_events: u64,
    observer: Option<&'a mut dyn Observer>,
    guard: Option<Guard<'_, 'a, N, W, P>>,
) -> FinishedRun<'a, N, W, P> {
    if let Some(observer) = observer {
        sim = sim.with_observer(observer);
    }
    sim.attach_invariants(N::invariants());
    let ending = run_to_end(&mut sim, max_events, guard, &mut |_| false);
    let reached = sim.detach_invariants().reached();
    FinishedRun { sim, problem: ending.problem, reached }
}

/// Runs a simulation until `is_done`, which is asked after each event.
/// Returns the problem that has stopped it before that, if any.
pub fn run_until<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &mut Sim<'_, N, W, P>,
    max_events: u64,
    mut is_done: impl FnMut() -> bool,
) -> Option<Problem> {
    let outcome = catch_node_panic(|| sim.run_with_checks(|_| !is_done())).transpose()?;
    find_abnormal_end(sim, outcome, max_events)
}

pub(crate) fn to_problem(violation: &Violation) -> Problem {
    Problem::new(ProblemKind::Invariant.with_detail(violation.name), violation.text.clone())
}

/// Returns an `eventually` invariant that does not hold now. One that panics does not hold.
pub(crate) fn find_unmet_invariant<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &Sim<'_, N, W, P>,
) -> Option<Violation> {
    let panic = match catch_node_panic(|| sim.check_end()) {
        Ok(unmet) => return unmet,
        Err(panic) => panic,
    };
    let name = sim.find_panicked_invariant()?;
    let text = describe_panic(&*panic, sim.handler_status(), Some(name), sim.now()).text;
    Some(Violation { name, text, reason: String::new() })
}

/// Drops the nodes after their run. Returns the problem and its evidence if a destructor panics.
pub(crate) fn find_destructor_panic<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &mut Sim<'_, N, W, P>,
) -> Option<(Problem, Evidence)> {
    let panic = catch_node_panic(|| sim.drop_nodes()).err()?;
    let problem = describe_panic(&*panic, sim.handler_status(), None, sim.now());

    let mut evidence = Evidence::at(sim.now(), vec![sim.handler_status().latest_call().node]);
    evidence.location = locate_described_panic();
    Some((problem, evidence))
}

/// Returns the problem if an invariant, a panic or a limit has stopped the simulation.
fn find_abnormal_end<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &Sim<'_, N, W, P>,
    outcome: std::thread::Result<RunOutcome>,
    max_events: u64,
) -> Option<Problem> {
    if let Some(violation) = sim.violation() {
        return Some(to_problem(violation));
    }
    if let Some(storm) = sim.timer_storm() {
        return Some(Problem::new(ProblemKind::TimerStorm, storm.to_string()));
    }

    let is_endless = matches!(outcome, Ok(RunOutcome::MaxEvents(_) | RunOutcome::Livelock(_)));
    let messages = if is_endless { sim.list_undelivered() } else { Vec::new() };
    let invariant = sim.find_panicked_invariant();
    let exchange = sim.endless_exchange();
    RunEnd {
        outcome,
        handler: sim.handler_status(),
        invariant,
        now: sim.now(),
        max_events,
        exchange,
        messages,
    }
    .into_problem()
}

/// Returns the evidence for the problem that has just stopped a run.
pub fn stop_evidence<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>>(
    sim: &Sim<'_, N, W, P>,
    problem: &Problem,
) -> Evidence {
    let is_of_whole_cluster = match ProblemKind::of(problem) {
        Some(ProblemKind::MaxEvents | ProblemKind::Interrupted) => true,
        // The last event of a run is not the cause of an invariant that fails at its end.
        Some(ProblemKind::Invariant) => !sim.is_stopped(),
        Some(_) | None => false,
    };
    let nodes = if is_of_whole_cluster { Vec::new() } else { sim.active_nodes() };

    let mut evidence = Evidence::at(sim.now(), nodes);
    if ProblemKind::of(problem) == Some(ProblemKind::Panic) {
        evidence.location = locate_described_panic();
    }
    evidence
}
