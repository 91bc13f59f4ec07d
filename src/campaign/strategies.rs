//! The [strategies](super::strategy) of a hunt.

use super::plan::planner::Planner;
use super::strategy::Offer;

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
pub(super) mod walks;

/// The name of a strategy in results, and the function that fits it to a hunt.
type Entry = (&'static str, fn(&Planner<'_>) -> Offer);

/// Of those whose turn comes at once, the first in this list gets the earlier seed.
pub(super) const ALL: [Entry; 12] = [
    (steps::NAME, steps::offer),
    ("failovers", failovers::offer),
    (nemesis::NAME, nemesis::offer),
    (swarm::NAME, swarm::offer),
    (walks::NAME, walks::offer),
    (lasting_outages::NAME, lasting_outages::offer),
    ("client pauses", client_pauses::offer),
    ("resumed actions", actions::offer),
    (stress::NAME, stress::offer),
    ("restarts", restarts::offer),
    (long_outages::NAME, long_outages::offer),
    (one_kind::NAME, one_kind::offer),
];

/// The strategies that a hunt with walks leaves out, because they find nothing that walks miss.
/// What remains for nodes in Rust is what a property test has.
pub(super) const REPLACED_BY_WALKS: [&str; 4] =
    [steps::NAME, swarm::NAME, long_outages::NAME, one_kind::NAME];
