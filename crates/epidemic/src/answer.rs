//! The result of an epidemic computation, or the reason why there is none.

use thiserror::Error;

/// How many nodes a rumour reaches.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// The probability that a given node, other than the source, is uninformed at the end.
    pub per_node_miss: f64,
    /// The probability that at least one node is uninformed at the end.
    /// Not derived from its complement, so tiny values stay precise.
    pub p_not_all: f64,
    /// The mean number of informed nodes at the end, including the source.
    pub mean_informed: f64,
    /// The variance of the number of informed nodes at the end.
    pub var_informed: f64,
    /// The mean number of pushes and pull requests that are sent, including lost ones.
    /// Monte Carlo simulation counts the same messages.
    ///
    /// In pull mode every node sends requests in every round. In push-pull mode only the uninformed nodes do.
    pub expected_messages: f64,
    /// The mean number of responses to pull requests, including lost ones. Only informed nodes respond.
    /// 0 in modes without pull.
    pub expected_answers: f64,
    /// The state after round 0, 1, 2 and so on.
    ///
    /// The list ends early if nothing can change any more; [`Answer::after`] then returns the last state.
    /// The list is empty for large clusters without a round limit, for which only the final state is known.
    pub rounds: Vec<Round>,
    /// The number of rounds until all nodes are informed, if rounds go on without a limit.
    /// `None` if some node may never be informed, or if the tail of the distribution is too long to compute.
    pub rounds_to_all: Option<RoundsToAll>,
    /// The number of rounds until all nodes are informed, among the runs in which this happens within the
    /// round limit. Comparable to the result of a Monte Carlo simulation. `None` if such runs have a
    /// probability below 10^-12, or if only the final state is known.
    pub rounds_to_all_if_reached: Option<RoundsToAll>,
    /// The distribution of the number of informed nodes at the end: entry i is the probability of i.
    /// `None` for approximations.
    pub informed: Option<Vec<f64>>,
    /// The method that was used.
    pub method: Method,
}

impl Answer {
    /// Returns the state after a round, or `None` if only the end is known.
    pub fn after(&self, round: u32) -> Option<&Round> {
        self.rounds.get(round as usize).or(self.rounds.last())
    }
}

/// The state after a round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Round {
    /// The mean share of informed nodes, including the source.
    pub share_informed: f64,
    /// The probability that a given node, other than the source, is uninformed.
    pub per_node_miss: f64,
    /// The probability that at least one node is uninformed.
    pub p_not_all: f64,
}

/// The number of rounds until all nodes are informed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RoundsToAll {
    /// The mean number of rounds.
    pub mean: f64,
    /// The variance of the number of rounds.
    pub variance: f64,
    /// The number of rounds that suffices in 50 % of the runs.
    pub p50: u32,
    /// The number of rounds that suffices in 90 % of the runs.
    pub p90: u32,
    /// The number of rounds that suffices in 99 % of the runs.
    pub p99: u32,
}

/// The method by which an answer was computed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Method {
    /// The probabilities of all possible outcomes were summed.
    Exact {
        /// A proven bound on the absolute error of `per_node_miss` and `p_not_all`.
        /// It covers rounding errors and omitted states with a probability below 10^-22.
        error_bound: f64,
    },
    /// The distribution of the number of informed nodes was approximated by a mixture of normal
    /// distributions.
    Approximate {
        /// An estimated bound on the absolute error of `per_node_miss` and `p_not_all`.
        /// It is a multiple of the error that was measured against exact answers.
        error_bound: f64,
    },
}

/// Why there is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum NoAnswer {
    /// In this mode nodes never stop sending, and no number of rounds was given.
    #[error("in this mode nodes never stop sending; set a number of rounds")]
    Endless,
    /// The exact answer takes more work than allowed, and there is no approximation.
    #[error(
        "the exact answer takes too much work, and there is no approximation for this setting; run a simulation instead"
    )]
    TooLarge,
    /// There are 0 rounds, so no node can be informed.
    #[error("no fanout reaches the target: in 0 rounds no message is sent")]
    NoRounds,
    /// The loss probability is 1, so no fanout reaches the target.
    #[error("no fanout reaches the target: every message is lost")]
    AllLost,
    /// The target is not reached even if every node contacts all others.
    #[error("no fanout reaches the target: contacting all other nodes is not enough")]
    AllNotEnough,
}
