//! The body of a message as JSON text, for nodes whose messages are not Rust types: programs in any language.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;

/// The body of a message: a JSON object with a `type`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonBody {
    /// The JSON text.
    pub text: String,
    /// The line's `src`, if it differs from the node that printed the line.
    pub sender: Option<String>,
    /// Length in bytes of the line that the program printed, without its newline.
    /// `None` if no program printed the message.
    pub line_length: Option<u32>,
}

/// Keys that hold metadata of a message and no values. See Maelstrom's doc/protocol.md.
const METADATA: [&str; 3] = ["type", "msg_id", "in_reply_to"];

impl JsonBody {
    /// Creates a body from its JSON text alone, without `sender` and `line_length`.
    pub fn new(text: String) -> JsonBody {
        JsonBody { text, sender: None, line_length: None }
    }
}

/// Hashes the text and also each value in it, because `Payload::mentions` finds a value by watching what a
/// message hashes.
impl Hash for JsonBody {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
        hash_parts(&self.text, state);
        if let Some(sender) = &self.sender {
            sender.hash(state);
        }
    }
}

/// Recursively hashes each array element and each non-metadata field of `json` as a `Value`.
fn hash_parts<H: Hasher>(json: &str, state: &mut H) {
    type RawFieldMap<'a> = indexmap::IndexMap<String, &'a RawValue, BuildWordHasher>;

    if json.starts_with('[') {
        let items = serde_json::from_str::<Vec<&RawValue>>(json).unwrap_or_default();
        for item in items {
            hash_with_parts(item.get(), state);
        }
    } else if json.starts_with('{') {
        let fields = serde_json::from_str::<RawFieldMap<'_>>(json).unwrap_or_default();
        let fields = fields.iter().filter(|(key, _)| !METADATA.contains(&key.as_str()));
        for (_, item) in fields {
            hash_with_parts(item.get(), state);
        }
    }
}

/// Hashes `json` as a `Value`, and then its parts.
fn hash_with_parts<H: Hasher>(json: &str, state: &mut H) {
    if let Ok(value) = Value::parse(json) {
        value.hash(state);
    }
    hash_parts(json, state);
}

impl Serialize for JsonBody {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return (&self.text, &self.sender).serialize(serializer);
        }
        let raw: &RawValue = serde_json::from_str(&self.text).map_err(serde::ser::Error::custom)?;
        raw.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonBody {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<JsonBody, D::Error> {
        Box::<RawValue>::deserialize(deserializer).map(|raw| JsonBody::new(raw.get().to_owned()))
    }
}
