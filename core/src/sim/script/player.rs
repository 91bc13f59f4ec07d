//! Plays one script: rests, waits for the cue of each line of a round, and fires its fault.

use std::collections::VecDeque;

use super::driver::{FiredFault, Stage};
use super::{Anchor, Cue, Line, Mark, Rest, Round, Script, TICK};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::TraceEvent;
use crate::sim::fault::Fault;
use crate::sim::outcomes::describes_state;
use crate::sim::step::{Step, StepEvent, TaskClass};
use crate::workload::ReadOrWrite;

/// Number of rounds that wait for their anchors side by side. With one, most requests would pass unused.
/// With all, the steps of a heartbeat would keep the others waiting.
const OPEN_ROUNDS: usize = 6;

/// The number of steps that a restart or an action is assumed to have until one has run without a fault.
const ASSUMED_LENGTH: u64 = 8;

#[derive(Debug)]
pub(super) struct Player {
    /// Its rounds are in `rounds`.
    script: Script,
    rounds: VecDeque<Round>,
    state: State,
    /// When the state ends, unless an event ends it first.
    deadline: Time,
    /// The faults that have not begun, in their order.
    pending: VecDeque<FiredFault>,
    /// When the latest fault begins, when all have ended, and the node that is away the longest.
    latest_begin: Time,
    end: Time,
    absent: Option<NodeId>,
}

#[derive(Debug)]
enum State {
    /// The rest of the next round begins at the deadline.
    Ending,
    /// That rest ends at the deadline.
    Resting,
    Recovering(Recovery),
    /// The next rounds wait for their anchors.
    Choosing,
    /// The first of these lines waits for its cue. It has let pass steps of these kinds on these nodes.
    Playing(VecDeque<Line>, IndexSet<(usize, NodeId)>),
}

/// The requests since the faults have ended.
#[derive(Debug, Default)]
struct Recovery {
    open: IndexMap<usize, ReadOrWrite>,
    serving: IndexSet<NodeId>,
    served_count: usize,
    has_written: bool,
}

impl Recovery {
    /// Returns whether the system has recovered with this event. One success at one node would prove little.
    fn see(&mut self, event: &TraceEvent<'_>, stage: &Stage) -> bool {
        match *event {
            TraceEvent::Invoke(index, .., effect) => _ = self.open.insert(index, effect),
            TraceEvent::Response(index, _, node, response) => {
                let is_served = response.err().is_none_or(|error| describes_state(error.code));
                if let Some(effect) = self.open.swap_remove(&index)
                    && is_served
                {
                    self.serving.insert(node);
                    self.served_count += 1;
                    self.has_written |= effect == ReadOrWrite::Changes;
                }
            }
            _ => {}
        }
        // Perhaps only a leader serves.
        let needed_count = if self.serving.len() < stage.asked.len().min(2) { 3 } else { 2 };
        self.served_count >= needed_count && (self.has_written || !stage.has_written)
    }
}

impl Player {
    pub(super) fn new(mut script: Script) -> Player {
        let start = script.period.start + TICK;
        let mut rounds = VecDeque::from(std::mem::take(&mut script.rounds));
        rounds.retain(|round| !round.lines.is_empty());
        let mut player = Player {
            script,
            rounds,
            state: State::Ending,
            deadline: start,
            pending: VecDeque::new(),
            latest_begin: Time::ZERO,
            end: Time::ZERO,
            absent: None,
        };
        // The first request of a run may be sent at time 0, before anything can be due.
        let has_no_rest = |round: &Round| matches!(round.rest, Rest::For(span) if span.is_zero());
        if player.script.period.start == Time::ZERO && player.rounds.front().is_some_and(has_no_rest) {
            player.begin_round(start);
        }
        player
    }

    pub(super) fn has_ended(&self, now: Time) -> bool {
        now >= self.script.period.end
    }

