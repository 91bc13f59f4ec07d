//! Plays one script: rests, waits for the cue of each line of a round, and fires its fault.

use std::collections::VecDeque;

use super::aftermath::{ObservedPair, Watch};
use super::driver::{FiredFault, Reaction, RunState};
use super::look::{Look, Progress};
use super::{Anchor, Cue, Line, Mark, Rest, Round, Script, TICK, scale};
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::TraceEvent;
use crate::sim::fault::FaultKind;
use crate::sim::step::{Step, StepEvent, TaskClass};

/// Number of rounds that wait for their anchors side by side. With one, most requests would pass unused.
/// With all, the steps of a heartbeat would keep the others waiting.
const OPEN_ROUNDS: usize = 6;

/// How often a player asks whether its action has ended.
const ACTION_POLL: Span = Span::from_millis(20);

/// The longest wait for the end of an action, as a share of the script's period. An action may never end.
const ACTION_SHARE: f64 = 0.4;

#[derive(Debug)]
pub(super) struct Player {
    /// Its rounds are in `rounds`.
    script: Script,
    rounds: VecDeque<Round>,
    state: PlayerState,
    /// When the state ends, unless an event ends it first.
    deadline: Time,
    /// The faults that have not begun, in their order.
    pending: VecDeque<FiredFault>,
    /// When the latest fault begins, when all have ended, and the node that is away the longest.
    latest_begin: Time,
    end: Time,
    absent: Option<NodeId>,
    /// The rest of the latest round, and the indices of its fired faults until a look has followed them.
    rest: Rest,
    unseen: Vec<usize>,
    /// The look that is under way, and when it sends its next request.
    look: Option<(Look, Time)>,
    /// How many times in a row the open rounds have waited in vain.
    miss_count: u32,
    /// The node on which the latest round has begun an action.
    acting: Option<NodeId>,
    /// The steps of the latest round if it only watches, and otherwise the pair that its line waits for.
    watch: Option<Watch>,
    pair: Option<ObservedPair>,
}

#[derive(Debug)]
enum PlayerState {
    /// The rest of the next round begins at the deadline.
    Ending,
    /// That rest ends at the deadline.
    Resting,
    /// The rest lasts until the look has ended.
    Looking,
    /// The next rounds wait for their anchors.
    Choosing,
    /// The first of these lines waits for its cue. It has let pass steps of these kinds on these nodes.
    Playing(VecDeque<Line>, IndexSet<(usize, NodeId)>),
}

impl Player {
    pub(super) fn new(mut script: Script, run: &RunState) -> Player {
        let start = script.period.start + TICK;
        let rounds = VecDeque::from(std::mem::take(&mut script.rounds));
        let mut player = Player {
            script,
            rounds,
            state: PlayerState::Ending,
            deadline: start,
            pending: VecDeque::new(),
            latest_begin: Time::ZERO,
            end: Time::ZERO,
            absent: None,
            rest: Rest::For(Span::ZERO),
            unseen: Vec::new(),
            look: None,
            miss_count: 0,
            acting: None,
            watch: None,
            pair: None,
        };

        // The first request of a run may be sent at time 0, before anything can be due.
        let has_no_rest = |round: &Round| matches!(round.rest, Rest::For(span) if span.is_zero());
        if player.script.period.start == Time::ZERO && player.rounds.front().is_some_and(has_no_rest) {
            player.begin_round(start, run);
        }
        player
    }

    pub(super) fn has_ended(&self, now: Time) -> bool {
        now >= self.script.period.end
    }

