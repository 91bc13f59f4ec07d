//! Computes the length of a flat body without writing it, which is several times as fast.
//!
//! It knows the usual parts of messages. At others, such as floats, it gives up, and the caller writes the
//! body instead.

use std::fmt::{self, Error, Write};

use serde::ser::{
    Impossible, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple, SerializeTupleStruct,
    SerializeTupleVariant,
};
use serde::{Serialize, Serializer};

/// The prefix of the names under which serde_json passes text that is JSON already.
const RAW_PREFIX: &str = "$serde_json::private::";

/// Returns the number of bytes that [`encoded`](super::encoded) would return, or `None` if it cannot tell.
pub(super) fn measure(payload: &impl Serialize) -> Option<usize> {
    let mut counter = Counter::default();
    payload.serialize(&mut counter).ok()?;
    if counter.is_flat { Some(counter.bytes) } else { None }
}

#[derive(Default)]
struct Counter {
    bytes: usize,
    /// Whether the payload has proved to be a variant with named fields. All that follows is ordinary JSON.
    is_flat: bool,
    /// Whether the next string is copied without quotes.
    is_raw: bool,
}

/// A list or an object whose brackets have been counted.
struct Items<'a> {
    counter: &'a mut Counter,
    /// The length of what stands before the next item.
    separator: usize,
}

/// Returns the length of a text in a JSON string, without the quotes.
#[inline]
fn measure_escaped(text: &str) -> usize {
    let mut length = text.len();
    for byte in text.bytes() {
        if byte < b' ' || byte == b'"' || byte == b'\\' {
            // A short escape such as `\n` adds one byte, and one such as `\u001b` adds five.
            length += if matches!(byte, b'"' | b'\\' | b'\n' | b'\r' | b'\t' | 0x08 | 0x0c) { 1 } else { 5 };
        }
    }
    length
}

/// Returns the length of `{"name": }`. For a constant name, the optimiser computes it.
#[inline]
fn measure_variant(name: &str) -> usize {
    r#"{"": }"#.len() + measure_escaped(name)
}

#[inline]
fn count_digits(number: u64) -> usize {
    // Most numbers are small, and the logarithm of a `u16` needs no division.
    let logarithm = match u16::try_from(number) {
        Ok(small) => small.max(1).ilog10(),
        Err(_) => number.ilog10(),
    };
    logarithm as usize + 1
}

impl Counter {
    #[inline]
    fn add(&mut self, bytes: usize) -> fmt::Result {
        self.bytes += bytes;
        Ok(())
    }

    /// Counts the `bytes` that enclose a nested value, such as the brackets of a list, and returns its items.
    /// Fails unless the value is inside a field of the body.
    #[inline]
    fn nest(&mut self, bytes: usize) -> Result<Items<'_>, Error> {
        self.bytes += bytes;
        if self.is_flat { Ok(Items { counter: self, separator: 0 }) } else { Err(Error) }
    }

    /// Counts `{"type": "name"}` for the payload's own variant. Fails if anything was counted before.
    #[inline]
    fn add_type(&mut self, name: &str) -> fmt::Result {
        if self.bytes > 0 {
            return Err(Error);
        }
        self.add(r#"{"type": ""}"#.len() + measure_escaped(name))
    }

    /// Begins the fields of the body. They follow `type`, so the first one needs a separator, too.
    #[inline]
    fn begin_flat_fields(&mut self) -> Items<'_> {
        self.is_flat = true;
        Items { counter: self, separator: ", ".len() }
    }
}

impl Write for Counter {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.add(measure_escaped(text))
    }
}

impl Items<'_> {
    /// Counts the separator before an item and the `key_bytes` of its key. Returns the counter for its value.
    #[inline]
    fn begin_item(&mut self, key_bytes: usize) -> &mut Counter {
        self.counter.bytes += self.separator + key_bytes;
        self.separator = ", ".len();
        self.counter
    }

    /// Counts the separator and the key of a field, and returns the counter for its value.
    /// The field in which serde_json passes raw JSON has neither, and its text counts without quotes.
    #[inline]
    fn begin_field(&mut self, name: &str) -> &mut Counter {
        if name.starts_with(RAW_PREFIX) {
            self.counter.is_raw = true;
            return self.counter;
        }
        self.begin_item(r#""": "#.len() + measure_escaped(name))
    }
}

