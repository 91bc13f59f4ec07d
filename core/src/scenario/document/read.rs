//! Deserializes any type from a value in a document. Errors carry the position of the invalid value.
//!
//! A value of an enum is written as the name of its variant, or as an object with this name as its only key. A value without content can
//! be written as `{}`.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeSeed, IntoDeserializer, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser};
use serde_json::value::RawValue;

use super::{Item, ItemKind, ItemOrigin, ScenarioError};
use crate::base::distribution;

/// JSON text whose type is not known yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Raw(pub String);

/// Newtype name by which [`Raw`] asks the deserializer for the JSON text of a value.
const RAW_TYPE_NAME: &str = "$rumormill::raw";

impl<'de> Deserialize<'de> for Raw {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Raw, D::Error> {
        struct RawVisitor;
        impl<'de> Visitor<'de> for RawVisitor {
            type Value = Raw;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a part of a document")
            }
            fn visit_str<E: de::Error>(self, json: &str) -> Result<Raw, E> {
                Ok(Raw(json.to_owned()))
            }
        }
        deserializer.deserialize_newtype_struct(RAW_TYPE_NAME, RawVisitor)
    }
}

impl Serialize for Raw {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serde_json::from_str::<&RawValue>(&self.0).map_err(ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserializer<'de> for &Item {
    type Error = ScenarioError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        match &self.kind {
            ItemKind::Null => visitor.visit_unit(),
            ItemKind::Bool(value) => visitor.visit_bool(*value),
            ItemKind::Text(text) => visitor.visit_str(text),
            ItemKind::Number(text) => match (text.parse::<u64>(), text.parse::<i64>(), text.parse::<f64>()) {
                (Ok(number), _, _) => visitor.visit_u64(number),
                (_, Ok(number), _) => visitor.visit_i64(number),
                (_, _, Ok(number)) if number.is_finite() && text.contains(['.', 'e', 'E']) => {
                    visitor.visit_f64(number)
                }
                _ => Err(ScenarioError::new(format!("{text} is too large"))),
            },
            ItemKind::List(items) => visitor.visit_seq(ListAccess { items, next: 0 }),
            ItemKind::Object(fields) => visitor.visit_map(ObjectAccess { fields, next: 0 }),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        match self.kind {
            ItemKind::Null => visitor.visit_none(),
            ItemKind::Bool(_)
            | ItemKind::Number(_)
            | ItemKind::Text(_)
            | ItemKind::List(_)
            | ItemKind::Object(_) => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        match name {
            RAW_TYPE_NAME => visitor.visit_string(self.json()),
            _ => visitor.visit_newtype_struct(self),
        }
    }

    /// Accepts `{}` for a type without fields.
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        match &self.kind {
            ItemKind::Object(fields) if fields.is_empty() => visitor.visit_unit(),
            ItemKind::Object(fields) => {
                let (key, item) = &fields[0];
                Err(ScenarioError::unknown_name("key", key, &[]).under_key(key).or_origin(&item.origin))
            }
            ItemKind::Null
            | ItemKind::Bool(_)
            | ItemKind::Number(_)
            | ItemKind::Text(_)
            | ItemKind::List(_) => self.deserialize_any(visitor),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        allowed: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        match &self.kind {
            // The number lacks its unit, which the visitor's description shows.
            ItemKind::Number(_) if name == distribution::TYPE_NAME => self.deserialize_any(visitor),
            ItemKind::Text(tag) => visitor.visit_enum(Variant { tag, content: None, origin: &self.origin }),
            ItemKind::Object(fields) if fields.len() == 1 => {
                let (tag, content) = &fields[0];
                visitor.visit_enum(Variant { tag, content: Some(content), origin: &content.origin })
            }
            ItemKind::Object(fields) if fields.len() > 1 => {
                let text =
                    format!("both `{}` and `{}` are given; write only one of them", fields[0].0, fields[1].0);
                Err(ScenarioError::new(text).or_origin(&fields[1].1.origin))
            }
            ItemKind::Null
            | ItemKind::Bool(_)
            | ItemKind::Number(_)
            | ItemKind::List(_)
            | ItemKind::Object(_) => {
                let allowed = allowed.iter().map(|word| (*word).to_owned()).collect();
                let text = "write one of the allowed words, or an object with one of them as its only key";
                Err(ScenarioError { allowed, ..ScenarioError::new(text) })
            }
        }
    }

    /// Rejects lists. Otherwise serde would assign their entries to the fields in order.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        match &self.kind {
            ItemKind::Object(_) => self.deserialize_any(visitor),
            ItemKind::List(_) => Err(de::Error::invalid_type(de::Unexpected::Seq, &"an object")),
            ItemKind::Null | ItemKind::Bool(_) | ItemKind::Number(_) | ItemKind::Text(_) => {
                Err(ScenarioError::new(format!("{} is not valid here; write an object", self.json())))
            }
        }
    }