    pub(super) fn due(&self) -> Time {
        let next = self.look.as_ref().map_or(self.deadline, |(_, at)| self.deadline.min(*at));
        let deadline = if self.has_ended(next) { Time::MAX } else { next };
        self.pending.front().map_or(deadline, |fired| fired.fault.at.min(deadline))
    }

    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>, step: Option<&Step>, run: &mut RunState) {
        if self.has_ended(now) {
            return;
        }
        if let Some((watch, step)) = self.watch.as_mut().zip(step) {
            watch.see(step, &run.finder);
        }

        if let Some((look, at)) = &mut self.look {
            match look.see(event, run) {
                Progress::Waits => {}
                Progress::SendsAfter(pause) => *at = now + pause,
                Progress::HasEnded => self.look = None,
            }
        }

        match (&mut self.state, step) {
            (PlayerState::Looking, _) if self.look.is_none() => self.enter(PlayerState::Resting, now + TICK),
            (PlayerState::Choosing, Some(step)) => {
                let mut open = self.rounds.iter().take(OPEN_ROUNDS).map_while(find_anchor);
                if let Some(index) = open.position(|anchor| is_at(anchor, step, run))
                    && let Some(round) = self.rounds.remove(index)
                {
                    self.rest = round.rest;
                    self.miss_count = 0;
                    self.fire(round.lines.into(), Some(step), now, run);
                }
            }
            // The steps of a reconnect have the same names as those of a request that the outage ends.
            (PlayerState::Playing(..), _)
                if self.pair.is_some() && self.acting.is_none() && now < self.end => {}
            (PlayerState::Playing(lines, passed), Some(step)) if now >= self.latest_begin => {
                let has_come = is_cue(&mut lines[0].cue, passed, step, run);
                if has_come {
                    let lines = std::mem::take(lines);
                    self.fire(lines, Some(step), now, run);
                }
            }
            _ => {}
        }
    }

    pub(super) fn act(&mut self, now: Time, run: &mut RunState) -> Option<Reaction> {
        if self.pending.front().is_some_and(|fired| fired.fault.at == now) {
            let fired = self.pending.pop_front()?;
            if let FaultKind::Action(action) = &fired.fault.fault {
                self.acting = action.nodes.iter().next();
                run.acting.extend(self.acting);
            }

            self.unseen.push(run.fired.len());
            run.fired.push(fired.clone());
            return Some(Reaction::Fault(fired.fault));
        }

        if let Some((look, at)) = &mut self.look
            && *at == now
        {
            *at = Time::MAX;
            return look.send(run.load.as_mut()?, now).map(Reaction::Request);
        }

        match std::mem::replace(&mut self.state, PlayerState::Ending) {
            PlayerState::Ending if self.awaits_action(now, run) => {
                self.enter(PlayerState::Ending, now + ACTION_POLL)
            }
            PlayerState::Ending => self.begin_rest(now, run),
            PlayerState::Resting | PlayerState::Looking => {
                self.end_rest(now, run);
                self.begin_round(now, run);
            }
            PlayerState::Choosing => {
                self.defer_open_rounds();
                self.begin_round(now, run);
            }
            PlayerState::Playing(lines, _) if matches!(lines[0].cue, Cue::Now | Cue::End) => {
                self.fire(lines, None, now, run);
            }
            PlayerState::Playing(..) => self.end_round(now),
        }
        None
    }

    fn enter(&mut self, state: PlayerState, deadline: Time) {
        self.state = state;
        self.deadline = deadline;
    }

    fn awaits_action(&self, now: Time, run: &RunState) -> bool {
        let period = &self.script.period;
        self.acting.is_some_and(|node| run.acting.contains(&node))
            && now < self.end + scale(period.end.since(period.start), ACTION_SHARE)
    }

    fn begin_rest(&mut self, now: Time, run: &RunState) {
        self.acting = None;
        let next = self.rounds.iter().find(|round| !round.lines.is_empty());
        let rest = match (next, self.rest) {
            (Some(round), _) => round.rest,
            (None, Rest::UntilRecovery(_)) => self.rest,
            (None, Rest::For(_)) => return self.enter(PlayerState::Ending, Time::MAX),
        };

        match rest {
            Rest::UntilRecovery(_) if !run.asked.is_empty() => {
                let latest = self.unseen.last().map(|index| &run.fired[*index]);
                let request = latest.and_then(|fired| fired.step?.request);
                self.look = Some((Look::new(run.load.as_ref(), self.absent, request), now));
                self.enter(PlayerState::Looking, Time::MAX);
            }
            Rest::For(span) | Rest::UntilRecovery(span) => self.enter(PlayerState::Resting, now + span),
        }
    }

    /// Records what the rest has shown about the round before it.
    fn end_rest(&mut self, now: Time, run: &mut RunState) {
        for index in self.unseen.drain(..) {
            run.fired[index].seen_at = matches!(self.rest, Rest::UntilRecovery(_)).then_some(now);
        }
        if let Some(watch) = self.watch.take() {
            let pairs = watch.list_pairs(&run.interruptions, &run.finder, &run.scope);
            if !pairs.is_empty() {
                run.observed.insert(watch.interruption.task, pairs);
            }
        }
    }

    /// Lets other rounds go first, because the steps of the open ones have not come.
    /// The second time in a row, they are left out if they keep a barrier waiting.
    fn defer_open_rounds(&mut self) {
        let anchored_count = self.rounds.iter().map_while(find_anchor).count();
        let open_count = anchored_count.min(OPEN_ROUNDS);
        self.miss_count += 1;
        if self.miss_count >= 2 && anchored_count < self.rounds.len() {
            self.miss_count = 0;
            self.rounds.drain(..open_count);
        } else {
            self.rounds.make_contiguous()[..anchored_count].rotate_left(open_count);
        }
    }

    fn begin_round(&mut self, now: Time, run: &RunState) {
        self.absent = None;
        while self.rounds.front().is_some_and(|round| round.lines.is_empty()) {
            self.rounds.pop_front();
        }

        if self.rounds.front().and_then(find_anchor).is_some() {
            return self.enter(PlayerState::Choosing, now + self.script.patience.max(TICK));
        }
        let Some(round) = self.rounds.pop_front() else { return self.enter(PlayerState::Ending, Time::MAX) };
        self.rest = round.rest;
        self.await_cue(round.lines.into(), now, run);
    }

    fn end_round(&mut self, earliest: Time) {
        self.look = None;
        self.enter(PlayerState::Ending, earliest.max(self.end + TICK));
    }

    /// Lets the first of these lines wait. Nothing can be due before `earliest`.
    fn await_cue(&mut self, mut lines: VecDeque<Line>, earliest: Time, run: &RunState) {
        self.pair = None;
        let Some(line) = lines.front_mut() else { return self.end_round(earliest) };
        let last_chance = self.end.max(earliest) + self.script.patience;
        let deadline = match &line.cue {
            Cue::Now => self.latest_begin + TICK,
            Cue::End => self.end,
            Cue::At(_) | Cue::Marked { .. } => last_chance,
            Cue::Observed(interruption) => {
                let Some(pairs) = run.observed.get(&interruption.task) else {
                    self.watch = Some(Watch::new(interruption.clone()));
                    return self.end_round(earliest);
                };

                let pair =
                    self.pair.insert(pairs[(interruption.index % pairs.len() as u64) as usize].clone());
                line.cue = Cue::At(pair.anchor.clone());
                line.effect = pair.effect.clone();
                line.lasts = Some(pair.lasts);

                // A look has brought that step about when the task was watched.
                if pair.needs_requests {
                    let look = Look::new(run.load.as_ref(), self.absent, None);
                    self.look = Some((look, earliest.max(self.end + TICK)));
                }
                last_chance + pair.delay
            }
        };

        self.enter(PlayerState::Playing(lines, IndexSet::default()), deadline.max(earliest));
    }

    /// Schedules the faults of the first line, whose cue has come.
    fn fire(&mut self, mut lines: VecDeque<Line>, step: Option<&Step>, now: Time, run: &mut RunState) {
        let line = lines.pop_front().expect("a line waits");
        let at = now + line.delay.max(TICK);
        let period_end = self.script.period.end;

        let target = run.find_target(line.target, step, &self.script.replicas, self.absent);
        let faults = target.map(|node| run.draw_faults(&line, node, step, at)).unwrap_or_default();
        for mut fault in faults.into_iter().filter(|fault| fault.at < period_end) {
            fault.lasts = fault.lasts.map(|lasts| lasts.min(period_end.since(fault.at)));
            let (_, end) = fault.period(period_end);
            if end > self.end {
                self.end = end;
                self.absent = target;
            }

            self.latest_begin = fault.at;
            let pair = self.pair.clone();
            self.pending.push_back(FiredFault {
                fault,
                label: line.label,
                step: step.copied(),
                pair,
                seen_at: None,
            });
        }

        self.await_cue(lines, now + TICK, run);
    }
}

