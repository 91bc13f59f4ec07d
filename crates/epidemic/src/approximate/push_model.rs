//! Mean and variance of the number of informed nodes after one round of pushes.

use crate::Setting;

/// Parameters for computing the mean and variance of the number of informed nodes after a round of pushes.
#[derive(Clone, Copy, Debug)]
pub(super) struct PushModel {
    /// The logarithm of the probability that a sender misses a given node.
    ln_p_miss: f64,
    /// ln(p2 / p1^2), where p1 is the probability that a sender misses one given node, and p2 that it misses
    /// two given nodes. It is at most 0, because a sender's peers are distinct.
    ln_pair_ratio: f64,
}

/// Mean and variance of the node counts after a round.
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundMoments {
    /// The mean number of nodes that are still uninformed.
    pub(super) uninformed: f64,
    /// The mean number of nodes that were informed in this round.
    pub(super) newly_informed: f64,
    /// The variance of `uninformed`. `newly_informed` has the same variance, because their sum is fixed.
    pub(super) variance: f64,
}

impl PushModel {
    /// Creates the model for a setting with at least two nodes.
    pub(super) fn new(setting: &Setting) -> PushModel {
        let peers = (setting.nodes - 1) as f64;
        let contacts = setting.contacts() as f64;
        let p_arrive = 1.0 - setting.loss.as_f64();
        let p_miss = 1.0 - contacts * p_arrive / peers;

        // The covariance of a sender missing two given nodes is P(it misses both) - `p_miss`^2. It equals
        // that of hitting them: p_arrive^2 * (c (c - 1) / (n (n - 1)) - c^2 / n^2) for c contacts of n peers.
        // The form below avoids floating-point cancellation, and its first arm avoids 0 / 0 for one peer.
        let covariance = match setting.nodes - 1 - setting.contacts() {
            0 => -(0.0_f64),
            skipped => -contacts * p_arrive * p_arrive * skipped as f64 / (peers * peers * (peers - 1.0)),
        };

        // The pair ratio is P(a sender misses both) / `p_miss`^2, which is 1 + `covariance` / `p_miss`^2.
        // If a sender reaches every peer, `p_miss` is 0. The ratio is then undefined, and is taken as 1.
        let reaches_all = contacts * p_arrive >= peers;
        let ln_p_miss = libm::log1p(-(contacts * p_arrive / peers).min(1.0));
        let ln_pair_ratio =
            if reaches_all { 0.0 } else { libm::log1p((covariance / (p_miss * p_miss)).max(-1.0)) };
        PushModel { ln_p_miss, ln_pair_ratio }
    }

    /// Returns the probability that `senders` senders all miss a given node.
    pub(super) fn p_missed_by(&self, senders: f64) -> f64 {
        libm::exp(senders * self.ln_p_miss)
    }

    /// Returns the mean and variance of the node counts after a round, given the counts before it.
    ///
    /// Uses `expm1` for differences of numbers near 1, so that no digits are lost in clusters of 10^12 nodes.
    pub(super) fn after_round(&self, informed: f64, uninformed: f64) -> RoundMoments {
        let ln_miss_one = informed * self.ln_p_miss;
        let ln_miss_two = informed * (2.0 * self.ln_p_miss + self.ln_pair_ratio);
        let mean = uninformed * libm::exp(ln_miss_one);

        // For u uninformed nodes, the variance is u (p1 - p2) + u^2 (p2 - p1^2).
        // p1 is the probability that all senders miss one given node, and p2 that they miss two given nodes.
        let single_term = uninformed * (libm::expm1(ln_miss_one) - libm::expm1(ln_miss_two));
        let pair_term = mean * mean * libm::expm1(informed * self.ln_pair_ratio);
        let newly_informed = -uninformed * libm::expm1(ln_miss_one);
        RoundMoments { uninformed: mean, newly_informed, variance: (single_term + pair_term).max(0.0) }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_node::ratio::Chance;

    use super::*;
    use crate::{Mode, exact};

    #[test]
    fn the_moments_are_those_of_the_exact_round() {
        for (nodes, fanout, loss) in [(25, 2, 0.0), (300, 4, 0.3), (12, 11, 0.2), (12, 10, 0.0)] {
            let loss = Chance::new(loss).unwrap();
            let setting = Setting { nodes, fanout, rounds: Some(1), loss, mode: Mode::Push };
            let exact = exact::answer(&setting).unwrap();
            let moments = PushModel::new(&setting).after_round(1.0, (nodes - 1) as f64);
            let informed = moments.newly_informed + 1.0;
            assert!((informed - exact.mean_informed).abs() < 1e-12 * nodes as f64, "{moments:?}");
            assert!((moments.uninformed - (nodes as f64 - exact.mean_informed)).abs() < 1e-11, "{moments:?}");
            assert!((moments.variance - exact.var_informed).abs() < 1e-11, "{moments:?} {exact:?}");
        }
    }

    #[test]
    fn nobody_is_missed_by_a_node_that_contacts_all() {
        let setting = Setting { nodes: 9, fanout: 8, rounds: Some(1), loss: Chance::NEVER, mode: Mode::Push };
        let RoundMoments { uninformed, newly_informed, variance } =
            PushModel::new(&setting).after_round(3.0, 6.0);
        assert_eq!((uninformed, newly_informed, variance), (0.0, 6.0, 0.0));
    }

    #[test]
    fn huge_clusters_keep_their_digits() {
        let loss = Chance::new(0.25).unwrap();
        let setting =
            Setting { nodes: 1_000_000_000_000, fanout: 3, rounds: Some(1), loss, mode: Mode::Push };
        let RoundMoments { newly_informed, variance, .. } =
            PushModel::new(&setting).after_round(400.0, 1e12 - 400.0);
        assert!((newly_informed - 900.0).abs() < 1e-5, "{newly_informed}");
        assert!((variance - 225.0).abs() < 1e-3, "{variance}");
    }
}
