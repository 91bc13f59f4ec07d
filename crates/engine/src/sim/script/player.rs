//! Plays one script: rests, waits for the cue of each line of a round, and fires its fault.
//!
//! This module has the states and their deadlines. [`rounds`] chooses the next round, [`cues`] matches steps,
//! and [`faults`] follows the faults that were fired.

use std::collections::VecDeque;

use super::aftermath::{ObservedPair, Watch};
use super::driver::{FiredFault, Reaction, RunState};
use super::look::{Look, Progress};
use super::{Cue, Line, Rest, Script, TICK, scale};
use crate::base::time::{Span, Time};
use crate::sim::TraceEvent;
use crate::sim::step::Step;

mod cues;
mod faults;
mod rounds;

use cues::WaitingLines;
use faults::ScriptFaults;
use rounds::RoundQueue;

/// How often a player asks whether its action has ended.
const ACTION_POLL: Span = Span::from_millis(20);

/// The longest wait for the end of an action, as a share of the script's period. An action may never end.
const ACTION_SHARE: f64 = 0.4;

/// The progress of one script in a run.
#[derive(Clone, Debug)]
pub(super) struct Player {
    /// Its rounds are in `rounds`.
    script: Script,
    rounds: RoundQueue,
    faults: ScriptFaults,
    state: PlayerState,
    /// When the state ends, unless an event ends it first.
    deadline: Time,
    /// The rest of the latest round.
    rest: Rest,
    /// The look that is under way, and when it sends its next request.
    look: Option<(Look, Time)>,
    /// The steps of the latest round, if it only watches a restart or an action.
    watch: Option<Watch>,
    /// The observed step that the current line waits for, with its effect.
    pair: Option<ObservedPair>,
}

#[derive(Clone, Debug)]
enum PlayerState {
    /// The rest of the next round begins at the deadline.
    Ending,
    /// That rest ends at the deadline.
    Resting,
    /// The rest lasts until the look has ended.
    Looking,
    /// The next rounds wait for their anchors.
    Choosing,
    /// A round has begun, and its next line waits for its cue.
    Playing(WaitingLines),
}

impl Player {
    /// Creates the player of a script, which first acts one tick after the script's period begins.
    pub(super) fn new(mut script: Script, run: &RunState) -> Player {
        let start = script.period.start + TICK;
        let rounds = RoundQueue::new(std::mem::take(&mut script.rounds));
        let mut player = Player {
            script,
            rounds,
            faults: ScriptFaults::default(),
            state: PlayerState::Ending,
            deadline: start,
            rest: Rest::For(Span::ZERO),
            look: None,
            watch: None,
            pair: None,
        };

        // The first request of a run may be sent at time 0, before `act` can be called. Begin the first round
        // now, so that it does not miss the steps of that request.
        if player.script.period.start == Time::ZERO && player.rounds.begins_without_rest() {
            player.begin_round(start, run);
        }
        player
    }

    pub(super) fn has_ended(&self, now: Time) -> bool {
        now >= self.script.period.end
    }

    /// Returns when [`act`](Player::act) is due, or [`Time::MAX`].
    pub(super) fn due(&self) -> Time {
        let mut due = self.deadline;
        if let Some((_, sends_at)) = &self.look {
            due = due.min(*sends_at);
        }
        // After the script's period, no deadline and no request is due.
        if self.has_ended(due) {
            due = Time::MAX;
        }
        due.min(self.faults.next_begin())
    }

