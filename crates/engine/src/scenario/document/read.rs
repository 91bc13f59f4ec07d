//! Deserializes any type from a value in a document. Errors carry the position of the invalid value.
//!
//! An enum is written as `"variant"` or as `{ "variant": content }`. A type without fields can be written as
//! `{}`.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeSeed, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser};
use serde_json::value::RawValue;

use super::error::Cause;
use super::{Item, ItemKind, ItemOrigin, ScenarioError};
use crate::base::distribution;
use crate::base::percentage::parse_percentage;

type ReadResult<T> = Result<T, ScenarioError>;

/// JSON text whose type is not known yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Raw(pub String);

/// A marker. When [`Raw`] passes this name to `deserialize_newtype_struct`, the deserializer returns the JSON
/// text of the value.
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

macro_rules! forward_to_deserialize_integer {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
            self.deserialize_integer(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for &Item {
    type Error = ScenarioError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        match &self.kind {
            ItemKind::Null => visitor.visit_unit(),
            ItemKind::Bool(value) => visitor.visit_bool(*value),
            ItemKind::Text(text) => visitor.visit_str(text),
            ItemKind::Number(text) => visit_number(text, visitor),
            ItemKind::List(items) => visitor.visit_seq(ListAccess { items, next: 0 }),
            ItemKind::Object(fields) => visitor.visit_map(ObjectAccess { fields, next: 0 }),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        if self.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> ReadResult<V::Value> {
        match name {
            RAW_TYPE_NAME => visitor.visit_string(self.json()),
            _ => visitor.visit_newtype_struct(self),
        }
    }

    /// Accepts `{}` for a type without fields.
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        let ItemKind::Object(fields) = &self.kind else { return self.deserialize_any(visitor) };
        match fields.first() {
            None => visitor.visit_unit(),
            Some((key, item)) => Err(ScenarioError::unknown_key(key, &[]).in_child(key, item)),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> ReadResult<V::Value> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        allowed: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        match &self.kind {
            // A bare number such as 10 where a distribution such as "10ms" is expected.
            // The visitor's error shows the valid units.
            ItemKind::Number(text) if name == distribution::TYPE_NAME => visit_number(text, visitor),
            _ => visitor.visit_enum(self.as_variant(allowed)?),
        }
    }

    /// Rejects lists. Otherwise serde would assign their entries to the fields in order.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        visitor.visit_map(self.as_object()?)
    }

    /// Rejects a list of the wrong length. Serde alone would ignore extra entries.
    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> ReadResult<V::Value> {
        match &self.kind {
            ItemKind::List(items) if items.len() != length => {
                Err(ScenarioError::new(format!("write a list of {length}, not of {}", items.len())))
            }
            _ => self.deserialize_any(visitor),
        }
    }

    /// Accepts a percentage, such as "5%" for 0.05.
    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        if let ItemKind::Text(text) = &self.kind
            && let Some(fraction) = parse_percentage(text)
        {
            return visitor.visit_f64(fraction);
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        self.deserialize_f64(visitor)
    }

    forward_to_deserialize_integer! { deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u128 char str string bytes byte_buf
        seq tuple_struct map identifier ignored_any
    }
}

impl Item {
    /// Reads a whole number. Accepts 7.0 and 1e3, which spreadsheets and scripts may write.
    fn deserialize_integer<'de, V: Visitor<'de>>(&self, visitor: V) -> ReadResult<V::Value> {
        match self.as_whole_float() {
            Some(number) => visitor.visit_u64(number),
            None => self.deserialize_any(visitor),
        }
    }

    /// Returns the value of a whole number that is written as a float, such as 7.0.
    fn as_whole_float(&self) -> Option<u64> {
        /// 2^53. Up to here, an `f64` holds every whole number exactly.
        const MAX_SAFE_INTEGER: f64 = 9_007_199_254_740_992.0;
        let ItemKind::Number(text) = &self.kind else { return None };
        let number = parse_float(text)?;
        let is_whole = number.fract() == 0.0 && (0.0..=MAX_SAFE_INTEGER).contains(&number);
        if is_whole { Some(number as u64) } else { None }
    }

    fn as_object(&self) -> ReadResult<ObjectAccess<'_>> {
        match &self.kind {
            ItemKind::Object(fields) => Ok(ObjectAccess { fields, next: 0 }),
            ItemKind::List(_) => Err(de::Error::invalid_type(de::Unexpected::Seq, &"an object")),
            ItemKind::Null | ItemKind::Bool(_) | ItemKind::Number(_) | ItemKind::Text(_) => {
                Err(ScenarioError::new(format!("{} is not valid here; write an object", self.json())))
            }
        }
    }

    /// Returns the value as an enum variant. `allowed` lists the names of all variants, for the error.
    fn as_variant(&self, allowed: &[&str]) -> ReadResult<Variant<'_>> {
        let fields = match &self.kind {
            ItemKind::Text(tag) => return Ok(Variant { tag, content: None, origin: &self.origin }),
            ItemKind::Object(fields) => fields.as_slice(),
            ItemKind::Null | ItemKind::Bool(_) | ItemKind::Number(_) | ItemKind::List(_) => &[],
        };
        if let [(tag, content)] = fields {
            return Ok(Variant { tag, content: Some(content), origin: &content.origin });
        }

        let (variants, others): (Vec<_>, Vec<_>) =
            fields.iter().partition(|(key, _)| allowed.contains(&key.as_str()));
        match (variants.as_slice(), others.as_slice()) {
            ([(first, _), (second, content), ..], _) => {
                let text = format!("both `{first}` and `{second}` are given; write only one of them");
                Err(ScenarioError::new(text).or_origin(&content.origin))
            }
            ([(tag, _)], [(other, content), ..]) => {
                let text =
                    format!("`{tag}` must be the only key of this object; move `{other}`, or remove it");
                Err(ScenarioError::new(text).or_origin(&content.origin))
            }
            _ => {
                let allowed = allowed.iter().map(|word| (*word).to_owned()).collect();
                let cause = Box::new(if fields.is_empty() { Cause::Other } else { Cause::MissingVariant });
                let text = "write one of the allowed words, or an object with one of them as its only key";
                Err(ScenarioError { allowed, cause, ..ScenarioError::new(text) })
            }
        }
    }
}

