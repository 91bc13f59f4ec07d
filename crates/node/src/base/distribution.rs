//! Distributions of a quantity, such as a duration or a size, and their notation in scenario files.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;

#[cfg(feature = "schema")]
use schemars::{JsonSchema, Schema, json_schema};
use serde::de::{self, DeserializeOwned, VariantAccess as _, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::time::Span;

/// A quantity that files write as a number with a unit.
pub trait Quantity: Copy + Ord + fmt::Display + FromStr<Err: fmt::Display> + DeserializeOwned {
    /// Describes a valid distribution of this quantity, for error messages.
    const EXPECTED: &'static str;
}

impl Quantity for Span {
    const EXPECTED: &'static str =
        "a duration such as \"10ms\", or a distribution such as { \"exponential\": { \"mean\": \"20ms\" } }";
}

/// A distribution. A quantity without a distribution means a constant.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "schema", schemars(rename = "{T}Distribution", transform = allow_plain_quantity))]
pub enum Distribution<T> {
    /// Always the same.
    Constant(T),
    /// Uniformly distributed from `min` to `max`, both included.
    Uniform {
        /// The minimum.
        min: T,
        /// The maximum.
        max: T,
    },
    /// Exponentially distributed.
    Exponential {
        /// The mean.
        mean: T,
    },
    /// Log-normally distributed.
    Lognormal {
        /// The median.
        median: T,
        /// Standard deviation of the logarithm, from 0 to 10.
        sigma: f64,
    },
}

#[cfg(feature = "schema")]
fn allow_plain_quantity(schema: &mut Schema) {
    allow_string(schema, "Always the same.");
}

/// Adds a string alternative to the `oneOf` of a distribution's schema, so that "10ms" is valid shorthand for
/// a constant.
#[cfg(feature = "schema")]
pub fn allow_string(schema: &mut Schema, description: &str) {
    if let Some(one_of) = schema.get_mut("oneOf").and_then(|value| value.as_array_mut()) {
        one_of.push(json_schema!({ "type": "string", "description": description }).to_value());
    }
}

impl<T: Quantity> Distribution<T> {
    /// Validates the parameters. Returns an error message if they are out of range.
    pub fn validation_error(self) -> Option<String> {
        match self {
            Distribution::Uniform { min, max } if min > max => {
                Some(format!("min {min} is longer than max {max}"))
            }
            Distribution::Lognormal { sigma, .. } if !(0.0..=10.0).contains(&sigma) => {
                Some(format!("sigma {sigma} is not from 0 to 10"))
            }
            Distribution::Constant(_)
            | Distribution::Uniform { .. }
            | Distribution::Exponential { .. }
            | Distribution::Lognormal { .. } => None,
        }
    }
}

impl<T> From<T> for Distribution<T> {
    fn from(constant: T) -> Distribution<T> {
        Distribution::Constant(constant)
    }
}

/// The enum name that `Distribution` passes to `deserialize_enum`, so that our own deserializers can
/// recognize it.
pub const TYPE_NAME: &str = "Distribution";

/// Names of the distributions in scenario files.
static DISTRIBUTIONS: [&str; 4] = ["constant", "uniform", "exponential", "lognormal"];

impl<'de, T: Quantity> Deserialize<'de> for Distribution<T> {
    /// Parses `{ "<distribution>": <parameters> }`, or a bare quantity such as "10ms", which serde presents
    /// as a unit variant.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Distribution<T>, D::Error> {
        deserializer.deserialize_enum(TYPE_NAME, &DISTRIBUTIONS, DistributionVisitor(PhantomData))
    }
}

struct DistributionVisitor<T>(PhantomData<T>);

impl<'de, T: Quantity> Visitor<'de> for DistributionVisitor<T> {
    type Value = Distribution<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_enum<A: de::EnumAccess<'de>>(self, access: A) -> Result<Distribution<T>, A::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Uniform<T> {
            min: T,
            max: T,
        }

        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Exponential<T> {
            mean: T,
        }

        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Lognormal<T> {
            median: T,
            sigma: f64,
        }

        let (tag, parameters): (Tag<T>, _) = access.variant()?;
        match tag {
            Tag::Constant => parameters.newtype_variant().map(Distribution::Constant),
            Tag::Uniform => {
                parameters.newtype_variant().map(|Uniform { min, max }| Distribution::Uniform { min, max })
            }
            Tag::Exponential => {
                parameters.newtype_variant().map(|Exponential { mean }| Distribution::Exponential { mean })
            }
            Tag::Lognormal => parameters
                .newtype_variant()
                .map(|Lognormal { median, sigma }| Distribution::Lognormal { median, sigma }),
            Tag::Bare(quantity) => parameters.unit_variant().map(|()| Distribution::Constant(quantity)),
        }
    }
}

/// The enum tag of a serialized distribution: its name, or a bare quantity.
enum Tag<T> {
    Constant,
    Uniform,
    Exponential,
    Lognormal,
    /// Shorthand for a constant, such as "10ms".
    Bare(T),
}

impl<'de, T: Quantity> Deserialize<'de> for Tag<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Tag<T>, D::Error> {
        deserializer.deserialize_identifier(TagVisitor(PhantomData))
    }
}

struct TagVisitor<T>(PhantomData<T>);

impl<T: Quantity> Visitor<'_> for TagVisitor<T> {
    type Value = Tag<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Tag<T>, E> {
        match text {
            "constant" => Ok(Tag::Constant),
            "uniform" => Ok(Tag::Uniform),
            "exponential" => Ok(Tag::Exponential),
            "lognormal" => Ok(Tag::Lognormal),
            quantity if quantity.starts_with(|c: char| c.is_ascii_digit()) => {
                quantity.parse().map(Tag::Bare).map_err(E::custom)
            }
            other => Err(E::unknown_variant(other, &DISTRIBUTIONS)),
        }
    }
}
