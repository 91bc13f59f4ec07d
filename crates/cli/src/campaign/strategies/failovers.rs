//! Failovers in a row: takes one replica away after the other, each just when the one before returns.

use rumormill_engine::sim::script::failovers::Failovers;
use rumormill_node::id::NodeId;
use rumormill_search::Protocol;
use rumormill_search::plan::FAILOVER_SHARE;
use rumormill_search::plan::deal::Turn;

use super::acknowledgements;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

/// The factor by which servers get more requests per second.
/// Each absence needs writes and reads at all nodes.
const RATE_FACTOR: f64 = 2.0;

struct FailoverRuns {
    timed: TimedScenario,
    replicas: Vec<NodeId>,
    failovers: Failovers,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let replicas = planner.list_replicas();
    require(replicas.len() > 1, Refusal::System("no nodes of one role exchange messages"))?;
    let scope = planner.to_scope();

    let mut absences = planner.list_absences();
    absences.retain(|absence| replicas.iter().any(|node| absence.is_allowed(*node, &scope)));
    let failovers = Failovers::new(&absences, replicas.len(), planner.basis.unit)
        .ok_or(Refusal::System("no fault of the hunt may take a replica away"))?;
    planner.require_scripts()?;

    let factor = if planner.given.nodes.servers().is_some() { RATE_FACTOR } else { 1.0 };
    let rate = planner.given.load.rate.unwrap_or(factor * planner.rate);
    let mut timed = planner.load_for_scripts(planner.time_limit, rate)?;

    // Some clients wait for the absent node, so there are some to spare.
    if let Some(ranges) = &mut timed.scenario.load_ranges {
        ranges.concurrency = ranges.concurrency.map(|[least, greatest]| [least, greatest.min(2 * least)]);
    }

    // Failovers change no more than the leader, so time need not pass between file calls.
    if let Some(system) = &mut timed.scenario.system {
        system.separate_changes = false;
    }

    Ok(Box::new(FailoverRuns { timed, replicas, failovers }))
}

impl Strategy for FailoverRuns {
    fn share(&self) -> u32 {
        14
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin_variant(&self.timed, turn.seed, Size::Medium);
        let members = run.scenario.members();
        let replicas = self.replicas.iter().copied().filter(|node| members.contains(*node)).collect();
        run.scripts.push(self.failovers.draw(
            turn.seed,
            run.time_limit,
            run.to_fault_period(FAILOVER_SHARE),
            replicas,
        ));
        if turn.number % 2 == 1 {
            acknowledgements::add_script(&mut run, basis);
        }
        run
    }
}
