//! The rates and weights that each walk draws for itself.
//!
//! No mixture suits all bugs: one needs quick restarts, and another long partitions with many requests.
//!
//! Dense faults keep a cluster from making progress, so some walks are calm, with a steady load and few
//! faults. A node relies on its clock when it hears from no other node, as for a lease, so clocks jump during
//! outages. Timers drift even if no node reads a clock, so some walks have one wrong clock throughout.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::late_messages::{LateChoice, LatePlan, Lateness, Similarity, TICKET_COUNT};
use rumormill_engine::sim::script::scale;

use super::Walks;
use super::leader_change_plan::LeaderChangePlan;
use super::moves::{MIN_VOTERS, Move};
use super::race_plan::{RacePlan, draw_stragglers};
use super::size::{IdleCost, WalkSize};

/// The share of the short walks that are races. It is lower for a workload with final reads, because its
/// nodes mostly spread data without votes.
const RACE_SHARE: f64 = 0.55;
const FINAL_READ_RACE_SHARE: f64 = 0.1;

/// The share of walks that have late messages, if the scenario allows them.
const LATE_SHARE: f64 = 0.35;

/// The share of calm walks among those with late messages or stretches, and how many times as many steps the
/// former have. These do harm once a cluster has moved on, which dense faults prevent.
const CALM_SHARE: f64 = 0.4;
const CALM_STEP_FACTOR: u32 = 3;

/// The share of the calm walks of the usual size that end with a failover, if partitions are allowed.
const FAILOVER_SHARE: f64 = 0.75;

/// The share of the usual walks without late messages that only depose leaders, if partitions are allowed.
const DEPOSAL_SHARE: f64 = 0.4;

/// The share of the usual walks in which clocks jump, if the scenario allows that and nodes read them.
const CLOCK_JUMP_SHARE: f64 = 0.15;

/// The share of the usual walks that only load their nodes and restart them, once a node has used a file.
const STEADY_SHARE: f64 = 0.4;

/// The share of the short walks that consist of leader changes, if replicas talk over TCP or UDP. It is
/// higher if idle time is costly, because other faults then mostly follow a heartbeat.
const LEADER_CHANGE_SHARE: f64 = 0.3;
const COSTLY_LEADER_CHANGE_SHARE: f64 = 0.9;

/// The share of those that may also have late messages, and faults that last throughout.
const DISTURBED_SHARE: f64 = 0.2;

/// The most steps of a small walk and of any other, in a cluster of three.
const MAX_SMALL_STEPS: f64 = 100.0;
const MAX_STEPS: f64 = 1_000.0;

/// The most requests of a small walk.
const MAX_SMALL_REQUESTS: usize = 12;

/// What a walk keeps from its start to its end.
pub(super) struct Style {
    /// Each is listed as often as it should be drawn.
    pub(super) moves: Vec<Move>,
    /// The moves that are added once a node has read its wall clock.
    pub(super) deferred_moves: Vec<Move>,
    pub(super) step_count: u32,
    /// The time before which there are only requests.
    pub(super) start: Time,
    /// The probability of a turn after a step of average rarity.
    pub(super) turn_chance: f64,
    /// The probability that a turn also sends a request.
    pub(super) request_chance: f64,
    /// The probability that a turn ends a fault, for each one.
    pub(super) end_chance: f64,
    /// The mean time between two requests outside the turns.
    pub(super) request_gap: Span,
    /// Whether requests go to the node that seems to lead.
    pub(super) asks_leader: bool,
    /// The most requests of one turn.
    pub(super) burst_size: u64,
    /// The mean time after which a turn no longer waits for a step.
    pub(super) patience: Span,
    /// Only this node loses its disk, because no protocol survives the loss of all copies.
    pub(super) victim: NodeId,
    pub(super) late_messages: Option<LatePlan>,
    /// The numbers of the steps from which the next turn has a stretch, the first one last.
    pub(super) stretch_steps: Vec<u32>,
    /// Whether faults may last for the whole walk.
    pub(super) has_background: bool,
    /// Whether the clock of a node jumps whenever a turn takes that node away or restarts it.
    pub(super) has_clock_jumps: bool,
    /// Whether the leader is cut off in the end.
    pub(super) has_failover: bool,
    /// Whether a node restarts in the end, so that no later write hides what its files have lost.
    pub(super) has_last_restart: bool,
    pub(super) max_requests: usize,
    /// The nodes that are down throughout, so that the others are a smaller cluster.
    pub(super) spare_nodes: NodeSet,
    /// `Some` if all its turns are leader changes.
    pub(super) leader_changes: Option<LeaderChangePlan>,
    pub(super) race: Option<RacePlan>,
}

