//! Approximate answers for push in clusters that are too large for the exact answer, and a lower bound for
//! clusters of any size.
//!
//! The epidemic has three phases:
//!
//! 1. *Early*: few nodes are informed and random effects are large, so the distribution is computed exactly.
//! 2. *Middle*: the distribution is a mixture of normal distributions.
//!    Each round maps a normal distribution to a new one with the exact mean and variance.
//! 3. *Late*: few nodes are uninformed, and their number is tracked exactly again.
//!    Each node is missed nearly independently of the others.

mod early_phase;
mod mixture;
mod push_model;
mod spreading;

use self::push_model::PushModel;
use self::spreading::EpidemicState;
use super::exact::trajectory::rounds_to_all;
use super::exact::{AnswerDetail, Work};
use super::{Answer, Method, Mode, NoAnswer, Round, Setting};

/// Minimum number of nodes. In smaller clusters the normal distributions are not accurate.
const MIN_APPROXIMATE_NODES: u64 = 2_000;

/// Bound on the relative error of `per_node_miss` and `p_not_all`.
/// The error measured against exact answers is over ten times smaller.
const RELATIVE_ERROR: f64 = 1e-3;

/// Maximum number of rounds that [`mean_field`] computes one by one.
const MAX_MEAN_FIELD_ROUNDS: u32 = 1_000_000;

/// Computes an approximate answer for [`Mode::Push`], within [`Work::DEFAULT`].
///
/// Takes some milliseconds per round, for any number of nodes.
/// The answer does not contain the distribution of informed nodes.
///
/// # Errors
/// - [`NoAnswer::Endless`] if the setting has no number of rounds.
/// - [`NoAnswer::TooLarge`] for other modes, under 2,000 nodes, a fanout of thousands with a loss near 1, or
///   an exhausted budget.
pub fn answer(setting: &Setting) -> Result<Answer, NoAnswer> {
    answer_within(setting, Work::DEFAULT)
}

/// Computes an approximate answer like [`answer`], within a budget of multiply-adds.
///
/// # Errors
/// The same errors as for [`answer`].
pub fn answer_within(setting: &Setting, mut budget: Work) -> Result<Answer, NoAnswer> {
    answer_with_budget(setting, AnswerDetail::All, &mut budget)
}

/// Advances the approximate distribution round by round and summarizes it.
/// Subtracts the multiply-adds from `budget`.
pub(super) fn answer_with_budget(
    setting: &Setting,
    detail: AnswerDetail,
    budget: &mut Work,
) -> Result<Answer, NoAnswer> {
    if setting.mode != Mode::Push || setting.nodes < MIN_APPROXIMATE_NODES {
        return Err(NoAnswer::TooLarge);
    }

    let rounds = setting.rounds.ok_or(NoAnswer::Endless)?;

    let mut epidemic = EpidemicState::new(setting)?;
    let mut states = vec![epidemic.summarize()];
    // Stop early once nothing can change: no message can arrive, or all nodes are certainly informed.
    while setting.can_spread() && states.len() <= rounds as usize && epidemic.summarize().p_not_all > 0.0 {
        epidemic.step(budget)?;
        states.push(epidemic.summarize());
    }

    let final_state = epidemic.summarize();
    let Round { per_node_miss, p_not_all, .. } = final_state.to_round(setting.nodes);
    let var_informed = epidemic.second_moment(final_state.informed);
    let computed_rounds = states.len().min(rounds as usize);

    // Every informed node sends in every round. Rounds that were not computed repeat the final state.
    let computed_senders: f64 = states[..computed_rounds].iter().map(|state| state.informed).sum();
    let steady_rounds = f64::from(rounds - computed_rounds as u32);
    let total_senders = computed_senders + steady_rounds * final_state.informed;

    Ok(Answer {
        per_node_miss,
        p_not_all,
        mean_informed: final_state.informed,
        var_informed,
        expected_messages: setting.contacts() as f64 * total_senders,
        expected_answers: 0.0,
        rounds: states.iter().map(|state| state.to_round(setting.nodes)).collect(),
        rounds_to_all: match detail {
            AnswerDetail::All if setting.can_spread() => epidemic.run_to_completion(states.clone(), budget),
            AnswerDetail::All | AnswerDetail::End => None,
        },
        rounds_to_all_if_reached: rounds_to_all(&states),
        informed: None,
        method: Method::Approximate { error_bound: RELATIVE_ERROR * p_not_all },
    })
}