/// A JSON number, in the first of these types that can hold it.
enum Number {
    Unsigned(u64),
    Signed(i64),
    Float(f64),
}

fn visit_number<'de, V: Visitor<'de>>(text: &str, visitor: V) -> ReadResult<V::Value> {
    match parse_number(text)? {
        Number::Unsigned(number) => visitor.visit_u64(number),
        Number::Signed(number) => visitor.visit_i64(number),
        Number::Float(number) => visitor.visit_f64(number),
    }
}

fn parse_number(text: &str) -> ReadResult<Number> {
    if let Ok(number) = text.parse() {
        return Ok(Number::Unsigned(number));
    }
    if let Ok(number) = text.parse() {
        return Ok(Number::Signed(number));
    }
    match parse_float(text) {
        Some(number) => Ok(Number::Float(number)),
        None => Err(ScenarioError::new(format!("{text} is too large"))),
    }
}

/// Parses a finite number that is written with a decimal point or an exponent.
fn parse_float(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite() && text.contains(['.', 'e', 'E']))
}

/// Attributes an error to the field `key` of an object, whose value is `item`.
/// If the value is null, marks the error as `RefusedNull`, so that `Item::read` retries without the key.
fn in_field(error: ScenarioError, key: &dyn fmt::Display, item: &Item) -> ScenarioError {
    let mut error = error.in_child(key, item);
    if item.is_null() {
        *error.cause = Cause::RefusedNull;
    }
    error
}

/// Attributes an error to `child` and adds `key` to its path.
fn in_child<T>(result: ReadResult<T>, key: &dyn fmt::Display, child: &Item) -> ReadResult<T> {
    result.map_err(|error| error.in_child(key, child))
}

struct ListAccess<'a> {
    items: &'a [Item],
    next: usize,
}

impl<'de> de::SeqAccess<'de> for ListAccess<'_> {
    type Error = ScenarioError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> ReadResult<Option<T::Value>> {
        let index = self.next;
        let Some(item) = self.items.get(index) else { return Ok(None) };
        self.next += 1;
        in_child(seed.deserialize(item), &index, item).map(Some)
    }
}

struct ObjectAccess<'a> {
    fields: &'a [(String, Item)],
    next: usize,
}

impl<'de> de::MapAccess<'de> for ObjectAccess<'_> {
    type Error = ScenarioError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> ReadResult<Option<K::Value>> {
        let Some((key, item)) = self.fields.get(self.next) else { return Ok(None) };
        in_child(seed.deserialize(StrDeserializer::new(key)), key, item).map(Some)
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> ReadResult<T::Value> {
        let (key, item) = &self.fields[self.next];
        self.next += 1;
        match seed.deserialize(item) {
            Ok(value) => Ok(value),
            Err(error) => Err(in_field(error, key, item)),
        }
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

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> ReadResult<(V::Value, Variant<'a>)> {
        match (seed.deserialize(StrDeserializer::<ScenarioError>::new(self.tag)), self.content) {
            (Ok(variant), _) => Ok((variant, self)),
            (Err(mut error), Some(content)) => {
                *error.cause = Cause::UnknownVariant;
                Err(error.in_child(&self.tag, content))
            }
            (Err(error), None) => Err(error.or_origin(self.origin)),
        }
    }
}

impl Variant<'_> {
    fn content(&self) -> ReadResult<&Item> {
        self.content.ok_or_else(|| {
            ScenarioError::new(format!("`{0}` needs a value: write {{ \"{0}\": ... }}", self.tag))
        })
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_> {
    type Error = ScenarioError;

    fn unit_variant(self) -> ReadResult<()> {
        match self.content {
            None => Ok(()),
            Some(_) => Err(ScenarioError::new(format!("`{0}` takes no value: write \"{0}\"", self.tag))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> ReadResult<T::Value> {
        let item = self.content()?;
        in_child(seed.deserialize(item), &self.tag, item)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> ReadResult<V::Value> {
        let item = self.content()?;
        in_child(item.deserialize_any(visitor), &self.tag, item)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        let item = self.content()?;
        in_child(item.deserialize_struct("", fields, visitor), &self.tag, item)
    }
}
