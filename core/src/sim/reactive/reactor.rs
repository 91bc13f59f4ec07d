//! Runs rules in rounds: a burst of faults, their end, and a wait until a write succeeds again.
//!
//! A burst is a storm or a chain. In a storm a few rules fire over and over, which finds failures that need
//! many faults. In a chain each rule fires once, after the one before, so a run tries many more rules on a
//! healthy cluster, with few restarts.
//!
//! A cluster that does not get there has no further faults, so the check of recovery finds it as it was.

use super::cues::{Cue, CueFinder, CueKind};
use super::rules::{Effect, Rule, draw_around, draw_share};
use super::steering::count_restarts;
use crate::base::hash::IndexSet;
use crate::base::id::{Members, NodeId};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::node::Node;
use crate::sim::fault::program::program_fault;
use crate::sim::fault::scope::FaultScope;
use crate::sim::fault::{Fault, FaultKind, Nemesis};
use crate::sim::faults::FaultSchedule;
use crate::sim::{Setup, TraceEvent};
use crate::workload::{Phase, ReadOrWrite};

const TICK: Span = Span::from_nanos(1);

/// Maximum length of a storm, in units, and its maximum number of faults.
const STORM_UNITS: u64 = 6;
const MAX_STORM_FAULTS: u64 = 48;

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
    restarts_left: u32,
    /// Whether the bursts of this run are chains.
    has_chains: bool,
    /// The kinds of cues so far. A chain waits only for these.
    known_cues: IndexSet<CueKind>,
    phase: RoundPhase,
}

#[derive(Clone, Debug)]
enum RoundPhase {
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
    /// The index of the only rule that may fire, if this is a chain.
    turn: Option<usize>,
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
    /// Returns `None` if the nemesis does not react with this seed.
    /// Without a `scope`, all nodes and links may have faults.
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
        let mut stream = Key::new(seed, "reactive").stream();
        let unit = nemesis.interval;
        let scope = scope.unwrap_or_else(|| FaultScope::all(members));
        let mut effects = nemesis.effects();
        effects.retain(|effect| *effect != Effect::Cut || !scope.links.is_empty());
        effects.retain(|effect| {
            *effect != Effect::Reset || scope.has_all_connections || !scope.links.is_empty()
        });

        // Some seeds lack an effect, so that a frequent failure does not hide all others.
        stream.shuffle(&mut effects);
        let kept = effects.iter().skip(1).filter(|_| stream.below(4) > 0).count();
        effects.truncate(1 + kept);

        // A single kind of outage counts twice, because it may be quick or long.
        if let [outage] = effects.iter().copied().filter(|effect| effect.is_outage()).collect::<Vec<_>>()[..]
        {
            effects.push(outage);
        }

        // Requests after the last fault reveal its damage.
        let calm =
            (storm_end.since(start.min(storm_end)).as_nanos() / 4).min(unit.as_nanos().saturating_mul(2));
        let first = members.iter().next().filter(|_| !effects.is_empty())?;

