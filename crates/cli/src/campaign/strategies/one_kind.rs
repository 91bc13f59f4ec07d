//! Faults of a single kind.
//! Among twenty kinds they are rare, and restarts erase their damage, such as a cached address.

use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::table::{Drawn, KindRow};
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use crate::campaign::strategy_parts::planner::Planner;
use crate::campaign::strategy_parts::series::take_in_turn;
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

pub(super) const NAME: &str = "one kind";

/// The default kinds that get runs of their own.
/// Splits need none, because they accompany a third of all runs.
const SUBTLE_KINDS: [NemesisKind; 3] = [NemesisKind::Reset, NemesisKind::Stop, NemesisKind::OneClient];

/// The share of all default kinds together, and of each kind that is drawn only on request.
const SHARE_OF_DEFAULTS: u32 = 2;
const SHARE_OF_REQUESTED_KIND: u32 = 3;

/// The least number of runs in a cycle before a kind gets one that has found nothing to touch so far.
/// The calibration is short, so it may have missed that.
const EARLY_RUNS: usize = 8;

struct OneKind {
    /// The kinds that can touch what the calibration has seen, and all.
    promising: Vec<NemesisKind>,
    all: Vec<NemesisKind>,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let kinds = &planner.basis.kinds;
    let mut all: Vec<_> =
        kinds.iter().copied().filter(|kind| is_requested(*kind) && kinds.len() > 1).collect();
    all.extend(SUBTLE_KINDS.into_iter().filter(|kind| kinds.contains(kind)));

    let promising: Vec<_> = all.iter().copied().filter(|kind| planner.can_touch(*kind)).collect();
    require(
        !promising.is_empty(),
        Refusal::System("the calibration has seen nothing that its kinds could touch"),
    )?;

    planner.require_open_faults()?;
    Ok(Box::new(OneKind { promising, all }))
}

fn is_requested(kind: NemesisKind) -> bool {
    KindRow::of(kind).drawn != Drawn::ByDefault && kind != NemesisKind::Suspend
}

impl Strategy for OneKind {
    fn share(&self) -> u32 {
        let requested_count = self.promising.iter().filter(|kind| is_requested(**kind)).count() as u32;
        SHARE_OF_DEFAULTS + SHARE_OF_REQUESTED_KIND * requested_count
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let is_early = turn.in_cycle < EARLY_RUNS.max(2 * self.promising.len()) as u64;
        let kind = take_in_turn(if is_early { &self.promising } else { &self.all }, turn.number);
        let size = if kind.is_some_and(is_requested) { Size::Medium } else { Size::Short };
        basis.begin(basis.usual(size), turn.seed, size).with_one_kind(basis, protocol, kind)
    }
}
