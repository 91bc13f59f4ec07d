//! The textbook formula. It assumes that only the source pushes, in every round, and that no message is lost.
//!
//! P(miss) = ((N - 1 - K) / (N - 1))^R, for N nodes, fanout K and R rounds. For
//! [`Mode::Push`](super::Mode::Push) without loss, this is a loose upper bound on the probability that a
//! given node is missed. For the other modes it is not a bound.

use rumormill_node::ratio::Chance;

use super::answer::NoAnswer;

/// The smallest fanout that reaches a target according to the formula.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MinFanout {
    /// The fanout K.
    pub fanout: u64,
    /// The probability that a given node is uninformed with this fanout.
    pub miss: f64,
    /// The probability that a given node is uninformed with the fanout K - 1. `None` if K is 0.
    pub miss_below: Option<f64>,
}

/// Returns the probability that a given node stays uninformed according to the formula.
///
/// A fanout above `nodes - 1` has the same effect as `nodes - 1`.
/// The result is 1 for 0 rounds, and 0 if there is no node but the source.
pub fn miss(nodes: u64, fanout: u64, rounds: u32) -> f64 {
    let peer_count = nodes.saturating_sub(1);
    let not_contacted = peer_count.saturating_sub(fanout);
    match (peer_count, rounds, not_contacted) {
        (0, _, _) => 0.0,
        (_, 0, _) => 1.0,
        (_, _, 0) => 0.0,
        (_, 1..1_000, _) => libm::pow(not_contacted as f64 / peer_count as f64, f64::from(rounds)),
        // A large exponent would amplify the rounding error of the quotient, so compute with logarithms.
        _ => libm::exp(f64::from(rounds) * libm::log1p(-(fanout as f64) / peer_count as f64)),
    }
}

/// Returns the smallest fanout with which a given node is missed with a probability of at most `1 - target`,
/// to 12 significant digits.
///
/// Costs O(log nodes). For a target of 1 the result is `nodes - 1`.
///
/// # Errors
/// [`NoAnswer::NoRounds`] if there are 0 rounds, at least two nodes, and a target above 0.
pub fn min_fanout(nodes: u64, rounds: u32, target: Chance) -> Result<MinFanout, NoAnswer> {
    let fanout = search_fanout(nodes, rounds, target)?;
    Ok(MinFanout {
        fanout,
        miss: miss(nodes, fanout, rounds),
        miss_below: fanout.checked_sub(1).map(|below| miss(nodes, below, rounds)),
    })
}

/// Returns the fanout of [`min_fanout`], by binary search.
fn search_fanout(nodes: u64, rounds: u32, target: Chance) -> Result<u64, NoAnswer> {
    let peer_count = nodes.saturating_sub(1);
    if peer_count == 0 || target == Chance::NEVER {
        return Ok(0);
    }
    if rounds == 0 {
        return Err(NoAnswer::NoRounds);
    }

    // Only a fanout of `nodes - 1` is certain to reach all nodes.
    // The search below could stop earlier, where `miss` underflows to 0.
    if target == Chance::ALWAYS {
        return Ok(peer_count);
    }

    let max_miss = max_failure(target);
    if miss(nodes, 0, rounds) <= max_miss {
        return Ok(0);
    }

    // Invariant: `low` misses the target, and `high` reaches it.
    let mut low = 0;
    let mut high = peer_count;
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        if miss(nodes, middle, rounds) <= max_miss { high = middle } else { low = middle }
    }
    Ok(high)
}

/// Returns the highest probability of failure that a target allows.
///
/// The result is slightly increased, so that rounding cannot reject an exact tie, such as a miss probability
/// of 1/100 for a target of 0.99.
pub(super) fn max_failure(target: Chance) -> f64 {
    (1.0 - target.as_f64()) * (1.0 + 1e-12)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn smallest(nodes: u64, rounds: u32, target: f64) -> Result<u64, NoAnswer> {
        min_fanout(nodes, rounds, Chance::new(target).unwrap()).map(|result| result.fanout)
    }

    #[test]
    fn results_match_the_published_values() {
        assert_eq!(smallest(25, 5, 0.99), Ok(15));
        assert_eq!(format!("{:.7}", miss(25, 15, 5)), "0.0074158");
        assert_eq!(smallest(5, 5, 0.99), Ok(3));
        assert_eq!(miss(5, 3, 5), 0.0009765625);
        assert_eq!([25, 100, 1_000].map(|nodes| smallest(nodes, 5, 0.99).unwrap()), [15, 60, 602]);
    }

    #[test]
    fn exact_ties_count_as_reached() {
        assert_eq!(smallest(101, 1, 0.99), Ok(99));
        assert_eq!(smallest(11, 1, 0.9), Ok(9));
        // For a slightly higher target the next fanout is needed.
        assert_eq!(smallest(101, 1, 0.990_000_001), Ok(100));
        assert_eq!(smallest(11, 1, 0.900_000_001), Ok(10));
    }

    #[test]
    fn extreme_inputs_have_the_documented_results() {
        for nodes in [0, 1] {
            assert_eq!((miss(nodes, 0, 0), smallest(nodes, 0, 1.0)), (0.0, Ok(0)));
        }

        assert_eq!((miss(2, 0, 7), miss(2, 1, 7), miss(2, 1, 0)), (1.0, 0.0, 1.0));
        assert_eq!(miss(25, u64::MAX, 1), 0.0);
        assert_eq!(smallest(25, 0, 0.5), Err(NoAnswer::NoRounds));
        assert_eq!(smallest(25, 0, 0.0), Ok(0));
        assert_eq!((smallest(25, 5, 0.0), smallest(25, 5, 1.0)), (Ok(0), Ok(24)));

        // (1/24)^1000 underflows to 0, but the true probability is positive.
        assert_eq!((miss(25, 23, 1_000), smallest(25, 1_000, 1.0)), (0.0, Ok(24)));
        let tiny = min_fanout(25, 5, Chance::new(1e-300).unwrap()).unwrap();
        assert_eq!((tiny.fanout, tiny.miss, tiny.miss_below), (0, 1.0, None));
        assert_eq!(smallest(2, 1, 0.01), Ok(1));
    }

    #[test]
    fn a_huge_cluster_costs_no_more() {
        // 1 - 0.01^(1/5) = 0.60189282944...
        assert_eq!(smallest(1_000_000_000_001, 5, 0.99), Ok(601_892_829_447));
        assert_eq!(smallest(u64::MAX, u32::MAX, 0.5), Ok(2_977_044_473));
        let result = min_fanout(1_000_000_000_001, 5, Chance::new(0.99).unwrap()).unwrap();
        assert!(result.miss <= 0.01 && result.miss_below.unwrap() > 0.01);
    }

    #[test]
    fn many_rounds_lose_no_digits() {
        // e^(-x) with x = 2^31 / 10^12 * (1 + 0.5e-12).
        let expected = libm::exp(-2_147_483_648.0e-12 * (1.0 + 0.5e-12));
        assert!((miss(1_000_000_000_001, 1, 1 << 31) / expected - 1.0).abs() < 1e-15);
        // Both ways to compute the power agree at the threshold of 1,000 rounds.
        let below = miss(100_001, 3, 999);
        let above = miss(100_001, 3, 1_000);
        assert!((above / below / (1.0 - 3e-5) - 1.0).abs() < 1e-12);
    }
}
