//! Chooses the steps of one ordered run.
//!
//! Each run draws a style, because every bug has its own best mixture of faults. A step is drawn by the
//! weights of its kind. If it picks a message that must wait, it draws again, which is cheaper than weighing
//! all messages.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::Span;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::order::pending::{Outage, PendingMessage};
use rumormill_engine::sim::order::player::{Cut, Fate, STEP_NANOS};
use rumormill_engine::sim::order::{Action, ClockOffset, OrderedStep, Restart};
use rumormill_node::node::wall_clock::take_wall_clock_read;

use super::screening::LeanPlayer;
use crate::known_failures::Harm;

/// The weight of the delivery of one message, and of the end of one sync.
const DELIVERY_WEIGHT: u64 = 100;

/// Maximum number of messages in flight. Older ones are lost or delivered.
const MAX_MESSAGES: usize = 64;

/// Maximum number of open requests of one node, and of one client with steps. The time of most judges grows
/// exponentially with requests that overlap.
const MAX_OPEN_REQUESTS: usize = 4;
const MAX_OPEN_STEPS: usize = 1;

/// Maximum number of draws for each step of a run. Most find nothing to do if the cluster is stuck.
const DRAWS_PER_STEP: u32 = 8;

/// The share of the runs in which a restart encodes and decodes the durable state.
const READ_BACK_PERCENT: u64 = 15;

/// The chance of a straggler that is not parked to move when it is drawn.
const STRAGGLER_PERCENT: u64 = 3;

/// The share of the restarts that are kills, and that of those which interrupt a sync if there is one.
const KILL_PERCENT: u64 = 25;
const INTERRUPTION_PERCENT: u64 = 40;

/// The chance that a request for a busy node is left out.
const SKIP_PERCENT: u64 = 25;

/// The greatest offset of a clock, which is that of a nemesis, and how often it may be halved.
const MAX_SKEW: Span = Span::from_secs(5);
const SKEW_HALVINGS: u64 = 7;

/// The faults that a search allows, unless the role of a node rules them out.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AllowedFaults {
    loss: bool,
    copy: bool,
    pause: bool,
    crash: bool,
    kill: bool,
    skew: bool,
    slow_sync: bool,
}

impl AllowedFaults {
    pub(super) fn of_kinds(kinds: &[NemesisKind], copy: bool) -> AllowedFaults {
        let has = |kind| kinds.contains(&kind);
        AllowedFaults {
            loss: has(NemesisKind::Partition) || has(NemesisKind::Flaky),
            copy,
            pause: has(NemesisKind::Pause),
            crash: has(NemesisKind::Crash),
            kill: has(NemesisKind::Kill),
            skew: has(NemesisKind::Skew),
            slow_sync: has(NemesisKind::SlowSync),
        }
    }

    /// Returns the others than those of this class. Messages may still be late.
    pub(super) fn without(self, harm: Harm) -> AllowedFaults {
        match harm {
            Harm::Messages => AllowedFaults { loss: false, copy: false, pause: false, ..self },
            Harm::Restart => AllowedFaults { crash: false, kill: false, ..self },
            Harm::Clock => AllowedFaults { skew: false, ..self },
            Harm::Disk => AllowedFaults { slow_sync: false, ..self },
        }
    }

    /// Returns those that a list has.
    pub(super) fn of_steps(steps: &[OrderedStep]) -> AllowedFaults {
        let has = |is_of_kind: fn(&Action) -> bool| steps.iter().any(|step| is_of_kind(&step.action));
        AllowedFaults {
            loss: has(|action| matches!(action, Action::Lose(_))),
            copy: has(|action| matches!(action, Action::Copy(_))),
            pause: has(|action| matches!(action, Action::Pause(_))),
            crash: has(|action| matches!(action, Action::Crash(_))),
            kill: has(|action| matches!(action, Action::Kill(_))),
            skew: has(|action| matches!(action, Action::Skew(_))),
            slow_sync: false,
        }
    }
}

/// What one run is like.
struct Style {
    step_count: u32,
    /// The time without faults with which it begins, in which the nodes may elect a leader.
    calm_start: Span,
    /// The weights of losing and copying one message, and those of the next timer and the next request.
    loss_weight: u64,
    copy_weight: u64,
    timer_weight: u64,
    request_weight: u64,
    /// How often a restart or a skew follows a step.
    restarts_per_mille: u64,
    skews_per_mille: u64,
    /// The share of the messages that are stragglers, and whether those wait until they are all released.
    /// Otherwise they are only chosen rarely.
    straggler_percent: u64,
    parks_stragglers: bool,
    /// The mean number of steps until another node is away, or 0 if none ever is.
    steps_per_absence: u64,
    /// The share of the messages of that node that are lost. The others wait.
    absence_loss_percent: u64,
    /// Whether that node also fires no timer.
    pauses_absent_node: bool,
    /// How often a timer that is due fires before any other step.
    prompt_percent: u64,
    /// How often the next timer is the earliest one of the cluster, and not that of a random node.
    punctual_percent: u64,
    /// Maximum number of further timers of a node that follow one which has had no output.
    burst_length: u64,
    /// How often a request goes to the node that has last served one.
    loyal_percent: u64,
}

