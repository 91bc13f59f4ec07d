//! The key `ok`: the statuses that acknowledge a request.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::selector::to_text;

/// Statuses such as "303", and classes such as "2xx".
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Value")]
pub struct Statuses(Vec<String>);

impl Statuses {
    pub fn contains(&self, status: u16) -> bool {
        self.0.contains(&status.to_string()) || self.0.contains(&format!("{}xx", status / 100))
    }
}

impl TryFrom<Value> for Statuses {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Statuses, &'static str> {
        let items = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
        let patterns: Vec<_> = items.iter().map(|item| to_text(item).to_ascii_lowercase()).collect();
        let is_valid = |pattern: &String| {
            matches!(pattern.as_bytes(), [b'2'..=b'5', b'x', b'x'] | [b'2'..=b'5', b'0'..=b'9', b'0'..=b'9'])
        };
        if patterns.is_empty() || !patterns.iter().all(is_valid) {
            return Err("write statuses from 200 to 599, or their classes, as in [\"2xx\", 303]");
        }
        Ok(Statuses(patterns))
    }
}

impl JsonSchema for Statuses {
    fn schema_name() -> Cow<'static, str> {
        "Statuses".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let status = json_schema!({ "type": ["integer", "string"] });
        json_schema!({ "anyOf": [status, { "type": "array", "items": status, "minItems": 1 }] })
    }
}
