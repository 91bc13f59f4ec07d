//! Faults of a single kind.
//! Among twenty kinds they are rare, and restarts erase their damage, such as a cached address.

use rumormill_core::internal::{Drawn, KindRow};

use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::Planner;
use crate::campaign::plan::series::take_in_turn;
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;
use crate::sim::fault::NemesisKind;

/// The default kinds that get runs of their own.
/// Splits need none, because they accompany a third of all runs.
const SUBTLE_KINDS: [NemesisKind; 3] = [NemesisKind::Reset, NemesisKind::Stop, NemesisKind::OneClient];

/// The share of each kind that is drawn only on request. With all kinds, they have about half of the runs.
const SHARE_OF_REQUESTED_KIND: u32 = 4;

struct OneKind {
    kinds: Vec<NemesisKind>,
    share: u32,
    size: Size,
}

pub(super) fn offer_subtle(planner: &Planner<'_>) -> Offer {
    let kinds = Vec::from_iter(SUBTLE_KINDS.into_iter().filter(|kind| planner.basis.kinds.contains(kind)));
    require(!kinds.is_empty(), Refusal::System("the hunt has no resets, stops or faults of one client"))?;
    planner.require_open_faults()?;
    Ok(Box::new(OneKind { kinds, share: 2, size: Size::Short }))
}

pub(super) fn offer_requested(planner: &Planner<'_>) -> Offer {
    let is_requested =
        |kind: &NemesisKind| KindRow::of(*kind).drawn != Drawn::ByDefault && *kind != NemesisKind::Suspend;
    let kinds = Vec::from_iter(planner.basis.kinds.iter().copied().filter(is_requested));
    require(!kinds.is_empty(), Refusal::System("the hunt has only default kinds"))?;
    require(planner.basis.kinds.len() > 1, Refusal::System("the hunt has only one kind"))?;
    planner.require_open_faults()?;
    Ok(Box::new(OneKind { share: SHARE_OF_REQUESTED_KIND * kinds.len() as u32, kinds, size: Size::Medium }))
}

impl Strategy for OneKind {
    fn share(&self) -> u32 {
        self.share
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let run = basis.begin(basis.usual(self.size), turn.seed, self.size);
        run.with_one_kind(basis, protocol, take_in_turn(&self.kinds, turn.number))
    }
}
