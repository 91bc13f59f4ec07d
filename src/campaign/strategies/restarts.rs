//! Interrupts the restart of each role, and each action, at one step after the other.
//! The run without faults does not show those steps, so the script counts them as they come.

use rumormill_core::internal::script::{Absence, Cue, Effect, Line, Rest, Round, Script, Target, scale};
use rumormill_core::internal::{ACTION_TIME, Action, roles_of};

use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::campaign::plan::Trial;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::results::step_coverage::StepFault;
use crate::run::Protocol;
use crate::sim::fault::{FaultKind, NemesisKind};

/// The number of interruptions in a run. The tasks share them, but each gets at least two.
const TRIAL_COUNT: usize = 8;

/// The length of a run in units, and its number of requests.
const UNITS: f64 = 20.0;
const REQUEST_COUNT: f64 = 80.0;

/// Consecutive trials are this many steps apart.
/// It is prime, so they reach all steps of most tasks, and late ones early.
const STRIDE: u64 = 101;

struct Restarts {
    timed: TimedScenario,
    outages: Vec<(Absence, StepFault)>,
}

/// A restart or an action, with the line that begins it.
struct Task {
    name: String,
    opening: Line,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(planner.given.nodes.has_disks(), Refusal::System("the nodes are no programs with disks"))?;
    let absences = planner.list_absences();
    let all = [
        (Absence::Kill, StepFault::Kill),
        (Absence::Crash, StepFault::Crash),
        (Absence::Stop, StepFault::Stop),
    ];
    let outages = Vec::from_iter(all.into_iter().filter(|(absence, _)| absences.contains(absence)));
    require(!outages.is_empty(), Refusal::System("the hunt has no kills, crashes or stops"))?;
    planner.require_scripts()?;

    let time_limit = planner.choose_length(scale(planner.basis.unit, UNITS));
    let timed = planner
        .load_for_scripts(time_limit, planner.choose_rate(REQUEST_COUNT / time_limit.as_secs_f64()))?;
    Ok(Box::new(Restarts { timed: planner.with_few_clients(timed), outages }))
}

/// Returns the line that begins an action on a node.
pub(super) fn to_action_line(cue: Cue, name: &str, node: NodeId) -> Line {
    let fault = FaultKind::Action(Action::new(name, NodeSet::from_nodes([node])));
    Line::new(cue, Effect::Given { fault, stand_in: node }, Target::Node(node), ACTION_TIME)
}

impl Restarts {
    /// Returns the restart of one node of each role, and each action on one of its nodes.
    fn list_tasks(&self, run: &PlannedRun, basis: &Basis, stream: &mut Stream) -> Vec<Task> {
        let scope = run.to_scope();
        let roles = roles_of(&run.scenario);
        let mut tasks = Vec::new();
        for nodes in roles.divide(scope.nodes.iter()) {
            let node = stream.pick_one(&nodes);
            let opening = Line::new(
                Cue::Now,
                Effect::Absence(self.outages[0].0),
                Target::Node(node),
                scale(basis.unit, 0.001),
            );
            tasks.push(Task { name: format!("restart of {}", roles.name_of(node)), opening });
        }
        for (name, nodes) in &scope.actions {
            if basis.kinds.contains(&NemesisKind::Action) && !nodes.is_empty() {
                let opening = to_action_line(Cue::Now, name, stream.pick_one(nodes));
                tasks.push(Task { name: format!("action {name}"), opening });
            }
        }
        tasks
    }
}

impl Strategy for Restarts {
    fn share(&self) -> u32 {
        3
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        let stream = &mut Key::new(turn.seed, "restarts").stream();
        let mut tasks = self.list_tasks(&run, basis, stream);
        stream.shuffle(&mut tasks);
        let count = TRIAL_COUNT.div_ceil(tasks.len().max(1)).max(2) as u64;

        let rest = Rest::UntilRecovery(basis.unit);
        let mut rounds = Vec::new();
        for number in (0..count).map(|index| turn.number.wrapping_mul(count).wrapping_add(index)) {
            for Task { name, opening } in &tasks {
                let (absence, fault) = stream.pick_one(&self.outages);
                let cue = Cue::Within { task: name.clone(), index: number.wrapping_mul(STRIDE) };
                let mut line =
                    Line::new(cue, Effect::Absence(absence), Target::Actor, scale(basis.unit, 0.01));
                line.label = run.add_trial(Trial { fault, step: None });
                rounds.push(Round { rest, lines: vec![opening.clone(), line] });
            }
        }
        let period = run.to_fault_period(0.9);
        run.scripts.push(Script { rounds, period, patience: scale(basis.unit, 0.5), replicas: Vec::new() });
        run
    }
}
