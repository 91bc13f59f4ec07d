//! What a walk of leader changes draws for itself: its faults, how it aims them, and its clients.
//!
//! As with other styles, no mixture suits all bugs. `walker::leader_changes` takes the turns.

use rumormill_engine::base::rng::Stream;
use rumormill_engine::base::time::Span;
use rumormill_engine::sim::script::scale;

use super::Walks;
use super::moves::Move;
use super::size::WalkSize;
use super::style::{draw_between, draw_share};
use super::traffic::LeaderSign;

/// A way to take a replica away from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Absence {
    /// A partition of the replicas. Clients reach both sides.
    Isolation,
    /// The same, with each client on one side.
    IsolationWithClients,
    /// Its packets from and to other replicas are kept back. TCP then needs no retransmission afterwards.
    Hold,
    OneWayCut,
    /// A partition between it and only one other replica.
    LostLink,
    /// A pause, an outage or a restart.
    Move(Move),
}

impl Absence {
    /// Returns the absences that a move allows, each with the weights of which a walk picks one.
    fn list_of(allowed: Move) -> Vec<(Absence, &'static [usize])> {
        match allowed {
            Move::Split => {
                vec![(Absence::Isolation, &[0, 4, 8]), (Absence::IsolationWithClients, &[0, 0, 4])]
            }
            Move::Hold => vec![(Absence::Hold, &[0, 4, 8])],
            Move::Cut => vec![(Absence::OneWayCut, &[0, 0, 0, 2]), (Absence::LostLink, &[0, 0, 2])],
            Move::Pause | Move::Suspend => vec![(Absence::Move(allowed), &[0, 0, 2])],
            Move::TakeDown(_) | Move::Restart(_) => vec![(Absence::Move(allowed), &[0, 0, 0, 1])],
            _ => Vec::new(),
        }
    }
}

/// Draws a weight for each allowed absence, and returns a list that repeats each that often.
/// It is empty only if none is allowed.
fn draw_absences(walks: &Walks, stream: &mut Stream) -> Vec<Absence> {
    let allowed: Vec<_> = walks.moves.iter().flat_map(|allowed| Absence::list_of(*allowed)).collect();
    let mut absences = Vec::new();
    while absences.is_empty() && !allowed.is_empty() {
        for (absence, weights) in &allowed {
            absences.extend(std::iter::repeat_n(*absence, stream.pick_one(weights)));
        }
    }
    absences
}

/// What such a walk keeps from its start to its end.
#[derive(Clone, Debug)]
pub(super) struct LeaderChangePlan {
    pub(super) turn_count: usize,
    pub(super) sign: LeaderSign,
    /// Each is listed as often as it should be drawn.
    pub(super) absences: Vec<Absence>,
    /// The moves of which one may accompany an absence, such as a jump of that replica's clock.
    pub(super) extra_moves: Vec<Move>,
    pub(super) restarts: Vec<Move>,
    /// The first guess at the length of a failover.
    pub(super) failover: Span,
    /// The factor of the waits that no election fills. Most bugs show sooner with short ones, but a lease
    /// needs time to expire.
    pub(super) wait_factor: f64,
    /// The probability that a turn takes the leader away, and not a random replica.
    pub(super) leader_chance: f64,
    /// The probability that a follower misses the last requests of that leader.
    pub(super) lag_chance: f64,
    /// The probability that the absent replica restarts at once. If it is isolated, it then begins an
    /// election of its own.
    pub(super) absent_restart_chance: f64,
    /// The probability that a new leader may serve for a while before the next turn.
    pub(super) term_chance: f64,
    /// The probability that a turn ends with the restart of another replica.
    pub(super) restart_chance: f64,
    /// The probability that the absent replica may catch up before the next turn. Some protocols can fail
    /// over only then.
    pub(super) heal_chance: f64,
    /// Whether a turn ignores the packets of a former leader that has just returned.
    pub(super) awaits_election: bool,
    /// Whether the load pauses during an election. Clients that search for a leader cause many events.
    pub(super) pauses_load: bool,
    /// Whether each client sends only one type of request.
    pub(super) has_fixed_requests: bool,
    /// Whether a client gets a request only after it has answered the previous one.
    pub(super) has_closed_loop: bool,
}

impl LeaderChangePlan {
    /// Returns `None` if the scenario allows no way to take a replica away.
    pub(super) fn draw(walks: &Walks, stream: &mut Stream) -> Option<LeaderChangePlan> {
        let absences = draw_absences(walks, stream);
        if absences.is_empty() {
            return None;
        }

        let is_small = matches!(walks.size, WalkSize::Small { .. });
        Some(LeaderChangePlan {
            turn_count: stream.pick_one(if is_small { &[3, 6] } else { &[8, 20] }),
            sign: stream.pick_one(&[LeaderSign::LatestInitiator, LeaderSign::Busiest]),
            absences,
            extra_moves: draw_extra_moves(walks, stream),
            restarts: walks.moves.iter().copied().filter(|it| matches!(it, Move::Restart(_))).collect(),
            failover: scale(walks.unit, draw_between(0.2, 0.6, stream)),
            wait_factor: stream.pick_one(&[0.2, 0.3, 0.5, 1.0]),
            leader_chance: stream.pick_one(&[0.7, 0.95]),
            lag_chance: stream.pick_one(&[0.0, 0.5]),
            absent_restart_chance: stream.pick_one(&[0.0, 0.0, 0.0, 0.5]),
            term_chance: stream.pick_one(&[0.1, 0.3, 0.7]),
            restart_chance: stream.pick_one(&[0.0, 0.3, 0.9]),
            heal_chance: stream.pick_one(&[0.0, 0.0, 0.5]),
            awaits_election: draw_share(stream) < 0.5,
            pauses_load: draw_share(stream) < 0.6,
            has_fixed_requests: draw_share(stream) < 0.4,
            has_closed_loop: draw_share(stream) < 0.75,
        })
    }
}

/// Draws few extra moves, because most of them keep a cluster from making progress. A wrong clock does not.
fn draw_extra_moves(walks: &Walks, stream: &mut Stream) -> Vec<Move> {
    let mut extra_moves = Vec::new();
    for &allowed in &walks.moves {
        let (extra_move, chance) = match allowed {
            Move::SKEW => (Move::JumpClock, 0.5),
            Move::Drawn(_) | Move::Garble | Move::Delay | Move::SlowSync | Move::FillDisk => (allowed, 0.1),
            _ => continue,
        };
        if draw_share(stream) < chance {
            extra_moves.push(extra_move);
        }
    }
    extra_moves
}
