//! Draws the faults at random times of one run, with fair shares for the kinds.
//!
//! The nemesis draws the faults of each kind. This module only chooses the kinds, and leaves out the restarts that a run cannot afford.

use rumormill_core::internal::{DEFAULT_KINDS, FaultScope, count_restarts};

use super::Plan;
use super::kinds::to_class;
use super::rotation::{Strategy, Turn};
use crate::base::rng::{Key, Stream};
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, Nemesis, NemesisKind};
use crate::workload::FaultClass;

/// The number of consecutive swarms that together have every kind.
const SWARMS_PER_DEAL: u64 = 3;

/// The kinds that keep a node from its peers for as long as they last, in the order of their turns.
const LASTING_KINDS: [NemesisKind; 8] = {
    use NemesisKind::*;
    [Partition, Pause, Suspend, Partition, Flaky, Partition, Kill, Crash]
};

/// The default kinds that get runs of their own. Splits need none, because they accompany a third of all runs.
const SUBTLE_KINDS: [NemesisKind; 3] = [NemesisKind::Reset, NemesisKind::Stop, NemesisKind::OneClient];

/// The run whose faults are drawn.
pub(super) struct Swarm<'a> {
    pub(super) plan: &'a Plan,
    /// It has a nemesis, whose times are used.
    pub(super) scenario: &'a Scenario,
    /// `None` without a system file.
    pub(super) scope: Option<FaultScope>,
    pub(super) time_limit: Span,
}

pub(super) struct DrawnFaults {
    pub(super) faults: Vec<Fault>,
    /// The time after which no request should be sent.
    pub(super) load_end: Time,
    /// The part of the last quarter of the load that has faults. Other runs have that time to recover, so this one settles longer.
    pub(super) extra_settle: Span,
}

/// Returns those kinds that a hunt draws only on request.
pub(super) fn list_requested(kinds: &[NemesisKind]) -> Vec<NemesisKind> {
    let is_default = |kind: &NemesisKind| DEFAULT_KINDS.contains(kind) || *kind == NemesisKind::Suspend;
    kinds.iter().copied().filter(|kind| !is_default(kind)).collect()
}

pub(super) fn list_subtle(kinds: &[NemesisKind]) -> Vec<NemesisKind> {
    SUBTLE_KINDS.into_iter().filter(|kind| kinds.contains(kind)).collect()
}

pub(super) fn list_lasting(kinds: &[NemesisKind]) -> Vec<NemesisKind> {
    LASTING_KINDS.into_iter().filter(|kind| kinds.contains(kind)).collect()
}

fn causes_restarts(kind: &NemesisKind) -> bool {
    matches!(to_class(*kind), Some(FaultClass::Crash | FaultClass::Kill | FaultClass::Wipe))
}

fn take_in_turn(kinds: &[NemesisKind], number: u64) -> Option<NemesisKind> {
    Some(kinds[number.checked_rem(kinds.len() as u64)? as usize])
}

/// Returns whether the swarm with this number has restarts. The last of each deal has none, because they erase the damage of other faults.
pub(super) fn has_restarts(number: u64) -> bool {
    !(number + 1).is_multiple_of(SWARMS_PER_DEAL)
}