fn find_anchor(round: &Round) -> Option<&Anchor> {
    if let Cue::At(anchor) = &round.lines.first()?.cue { Some(anchor) } else { None }
}

fn is_at(anchor: &Anchor, step: &Step, run: &RunState) -> bool {
    let is_the_step = match &anchor.step {
        Some(kind) => step.number == anchor.number && run.finder.kind_of(step) == kind,
        None => step.position == anchor.number,
    };
    is_the_step
        && anchor.repetition.is_none_or(|repetition| repetition == step.repetition)
        && run.finder.task_of(step) == anchor.task
}

/// Returns whether a line has waited for this step. One that counts steps counts it.
fn is_cue(cue: &mut Cue, passed: &mut IndexSet<(usize, NodeId)>, step: &Step, run: &RunState) -> bool {
    match cue {
        Cue::Now | Cue::End | Cue::Observed(_) => false,
        Cue::At(anchor) => is_at(anchor, step, run),
        Cue::Marked { mark, number } => {
            if has_mark(*mark, step, run) && passed.insert((step.kind, step.node)) {
                *number = number.saturating_sub(1);
                return *number == 0;
            }
            false
        }
    }
}

fn has_mark(mark: Mark, step: &Step, run: &RunState) -> bool {
    match mark {
        Mark::Any => step.is_of_node(),
        Mark::Rare => step.is_of_node() && step.is_rare,
        Mark::RareChange => {
            matches!(step.event, StepEvent::Change(_))
                && step.is_rare
                && !matches!(step.class, TaskClass::Maintenance(_))
        }
        Mark::Unsynced => run.find_risk(step).is_some(),
    }
}
