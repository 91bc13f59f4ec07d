//! Serializes an enum value as a flat JSON object: `Tell { value: 1 }` becomes
//! `{"type": "Tell", "value": 1}`. If a Rust type does not fit this format, the error message says how to fix
//! the type.

use std::io;

use serde::ser::{Impossible, SerializeStruct, SerializeStructVariant};
use serde::{Serialize, Serializer};

use super::marks::MARK_PREFIX;

/// Serializes a payload as a message body, such as `{"type": "Tell", "value": 1}`.
///
/// # Errors
/// If the payload is not an enum, or its variant has unnamed fields.
/// A variant that wraps a single struct is allowed.
pub fn encoded(payload: &impl Serialize) -> serde_json::Result<String> {
    let mut text = Vec::new();
    encode(payload, &mut text)?;
    Ok(String::from_utf8(text).expect("JSON is UTF-8"))
}

/// Appends the flat body of a payload to a text. After an error, the text may end with an incomplete body.
pub(super) fn encode(payload: &impl Serialize, text: &mut Vec<u8>) -> serde_json::Result<()> {
    payload.serialize(FlatSerializer { text, tag: None })
}

/// A JSON format with spaces after commas and colons.
/// Floats without a fractional part are written as integers.
struct SpacedFormatter;

impl serde_json::ser::Formatter for SpacedFormatter {
    fn begin_array_value<W: ?Sized + io::Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        writer.write_all(if first { b"" } else { b", " })
    }
    fn begin_object_key<W: ?Sized + io::Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        writer.write_all(if first { b"" } else { b", " })
    }
    fn begin_object_value<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        writer.write_all(b": ")
    }
    fn write_f64<W: ?Sized + io::Write>(&mut self, writer: &mut W, number: f64) -> io::Result<()> {
        // Below 9e15, an `f64` holds every whole number exactly.
        if number.trunc() == number && number.abs() < 9e15 {
            return write!(writer, "{}", number as i64);
        }
        write!(writer, "{number:?}")
    }
}

/// The serializer for an enum value.
/// While it serializes the content of a variant such as `Tell(Fields)`, `tag` is the variant's name.
struct FlatSerializer<'a> {
    text: &'a mut Vec<u8>,
    tag: Option<&'static str>,
}

/// The serializer for the fields of an object whose `type` has been written.
struct FlatFields<'a>(&'a mut Vec<u8>);

impl<'a> FlatSerializer<'a> {
    /// Writes the opening brace and the `type` field.
    fn begin_body(self, tag: &'static str) -> FlatFields<'a> {
        self.text.extend_from_slice(b"{\"type\": ");
        write_name(self.text, tag);
        FlatFields(self.text)
    }
}

/// Appends a quoted name.
/// Names of fields and variants rarely need escapes, so the common case skips serde_json.
fn write_name(text: &mut Vec<u8>, name: &str) {
    if name.bytes().all(|byte| byte >= b' ' && byte != b'"' && byte != b'\\') {
        text.push(b'"');
        text.extend_from_slice(name.as_bytes());
        text.push(b'"');
    } else {
        serde_json::to_writer(text, name).expect("a string can be written as JSON");
    }
}

macro_rules! impl_serialize_fields {
    ($trait:ident) => {
        impl $trait for FlatFields<'_> {
            type Ok = ();
            type Error = serde_json::Error;
            fn serialize_field<T: ?Sized + Serialize>(
                &mut self,
                key: &'static str,
                value: &T,
            ) -> serde_json::Result<()> {
                self.0.extend_from_slice(b", ");
                write_name(self.0, key);
                self.0.extend_from_slice(b": ");
                value.serialize(&mut serde_json::Serializer::with_formatter(&mut *self.0, SpacedFormatter))
            }
            fn end(self) -> serde_json::Result<()> {
                self.0.push(b'}');
                Ok(())
            }
        }
    };
}

impl_serialize_fields!(SerializeStruct);
impl_serialize_fields!(SerializeStructVariant);

const MAP_FORM: &str = "a map";

impl FlatSerializer<'_> {
    /// Returns the error for a type that does not fit a flat body.
    /// `form` says what serde makes of the type, such as "a list".
    fn unsupported<T>(&self, form: &str) -> serde_json::Result<T> {
        Err(serde::ser::Error::custom(match self.tag {
            None => format!(
                "it is serialized as {form}, but a message must be an enum: one variant for each type of message, with named \
                 fields, and without `#[serde(tag = ...)]` or `#[serde(untagged)]`"
            ),
            Some(_) if form == MAP_FORM => {
                "its fields are serialized as a map; declare each field without `#[serde(flatten)]`, \
                 or put the map into a named field, as in `Tell { values: ... }`"
                    .to_owned()
            }
            Some(_) => "its field has no name; give it one, as in `Tell { value: u64 }`".to_owned(),
        }))
    }
}

