//! The [strategies](super::strategy_parts::strategy) of a hunt without walks, such as one of programs.
//!
//! Failovers, stress runs, client pauses, resumed actions and runs of one kind add little on planted bugs.
//! They stay because each has been the first to find a published failure of a real server.

use super::strategy_parts::planner::Planner;
use super::strategy_parts::strategy::Offer;

mod acknowledgements;
mod actions;
mod client_pauses;
mod failovers;
pub(super) mod lasting_outages;
mod long_outages;
pub(super) mod nemesis;
mod one_kind;
mod restarts;
pub(super) mod steps;
pub(super) mod stress;
pub(super) mod swarm;

/// The name of a strategy in results, and the function that fits it to a hunt.
type Entry = (&'static str, fn(&Planner<'_>) -> Offer);

/// Of those whose turn comes at once, the first in this list gets the earlier seed.
pub(super) const ALL: [Entry; 11] = [
    (steps::NAME, steps::offer),
    ("failovers", failovers::offer),
    (nemesis::NAME, nemesis::offer),
    (swarm::NAME, swarm::offer),
    (lasting_outages::NAME, lasting_outages::offer),
    ("client pauses", client_pauses::offer),
    ("resumed actions", actions::offer),
    (stress::NAME, stress::offer),
    ("restarts", restarts::offer),
    (long_outages::NAME, long_outages::offer),
    (one_kind::NAME, one_kind::offer),
];
