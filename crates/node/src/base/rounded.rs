//! Instants and durations as people read them: rounded, and with a space before the unit.
//!
//! Files and commands use the exact `Display` form of [`Time`] and [`Span`] instead.

use super::time::{Span, Time};

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// Formats a duration with three significant digits: "4.33 ms", "30.0 s".
/// An exact duration has no trailing zeros: "14 s".
pub fn format_span(span: Span) -> String {
    if span == Span::FOREVER {
        return "forever".to_owned();
    }

    // Round to three significant digits, but never round whole seconds away.
    let nanos = span.as_nanos();
    let dropped_digits = nanos.checked_ilog10().unwrap_or(0).saturating_sub(2);
    let step = 10_u64.pow(dropped_digits).min(NANOS_PER_SECOND);
    let rounded = nanos.saturating_add(step / 2) / step * step;

    let (unit_nanos, unit) = match rounded {
        0 | NANOS_PER_SECOND.. => (NANOS_PER_SECOND, "s"),
        1_000_000.. => (1_000_000, "ms"),
        1_000.. => (1_000, "us"),
        1.. => (1, "ns"),
    };

    let value = rounded as f64 / unit_nanos as f64;
    if rounded == nanos {
        return format!("{value} {unit}");
    }

    // Show three digits in all: 4.33, 43.3 or 433.
    let decimals = 2_u32.saturating_sub((rounded / unit_nanos).ilog10()) as usize;
    format!("{value:.decimals$} {unit}")
}

/// Formats an instant in seconds: "0.348 s", "15.53 s". Use [`TimeFormat`] for instants that readers compare.
pub fn format_time(time: Time) -> String {
    TimeFormat::telling_apart([time]).format(time)
}

/// A number of decimals for several instants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeFormat {
    decimals: u32,
}

impl TimeFormat {
    /// Returns the shortest format in which all different `times` look different.
    /// It has at least two decimals, or three if a time is in the first second.
    pub fn telling_apart(times: impl IntoIterator<Item = Time>) -> TimeFormat {
        let mut times: Vec<Time> = times.into_iter().collect();
        times.sort_unstable();
        times.dedup();

        let is_early = times.first().is_some_and(|first| first.as_nanos() < NANOS_PER_SECOND);
        let mut format = TimeFormat { decimals: if is_early { 3 } else { 2 } };
        while times.array_windows().any(|&[time, next]| format.round(time) == format.round(next)) {
            format.decimals += 1;
        }
        format
    }

    /// Formats an instant in seconds, with the unit.
    pub fn format(self, time: Time) -> String {
        let units = self.round(time);
        let per_second = 10_u128.pow(self.decimals);
        let width = self.decimals as usize;
        format!("{}.{:0width$} s", units / per_second, units % per_second)
    }

    /// Returns the instant in units of the last decimal.
    fn round(self, time: Time) -> u128 {
        let step = 10_u128.pow(9 - self.decimals);
        (u128::from(time.as_nanos()) + step / 2) / step
    }
}

/// Returns a timestamp in seconds with three decimals.
pub fn format_seconds(time: Time) -> String {
    format!("{:.3}s", time.as_nanos() as f64 / 1e9)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_three_significant_digits() {
        for (exact, rounded) in [
            ("0s", "0 s"),
            ("7ns", "7 ns"),
            ("4.333963ms", "4.33 ms"),
            ("14s", "14 s"),
            ("1.5s", "1.5 s"),
            ("30.004s", "30.0 s"),
            ("999.7ms", "1.00 s"),
            ("9.996s", "10.0 s"),
            ("12345.6s", "12346 s"),
        ] {
            assert_eq!(format_span(exact.parse().unwrap()), rounded);
        }
    }

    #[test]
    fn instants_get_more_digits_only_to_differ() {
        let format = |texts: [&str; 2]| {
            let times = texts.map(|text| text.parse::<Time>().unwrap());
            times.map(|time| TimeFormat::telling_apart(times).format(time))
        };
        assert_eq!(format(["15.527502616s", "15.527502616s"]), ["15.53 s", "15.53 s"]);
        assert_eq!(format(["348.2ms", "2s"]), ["0.348 s", "2.000 s"]);
        assert_eq!(format(["15.5275s", "15.5291s"]), ["15.528 s", "15.529 s"]);
        assert_eq!(format(["1s", "1.000000001s"]), ["1.000000000 s", "1.000000001 s"]);
    }
}
