//! A batch of walks: short runs whose dense faults begin and end at steps. Only nodes in Rust can afford so
//! many runs. The run of the seed is the first walk that fails, or else the last one.

use std::sync::Arc;

use rumormill_core::internal::{ChosenWalk, Omission, OpenSettings, Walks};

use super::nemesis;
use crate::base::time::Span;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::kinds;
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::results::hunt_result::NotTried;
use crate::run::Protocol;
use crate::scenario::Scenario;
use crate::sim::fault::NemesisKind;

pub(in crate::campaign) const NAME: &str = "walks";

/// The kinds that can take a node or its links away for minutes.
const OUTAGE_KINDS: [NemesisKind; 4] =
    [NemesisKind::Partition, NemesisKind::Crash, NemesisKind::Kill, NemesisKind::Pause];

struct WalkBatches {
    timed: TimedScenario,
    /// Unless the user has chosen a delay, faults also meet the first steps, such as the first election.
    delay: Span,
    open: OpenSettings,
    /// Why their length is fixed, if it is.
    fixed_length: Option<&'static str>,
    /// Why they have no long outages, if they have none.
    no_long_outages: Option<&'static str>,
}

pub(in crate::campaign) fn offer(planner: &Planner<'_>) -> Offer {
    let given = &planner.given;
    require(matches!(given.nodes, NodeKind::Rust), Refusal::System("the nodes are programs"))?;
    let batches = WalkBatches {
        timed: planner.load_with_steps(given.clone(), planner.time_limit, planner.rate)?,
        delay: given.faults.delay.unwrap_or_default(),
        open: OpenSettings {
            rate: given.load.rate.is_none(),
            time_limit: planner.require_open_length().is_ok(),
            interval: given.faults.interval.is_none(),
        },
        fixed_length: given.explain_fixed_length(),
        no_long_outages: explain_no_long_outages(planner),
    };

    let has_kinds = !planner.basis.kinds.iter().all(|kind| *kind == NemesisKind::LongOutage)
        || batches.no_long_outages.is_none();
    let has_walks = has_kinds && batches.to_walks(batches.timed.scenario.clone(), 0).is_some();
    require(has_walks, Refusal::Choice("they can use none of the faults, or the delay leaves no time"))?;
    planner.require_scripts()?;
    Ok(Box::new(batches))
}

/// Returns `None` if the user has named long outages, or has left both the kinds and the length open.
fn explain_no_long_outages(planner: &Planner<'_>) -> Option<&'static str> {
    let faults = &planner.given.faults;
    let has_outages = OUTAGE_KINDS.iter().any(|kind| planner.basis.kinds.contains(kind));
    let has_open_kinds = faults.has_all || planner.hunt.named_kinds.iter().all(kinds::is_strategy);
    if faults.excluded.contains(&NemesisKind::LongOutage)
        || (!has_outages && OUTAGE_KINDS.iter().any(|kind| faults.excluded.contains(kind)))
    {
        Some("excluded")
    } else if planner.is_named(NemesisKind::LongOutage) {
        planner.given.explain_bounds()
    } else if has_open_kinds && has_outages {
        planner.given.explain_fixed_length()
    } else {
        Some("add it to the kinds")
    }
}

impl WalkBatches {
    fn to_walks(&self, mut scenario: Scenario, batch_number: u64) -> Option<Walks> {
        let nemesis = scenario.nemesis.as_mut()?;
        nemesis.delay = self.delay;
        nemesis.kinds.retain(|kind| *kind != NemesisKind::LongOutage);
        if self.no_long_outages.is_none() {
            nemesis.kinds.push(NemesisKind::LongOutage);
        }
        Walks::new(&scenario, self.open, batch_number)
    }
}

impl Strategy for WalkBatches {
    fn share(&self) -> u32 {
        22
    }

    fn list_untried(&self) -> Vec<NotTried> {
        let mut entries = Vec::new();
        if let Some(why) = self.no_long_outages {
            entries.push(NotTried::new(kinds::name_of(NemesisKind::LongOutage), why));
        }
        if let Some(walks) = self.to_walks(self.timed.scenario.clone(), 0) {
            for Omission { what, why } in walks.list_omissions(self.fixed_length) {
                entries.push(NotTried::new(what, why));
            }
        }
        entries
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let run = basis.begin_variant(&self.timed, turn.seed, Size::Short);
        let chosen =
            self.to_walks(run.scenario.clone(), turn.in_cycle).and_then(|walks| walks.search(protocol));
        let Some(ChosenWalk { scenario, walk_count, forgiven, failing }) = chosen else {
            return nemesis::to_largest_run(basis, protocol, turn.seed);
        };

        let mut walk = PlannedRun::new(scenario, run.nodes);
        walk.drawn_count = walk.scenario.faults.len() - run.scenario.faults.len();
        walk.walk_count = walk_count;
        walk.forgiven = forgiven;
        walk.failing_walk = failing.map(Arc::new);
        walk
    }
}
