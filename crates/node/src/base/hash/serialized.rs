//! Hashes a value through its `Serialize` implementation.
//!
//! Digests use this instead of `Hash`, because serde's data model is stable, while `derive(Hash)` may change
//! between Rust versions.
//!
//! The hash covers numbers, strings, variant indices and collection lengths, in order.
//! Field and variant names are not hashed.

use std::fmt::Display;
use std::hash::Hasher;

use serde::ser::{self, Serialize, Serializer};

use super::{HashState, WordHasher, Words};

/// Hashes a value through `Serialize`.
/// The result is the same on every machine and with every version of Rust.
pub fn stable_hash<T: Serialize + ?Sized>(value: &T) -> u64 {
    let mut hasher = WordHasher::default();
    absorb(value, &mut hasher);
    hasher.finish()
}

/// Serializes `value` into `hasher`.
/// If serialization fails, an error marker is hashed after the partial output.
#[inline(always)]
pub fn absorb<T: Serialize + ?Sized, C: HashState>(value: &T, hasher: &mut Words<C>) {
    if value.serialize(HashSerializer(hasher)).is_err() {
        hasher.write_u64(UNSERIALIZABLE);
    }
}

/// Hashed when `Serialize` returns an error.
const UNSERIALIZABLE: u64 = 0x0BAD_5E1A_1121_AB1E;

/// Hashed in place of a skipped field, so that `{a: 1}` and `{b: 1}` get different hashes.
const SKIPPED: u64 = 0x1EF7_0007;

struct HashSerializer<'a, C>(&'a mut Words<C>);

/// Hashes the elements of a sequence or map, then their count.
/// The count comes last because serde may not know it in advance.
struct SeqHasher<'a, C> {
    hasher: &'a mut Words<C>,
    count: u64,
}

/// A serialization error whose message is discarded.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the value cannot be serialized")]
struct Unserializable;

impl ser::Error for Unserializable {
    fn custom<T: Display>(_: T) -> Unserializable {
        Unserializable
    }
}

type HashResult = Result<(), Unserializable>;

/// Generates the integer methods of `Serializer`. Each forwards to the `Hasher` method for the same type.
macro_rules! serialize_integers {
    ($($serialize:ident $write:ident $number:ty),*) => {
        $(#[inline(always)]
        fn $serialize(self, number: $number) -> HashResult {
            self.0.$write(number);
            Ok(())
        })*
    };
}

impl<'a, C: HashState> Serializer for HashSerializer<'a, C> {
    type Ok = ();
    type Error = Unserializable;
    type SerializeSeq = SeqHasher<'a, C>;
    type SerializeTuple = HashSerializer<'a, C>;
    type SerializeTupleStruct = HashSerializer<'a, C>;
    type SerializeTupleVariant = HashSerializer<'a, C>;
    type SerializeMap = SeqHasher<'a, C>;
    type SerializeStruct = HashSerializer<'a, C>;
    type SerializeStructVariant = HashSerializer<'a, C>;

    serialize_integers! { serialize_i8 write_i8 i8, serialize_i16 write_i16 i16, serialize_i32 write_i32 i32, serialize_i64 write_i64 i64,
        serialize_u8 write_u8 u8, serialize_u16 write_u16 u16, serialize_u32 write_u32 u32, serialize_u64 write_u64 u64,
        serialize_i128 write_i128 i128, serialize_u128 write_u128 u128
    }

    /// Returns `false`, so that `Value` and other types choose a form that is quick to hash.
    #[inline(always)]
    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_bool(self, value: bool) -> HashResult {
        self.serialize_u8(value.into())
    }
    fn serialize_char(self, c: char) -> HashResult {
        self.serialize_u32(c.into())
    }
    fn serialize_f32(self, number: f32) -> HashResult {
        self.serialize_u32(number.to_bits())
    }
    fn serialize_f64(self, number: f64) -> HashResult {
        self.serialize_u64(number.to_bits())
    }
    fn serialize_str(self, text: &str) -> HashResult {
        self.serialize_bytes(text.as_bytes())
    }
    fn serialize_bytes(self, bytes: &[u8]) -> HashResult {
        self.0.write(bytes);
        Ok(())
    }
    fn serialize_none(self) -> HashResult {
        self.serialize_u8(0)
    }
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> HashResult {
        self.0.write_u8(1);
        value.serialize(self)
    }
    fn serialize_unit(self) -> HashResult {
        Ok(())
    }
    fn serialize_unit_struct(self, _: &'static str) -> HashResult {
        Ok(())
    }
    #[inline(always)]
    fn serialize_unit_variant(self, _: &'static str, variant: u32, _: &'static str) -> HashResult {
        self.serialize_u32(variant)
    }
    #[inline(always)]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> HashResult {
        value.serialize(self)
    }
    #[inline(always)]
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        variant: u32,
        _: &'static str,
        value: &T,
    ) -> HashResult {
        self.0.write_u32(variant);
        value.serialize(self)
    }
    fn serialize_seq(self, _: Option<usize>) -> Result<SeqHasher<'a, C>, Unserializable> {
        Ok(SeqHasher { hasher: self.0, count: 0 })
    }
    fn serialize_tuple(self, _: usize) -> Result<Self, Unserializable> {
        Ok(self)
    }
    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Self, Unserializable> {
        Ok(self)
    }
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        variant: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, Unserializable> {
        self.0.write_u32(variant);
        Ok(self)
    }
    fn serialize_map(self, _: Option<usize>) -> Result<SeqHasher<'a, C>, Unserializable> {
        Ok(SeqHasher { hasher: self.0, count: 0 })
    }
    #[inline(always)]
    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Self, Unserializable> {
        Ok(self)
    }
    #[inline(always)]
    fn serialize_struct_variant(
        self,
        _: &'static str,
        variant: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Self, Unserializable> {
        self.0.write_u32(variant);
        Ok(self)
    }
    fn collect_str<T: Display + ?Sized>(self, text: &T) -> HashResult {
        self.serialize_str(&text.to_string())
    }
}

