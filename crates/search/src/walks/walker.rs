//! One walk: chooses the steps at which it takes a *turn*. A turn may end each active fault, and makes one
//! [`Move`]. It knows no node type.

use std::sync::{Arc, Mutex};

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::late_messages::{LateChoice, LatePlan};
use rumormill_engine::sim::script::scale;
use rumormill_engine::sim::stepping::{HandledStep, PacketContent, SentCount};
use rumormill_harness::thread_pool::lock;

use super::cluster::WalkedCluster;
use super::habits::Habits;
use super::moves::{Ending, MIN_VOTERS, Move, Targets, draw_background, draw_race_background};
use super::rarity::Rarity;
use super::size::{IdleCost, WalkSize};
use super::style::{Style, draw_share};
use super::traffic::{Exchange, LeaderSign, Traffic};
use super::{Walk, Walks};
use crate::shrink::times::round_up;

mod leader_changes;
mod leaders;
mod races;
mod stretches;

use races::Succession;

/// The time without faults that a scenario gains at its end, as a share of its stretches.
/// Nodes that have backed off during an outage need it.
const RECOVERY_SHARE: f64 = 0.125;

/// The unit to which the end of a load is rounded up if it follows the last fault soon, in milliseconds.
const END_UNIT_MILLIS: u64 = 100;

/// The greatest probability of a turn after a step. Otherwise a rare step would never go undisturbed.
const MAX_TURN_CHANCE: f64 = 0.7;

/// The number of further requests among which one for the node of a turn is looked for.
const REQUEST_LOOKAHEAD: usize = 64;

/// The greatest delay of a request, in nanoseconds. In a scenario, a request precedes the other events of its
/// instant, but here it would follow them. So it must not meet the times of constant latencies and timers.
const MAX_REQUEST_JITTER_NANOS: u64 = 20_000;

/// The number of steps from which nodes without requests and faults count as talking.
const IDLE_TALK_STEPS: usize = 40;

const INSTANT: Span = Span::from_nanos(1);

/// What chooses the turns of a walk.
pub(super) enum Guide<'a> {
    /// They are drawn, and mostly follow rare steps. There are at most so many.
    Rarity { rarity: &'a mut Rarity, max_turns: usize },
    /// They are those of an earlier walk with the same key.
    Recipe(&'a Recipe),
    /// There are none, and no requests either. That shows whether the nodes talk anyway.
    Idle,
}

/// What repeats a walk, also after parts of it were removed.
#[derive(Clone, Debug)]
pub(super) struct Recipe {
    pub(super) key: Key,
    pub(super) turns: Vec<Turn>,
    /// It lists the messages. `None` if no message is late.
    pub(super) late_messages: Option<LatePlan>,
    /// Whether faults may last for the whole walk.
    pub(super) has_background: bool,
}

/// A turn in a form that can be taken again after earlier ones were removed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Turn {
    pub(super) cue: Cue,
    /// The time since the turn before.
    pub(super) wait: Span,
    /// All its choices are drawn from this.
    pub(super) key: u64,
    pub(super) kind: TurnKind,
}

/// Whether a [stretch](stretches) follows the move of a turn, or a [failover](Course::fail_over), a
/// [leader change](leader_changes), a restart or a turn of a [race](races) replaces it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TurnKind {
    Short,
    Stretched,
    Failover,
    LeaderChange,
    Restart,
    /// The node of the step restarts.
    SenderRestart,
    /// The node of the step is taken away.
    LeaderRemoval,
}

/// What a turn has followed.
#[derive(Clone, Copy, Debug)]
pub(super) enum Cue {
    /// A step, before which so many equal ones had no turn.
    Step { step: HandledStep, skipped_count: usize },
    /// A time without a turn.
    Silence,
    /// The time for a request, which is then all that happens.
    Request,
}

