//! Finds the `type` of a payload, which is the name of its variant.

use std::fmt;

use serde::ser::{self, Impossible, Serialize, Serializer};

/// Returns the `type` that the payload has on the wire, or `None` if the payload is not an enum.
pub fn type_of<T: Serialize + ?Sized>(payload: &T) -> Option<&'static str> {
    match payload.serialize(VariantNameFinder) {
        Err(VariantName(name)) => name,
        Ok(()) => None,
    }
}

/// A serializer that aborts at the first call, and returns the variant name through its error type.
struct VariantNameFinder;

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the search for the type has ended")]
struct VariantName(Option<&'static str>);

impl ser::Error for VariantName {
    fn custom<T: fmt::Display>(_: T) -> VariantName {
        VariantName(None)
    }
}

/// Generates the `Serializer` methods for non-enum values, which have no variant name.
macro_rules! without_variant {
    ($($serialize:ident($($argument:ty),*) -> $result:ty;)*) => {
        $(fn $serialize(self, $(_: $argument),*) -> Result<$result, VariantName> { Err(VariantName(None)) })*
    };
}

/// Generates the `Serializer` methods for enum variants.
/// The listed parameters are those after the variant's name.
macro_rules! with_variant {
    ($($serialize:ident $(<$content:ident>)? ($($argument:ty)?) -> $result:ty;)*) => {$(
        fn $serialize $(<$content: Serialize + ?Sized>)? (
            self, _: &'static str, _: u32, name: &'static str, $(_: $argument)?
        ) -> Result<$result, VariantName> {
            Err(VariantName(Some(name)))
        }
    )*};
}

impl Serializer for VariantNameFinder {
    type Ok = ();
    type Error = VariantName;
    type SerializeSeq = Impossible<(), VariantName>;
    type SerializeTuple = Impossible<(), VariantName>;
    type SerializeTupleStruct = Impossible<(), VariantName>;
    type SerializeTupleVariant = Impossible<(), VariantName>;
    type SerializeMap = Impossible<(), VariantName>;
    type SerializeStruct = Impossible<(), VariantName>;
    type SerializeStructVariant = Impossible<(), VariantName>;

    without_variant! {
        serialize_bool(bool) -> ();
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_i32(i32) -> ();
        serialize_i64(i64) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_f64(f64) -> ();
        serialize_char(char) -> ();
        serialize_str(&str) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_seq(Option<usize>) -> Impossible<(), VariantName>;
        serialize_tuple(usize) -> Impossible<(), VariantName>;
        serialize_tuple_struct(&'static str, usize) -> Impossible<(), VariantName>;
        serialize_map(Option<usize>) -> Impossible<(), VariantName>;
        serialize_struct(&'static str, usize) -> Impossible<(), VariantName>;
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), VariantName> {
        value.serialize(self)
    }
    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), VariantName> {
        value.serialize(self)
    }

    with_variant! {
        serialize_unit_variant() -> ();
        serialize_newtype_variant<T>(&T) -> ();
        serialize_tuple_variant(usize) -> Impossible<(), VariantName>;
        serialize_struct_variant(usize) -> Impossible<(), VariantName>;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::broadcast::{Request, Response};

    #[test]
    fn the_type_is_the_name_of_the_variant() {
        assert_eq!(type_of(&Request::Broadcast { message: 1.into() }), Some("broadcast"));
        assert_eq!(type_of(&Response::BroadcastOk), Some("broadcast_ok"));
        assert_eq!(type_of(&(1, "text")), None);
    }
}
