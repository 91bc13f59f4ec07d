//! Faults of several kinds at random times, for bugs that need several at once. Each kind has a fair share.

use rumormill_engine::sim::fault::{Fault, NemesisKind};
use rumormill_node::rng::Key;
use rumormill_search::Protocol;
use rumormill_search::judging::patience::find_chosen_settle;
use rumormill_search::plan::deal::Turn;

use super::acknowledgements;
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy_parts::planner::Planner;
use crate::campaign::strategy_parts::series::{
    causes_restarts, draw_faults, draw_series, list_lasting, take_in_turn,
};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

pub(in crate::campaign) const NAME: &str = "swarm";

/// The number of consecutive swarms that together have every kind.
const SWARMS_PER_DEAL: u64 = 3;

struct Swarm {
    nodes: NodeKind,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(!planner.basis.kinds.is_empty(), Refusal::System("long outages are the only kind"))?;
    let named = &planner.hunt.named_kinds;
    let is_only_strategy = named.contains(&NemesisKind::Swarm) && !named.contains(&NemesisKind::Reactive);
    require(!is_only_strategy, Refusal::System("each run is a swarm of the nemesis"))?;
    planner.require_open_faults()?;
    Ok(Box::new(Swarm { nodes: planner.given.nodes }))
}

impl Strategy for Swarm {
    fn share(&self) -> u32 {
        6
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let size = Size::after(turn.in_cycle);
        let mut run = basis.begin(basis.usual(size), turn.seed, size);
        basis.add_opening(&mut run);
        let mut faults = draw_faults(&run, &deal_kinds(&basis.kinds, turn.number));

        let mut load_end = run.to_time(100);
        if turn.number.is_multiple_of(2)
            && let Some(last) = draw_last_fault(&run, basis, turn.number / 2)
        {
            (_, load_end) = last.period(load_end);
            // Other runs have the last quarter of the load to recover, so this one settles longer.
            // Without a deadline, nodes in Rust get more time if they need it.
            if !matches!(self.nodes, NodeKind::Rust) || find_chosen_settle(&run.scenario).is_some() {
                run.scenario.settle = run.scenario.settle + load_end.since(run.to_time(75));
            }
            faults.push(last);
        }

        if has_restarts(turn.number) {
            acknowledgements::add_script(&mut run, basis);
        }

        run.replace_nemesis(faults);
        run.accompany(basis, protocol, load_end)
    }
}

/// Returns whether the swarm with this number has restarts.
/// The last of each deal has none, because they erase the damage of other faults.
fn has_restarts(number: u64) -> bool {
    !(number + 1).is_multiple_of(SWARMS_PER_DEAL)
}

/// Returns the kinds of the swarm with this number.
fn deal_kinds(kinds: &[NemesisKind], number: u64) -> Vec<NemesisKind> {
    let mut deck = kinds.to_vec();
    Key::new(number / SWARMS_PER_DEAL, "deal").stream().shuffle(&mut deck);
    let (costly, cheap): (Vec<_>, Vec<_>) = deck.iter().copied().partition(causes_restarts);

    let hand_count = SWARMS_PER_DEAL as usize;
    let place = (number % SWARMS_PER_DEAL) as usize;
    let mut hand: Vec<_> = cheap.into_iter().skip(place).step_by(hand_count).collect();
    if has_restarts(number) {
        hand.extend(costly.into_iter().skip(place).step_by(hand_count - 1));
        // A slow sync lengthens the time in which an outage does harm.
        if kinds.contains(&NemesisKind::SlowSync)
            && hand.iter().any(causes_restarts)
            && !hand.contains(&NemesisKind::SlowSync)
        {
            hand.push(NemesisKind::SlowSync);
        }
    }

    if hand.is_empty() { deck } else { hand }
}

/// Draws the fault during which the load ends.
/// Later writes would repair what a node has failed to send again.
fn draw_last_fault(run: &PlannedRun, basis: &Basis, number: u64) -> Option<Fault> {
    let drawn = draw_series(run, take_in_turn(&list_lasting(&basis.kinds), number)?).pop()?;
    let end_percent = if basis.places_requests { 80 } else { 100 };
    let percent = end_percent - 5 - Key::new(run.scenario.seed, "last").stream().below(15);
    let at = run.to_time(percent).max(run.to_fault_period(1.0).start);
    let lasts = run.to_time(end_percent).since(at);
    (!lasts.is_zero()).then_some(Fault { at, lasts: Some(lasts), ..drawn })
}

#[cfg(test)]
mod tests {
    use rumormill_engine::sim::fault::table::{Drawn, KindRow};

    use super::*;

    #[test]
    fn three_swarms_have_each_kind_and_the_last_has_no_restarts() {
        let mut all = KindRow::list_kinds(Drawn::ByDefault);
        all.sort();
        for first in [0, 3, 300] {
            let hands = [0, 1, 2].map(|place| deal_kinds(&all, first + place));
            let mut dealt = hands.concat();
            dealt.sort();
            dealt.dedup();
            assert_eq!(dealt, all);
            assert!(!hands[2].iter().any(causes_restarts));
        }
    }

    #[test]
    fn a_single_kind_is_in_every_swarm() {
        assert!((0..6).all(|number| deal_kinds(&[NemesisKind::Kill], number) == [NemesisKind::Kill]));
    }
}