impl Style {
    /// Draws each value by itself. Those that find more bugs of `benches/bugs` in a second are listed twice.
    fn draw(faults: AllowedFaults, rng: &mut Stream) -> Style {
        let if_allowed = |is_allowed: bool, value: u64| if is_allowed { value } else { 0 };
        Style {
            step_count: rng.pick_one(&[150, 400, 600, 900]),
            calm_start: Span::from_millis(rng.pick_one(&[0, 0, 0, 800])),
            loss_weight: if_allowed(faults.loss, rng.pick_one(&[0, 3, 10, 30, 100])),
            copy_weight: if_allowed(faults.copy, rng.pick_one(&[0, 5, 25])),
            timer_weight: rng.pick_one(&[10, 25, 55, 130, 300]),
            request_weight: rng.pick_one(&[15, 40, 100, 200, 300]),
            restarts_per_mille: if_allowed(faults.crash || faults.kill, rng.pick_one(&[0, 0, 10, 40, 120])),
            skews_per_mille: if_allowed(faults.skew, rng.pick_one(&[0, 0, 20])),
            straggler_percent: rng.pick_one(&[0, 0, 10, 30]),
            parks_stragglers: rng.pick_one(&[false, true]),
            steps_per_absence: rng.pick_one(&[0, 15, 40, 150]),
            absence_loss_percent: if_allowed(faults.loss, rng.pick_one(&[0, 80, 80, 100])),
            pauses_absent_node: faults.pause && rng.pick_one(&[false, true]),
            prompt_percent: if faults.pause { rng.pick_one(&[0, 0, 0, 10, 100]) } else { 100 },
            punctual_percent: if faults.pause { rng.pick_one(&[0, 60, 90, 100]) } else { 100 },
            burst_length: rng.pick_one(&[0, 4, 12]),
            loyal_percent: rng.pick_one(&[0, 0, 60]),
        }
    }
}

/// The state of the choices of one run.
pub(super) struct Walk {
    faults: AllowedFaults,
    style: Style,
    max_length: Span,
    rng: Stream,
    /// The id of the latest step.
    step_id: u32,
    next_request: usize,
    /// The node whose messages wait or are lost.
    absent_node: Option<NodeId>,
    /// The node of the latest input.
    last_node: NodeId,
    /// It decides which messages are stragglers. Those from before the step with this id are released.
    straggler_salt: u64,
    released_id: u32,
    has_read_clock: bool,
}

impl Walk {
    /// Returns a walk that begins after `delay`, and whose steps take at most `max_length`.
    pub(super) fn new(faults: AllowedFaults, delay: Span, max_length: Span, key: Key) -> Walk {
        let mut rng = key.stream();
        let style = Style::draw(faults, &mut rng);
        Walk {
            faults,
            style: Style { calm_start: style.calm_start.max(delay), ..style },
            max_length,
            straggler_salt: rng.next_word(),
            rng,
            step_id: 0,
            next_request: 0,
            absent_node: None,
            last_node: NodeId(0),
            released_id: 0,
            has_read_clock: false,
        }
    }

    /// Returns a short walk that follows a saved list, with only its kinds of faults and no request.
    pub(super) fn after_steps(steps: &[OrderedStep], max_length: Span, key: Key) -> Walk {
        let mut walk = Walk::new(AllowedFaults::of_steps(steps), Span::ZERO, max_length, key);
        let step_count = walk.rng.below(steps.len() as u64 + 1) as u32;
        walk.style = Style { step_count, calm_start: Span::ZERO, request_weight: 0, ..walk.style };
        walk.step_id = steps.iter().map(|step| step.id).max().unwrap_or(0);
        walk
    }

    /// Takes all steps of the run.
    pub(super) fn take_steps(&mut self, player: &mut LeanPlayer<'_, '_>) {
        if !self.style.calm_start.is_zero() {
            player.run(self.take_next_id(), self.style.calm_start);
        }

        player.deadline_nanos = (player.now() + self.max_length).as_nanos();
        if self.faults.pause {
            player.make_nodes_lazy();
        }
        let request_count = player.host.requests().load.len();
        self.next_request = self.rng.below(request_count as u64 / 2 + 1) as usize;
        // Reads in earlier runs of this thread do not count.
        take_wall_clock_read();
        player.pending.skips_read_back = !self.has_chance(READ_BACK_PERCENT);

        let last_id = self.step_id + self.style.step_count;
        let mut draw_count = self.style.step_count * DRAWS_PER_STEP;
        while self.step_id < last_id && draw_count > 0 && player.has_time_for_step() {
            draw_count -= 1;
            let earlier_id = self.step_id;
            self.draw_step(player);
            if self.step_id > earlier_id && self.style.steps_per_absence > 0 {
                self.change_absence_by_chance(player);
            }
        }
    }

