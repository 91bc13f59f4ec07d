//! Runs rules in rounds: a burst of faults, their end, and a wait until a write succeeds again.
//!
//! A cluster that does not get there has no further faults, so the check of recovery finds it as it was.

use super::cues::{Cue, CueFinder, CueKind};
use super::rules::{Effect, FaultScope, Rule, draw_around, draw_share};
use crate::base::hash::IndexSet;
use crate::base::id::{Members, NodeId};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::node::Node;
use crate::sim::fault::{Fault, FaultKind, Nemesis};
use crate::sim::faults::FaultSchedule;
use crate::sim::{Setup, TraceEvent};
use crate::workload::{Phase, ReadOrWrite};

const TICK: Span = Span::from_nanos(1);

/// Maximum length of a burst, in units, and its maximum number of faults.
const BURST_UNITS: u64 = 6;
const MAX_BURST_FAULTS: u64 = 48;

/// Maximum number of faults in a run.
const MAX_FAULTS: u32 = 2_000;

/// The state of the nemesis "reactive" in one run.
#[derive(Clone, Debug)]
pub struct Reactor {
    stream: Stream,
    finder: CueFinder,
    scope: FaultScope,
    members: Vec<NodeId>,
    effects: Vec<Effect>,
    unit: Span,
    /// The time by which all faults have ended.
    end: Time,
    /// Whether clients write, so that they can show a recovery.
    has_writes: bool,
    faults_left: u32,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The next burst begins at this time.
    Waiting(Time),
    Burst(Burst),
    /// These writes were sent after the faults had ended.
    Recovering(IndexSet<usize>),
}

#[derive(Clone, Debug)]
struct Burst {
    rules: Vec<RuleState>,
    /// The next cue of the clock, and the mean time between two.
    tick: Time,
    gap: Span,
    end: Time,
    faults_left: u64,
}

#[derive(Clone, Debug)]
struct RuleState {
    rule: Rule,
    /// The fault that waits for its delay.
    pending: Option<(Time, FaultKind)>,
    /// The index of its latest fault, and when that ends.
    latest: Option<(usize, Time)>,
}

impl Reactor {
    /// Returns `None` if the nemesis does not react with this seed. Without a `scope`, all nodes and links may have faults.
    pub fn new<N: Node>(
        nemesis: Option<&Nemesis>,
        setup: &Setup<N>,
        scope: Option<FaultScope>,
    ) -> Option<Reactor> {
        let nemesis = nemesis.filter(|nemesis| nemesis.reacts_with(setup.seed))?;
        let is_write = |phase, effect| phase == Phase::Storm && effect == ReadOrWrite::Changes;
        let has_writes = setup.operations.iter().any(|operation| is_write(operation.phase, operation.effect));
        let period = (setup.load_start + nemesis.delay, setup.storm_end);
        Reactor::draw(nemesis, setup.seed, &setup.members, scope, period, has_writes)
    }

    fn draw(
        nemesis: &Nemesis,
        seed: u64,
        members: &Members,
        scope: Option<FaultScope>,
        (start, storm_end): (Time, Time),
        has_writes: bool,
    ) -> Option<Reactor> {
        let (mut stream, unit) = (Key::new(seed, "reactive").stream(), nemesis.interval);
        let scope = scope.unwrap_or_else(|| FaultScope::all(members));
        let mut effects = nemesis.effects();
        effects.retain(|effect| *effect != Effect::Cut || !scope.links.is_empty());
        // Some seeds lack an effect, so that a frequent failure does not hide all others.
        stream.shuffle(&mut effects);
        let kept = effects.iter().skip(1).filter(|_| stream.below(4) > 0).count();
        effects.truncate(1 + kept);
        // A single kind of outage counts twice, because it may be quick or long.
        if let [outage] = Vec::from_iter(effects.iter().copied().filter(|effect| effect.is_outage()))[..] {
            effects.push(outage);
        }
        // Requests after the last fault reveal its damage.
        let calm =
            (storm_end.since(start.min(storm_end)).as_nanos() / 4).min(unit.as_nanos().saturating_mul(2));
        let first = members.iter().next().filter(|_| !effects.is_empty())?;
        Some(Reactor {
            stage: Stage::Waiting(start + TICK),
            stream,
            finder: CueFinder::new(members.id_count(), first),
            scope,
            members: members.iter().collect(),
            effects,
            unit,
            end: Time::from_nanos(storm_end.as_nanos() - calm),
            has_writes,
            faults_left: MAX_FAULTS,
        })
    }

