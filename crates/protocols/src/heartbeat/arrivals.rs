//! Tracks the intervals between a member's heartbeats, and decides whether its next heartbeat is overdue.

use rumormill_node::time::{Span, Time};

use super::{Config, IntervalModel};

/// Number of intervals from which the mean and standard deviation are computed.
const WINDOW_LEN: usize = 100;

/// Number of intervals that are needed before the φ detector decides. Until then the fixed timeout applies.
const MIN_INTERVALS: usize = 5;

/// The last intervals between heartbeats of a member.
#[derive(Clone, Debug)]
pub(super) struct ArrivalWindow {
    last_arrival: Time,
    /// Ring buffer of inter-arrival times, in milliseconds.
    intervals_ms: Vec<f32>,
    /// Index of the oldest interval, which is overwritten next once the buffer is full.
    oldest: usize,
}

impl ArrivalWindow {
    pub(super) const fn new(now: Time) -> ArrivalWindow {
        ArrivalWindow { last_arrival: now, intervals_ms: Vec::new(), oldest: 0 }
    }

    /// Records a heartbeat that arrives at `now`. Once the window is full, its interval replaces the oldest
    /// one.
    pub(super) fn record(&mut self, now: Time) {
        let interval = to_millis(now.since(self.last_arrival)) as f32;
        self.last_arrival = now;
        if self.intervals_ms.len() < WINDOW_LEN {
            self.intervals_ms.push(interval);
        } else {
            self.intervals_ms[self.oldest] = interval;
            self.oldest = (self.oldest + 1) % WINDOW_LEN;
        }
    }

    /// Returns whether the next heartbeat is so late that the member counts as failed.
    /// Uses the φ detector if it is configured and enough intervals are known, and otherwise the fixed
    /// timeout.
    pub(super) fn is_too_late(&self, now: Time, config: &Config) -> bool {
        match config.phi {
            Some(threshold) if self.intervals_ms.len() >= MIN_INTERVALS => {
                let phi = match config.phi_for {
                    IntervalModel::Normal => self.phi(now, config.period),
                    IntervalModel::Exponential => self.exponential_phi(now),
                };
                phi > threshold.as_f64()
            }
            _ => now.since(self.last_arrival) > config.timeout,
        }
    }

    /// Returns φ = -log10(p), where p is the probability that a heartbeat arrives later than `now`.
    /// Assumes normally distributed intervals.
    pub(super) fn phi(&self, now: Time, period: Span) -> f64 {
        let count = self.intervals_ms.len() as f64;
        let mean = self.mean_millis();
        let errors = self.intervals_ms.iter().map(|ms| f64::from(*ms) - mean);
        let variance = errors.map(|error| error * error).sum::<f64>() / count;

        // Without a minimum, perfectly regular intervals would make the slightest delay look like a failure.
        let min_deviation = to_millis(period) / 10.0;
        let deviation = libm::sqrt(variance).max(min_deviation);
        let z_score = (to_millis(now.since(self.last_arrival)) - mean) / deviation;
        // This is the upper tail of the standard normal distribution. It is kept above 0 in the logarithm, so
        // that φ stays finite.
        let probability = libm::erfc(z_score / std::f64::consts::SQRT_2) / 2.0;
        -libm::log10(probability.max(f64::MIN_POSITIVE))
    }

    /// Returns φ for exponentially distributed intervals, as in Cassandra's gms/FailureDetector.java:
    /// -log10(exp(-silence / mean)).
    fn exponential_phi(&self, now: Time) -> f64 {
        to_millis(now.since(self.last_arrival)) / self.mean_millis() / std::f64::consts::LN_10
    }

    fn mean_millis(&self) -> f64 {
        self.intervals_ms.iter().map(|ms| f64::from(*ms)).sum::<f64>() / self.intervals_ms.len() as f64
    }
}

/// Returns the highest φ that [`ArrivalWindow::phi`] can return.
pub(super) fn max_normal_phi() -> f64 {
    -libm::log10(f64::MIN_POSITIVE)
}

fn to_millis(span: Span) -> f64 {
    span.as_nanos() as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use rumormill_node::rng::{Key, Stream};

    use super::*;

    /// Simulates `count` heartbeats at normally distributed intervals.
    /// Returns the shares that arrive only after φ exceeds 1, 2 and 3.
    fn false_alarm_rates(count: u32) -> [f64; 3] {
        let mut stream = Key::new(1, "phi").stream();
        let mut now = Time::ZERO;
        let mut arrivals = ArrivalWindow::new(Time::ZERO);
        let mut alarms = [0_u32; 3];
        for heartbeat in 0..count as usize + WINDOW_LEN {
            now = now + draw_interval(&mut stream);
            let is_window_full = heartbeat >= WINDOW_LEN;
            if is_window_full {
                let phi = arrivals.phi(now, Span::from_secs(1));
                for (alarm_count, threshold) in alarms.iter_mut().zip([1.0, 2.0, 3.0]) {
                    if phi > threshold {
                        *alarm_count += 1;
                    }
                }
            }

            arrivals.record(now);
        }

        alarms.map(|alarm_count| f64::from(alarm_count) / f64::from(count))
    }

    /// Draws an interval with a mean of 1 s and a deviation of 200 ms.
    /// It is the sum of twelve uniform numbers, which is close to a normal distribution.
    fn draw_interval(stream: &mut Stream) -> Span {
        let sum: u64 = (0..12).map(|_| stream.below(200_000_000)).sum();
        // The sum has a mean of 1.2 s.
        Span::from_nanos(sum - 200_000_000)
    }

    /// Hayashibara et al., section 4: with φ = 1, 2 and 3, about 10 %, 1 % and 0.1 % of the heartbeats are
    /// wrongly taken for missing.
    #[test]
    fn phi_predicts_the_false_alarm_rate() {
        let rates = false_alarm_rates(100_000);
        assert!((0.095..0.11).contains(&rates[0]) && (0.009..0.013).contains(&rates[1]), "{rates:?}");
        assert!((0.0007..0.0020).contains(&rates[2]), "{rates:?}");
    }
}