impl Style {
    /// Draws the style of a walk: dense faults of mixed kinds, or by chance one of the special styles that
    /// the scenario and the nodes allow.
    pub(super) fn draw(walks: &Walks, stream: &mut Stream) -> Style {
        let style = Style::draw_dense(walks, stream);
        if let Some(plan) = draw_leader_change_plan(walks, stream) {
            return style.into_leader_changes(plan, walks, stream);
        }

        let race_share = if walks.habits.has_final_reads { FINAL_READ_RACE_SHARE } else { RACE_SHARE };
        if walks.allows_races() && draw_share(stream) < race_share {
            return style.into_race(walks, stream);
        }

        let is_small = matches!(walks.size, WalkSize::Small { .. });
        let is_usual = walks.size == WalkSize::Usual;
        let needs_progress = style.late_messages.is_some() || !style.stretch_steps.is_empty();
        let tests_files = walks.habits.uses_files && walks.moves.iter().any(|allowed| allowed.is_restart());
        let allows_clock_jumps = walks.moves.contains(&Move::SKEW) && !walks.defers_skew();
        let allows_deposals = may_aim_at_leaders(walks) && walks.replicas.len() >= MIN_VOTERS;

        if tests_files && is_usual && draw_share(stream) < STEADY_SHARE {
            style.into_steady(walks, stream)
        } else if needs_progress && !is_small && draw_share(stream) < CALM_SHARE {
            style.into_calm(walks, stream)
        } else if allows_clock_jumps && is_usual && draw_share(stream) < CLOCK_JUMP_SHARE {
            let step_count = (to_size_factor(walks) * MAX_STEPS) as u32;
            Style { step_count, ..style }.into_clock_jumps(walks, stream)
        } else if allows_deposals && !needs_progress && draw_share(stream) < DEPOSAL_SHARE {
            style.into_deposals(walks, stream)
        } else {
            style
        }
    }

    /// Draws the style with dense faults of mixed kinds, from which all others are derived.
    fn draw_dense(walks: &Walks, stream: &mut Stream) -> Style {
        // Listed requests and faults keep their times. A random start lets some walks coincide with them.
        let scenario = &walks.scenario;
        let has_listed_events = scenario.operations.is_some() || !scenario.faults.is_empty();
        let period_length = walks.period.end.since(walks.period.start);
        let delay = if has_listed_events { scale(period_length, draw_share(stream)) } else { Span::ZERO };

        let size_factor = to_size_factor(walks);
        let is_small = matches!(walks.size, WalkSize::Small { .. });
        let max_steps = if is_small { MAX_SMALL_STEPS } else { MAX_STEPS };
        let step_count = (size_factor * draw_between(30.0, max_steps, stream)) as u32;
        let (deferred_moves, allowed_moves): (Vec<_>, Vec<_>) =
            walks.moves.iter().partition(|allowed| **allowed == Move::SKEW && walks.defers_skew());

        Style {
            moves: draw_moves(&allowed_moves, stream),
            deferred_moves,
            step_count,
            start: walks.period.start + delay,
            turn_chance: draw_between(0.03, 0.4, stream) / size_factor,
            request_chance: stream.pick_one(&[0.0, 0.3, 1.0]),
            end_chance: draw_between(0.1, 0.8, stream),
            request_gap: scale(walks.unit, draw_between(0.02, 2.0, stream)),
            asks_leader: draw_share(stream) < 0.75,
            burst_size: stream.pick_one(&[1, 1, 3, 10]),
            patience: scale(walks.unit, draw_between(0.1, 2.0, stream)),
            victim: stream.pick_one(&walks.nodes),
            late_messages: draw_late_messages(walks, stream),
            stretch_steps: draw_stretch_steps(walks.size, step_count, stream),
            max_requests: if is_small { MAX_SMALL_REQUESTS } else { usize::MAX },
            spare_nodes: if is_small { draw_spare_nodes(walks, stream) } else { NodeSet::default() },
            has_background: true,
            has_clock_jumps: false,
            has_failover: false,
            leader_changes: None,
            race: None,
            has_last_restart: walks.habits.uses_files && stream.below(2) == 0,
        }
    }

