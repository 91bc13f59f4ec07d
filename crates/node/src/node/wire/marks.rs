//! Marks, which tell apart several types of payloads that share a network, such as requests and messages.
//!
//! A wrapper serializes its payload as a newtype struct whose name is the mark. The body is then that of the
//! payload, with the mark as a further key. Its value is `null`, so diagrams leave it out.

use std::any::type_name;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};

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

/// Prints the content of a wrapper, which reports treat as that content. For the flag `-`, which no other
/// type uses, it prints the name of the content's type.
pub fn print_content<T: Debug>(content: &T, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if f.sign_minus() { write!(f, "{MARK_PREFIX}{}", type_name::<T>()) } else { content.fmt(f) }
}

/// Returns the name of the type of a payload, or that of its content if it is such a wrapper.
pub(super) fn name_type(payload: &dyn Debug, own_name: &str) -> String {
    format!("{payload:-?}").strip_prefix(MARK_PREFIX).unwrap_or(own_name).to_owned()
}
