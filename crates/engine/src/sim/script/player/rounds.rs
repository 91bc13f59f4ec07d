//! The rounds that a script has still to play, and which of them plays next.
//! It knows no time and no fault.

use std::collections::VecDeque;

use super::cues::is_at;
use crate::sim::script::driver::RunState;
use crate::sim::script::{Anchor, Cue, Rest, Round};
use crate::sim::step::Step;

/// Number of rounds that wait for their anchors side by side. With one, most requests would pass unused.
/// With all, the steps of a heartbeat would keep the others waiting.
const OPEN_ROUNDS: usize = 6;

/// The rounds that have not begun. The first few that begin at an anchor are *open*: any of them may be next.
#[derive(Clone, Debug)]
pub(super) struct RoundQueue {
    rounds: VecDeque<Round>,
    /// How many times in a row the open rounds have waited in vain.
    miss_count: u32,
}

impl RoundQueue {
    pub(super) fn new(rounds: Vec<Round>) -> RoundQueue {
        RoundQueue { rounds: rounds.into(), miss_count: 0 }
    }

    /// Returns whether there is a next round, and no rest comes before it.
    pub(super) fn begins_without_rest(&self) -> bool {
        let Some(round) = self.rounds.front() else { return false };
        matches!(round.rest, Rest::For(span) if span.is_zero())
    }

    /// Returns the rest before the next round that has lines.
    pub(super) fn next_rest(&self) -> Option<Rest> {
        let round = self.rounds.iter().find(|round| !round.lines.is_empty())?;
        Some(round.rest)
    }

    /// Removes the rounds without lines from the front.
    pub(super) fn skip_barriers(&mut self) {
        while self.rounds.front().is_some_and(|round| round.lines.is_empty()) {
            self.rounds.pop_front();
        }
    }

    pub(super) fn has_open_rounds(&self) -> bool {
        self.rounds.front().and_then(find_anchor).is_some()
    }

    pub(super) fn take_next(&mut self) -> Option<Round> {
        self.rounds.pop_front()
    }

    /// Removes and returns the first open round that begins at this step.
    pub(super) fn take_anchored_at(&mut self, step: &Step, run: &RunState) -> Option<Round> {
        let mut open_anchors = self.rounds.iter().take(OPEN_ROUNDS).map_while(find_anchor);
        let index = open_anchors.position(|anchor| is_at(anchor, step, run))?;
        self.miss_count = 0;
        self.rounds.remove(index)
    }

    /// Lets other rounds go first, because the steps that the open rounds wait for have not come.
    ///
    /// The queue begins with a series of rounds that have anchors, and the first `OPEN_ROUNDS` of them are
    /// open. The open rounds move to the end of that series. On the second miss in a row they are dropped
    /// instead, if a round without an anchor, such as a barrier, waits behind the series.
    pub(super) fn defer_open_rounds(&mut self) {
        let anchored_count = self.rounds.iter().map_while(find_anchor).count();
        let open_count = anchored_count.min(OPEN_ROUNDS);
        let has_rounds_behind = anchored_count < self.rounds.len();

        self.miss_count += 1;
        if self.miss_count >= 2 && has_rounds_behind {
            self.miss_count = 0;
            self.rounds.drain(..open_count);
        } else {
            self.rounds.make_contiguous()[..anchored_count].rotate_left(open_count);
        }
    }
}

/// Returns the anchor that the first line of a round waits for, if it waits for one.
fn find_anchor(round: &Round) -> Option<&Anchor> {
    if let Cue::At(anchor) = &round.lines.first()?.cue { Some(anchor) } else { None }
}