    pub(super) fn due(&self) -> Time {
        let deadline = if self.has_ended(self.deadline) { Time::MAX } else { self.deadline };
        self.pending.front().map_or(deadline, |fired| fired.fault.at.min(deadline))
    }

    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>, step: Option<&Step>, stage: &mut Stage) {
        if self.has_ended(now) {
            return;
        }
        match (&mut self.state, step) {
            (State::Recovering(recovery), _) => {
                let has_recovered = recovery.see(event, stage);
                if has_recovered {
                    self.enter(State::Resting, now + TICK);
                }
            }
            (State::Choosing, Some(step)) => {
                let mut open = self.rounds.iter().take(OPEN_ROUNDS).map_while(find_anchor);
                if let Some(index) = open.position(|anchor| is_at(anchor, step, stage))
                    && let Some(round) = self.rounds.remove(index)
                {
                    self.fire(round.lines.into(), Some(step), now, stage);
                }
            }
            (State::Playing(lines, passed), Some(step)) if now >= self.latest_begin => {
                let has_come = is_cue(&mut lines[0].cue, passed, step, stage);
                if has_come {
                    let lines = std::mem::take(lines);
                    self.fire(lines, Some(step), now, stage);
                }
            }
            _ => {}
        }
    }

    pub(super) fn act(&mut self, now: Time, stage: &mut Stage) -> Option<Fault> {
        if self.pending.front().is_some_and(|fired| fired.fault.at == now) {
            let fired = self.pending.pop_front()?;
            stage.fired.push(fired.clone());
            return Some(fired.fault);
        }
        match std::mem::replace(&mut self.state, State::Ending) {
            State::Ending => self.begin_rest(now, stage),
            State::Resting | State::Recovering(_) => self.begin_round(now),
            State::Choosing => {
                // Their steps have not come, so the others go first.
                let count = self.rounds.iter().take(OPEN_ROUNDS).map_while(find_anchor).count();
                self.rounds.rotate_left(count);
                self.begin_round(now);
            }
            State::Playing(lines, _) if matches!(lines[0].cue, Cue::Now | Cue::End) => {
                self.fire(lines, None, now, stage);
            }
            State::Playing(..) => self.end_round(now),
        }
        None
    }

    fn enter(&mut self, state: State, deadline: Time) {
        self.state = state;
        self.deadline = deadline;
    }

    fn begin_rest(&mut self, now: Time, stage: &Stage) {
        match self.rounds.front().map(|round| round.rest) {
            None => self.enter(State::Ending, Time::MAX),
            Some(Rest::UntilRecovery(_)) if !stage.asked.is_empty() => {
                self.enter(State::Recovering(Recovery::default()), Time::MAX);
            }
            Some(Rest::For(span) | Rest::UntilRecovery(span)) => self.enter(State::Resting, now + span),
        }
    }

    fn begin_round(&mut self, now: Time) {
        self.absent = None;
        if self.rounds.front().and_then(find_anchor).is_some() {
            self.enter(State::Choosing, now + self.script.patience.max(TICK));
        } else {
            let lines = self.rounds.pop_front().map(|round| round.lines).unwrap_or_default();
            self.await_cue(lines.into(), now);
        }
    }

    fn end_round(&mut self, earliest: Time) {
        self.enter(State::Ending, earliest.max(self.end + TICK));
    }

    /// Lets the first of these lines wait. Nothing can be due before `earliest`.
    fn await_cue(&mut self, lines: VecDeque<Line>, earliest: Time) {
        let deadline = match lines.front().map(|line| &line.cue) {
            None => return self.end_round(earliest),
            Some(Cue::Now) => self.latest_begin + TICK,
            Some(Cue::End) => self.end,
            Some(Cue::At(_) | Cue::Within { .. } | Cue::Marked { .. }) => {
                self.end.max(earliest) + self.script.patience
            }
        };
        self.enter(State::Playing(lines, IndexSet::default()), deadline.max(earliest));
    }

    /// Schedules the faults of the first line, whose cue has come.
    fn fire(&mut self, mut lines: VecDeque<Line>, step: Option<&Step>, now: Time, stage: &mut Stage) {
        let line = lines.pop_front().expect("a line waits");
        let at = now + line.delay.max(TICK);
        let period_end = self.script.period.end;

        let target = stage.find_target(line.target, step, &self.script.replicas, self.absent);
        let faults = target.map(|node| stage.draw_faults(&line, node, step, at)).unwrap_or_default();
        for mut fault in faults.into_iter().filter(|fault| fault.at < period_end) {
            fault.lasts = fault.lasts.map(|lasts| lasts.min(period_end.since(fault.at)));
            let (_, end) = fault.period(period_end);
            if end > self.end {
                self.end = end;
                self.absent = target;
            }
            self.latest_begin = fault.at;
            self.pending.push_back(FiredFault { fault, label: line.label, step: step.copied() });
        }
        self.await_cue(lines, now + TICK);
    }
}

fn find_anchor(round: &Round) -> Option<&Anchor> {
    if let Cue::At(anchor) = &round.lines[0].cue { Some(anchor) } else { None }
}

fn is_at(anchor: &Anchor, step: &Step, stage: &Stage) -> bool {
    let is_the_step = match &anchor.step {
        Some(kind) => step.number == anchor.number && stage.finder.kind_of(step) == kind,
        None => step.position == anchor.number,
    };
    is_the_step
        && anchor.repetition.is_none_or(|repetition| repetition == step.repetition)
        && stage.finder.task_of(step) == anchor.task
}

/// Returns whether a line has waited for this step. One that counts steps counts it.
fn is_cue(cue: &mut Cue, passed: &mut IndexSet<(usize, NodeId)>, step: &Step, stage: &Stage) -> bool {
    match cue {
        Cue::Now | Cue::End => false,
        Cue::At(anchor) => is_at(anchor, step, stage),
        Cue::Within { task, index } => {
            let Some((latest, own_index)) = stage.latest_own.get(&step.node) else { return false };
            if latest != step || stage.finder.task_of(step) != task {
                return false;
            }
            if *own_index == 0 {
                let is_of_task =
                    |fired: &&FiredFault| fired.step.is_some_and(|other| other.task == step.task);
                let has_run_whole =
                    stage.fired.iter().filter(is_of_task).count() + 1 < step.repetition as usize;
                *index %= stage.lengths[&step.task].max(if has_run_whole { 1 } else { ASSUMED_LENGTH });
            }
            own_index == index
        }
        Cue::Marked { mark, number } => {
            if has_mark(*mark, step, stage) && passed.insert((step.kind, step.node)) {
                *number = number.saturating_sub(1);
                return *number == 0;
            }
            false
        }
    }
}

fn has_mark(mark: Mark, step: &Step, stage: &Stage) -> bool {
    match mark {
        Mark::Any => step.is_of_node(),
        Mark::Rare => step.is_of_node() && step.is_rare,
        Mark::RareChange => {
            matches!(step.event, StepEvent::Change(_))
                && step.is_rare
                && !matches!(step.class, TaskClass::Maintenance(_))
        }
        Mark::Unsynced => stage.find_risk(step).is_some(),
    }
}