        // A limit on faults means that they are costly. Otherwise storms find more in a run.
        let has_chains = nemesis.max_faults.is_some() && Key::new(seed, "chains").stream().below(4) > 0;
        Some(Reactor {
            has_chains,
            known_cues: IndexSet::from_iter([CueKind::Clock, CueKind::Success]),
            phase: RoundPhase::Waiting(start + TICK),
            stream,
            finder: CueFinder::new(members.id_count(), first),
            scope,
            members: members.iter().collect(),
            effects,
            unit,
            end: Time::from_nanos(storm_end.as_nanos() - calm),
            has_writes,
            faults_left: MAX_FAULTS,
            restarts_left: u32::MAX,
        })
    }

    /// Lets the reactor take no more nodes down once it has restarted this many.
    pub fn limit_restarts(&mut self, count: u32) {
        self.restarts_left = count;
    }

    /// Returns when [`act`](Reactor::act) is due, or [`Time::MAX`]. That is later than the last event.
    pub(super) fn due(&self) -> Time {
        match &self.phase {
            RoundPhase::Waiting(start) if *start < self.end && self.faults_left > 0 => *start,
            RoundPhase::Waiting(_) | RoundPhase::Recovering(_) => Time::MAX,
            RoundPhase::Burst(burst) => {
                let pending = burst.rules.iter().filter_map(|state| Some(state.pending.as_ref()?.0));
                pending.fold(burst.tick.min(burst.end), Time::min)
            }
        }
    }

    pub(in crate::sim) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if now >= self.end {
            return;
        }

        for cue in self.finder.find(event).iter().flatten() {
            if self.has_chains {
                self.known_cues.insert(cue.kind);
            }
            self.respond(now, *cue);
        }

        let RoundPhase::Recovering(writes) = &mut self.phase else { return };
        match *event {
            TraceEvent::Invoke(operation, .., ReadOrWrite::Changes) => _ = writes.insert(operation),
            TraceEvent::Response(operation, _, _, Ok(_)) if writes.contains(&operation) => {
                self.phase = RoundPhase::Waiting(now + TICK);
            }
            _ => {}
        }
    }

    /// Lets each rule for this cue choose a fault.
    fn respond(&mut self, now: Time, cue: Cue) {
        let RoundPhase::Burst(burst) = &mut self.phase else { return };
        for (index, RuleState { rule, pending, latest }) in burst.rules.iter_mut().enumerate() {
            if rule.cue != cue.kind || burst.turn.is_some_and(|turn| turn != index) {
                continue;
            }

            let is_busy = pending.is_some() || (!rule.moves && latest.is_some_and(|(_, end)| now < end));
            if !is_busy && burst.faults_left > 0 && self.stream.below(rule.one_in) == 0 {
                let at = now + draw_around(rule.delay, &mut self.stream);
                *pending = rule
                    .to_fault(cue, self.finder.busiest(), &self.scope, &mut self.stream)
                    .map(|fault| (at, fault));
                burst.faults_left -= u64::from(pending.is_some());
            }
        }
    }

    /// Does what is due.
    pub(super) fn act(&mut self, now: Time, schedule: &mut FaultSchedule) {
        let RoundPhase::Burst(burst) = &mut self.phase else {
            if self.restarts_left == 0 {
                self.effects.retain(|effect| !effect.is_outage());
            }

            if self.effects.is_empty() {
                self.phase = RoundPhase::Waiting(Time::MAX);
                return;
            }

            self.phase =
                RoundPhase::Burst(if self.has_chains { self.draw_chain(now) } else { self.draw_storm(now) });
            return;
        };

        if now >= burst.end {
            self.phase = if self.has_writes {
                RoundPhase::Recovering(IndexSet::default())
            } else {
                RoundPhase::Waiting(now + self.unit)
            };
            return;
        }

        let rule_count = burst.rules.len();
        for RuleState { rule, pending, latest } in &mut burst.rules {
            let Some((_, fault)) = pending.take_if(|(at, _)| *at == now).filter(|_| self.faults_left > 0)
            else {
                continue;
            };
            if self.restarts_left == 0 && rule.is_outage() {
                continue;
            }

            self.restarts_left = self.restarts_left.saturating_sub(count_restarts(&fault));

            let limit = if burst.turn.is_some() { self.end } else { burst.end };
            let lasts = draw_around(rule.lasts, &mut self.stream).min(limit.since(now));

            // The hosts of programs learn the end of these faults when they begin, so no later fault may end
            // them.
            rule.moves &= !matches!(fault, FaultKind::CutClients(_) | program_fault!());
            let index = schedule.add_reaction(Fault { at: now, lasts: Some(lasts), fault });
            if let Some((earlier, _)) = latest.replace((index, now + lasts)) {
                schedule.end_reaction(earlier, now);
            }

            self.faults_left -= 1;
            if let Some(turn) = &mut burst.turn {
                // The next rule waits for its cue during this fault, and a while after it.
                let patience = Span::from_nanos(self.unit.as_nanos() / 4);
                let end = (now + lasts + patience).min(self.end);
                burst.end = if *turn == 0 { end } else { burst.end.max(end) };
                *turn += 1;

                let gap = Span::from_nanos(lasts.as_nanos() / 2 + patience.as_nanos() / 8);
                burst.tick =
                    if *turn < rule_count { now + draw_around(gap, &mut self.stream) } else { Time::MAX };
            }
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

    /// Draws two to four rules.
    /// The first follows the clock, so that something happens that the others can respond to.
    fn draw_storm(&mut self, now: Time) -> Burst {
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
        let length = Span::from_nanos(self.unit.as_nanos().saturating_mul(STORM_UNITS));
        let first = draw_around(Span::from_nanos(gap.as_nanos() / 4), stream);
        Burst {
            rules,
            tick: now + first,
            gap,
            end: (now + length).min(self.end),
            faults_left: MAX_STORM_FAULTS,
            turn: None,
        }
    }

    /// Draws one to four rules.
    /// Most failures need at most three events, and one of them at a bad moment (Yuan et al., OSDI 2014).
    fn draw_chain(&mut self, now: Time) -> Burst {
        use CueKind::{NewBusiest, Restart};
        let stream = &mut self.stream;
        let mut rules = Vec::<RuleState>::new();
        for _ in 0..stream.pick_one(&[1, 2, 2, 3, 3, 4]) {
            // These two follow from earlier faults.
            let mut cues: Vec<_> =
                self.known_cues.iter().copied().filter(|cue| ![Restart, NewBusiest].contains(cue)).collect();
            if let Some(latest) = rules.last() {
                cues.extend((self.members.len() > 1).then_some(NewBusiest));
                cues.extend(latest.rule.is_outage().then_some([Restart; 2]).into_iter().flatten());
            }

            let rule = Rule::draw_step(stream.pick_one(&cues), &self.effects, &self.scope, self.unit, stream);
            rules.push(RuleState { rule, pending: None, latest: None });
        }

        let gap = Span::from_nanos(self.unit.as_nanos() / 16);
        Burst {
            faults_left: rules.len() as u64,
            rules,
            tick: now + draw_around(gap, stream),
            gap,
            end: (now + self.unit).min(self.end),
            turn: Some(0),
        }
    }
}
