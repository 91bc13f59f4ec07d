//! Marks, which tell apart several types of payloads that share a network, such as requests and messages.
//!
//! A wrapper serializes its payload as a newtype struct whose name is the mark. The body is then that of the
//! payload, with the mark as a further key. Its value is `null`, so diagrams leave it out.

use std::collections::BTreeMap;

use serde::Deserializer;
use serde::de::{DeserializeOwned, Error, IgnoredAny};
use serde_json::value::RawValue;

use super::decode;
use super::variant::read_variant;

/// The first character of each mark. No name of a Rust type has it.
pub(super) const MARK_PREFIX: char = '@';

/// A body whose Rust type depends on its marks.
pub struct MarkedBody {
    tag: String,
    body: Box<RawValue>,
    keys: BTreeMap<String, IgnoredAny>,
}

impl MarkedBody {
    pub fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<MarkedBody, D::Error> {
        let (tag, body): (String, Box<RawValue>) = read_variant(deserializer)?;
        let keys = serde_json::from_str(body.get()).map_err(D::Error::custom)?;
        Ok(MarkedBody { tag, body, keys })
    }

    pub fn has_mark(&self, mark: &str) -> bool {
        self.keys.contains_key(mark)
    }

    /// Parses the payload.
    pub fn decode<T: DeserializeOwned, E: Error>(&self) -> Result<T, E> {
        decode(&self.tag, self.body.get()).map_err(E::custom)
    }
}
