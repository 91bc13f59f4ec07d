//! What a *race* is like: a walk in which requests compete, and each round succeeds with a bare majority.
//!
//! Dense faults mostly stop a cluster, and a bug of consensus needs several rounds that succeed, each among
//! other nodes. So a race has few faults that last. Instead, most multicasts reach a minority late or never,
//! a node restarts right after it has answered, and no node leads for long. `walker::races` takes these
//! turns. The numbers were tuned on the protocols of `benches/bugs`.

use rumormill_engine::base::rng::Stream;
use rumormill_engine::sim::late_messages::Stragglers;
use rumormill_engine::sim::script::scale;

use super::Walks;
use super::moves::Move;
use super::style::draw_share;

/// The share of the races that take leaders away, if the nodes seem to have no leader. Such nodes compete for
/// each request, which a partition prevents.
const LEADERLESS_REMOVAL_SHARE: f64 = 0.25;

/// The share of those races in which a leader is paused instead of isolated, if both faults are allowed.
const PAUSE_SHARE: f64 = 0.25;

/// The share of the stragglers that never arrive, in percent, if the scenario may lose messages.
const LOST_PERCENT: u64 = 45;

/// The choices of a race beyond those of any walk.
#[derive(Clone, Debug)]
pub(super) struct RacePlan {
    /// The number of nodes that get a request at once.
    pub(super) concurrent_requests: usize,
    /// The one way in which its nodes restart, if they may.
    pub(super) restart: Option<Move>,
    /// The probability that a node restarts right after it has sent a single message, such as a vote.
    pub(super) restart_chance: f64,
    /// `None` if leaders stay.
    pub(super) leader_removal: Option<LeaderRemoval>,
}

/// How and when a race takes each leader away.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaderRemoval {
    pub(super) chosen: Move,
    /// The bounds of the number of multicasts that a leader may send.
    pub(super) min_multicasts: u64,
    pub(super) max_multicasts: u64,
}

impl RacePlan {
    pub(super) fn draw(walks: &Walks, restart: Option<Move>, stream: &mut Stream) -> RacePlan {
        RacePlan {
            restart,
            concurrent_requests: stream.pick_one(&[1, 2]),
            restart_chance: if restart.is_some() { stream.pick_one(&[0.0, 0.15, 0.4]) } else { 0.0 },
            leader_removal: LeaderRemoval::draw(walks, stream),
        }
    }
}

impl LeaderRemoval {
    /// Returns `None` for a race whose leaders stay, and if the scenario allows no partition and no pause.
    fn draw(walks: &Walks, stream: &mut Stream) -> Option<LeaderRemoval> {
        // Nodes that talk without requests mostly have a leader, and then only its changes bring races.
        let has_leader = walks.habits.talks_when_idle;
        if !has_leader && draw_share(stream) >= LEADERLESS_REMOVAL_SHARE {
            return None;
        }

        let isolation = walks.moves.contains(&Move::Split).then_some(Move::Isolate);
        let pause = walks.moves.contains(&Move::Pause).then_some(Move::Pause);
        let prefers_pause = has_leader && draw_share(stream) < PAUSE_SHARE;
        let chosen = if prefers_pause { pause.or(isolation) } else { isolation.or(pause) }?;

        let min_multicasts = if has_leader { stream.pick_one(&[2, 2, 5]) } else { 5 };
        let max_multicasts = min_multicasts + stream.pick_one(&[1, 7]);
        Some(LeaderRemoval { chosen, min_multicasts, max_multicasts })
    }
}

/// Draws how many messages of a race are late or lost. They are late by up to so many units.
pub(super) fn draw_stragglers(walks: &Walks, max_units: f64, stream: &mut Stream) -> Stragglers {
    // A leader that never reaches all its followers is soon replaced, before it has achieved anything.
    let minority_percents = if walks.habits.talks_when_idle { [30, 60, 90] } else { [70, 85, 100] };
    let may_lose = walks.moves.contains(&Move::Garble) || walks.moves.contains(&Move::Cut);
    Stragglers {
        minority_percent: stream.pick_one(&minority_percents),
        everybody_percent: stream.pick_one(&[0, 12, 30]),
        lost_percent: if may_lose { LOST_PERCENT } else { 0 },
        max_delay: scale(walks.unit, max_units).min(walks.max_latency),
    }
}
