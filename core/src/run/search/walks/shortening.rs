//! Looks for a shorter walk with the same failure, before the shrinker begins.
//!
//! Random draws depend on the time, so without one fault all later elections differ, and the shrinker's
//! faults at fixed times miss them. Turns wait for their steps instead, and thousands can be tried in a
//! second.

use super::rarity::Rarity;
use super::walker::{Cue, Guide, Recipe, Turn};
use super::{Walker, Walks};
use crate::base::rng::Stream;
use crate::run::judging::Summary;
use crate::run::judging::summary::identify_failure;
use crate::run::search::protocol::Protocol;
use crate::scenario::Scenario;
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

    /// Returns the scenario of a walk with fewer faults that fails for the same reason, if it finds one.
    ///
    /// It tries random variations of the best walk so far, and also new walks while that has many faults. It
    /// stops when few faults are left, when many events have brought no gain, or when `keep_going` returns
    /// `false`.
    pub fn shorten(&self, protocol: &dyn Protocol, keep_going: &dyn Fn() -> bool) -> Option<Scenario> {
        let base = &self.walks.scenario;
        let mut runs = protocol.trials(base);
        // A walker draws its first requests and its turns from the streams 1 and 2 of this key.
        let stream = &mut self.recipe.key.with(3).stream();
        let mut rarity = Rarity::default();
        let mut best_recipe = self.recipe.clone();
        let mut best_count = self.fault_count;
        let mut best = None;
        let mut event_count = 0;
        let mut improved_at = 0;
        while best_count > FEW_FAULTS
            && event_count < MAX_EVENTS.min(improved_at + PATIENCE_EVENTS * best_count as u64)
            && keep_going()
        {
            let is_new = best_count > MANY_FAULTS && stream.below(3) > 0;
            let candidate;
            let (key, guide) = if is_new {
                let guide = Guide::Rarity { rarity: &mut rarity, max_turns: best_count };
                (self.recipe.key.with(stream.next_word()), guide)
            } else {
                candidate = draw_candidate(&best_recipe, stream);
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

            let scenario = walk.to_scenario(protocol, base);
            let summary = protocol.run_for(&scenario, &[]);
            event_count += summary.counters.events;
            if identify_failure(&scenario, &summary).as_ref() != Some(&self.identity) {
                continue;
            }

            // Only fewer faults improve the result. But the search also continues from a walk with equally
            // many, because other turns may be needless in it.
            if fault_count < best_count {
                improved_at = event_count;
                best = Some(scenario);
            }

            best_recipe = recipe;
            best_count = fault_count;
        }
        best
    }
}

/// Returns the recipe with fewer turns, or with fewer late messages.
fn draw_candidate(recipe: &Recipe, stream: &mut Stream) -> Recipe {
    let mut candidate = recipe.clone();
    let tickets = &mut candidate.late_tickets;
    if tickets.is_empty() || stream.below(3) > 0 {
        candidate.turns = remove_turns(&recipe.turns, stream);
        return candidate;
    }

    let middle = tickets.start + stream.below(tickets.end - tickets.start);
    match stream.below(5) {
        0 => tickets.end = tickets.start,
        1 | 2 => tickets.end = middle,
        _ => tickets.start = middle,
    }
    candidate
}

/// Returns the turns without some consecutive ones, and with another timing of a few others.
fn remove_turns(turns: &[Turn], stream: &mut Stream) -> Vec<Turn> {
    let mut candidate = turns.to_vec();
    if turns.is_empty() {
        return candidate;
    }

    // Ranges of each order of magnitude are equally likely.
    let halvings = stream.below(u64::from(turns.len().ilog2()) + 1);
    let max_length = (turns.len() as u64 >> halvings).max(1);
    let start = if stream.below(4) == 0 { 0 } else { stream.below(turns.len() as u64) as usize };
    let end = turns.len().min(start + 1 + stream.below(max_length) as usize);
    candidate.drain(start..end);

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