/// A fault that has not ended.
struct ActiveFault {
    /// Its index in the walk, and in the simulator.
    index: usize,
    scheduled: usize,
    /// `None` if it lasts for the whole walk.
    cause: Option<Move>,
    key: u64,
}

/// A walk in progress.
pub struct Walker<'a> {
    guide: Guide<'a>,
    course: Course<'a>,
}

/// The part of a walk that does not depend on its guide.
struct Course<'a> {
    walks: &'a Walks,
    style: Style,
    key: Key,
    /// The watchdog reads it if a handler does not return.
    walk: Arc<Mutex<Walk>>,
    turns: Vec<Turn>,
    /// The steps since the last turn.
    steps: Vec<HandledStep>,
    /// The replica that has last sent several messages at once, other than packets.
    multicaster: Option<NodeId>,
    succession: Succession,
    traffic: Traffic,
    /// The data between replicas that the last step has received, if any.
    exchange: Option<Exchange>,
    /// The time that recent failovers have taken, and whether each absent leader has had a successor.
    failover: Span,
    expects_successor: bool,
    active: Vec<ActiveFault>,
    /// The indices of the requests that may still be sent, the next one last.
    unsent: Vec<usize>,
    /// The last instant that has been used, and that of the last turn.
    clock: Time,
    last_turn: Time,
    /// The time that its stretches have taken.
    stretched: Span,
}

impl<'a> Walker<'a> {
    pub(super) fn new(walks: &'a Walks, key: Key, guide: Guide<'a>) -> Walker<'a> {
        let mut style = Style::draw(walks, &mut key.stream());
        match &guide {
            Guide::Rarity { .. } => {}
            Guide::Recipe(recipe) => {
                style.late_messages.clone_from(&recipe.late_messages);
                style.has_background = recipe.has_background;
            }
            Guide::Idle => style = style.into_idle(walks),
        }

        let max_stretched =
            if style.stretch_steps.is_empty() { Span::ZERO } else { stretches::MAX_STRETCHED };
        let walk = Walk { storm_end: to_storm_end(walks, max_stretched), ..Walk::default() };
        let course = Course {
            walks,
            failover: style.leader_changes.as_ref().map_or(walks.unit, |plan| plan.failover),
            style,
            key,
            walk: Arc::new(Mutex::new(walk)),
            turns: Vec::new(),
            steps: Vec::new(),
            multicaster: None,
            succession: Succession::default(),
            traffic: Traffic::default(),
            exchange: None,
            expects_successor: walks.replicas.len() >= MIN_VOTERS,
            active: Vec::new(),
            unsent: Vec::new(),
            clock: Time::ZERO,
            last_turn: Time::ZERO,
            stretched: Span::ZERO,
        };
        Walker { guide, course }
    }

    pub(super) fn unit(&self) -> Span {
        self.course.walks.unit
    }

    pub(super) fn habits(&self) -> Habits {
        self.course.walks.habits
    }

    /// Returns the end of the walk's load. Until the walk has run, that is the latest possible one.
    pub(crate) fn storm_end(&self) -> Time {
        lock(&self.course.walk).storm_end
    }

    /// Returns the plan of its late messages, and the time from which it applies.
    pub(super) fn late_messages(&self) -> Option<(LatePlan, Time)> {
        Some((self.course.style.late_messages.clone()?, self.course.style.start))
    }

    pub(crate) fn share_walk(&self) -> Arc<Mutex<Walk>> {
        Arc::clone(&self.course.walk)
    }

    /// Takes all turns, and then ends all faults. Returns the time at which they end.
    pub(super) fn run(&mut self, cluster: &mut dyn WalkedCluster) -> Time {
        let course = &mut self.course;
        course.begin(cluster);
        match (&mut self.guide, course.style.leader_changes.clone()) {
            (Guide::Idle, _) => course.watch_idle_nodes(cluster),
            (Guide::Rarity { rarity, max_turns }, None) => course.draw_turns(rarity, *max_turns, cluster),
            (Guide::Recipe(recipe), None) => {
                course.repeat_turns(&recipe.turns, cluster);
                course.run_after_last_turn(recipe.turns.len(), cluster);
            }
            (Guide::Rarity { max_turns, .. }, Some(plan)) => {
                let turns = course.draw_leader_changes(plan.turn_count.min(*max_turns));
                course.run_leader_changes(&plan, &turns, cluster);
            }
            (Guide::Recipe(recipe), Some(plan)) => course.run_leader_changes(&plan, &recipe.turns, cluster),
        }
        lock(&course.walk).has_packets = course.traffic.has_replica_data();
        lock(&course.walk).has_final_reads = cluster.has_final_reads();

        let end = course.next_instant(cluster);
        course.end_faults(end, cluster, &|_| true);
        cluster.end_late_messages(end);

        lock(&course.walk).storm_end = course.choose_storm_end(end);
        end
    }

    pub(super) fn finish(self) -> (Walk, Recipe) {
        let Course { walk, key, turns, style, .. } = self.course;
        let walk = std::mem::take(&mut *lock(&walk));
        let late_messages = match style.late_messages {
            Some(plan) if !walk.deviations.is_empty() => {
                Some(LatePlan { choice: LateChoice::Listed(walk.late_places.clone()), ..plan })
            }
            Some(_) | None => None,
        };
        (walk, Recipe { key, turns, late_messages, has_background: style.has_background })
    }
}

