//! A bandwidth, such as "100Mbit/s" or "2MB/s".

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::text::split_number_and_unit;
use super::time::Span;

/// A number of bits per second, greater than 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BitRate(u64);

/// Units and their sizes in bits per second. `Display` uses the first unit that divides the rate evenly.
const UNITS: [(&str, u64); 8] = [
    ("Gbit/s", 1_000_000_000),
    ("Mbit/s", 1_000_000),
    ("kbit/s", 1_000),
    ("bit/s", 1),
    ("GB/s", 8_000_000_000),
    ("MB/s", 8_000_000),
    ("kB/s", 8_000),
    ("B/s", 8),
];

impl BitRate {
    /// Returns a rate of `bits` bits per second, or `None` for 0.
    pub const fn new(bits: u64) -> Option<BitRate> {
        if bits == 0 { None } else { Some(BitRate(bits)) }
    }

    /// Returns how long it takes to send this many bytes, rounded up to a nanosecond.
    pub fn time_for(self, bytes: u64) -> Span {
        let nanos = (u128::from(bytes) * 8_000_000_000).div_ceil(u128::from(self.0));
        Span::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)).min(Span::MAX_PARSED)
    }
}

/// The error for a string that is not a valid bandwidth.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is no bandwidth; write a number with a unit, such as \"100Mbit/s\" or \"2MB/s\"")]
pub struct ParseBitRateError(String);

/// Parses a number with a unit.
/// Returns `None` also for a rate below 1 bit/s, or one near the limit of a `u64`.
fn parse_rate(text: &str) -> Option<BitRate> {
    let (number, unit) = split_number_and_unit(text)?;
    let (_, bits_per_unit) = UNITS.iter().find(|(name, _)| *name == unit)?;
    let bits = number.parse::<f64>().ok()? * *bits_per_unit as f64;
    if (1.0..1e18).contains(&bits) { Some(BitRate(bits.round() as u64)) } else { None }
}

impl FromStr for BitRate {
    type Err = ParseBitRateError;

    fn from_str(text: &str) -> Result<BitRate, ParseBitRateError> {
        parse_rate(text).ok_or_else(|| ParseBitRateError(text.to_owned()))
    }
}

impl fmt::Display for BitRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let exact_unit = UNITS.iter().find(|(_, bits_per_unit)| self.0.is_multiple_of(*bits_per_unit));
        let (unit, bits_per_unit) = exact_unit.unwrap_or(&("bit/s", 1));
        write!(f, "{}{unit}", self.0 / bits_per_unit)
    }
}

impl Serialize for BitRate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for BitRate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<BitRate, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl JsonSchema for BitRate {
    fn schema_name() -> Cow<'static, str> {
        "BitRate".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let units = UNITS.map(|(name, _)| name).join("|");
        json_schema!({ "type": "string", "pattern": format!("^[0-9]+(\\.[0-9]+)? ?({units})$") })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_read_and_written() {
        for (text, bits, canonical) in [
            ("100Mbit/s", 100_000_000, "100Mbit/s"),
            ("1.5 Mbit/s", 1_500_000, "1500kbit/s"),
            ("2MB/s", 16_000_000, "16Mbit/s"),
            ("1B/s", 8, "8bit/s"),
        ] {
            let rate: BitRate = text.parse().unwrap();
            assert_eq!((rate.0, rate.to_string().as_str()), (bits, canonical));
        }

        for text in ["", "100", "Mbit/s", "0Mbit/s", "1e9bit/s", "100mbit/s"] {
            assert!(text.parse::<BitRate>().is_err(), "{text}");
        }

        assert_eq!(BitRate(8_000).time_for(1_000), Span::from_secs(1));
    }
}