    /// Returns the style without requests and faults.
    pub(super) fn into_idle(self, walks: &Walks) -> Style {
        Style {
            start: walks.period.start,
            max_requests: 0,
            late_messages: None,
            has_background: false,
            ..self
        }
    }

    /// Returns the style of a [race](super::race_plan), with a steady load at all nodes and few other faults.
    fn into_race(self, walks: &Walks, stream: &mut Stream) -> Style {
        let has_leader = walks.habits.talks_when_idle;
        let step_counts: &[f64] = if has_leader { &[300.0, 600.0, 900.0] } else { &[250.0, 500.0] };
        // In the first batches races are shorter. They find as much for their events, and shrink sooner.
        let length_factor = if matches!(walks.size, WalkSize::Small { .. }) { 0.5 } else { 1.0 };

        // Each entry of this list lets a further percent of the steps have a turn. Bursts share these turns.
        let mut moves = Vec::new();
        let restart = walks.draw_single_restart(stream);
        if let Some(restart) = restart
            && stream.below(5) == 0
        {
            moves.extend([restart; 2]);
        }
        if has_leader && walks.moves.contains(&Move::Split) && stream.below(2) == 0 {
            moves.extend([Move::Split; 5]);
        }
        let turn_chance = moves.len() as f64 / 100.0;
        moves.push(Move::Burst);

        Style {
            moves,
            deferred_moves: Vec::new(),
            step_count: (to_size_factor(walks) * length_factor * stream.pick_one(step_counts)) as u32,
            turn_chance,
            request_chance: 0.0,
            end_chance: 0.5,
            request_gap: scale(walks.unit, stream.pick_one(&[0.04, 0.1, 0.25])),
            asks_leader: false,
            burst_size: 1,
            patience: walks.unit,
            late_messages: draw_late_messages_of_race(walks, stream),
            max_requests: usize::MAX,
            spare_nodes: NodeSet::default(),
            race: Some(RacePlan::draw(walks, restart, stream)),
            ..self
        }
    }

    /// Returns the style whose turns only depose leaders.
    /// Several leaders in a row must each get part of the way, which other faults mostly prevent.
    fn into_deposals(self, walks: &Walks, stream: &mut Stream) -> Style {
        Style {
            moves: vec![Move::Depose],
            deferred_moves: Vec::new(),
            turn_chance: draw_between(0.03, 0.15, stream) / to_size_factor(walks),
            has_background: false,
            ..self
        }
    }

    /// Returns the style with a steady load, and one leader after another.
    fn into_leader_changes(self, plan: LeaderChangePlan, walks: &Walks, stream: &mut Stream) -> Style {
        let is_disturbed = draw_share(stream) < DISTURBED_SHARE;
        Style {
            request_gap: scale(walks.unit, draw_between(0.02, 0.3, stream)),
            late_messages: if is_disturbed { self.late_messages } else { None },
            has_background: is_disturbed,
            max_requests: usize::MAX,
            spare_nodes: NodeSet::default(),
            leader_changes: Some(plan),
            ..self
        }
    }

