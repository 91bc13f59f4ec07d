//! Means over trials and their standard errors, computed from integer sums.
//!
//! Integer sums are exact, so the result does not depend on the order of the trials or the number of threads.

/// A mean over trials.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The mean.
    pub mean: f64,
    /// The standard error of the mean. `None` for a single trial.
    pub standard_error: Option<f64>,
}

impl Estimate {
    /// Returns an exact value: its standard error is 0.
    pub const fn certain(mean: f64) -> Estimate {
        Estimate { mean, standard_error: Some(0.0) }
    }

    /// Returns the z-score `(mean - truth) / standard_error`, or `None` if the standard error is unknown
    /// or 0.
    pub fn z(self, truth: f64) -> Option<f64> {
        self.standard_error.filter(|error| *error > 0.0).map(|error| (self.mean - truth) / error)
    }

    /// Returns the estimate of `(x + shift) / divisor`, where `self` is the estimate of x.
    pub fn shift_and_divide(self, shift: f64, divisor: f64) -> Estimate {
        Estimate {
            // Divide last, so that the result is exactly 1 if `mean + shift` equals `divisor`.
            mean: (self.mean + shift) / divisor,
            standard_error: self.standard_error.map(|error| error / divisor),
        }
    }
}

/// The count, sum and sum of squares of a sample of integers.
/// The caller must ensure that the sum of squares fits into 128 bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moments {
    count: u64,
    sum: u128,
    sum_of_squares: u128,
}

impl Moments {
    pub fn add(&mut self, value: u64) {
        self.add_repeated(value, 1);
    }

    /// Adds several occurrences of `value` to the sample.
    pub fn add_repeated(&mut self, value: u64, occurrences: u64) {
        let value = u128::from(value);
        let weight = u128::from(occurrences);
        self.count += occurrences;
        self.sum += value * weight;
        self.sum_of_squares += value * value * weight;
    }

    pub fn merge(&mut self, other: Moments) {
        self.count += other.count;
        self.sum += other.sum;
        self.sum_of_squares += other.sum_of_squares;
    }

    /// Returns the mean and its standard error, or `None` if no value was added.
    pub fn estimate(self) -> Option<Estimate> {
        if self.count == 0 {
            return None;
        }

        let mean = self.sum as f64 / self.count as f64;
        let standard_error = if self.count > 1 { Some(self.standard_error()) } else { None };
        Some(Estimate { mean, standard_error })
    }

    /// Computes the standard error of the mean.
    ///
    /// First sums the squared deviations from `floor(mean)`, which is exact in integers and avoids
    /// cancellation. Then subtracts `remainder^2 / count` to get the squared deviations from the exact mean.
    fn standard_error(self) -> f64 {
        let count = u128::from(self.count);
        let floor = self.sum / count;
        let remainder = self.sum % count;
        // The sum of (x - floor)^2 is `sum_of_squares - 2 * floor * sum + count * floor^2`, in which
        // `count * floor` is `sum - remainder`.
        let squares_about_floor = self.sum_of_squares - floor * self.sum - floor * remainder;

        let squares_about_mean =
            squares_about_floor as f64 - remainder as f64 * remainder as f64 / count as f64;
        (squares_about_mean / (count as f64 * (count - 1) as f64)).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mean_and_standard_error_agree_with_the_textbook() {
        let mut moments = Moments::default();
        for value in [2, 4, 4, 5] {
            moments.add(value);
        }
        let estimate = moments.estimate().unwrap();
        assert_eq!(estimate.mean, 3.75);
        // The sample's variance is 4.75 / 3.
        assert!((estimate.standard_error.unwrap() - (4.75_f64 / 3.0 / 4.0).sqrt()).abs() < 1e-15);
        assert!((estimate.z(3.0).unwrap() - 0.75 / (4.75_f64 / 12.0).sqrt()).abs() < 1e-14);
    }

    #[test]
    fn large_numbers_lose_no_digits() {
        let mut moments = Moments::default();
        let large = 1_u64 << 53;
        moments.add_repeated(large, 1 << 20);
        moments.add_repeated(large + 2, 1 << 20);
        let error = moments.estimate().unwrap().standard_error.unwrap();
        assert!((error - (1.0 / ((1 << 21) - 1) as f64).sqrt()).abs() < 1e-18, "{error}");
    }

    #[test]
    fn the_standard_error_needs_two_values() {
        let mut moments = Moments::default();
        assert_eq!(moments.estimate(), None);
        moments.add(7);
        assert_eq!(moments.estimate(), Some(Estimate { mean: 7.0, standard_error: None }));
        moments.add(7);
        assert_eq!(moments.estimate(), Some(Estimate::certain(7.0)));
        assert_eq!(Estimate::certain(7.0).z(6.0), None);
        let share = Estimate::certain(1e6).shift_and_divide(-1.0, 999_999.0);
        assert_eq!(share, Estimate::certain(1.0), "a complete share is exactly 1");
    }
}