    fn take_next_id(&mut self) -> u32 {
        self.step_id += 1;
        self.step_id
    }

    fn has_chance(&mut self, percent: u64) -> bool {
        percent >= 100 || (percent > 0 && self.rng.below(100) < percent)
    }

    fn draw_node(&mut self, player: &LeanPlayer<'_, '_>) -> NodeId {
        NodeId(self.rng.below(player.nodes.len() as u64) as u32)
    }

    /// Draws one step, and takes it unless it is impossible.
    fn draw_step(&mut self, player: &mut LeanPlayer<'_, '_>) {
        let Style { loss_weight, copy_weight, timer_weight, request_weight, .. } = self.style;
        let message_count = player.pending.messages.len();
        let sync_count = player.pending.syncs.len();
        if message_count > MAX_MESSAGES {
            let fate = if self.faults.loss { Fate::Loss } else { Fate::Delivery };
            return player.move_message(self.take_next_id(), 0, fate);
        }
        if sync_count > 0 && !self.faults.slow_sync {
            return self.finish_sync(player, 0);
        }
        if self.has_chance(self.style.prompt_percent)
            && let Some(index) = self.find_timer(player, None, player.pending.now_nanos + STEP_NANOS)
        {
            return self.fire_timer(player, index);
        }

        let per_message = DELIVERY_WEIGHT + loss_weight + copy_weight;
        let of_messages = per_message * message_count as u64;
        let of_syncs = DELIVERY_WEIGHT * sync_count as u64;
        let draw = self.rng.below(of_messages + of_syncs + timer_weight + request_weight);
        if draw < of_messages {
            let fate = match draw % per_message {
                share if share < loss_weight => Fate::Loss,
                share if share < loss_weight + copy_weight => Fate::Copy,
                _ => Fate::Delivery,
            };
            self.move_message(player, (draw / per_message) as usize, fate);
        } else if draw < of_messages + of_syncs {
            self.finish_sync(player, ((draw - of_messages) / DELIVERY_WEIGHT) as usize);
        } else if draw < of_messages + of_syncs + timer_weight {
            self.fire_timers(player);
        } else {
            self.send_request(player);
        }
    }

    /// Takes the step with a message, unless that must wait.
    fn move_message(&mut self, player: &mut LeanPlayer<'_, '_>, index: usize, fate: Fate) {
        let PendingMessage { from, to, slot, sent_in, .. } = player.pending.messages[index];
        // The same number for as long as the message is in flight.
        let percentile = ((slot as u64 + 1).wrapping_mul(self.straggler_salt | 1) >> 32) % 100;

        if let Some(absent) = self.absent_node
            && (absent.0 == from.0 || absent.0 == to.0)
        {
            if 99 - percentile < self.style.absence_loss_percent {
                player.move_message(self.take_next_id(), index, Fate::Loss);
            }
            return;
        }

        let is_straggler = percentile < self.style.straggler_percent && sent_in >= self.released_id;
        if is_straggler && (self.style.parks_stragglers || !self.has_chance(STRAGGLER_PERCENT)) {
            return;
        }

        if fate == Fate::Loss {
            player.move_message(self.take_next_id(), index, fate);
        } else {
            self.give_input(player, to, &|player, id| player.move_message(id, index, fate));
        }
    }

    fn finish_sync(&mut self, player: &mut LeanPlayer<'_, '_>, index: usize) {
        let node = player.pending.syncs[index].node;
        self.give_input(player, node, &|player, id| player.finish_background_sync(id, node));
    }

    /// Fires the next timer. If it is only a tick, further ones of its node may follow.
    fn fire_timers(&mut self, player: &mut LeanPlayer<'_, '_>) {
        let is_punctual = self.has_chance(self.style.punctual_percent);
        let mut node = if is_punctual { None } else { Some(self.draw_node(player)) };
        let output_count = player.host.count_outputs();

        for _ in 0..=self.style.burst_length {
            let Some(index) = self.find_timer(player, node, player.deadline_nanos - 1) else { return };
            node = Some(player.pending.timers[index].node);
            self.fire_timer(player, index);
            if player.host.count_outputs() > output_count || !player.has_time_for_step() || !self.faults.pause
            {
                return;
            }
        }
    }