/// Returns the end of the load of a walk whose stretches take this long.
fn to_storm_end(walks: &Walks, stretched: Span) -> Time {
    walks.storm_end + Span::from_secs((stretched.as_secs_f64() * (1.0 + RECOVERY_SHARE)).ceil() as u64)
}

/// Draws one of the restarts among these moves, if there are any.
fn draw_restart(moves: &[Move], stream: &mut Stream) -> Option<Move> {
    let restarts: Vec<Move> = moves.iter().copied().filter(|allowed| allowed.is_restart()).collect();
    if restarts.is_empty() { None } else { Some(stream.pick_one(&restarts)) }
}

impl Course<'_> {
    /// Sends only requests until faults may begin, then begins the faults that last for the whole walk.
    fn begin(&mut self, cluster: &mut dyn WalkedCluster) {
        let stream = &mut self.key.with(1).stream();
        self.traffic = Traffic::new(self.list_voters(cluster));
        self.unsent = self.draw_unsent_requests(cluster, stream);

        self.clock = Time::ZERO + self.walks.scenario.warmup;
        loop {
            self.clock = self.style.start.min(self.clock + stream.exponential(self.style.request_gap));
            while cluster.next_step(self.clock).is_some() {}
            if self.clock == self.style.start || cluster.is_broken() {
                break;
            }
            self.send_request(None, cluster, stream);
        }

        self.last_turn = self.next_instant(cluster);
        if self.style.has_background {
            self.begin_background(cluster, stream);
        }
    }

    /// Returns the indices of the requests that the walk may send, the next one last. Spare nodes get none.
    fn draw_unsent_requests(&self, cluster: &dyn WalkedCluster, stream: &mut Stream) -> Vec<usize> {
        // The walks of a batch share their requests, so half of them begin further on in the list.
        // A flood may need all of them.
        let requests = cluster.drawn_requests();
        let skips = stream.below(2) > 0 && self.walks.size != WalkSize::Loaded;
        let first = if skips { stream.below(1 + requests.len() as u64 / 2) as usize } else { 0 };

        let mut unsent: Vec<usize> = (first..requests.len()).rev().collect();
        let spare_nodes = &self.style.spare_nodes;
        if !spare_nodes.is_empty() {
            unsent.retain(|index| !spare_nodes.contains(requests[*index].node));
        }
        unsent
    }

    /// Begins the faults that last for the whole walk, and crashes the spare nodes.
    fn begin_background(&mut self, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let faults = match self.style.race {
            Some(_) => draw_race_background(self.walks, stream).into_iter().collect(),
            None => draw_background(self.walks, stream),
        };
        for fault in faults {
            self.begin_fault(self.last_turn, fault, None, 0, cluster);
        }
        if !self.style.spare_nodes.is_empty() {
            let crash = FaultKind::Crash(self.style.spare_nodes.clone());
            self.begin_fault(self.last_turn, crash, None, 0, cluster);
        }
    }

    /// Runs the cluster until it has made a few dozen steps, and notes whether it has.
    fn watch_idle_nodes(&mut self, cluster: &mut dyn WalkedCluster) {
        while self.steps.len() < IDLE_TALK_STEPS && self.next_step(self.period_end(), cluster).is_some() {}
        lock(&self.walk).has_idle_talk = self.steps.len() == IDLE_TALK_STEPS && self.multicaster.is_some();
    }

    /// Runs the cluster and takes turns at random, up to `max_turns` and the style's number of steps.
    ///
    /// A turn follows a step with a probability that grows with the step's rarity. A turn is also forced if
    /// none has been taken for about `patience`. Requests have turns of their own, at random intervals.
    fn draw_turns(&mut self, rarity: &mut Rarity, max_turns: usize, cluster: &mut dyn WalkedCluster) {
        let Style { step_count, turn_chance, request_gap, patience, .. } = self.style;
        let stream = &mut self.key.with(2).stream();
        let mut next_request = self.clock + scale(request_gap, draw_share(stream));
        // A load has room for only a few long outages, so the first one begins soon.
        let first_wait = if self.style.has_clock_jumps { self.walks.unit } else { patience };
        let mut forced_turn = self.clock + first_wait;
        let mut stretch_steps = self.style.stretch_steps.clone();

        for number in 0..step_count {
            let deadline = next_request.min(forced_turn);
            let step = self.next_step(deadline, cluster);
            if self.is_over(cluster) || self.turns.len() >= max_turns {
                break;
            }

            // The last failover must still fit into the period.
            if self.style.has_failover && self.clock + self.failover_length() >= self.period_end() {
                break;
            }

            if let Some(step) = step
                && let Some(kind) = self.choose_race_turn(step, stream)
            {
                self.take_turn(self.to_cue(step), stream.next_word(), kind, cluster);
                if kind != TurnKind::SenderRestart {
                    forced_turn = self.clock + patience;
                }
                continue;
            }

            let cue = match step {
                Some(_) if turn_chance == 0.0 => continue,
                Some(step) => {
                    let chance = MAX_TURN_CHANCE.min(turn_chance * rarity.weigh(step.kind));
                    let has_turn = draw_share(stream) < chance;
                    if !has_turn {
                        continue;
                    }
                    self.to_cue(step)
                }
                None if deadline == next_request => Cue::Request,
                None => Cue::Silence,
            };

            let is_request = matches!(cue, Cue::Request);
            let is_stretched = !is_request && stretch_steps.pop_if(|first| *first <= number).is_some();
            let kind = if is_stretched { TurnKind::Stretched } else { TurnKind::Short };
            self.take_turn(cue, stream.next_word(), kind, cluster);

            if is_request || next_request < self.clock {
                next_request = self.clock + stream.exponential(request_gap);
            }
            if !is_request {
                forced_turn = self.clock + scale(patience, 0.5 + draw_share(stream));
            }
        }

        // A stretch whose step has not come is made up for.
        if !stretch_steps.is_empty() && !cluster.is_broken() {
            self.take_turn(Cue::Silence, stream.next_word(), TurnKind::Stretched, cluster);
        }
        self.take_last_turns(cluster, stream);
    }

    /// Ends the walk with a failover and with a restart, as far as its style has them.
    fn take_last_turns(&mut self, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        if self.style.has_failover && !self.is_over(cluster) {
            self.take_turn(Cue::Silence, stream.next_word(), TurnKind::Failover, cluster);
        }
        if self.style.has_last_restart && !cluster.is_broken() {
            self.take_turn(Cue::Silence, stream.next_word(), TurnKind::Restart, cluster);
        }
    }

    /// Repeats the turns of an earlier walk, each after the same step or the same wait as before.
    /// If the step of a turn does not come, the turn is taken at a deadline instead.
    fn repeat_turns(&mut self, turns: &[Turn], cluster: &mut dyn WalkedCluster) {
        for turn in turns {
            let mut cue = turn.cue;
            let mut deadline = self.last_turn + turn.wait;
            // Without some earlier turns the step may come later, so it gets more than twice its old wait.
            if matches!(cue, Cue::Step { .. }) {
                deadline = deadline + turn.wait + scale(self.walks.unit, 0.3);
            }

            // The turn follows the awaited step, once `skipped_count` equal steps have passed without a turn.
            while let Some(step) = self.next_step(deadline, cluster) {
                if let Cue::Step { step: awaited, skipped_count } = cue
                    && awaited == step
                    && self.count_steps(step) > skipped_count
                {
                    cue = self.to_cue(step);
                    break;
                }
            }

            // A stretch adds its own time and a restart needs none, so these may come after the period.
            let needs_time = !matches!(turn.kind, TurnKind::Stretched | TurnKind::Restart);
            if !self.is_over(cluster) || (!needs_time && !cluster.is_broken()) {
                self.take_turn(cue, turn.key, turn.kind, cluster);
            }
        }
    }

    /// Runs the cluster for up to a unit after the last of so many repeated turns, so that it can take
    /// effect.
    fn run_after_last_turn(&mut self, turn_count: usize, cluster: &mut dyn WalkedCluster) {
        let share = draw_share(&mut self.key.with(turn_count as u64).stream());
        let deadline = self.clock + scale(self.walks.unit, share);
        while self.next_step(deadline, cluster).is_some() {}
    }

    /// Returns the end of the load of a walk whose faults have ended at this time.
    /// If idle time is costly, the load ends as soon as the nodes have had time to recover.
    fn choose_storm_end(&self, faults_end: Time) -> Time {
        let planned_end = to_storm_end(self.walks, self.stretched);
        match self.walks.idle_cost {
            IdleCost::Low => planned_end,
            IdleCost::High => {
                let recovery_time = self.walks.unit + scale(self.stretched, RECOVERY_SHARE);
                planned_end.min(round_up(faults_end + recovery_time, END_UNIT_MILLIS))
            }
        }
    }

    fn is_over(&self, cluster: &dyn WalkedCluster) -> bool {
        cluster.is_broken() || self.clock >= self.period_end()
    }

    fn period_end(&self) -> Time {
        self.walks.period.end + self.stretched
    }

    /// Returns the next step, or `None` at the deadline or the end of the period, or for a broken cluster.
    ///
    /// Records the step. Without a step, the clock advances to the deadline.
    fn next_step(&mut self, deadline: Time, cluster: &mut dyn WalkedCluster) -> Option<HandledStep> {
        let deadline = deadline.min(self.period_end());
        let step = cluster.next_step(deadline);
        if let Some(step) = step {
            self.record_step(step, cluster.now());
        } else if !cluster.is_broken() {
            self.clock = self.clock.max(deadline);
        }

        // A pause that awaits a timer ends when one fires, or at the deadline.
        let is_awaiting = |fault: &ActiveFault| fault.cause == Some(Move::AwaitTimer);
        if step.is_none_or(|step| step.is_timer) && self.active.iter().any(is_awaiting) {
            let at = self.next_instant(cluster);
            self.end_faults(at, cluster, &is_awaiting);
        }
        step
    }

    /// Records a step, and what it shows about the leader and about the use of files.
    fn record_step(&mut self, step: HandledStep, now: Time) {
        self.steps.push(step);
        self.exchange = None;
        match step.packet {
            Some(PacketContent::Data) => self.exchange = self.traffic.add(step.sender, step.node, now),
            None if step.sent == SentCount::Several
                && self.walks.replicas.binary_search(&step.node).is_ok() =>
            {
                self.multicaster = Some(step.node)
            }
            Some(PacketContent::Control) | None => {}
        }
        if step.uses_files {
            lock(&self.walk).last_file_user = Some(step.node);
        }
    }

    /// Returns the node that seems to lead. In many protocols no other serves requests.
    fn find_leader(&self) -> Option<NodeId> {
        self.traffic.find_leader(LeaderSign::Busiest).or(self.multicaster)
    }

    /// Returns how often a step has happened since the last turn.
    fn count_steps(&self, step: HandledStep) -> usize {
        self.steps.iter().filter(|earlier| **earlier == step).count()
    }

    /// Returns the node that should get requests, if this walk prefers the leader and knows one.
    fn preferred_node(&self) -> Option<NodeId> {
        if self.style.asks_leader { self.find_leader() } else { None }
    }

    /// Returns the cue for a turn after `step`, which must be the step that was recorded last.
    fn to_cue(&self, step: HandledStep) -> Cue {
        Cue::Step { step, skipped_count: self.count_steps(step) - 1 }
    }

    /// Advances the clock to an instant after all events so far, and returns it.
    /// A fault at that instant then follows the same events when the walk is repeated as a scenario.
    fn next_instant(&mut self, cluster: &dyn WalkedCluster) -> Time {
        self.clock = self.clock.max(cluster.now()) + INSTANT;
        self.clock
    }

    /// Takes a turn of this kind, and records it for later repeats. All its choices are drawn from `key`.
    /// With `Cue::Request`, the turn only sends requests.
    fn take_turn(&mut self, cue: Cue, key: u64, kind: TurnKind, cluster: &mut dyn WalkedCluster) {
        let at = self.next_instant(cluster);
        self.turns.push(Turn { cue, wait: at.since(self.last_turn + INSTANT), key, kind });
        self.last_turn = at;
        self.steps.clear();

        let stream = &mut Key::new(key, "turn").stream();
        if matches!(cue, Cue::Request) {
            self.send_due_requests(cluster, stream);
            return;
        }

        match kind {
            TurnKind::Short => self.take_usual_turn(at, cue, key, cluster, stream),
            TurnKind::Stretched => {
                self.take_usual_turn(at, cue, key, cluster, stream);
                self.stretch(cue, key, cluster);
            }
            TurnKind::Failover => self.fail_over(at, key, cluster, stream),
            TurnKind::LeaderChange => self.change_leader(key, cluster, stream),
            TurnKind::Restart => self.restart_file_user(at, cue, key, cluster, stream),
            TurnKind::SenderRestart | TurnKind::LeaderRemoval => {
                self.take_race_turn(at, cue, key, kind, cluster, stream)
            }
        }
    }

    /// Restarts the node that has last used a file, or else a drawn one, if the scenario allows restarts.
    fn restart_file_user(
        &mut self,
        at: Time,
        cue: Cue,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let Some(restart) = draw_restart(&self.walks.moves, stream) else { return };
        let targets = self.draw_targets(cue, stream);
        let node = lock(&self.walk).last_file_user.unwrap_or(targets.node);
        self.make_move(at, restart, targets.aim_at(node), key, cluster, stream);
    }

    /// Ends some active faults, makes one move, and may send requests.
    fn take_usual_turn(
        &mut self,
        at: Time,
        cue: Cue,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        if cluster.has_read_wall_clock() {
            self.style.moves.append(&mut self.style.deferred_moves);
        }
        let (chosen, targets) = self.draw_aimed_move(cue, stream);
        self.end_some_faults(at, chosen, key, cluster);

        // In a walk with jumping clocks, each fault comes with a new jump at its node.
        if self.style.has_clock_jumps && !matches!(chosen, Move::Burst | Move::JumpClock) {
            self.end_faults(at, cluster, &|fault| fault.cause == Some(Move::JumpClock));
            self.make_move(at, Move::JumpClock, targets, key, cluster, stream);
        }
        self.make_move(at, chosen, targets, key, cluster, stream);

        let mut request_count =
            if chosen == Move::Burst { 1 + stream.below(self.style.burst_size) } else { 0 };
        if draw_share(stream) < self.style.request_chance {
            request_count += 1;
        }
        let node = self.preferred_node().unwrap_or(targets.node);
        for _ in 0..request_count {
            self.send_request(Some(node), cluster, stream);
        }
    }

    /// Draws the move of a usual turn, and the nodes that it hits.
    fn draw_aimed_move(&self, cue: Cue, stream: &mut Stream) -> (Move, Targets) {
        let mut chosen = self.draw_move(stream);
        let mut targets = self.draw_targets(cue, stream);

        // A restart is the only fault for which the moment between two calls on files matters.
        if let Cue::Step { step, .. } = cue
            && step.uses_files
            && stream.below(2) == 0
            && let Some(restart) = draw_restart(&self.style.moves, stream)
        {
            chosen = restart;
            targets = targets.aim_at(step.node);
        }
        if chosen == Move::Wipe {
            targets.node = self.style.victim;
        }
        (chosen, targets)
    }

    /// Ends the faults that the `chosen` move replaces, and by chance some of those that any turn may end.
    /// Each pair of a turn and a fault has its own draw, so removing a turn changes no other.
    fn end_some_faults(&mut self, at: Time, chosen: Move, key: u64, cluster: &mut dyn WalkedCluster) {
        let end_chance = self.style.end_chance;
        self.end_faults(at, cluster, &|fault| match fault.cause.map(Move::ending) {
            Some(Ending::AtSomeTurn) => {
                draw_share(&mut Key::new(key, "end").with(fault.key).stream()) < end_chance
            }
            Some(Ending::WhenReplaced | Ending::AtTimer) => fault.cause == Some(chosen),
            Some(Ending::AtOnce) | None => false,
        });
    }

    /// Draws the move of a turn. If clocks jump, each outage is followed by a move that takes no time, so
    /// that the node returns to a whole cluster.
    fn draw_move(&self, stream: &mut Stream) -> Move {
        if !self.style.has_clock_jumps {
            return stream.pick_one(&self.style.moves);
        }

        let has_outage = self.active.iter().any(|fault| fault.cause != Some(Move::JumpClock));
        let mut moves = self.style.moves.clone();
        // Without any kind of outage, restarts must still have their turn.
        if moves.iter().any(|allowed| allowed.ending() == Ending::AtSomeTurn) {
            moves.retain(|allowed| (allowed.ending() == Ending::AtOnce) == has_outage);
        }
        stream.pick_one(&moves)
    }

    /// Begins the fault of a move, and ends it unless it lasts beyond its turn, which has this key.
    fn make_move(
        &mut self,
        at: Time,
        chosen: Move,
        targets: Targets,
        key: u64,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let fault = if chosen == Move::Depose {
            Some(self.draw_deposal(cluster, stream))
        } else {
            chosen.draw_fault(self.walks, targets, stream)
        };
        if let Some(fault) = fault {
            self.begin_fault(at, fault, Some(chosen), key, cluster);
        }

        if chosen.ending() == Ending::AtOnce {
            let end = self.next_instant(cluster);
            self.end_faults(end, cluster, &|fault| fault.cause == Some(chosen));
        }
    }

    /// Draws the nodes of a move: mostly the receiver and the sender of its step, in either order.
    fn draw_targets(&self, cue: Cue, stream: &mut Stream) -> Targets {
        let nodes = &self.walks.nodes;
        let random = stream.pick_one(nodes);
        let (node, peer) = match (cue, stream.below(4)) {
            (Cue::Step { step, .. }, 0 | 1) => (step.node, step.sender),
            (Cue::Step { step, .. }, 2) => (step.sender, step.node),
            _ => (random, random),
        };

        // `other` is a random node other than `node`, if there is one. It replaces the peer one time in
        // three, and whenever the peer is `node` itself.
        let distance = 1 + stream.below(nodes.len().max(2) as u64 - 1) as usize;
        let other = nodes[(nodes.partition_point(|id| *id < node) + distance) % nodes.len()];
        let keeps_peer = stream.below(3) > 0 && peer != node;
        Targets { node, peer: if keeps_peer { peer } else { other } }
    }

    /// Schedules a fault, and records it as active and as part of the walk.
    /// `cause` and `key` are the move and the key of its turn. A fault for the whole walk has no cause.
    fn begin_fault(
        &mut self,
        at: Time,
        fault: FaultKind,
        cause: Option<Move>,
        key: u64,
        cluster: &mut dyn WalkedCluster,
    ) {
        let mut walk = lock(&self.walk);
        let scheduled = cluster.begin_fault(at, fault.clone());
        self.active.push(ActiveFault { index: walk.faults.len(), scheduled, cause, key });
        walk.faults.push(Fault { at, lasts: None, fault });
    }

    fn end_faults(&mut self, at: Time, cluster: &mut dyn WalkedCluster, ends: &dyn Fn(&ActiveFault) -> bool) {
        for ended in self.active.extract_if(.., |fault| ends(fault)) {
            cluster.end_fault(ended.scheduled, at);
            let fault = &mut lock(&self.walk).faults[ended.index];
            fault.lasts = Some(at.since(fault.at));
        }
    }

    /// Ends all faults but those that last for the whole walk.
    fn end_faults_of_turns(&mut self, at: Time, cluster: &mut dyn WalkedCluster) {
        self.end_faults(at, cluster, &|fault| fault.cause.is_some());
    }

    /// Sends one of the next drawn requests, preferably one for `node`.
    /// Sends nothing if the walk would get ahead of the scenario's own load, or if no client is free.
    fn send_request(&mut self, node: Option<NodeId>, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let at = self.clock + Span::from_nanos(1 + stream.below(MAX_REQUEST_JITTER_NANOS));
        let drawn = cluster.drawn_requests();
        let mut walk = lock(&self.walk);
        // The walk may send its nth request only once the scenario's nth request is due.
        let sent_count = walk.requests.len();
        if drawn.get(sent_count).is_none_or(|next| next.due > at) || sent_count >= self.style.max_requests {
            return;
        }

        let Some(position) = self.choose_request(node, cluster) else { return };

        // A scenario lists its requests in order of time, so this one must follow the last. The clock stays,
        // because faults need not wait for requests.
        let at = walk.requests.last().map_or(at, |(last, _)| at.max(*last + INSTANT));
        let index = self.unsent.remove(position);
        walk.requests.push((at, index));
        cluster.send_request(at, index);
    }

    /// Returns the position in `unsent` of the next request that may be sent, preferably one for `node`.
    /// Only the next `REQUEST_LOOKAHEAD` requests count, and these are at the end of `unsent`.
    fn choose_request(&self, node: Option<NodeId>, cluster: &dyn WalkedCluster) -> Option<usize> {
        let drawn = cluster.drawn_requests();
        let mut upcoming = (0..self.unsent.len()).rev().take(REQUEST_LOOKAHEAD);
        if self.style.leader_changes.as_ref().is_some_and(|plan| plan.has_closed_loop) {
            return upcoming.find(|position| cluster.is_client_idle(self.unsent[*position]));
        }

        for position in upcoming.clone() {
            let index = self.unsent[position];
            if Some(drawn[index].node) == node && cluster.may_send(index) {
                return Some(position);
            }
        }
        upcoming.find(|position| cluster.may_send(self.unsent[*position]))
    }
}
