//! The changes with which [`shortening`](super::shortening) gets a smaller walk from one that fails.
//! This module runs nothing. The weights were tuned on `benches/bugs`.

use std::ops::Range;

use rumormill_engine::base::rng::Stream;
use rumormill_engine::sim::late_messages::{LateChoice, LatePlan, MessagePlace};
use rumormill_engine::sim::script::scale;

use super::style::draw_between;
use super::walker::{Cue, Recipe, Turn, TurnKind};

/// Above this number of faults, new walks are drawn more often. A long walk may depend on luck that no part
/// of it has.
const MANY_FAULTS: usize = 10;

/// The bounds of the turns of a new walk, as shares of those of the best one. A short walk fails less often,
/// but it costs less, and gains more.
const NEW_WALK_SHARES: [f64; 2] = [0.1, 0.6];

/// The turns that a new walk may have beyond its share.
const EXTRA_NEW_TURNS: usize = 2;

/// A way to get a candidate from the best walk so far.
#[derive(Clone, Copy)]
enum Variation {
    NewWalk,
    /// The last turns go. All earlier events stay, and so does a failure that they have made certain.
    EarlierEnd,
    FewerTurns,
    /// Some turns send a request in place of their move.
    RequestsForMoves,
    NoLateMessage,
    FewerLateMessages,
    /// The late messages of one type go, or all others do.
    FewerLateTypes,
    /// One message of the same type as a late one may be enough, with another delay.
    OneLateMessage,
}

/// Returns the variations that suit a walk with this many faults, each as often as it should be drawn.
fn list_variations(best: &Recipe, fault_count: usize) -> Vec<Variation> {
    use Variation::*;
    let is_long = fault_count > MANY_FAULTS;
    let mut variations = vec![EarlierEnd, FewerTurns, FewerTurns, FewerTurns];
    variations.extend(std::iter::repeat_n(NewWalk, if is_long { 8 } else { 2 }));
    if best.late_messages.is_none() || fault_count == 1 {
        return variations;
    }

    // Most stragglers are needless. But one message that waits for a similar one is often the whole cause.
    if best.has_stragglers() {
        variations.extend([FewerLateMessages; 5]);
        variations.extend([FewerLateTypes, FewerLateTypes, NoLateMessage]);
        if is_long {
            variations.extend([OneLateMessage, NoLateMessage]);
        }
    } else {
        variations.extend([OneLateMessage; 3]);
        variations.extend([RequestsForMoves, FewerLateMessages, NoLateMessage]);
    }
    variations
}

/// Draws a variation of the `best` recipe, which has this many faults and comes from the `original` one.
/// Returns `None` if a new walk should be tried instead.
pub(super) fn draw_variation(
    best: &Recipe,
    fault_count: usize,
    original: &Recipe,
    stream: &mut Stream,
) -> Option<Recipe> {
    let mut candidate = best.clone();
    match stream.pick_one(&list_variations(best, fault_count)) {
        Variation::NewWalk => return None,
        Variation::EarlierEnd => {
            let length = stream.below(best.turns.len().max(1) as u64);
            candidate.turns.truncate(length as usize);
        }
        Variation::FewerTurns => candidate.turns = remove_turns(&best.turns, stream),
        Variation::RequestsForMoves => {
            let range = draw_range(best.turns.len(), stream);
            replace_by_requests(&mut candidate.turns[range]);
            candidate.has_background &= stream.below(2) == 0;
        }
        Variation::NoLateMessage => {
            candidate.late_messages = None;
            if stream.below(2) == 0 {
                candidate.turns = remove_turns(&best.turns, stream);
            }
        }
        Variation::FewerLateMessages => {
            let places = candidate.late_places_mut();
            places.drain(draw_range(places.len(), stream));
        }
        Variation::FewerLateTypes => {
            let places = candidate.late_places_mut();
            let chosen = stream.pick_one(places);
            let keeps_its_type = stream.below(2) == 0;
            places.retain(|place| place.is_like(chosen) == keeps_its_type);
        }
        Variation::OneLateMessage => keep_one_late_message(&mut candidate, original, stream),
    }
    Some(candidate)
}

/// Draws the limit on the turns of a new walk that should replace the `best` one.
pub(super) fn draw_max_turns(best: &Recipe, stream: &mut Stream) -> usize {
    let [least, most] = NEW_WALK_SHARES;
    EXTRA_NEW_TURNS + (best.turns.len() as f64 * draw_between(least, most, stream)) as usize
}

/// Replaces the late messages of a candidate by one that has the type of any of them, and a new delay.
fn keep_one_late_message(candidate: &mut Recipe, original: &Recipe, stream: &mut Stream) {
    let places = candidate.late_places_mut();
    let mut place = stream.pick_one(places);
    if place.number > 0 {
        place.number = 1 + stream.below(2 * place.number + 3);
    }
    *places = vec![place];
    if let Some(plan) = &mut candidate.late_messages {
        plan.key = plan.key.with(stream.next_word());
    }

    // The whole load of the original walk gives the message more chances than what is left of that load.
    if stream.below(3) > 0 {
        candidate.key = original.key;
        candidate.turns.clone_from(&original.turns);
        replace_by_requests(&mut candidate.turns);
        candidate.has_background = false;
    }
}

impl Recipe {
    pub(super) fn has_stragglers(&self) -> bool {
        self.late_messages.as_ref().is_some_and(|plan| plan.stragglers.is_some())
    }

    /// Returns the places of its late messages, of which it must have some.
    fn late_places_mut(&mut self) -> &mut Vec<MessagePlace> {
        match &mut self.late_messages {
            Some(LatePlan { choice: LateChoice::Listed(places), .. }) => places,
            Some(_) | None => unreachable!("a recipe lists its late messages"),
        }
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
