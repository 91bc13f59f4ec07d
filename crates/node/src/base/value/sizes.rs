//! Simulated sizes of values. A value is stored as a short number, but counts as large on the network, so it
//! costs no time and no memory.
//!
//! Each size is derived from the seed and the value, so no sizes are stored.

use std::hash::Hasher;

use super::{UNREADABLE, Value};
use crate::base::byte_size::ByteSize;
use crate::base::distribution::Distribution;
use crate::base::rng::{Key, Stream};
use crate::base::time::Span;

/// The simulated size of each value of a run, in addition to the length of its text.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ValueSizes {
    distribution: Distribution<ByteSize>,
    key: Key,
}

impl ValueSizes {
    /// No simulated sizes: each value counts with the length of its text only.
    pub const NONE: ValueSizes = ValueSizes::new(Distribution::Constant(ByteSize::from_bytes(0)), 0);

    /// Returns sizes that are drawn from a distribution.
    pub const fn new(distribution: Distribution<ByteSize>, seed: u64) -> ValueSizes {
        ValueSizes { distribution, key: Key::new(seed, "size") }
    }

    /// Returns the size of a value.
    pub fn size_of(&self, value: &Value) -> ByteSize {
        self.draw_size(value.identity())
    }

    /// Returns the total size of the values in a payload, in bytes.
    /// `hash_payload` must hash the payload, which visits each value in it.
    pub fn total(&self, hash_payload: &dyn Fn(&mut dyn Hasher)) -> u64 {
        let mut sum = SizeSum { sizes: self, bytes: 0 };
        if *self != ValueSizes::NONE {
            hash_payload(&mut sum);
        }
        sum.bytes
    }

    /// Returns the size of the value with this identity, which seeds the draw.
    /// A stream draws durations, not sizes, so one nanosecond stands for one byte.
    fn draw_size(&self, identity: i128) -> ByteSize {
        let bytes_as_span = match self.distribution {
            Distribution::Constant(size) => return size,
            Distribution::Uniform { min, max } => self.stream(identity).span(as_span(min), as_span(max)),
            Distribution::Exponential { mean } => self.stream(identity).exponential(as_span(mean)),
            Distribution::Lognormal { median, sigma } => {
                self.stream(identity).lognormal(as_span(median), sigma)
            }
        };

        ByteSize::from_bytes(bytes_as_span.as_nanos())
    }

    /// Returns the generator for the size of the value with this identity.
    fn stream(&self, identity: i128) -> Stream {
        self.key.with(identity as u64).with((identity >> 64) as u64).stream()
    }
}

/// Converts a size for a stream, which draws durations. One nanosecond stands for one byte.
fn as_span(size: ByteSize) -> Span {
    Span::from_nanos(size.as_bytes())
}

/// A `Hasher` that computes no hash, but adds up the sizes of values.
/// Of all types in a payload, only [`Value`] calls `write_i128`.
struct SizeSum<'a> {
    sizes: &'a ValueSizes,
    bytes: u64,
}

impl Hasher for SizeSum<'_> {
    fn write(&mut self, _: &[u8]) {}

    fn write_i128(&mut self, identity: i128) {
        if identity != UNREADABLE {
            self.bytes += self.sizes.draw_size(identity).as_bytes();
        }
    }

    fn finish(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use std::hash::Hash as _;

    use super::*;

    fn sizes(json: &str, seed: u64) -> Vec<u64> {
        let sizes = ValueSizes::new(serde_json::from_str(json).unwrap(), seed);
        (0..10_000).map(|value| sizes.size_of(&Value::from(value)).as_bytes()).collect()
    }

    #[test]
    fn sizes_follow_their_distribution_and_depend_on_the_seed() {
        let uniform = r#"{ "uniform": { "min": "1kB", "max": "3kB" } }"#;
        assert!(sizes(uniform, 1).iter().all(|size| (1_000..=3_000).contains(size)));
        assert_eq!(sizes(uniform, 1), sizes(uniform, 1));
        assert_ne!(sizes(uniform, 1), sizes(uniform, 2));
        let mean = sizes(r#"{ "exponential": { "mean": "10kB" } }"#, 1).iter().sum::<u64>() / 10_000;
        assert!(mean.abs_diff(10_000) < 300, "{mean}");
        let lognormal = sizes(r#"{ "lognormal": { "median": "100kB", "sigma": 0.5 } }"#, 1);
        let below_median = lognormal.iter().filter(|size| **size < 100_000).count();
        assert!(below_median.abs_diff(5_000) < 150, "{below_median}");
    }

    #[test]
    fn only_values_add_to_a_message() {
        let sizes = ValueSizes::new(ByteSize::from_bytes(100).into(), 1);
        let message = (vec![Value::from(1), Value::parse("\"a\"").unwrap()], 7_u64, "text");
        assert_eq!(sizes.total(&|mut hasher| message.hash(&mut hasher)), 200);
    }
}