    /// Returns the style with a steady load at all nodes, and a few long outages that begin with a jump of
    /// the node's clock.
    ///
    /// A node relies on its clock when it hears nothing else. A wrong one does harm only if the others move
    /// on meanwhile, and clients ask both sides. Independent faults hardly ever meet in that way.
    fn into_clock_jumps(self, walks: &Walks, stream: &mut Stream) -> Style {
        let mut moves = vec![Move::Burst, Move::JumpClock];
        for &allowed in &walks.moves {
            match allowed {
                Move::Split => moves.extend([Move::Isolate; 6]),
                Move::Restart(_) => moves.extend([allowed; 3]),
                Move::Pause | Move::Suspend => moves.push(allowed),
                _ => {}
            }
        }

        Style {
            moves,
            turn_chance: draw_between(2.0, 10.0, stream) / f64::from(self.step_count),
            end_chance: 1.0,
            request_gap: scale(walks.unit, draw_between(0.02, 0.1, stream)),
            asks_leader: false,
            patience: scale(walks.unit, draw_between(1.5, 5.0, stream)),
            late_messages: None,
            has_background: false,
            has_clock_jumps: true,
            ..self
        }
    }

    /// Returns the style with a steady load, and only a few restarts.
    ///
    /// A store rotates and compacts its files only after many writes, and these overlap only under load.
    /// Dense faults keep it from getting there.
    fn into_steady(self, walks: &Walks, stream: &mut Stream) -> Style {
        let mut moves = walks.moves.clone();
        moves.retain(|allowed| allowed.is_restart());
        moves.push(Move::Burst);

        let step_count = self.step_count * CALM_STEP_FACTOR;
        Style {
            moves,
            deferred_moves: Vec::new(),
            step_count,
            turn_chance: draw_between(1.0, 10.0, stream) / f64::from(step_count),
            request_gap: scale(walks.unit, draw_between(0.01, 0.1, stream)),
            patience: scale(walks.unit, draw_between(1.5, 5.0, stream)),
            has_last_restart: true,
            ..self
        }
    }

    /// Returns the style with a steady load, and with no faults but instant restarts and a last failover.
    fn into_calm(mut self, walks: &Walks, stream: &mut Stream) -> Style {
        self.moves.retain(|chosen| matches!(chosen, Move::Restart(_)));
        self.moves.push(Move::Burst);
        self.deferred_moves.clear();
        if self.stretch_steps.is_empty() {
            self.step_count *= CALM_STEP_FACTOR;
        }
        Style {
            turn_chance: self.turn_chance * draw_between(0.02, 0.5, stream),
            request_gap: scale(walks.unit, draw_between(0.02, 0.3, stream)),
            has_failover: may_aim_at_leaders(walks) && draw_share(stream) < FAILOVER_SHARE,
            has_background: false,
            ..self
        }
    }
}

/// Returns the number of a node's peers, relative to a cluster of three.
/// A round of messages has more steps in a larger cluster, so a walk gets more steps, and fewer turns per
/// step.
fn to_size_factor(walks: &Walks) -> f64 {
    (walks.nodes.len().clamp(3, 12) - 1) as f64 / 2.0
}

/// Returns whether partitions may be aimed at the node that multicasts. On TCP and UDP, walks of leader
/// changes do that instead.
fn may_aim_at_leaders(walks: &Walks) -> bool {
    walks.size == WalkSize::Usual && walks.moves.contains(&Move::Split) && !walks.uses_packets()
}

/// Draws whether a walk consists of leader changes, and what these are like.
fn draw_leader_change_plan(walks: &Walks, stream: &mut Stream) -> Option<LeaderChangePlan> {
    if !walks.uses_packets() || walks.replicas.len() < 2 {
        return None;
    }

    let share = match (walks.size, walks.idle_cost) {
        (WalkSize::Waiting | WalkSize::Loaded, _) => 0.0,
        (WalkSize::Small { .. } | WalkSize::Usual, IdleCost::High) => COSTLY_LEADER_CHANGE_SHARE,
        (WalkSize::Small { .. } | WalkSize::Usual, IdleCost::Low) => LEADER_CHANGE_SHARE,
    };
    if draw_share(stream) < share { LeaderChangePlan::draw(walks, stream) } else { None }
}

fn draw_late_messages(walks: &Walks, stream: &mut Stream) -> Option<LatePlan> {
    if walks.latenesses.is_empty() || draw_share(stream) >= LATE_SHARE {
        return None;
    }

    let max_age = match walks.wait_seconds {
        // Such a message may return after its receiver has forgotten that it had it.
        Some([_, most]) if walks.size == WalkSize::Waiting => scale(Span::from_secs(1), most),
        _ if walks.size == WalkSize::Loaded => scale(walks.unit, draw_between(1.0, 30.0, stream)),
        _ => scale(walks.unit, draw_between(0.05, 5.0, stream)),
    };
    Some(draw_late_plan(walks, 0.05, max_age, stream))
}

