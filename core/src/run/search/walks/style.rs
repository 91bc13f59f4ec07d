//! The rates and weights that each walk draws for itself.
//!
//! No mixture suits all bugs: one needs quick restarts, and another long partitions with many requests.

use super::Walks;
use super::moves::Move;
use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};
use crate::sim::script::scale;

/// What a walk keeps from its start to its end.
pub(super) struct Style {
    /// Each is listed as often as it should be drawn.
    pub(super) moves: Vec<Move>,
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
    pub(super) wiped: NodeId,
}

impl Style {
    pub(super) fn draw(walks: &Walks, stream: &mut Stream) -> Style {
        // Listed requests and faults keep their times. A random start lets some walks coincide with them.
        let scenario = &walks.scenario;
        let has_listed_events = scenario.operations.is_some() || !scenario.faults.is_empty();
        let period_length = walks.period.end.since(walks.period.start);
        let delay = if has_listed_events { scale(period_length, draw_share(stream)) } else { Span::ZERO };

        // A round of messages has more steps in a larger cluster, so a walk gets more steps, and fewer turns
        // per step. The factor is the number of a node's peers, relative to a cluster of three.
        let size_factor = (walks.nodes.len().clamp(3, 12) - 1) as f64 / 2.0;
        Style {
            moves: draw_moves(&walks.moves, stream),
            step_count: (size_factor * draw_between(30.0, 1_000.0, stream)) as u32,
            start: walks.period.start + delay,
            turn_chance: draw_between(0.03, 0.4, stream) / size_factor,
            request_chance: stream.pick_one(&[0.0, 0.3, 1.0]),
            end_chance: draw_between(0.1, 0.8, stream),
            request_gap: scale(walks.unit, draw_between(0.02, 2.0, stream)),
            asks_leader: draw_share(stream) < 0.75,
            burst_size: stream.pick_one(&[1, 1, 3, 10]),
            patience: scale(walks.unit, draw_between(0.1, 2.0, stream)),
            wiped: stream.pick_one(&walks.nodes),
        }
    }
}

/// Draws a weight for each allowed move, and returns a list that repeats each move that often.
///
/// About half of the moves get the weight 0, so that a move which repairs or hides damage is often missing.
/// The draw is repeated until at least one fault remains. Bursts of requests are then added in the same way.
fn draw_moves(allowed: &[Move], stream: &mut Stream) -> Vec<Move> {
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
