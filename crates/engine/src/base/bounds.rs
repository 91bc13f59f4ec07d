//! Rounds bounds to the three significant digits that reports show, in the direction in which they stay true.

use super::time::Span;

/// The error of floating-point numbers that is not rounded up or down, in units of the third digit.
const TOLERANCE: f64 = 1e-6;

/// Returns the least number with three significant digits that is not below an upper bound.
pub fn round_up(bound: f64) -> f64 {
    round_with(bound, |digits| (digits - TOLERANCE).ceil())
}

pub fn round_span_up(bound: Span) -> Span {
    Span::from_nanos(round_up(bound.as_nanos() as f64) as u64)
}

pub fn round_span_down(bound: Span) -> Span {
    Span::from_nanos(round_with(bound.as_nanos() as f64, |digits| (digits + TOLERANCE).floor()) as u64)
}

fn round_with(number: f64, round: fn(f64) -> f64) -> f64 {
    if number <= 0.0 || !number.is_finite() {
        return number;
    }
    let unit = libm::pow(10.0, libm::floor(libm::log10(number)) - 2.0);
    round(number / unit) * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rounded_bound_is_still_one() {
        for (exact, lower, upper) in
            [("42.04s", "42s", "42.1s"), ("999.7ms", "999ms", "1s"), ("18s", "18s", "18s")]
        {
            let [exact, lower, upper]: [Span; 3] = [exact, lower, upper].map(|text| text.parse().unwrap());
            assert_eq!((round_span_down(exact), round_span_up(exact)), (lower, upper));
        }
        assert_eq!([0.0, f64::INFINITY].map(round_up), [0.0, f64::INFINITY]);
    }
}
