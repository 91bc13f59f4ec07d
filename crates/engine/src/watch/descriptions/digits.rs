//! Rounds the parameters of faults for their descriptions. A drawn value has more digits than a reader needs.

use crate::base::ratio::Chance;
use crate::base::time::{Offset, Span};
use crate::sim::network::{Latency, LinkOverride};

/// Rounds a duration to three significant digits, but never rounds whole seconds away.
pub fn round_span(span: Span) -> Span {
    if span == Span::FOREVER {
        return span;
    }

    let nanos = span.as_nanos();
    let step = 10_u64.pow(nanos.checked_ilog10().unwrap_or(0).saturating_sub(2).min(9));
    Span::from_nanos(nanos.saturating_add(step / 2) / step * step)
}

pub fn round_offset(offset: Offset) -> Offset {
    let size = round_span(Span::from_nanos(offset.as_nanos().unsigned_abs())).as_nanos();
    i64::try_from(size).map_or(offset, |size| Offset::from_nanos(size * offset.as_nanos().signum()))
}

/// Rounds a probability or a factor to three significant digits. Near 1, it keeps two digits of its distance
/// from 1, so that a drifting clock does not look right, and a lossy link does not look dead.
pub fn round_ratio(ratio: f64) -> f64 {
    let distance = (ratio - 1.0).abs();
    let text = if distance > 0.0 && distance < 0.1 {
        let decimals = (1.0 - libm::floor(libm::log10(distance))) as usize;
        format!("{ratio:.decimals$}")
    } else {
        format!("{ratio:.2e}")
    };
    text.parse().unwrap_or(ratio)
}

pub(super) fn round_link(link: &LinkOverride) -> LinkOverride {
    let [loss, duplicate] =
        [link.loss, link.duplicate].map(|chance| Chance::new(round_ratio(chance?.as_f64())));
    LinkOverride { latency: link.latency.map(round_latency), loss, duplicate, ..link.clone() }
}

fn round_latency(latency: Latency) -> Latency {
    match latency {
        Latency::Constant(span) => Latency::Constant(round_span(span)),
        Latency::Uniform { min, max } => Latency::Uniform { min: round_span(min), max: round_span(max) },
        Latency::Exponential { mean } => Latency::Exponential { mean: round_span(mean) },
        Latency::Lognormal { median, sigma } => Latency::Lognormal { median: round_span(median), sigma },
    }
}
