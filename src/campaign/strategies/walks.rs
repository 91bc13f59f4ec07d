//! A batch of walks: short runs whose dense faults begin and end at steps. Only nodes in Rust can afford so
//! many runs. The run of the seed is the first walk that fails, or else the last one.

use std::sync::Arc;

use rumormill_core::internal::{ChosenWalk, Walks};

use super::nemesis;
use crate::base::time::Span;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;
use crate::scenario::Scenario;

pub(in crate::campaign) const NAME: &str = "walks";

struct WalkBatches {
    timed: TimedScenario,
    /// Unless the user has chosen a delay, faults also meet the first steps, such as the first election.
    delay: Span,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(matches!(planner.given.nodes, NodeKind::Rust), Refusal::System("the nodes are programs"))?;
    let timed = planner.load_with_steps(planner.given.clone(), planner.time_limit, planner.rate)?;
    let batches = WalkBatches { timed, delay: planner.given.faults.delay.unwrap_or_default() };
    let has_walks = batches.to_walks(batches.timed.scenario.clone()).is_some();
    require(has_walks, Refusal::Choice("they can use none of the faults, or the delay leaves no time"))?;
    planner.require_scripts()?;
    Ok(Box::new(batches))
}

impl WalkBatches {
    fn to_walks(&self, mut scenario: Scenario) -> Option<Walks> {
        scenario.nemesis.as_mut()?.delay = self.delay;
        Walks::new(&scenario)
    }
}

impl Strategy for WalkBatches {
    fn share(&self) -> u32 {
        16
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let run = basis.begin_variant(&self.timed, turn.seed, Size::Short);
        let chosen = self.to_walks(run.scenario.clone()).and_then(|walks| walks.search(protocol));
        let Some(ChosenWalk { scenario, walk_count, failing }) = chosen else {
            return nemesis::to_largest_run(basis, protocol, turn.seed);
        };

        let mut walk = PlannedRun::new(scenario, run.nodes);
        walk.drawn_count = walk.scenario.faults.len() - run.scenario.faults.len();
        walk.walk_count = walk_count;
        walk.failing_walk = failing.map(Arc::new);
        walk
    }
}