    /// Shows an event of the run to the watch, the look and the line that waits, as far as they exist.
    /// `step` is the step that the event is, if any.
    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>, step: Option<&Step>, run: &mut RunState) {
        if self.has_ended(now) {
            return;
        }

        if let (Some(watch), Some(step)) = (&mut self.watch, step) {
            watch.see(step, &run.finder);
        }
        if let Some((look, sends_at)) = &mut self.look {
            match look.see(event, run) {
                Progress::Waits => {}
                Progress::SendsAfter(pause) => *sends_at = now + pause,
                Progress::HasEnded => self.look = None,
            }
        }

        // If the rest has waited for a look that has now ended, the rest ends at the next tick.
        if matches!(self.state, PlayerState::Looking) && self.look.is_none() {
            self.enter(PlayerState::Resting, now + TICK);
        } else if let Some(step) = step {
            self.fire_if_cued(now, step, run);
        }
    }

    /// Fires the line that waits for this step, if one does.
    fn fire_if_cued(&mut self, now: Time, step: &Step, run: &mut RunState) {
        match &mut self.state {
            PlayerState::Choosing => {
                if let Some(round) = self.rounds.take_anchored_at(step, run) {
                    self.rest = round.rest;
                    self.fire(round.lines.into(), Some(step), now, run);
                }
            }
            PlayerState::Playing(waiting) => {
                // Steps do not count before the previous fault has begun. A line that interrupts an observed
                // restart also ignores them until the outage is over: a request that the outage ends has
                // steps with the same names as the reconnect that the line waits for.
                let interrupts_restart = self.pair.is_some() && self.faults.acting.is_none();
                let awaits_end_of_outage = interrupts_restart && now < self.faults.end;
                if awaits_end_of_outage || now < self.faults.latest_begin {
                    return;
                }

                if waiting.see(step, run) {
                    let lines = std::mem::take(&mut waiting.lines);
                    self.fire(lines, Some(step), now, run);
                }
            }
            PlayerState::Ending | PlayerState::Resting | PlayerState::Looking => {}
        }
    }

    /// Does one thing that is due: begins a fault, sends a request of the look, or handles the state's
    /// deadline.
    /// Returns the fault or the request, for the run to carry out.
    pub(super) fn act(&mut self, now: Time, run: &mut RunState) -> Option<Reaction> {
        if let Some(fault) = self.faults.begin_due(now, run) {
            return Some(Reaction::Fault(fault));
        }

        if let Some((look, sends_at)) = &mut self.look
            && *sends_at == now
        {
            // The look sends nothing more until `see` schedules its next request.
            *sends_at = Time::MAX;
            let request = look.send(run.load.as_mut()?, now)?;
            return Some(Reaction::Request(request));
        }

        self.handle_deadline(now, run);
        None
    }

    /// Moves on from the current state, whose deadline has come.
    fn handle_deadline(&mut self, now: Time, run: &mut RunState) {
        // `Ending` is only a placeholder here: each arm enters the next state.
        match std::mem::replace(&mut self.state, PlayerState::Ending) {
            PlayerState::Ending if self.awaits_action(now, run) => {
                self.enter(PlayerState::Ending, now + ACTION_POLL);
            }
            PlayerState::Ending => self.begin_rest(now, run),
            PlayerState::Resting | PlayerState::Looking => {
                self.end_rest(now, run);
                self.begin_round(now, run);
            }
            PlayerState::Choosing => {
                self.rounds.defer_open_rounds();
                self.begin_round(now, run);
            }
            PlayerState::Playing(waiting) if waiting.is_timed() => self.fire(waiting.lines, None, now, run),
            // The step has not come, so the remaining lines are left out.
            PlayerState::Playing(_) => self.end_round(now),
        }
    }

    fn enter(&mut self, state: PlayerState, deadline: Time) {
        self.state = state;
        self.deadline = deadline;
    }

    /// Returns whether the round's action is still running, and the player has not yet waited too long for
    /// it.
    fn awaits_action(&self, now: Time, run: &RunState) -> bool {
        let Some(node) = self.faults.acting else { return false };
        let period = &self.script.period;
        let max_wait = scale(period.end.since(period.start), ACTION_SHARE);
        run.acting.contains(&node) && now < self.faults.end + max_wait
    }

    /// Begins the rest that follows a round: a fixed time, or a look that checks for recovery.
    /// A round names the rest that comes before it, so this is the rest of the next round. After the last
    /// round, the player repeats that round's own rest (`self.rest`) if it is a look, and otherwise goes idle
    /// forever.
    fn begin_rest(&mut self, now: Time, run: &RunState) {
        self.faults.acting = None;
        let rest = match (self.rounds.next_rest(), self.rest) {
            (Some(rest), _) => rest,
            (None, Rest::UntilRecovery(_)) => self.rest,
            (None, Rest::For(_)) => {
                self.enter(PlayerState::Ending, Time::MAX);
                return;
            }
        };

        match rest {
            // A look needs requests. In a run without any so far, the rest takes its fixed time instead.
            Rest::UntilRecovery(_) if !run.asked.is_empty() => {
                let request = self.faults.interrupted_request(run);
                let look = Look::new(run.load.as_ref(), self.faults.absent, request);
                self.look = Some((look, now));
                self.enter(PlayerState::Looking, Time::MAX);
            }
            Rest::For(span) | Rest::UntilRecovery(span) => self.enter(PlayerState::Resting, now + span),
        }
    }

    /// Records the results of the round before this rest.
    /// Its faults get the time at which their look ended, if the round asked for one. If the round has
    /// watched a restart or an action, the steps that later rounds can interrupt are stored in
    /// `run.observed`.
    fn end_rest(&mut self, now: Time, run: &mut RunState) {
        let seen_at = match self.rest {
            Rest::UntilRecovery(_) => Some(now),
            Rest::For(_) => None,
        };
        self.faults.mark_seen(seen_at, run);

        if let Some(watch) = self.watch.take() {
            let pairs = watch.list_pairs(&run.interruptions, &run.finder, &run.scope);
            if !pairs.is_empty() {
                run.observed.insert(watch.interruption.task, pairs);
            }
        }
    }

    /// Begins the next round, or goes idle forever if none is left.
    /// If the next rounds begin at anchors, they wait side by side, and the first whose step comes is played.
    fn begin_round(&mut self, now: Time, run: &RunState) {
        self.faults.absent = None;
        self.rounds.skip_barriers();

        if self.rounds.has_open_rounds() {
            self.enter(PlayerState::Choosing, now + self.script.patience.max(TICK));
        } else if let Some(round) = self.rounds.take_next() {
            self.rest = round.rest;
            self.await_cue(round.lines.into(), now, run);
        } else {
            self.enter(PlayerState::Ending, Time::MAX);
        }
    }

    /// Ends the round. Its rest begins when all faults have ended, but not before `earliest`.
    fn end_round(&mut self, earliest: Time) {
        self.look = None;
        self.enter(PlayerState::Ending, earliest.max(self.faults.end + TICK));
    }

    /// Lets the first of `lines` wait for its cue, or ends the round if no line is left.
    ///
    /// The deadline of the new state is when a timed line fires, or when a line stops waiting for its step.
    /// It is never before `earliest`.
    fn await_cue(&mut self, mut lines: VecDeque<Line>, earliest: Time, run: &RunState) {
        self.pair = None;
        let Some(line) = lines.front_mut() else {
            self.end_round(earliest);
            return;
        };

        let last_chance = self.faults.end.max(earliest) + self.script.patience;
        let deadline = match &line.cue {
            Cue::Now => self.faults.latest_begin + TICK,
            Cue::End => self.faults.end,
            Cue::At(_) | Cue::Marked { .. } => last_chance,
            Cue::Observed(interruption) => {
                let Some(pairs) = run.observed.get(&interruption.task) else {
                    // The steps of this task are not known yet, so this round only watches it.
                    self.watch = Some(Watch::new(interruption.clone()));
                    self.end_round(earliest);
                    return;
                };

                // The index was chosen before the number of pairs was known, so it wraps around.
                let pair = &pairs[(interruption.index % pairs.len() as u64) as usize];
                self.aim_at_pair(line, pair, earliest, run);
                // When the task was watched, the step came this long after its start, so wait that much
                // longer.
                last_chance + pair.delay
            }
        };

        self.enter(PlayerState::Playing(WaitingLines::new(lines)), deadline.max(earliest));
    }

    /// Rewrites `line` to wait for the step of an observed pair, and to have the pair's effect and duration.
    fn aim_at_pair(&mut self, line: &mut Line, pair: &ObservedPair, earliest: Time, run: &RunState) {
        line.cue = Cue::At(pair.anchor.clone());
        line.effect = pair.effect.clone();
        line.lasts = Some(pair.lasts);
        self.pair = Some(pair.clone());

        // The step belongs to a request, which a look sent when the task was watched. Start a look again
        // after the faults have ended, so that the step recurs.
        if pair.needs_requests {
            let look = Look::new(run.load.as_ref(), self.faults.absent, None);
            self.look = Some((look, earliest.max(self.faults.end + TICK)));
        }
    }

    /// Schedules the faults of the first line, whose cue has come, and lets the next line wait.
    /// `step` is the step that was the cue, if any. A line that finds no target is skipped.
    fn fire(&mut self, mut lines: VecDeque<Line>, step: Option<&Step>, now: Time, run: &mut RunState) {
        let line = lines.pop_front().expect("a line waits");
        let at = now + line.delay.max(TICK);

        if let Some(target) = run.find_target(line.target, step, &self.script.replicas, self.faults.absent) {
            for fault in run.draw_faults(&line, target, step, at) {
                let pair = self.pair.clone();
                let fired = FiredFault { fault, label: line.label, step: step.copied(), pair, seen_at: None };
                self.faults.schedule(fired, target, self.script.period.end);
            }
        }

        self.await_cue(lines, now + TICK, run);
    }
}
