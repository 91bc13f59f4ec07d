//! Runs an action, interrupts it the next time, runs the other actions, runs the first one again, and in the
//! end restarts each role.
//!
//! What an interrupted action leaves behind does harm only when that action runs again on the same node,
//! after the data has changed. What an action has not stored shows only after a restart. Random faults rarely
//! come in these orders.

use rumormill_engine::scenario::system::roles_of;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::script::aftermath::Interruptions;
use rumormill_engine::sim::script::effect::{Absence, Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, Rest, Round, Script, scale};
use rumormill_node::rng::Key;
use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use super::restarts::{to_action_line, to_interruption};
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

/// Maximum number of actions in a run, and of the nodes on which each is interrupted.
const MAX_ACTIONS: usize = 3;
const MAX_NODES: usize = 3;

struct ResumedActions {
    timed: TimedScenario,
    /// Each is listed as often as it should be drawn.
    outages: Vec<Absence>,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let has_actions =
        planner.basis.kinds.contains(&NemesisKind::Action) && !planner.to_scope().actions.is_empty();
    require(has_actions, Refusal::System("the hunt has no actions"))?;

    // Most runs kill, because a power loss removes many leftovers.
    let mut outages = vec![Absence::Kill, Absence::Kill, Absence::Crash];
    let absences = planner.list_absences();
    outages.retain(|outage| absences.contains(outage));
    require(!outages.is_empty(), Refusal::System("the hunt has no kills or crashes"))?;
    planner.require_scripts()?;

    let time_limit = planner.choose_length(planner.time_limit + planner.time_limit);
    let rate =
        planner.choose_rate(planner.rate * planner.time_limit.as_secs_f64() / time_limit.as_secs_f64());
    Ok(Box::new(ResumedActions {
        timed: planner.with_few_clients(planner.load_for_scripts(time_limit, rate)?),
        outages,
    }))
}

impl Strategy for ResumedActions {
    fn share(&self) -> u32 {
        5
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        basis.prefer_strict_disk(&mut run, turn);
        let stream = &mut Key::new(turn.seed, "resumed").stream();
        let scope = run.to_scope();

        let mut actions = stream.pick_many(scope.actions.clone(), MAX_ACTIONS.min(scope.actions.len()));
        for (_, nodes) in &mut actions {
            stream.shuffle(nodes);
            nodes.truncate(MAX_NODES);
        }

        let outage = Effect::Absence(self.outages[(turn.number % self.outages.len() as u64) as usize]);
        let lasts = scale(basis.unit, 0.02);
        run.interruptions = Interruptions { effects: vec![(outage, lasts)], usual_tasks: None };

        let mut rounds = Vec::new();
        for (name, nodes) in &actions {
            for node in nodes.first().into_iter().chain(nodes) {
                let interruption = to_interruption(&format!("action {name}"), stream.next_word(), turn.seed);
                rounds.push(vec![to_action_line(Cue::Now, name, *node), interruption]);
            }

            for (other, nodes) in actions.iter().filter(|(other, _)| other != name) {
                rounds.extend(nodes.first().map(|node| vec![to_action_line(Cue::Now, other, *node)]));
            }

            rounds.extend(nodes.iter().map(|node| vec![to_action_line(Cue::Now, name, *node)]));
        }

        // The last outage is a crash if that is allowed, since the actions may not have synced what they did.
        let last = Effect::Absence(self.outages[self.outages.len() - 1]);
        for nodes in roles_of(&run.scenario).divide(scope.nodes.iter()) {
            rounds.push(vec![Line::new(
                Cue::Now,
                last.clone(),
                Target::Node(stream.pick_one(&nodes)),
                lasts,
            )]);
        }

        // A round that waits in vain for its step takes one and a half gaps.
        let period = run.to_fault_period(0.8);
        let gap =
            Span::from_nanos(period.end.since(period.start).as_nanos() * 2 / (3 * rounds.len() as u64 + 3));
        let rounds = rounds.into_iter().map(|lines| Round { rest: Rest::For(gap), lines }).collect();
        run.scripts.push(Script { rounds, period, patience: scale(gap, 0.5), replicas: Vec::new() });
        run
    }
}
