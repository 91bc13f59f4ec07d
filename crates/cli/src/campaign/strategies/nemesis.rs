//! The scenario's own nemesis, whose faults mostly respond to events.
//! It is the only strategy if the user has chosen how faults are combined.

use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use crate::campaign::strategy_parts::placement::place_around_faults;
use crate::campaign::strategy_parts::planner::Planner;
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

pub(in crate::campaign) const NAME: &str = "nemesis";

/// Its first runs are as long as the later ones of a swarm, because its faults wait for recoveries.
const HEAD_START: u64 = 3;

/// Its share of the seeds, and its share if swarms do a part of its work.
const SHARE: u32 = 10;
const SMALL_SHARE: u32 = 4;

struct OwnNemesis {
    /// Whether its swarms are left to the strategy of that name, because restarts are costly.
    only_reacts: bool,
    /// Whether its long runs have the variants of the scenario.
    is_varied: bool,
    share: u32,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let is_open = planner.require_open_faults().is_ok();
    let nemesis = planner.largest().nemesis.clone().unwrap_or_default();
    let has_only_long_outages =
        planner.basis.kinds.is_empty() && nemesis.kinds.contains(&NemesisKind::LongOutage);
    require(!has_only_long_outages, Refusal::System("long outages have runs of their own"))?;

    let kinds = [&planner.basis.kinds[..], &[NemesisKind::Reactive]].concat();
    let can_react = Nemesis { kinds, ..nemesis }.validation_error().is_none();
    let only_reacts = is_open && can_react && planner.given.nodes.has_disks();
    let share = if only_reacts { SMALL_SHARE } else { SHARE };
    Ok(Box::new(OwnNemesis { only_reacts, is_varied: is_open, share }))
}

/// Returns the run with the largest load.
pub(in crate::campaign) fn to_largest_run(basis: &Basis, protocol: &dyn Protocol, seed: u64) -> PlannedRun {
    OwnNemesis { only_reacts: false, is_varied: false, share: SHARE }.to_sized_run(
        basis,
        protocol,
        seed,
        Size::Dense,
    )
}

impl OwnNemesis {
    fn to_sized_run(&self, basis: &Basis, protocol: &dyn Protocol, seed: u64, size: Size) -> PlannedRun {
        let mut run = match size {
            Size::Long if self.is_varied => basis.begin_variant(basis.usual(size), seed, size),
            _ => basis.begin(basis.usual(size), seed, size),
        };
        basis.add_opening(&mut run);

        let load_end = run.to_time(100);
        if let Some(nemesis) = &mut run.scenario.nemesis
            && self.only_reacts
        {
            nemesis.kinds.retain(|kind| *kind != NemesisKind::Swarm);
            return run.accompany(basis, protocol, load_end);
        }

        if basis.places_requests {
            place_around_faults(protocol, &mut run.scenario, run.time_limit, load_end);
        }
        run
    }
}

impl Strategy for OwnNemesis {
    fn share(&self) -> u32 {
        self.share
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let head_start = if self.only_reacts { HEAD_START } else { 0 };
        self.to_sized_run(basis, protocol, turn.seed, Size::after(turn.in_cycle + head_start))
    }
}