    /// Returns when [`act`](Reactor::act) is due, or [`Time::MAX`]. That is later than the last event.
    pub(super) fn due(&self) -> Time {
        match &self.stage {
            Stage::Waiting(start) if *start < self.end && self.faults_left > 0 => *start,
            Stage::Waiting(_) | Stage::Recovering(_) => Time::MAX,
            Stage::Burst(burst) => {
                let pending = burst.rules.iter().filter_map(|state| Some(state.pending.as_ref()?.0));
                pending.fold(burst.tick.min(burst.end), Time::min)
            }
        }
    }

    pub(in crate::sim) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if now >= self.end {
            return;
        }
        for cue in self.finder.find(event).into_iter().flatten() {
            self.respond(now, cue);
        }
        let Stage::Recovering(writes) = &mut self.stage else { return };
        match *event {
            TraceEvent::Invoke(operation, .., ReadOrWrite::Changes) => _ = writes.insert(operation),
            TraceEvent::Response(operation, _, _, Ok(_)) if writes.contains(&operation) => {
                self.stage = Stage::Waiting(now + TICK);
            }
            _ => {}
        }
    }

    /// Lets each rule for this cue choose a fault.
    fn respond(&mut self, now: Time, cue: Cue) {
        let Stage::Burst(burst) = &mut self.stage else { return };
        for RuleState { rule, pending, latest } in
            burst.rules.iter_mut().filter(|state| state.rule.cue == cue.kind)
        {
            let is_busy = pending.is_some() || (!rule.moves && latest.is_some_and(|(_, end)| now < end));
            if !is_busy && burst.faults_left > 0 && self.stream.below(rule.one_in) == 0 {
                let at = now + draw_around(rule.delay, &mut self.stream);
                *pending = rule.to_fault(cue, self.finder.busiest(), &self.scope).map(|fault| (at, fault));
                burst.faults_left -= u64::from(pending.is_some());
            }
        }
    }

    /// Does what is due.
    pub(super) fn act(&mut self, now: Time, schedule: &mut FaultSchedule) {
        let Stage::Burst(burst) = &mut self.stage else {
            self.stage = Stage::Burst(self.draw_burst(now));
            return;
        };
        if now >= burst.end {
            self.stage = match self.has_writes {
                true => Stage::Recovering(IndexSet::default()),
                false => Stage::Waiting(now + self.unit),
            };
            return;
        }
        for RuleState { rule, pending, latest } in &mut burst.rules {
            let Some((_, fault)) = pending.take_if(|(at, _)| *at == now).filter(|_| self.faults_left > 0)
            else {
                continue;
            };
            let lasts = draw_around(rule.lasts, &mut self.stream).min(burst.end.since(now));
            let index = schedule.add_reaction(Fault { at: now, lasts: Some(lasts), fault });
            if let Some((earlier, _)) = latest.replace((index, now + lasts)) {
                schedule.end_reaction(earlier, now);
            }
            self.faults_left -= 1;
        }
        if burst.faults_left == 0 && burst.rules.iter().all(|state| state.pending.is_none()) {
            let last_end = burst.rules.iter().filter_map(|state| Some(state.latest?.1)).max();
            burst.end = last_end.unwrap_or(now).max(now + TICK);
        }
        if now == burst.tick {
            burst.tick = now + draw_around(burst.gap, &mut self.stream);
            let [node, peer] = [(); 2].map(|()| self.stream.pick_one(&self.members));
            self.respond(now, Cue { kind: CueKind::Clock, node, peer });
        }
    }

    /// Draws two to four rules. The first follows the clock, so that something happens that the others can respond to.
    fn draw_burst(&mut self, now: Time) -> Burst {
        use CueKind::{Clock, NewBusiest, RareMessage, Restart, Success, Sync};
        let cues: &[CueKind] = if self.members.len() > 1 {
            &[Sync, Success, Restart, RareMessage, NewBusiest]
        } else {
            &[Sync, Success, Restart]
        };
        let stream = &mut self.stream;
        let count = 2 + stream.below(3);
        let draw_rule = |index| {
            let cue = if index == 0 { Clock } else { stream.pick_one(cues) };
            RuleState { rule: Rule::draw(cue, &self.effects, self.unit, stream), pending: None, latest: None }
        };
        let rules = (0..count).map(draw_rule).collect();
        let gap = draw_share(self.unit, 0, 3, stream);
        let length = Span::from_nanos(self.unit.as_nanos().saturating_mul(BURST_UNITS));
        let first = draw_around(Span::from_nanos(gap.as_nanos() / 4), stream);
        Burst {
            rules,
            tick: now + first,
            gap,
            end: (now + length).min(self.end),
            faults_left: MAX_BURST_FAULTS,
        }
    }
}