macro_rules! impl_lists {
    ($($trait:ident::$method:ident),*) => {$(
        impl $trait for Items<'_> {
            type Ok = ();
            type Error = Error;
            #[inline]
            fn $method<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
                value.serialize(self.begin_item(0))
            }
            #[inline]
            fn end(self) -> fmt::Result {
                Ok(())
            }
        }
    )*};
}

macro_rules! impl_structs {
    ($($trait:ident),*) => {$(
        impl $trait for Items<'_> {
            type Ok = ();
            type Error = Error;
            #[inline(always)]
            fn serialize_field<T: ?Sized + Serialize>(&mut self, name: &'static str, value: &T) -> fmt::Result {
                value.serialize(self.begin_field(name))
            }
            #[inline]
            fn end(self) -> fmt::Result {
                Ok(())
            }
        }
    )*};
}

impl_lists!(
    SerializeSeq::serialize_element,
    SerializeTuple::serialize_element,
    SerializeTupleStruct::serialize_field,
    SerializeTupleVariant::serialize_field
);
impl_structs!(SerializeStruct, SerializeStructVariant);

macro_rules! widen {
    ($($method:ident($type:ty) => $wider:ident),*) => {$(
        #[inline]
        fn $method(self, number: $type) -> fmt::Result {
            self.$wider(number.into())
        }
    )*};
}

impl<'a> Serializer for &'a mut Counter {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Items<'a>;
    type SerializeTuple = Items<'a>;
    type SerializeTupleStruct = Items<'a>;
    type SerializeTupleVariant = Items<'a>;
    type SerializeMap = Impossible<(), Error>;
    type SerializeStruct = Items<'a>;
    type SerializeStructVariant = Items<'a>;

    widen! {
        serialize_i8(i8) => serialize_i64, serialize_i16(i16) => serialize_i64, serialize_i32(i32) => serialize_i64,
        serialize_u8(u8) => serialize_u64, serialize_u16(u16) => serialize_u64, serialize_u32(u32) => serialize_u64,
        serialize_f32(f32) => serialize_f64
    }

    #[inline]
    fn serialize_i64(self, number: i64) -> fmt::Result {
        let sign_bytes = usize::from(number < 0);
        self.add(sign_bytes + count_digits(number.unsigned_abs()))
    }

    #[inline]
    fn serialize_u64(self, number: u64) -> fmt::Result {
        self.add(count_digits(number))
    }

    fn serialize_f64(self, _: f64) -> fmt::Result {
        Err(Error)
    }

    fn serialize_bool(self, value: bool) -> fmt::Result {
        self.add(if value { "true".len() } else { "false".len() })
    }

    fn serialize_char(self, letter: char) -> fmt::Result {
        self.serialize_str(letter.encode_utf8(&mut [0; 4]))
    }

