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
use crate::sim::active_faults::FaultSchedule;
use crate::sim::fault::program::program_fault;
use crate::sim::fault::scope::FaultScope;
use crate::sim::fault::{Fault, FaultKind, Nemesis};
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
    pending: Option<PendingFault>,
    latest: Option<LatestFault>,
}

#[derive(Clone, Debug)]
struct PendingFault {
    at: Time,
    fault: FaultKind,
}

/// The fault that a rule has begun last.
#[derive(Clone, Copy, Debug)]
struct LatestFault {
    /// Its index in the schedule.
    index: usize,
    end: Time,
}

impl RuleState {
    fn new(rule: Rule) -> RuleState {
        RuleState { rule, pending: None, latest: None }
    }

    /// Returns whether the rule ignores cues now.
    /// It does while its next fault waits for its delay, and while its latest fault lasts, unless the rule
    /// `moves`.
    fn is_busy(&self, now: Time) -> bool {
        let has_active_fault = self.latest.is_some_and(|latest| now < latest.end);
        self.pending.is_some() || (has_active_fault && !self.rule.moves)
    }
}

impl Burst {
    /// Returns the time of the next fault, of the next cue of the clock, or of the end.
    fn due(&self) -> Time {
        let mut due = self.tick.min(self.end);
        for state in &self.rules {
            if let Some(pending) = &state.pending {
                due = due.min(pending.at);
            }
        }
        due
    }

    /// Moves the end of the burst to the end of its last fault, once it has no faults left to begin.
    fn end_if_exhausted(&mut self, now: Time) {
        if self.faults_left > 0 || self.rules.iter().any(|state| state.pending.is_some()) {
            return;
        }
        let latest_faults = self.rules.iter().filter_map(|state| state.latest);
        let last_end = latest_faults.map(|latest| latest.end).max();
        self.end = last_end.unwrap_or(now).max(now + TICK);
    }
}

impl Reactor {
    /// Creates the reactor of a run.
    /// Returns `None` if the nemesis does not react with this seed, or has no effect in the scope. Without a
    /// `scope`, all nodes and links may have faults.
    pub fn new<N: Node>(
        nemesis: Option<&Nemesis>,
        setup: &Setup<N>,
        scope: Option<FaultScope>,
    ) -> Option<Reactor> {
        let nemesis = nemesis.filter(|nemesis| nemesis.reacts_with(setup.seed))?;
        let has_writes = setup
            .operations
            .iter()
            .any(|operation| operation.phase == Phase::Storm && operation.effect == ReadOrWrite::Changes);
        let period = (setup.load_start + nemesis.delay, setup.storm_end);
        Reactor::draw(nemesis, setup.seed, &setup.members, scope, period, has_writes)
    }

