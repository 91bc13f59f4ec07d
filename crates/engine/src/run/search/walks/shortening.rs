//! Looks for a shorter walk with the same failure, before the shrinker begins.
//!
//! Random draws depend on the time, so without one fault all later elections differ, and the shrinker's
//! faults at fixed times miss them. Turns wait for their steps instead, and thousands can be tried in a
//! second. A scenario names a late message by its exact time, so the shrinker can remove hardly anything
//! before one. Walks with late messages are therefore shortened as far as possible here.

use std::ops::Range;

use super::rarity::Rarity;
use super::walker::{Cue, Guide, Recipe, Turn, TurnKind};
use super::{DrawnBase, Walker, Walks};
use crate::base::rng::Stream;
use crate::run::judging::Summary;
use crate::run::judging::summary::identify_failure;
use crate::run::search::protocol::Protocol;
use crate::scenario::Scenario;
use crate::sim::late_messages::{LateChoice, LatePlan};
use crate::sim::script::scale;
use crate::workload::Verdict;

/// The number of faults that the shrinker handles well by itself.
const FEW_FAULTS: usize = 4;

/// Above this number of faults, new walks are tried, too. A long one may depend on luck that no part of it
/// has.
const MANY_FAULTS: usize = 10;

/// The events after which the search gives up, for each fault of the best walk, and in all.
const PATIENCE_EVENTS: u64 = 60_000;
const MAX_EVENTS: u64 = 30_000_000;

/// The least events after which it gives up while a late message is not the only fault.
/// Each removal changes the rest of the run, so the failure must be found again.
const LATE_PATIENCE_EVENTS: u64 = 1_500_000;

/// The events after which it gives up on a race, for each fault and at most.
/// Stragglers wait for no other message, so the removal of one changes less.
const RACE_PATIENCE_EVENTS: u64 = 30_000;
const MAX_RACE_PATIENCE_EVENTS: u64 = 400_000;

/// A walk whose whole run fails.
#[derive(Clone, Debug)]
pub struct FailingWalk {
    walks: Walks,
    recipe: Recipe,
    /// Late messages count as faults, here and below.
    fault_count: usize,
    identity: String,
}

impl FailingWalk {
    /// Records a walk and the failure of its whole run, or returns `None` if that run passes.
    pub(super) fn new(
        walks: &Walks,
        recipe: Recipe,
        fault_count: usize,
        scenario: &Scenario,
        summary: &Summary,
    ) -> Option<FailingWalk> {
        let identity = identify_failure(scenario, summary)?;
        Some(FailingWalk { walks: walks.clone(), recipe, fault_count, identity })
    }

    /// Returns the scenario of a shorter walk that fails for the same reason, if it finds one.
    ///
    /// It tries random variations of the best walk so far, and also new walks while that has many faults. It
    /// stops when the shrinker can do the rest, when many events have brought no gain, or when `keep_going`
    /// returns `false`.
    pub fn shorten(&self, protocol: &dyn Protocol, keep_going: &dyn Fn() -> bool) -> Option<Scenario> {
        let base = &self.walks.scenario;
        let mut runs = protocol.trials(base);
        let drawn_base = DrawnBase::new(protocol, base);
        // A walker draws its first requests and its turns from the streams 1 and 2 of this key.
        let stream = &mut self.recipe.key.with(3).stream();
        let mut rarity = Rarity::default();
        let mut best_recipe = self.recipe.clone();
        let mut best_count = self.fault_count;
        let mut best = None;
        let mut event_count = 0;
        let mut improved_at = 0;
        while event_count < MAX_EVENTS.min(improved_at + to_patience_events(&best_recipe, best_count))
            && keep_going()
        {
            // Most stragglers of a race are needless, so its variations gain more than new walks.
            let variation_thirds = if best_recipe.has_stragglers() { 2 } else { 1 };
            let is_new = best_count > MANY_FAULTS && stream.below(3) >= variation_thirds;
            let candidate;
            let (key, guide) = if is_new {
                let guide = Guide::Rarity { rarity: &mut rarity, max_turns: best_count };
                (self.recipe.key.with(stream.next_word()), guide)
            } else {
                candidate = self.draw_candidate(&best_recipe, best_count, stream);
                (candidate.key, Guide::Recipe(&candidate))
            };

            let mut walker = Walker::new(&self.walks, key, guide);
            let screening = runs.screen_walk(&mut walker)?;
            event_count += super::START_EVENTS + screening.event_count;

            let (walk, recipe) = walker.finish();
            let fault_count = walk.count_faults();
            let is_larger = (fault_count, recipe.turns.len()) > (best_count, best_recipe.turns.len());
            if screening.verdict != Verdict::Fail || is_larger {
                continue;
            }

            let scenario = walk.add_to(&drawn_base);
            let summary = protocol.run_for(&scenario, &[]);
            event_count += summary.counters.events;
            if identify_failure(&scenario, &summary).as_ref() != Some(&self.identity) {
                continue;
            }

            // The search also continues from a walk that is no gain, because other turns may be needless in
            // it. Fewer turns renew only the short patience of a walk with one fault.
            let has_fewer_faults = fault_count < best_count;
            let has_fewer_turns = recipe.turns.len() < best_recipe.turns.len();
            if has_fewer_faults || (has_fewer_turns && fault_count == 1) {
                improved_at = event_count;
            }
            if has_fewer_faults || (has_fewer_turns && best_recipe.late_messages.is_some()) {
                best = Some(scenario);
            }

            best_recipe = recipe;
            best_count = fault_count;
        }
        best
    }

