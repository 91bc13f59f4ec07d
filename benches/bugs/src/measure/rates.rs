//! Rates of finds and their ratios, with 95 % intervals.
//!
//! Finds are taken as Poisson counts, and CPU times as exact.

/// Half the width of a 95 % interval, in standard deviations.
const HALF_WIDTH: f64 = 1.96;

/// The finds of some searches, and their CPU time.
#[derive(Clone, Copy, Default)]
pub(super) struct Sample {
    pub(super) finds: u64,
    pub(super) seconds: f64,
}

impl std::ops::Add for Sample {
    type Output = Sample;

    fn add(self, other: Sample) -> Sample {
        Sample { finds: self.finds + other.finds, seconds: self.seconds + other.seconds }
    }
}

impl Sample {
    /// Returns the finds per second with their interval, such as "1.0 (0.48 to 1.8)".
    pub(super) fn format_rate(self) -> String {
        let finds = self.finds as f64;
        let low = if self.finds == 0 { 0.0 } else { to_poisson_bound(finds, -HALF_WIDTH) };
        let high = to_poisson_bound(finds + 1.0, HALF_WIDTH);
        let [rate, low, high] = [finds, low, high].map(|count| format_number(count / self.seconds));
        format!("{rate} ({low} to {high})")
    }
}

/// Returns the geometric mean of the ratios of the first rate to the second, with its interval.
/// Each count gets half a find more, so that a miss has a ratio. Pairs without any find are left out.
pub(super) fn format_mean_ratio(pairs: impl Iterator<Item = (Sample, Sample)>) -> String {
    let mut count = 0.0;
    let mut log_sum = 0.0;
    let mut variance = 0.0;
    for (sample, base) in pairs.filter(|(sample, base)| sample.finds + base.finds > 0) {
        let finds = sample.finds as f64 + 0.5;
        let base_finds = base.finds as f64 + 0.5;
        count += 1.0;
        log_sum += (finds / sample.seconds).ln() - (base_finds / base.seconds).ln();
        variance += 1.0 / finds + 1.0 / base_finds;
    }
    if count == 0.0 {
        return "no finds to compare".to_owned();
    }

    let margin = HALF_WIDTH * variance.sqrt();
    let [mean, low, high] = [log_sum, log_sum - margin, log_sum + margin].map(|sum| (sum / count).exp());
    format!("{mean:.2} ({low:.2} to {high:.2}) in the geometric mean of {count} of the rows")
}

/// Returns a bound of the mean of a Poisson count, by Byar's approximation.
fn to_poisson_bound(count: f64, deviations: f64) -> f64 {
    count * (1.0 - 1.0 / (9.0 * count) + deviations / (3.0 * count.sqrt())).powi(3)
}

/// Formats a number with at least two significant digits.
fn format_number(number: f64) -> String {
    let decimals = if number > 0.0 { (1.0 - number.log10().floor()).max(0.0) as usize } else { 0 };
    format!("{number:.decimals$}")
}