    /// Draws the settings of a reactor whose faults lie between `start` and `storm_end`.
    /// `has_writes` says whether clients write in that time. Returns `None` if the scope allows none of the
    /// nemesis's effects, or the cluster has no members.
    fn draw(
        nemesis: &Nemesis,
        seed: u64,
        members: &Members,
        scope: Option<FaultScope>,
        (start, storm_end): (Time, Time),
        has_writes: bool,
    ) -> Option<Reactor> {
        let mut stream = Key::new(seed, "reactive").stream();
        // The durations of bursts and faults are multiples or shares of this unit.
        let unit = nemesis.interval;
        let scope = scope.unwrap_or_else(|| FaultScope::all(members));
        let effects = draw_effects(nemesis, &scope, &mut stream);
        if effects.is_empty() {
            return None;
        }

        /// Draws the effects that the rules of one run choose from.
        fn draw_effects(nemesis: &Nemesis, scope: &FaultScope, stream: &mut Stream) -> Vec<Effect> {
            let has_links = !scope.links.is_empty();
            let mut effects = nemesis.effects();
            effects.retain(|effect| match effect {
                Effect::Cut => has_links,
                Effect::Reset => has_links || scope.has_all_connections,
                _ => true,
            });

            // Keep one effect, and each further one with a chance of 3 in 4. Some seeds thus lack an effect,
            // so that a frequent failure does not hide all others.
            stream.shuffle(&mut effects);
            let mut kept_count = 1;
            for _ in 1..effects.len() {
                if stream.below(4) > 0 {
                    kept_count += 1;
                }
            }
            effects.truncate(kept_count);

            // If exactly one effect is an outage, list it twice, so that rules pick it twice as often. It
            // stands for two kinds of faults: quick outages and long ones.
            let outages: Vec<Effect> = effects.iter().copied().filter(|effect| effect.is_outage()).collect();
            if let [outage] = outages[..] {
                effects.push(outage);
            }
            effects
        }
        let first = members.iter().next()?;

        // The storm ends with a time without faults, because requests after the last fault reveal its damage.
        let storm_nanos = storm_end.since(start.min(storm_end)).as_nanos();
        let calm_nanos = (storm_nanos / 4).min(unit.as_nanos().saturating_mul(2));

        // A limit on faults means that they are costly, so three in four seeds then use chains, which need
        // few faults. Otherwise bursts of many faults find more in a run.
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
            end: Time::from_nanos(storm_end.as_nanos() - calm_nanos),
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
            RoundPhase::Burst(burst) => burst.due(),
        }
    }

    /// Responds to the cues of an event, and notices when the cluster has recovered.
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

        // The cluster has recovered when a write succeeds that was sent after the burst.
        let RoundPhase::Recovering(writes) = &mut self.phase else { return };
        match *event {
            TraceEvent::Invoke(operation, .., ReadOrWrite::Changes) => {
                writes.insert(operation);
            }
            TraceEvent::Response(operation, _, _, Ok(_)) if writes.contains(&operation) => {
                self.phase = RoundPhase::Waiting(now + TICK);
            }
            _ => {}
        }
    }

    /// Lets each rule that waits for this kind of cue choose a fault, with a chance of one in `one_in`.
    /// The fault stays pending until the rule's delay has passed. In a chain, only the rule whose turn it is
    /// responds.
    fn respond(&mut self, now: Time, cue: Cue) {
        let RoundPhase::Burst(burst) = &mut self.phase else { return };
        for (index, state) in burst.rules.iter_mut().enumerate() {
            let rule = &state.rule;
            let has_turn = burst.turn.is_none_or(|turn| turn == index);
            if rule.cue != cue.kind || !has_turn || state.is_busy(now) || burst.faults_left == 0 {
                continue;
            }
            if self.stream.below(rule.one_in) != 0 {
                continue;
            }

            let at = now + draw_around(rule.delay, &mut self.stream);
            if let Some(fault) = rule.to_fault(cue, self.finder.busiest(), &self.scope, &mut self.stream) {
                state.pending = Some(PendingFault { at, fault });
                burst.faults_left -= 1;
            }
        }
    }

    /// Does what is due: begins a burst, ends it, or begins its pending faults and gives the cue of the
    /// clock.
    pub(super) fn act(&mut self, now: Time, schedule: &mut FaultSchedule) {
        match &self.phase {
            RoundPhase::Waiting(_) | RoundPhase::Recovering(_) => self.begin_burst(now),
            RoundPhase::Burst(burst) if now >= burst.end => self.end_burst(now),
            RoundPhase::Burst(burst) => {
                for rule_index in 0..burst.rules.len() {
                    self.begin_due_fault(rule_index, now, schedule);
                }
                self.continue_burst(now);
            }
        }
    }

    /// Begins a chain or a storm, without outages if no restarts are left.
    /// If no effect remains, the reactor waits forever.
    fn begin_burst(&mut self, now: Time) {
        if self.restarts_left == 0 {
            self.effects.retain(|effect| !effect.is_outage());
        }

        self.phase = if self.effects.is_empty() {
            RoundPhase::Waiting(Time::MAX)
        } else if self.has_chains {
            RoundPhase::Burst(self.draw_chain(now))
        } else {
            RoundPhase::Burst(self.draw_storm(now))
        };
    }

    /// Ends the burst. The next one waits for a successful write, or for one unit if clients do not write.
    fn end_burst(&mut self, now: Time) {
        self.phase = if self.has_writes {
            RoundPhase::Recovering(IndexSet::default())
        } else {
            RoundPhase::Waiting(now + self.unit)
        };
    }

    /// Begins the pending fault of a rule if it is due, or discards it if the limits of the run forbid it.
    /// The new fault ends the rule's previous fault, if that still lasts. In a chain, the next rule gets its
    /// turn.
    fn begin_due_fault(&mut self, rule_index: usize, now: Time, schedule: &mut FaultSchedule) {
        let RoundPhase::Burst(burst) = &mut self.phase else { return };
        let RuleState { rule, pending, latest } = &mut burst.rules[rule_index];
        let Some(PendingFault { fault, .. }) = pending.take_if(|pending| pending.at == now) else { return };
        if self.faults_left == 0 || (self.restarts_left == 0 && rule.is_outage()) {
            return;
        }
        self.faults_left -= 1;
        self.restarts_left = self.restarts_left.saturating_sub(count_restarts(&fault));

        // The hosts of programs are told the end of such a fault when it begins, so it must not end early. A
        // rule that does not move ignores cues while its fault lasts, so `end_reaction` below has no effect.
        if matches!(fault, FaultKind::CutClients(_) | program_fault!()) {
            rule.moves = false;
        }

        // A fault of a chain may outlast the burst, because `pass_turn` then extends the burst.
        let is_chain = burst.turn.is_some();
        let latest_end = if is_chain { self.end } else { burst.end };
        let lasts = draw_around(rule.lasts, &mut self.stream).min(latest_end.since(now));
        let index = schedule.add_reaction(Fault { at: now, lasts: Some(lasts), fault });
        if let Some(earlier) = latest.replace(LatestFault { index, end: now + lasts }) {
            schedule.end_reaction(earlier.index, now);
        }

        self.pass_turn(now, lasts);
    }

    /// In a chain, gives the turn to the next rule, after a fault of length `lasts` has begun.
    fn pass_turn(&mut self, now: Time, lasts: Span) {
        let RoundPhase::Burst(burst) = &mut self.phase else { return };
        let Some(turn) = burst.turn else { return };
        let next_turn = turn + 1;
        burst.turn = Some(next_turn);

        // The next rule waits for its cue during this fault, and a while after it.
        let patience = Span::from_nanos(self.unit.as_nanos() / 4);
        let end = (now + lasts + patience).min(self.end);
        // The first fault replaces the provisional end of the burst, and later faults only extend it.
        burst.end = if turn == 0 { end } else { burst.end.max(end) };

        // In case the next rule waits for the clock, give that cue at a random time during this fault or
        // shortly after it.
        burst.tick = if next_turn < burst.rules.len() {
            // The mean delay is the middle of a period that covers the fault and a quarter of `patience`.
            let gap = Span::from_nanos(lasts.as_nanos() / 2 + patience.as_nanos() / 8);
            now + draw_around(gap, &mut self.stream)
        } else {
            Time::MAX
        };
    }

    /// Updates the end of the burst, and responds to the cue of the clock if that is due.
    fn continue_burst(&mut self, now: Time) {
        let RoundPhase::Burst(burst) = &mut self.phase else { return };
        burst.end_if_exhausted(now);

        if now == burst.tick {
            burst.tick = now + draw_around(burst.gap, &mut self.stream);
            let node = self.stream.pick_one(&self.members);
            let peer = self.stream.pick_one(&self.members);
            self.respond(now, Cue { kind: CueKind::Clock, node, peer });
        }
    }

    /// Draws a storm: a burst of two to four rules that fire over and over.
    /// The first rule follows the clock, so that something happens that the others can respond to.
    fn draw_storm(&mut self, now: Time) -> Burst {
        use CueKind::{Clock, NewBusiest, RareMessage, Restart, Success, Sync};
        let cues: &[CueKind] = if self.members.len() > 1 {
            &[Sync, Success, Restart, RareMessage, NewBusiest]
        } else {
            &[Sync, Success, Restart]
        };

        let stream = &mut self.stream;
        let count = 2 + stream.below(3);
        let mut rules = Vec::new();
        for index in 0..count {
            let cue = if index == 0 { Clock } else { stream.pick_one(cues) };
            rules.push(RuleState::new(Rule::draw(cue, &self.effects, self.unit, stream)));
        }

        let gap = draw_share(self.unit, 0, 3, stream);
        let length = Span::from_nanos(self.unit.as_nanos().saturating_mul(STORM_UNITS));
        let first_delay = draw_around(Span::from_nanos(gap.as_nanos() / 4), stream);
        Burst {
            rules,
            tick: now + first_delay,
            gap,
            end: (now + length).min(self.end),
            faults_left: MAX_STORM_FAULTS,
            turn: None,
        }
    }

    /// Draws a chain: a burst of one to four rules that fire once each, in order.
    /// Most failures need at most three events, and one of them at a bad moment (Yuan et al., OSDI 2014).
    fn draw_chain(&mut self, now: Time) -> Burst {
        use CueKind::{NewBusiest, Restart};
        let stream = &mut self.stream;
        let mut rules = Vec::<RuleState>::new();
        for _ in 0..stream.pick_one(&[1, 2, 2, 3, 3, 4]) {
            // A rule waits for a kind of cue that this run has shown. `Restart` and `NewBusiest` result from
            // earlier faults, so they are added only for later rules.
            let mut cues: Vec<_> =
                self.known_cues.iter().copied().filter(|cue| ![Restart, NewBusiest].contains(cue)).collect();
            if let Some(previous) = rules.last() {
                if self.members.len() > 1 {
                    cues.push(NewBusiest);
                }
                if previous.rule.is_outage() {
                    // A restart is twice as likely as each other cue.
                    cues.extend([Restart, Restart]);
                }
            }

            let cue = stream.pick_one(&cues);
            let rule = Rule::draw_step(cue, &self.effects, &self.scope, self.unit, stream);
            rules.push(RuleState::new(rule));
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
