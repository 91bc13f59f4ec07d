//! The states of an exact computation after each round, and the answer that follows from them.

use super::mass::Mass;
use crate::{Answer, Method, Round, RoundsToAll, Setting};

/// Minimum probability of informing all nodes for which the number of rounds needed can be computed
/// accurately.
const MIN_P_ALL: f64 = 1e-12;

/// The state after a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SpreadState {
    /// The mean number of informed nodes.
    pub(crate) informed: f64,
    /// The mean number of uninformed nodes.
    /// Stored separately, because `nodes - informed` would lose precision.
    pub(crate) uninformed: f64,
    /// The probability that at least one node is uninformed.
    pub(crate) p_not_all: f64,
    /// The probability that all nodes are informed.
    pub(crate) p_all: f64,
}

impl SpreadState {
    /// Summarizes a distribution of the number of uninformed nodes in a cluster of `nodes` nodes.
    pub(crate) fn from_mass(mass: &Mass, nodes: usize) -> SpreadState {
        let uninformed = mass.mean();
        // Rounding errors can raise the sums slightly above 1.
        let p_not_all = mass.p_not_all().min(1.0);
        let p_all = mass.probability(0).min(1.0);
        SpreadState { informed: nodes as f64 - uninformed, uninformed, p_not_all, p_all }
    }

    pub(crate) fn to_round(self, nodes: u64) -> Round {
        let per_node_miss = (self.uninformed / (nodes - 1) as f64).min(1.0);
        Round { share_informed: self.informed / nodes as f64, per_node_miss, p_not_all: self.p_not_all }
    }
}

/// The result of a computation over several rounds.
#[derive(Clone, Debug)]
pub(super) struct Trajectory {
    /// The states after round 0, 1 and so on.
    /// The list ends early if nothing can change any more, and is empty if only the end is known.
    pub(super) states: Vec<SpreadState>,
    /// The distribution of the number of uninformed nodes at the end.
    pub(super) final_mass: Mass,
    /// The mean number of pushes and pull requests.
    pub(super) messages: f64,
    /// The mean number of responses to pull requests.
    pub(super) responses: f64,
    /// A bound on the relative rounding error of every probability.
    /// The error from dropping tiny probabilities is in `final_mass.dropped`.
    pub(super) relative_error: f64,
    /// The number of rounds until all nodes are informed, if rounds go on without a limit.
    pub(super) rounds_to_all: Option<RoundsToAll>,
}

impl Trajectory {
    /// Converts the final distribution and the per-round states into the public answer.
    pub(super) fn into_answer(self, setting: &Setting) -> Answer {
        let final_state = SpreadState::from_mass(&self.final_mass, setting.nodes as usize);
        let Round { per_node_miss, p_not_all, .. } = final_state.to_round(setting.nodes);
        let uninformed_counts = 0..=setting.nodes as usize;
        Answer {
            per_node_miss,
            p_not_all,
            mean_informed: final_state.informed,
            var_informed: self.final_mass.second_moment(final_state.uninformed),
            expected_messages: self.messages,
            expected_answers: self.responses,
            rounds: self.states.iter().map(|state| state.to_round(setting.nodes)).collect(),
            rounds_to_all: self.rounds_to_all,
            rounds_to_all_if_reached: rounds_to_all(&self.states),
            // Reversing turns the index from the number of uninformed nodes into that of informed nodes.
            informed: Some(uninformed_counts.rev().map(|count| self.final_mass.probability(count)).collect()),
            method: Method::Exact { error_bound: self.final_mass.dropped + self.relative_error * p_not_all },
        }
    }
}

/// Returns statistics of the number of rounds until all nodes are informed.
///
/// `states` holds the state after round 0, 1 and so on. Only runs that inform all nodes within these rounds
/// count. Returns `None` if their probability is below `MIN_P_ALL`.
pub(crate) fn rounds_to_all(states: &[SpreadState]) -> Option<RoundsToAll> {
    // Entry i is the probability that the last node is informed in round i + 1.
    let pmf: Vec<f64> =
        states.array_windows().map(|&[before, after]| p_completes(before, after).max(0.0)).collect();
    let total: f64 = pmf.iter().sum();
    if total < MIN_P_ALL {
        return None;
    }

    let mean = pmf.iter().zip(1..).map(|(p, round)| p * f64::from(round)).sum::<f64>() / total;
    let mut squared_errors = 0.0;
    for (p, round) in pmf.iter().zip(1..) {
        let error = f64::from(round) - mean;
        squared_errors += p * (error * error);
    }

    Some(RoundsToAll {
        mean,
        variance: squared_errors / total,
        p50: rounds_with_tail(&pmf, total, 0.5),
        p90: rounds_with_tail(&pmf, total, 0.1),
        p99: rounds_with_tail(&pmf, total, 0.01),
    })
}

/// Returns the probability that the last node is informed between two states. It equals both the rise of
/// `p_all` and the fall of `p_not_all`.
/// Uses whichever of the two is closer to 0, where floats are more precise.
fn p_completes(before: SpreadState, after: SpreadState) -> f64 {
    if after.p_all < 0.5 { after.p_all - before.p_all } else { before.p_not_all - after.p_not_all }
}

/// Returns the smallest number of rounds with P(more rounds are needed) <= `max_tail`.
/// `total` is the sum of `pmf`.
/// Entry i of `pmf` is the probability that exactly i + 1 rounds are needed.
fn rounds_with_tail(pmf: &[f64], total: f64, max_tail: f64) -> u32 {
    let mut tail = 0.0;
    let mut round = pmf.len();
    // Move rounds into the tail, from the last one down, while the tail stays within the limit. The factor
    // above 1 keeps rounding errors from rejecting an exact tie.
    while round > 0 && (tail + pmf[round - 1]) / total <= max_tail * (1.0 + 1e-12) {
        tail += pmf[round - 1];
        round -= 1;
    }
    round as u32
}

/// Returns the answer for a cluster of at most one node, in which there is no node to inform.
pub(super) fn trivial_answer(nodes: u64) -> Answer {
    let zero_rounds = RoundsToAll { mean: 0.0, variance: 0.0, p50: 0, p90: 0, p99: 0 };
    let mut informed = vec![0.0; nodes as usize];
    informed.push(1.0);
    Answer {
        per_node_miss: 0.0,
        p_not_all: 0.0,
        mean_informed: nodes as f64,
        var_informed: 0.0,
        expected_messages: 0.0,
        expected_answers: 0.0,
        rounds: vec![Round { share_informed: 1.0, per_node_miss: 0.0, p_not_all: 0.0 }],
        rounds_to_all: Some(zero_rounds),
        rounds_to_all_if_reached: Some(zero_rounds),
        informed: Some(informed),
        method: Method::Exact { error_bound: 0.0 },
    }
}

/// Adds the distribution of the number of uninformed nodes after the first round, in which only the source
/// pushes.
pub(super) fn add_source_round(setting: &Setting, mass: &mut Mass) {
    let contacts = setting.contacts();
    let uncontacted = (setting.nodes - 1 - contacts) as usize;
    // The nodes that are not contacted stay uninformed, and so does each node whose push is lost.
    mass.add_binomial(uncontacted, contacts, setting.loss.as_f64(), 1.0);
    mass.trim();
}