/// Returns a lower bound on the probability that [`Mode::Push`] leaves a given node uninformed; `None`
/// without a round limit.
///
/// This is the mean-field approximation: every round starts from the mean number of uninformed nodes.
/// It is a lower bound by Jensen's inequality, because a round is a convex function of that number.
///
/// Ignores the mode of the setting. Costs O(1) per round.
/// After a million rounds, the remaining rounds are computed as if all nodes pushed.
pub fn mean_field(setting: &Setting) -> Option<f64> {
    let rounds = setting.rounds?;
    if setting.nodes <= 1 {
        return Some(0.0);
    }

    let model = PushModel::new(setting);
    let nodes = setting.nodes as f64;

    // Track both counts, because `nodes - uninformed` would lose precision: an `f64` cannot distinguish 2^60
    // from 2^60 - 1.
    let mut informed = 1.0;
    let mut uninformed = nodes - 1.0;
    let computed_rounds = rounds.min(MAX_MEAN_FIELD_ROUNDS);
    for _ in 0..computed_rounds {
        let moments = model.after_round(informed, uninformed);
        informed += moments.newly_informed;
        uninformed = moments.uninformed;
    }

    // In the remaining rounds, assume that all nodes send. The result stays a lower bound.
    if rounds > computed_rounds {
        uninformed *= model.p_missed_by(nodes * f64::from(rounds - computed_rounds));
    }
    Some(uninformed / (nodes - 1.0))
}

#[cfg(test)]
mod tests {
    use rumormill_node::ratio::Chance;
    use test_size::choose_cases;

    use super::*;
    use crate::{Sender, exact};

    fn push(nodes: u64, fanout: u64, rounds: u32, loss: f64) -> Setting {
        Setting { nodes, fanout, rounds: Some(rounds), loss: Chance::new(loss).unwrap(), mode: Mode::Push }
    }

    /// Compares an approximation with the exact answer.
    /// Returns the relative errors of `per_node_miss` and `p_not_all`.
    fn relative_errors(setting: &Setting) -> (f64, f64) {
        let exact = exact::answer(setting).unwrap();
        let approximate = answer(setting).unwrap();
        let Method::Approximate { error_bound } = approximate.method else { panic!("{approximate:?}") };
        assert!((approximate.p_not_all - exact.p_not_all).abs() <= error_bound, "{setting:?}");
        assert!((approximate.per_node_miss - exact.per_node_miss).abs() <= error_bound, "{setting:?}");

        let assert_close = |a: f64, b: f64, tolerance: f64| {
            assert!((a / b - 1.0).abs() < tolerance, "{setting:?}: {a} {b}");
        };
        assert_close(approximate.expected_messages, exact.expected_messages, 1e-6);
        assert_close(approximate.var_informed, exact.var_informed, 1e-3);

        let a = approximate.rounds_to_all.unwrap();
        let b = exact.rounds_to_all.unwrap();
        assert_close(a.mean, b.mean, 1e-4);
        assert_close(a.variance, b.variance, 1e-3);
        assert_eq!((a.p50, a.p90, a.p99), (b.p50, b.p90, b.p99), "{setting:?}");

        let rounds = setting.rounds.unwrap() as usize;
        assert_eq!(approximate.rounds.len() > rounds, exact.rounds.len() > rounds);
        let relative = |a: f64, b: f64| (a / b - 1.0).abs();
        let per_node_error = relative(approximate.per_node_miss, exact.per_node_miss);
        (per_node_error, relative(approximate.p_not_all, exact.p_not_all))
    }

    #[test]
    fn the_error_is_within_the_stated_bound() {
        for setting in
            choose_cases(1, [push(10_000, 3, 10, 0.0), push(10_000, 3, 14, 0.0), push(3_000, 2, 14, 0.1)])
        {
            let (per_node, atomic) = relative_errors(&setting);
            assert!(per_node < 1e-6 && atomic < 1e-4, "{setting:?}: {per_node} {atomic}");
        }
    }