macro_rules! unsupported {
    ($($method:ident($type:ty) $form:literal)*) => {
        $(fn $method(self, _: $type) -> serde_json::Result<()> { self.unsupported($form) })*
    };
}

impl<'a> Serializer for FlatSerializer<'a> {
    type Ok = ();
    type Error = serde_json::Error;
    type SerializeSeq = Impossible<(), serde_json::Error>;
    type SerializeTuple = Impossible<(), serde_json::Error>;
    type SerializeTupleStruct = Impossible<(), serde_json::Error>;
    type SerializeTupleVariant = Impossible<(), serde_json::Error>;
    type SerializeMap = Impossible<(), serde_json::Error>;
    type SerializeStruct = FlatFields<'a>;
    type SerializeStructVariant = FlatFields<'a>;

    fn serialize_unit_variant(self, _: &'static str, _: u32, tag: &'static str) -> serde_json::Result<()> {
        match self.tag {
            None => SerializeStruct::end(self.begin_body(tag)),
            Some(_) => self.unsupported("an enum"),
        }
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        tag: &'static str,
        value: &T,
    ) -> serde_json::Result<()> {
        match self.tag {
            None => value.serialize(FlatSerializer { tag: Some(tag), ..self }),
            Some(_) => self.unsupported("an enum"),
        }
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        tag: &'static str,
        _: usize,
    ) -> serde_json::Result<Self::SerializeStructVariant> {
        match self.tag {
            None => Ok(self.begin_body(tag)),
            Some(_) => self.unsupported("an enum"),
        }
    }

    /// Serializes the struct inside a newtype variant.
    fn serialize_struct(self, _: &'static str, _: usize) -> serde_json::Result<Self::SerializeStruct> {
        match self.tag {
            Some(tag) => Ok(self.begin_body(tag)),
            None => self.unsupported("a struct"),
        }
    }

    unsupported! {
        serialize_bool(bool) "a boolean" serialize_i8(i8) "a number" serialize_i16(i16) "a number"
        serialize_i32(i32) "a number" serialize_i64(i64) "a number" serialize_u8(u8) "a number"
        serialize_u16(u16) "a number" serialize_u32(u32) "a number" serialize_u64(u64) "a number"
        serialize_f32(f32) "a number" serialize_f64(f64) "a number" serialize_char(char) "a letter"
        serialize_str(&str) "a string" serialize_bytes(&[u8]) "a list of bytes"
        serialize_unit_struct(&'static str) "a struct"
    }

    fn serialize_none(self) -> serde_json::Result<()> {
        self.unsupported("an option")
    }
    fn serialize_some<T: ?Sized + Serialize>(self, _: &T) -> serde_json::Result<()> {
        self.unsupported("an option")
    }
    fn serialize_unit(self) -> serde_json::Result<()> {
        self.unsupported("nothing")
    }
    /// Writes a [marked](super::marks) payload: its body, with the mark as a further key.
    fn serialize_newtype_struct<T: ?Sized + Serialize>(
        self,
        name: &'static str,
        payload: &T,
    ) -> serde_json::Result<()> {
        if !name.starts_with(MARK_PREFIX) || self.tag.is_some() {
            return self.unsupported("a struct");
        }

        payload.serialize(FlatSerializer { text: self.text, tag: None })?;
        // The mark goes before the closing brace.
        self.text.pop();
        let mut fields = FlatFields(self.text);
        SerializeStruct::serialize_field(&mut fields, name, &())?;
        SerializeStruct::end(fields)
    }
    fn serialize_seq(self, _: Option<usize>) -> serde_json::Result<Self::SerializeSeq> {
        self.unsupported("a list")
    }
    fn serialize_tuple(self, _: usize) -> serde_json::Result<Self::SerializeTuple> {
        self.unsupported("a tuple")
    }
    fn serialize_tuple_struct(
        self,
        _: &'static str,
        _: usize,
    ) -> serde_json::Result<Self::SerializeTupleStruct> {
        self.unsupported("a tuple")
    }
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: usize,
    ) -> serde_json::Result<Self::SerializeTupleVariant> {
        Err(serde::ser::Error::custom(
            "its fields have no names; give them names, as in `Tell { value: u64, hops: u32 }`",
        ))
    }
    fn serialize_map(self, _: Option<usize>) -> serde_json::Result<Self::SerializeMap> {
        self.unsupported(MAP_FORM)
    }
}