    /// Returns the earliest timer of a node, or else of the cluster, that may fire by a time.
    fn find_timer(
        &self,
        player: &LeanPlayer<'_, '_>,
        node: Option<NodeId>,
        until_nanos: u64,
    ) -> Option<usize> {
        let paused = if self.style.pauses_absent_node { self.absent_node } else { None };
        let timers = &player.pending.timers[..];
        let mut index = 0;
        while index < timers.len() && timers[index].due_nanos <= until_nanos {
            let owner = timers[index].node.0;
            let is_paused = matches!(paused, Some(paused) if paused.0 == owner);
            if !is_paused && !matches!(node, Some(node) if node.0 != owner) {
                return Some(index);
            }
            index += 1;
        }
        None
    }

    fn fire_timer(&mut self, player: &mut LeanPlayer<'_, '_>, index: usize) {
        let node = player.pending.timers[index].node;
        self.give_input(player, node, &|player, id| player.await_timer(id, index));
    }

    /// Sends the next request of the load, unless its node has too many open ones.
    fn send_request(&mut self, player: &mut LeanPlayer<'_, '_>) {
        let index = self.next_request;
        let Some(&(mut node, may_move)) = player.host.requests().load.get(index) else { return };
        if may_move && self.has_chance(self.style.loyal_percent) {
            node = player.host.find_last_server().unwrap_or(node);
        }

        let open_count = player.host.list_open_requests(0).into_iter().filter(|other| *other == node).count();
        if open_count < if may_move { MAX_OPEN_REQUESTS } else { MAX_OPEN_STEPS } {
            self.next_request += 1;
            self.give_input(player, node, &|player, id| player.send_request(id, index, node));
        } else if self.has_chance(SKIP_PERCENT) {
            self.next_request += 1;
        }
    }

    /// Takes a step that gives a node an input. A restart of the node may interrupt it or follow it.
    fn give_input(
        &mut self,
        player: &mut LeanPlayer<'_, '_>,
        node: NodeId,
        take_step: &dyn Fn(&mut LeanPlayer<'_, '_>, u32),
    ) {
        let Style { restarts_per_mille, skews_per_mille, .. } = self.style;
        self.last_node = node;
        let id = self.take_next_id();
        let draw = self.rng.below(1_000);
        if draw >= restarts_per_mille + skews_per_mille {
            take_step(player, id);
        } else if draw < restarts_per_mille {
            self.restart_at_step(player, node, &|player| take_step(player, id));
        } else {
            take_step(player, id);
            self.skew_clock(player);
        }
    }

    fn restart_at_step(
        &mut self,
        player: &mut LeanPlayer<'_, '_>,
        node: NodeId,
        take_step: &dyn Fn(&mut LeanPlayer<'_, '_>),
    ) {
        let restart = Restart { node, after_syncs: None };
        let may_crash = self.faults.crash && player.allows(&Action::Crash(restart));
        let may_kill = self.faults.kill && player.allows(&Action::Kill(restart));
        if !may_crash && !may_kill {
            return take_step(player);
        }

        // A crash loses more, but only a kill keeps a write that nothing has followed.
        let outage = if may_crash && !(may_kill && self.has_chance(KILL_PERCENT)) {
            Outage::Crash
        } else {
            Outage::Kill
        };
        let id = self.take_next_id();
        let is_in_sync = self.has_chance(INTERRUPTION_PERCENT);
        player.cut = is_in_sync.then(|| Cut { id, outage, after_syncs: self.rng.pick_one(&[0, 0, 1, 2]) });
        take_step(player);

        let has_cut = is_in_sync && player.cut.take().is_none();
        if !has_cut && player.has_time_for_step() {
            player.restart(id, node, outage);
        }
    }

    /// Sets the clock of a random node, if any node reads its clock.
    fn skew_clock(&mut self, player: &mut LeanPlayer<'_, '_>) {
        self.has_read_clock |= take_wall_clock_read();
        let most = MAX_SKEW.as_nanos() >> self.rng.below(SKEW_HALVINGS);
        let ahead = Span::from_millis(self.rng.below(Span::from_nanos(most).as_millis()));
        let clock = ClockOffset { node: self.draw_node(player), ahead };
        if self.has_read_clock && player.has_time_for_step() && player.allows(&Action::Skew(clock)) {
            player.skew(self.take_next_id(), clock);
        }
    }

    fn change_absence_by_chance(&mut self, player: &LeanPlayer<'_, '_>) {
        if self.rng.below(self.style.steps_per_absence) > 0 {
            return;
        }

        self.absent_node = match self.rng.below(4) {
            0 => None,
            1 => player.host.find_last_server(),
            2 => Some(self.last_node),
            _ => Some(self.draw_node(player)),
        };
        if self.has_chance(50) {
            self.released_id = self.step_id;
        }
    }
}