/// Returns the kinds of the swarm with this number.
fn deal_kinds(kinds: &[NemesisKind], number: u64) -> Vec<NemesisKind> {
    let mut deck = kinds.to_vec();
    Key::new(number / SWARMS_PER_DEAL, "deal").stream().shuffle(&mut deck);
    let (costly, cheap): (Vec<_>, Vec<_>) = deck.iter().copied().partition(causes_restarts);

    let hand_count = SWARMS_PER_DEAL as usize;
    let place = (number % SWARMS_PER_DEAL) as usize;
    let mut hand = Vec::from_iter(cheap.into_iter().skip(place).step_by(hand_count));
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

/// Keeps consecutive faults from a random one on, until they have restarted this many nodes. Faults that restart none all stay.
fn limit_restarts(faults: &mut Vec<Fault>, mut restarts_left: u32, stream: &mut Stream) {
    let first = stream.below(faults.len().max(1) as u64);
    faults.rotate_left(first as usize);
    faults.retain(|fault| {
        let count = count_restarts(&fault.fault);
        let is_kept = count == 0 || restarts_left > 0;
        restarts_left = restarts_left.saturating_sub(count);
        is_kept
    });
}

impl Swarm<'_> {
    pub(super) fn draw(&self, turn: Turn, max_restarts: Option<u32>) -> DrawnFaults {
        let all = &self.plan.kinds;
        let kinds = match turn.strategy {
            Strategy::LongOutage => vec![NemesisKind::LongOutage],
            Strategy::DefaultKind => Vec::from_iter(take_in_turn(&list_subtle(all), turn.number)),
            Strategy::RequestedKind => Vec::from_iter(take_in_turn(&list_requested(all), turn.number)),
            Strategy::SlowFaults => Vec::from_iter(take_in_turn(&list_lasting(all), turn.number)),
            _ => deal_kinds(all, turn.number),
        };
        let costly_count = kinds.iter().copied().filter(causes_restarts).count().max(1) as u32;
        let stream = &mut Key::new(self.scenario.seed, "shares").stream();

        let mut faults = Vec::new();
        for kind in kinds {
            let mut series = self.draw_series(kind);
            if let Some(count) = max_restarts {
                limit_restarts(&mut series, count.div_ceil(costly_count), stream);
            }
            faults.extend(series);
        }

        if turn.strategy == Strategy::LongOutage {
            faults.iter_mut().for_each(|fault| self.widen_partition(&mut fault.fault, stream));
        }

        let mut load_end = self.to_time(100);
        let mut extra_settle = Span::ZERO;
        if turn.strategy == Strategy::Swarm
            && turn.number.is_multiple_of(2)
            && let Some(last) = self.draw_last_fault(turn.number / 2, stream)
        {
            load_end = last.period(load_end).1;
            extra_settle = load_end.since(self.to_time(75));
            faults.push(last);
        }
        faults.cold_sort_by_key(|fault| fault.at);
        DrawnFaults { faults, load_end, extra_settle }
    }

    /// Lets a partition of servers isolate one of them. Many of their links are unused, and a long run has only one fault.
    fn widen_partition(&self, fault: &mut FaultKind, stream: &mut Stream) {
        let Some(scope) = &self.scope else { return };
        let nodes =
            Vec::from_iter(self.scenario.members().iter().filter(|node| !scope.peers_of(*node).is_empty()));
        if matches!(fault, FaultKind::Partition(_) | FaultKind::Cut { .. }) && !nodes.is_empty() {
            *fault = scope.to_isolation(stream.pick_one(&nodes));
        }
    }

    /// Draws the fault during which the load ends. Later writes would repair what a node has failed to send again.
    fn draw_last_fault(&self, number: u64, stream: &mut Stream) -> Option<Fault> {
        let drawn = self.draw_series(take_in_turn(&list_lasting(&self.plan.kinds), number)?).pop()?;
        let end_percent = if self.plan.places_requests { 80 } else { 100 };
        let earliest = self.to_time(0) + self.nemesis().delay;
        let at = self.to_time(end_percent - 5 - stream.below(15)).max(earliest);
        let lasts = self.to_time(end_percent).since(at);
        (!lasts.is_zero()).then_some(Fault { at, lasts: Some(lasts), ..drawn })
    }

    fn draw_series(&self, kind: NemesisKind) -> Vec<Fault> {
        let Scenario { seed, warmup, profile, .. } = *self.scenario;
        let nemesis = Nemesis { kinds: vec![NemesisKind::Swarm, kind], ..*self.nemesis() };
        let faults = match &self.scope {
            Some(scope) => scope.draw_faults(&nemesis, seed, self.time_limit),
            None => nemesis.draw(seed, self.time_limit, &self.scenario.members(), profile),
        };
        faults.into_iter().map(|fault| Fault { at: fault.at + warmup, ..fault }).collect()
    }

    fn nemesis(&self) -> &Nemesis {
        self.scenario.nemesis.as_ref().expect("the scenario of a swarm has a nemesis")
    }

    /// Returns the time at which this share of the time limit has passed.
    fn to_time(&self, percent: u64) -> Time {
        Time::from_nanos(self.time_limit.as_nanos() / 100 * percent) + self.scenario.warmup
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_swarms_have_each_kind_and_the_last_has_no_restarts() {
        let mut all = DEFAULT_KINDS.to_vec();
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
