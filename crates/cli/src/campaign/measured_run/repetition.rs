//! Repeats some runs of a hunt, to notice nodes in Rust that are not deterministic.

use rumormill_engine::scenario::Scenario;
use rumormill_search::determinism::find_differing_event;

use crate::results::hunt_result::Divergence;
use crate::subject::Subject;

/// Number of seeds at the start of a hunt that are all repeated.
const FIRST_SEEDS: u64 = 2;

/// Distance between later repeated seeds. It is prime, so that every strategy of the plan has its turn.
const PERIOD: u64 = 101;

/// Which runs are made twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::campaign) enum Repetition {
    Always,
    UnlessItPasses,
}

impl Repetition {
    /// Returns the rule for the seed at this position in its hunt, from 0.
    pub(in crate::campaign) fn at(position: u64) -> Repetition {
        if position < FIRST_SEEDS || position.is_multiple_of(PERIOD) {
            Repetition::Always
        } else {
            Repetition::UnlessItPasses
        }
    }
}

/// Searches for an event in which runs of a scenario differ, after two have had different results.
pub(in crate::campaign) fn examine(subject: Subject, scenario: &Scenario, rerun: String) -> Divergence {
    let Subject { protocol, ambient, .. } = subject;
    let difference = find_differing_event(&|observer| _ = protocol.run(scenario, None, Some(observer)));
    Divergence { seed: scenario.seed, difference, ambient, rerun }
}
