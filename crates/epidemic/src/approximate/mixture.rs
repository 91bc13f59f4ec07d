//! Probability mass over large numbers of informed nodes, as a mixture of normal distributions.
//! Similar distributions are merged into one.

/// Width of a bin on the scale ln(informed / uninformed nodes).
/// Distributions whose means fall into the same bin are merged.
const BIN_WIDTH: f64 = 0.015;

/// The non-negative half of the symmetric 31-point Gauss-Hermite quadrature for the standard normal
/// distribution, as (point, weight).
const QUADRATURE_POINTS: [(f64, f64); 16] = [
    (0.0, 0.2232941387424068),
    (0.5599475878410028, 0.19113200477464315),
    (1.1212973740470094, 0.11968310969585459),
    (1.685497905069052, 0.05456725889447498),
    (2.2540950007544107, 0.01796787584344164),
    (2.828792768157508, 0.004221717767270705),
    (3.4115324158431557, 0.0006960312713792919),
    (4.004600901491224, 7.871624069602242e-05),
    (4.61078979732399, 5.923202317686326e-06),
    (5.233641511712707, 2.845610088162834e-07),
    (5.877855885986258, 8.243931619119741e-09),
    (6.5500142687656835, 1.3272514835897103e-10),
    (7.2600004888908645, 1.0496033623113594e-12),
    (8.024193227361646, 3.3284683241484066e-15),
    (8.87430140948879, 2.8833523678578344e-18),
    (9.893385708986651, 2.605973854893008e-22),
];

/// A normal distribution with its share of the probability mass.
#[derive(Clone, Copy, Debug, Default)]
struct Normal {
    mass: f64,
    mean: f64,
    variance: f64,
}

/// A mixture of normal distributions of the number of informed nodes.
/// Each bin holds one distribution, for a narrow range of means.
#[derive(Clone, Debug)]
pub(super) struct Mixture {
    nodes: f64,
    bins: Vec<Normal>,
}

impl Mixture {
    /// Creates an empty mixture for a number of nodes.
    pub(super) fn new(nodes: u64) -> Mixture {
        let nodes = nodes as f64;
        // The first bin is for a mean of 1 informed node, the last bin for a mean of 0.5 uninformed nodes.
        let bin_count = (2.0 * libm::log(2.0 * nodes) / BIN_WIDTH) as usize + 2;
        Mixture { nodes, bins: vec![Normal::default(); bin_count] }
    }

    pub(super) fn clear(&mut self) {
        self.bins.fill(Normal::default());
    }

    /// Adds a normal distribution of the number of informed nodes, weighted by `mass`.
    /// Merges it with the distribution in its bin.
    pub(super) fn add(&mut self, mean: f64, variance: f64, mass: f64) {
        if mass <= 0.0 {
            return;
        }

        // Count at least half a node, to avoid a division by 0.
        let uninformed = (self.nodes - mean).max(0.5);
        // The bins divide the scale ln(informed / uninformed) evenly. With one informed node the ratio is
        // about 1 / `nodes`, so the factor `nodes` puts that state at index 0.
        let index = (libm::log(mean / uninformed * self.nodes) / BIN_WIDTH).max(0.0) as usize;
        let last_index = self.bins.len() - 1;
        let bin = &mut self.bins[index.min(last_index)];
        let total = bin.mass + mass;
        let delta = mean - bin.mean;
        let share = mass / total;

        // Law of total variance: the weighted mean of the two variances, plus the variance of the two means.
        bin.variance += share * (variance - bin.variance) + share * (1.0 - share) * delta * delta;
        bin.mean += share * delta;
        bin.mass = total;
    }

    /// Returns the quadrature points that represent the mixture, as
    /// `(number of informed nodes, probability)`.
    pub(super) fn points(&self) -> Vec<(f64, f64)> {
        let mut points = Vec::new();
        for normal in self.normals() {
            let std_dev = libm::sqrt(normal.variance);
            // Without variance all points are equal, so one is enough.
            let half_points = if std_dev > 0.0 { &QUADRATURE_POINTS[..] } else { &[(0.0, 1.0)] };
            for &(point, weight) in half_points {
                let offset = point * std_dev;
                let probability = normal.mass * weight;
                points.push(((normal.mean + offset).clamp(1.0, self.nodes), probability));
                // The table holds only the non-negative points, so add the mirror image of each positive one.
                if point > 0.0 {
                    points.push(((normal.mean - offset).clamp(1.0, self.nodes), probability));
                }
            }
        }
        points
    }

    /// Returns the total probability in this mixture. Adding 0.0 turns the -0.0 of an empty sum into 0.0.
    pub(super) fn mass(&self) -> f64 {
        self.normals().map(|normal| normal.mass).sum::<f64>() + 0.0
    }

    /// Returns this mixture's contribution to the expected number of uninformed nodes.
    pub(super) fn mean_uninformed(&self) -> f64 {
        self.normals().map(|normal| normal.mass * (self.nodes - normal.mean)).sum::<f64>() + 0.0
    }

    /// Returns this mixture's contribution to the expected number of informed nodes.
    pub(super) fn mean_informed(&self) -> f64 {
        self.normals().map(|normal| normal.mass * normal.mean).sum::<f64>() + 0.0
    }

    /// Returns this mixture's contribution to `E[(X - centre)^2]`, where X is the number of informed nodes.
    pub(super) fn second_moment(&self, centre: f64) -> f64 {
        let mut sum = 0.0;
        for normal in self.normals() {
            let delta = normal.mean - centre;
            sum += normal.mass * (normal.variance + delta * delta);
        }
        sum
    }

    fn normals(&self) -> impl Iterator<Item = &Normal> {
        self.bins.iter().filter(|normal| normal.mass > 0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_preserves_mass_mean_and_variance() {
        let mut mixture = Mixture::new(1_000_000);
        mixture.add(5_000.0, 10.0, 0.25);
        mixture.add(5_002.0, 30.0, 0.75);
        assert_eq!(mixture.normals().count(), 1);
        assert!((mixture.mass() - 1.0).abs() < 1e-15);
        assert!((mixture.mean_uninformed() - (1e6 - 5_001.5)).abs() < 1e-9);
        // 0.25 x 10 + 0.75 x 30, and 0.25 x 0.75 x 2^2.
        assert!((mixture.second_moment(5_001.5) - 25.75).abs() < 1e-9);
        assert!((mixture.mean_informed() - 5_001.5).abs() < 1e-9);
    }

    #[test]
    fn the_points_have_the_moments_of_a_normal_distribution() {
        let mut mixture = Mixture::new(1_000_000_000);
        mixture.add(500_000.0, 100.0, 1.0);
        let moment = |power: i32| -> f64 {
            let term = |(x, mass): (f64, f64)| mass * ((x - 500_000.0) / 10.0).powi(power);
            mixture.points().into_iter().map(term).sum()
        };
        for (power, expected) in [(0, 1.0), (1, 0.0), (2, 1.0), (3, 0.0), (4, 3.0), (6, 15.0), (8, 105.0)] {
            assert!((moment(power) - expected).abs() < 1e-7, "{power}: {}", moment(power));
        }
    }

    #[test]
    fn extreme_means_are_accepted() {
        let mut mixture = Mixture::new(2_000);
        for mean in [0.0, 1.0, 1_999.9, 2_000.0, 2_001.0] {
            mixture.add(mean, 0.0, 0.125);
        }
        assert_eq!(mixture.mass(), 0.625);
        assert!(mixture.points().into_iter().all(|(informed, _)| (1.0..=2_000.0).contains(&informed)));
    }
}