    #[test]
    fn a_large_fanout_needs_no_exact_first_phase() {
        // After the first round 1 + K nodes are informed.
        // A node stays uninformed if all of them miss it in the second round.
        let answer = answer(&push(1_000_000, 2_143, 2, 0.0)).unwrap();
        let p_miss = libm::exp(2_145.0 * libm::log1p(-2_143.0 / 999_999.0));
        assert!((answer.per_node_miss / p_miss - 1.0).abs() < 1e-10, "{} {p_miss}", answer.per_node_miss);
    }

    #[test]
    fn huge_clusters_obey_the_asymptote() {
        // The expected number of rounds is about log_(1 + K) N + ln N / K + 0.9.
        for nodes in [1_000_000_u64, 1_000_000_000_000, u64::MAX] {
            let answer = answer(&push(nodes, 3, 100, 0.0)).unwrap();
            let ln = libm::log(nodes as f64);
            let residual = answer.rounds_to_all.unwrap().mean - ln / libm::log(4.0) - ln / 3.0;
            assert!((0.6..1.2).contains(&residual), "{nodes}: {residual}");
        }
    }

    #[test]
    #[ignore = "slow without the optimiser"]
    fn the_first_rounds_of_a_huge_cluster_lose_no_digits() {
        // No node is reached twice yet, and half of the pushes are lost.
        // So the mean number of informed nodes doubles in every round.
        let answer = answer(&push(u64::MAX, 2, 10, 0.5)).unwrap();
        assert!((answer.mean_informed - 1_024.0).abs() < 1e-8, "{}", answer.mean_informed);
        assert!((answer.expected_messages - 2.0 * 1_023.0).abs() < 1e-8);
        // The variance of a branching process: 1/2 2^(t - 1) (2^t - 1).
        let variance = 0.25 * 1_024.0 * 1_023.0;
        assert!((answer.var_informed / variance - 1.0).abs() < 1e-9, "{}", answer.var_informed);
    }

    #[test]
    fn unsupported_settings_are_errors() {
        let assert_too_large = |setting: &Setting| {
            assert_eq!(answer(setting).err(), Some(NoAnswer::TooLarge), "{setting:?}");
        };
        assert_too_large(&push(1_999, 3, 10, 0.0));
        assert_too_large(&push(1_000_000, 100_000, 3, 0.999));

        let slow = answer_within(&push(1_000_000, 1, u32::MAX, 1.0 - 1e-9), Work::new(1_000_000));
        assert_eq!(slow.err(), Some(NoAnswer::TooLarge));
        for mode in [Mode::PushOnce(Sender::Drawn), Mode::Limited { copies: 9 }, Mode::Pull, Mode::PushPull] {
            assert_too_large(&Setting { mode, ..push(1_000_000, 3, 10, 0.0) });
        }

        let endless = Setting { rounds: None, ..push(1_000_000, 3, 10, 0.0) };
        assert_eq!(answer(&endless).err(), Some(NoAnswer::Endless));
    }

    #[test]
    fn extreme_settings_inform_none_or_all() {
        for (fanout, rounds, loss) in [(0, 7, 0.0), (3, 0, 0.0), (3, u32::MAX, 1.0), (u64::MAX, 9, 1.0)] {
            let answer = answer(&push(1_000_000, fanout, rounds, loss)).unwrap();
            assert_eq!((answer.per_node_miss, answer.p_not_all, answer.mean_informed), (1.0, 1.0, 1.0));
        }
        let complete = answer(&push(u64::MAX, u64::MAX, 3, 0.0)).unwrap();
        assert_eq!((complete.per_node_miss, complete.p_not_all), (0.0, 0.0));
    }

    #[test]
    fn the_mean_field_has_the_expected_values() {
        assert_eq!(mean_field(&push(1, 3, 5, 0.0)), Some(0.0));
        assert_eq!(mean_field(&Setting { rounds: None, ..push(9, 3, 5, 0.0) }), None);
        assert_eq!(mean_field(&push(9, 0, u32::MAX, 0.0)), Some(1.0));
        // The first round leaves 24 (1 - 3/24) nodes uninformed. In the second round 4 nodes push.
        let miss = mean_field(&push(25, 3, 2, 0.0)).unwrap();
        assert!((miss - 0.875 * libm::pow(0.875, 4.0)).abs() < 1e-15, "{miss}");
    }
}