    /// Rejects a list of the wrong length. Serde alone would ignore extra entries.
    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        match &self.kind {
            ItemKind::List(items) if items.len() != length => {
                Err(ScenarioError::new(format!("write a list of {length}, not of {}", items.len())))
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        self.deserialize_integer(visitor)
    }

    fn deserialize_u16<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        self.deserialize_integer(visitor)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        self.deserialize_integer(visitor)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ScenarioError> {
        self.deserialize_integer(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u128 f32 f64 char str string bytes byte_buf
        seq tuple_struct map identifier ignored_any
    }
}

impl Item {
    /// Reads a whole number. Accepts 7.0 and 1e3, which spreadsheets and scripts may write.
    fn deserialize_integer<'de, V: Visitor<'de>>(&self, visitor: V) -> Result<V::Value, ScenarioError> {
        /// Greatest number up to which every whole number has an exact `f64`.
        const MAX_SAFE_INTEGER: f64 = 9_007_199_254_740_992.0;
        let number = match &self.kind {
            ItemKind::Number(text) if text.contains(['.', 'e', 'E']) => text.parse::<f64>().ok(),
            ItemKind::Number(_)
            | ItemKind::Null
            | ItemKind::Bool(_)
            | ItemKind::Text(_)
            | ItemKind::List(_)
            | ItemKind::Object(_) => None,
        };
        match number.filter(|number| number.fract() == 0.0 && (0.0..=MAX_SAFE_INTEGER).contains(number)) {
            Some(number) => visitor.visit_u64(number as u64),
            None => self.deserialize_any(visitor),
        }
    }
}

struct ListAccess<'a> {
    items: &'a [Item],
    next: usize,
}

impl<'de> de::SeqAccess<'de> for ListAccess<'_> {
    type Error = ScenarioError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, ScenarioError> {
        let Some(item) = self.items.get(self.next) else { return Ok(None) };
        let key = self.next.to_string();
        self.next += 1;
        seed.deserialize(item).map(Some).map_err(|error| error.or_origin(&item.origin).under_key(&key))
    }
}

struct ObjectAccess<'a> {
    fields: &'a [(String, Item)],
    next: usize,
}

impl<'de> de::MapAccess<'de> for ObjectAccess<'_> {
    type Error = ScenarioError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, ScenarioError> {
        let Some((key, item)) = self.fields.get(self.next) else { return Ok(None) };
        let name: StrDeserializer<'_, ScenarioError> = key.as_str().into_deserializer();
        seed.deserialize(name).map(Some).map_err(|error| error.or_origin(&item.origin).under_key(key))
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, ScenarioError> {
        let (key, item) = &self.fields[self.next];
        self.next += 1;
        seed.deserialize(item).map_err(|error| error.or_origin(&item.origin).under_key(key))
    }
}

/// An enum variant in a document: `"tag"` or `{ "tag": content }`.
struct Variant<'a> {
    tag: &'a str,
    content: Option<&'a Item>,
    origin: &'a ItemOrigin,
}

impl<'de, 'a> de::EnumAccess<'de> for Variant<'a> {
    type Error = ScenarioError;
    type Variant = Variant<'a>;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> Result<(V::Value, Variant<'a>), ScenarioError> {
        let tag: StrDeserializer<'_, ScenarioError> = self.tag.into_deserializer();
        let variant = seed.deserialize(tag).map_err(|error| {
            let error = error.or_origin(self.origin);
            if self.content.is_some() { error.under_key(self.tag) } else { error }
        })?;
        Ok((variant, self))
    }
}

impl Variant<'_> {
    fn content(&self) -> Result<&Item, ScenarioError> {
        self.content.ok_or_else(|| {
            ScenarioError::new(format!("`{0}` needs a value: write {{ \"{0}\": ... }}", self.tag))
        })
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_> {
    type Error = ScenarioError;

    fn unit_variant(self) -> Result<(), ScenarioError> {
        match self.content {
            None => Ok(()),
            Some(_) => Err(ScenarioError::new(format!("`{0}` takes no value: write \"{0}\"", self.tag))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, ScenarioError> {
        let item = self.content()?;
        seed.deserialize(item).map_err(|error| error.or_origin(&item.origin).under_key(self.tag))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, ScenarioError> {
        let item = self.content()?;
        item.deserialize_any(visitor).map_err(|error| error.or_origin(&item.origin).under_key(self.tag))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ScenarioError> {
        let item = self.content()?;
        item.deserialize_struct("", fields, visitor)
            .map_err(|error| error.or_origin(&item.origin).under_key(self.tag))
    }
}
