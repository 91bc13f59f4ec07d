//! What a *race* is like: a walk in which requests compete, and each round succeeds with a bare majority.
//!
//! Dense faults mostly stop a cluster, and a bug of consensus needs several rounds that succeed, each among
//! other nodes. So a race has few faults that last. Instead, most multicasts reach a minority late or never,
//! a node restarts right after it has answered, and no node leads for long. `walker::races` takes these
//! turns. The numbers were tuned on the Paxos, Raft, viewstamped replication and ABD of `benches/bugs`.

use super::Walks;
use super::moves::Move;
use super::style::draw_share;
use crate::base::rng::Stream;
use crate::sim::late_messages::Stragglers;
use crate::sim::script::scale;

/// The choices of a race beyond those of any walk.
#[derive(Clone, Debug)]
pub(super) struct RacePlan {
    /// The number of nodes that get a request at once.
    pub(super) volley_size: usize,
    /// The probability that a node restarts right after it has sent a single message, such as a vote.
    pub(super) amnesia_chance: f64,
    /// Whether only one node does so.
    pub(super) has_one_victim: bool,
    /// The moves that take a leader away. Without any, leaders stay.
    pub(super) unseatings: Vec<Move>,
    /// The least and the greatest number of multicasts after which a leader is taken away.
    pub(super) streak: [u64; 2],
    /// The probability that it returns during the first multicasts of its successor.
    pub(super) return_chance: f64,
}

impl RacePlan {
    pub(super) fn draw(walks: &Walks, stream: &mut Stream) -> RacePlan {
        // Nodes that talk without requests mostly have a leader, and then only its changes bring races.
        // Other nodes compete for each request, which a partition prevents.
        let has_leader = walks.habits.talks_when_idle;
        let (unseating_share, least) =
            if has_leader { (1.0, stream.pick_one(&[2, 2, 5])) } else { (0.25, 5) };
        let is_unseating = draw_share(stream) < unseating_share;

        let amnesia_chance = stream.pick_one(&[0.0, 0.0, 0.15, 0.4]);
        RacePlan {
            volley_size: stream.pick_one(&[1, 2]),
            amnesia_chance: if walks.find_single_restart().is_some() { amnesia_chance } else { 0.0 },
            has_one_victim: stream.below(2) == 0,
            unseatings: if is_unseating { draw_unseatings(walks, stream) } else { Vec::new() },
            streak: [least, least + stream.pick_one(&[1, 7])],
            return_chance: stream.pick_one(&[0.0, 0.0, 0.5]),
        }
    }
}

/// Draws the allowed moves that take the leaders of a race away: mostly one move, and sometimes all.
fn draw_unseatings(walks: &Walks, stream: &mut Stream) -> Vec<Move> {
    let isolation = walks.moves.contains(&Move::Split).then_some(Move::Isolate);
    let pause = walks.moves.contains(&Move::Pause).then_some(Move::Pause);
    let hold = walks.moves.contains(&Move::Hold).then_some(Move::Hold);

    match if walks.habits.talks_when_idle { stream.below(4) } else { 0 } {
        0 | 1 => isolation.or(pause).into_iter().collect(),
        2 => pause.or(isolation).into_iter().collect(),
        _ => [isolation, pause, hold, walks.find_single_restart()].into_iter().flatten().collect(),
    }
}

/// Draws how many messages of a race straggle. They are late by up to so many units.
pub(super) fn draw_stragglers(walks: &Walks, max_units: f64, stream: &mut Stream) -> Stragglers {
    // A leader that never reaches all its followers is soon replaced, before it has achieved anything.
    let minorities = if walks.habits.talks_when_idle { [30, 60, 90] } else { [70, 85, 100] };
    let may_lose = walks.moves.contains(&Move::Garble) || walks.moves.contains(&Move::Cut);
    Stragglers {
        minority_percent: stream.pick_one(&minorities),
        everybody_percent: stream.pick_one(&[0, 12, 30]),
        single_percent: stream.pick_one(&[0, 0, 15]),
        lost_percent: if may_lose { stream.pick_one(&[30, 60]) } else { 0 },
        max_delay: scale(walks.unit, max_units).min(walks.max_latency),
    }
}