    /// Returns a variation of the best recipe, which has this many faults.
    fn draw_candidate(&self, best: &Recipe, fault_count: usize, stream: &mut Stream) -> Recipe {
        let mut candidate = best.clone();
        let Some(LatePlan { key, choice: LateChoice::Listed(places), .. }) = &mut candidate.late_messages
        else {
            candidate.turns = remove_turns(&best.turns, stream);
            return candidate;
        };

        let variation = if fault_count == 1 { 0 } else { stream.below(8) };
        match variation {
            0..3 => candidate.turns = remove_turns(&best.turns, stream),
            3 if stream.below(3) == 0 => places.clear(),
            3 => _ = places.drain(draw_range(places.len(), stream)),
            5 | 6 if best.has_stragglers() => _ = places.drain(draw_range(places.len(), stream)),
            4 => {
                let range = draw_range(best.turns.len(), stream);
                replace_by_requests(&mut candidate.turns[range]);
                candidate.has_background &= stream.below(2) == 0;
            }
            // One message of the same type as a late one may be enough, with another delay.
            _ => {
                let mut place = stream.pick_one(places);
                if place.number > 0 {
                    place.number = 1 + stream.below(2 * place.number + 3);
                }
                *places = vec![place];
                *key = key.with(stream.next_word());

                // The whole load of the original walk gives it more chances than what is left of that.
                if stream.below(3) > 0 {
                    candidate.key = self.recipe.key;
                    candidate.turns.clone_from(&self.recipe.turns);
                    replace_by_requests(&mut candidate.turns);
                    candidate.has_background = false;
                }
            }
        }
        candidate
    }
}

impl Recipe {
    fn has_stragglers(&self) -> bool {
        self.late_messages.as_ref().is_some_and(|plan| plan.stragglers.is_some())
    }
}

/// Returns the events without a gain after which the search ends, if the best recipe has this many faults.
fn to_patience_events(best: &Recipe, fault_count: usize) -> u64 {
    let events = PATIENCE_EVENTS * fault_count as u64;
    match best.late_messages {
        None if fault_count <= FEW_FAULTS => 0,
        Some(_) if best.has_stragglers() => {
            MAX_RACE_PATIENCE_EVENTS.min(RACE_PATIENCE_EVENTS * fault_count as u64)
        }
        Some(_) if fault_count > 1 => events.max(LATE_PATIENCE_EVENTS),
        Some(_) | None => events,
    }
}

/// Lets short turns send a request instead of making their move, so that later turns keep their times.
fn replace_by_requests(turns: &mut [Turn]) {
    for turn in turns {
        if turn.kind == TurnKind::Short {
            turn.cue = Cue::Request;
        }
    }
}

/// Draws a range of a list with this length. Ranges of each order of magnitude are equally likely.
fn draw_range(length: usize, stream: &mut Stream) -> Range<usize> {
    if length == 0 {
        return 0..0;
    }

    let halvings = stream.below(u64::from(length.ilog2()) + 1);
    let max_length = (length as u64 >> halvings).max(1);
    let start = if stream.below(4) == 0 { 0 } else { stream.below(length as u64) as usize };
    start..length.min(start + 1 + stream.below(max_length) as usize)
}

/// Returns the turns without some consecutive ones, and with another timing of a few others.
fn remove_turns(turns: &[Turn], stream: &mut Stream) -> Vec<Turn> {
    let mut candidate = turns.to_vec();
    if turns.is_empty() {
        return candidate;
    }

    candidate.drain(draw_range(turns.len(), stream));

    // Retime up to two turns. An index beyond the shortened list changes nothing.
    for _ in 0..stream.below(3) {
        let index = stream.below(turns.len() as u64) as usize;
        let Some(turn) = candidate.get_mut(index) else { continue };
        turn.wait = scale(turn.wait, stream.pick_one(&[0.5, 0.9, 1.1, 2.0]));
        if let Cue::Step { skipped_count, .. } = &mut turn.cue {
            // The turn now skips any number of equal steps, up to one more than before.
            *skipped_count = stream.below(*skipped_count as u64 + 2) as usize;
        }
    }
    candidate
}
