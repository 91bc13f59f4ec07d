//! Parses JSON text into a tree of items, each with its byte offset for error messages.

use std::fmt;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::{Item, ItemKind, ItemOrigin, MAX_NESTING, ScenarioError, json_error_message};
use crate::base::hash::IndexSet;

pub(super) struct ItemParser<'a> {
    pub(super) text: &'a str,
}

impl<'a> ItemParser<'a> {
    /// Returns the byte offset of `slice`, which must be a subslice of `self.text`.
    fn offset(&self, slice: &str) -> usize {
        (slice.as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize)
    }

    /// Converts valid JSON into an item, recursively.
    /// Fails on duplicate keys and on nesting that is too deep.
    pub(super) fn parse_item(&self, raw: &'a RawValue, depth: usize) -> Result<Item, ScenarioError> {
        let json = raw.get();
        let origin = ItemOrigin::Text(self.offset(json));
        if depth > MAX_NESTING {
            let text = format!("nested deeper than {MAX_NESTING} levels");
            return Err(ScenarioError::new(text).or_origin(&origin));
        }

        let kind = match json.as_bytes()[0] {
            b'{' => ItemKind::Object(self.parse_fields(json, &origin, depth)?),
            b'[' => ItemKind::List(self.parse_elements(json, &origin, depth)?),
            b'"' => ItemKind::Text(from_json(json, &origin)?),
            b't' => ItemKind::Bool(true),
            b'f' => ItemKind::Bool(false),
            b'n' => ItemKind::Null,
            _ => ItemKind::Number(json.to_owned()),
        };
        Ok(Item { origin, kind })
    }

    /// Parses the fields of the object `json`.
    fn parse_fields(
        &self,
        json: &'a str,
        origin: &ItemOrigin,
        depth: usize,
    ) -> Result<Vec<(String, Item)>, ScenarioError> {
        let RawFields(raw_fields) = from_json(json, origin)?;
        let mut fields = Vec::with_capacity(raw_fields.len());
        let mut keys = IndexSet::default();
        let mut previous_end = self.offset(json) + 1;
        for (key, raw) in raw_fields {
            // The key starts at the first quote after the previous value, since only a comma and white space
            // lie between.
            let key_offset = previous_end + self.text[previous_end..].find('"').unwrap_or_default();
            let key_origin = ItemOrigin::Text(key_offset);
            previous_end = self.offset(raw.get()) + raw.get().len();
            if !keys.insert(key.clone()) {
                return Err(ScenarioError::at(key, "the key is given twice").or_origin(&key_origin));
            }

            let mut item = self.parse_item(raw, depth + 1).map_err(|error| error.under_key(&key))?;
            // Errors should point to the key, not to the value.
            item.origin = key_origin;
            fields.push((key, item));
        }
        Ok(fields)
    }

    /// Parses the elements of the list `json`.
    fn parse_elements(
        &self,
        json: &'a str,
        origin: &ItemOrigin,
        depth: usize,
    ) -> Result<Vec<Item>, ScenarioError> {
        let elements: Vec<&'a RawValue> = from_json(json, origin)?;
        let mut items = Vec::with_capacity(elements.len());
        for (index, raw) in elements.iter().enumerate() {
            let item = self.parse_item(raw, depth + 1);
            items.push(item.map_err(|error| error.under_key(&index.to_string()))?);
        }
        Ok(items)
    }
}

/// Deserializes JSON, and attributes an error to `origin`.
fn from_json<'a, T: Deserialize<'a>>(json: &'a str, origin: &ItemOrigin) -> Result<T, ScenarioError> {
    serde_json::from_str(json)
        .map_err(|error| ScenarioError::new(json_error_message(&error)).or_origin(origin))
}

/// The fields of an object in order, including repeated ones.
struct RawFields<'a>(Vec<(String, &'a RawValue)>);

impl<'de: 'a, 'a> Deserialize<'de> for RawFields<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RawFields<'a>, D::Error> {
        struct FieldsVisitor;
        impl<'de> Visitor<'de> for FieldsVisitor {
            type Value = RawFields<'de>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: de::MapAccess<'de>>(self, mut map: A) -> Result<RawFields<'de>, A::Error> {
                let mut fields = Vec::new();
                while let Some(field) = map.next_entry::<String, &'de RawValue>()? {
                    fields.push(field);
                }
                Ok(RawFields(fields))
            }
        }

        deserializer.deserialize_map(FieldsVisitor)
    }
}
