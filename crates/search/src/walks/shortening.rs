//! Looks for a shorter walk with the same failure, before the shrinker begins.
//!
//! Random draws depend on the time, so without one fault all later elections differ, and the shrinker's
//! faults at fixed times miss them. Turns wait for their steps instead, and thousands can be tried in a
//! second. A scenario names a late message by its exact time, so the shrinker can remove hardly anything
//! before one. Walks with late messages are therefore shortened as far as possible here.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;

use super::rarity::Rarity;
use super::variations::{draw_max_turns, draw_variation};
use super::walker::{Guide, Recipe};
use super::{DrawnBase, Walker, Walks};
use crate::judging::Summary;
use crate::judging::summary::identify_failure;
use crate::protocol::Protocol;

/// The number of faults that the shrinker handles well by itself.
const FEW_FAULTS: usize = 4;

/// The events without a gain after which the search gives up. They grow with the square of the number of
/// faults: the shrinker removes a few by itself, but often none of dozens.
const PATIENCE_EVENTS_PER_SQUARED_FAULT: u64 = 1_500;
const MIN_PATIENCE_EVENTS: u64 = 10_000;
const MAX_PATIENCE_EVENTS: u64 = 600_000;

/// The same while a late message waits for a similar one: if it is the only fault, and otherwise.
/// Each removal changes the rest of the run, so the failure must be found again.
const SINGLE_LATE_PATIENCE_EVENTS: u64 = 60_000;
const LATE_PATIENCE_EVENTS: u64 = 1_500_000;

/// The events after which the search ends despite its gains.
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

    /// Returns the scenario of a shorter walk that fails for the same reason, if it finds one.
    ///
    /// It tries random variations of the best walk so far, and shorter new walks. It stops when the shrinker
    /// can do the rest, when many events have brought no gain, or when `keep_going` returns `false`. Each
    /// `attempt` draws other variations.
    pub fn shorten(
        &self,
        protocol: &dyn Protocol,
        attempt: u64,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<Scenario> {
        let base = &self.walks.scenario;
        let mut runs = protocol.trials(base);
        let drawn_base = DrawnBase::new(protocol, base);
        // A walker draws its first requests and its turns from the streams 1 and 2 of this key.
        let stream = &mut self.recipe.key.with(3).with(attempt).stream();
        let mut rarity = Rarity::default();
        let mut best_recipe = self.recipe.clone();
        let mut best_count = self.fault_count;
        let mut best = None;
        let mut event_count = 0;
        let mut improved_at = 0;
        while event_count < MAX_EVENTS.min(improved_at + to_patience_events(&best_recipe, best_count))
            && keep_going()
        {
            let candidate = draw_variation(&best_recipe, best_count, &self.recipe, stream);
            let (key, guide) = match &candidate {
                Some(recipe) => (recipe.key, Guide::Recipe(recipe)),
                None => {
                    let max_turns = draw_max_turns(&best_recipe, stream);
                    let guide = Guide::Rarity { rarity: &mut rarity, max_turns };
                    (self.recipe.key.with(stream.next_word()), guide)
                }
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
}

/// Returns the events without a gain after which the search ends, if the best recipe has this many faults.
fn to_patience_events(best: &Recipe, fault_count: usize) -> u64 {
    let growing = PATIENCE_EVENTS_PER_SQUARED_FAULT * (fault_count as u64).pow(2);
    match best.late_messages {
        None if fault_count <= FEW_FAULTS => 0,
        Some(_) if !best.has_stragglers() && fault_count == 1 => SINGLE_LATE_PATIENCE_EVENTS,
        Some(_) if !best.has_stragglers() => LATE_PATIENCE_EVENTS,
        Some(_) | None => growing.clamp(MIN_PATIENCE_EVENTS, MAX_PATIENCE_EVENTS),
    }
}