impl<C: HashState> SeqHasher<'_, C> {
    fn hash_element<T: Serialize + ?Sized>(&mut self, element: &T) -> HashResult {
        self.count += 1;
        element.serialize(HashSerializer(self.hasher))
    }

    /// Hashes the element count as a length suffix, so that `([1], [2])` and `([1, 2], [])` differ.
    fn finish(self) -> HashResult {
        self.hasher.write_u64(self.count);
        Ok(())
    }
}

impl<C: HashState> ser::SerializeSeq for SeqHasher<'_, C> {
    type Ok = ();
    type Error = Unserializable;
    fn serialize_element<T: Serialize + ?Sized>(&mut self, element: &T) -> HashResult {
        self.hash_element(element)
    }
    fn end(self) -> HashResult {
        self.finish()
    }
}

impl<C: HashState> ser::SerializeMap for SeqHasher<'_, C> {
    type Ok = ();
    type Error = Unserializable;
    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> HashResult {
        self.hash_element(key)
    }
    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> HashResult {
        self.hash_element(value)
    }
    fn end(self) -> HashResult {
        self.finish()
    }
}

/// Implements serde's traits for structs, tuples and variants.
/// The type fixes the field count, so no length is hashed.
macro_rules! impl_fixed_size {
    ($($compound_trait:ident $serialize:ident ($($name:ty)?) { $($skip:item)? })*) => {
        $(impl<C: HashState> ser::$compound_trait for HashSerializer<'_, C> {
            type Ok = ();
            type Error = Unserializable;
            #[inline(always)]
            fn $serialize<T: Serialize + ?Sized>(&mut self, $(_: $name,)? field: &T) -> HashResult {
                field.serialize(HashSerializer(self.0))
            }
            #[inline(always)]
            fn end(self) -> HashResult {
                Ok(())
            }
            $($skip)?
        })*
    };
}

impl_fixed_size! { SerializeTuple serialize_element () {}
    SerializeTupleStruct serialize_field () {}
    SerializeTupleVariant serialize_field () {}
    SerializeStruct serialize_field (&'static str) {
        fn skip_field(&mut self, _: &'static str) -> HashResult { self.0.write_u64(SKIPPED); Ok(()) }
    }
    SerializeStructVariant serialize_field (&'static str) {
        fn skip_field(&mut self, _: &'static str) -> HashResult { self.0.write_u64(SKIPPED); Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    enum Message {
        Ack,
        Tell {
            to: Option<u32>,
            values: Vec<u64>,
            #[serde(skip_serializing_if = "String::is_empty")]
            text: String,
            last: u8,
        },
        Pair(Box<(i8, bool)>, BTreeMap<u8, char>),
        Ratio(f64),
    }

    fn tell(text: &str, last: u8) -> Message {
        Message::Tell { to: Some(3), values: vec![1, 2, 3], text: text.to_owned(), last }
    }

    /// One value of each kind that a message may contain.
    #[test]
    fn golden_hashes_hold_in_every_version() {
        let pair = Message::Pair(Box::new((-1, true)), [(1, 'a'), (2, 'b')].into());
        let messages = [Message::Ack, tell("rumour", 0), pair, Message::Ratio(0.5)];
        expect_test::expect!["[ce08772110085e0c, dd05af59bebabb93, dd8d97db3d37a403, 2c47db69e216a6f9]"]
            .assert_eq(&format!("{:016x?}", messages.map(|message| stable_hash(&message))));
    }

    #[test]
    fn values_that_differ_in_one_part_have_different_hashes() {
        let hashes = [
            stable_hash(&tell("", 0)),
            stable_hash(&tell("", 1)),
            stable_hash(&tell("\0", 0)),
            stable_hash(&(vec![1, 2], vec![3])),
            stable_hash(&(vec![1], vec![2, 3])),
            stable_hash(&(Some(1), None::<u8>)),
            stable_hash(&(None::<u8>, Some(1))),
        ];

        let distinct: std::collections::BTreeSet<u64> = hashes.into_iter().collect();
        assert_eq!(distinct.len(), hashes.len());
    }

    #[test]
    fn a_value_that_cannot_be_serialized_has_a_hash() {
        struct FailsToSerialize;
        impl Serialize for FailsToSerialize {
            fn serialize<S: Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
                Err(ser::Error::custom("broken"))
            }
        }
        assert_ne!(stable_hash(&FailsToSerialize), stable_hash(&()));
    }
}
