//! Interrupts the restart of each role and each action at one step after the other, and so what others do
//! because of them, such as a reconnect.
//!
//! The run without faults does not show those steps, so each run first lets each of them happen whole.

use rumormill_engine::scenario::system::roles_of;
use rumormill_engine::sim::fault::scope::ACTION_TIME;
use rumormill_engine::sim::fault::system::Action;
use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_engine::sim::script::aftermath::{Interruption, Interruptions};
use rumormill_engine::sim::script::effect::{Absence, Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, Rest, Round, Script, scale};
use rumormill_harness::variables::SEEDS_PER_CYCLE;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

/// The number of interruptions in a run. The tasks share them, but each gets at least two.
const TRIAL_COUNT: usize = 8;

/// The length of a run in units, and its number of requests.
const UNITS: f64 = 40.0;
const REQUEST_COUNT: f64 = 140.0;

/// The lengths of an outage and of a pause, in units.
const OUTAGE_UNITS: f64 = 0.01;
const PAUSE_UNITS: f64 = 1.25;

/// The number of runs with which each cycle tries the first pairs. Later runs go on where others have ended.
const FIRST_RUNS: u64 = 2;

struct Restarts {
    timed: TimedScenario,
    /// The outages of the hunt. The first one begins each restart.
    outages: Vec<Absence>,
    interruptions: Interruptions,
}

/// A restart or an action, with the line that begins it.
struct Task {
    name: String,
    opening: Line,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(planner.given.nodes.has_disks(), Refusal::System("the nodes are no programs with disks"))?;
    let absences = planner.list_absences();
    let mut outages = vec![Absence::Kill, Absence::Crash, Absence::Stop];
    outages.retain(|outage| absences.contains(outage));
    require(!outages.is_empty(), Refusal::System("the hunt has no kills, crashes or stops"))?;
    planner.require_scripts()?;

    let unit = planner.basis.unit;
    let mut effects: Vec<_> =
        outages.iter().map(|outage| (Effect::Absence(*outage), scale(unit, OUTAGE_UNITS))).collect();
    if planner.basis.kinds.contains(&NemesisKind::Reset) {
        effects.push((Effect::Reset, scale(unit, OUTAGE_UNITS)));
    }
    if absences.contains(&Absence::Pause) {
        effects.push((Effect::Absence(Absence::Pause), scale(unit, PAUSE_UNITS)));
    }

    let interruptions = Interruptions { effects, usual_tasks: Some(planner.measured.calm.tasks.clone()) };

    let time_limit = planner.choose_length(scale(unit, UNITS));
    let rate = planner.choose_light_rate(REQUEST_COUNT / time_limit.as_secs_f64());
    let timed = planner.with_few_clients(planner.load_for_scripts(time_limit, rate)?);
    Ok(Box::new(Restarts { timed, outages, interruptions }))
}

/// Returns the line that begins an action on a node.
pub(super) fn to_action_line(cue: Cue, name: &str, node: NodeId) -> Line {
    let fault = FaultKind::Action(Action::new(name, NodeSet::from_nodes([node])));
    Line::new(cue, Effect::Given { fault, stand_in: node }, Target::Node(node), ACTION_TIME)
}

/// Returns the line that interrupts a restart or an action. The first one of a run only watches it.
pub(super) fn to_interruption(task: &str, index: u64, order: u64) -> Line {
    let cue = Cue::Observed(Interruption { task: task.to_owned(), index, order });
    Line::new(cue, Effect::Absence(Absence::Kill), Target::Actor, Span::ZERO)
}

impl Restarts {
    /// Returns the restart of one node of each role, and each action on one of its nodes.
    fn list_tasks(&self, run: &PlannedRun, basis: &Basis, stream: &mut Stream) -> Vec<Task> {
        let roles = roles_of(&run.scenario);
        let mut tasks = Vec::new();
        for nodes in roles.divide(run.to_scope().nodes.iter()) {
            let node = stream.pick_one(&nodes);
            let effect = Effect::Absence(self.outages[0]);
            let opening = Line::new(Cue::Now, effect, Target::Node(node), scale(basis.unit, 0.001));
            tasks.push(Task { name: format!("restart of {}", roles.name_of(node)), opening });
        }

        for (name, nodes) in run.list_actions(basis) {
            let opening = to_action_line(Cue::Now, &name, stream.pick_one(&nodes));
            tasks.push(Task { name: format!("action {name}"), opening });
        }
        tasks
    }
}

impl Strategy for Restarts {
    fn share(&self) -> u32 {
        4
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        basis.prefer_strict_disk(&mut run, turn);
        let stream = &mut Key::new(turn.seed, "restarts").stream();
        let mut tasks = self.list_tasks(&run, basis, stream);
        stream.shuffle(&mut tasks);

        let count = TRIAL_COUNT.div_ceil(tasks.len().max(1)).max(2) as u64;
        let number = if turn.in_cycle < FIRST_RUNS { turn.in_cycle } else { turn.number };
        let to_round = |task: &Task, index| Round {
            rest: Rest::UntilRecovery(basis.unit),
            lines: vec![
                task.opening.clone(),
                to_interruption(&task.name, index, turn.seed / SEEDS_PER_CYCLE),
            ],
        };

        let mut rounds: Vec<_> = tasks.iter().map(|task| to_round(task, 0)).collect();
        for index in 0..count {
            let index = number.wrapping_mul(count).wrapping_add(index);
            rounds.extend(tasks.iter().map(|task| to_round(task, index)));
        }

        // Only the last trial counts then, so each pair must be the last one in some run.
        if basis.judges_only_at_end && !tasks.is_empty() {
            tasks.sort_by(|a, b| a.name.cmp(&b.name));
            let task_count = tasks.len() as u64;
            rounds.push(to_round(&tasks[(turn.number % task_count) as usize], turn.number / task_count));
        }

        let period = run.to_fault_period(0.9);
        run.scripts.push(Script { rounds, period, patience: basis.unit, replicas: Vec::new() });
        run.interruptions = self.interruptions.clone();
        run
    }
}
