//! Some nodes go down or are cut off forever, and the others must serve.
//! Only the key `tolerates` says that they must.

use rumormill_search::Protocol;
use rumormill_search::lasting_outage::{LastingOutage, OutageChoice};
use rumormill_search::plan::deal::Turn;

use super::nemesis;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

pub(in crate::campaign) const NAME: &str = "lasting outages";

struct LastingOutages {
    timed: TimedScenario,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(planner.largest().tolerates().is_some(), Refusal::System("the scenario has no `tolerates`"))?;
    let has_servers = planner.given.nodes.servers().is_some();
    require(!has_servers, Refusal::Choice("for servers, list a fault that lasts forever"))?;
    require(
        planner.given.load.availability.is_none(),
        Refusal::Choice("--availability is given; leave it out"),
    )?;

    let timed = planner.load_with_steps(planner.given.clone(), planner.time_limit, planner.rate)?;
    let is_possible = LastingOutage::is_possible(planner.hunt.subject.protocol, &timed.scenario);
    require(is_possible, Refusal::System("no further node may be taken away"))?;
    Ok(Box::new(LastingOutages { timed }))
}

impl Strategy for LastingOutages {
    fn share(&self) -> u32 {
        5
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let choice = if turn.number == 0 { OutageChoice::LeaderAlone } else { OutageChoice::Drawn };
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        let Some(outage) = LastingOutage::draw(protocol, &run.scenario, choice) else {
            return nemesis::to_largest_run(basis, protocol, turn.seed);
        };

        run.drawn_count = outage.nodes.len();
        run.scenario = outage.scenario;
        run
    }
}