/// Draws stragglers, and for most races also messages that wait for a similar one.
fn draw_late_messages_of_race(walks: &Walks, stream: &mut Stream) -> Option<LatePlan> {
    if walks.latenesses.is_empty() {
        return None;
    }

    let max_units = stream.pick_one(&[0.04, 0.1, 0.3]);
    let lateness =
        stream.pick_one(&[None, None, Some(Lateness::Original), Some(Lateness::Copy), Some(Lateness::Copy)]);
    Some(LatePlan {
        lateness: lateness.filter(|wanted| walks.latenesses.contains(wanted)),
        stragglers: Some(draw_stragglers(walks, max_units, stream)),
        ..draw_late_plan(walks, 0.1, scale(walks.unit, max_units), stream)
    })
}

/// Draws a plan without stragglers, which chooses at least this share of the first messages of each type.
fn draw_late_plan(walks: &Walks, least_share: f64, max_age: Span, stream: &mut Stream) -> LatePlan {
    LatePlan {
        key: Key::new(stream.next_word(), "late"),
        choice: LateChoice::TicketsBelow(
            (TICKET_COUNT as f64 * draw_between(least_share, 0.7, stream)) as u64,
        ),
        lateness: Some(stream.pick_one(walks.latenesses)),
        similarity: if stream.below(3) == 0 { Similarity::Type } else { Similarity::TypeAndSender },
        max_age: max_age.max(Span::from_nanos(1)),
        stragglers: None,
    }
}

/// Draws where the one or two stretches of a long walk are.
/// Many are at its end, so that no later write repairs the damage.
fn draw_stretch_steps(size: WalkSize, step_count: u32, stream: &mut Stream) -> Vec<u32> {
    let earlier = stream.below(u64::from(step_count) / 2) as u32;
    match (size, stream.below(6)) {
        (WalkSize::Small { .. } | WalkSize::Usual, _) => Vec::new(),
        (WalkSize::Waiting | WalkSize::Loaded, 0) => vec![step_count, earlier],
        (WalkSize::Waiting | WalkSize::Loaded, 1 | 2) => vec![step_count],
        (WalkSize::Waiting | WalkSize::Loaded, _) => vec![earlier],
    }
}

/// Draws a largest minority for half of the walks, if nodes may crash.
fn draw_spare_nodes(walks: &Walks, stream: &mut Stream) -> NodeSet {
    if !walks.kinds.contains(&NemesisKind::Crash) || stream.below(2) == 0 {
        return NodeSet::default();
    }
    let mut nodes = stream.pick_many(walks.nodes.clone(), (walks.nodes.len() - 1) / 2);
    nodes.sort_unstable();
    NodeSet::from_nodes(nodes)
}

/// Draws a weight for each allowed move, and returns a list that repeats each move that often.
///
/// About half of the moves get the weight 0, so that a move which repairs or hides damage is often missing.
/// The draw is repeated until at least one fault remains. Bursts of requests are then added in the same way.
fn draw_moves(allowed: &[Move], stream: &mut Stream) -> Vec<Move> {
    if allowed.is_empty() {
        return vec![Move::Burst];
    }

    let mut moves = Vec::new();
    while moves.is_empty() {
        for &allowed in allowed {
            moves.extend(std::iter::repeat_n(allowed, stream.pick_one(allowed.list_weights())));
        }
    }
    moves.extend(std::iter::repeat_n(Move::Burst, stream.pick_one(Move::Burst.list_weights())));
    moves
}

/// Draws a number from 0 to 1.
pub(super) fn draw_share(stream: &mut Stream) -> f64 {
    (stream.next_word() >> 11) as f64 / (1_u64 << 53) as f64
}

/// Draws a number whose logarithm is uniform.
pub(super) fn draw_between(low: f64, high: f64, stream: &mut Stream) -> f64 {
    low * libm::pow(high / low, draw_share(stream))
}
