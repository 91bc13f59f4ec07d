//! Latency distributions, and their notation in scenario files.

use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Deserializer, Serialize};

use crate::base::distribution::{Distribution, allow_string};
use crate::base::rng::Stream;
use crate::base::time::Span;
use crate::sim::script::scale;

/// The lower quartile of the standard normal distribution.
const LOWER_QUARTILE: f64 = -0.674;

/// Time from the sending of a message until its arrival.
/// A duration without a distribution means a constant latency.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = allow_plain_duration)]
pub enum Latency {
    /// Always the same duration.
    Constant(Span),
    /// Uniformly distributed from `min` to `max`, both included.
    Uniform {
        /// Shortest latency.
        min: Span,
        /// Longest latency.
        max: Span,
    },
    /// Exponentially distributed.
    Exponential {
        /// Mean latency.
        mean: Span,
    },
    /// Log-normally distributed.
    Lognormal {
        /// Median latency.
        median: Span,
        /// Standard deviation of the logarithm, from 0 to 10.
        sigma: f64,
    },
}

fn allow_plain_duration(schema: &mut Schema) {
    allow_string(schema, "Always the same duration.");
}

impl Latency {
    /// No latency.
    pub const ZERO: Latency = Latency::Constant(Span::ZERO);

    /// Validates the parameters of the distribution. Returns an error message if they are out of range.
    pub fn validation_error(self) -> Option<String> {
        match self {
            Latency::Constant(_) | Latency::Exponential { .. } => None,
            Latency::Uniform { min, max } => Distribution::Uniform { min, max }.validation_error(),
            Latency::Lognormal { median, sigma } => {
                Distribution::Lognormal { median, sigma }.validation_error()
            }
        }
    }

    /// Returns the mean latency, or the median of a log-normal distribution.
    #[doc(hidden)]
    pub fn typical(self) -> Span {
        match self {
            Latency::Constant(latency) => latency,
            Latency::Uniform { min, max } => Span::from_nanos(min.as_nanos().midpoint(max.as_nanos())),
            Latency::Exponential { mean } => mean,
            Latency::Lognormal { median, .. } => median,
        }
    }

    /// Returns the constant latency that about a quarter of the drawn ones stay below.
    /// The mean would not do: timeouts may be so short that only lucky messages meet them.
    #[doc(hidden)]
    pub fn to_steady(self) -> Latency {
        Latency::Constant(match self {
            Latency::Constant(latency) => latency,
            Latency::Uniform { min, max } => min + Span::from_nanos((max.as_nanos() - min.as_nanos()) / 4),
            Latency::Exponential { mean } => Span::from_nanos(mean.as_nanos() / 4),
            Latency::Lognormal { median, sigma } => scale(median, libm::exp(LOWER_QUARTILE * sigma)),
        })
    }

    pub(in crate::sim) fn is_zero(&self) -> bool {
        *self == Latency::ZERO
    }

    #[inline]
    pub(in crate::sim) fn draw(self, stream: &mut Stream) -> Span {
        match self {
            Latency::Constant(span) => span,
            Latency::Uniform { min, max } => stream.span(min, max),
            Latency::Exponential { mean } => stream.exponential(mean),
            Latency::Lognormal { median, sigma } => stream.lognormal(median, sigma),
        }
    }
}

impl From<Span> for Latency {
    fn from(latency: Span) -> Latency {
        Latency::Constant(latency)
    }
}

impl<'de> Deserialize<'de> for Latency {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Latency, D::Error> {
        Ok(match Distribution::deserialize(deserializer)? {
            Distribution::Constant(span) => Latency::Constant(span),
            Distribution::Uniform { min, max } => Latency::Uniform { min, max },
            Distribution::Exponential { mean } => Latency::Exponential { mean },
            Distribution::Lognormal { median, sigma } => Latency::Lognormal { median, sigma },
        })
    }
}
