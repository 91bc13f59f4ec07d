//! A number of bytes, such as "10kB" or "1MiB".

use std::fmt;
use std::str::FromStr;

#[cfg(feature = "schema")]
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::distribution::Quantity;
use super::text::split_number_and_unit;

/// A number of bytes, at most [`ByteSize::MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByteSize(u64);

/// Units and their sizes in bytes. `Display` uses the first unit that divides the size evenly.
const UNITS: [(&str, u64); 6] =
    [("GB", 1_000_000_000), ("MB", 1_000_000), ("kB", 1_000), ("MiB", 1 << 20), ("KiB", 1 << 10), ("B", 1)];

impl ByteSize {
    /// The largest size: 1 GB.
    pub const MAX: ByteSize = ByteSize(1_000_000_000);

    /// Returns a size of `bytes` bytes, capped at [`ByteSize::MAX`].
    pub const fn from_bytes(bytes: u64) -> ByteSize {
        if bytes < ByteSize::MAX.0 { ByteSize(bytes) } else { ByteSize::MAX }
    }

    /// Returns the number of bytes.
    pub const fn as_bytes(self) -> u64 {
        self.0
    }
}

impl Quantity for ByteSize {
    const EXPECTED: &'static str =
        "a size such as \"10kB\", or a distribution such as { \"exponential\": { \"mean\": \"10kB\" } }";
}

/// The error for a string that is not a valid size.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is no size; write a number with B, kB, MB, KiB or MiB, such as \"10kB\", and at most 1GB")]
pub struct ParseByteSizeError(String);

/// Parses a number with a unit. Returns `None` also for a size above [`ByteSize::MAX`].
fn parse_size(text: &str) -> Option<ByteSize> {
    let (number, unit) = split_number_and_unit(text)?;
    // Accept the common spelling "KB".
    // Other variants, such as "kb" and "Mb", are rejected because they may mean bits.
    let unit = if unit == "KB" { "kB" } else { unit };
    let (_, unit_bytes) = UNITS.iter().find(|(name, _)| *name == unit)?;

    let bytes = (number.parse::<f64>().ok()? * *unit_bytes as f64).round();
    if bytes <= ByteSize::MAX.0 as f64 { Some(ByteSize(bytes as u64)) } else { None }
}

impl FromStr for ByteSize {
    type Err = ParseByteSizeError;

    fn from_str(text: &str) -> Result<ByteSize, ParseByteSizeError> {
        parse_size(text).ok_or_else(|| ParseByteSizeError(text.to_owned()))
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unit = UNITS.iter().find(|(_, bytes)| self.0 >= *bytes && self.0.is_multiple_of(*bytes));
        let (name, bytes) = unit.unwrap_or(&("B", 1));
        write!(f, "{}{name}", self.0 / bytes)
    }
}

impl Serialize for ByteSize {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ByteSize {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ByteSize, D::Error> {
        struct SizeVisitor;
        impl de::Visitor<'_> for SizeVisitor {
            type Value = ByteSize;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a size with a unit, such as \"10kB\" or \"1500B\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<ByteSize, E> {
                text.parse().map_err(E::custom)
            }
        }

        deserializer.deserialize_str(SizeVisitor)
    }
}

#[cfg(feature = "schema")]
impl JsonSchema for ByteSize {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Size".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let units = UNITS.map(|(name, _)| name).join("|");
        json_schema!({ "type": "string", "pattern": format!("^[0-9]+(\\.[0-9]+)? ?({units}|KB)$") })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_parsed_and_formatted() {
        for (text, bytes, canonical) in [
            ("10kB", 10_000, "10kB"),
            ("1.5 MB", 1_500_000, "1500kB"),
            ("128KiB", 131_072, "128KiB"),
            ("2KB", 2_000, "2kB"),
            ("0B", 0, "0B"),
            ("1GB", 1_000_000_000, "1GB"),
        ] {
            let size: ByteSize = text.parse().unwrap();
            assert_eq!((size.0, size.to_string().as_str()), (bytes, canonical));
        }
        for text in ["", "100", "kB", "-1kB", "10kb", "10Mbit", "1.1GB", "1e3B"] {
            assert!(text.parse::<ByteSize>().is_err(), "{text}");
        }
    }
}
