//! Some nodes go down or are cut off forever, and the others must serve.
//!
//! Only the key `tolerates` says that they must. Without it the outage is merely tried: the run of the seed
//! has the same faults with an end, and a cluster that needs the node gets a warning.

use rumormill_core::internal::{LastingOutage, OutageChoice, WarningKind};

use super::nemesis;
use crate::base::id::abbreviate_nodes;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::report::warnings::WarningGroup;
use crate::run::Protocol;
use crate::workload::Verdict;

pub(in crate::campaign) const NAME: &str = "lasting outages";

struct LastingOutages {
    timed: TimedScenario,
    /// Whether the scenario has the key `tolerates`.
    is_claimed: bool,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let is_claimed = planner.largest().tolerates().is_some();
    if is_claimed {
        let has_servers = planner.given.nodes.servers().is_some();
        require(!has_servers, Refusal::Choice("for servers, list a fault that lasts forever"))?;
        require(
            planner.given.load.availability.is_none(),
            Refusal::Choice("--availability is given; leave it out"),
        )?;
    } else {
        // Programs get too few runs to spend some on a question that the user has not asked.
        let is_open = matches!(planner.given.nodes, NodeKind::Rust) && planner.require_scripts().is_ok();
        require(is_open, Refusal::System("the scenario has no `tolerates`"))?;
    }

    let timed = planner.load_with_steps(planner.given.clone(), planner.time_limit, planner.rate)?;
    let is_possible = LastingOutage::is_possible(planner.hunt.subject.protocol, &timed.scenario);
    require(is_possible, Refusal::System("no further node may be taken away"))?;
    Ok(Box::new(LastingOutages { timed, is_claimed }))
}

impl Strategy for LastingOutages {
    fn share(&self) -> u32 {
        if self.is_claimed { 5 } else { 1 }
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let choice = if turn.number == 0 { OutageChoice::LeaderAlone } else { OutageChoice::Drawn };
        let mut run = basis.begin(&self.timed, turn.seed, Size::Medium);
        let Some(outage) = LastingOutage::draw(protocol, &run.scenario, choice) else {
            return nemesis::to_largest_run(basis, protocol, turn.seed);
        };

        run.drawn_count = outage.nodes.len();
        if self.is_claimed {
            run.scenario = outage.scenario;
        } else {
            run.scenario = outage.to_temporary();
            run.warning = try_outage(protocol, &outage);
        }
        run
    }
}

/// Runs an outage that the cluster does not claim to survive, and returns a warning if it does not.
fn try_outage(protocol: &dyn Protocol, outage: &LastingOutage) -> Option<WarningGroup> {
    let summary = protocol.run_for(&outage.scenario, &[]);
    if summary.verdict != Verdict::Fail {
        return None;
    }

    let text = format!(
        "the cluster does not work without one of its nodes: with {} gone forever, the result was `{}`. To make \
         that a failure, write \"tolerates\": 1 in the scenario, or add --set tolerates=1. With 0 it is not tried",
        abbreviate_nodes(&outage.nodes),
        summary.problems.first()?.title()
    );
    Some(WarningGroup { kind: WarningKind::of(&NAME), text })
}