    #[inline]
    fn serialize_str(self, text: &str) -> fmt::Result {
        let is_raw = std::mem::take(&mut self.is_raw);
        self.add(if is_raw { text.len() } else { r#""""#.len() + measure_escaped(text) })
    }

    fn collect_str<T: ?Sized + fmt::Display>(self, text: &T) -> fmt::Result {
        write!(self, "{text}")?;
        self.add(r#""""#.len())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> fmt::Result {
        self.collect_seq(bytes)
    }

    fn serialize_unit(self) -> fmt::Result {
        self.add("null".len())
    }

    fn serialize_none(self) -> fmt::Result {
        self.serialize_unit()
    }

    fn serialize_unit_struct(self, _: &'static str) -> fmt::Result {
        self.serialize_unit()
    }

    fn serialize_some<T: ?Sized + Serialize>(self, value: &T) -> fmt::Result {
        value.serialize(self.nest(0)?.counter)
    }

    fn serialize_newtype_struct<T: ?Sized + Serialize>(self, _: &'static str, value: &T) -> fmt::Result {
        self.serialize_some(value)
    }

    /// Counts a variant without fields: as a string inside a field, and otherwise as the whole body.
    #[inline]
    fn serialize_unit_variant(self, _: &'static str, _: u32, name: &'static str) -> fmt::Result {
        if self.is_flat {
            return self.serialize_str(name);
        }
        self.is_flat = true;
        self.add_type(name)
    }

    /// Counts `{"name": value}` if the body's fields have begun (`is_flat`). Otherwise the variant is the
    /// `type` of the body, and the struct in `value` has the fields.
    #[inline]
    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        value: &T,
    ) -> fmt::Result {
        if self.is_flat {
            self.add(measure_variant(name))?;
        } else {
            self.add_type(name)?;
        }
        value.serialize(self)
    }

    /// Begins `{"name": {...}}` if the body's fields have begun (`is_flat`). Otherwise the variant is the
    /// `type` of the body.
    #[inline]
    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Items<'a>, Error> {
        if self.is_flat {
            return self.nest(measure_variant(name) + "{}".len());
        }
        self.add_type(name)?;
        Ok(self.begin_flat_fields())
    }

    #[inline]
    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Items<'a>, Error> {
        if name.starts_with(RAW_PREFIX) {
            // serde_json passes raw JSON as a struct, which has no braces of its own.
            self.nest(0)
        } else if self.is_flat || self.bytes == 0 {
            // If the body's fields have begun (`is_flat`), the struct is inside one. If nothing was counted
            // yet, the struct is the payload itself, which `nest` refuses.
            self.nest("{}".len())
        } else {
            // The type has been counted, so this is the struct inside the payload's newtype variant.
            Ok(self.begin_flat_fields())
        }
    }

    #[inline]
    fn serialize_seq(self, _: Option<usize>) -> Result<Items<'a>, Error> {
        self.nest("[]".len())
    }

    #[inline]
    fn serialize_tuple(self, _: usize) -> Result<Items<'a>, Error> {
        self.serialize_seq(None)
    }

    #[inline]
    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items<'a>, Error> {
        self.serialize_seq(None)
    }

    #[inline]
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Items<'a>, Error> {
        self.nest(measure_variant(name) + "[]".len())
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Self::SerializeMap, Error> {
        Err(Error)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::base::id::NodeId;
    use crate::base::value::Value;
    use crate::node::wire::encoded;

    #[derive(Clone, Serialize)]
    enum Message<T> {
        Unit,
        Empty {},
        Wrapped(T),
        Pair(T, T),
        Named {
            first: T,
            #[serde(rename = "a\"b")]
            second: Option<T>,
        },
    }

    #[derive(Clone, Serialize)]
    struct Fields<T> {
        field: T,
    }

    fn list_variants<T: Clone>(part: T) -> [Message<T>; 6] {
        [
            Message::Unit,
            Message::Empty {},
            Message::Wrapped(part.clone()),
            Message::Pair(part.clone(), part.clone()),
            Message::Named { first: part.clone(), second: None },
            Message::Named { first: part.clone(), second: Some(part) },
        ]
    }

    fn assert_exact(payload: impl Serialize) {
        let text = encoded(&payload).ok();
        assert_eq!(measure(&payload), text.as_ref().map(String::len), "{text:?}");
    }

    proptest! {
        #[test]
        fn the_length_is_that_of_the_written_body(
            number: i64, shift in 0..64, letters: Vec<char>, bytes: Vec<u8>, flag: bool, node in 0..2_000_u32,
        ) {
            let text: String = letters.iter().collect();
            let value = Value::from_serialize(&(&text, flag)).unwrap();
            let field = (number >> shift, number as u64 >> shift, value, text, letters.first(), bytes, flag, NodeId(node), ());
            assert_exact(Fields { field: &field });
            for message in list_variants(Fields { field: &field }) {
                assert_exact(&message);
                assert_exact(Some(&message));
                for variant in &list_variants(&message) { assert_exact(variant); }
            }
        }
    }

    #[test]
    fn floats_and_maps_are_left_to_the_writer() {
        assert_eq!(measure(&Message::Wrapped(Fields { field: 0.5 })), None);
        assert_eq!(measure(&Message::Wrapped(Fields { field: BTreeMap::from([(1, 2)]) })), None);
    }
}
