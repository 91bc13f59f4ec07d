//! Latency distributions, and their notation in scenario files.

use std::fmt;

use schemars::{JsonSchema, Schema, json_schema};
use serde::de::{self, VariantAccess as _, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::base::rng::Stream;
use crate::base::time::Span;

/// Time from the sending of a message until its arrival. A duration without a distribution means a constant latency.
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

/// Adds a string alternative to the schema's `oneOf`, so that "10ms" is valid shorthand for a constant latency.
fn allow_plain_duration(schema: &mut Schema) {
    if let Some(one_of) = schema.get_mut("oneOf").and_then(|value| value.as_array_mut()) {
        one_of
            .push(json_schema!({ "type": "string", "description": "Always the same duration." }).to_value());
    }
}

impl Latency {
    /// Returns the mean latency, or the median of a log-normal distribution.
    pub(crate) fn typical(self) -> Span {
        match self {
            Latency::Constant(latency) => latency,
            Latency::Uniform { min, max } => Span::from_nanos(min.as_nanos().midpoint(max.as_nanos())),
            Latency::Exponential { mean } => mean,
            Latency::Lognormal { median, .. } => median,
        }
    }
}

impl From<Span> for Latency {
    fn from(latency: Span) -> Latency {
        Latency::Constant(latency)
    }
}

impl<'de> Deserialize<'de> for Latency {
    /// Parses `{ "<distribution>": <parameters> }`, or a bare duration such as "10ms", which serde presents as a unit variant.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Latency, D::Error> {
        struct LatencyVisitor;
        impl<'de> Visitor<'de> for LatencyVisitor {
            type Value = Latency;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as \"10ms\", or a distribution such as { \"exponential\": { \"mean\": \"20ms\" } }")
            }
            fn visit_enum<A: de::EnumAccess<'de>>(self, data: A) -> Result<Latency, A::Error> {
                #[derive(Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Uniform {
                    min: Span,
                    max: Span,
                }
                #[derive(Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Exponential {
                    mean: Span,
                }
                #[derive(Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Lognormal {
                    median: Span,
                    sigma: f64,
                }
                let (tag, content): (LatencyTag, _) = data.variant()?;
                match tag {
                    LatencyTag::Constant => content.newtype_variant().map(Latency::Constant),
                    LatencyTag::Uniform => {
                        content.newtype_variant().map(|Uniform { min, max }| Latency::Uniform { min, max })
                    }
                    LatencyTag::Exponential => {
                        content.newtype_variant().map(|Exponential { mean }| Latency::Exponential { mean })
                    }
                    LatencyTag::Lognormal => content
                        .newtype_variant()
                        .map(|Lognormal { median, sigma }| Latency::Lognormal { median, sigma }),
                    LatencyTag::Duration(duration) => {
                        content.unit_variant().map(|()| Latency::Constant(duration))
                    }
                }
            }
        }
        deserializer.deserialize_enum("Latency", &DISTRIBUTIONS, LatencyVisitor)
    }
}

/// The enum tag of a serialized `Latency`: the name of a distribution, or a bare duration.
enum LatencyTag {
    Constant,
    Uniform,
    Exponential,
    Lognormal,
    /// Shorthand for a constant latency, such as "10ms".
    Duration(Span),
}

impl<'de> Deserialize<'de> for LatencyTag {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<LatencyTag, D::Error> {
        struct LatencyTagVisitor;
        impl Visitor<'_> for LatencyTagVisitor {
            type Value = LatencyTag;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a distribution or a duration")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<LatencyTag, E> {
                match text {
                    "constant" => Ok(LatencyTag::Constant),
                    "uniform" => Ok(LatencyTag::Uniform),
                    "exponential" => Ok(LatencyTag::Exponential),
                    "lognormal" => Ok(LatencyTag::Lognormal),
                    duration if duration.starts_with(|c: char| c.is_ascii_digit()) => {
                        duration.parse().map(LatencyTag::Duration).map_err(E::custom)
                    }
                    other => Err(E::unknown_variant(other, &DISTRIBUTIONS)),
                }
            }
        }
        deserializer.deserialize_identifier(LatencyTagVisitor)
    }
}

/// Names of the distributions in scenario files.
static DISTRIBUTIONS: [&str; 4] = ["constant", "uniform", "exponential", "lognormal"];

impl Latency {
    /// No latency.
    pub const ZERO: Latency = Latency::Constant(Span::ZERO);

    #[inline]
    pub(super) fn draw(self, stream: &mut Stream) -> Span {
        match self {
            Latency::Constant(span) => span,
            Latency::Uniform { min, max } => stream.span(min, max),
            Latency::Exponential { mean } => stream.exponential(mean),
            Latency::Lognormal { median, sigma } => stream.lognormal(median, sigma),
        }
    }

    /// Validates the parameters of the distribution. Returns an error message if they are out of range.
    pub fn problem(self) -> Option<String> {
        match self {
            Latency::Uniform { min, max } if min > max => Some(format!("min {min} is longer than max {max}")),
            Latency::Lognormal { sigma, .. } if !(0.0..=10.0).contains(&sigma) => {
                Some(format!("sigma {sigma} is not from 0 to 10"))
            }
            Latency::Constant(_)
            | Latency::Uniform { .. }
            | Latency::Exponential { .. }
            | Latency::Lognormal { .. } => None,
        }
    }
}
