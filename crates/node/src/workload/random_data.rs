//! Draws a small random value of any type that can be deserialized: a deserializer that answers each question
//! with a random number.
//!
//! Seeds of users' tests depend on the order and the ranges of these draws.

use std::cell::Cell;

use serde::de::value::U32Deserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error as _, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};
use serde_json::{Error, Result};

use crate::base::rng::Stream;

/// Number of different numbers, and of different strings, unless a scenario has another.
const USUAL_KEY_COUNT: u64 = 8;
const LETTER_COUNT: u64 = 26;
/// Maximum number of elements of a list or a map.
const MAX_ELEMENTS: u64 = 3;
/// Maximum number of fields, elements and variants in a value. It ends the draw of a recursive type.
const MAX_PARTS: u32 = 200;
/// Maximum number of draws for one value. A type may reject some, as `NonZeroU8` does.
const MAX_ATTEMPTS: usize = 100;

thread_local! {
    /// `Update::draw` has no parameter for it.
    static KEY_COUNT: Cell<u64> = const { Cell::new(USUAL_KEY_COUNT) };
}

/// Calls `work`, in which updates have up to so many different numbers and strings.
pub fn with_key_count<T>(count: u32, work: impl FnOnce() -> T) -> T {
    struct Guard(u64);

    impl Drop for Guard {
        fn drop(&mut self) {
            KEY_COUNT.set(self.0);
        }
    }

    let _guard = Guard(KEY_COUNT.replace(count.into()));
    work()
}

/// Draws a value. A type that rejects those of the present range gets the usual one.
pub(super) fn draw<T: DeserializeOwned>(rng: &mut Stream) -> Result<T> {
    draw_among(KEY_COUNT.get(), rng).or_else(|_| draw_among(USUAL_KEY_COUNT, rng))
}

/// The error is that of the last attempt.
fn draw_among<T: DeserializeOwned>(key_count: u64, rng: &mut Stream) -> Result<T> {
    let mut attempts = 0;
    loop {
        let result = T::deserialize(&mut RandomData { rng, key_count, parts_left: MAX_PARTS });
        attempts += 1;
        if result.is_ok() || attempts == MAX_ATTEMPTS {
            return result;
        }
    }
}

struct RandomData<'a> {
    rng: &'a mut Stream,
    key_count: u64,
    parts_left: u32,
}

impl RandomData<'_> {
    /// Draws a number of a type with so many bits.
    fn unsigned(&mut self, bit_count: u32) -> u64 {
        self.rng.below(self.key_count.min(1 << bit_count))
    }

    fn signed(&mut self, bit_count: u32) -> i64 {
        self.unsigned(bit_count) as i64 - self.key_count.min(1 << bit_count) as i64 / 2
    }

    /// Draws one of the first words in the order "a" to "z", "aa", "ba" and so on.
    fn word(&mut self, count: u64) -> String {
        let mut word = String::new();
        let mut rest = Some(self.rng.below(count));
        while let Some(number) = rest {
            word.push(char::from(b'a' + (number % LETTER_COUNT) as u8));
            rest = (number / LETTER_COUNT).checked_sub(1);
        }
        word
    }

    fn length(&mut self) -> usize {
        self.rng.below(MAX_ELEMENTS + 1) as usize
    }

    /// Counts a part of the value, and returns its deserializer.
    fn part(&mut self) -> Result<&mut Self> {
        self.parts_left = self.parts_left.checked_sub(1).ok_or_else(|| Error::custom("it is too large"))?;
        Ok(self)
    }
}

/// Implements methods of `Deserializer` by another one.
macro_rules! forward {
    ($($method:ident)* => $target:ident) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.$target(visitor)
        }
    )*};
}

/// Implements the methods for the integers with so many bits.
macro_rules! integers {
    ($($unsigned:ident $signed:ident $bit_count:literal),*) => {$(
        fn $unsigned<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.visit_u64(self.unsigned($bit_count))
        }

        fn $signed<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.visit_i64(self.signed($bit_count))
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut RandomData<'_> {
    type Error = Error;

    integers!(deserialize_u8 deserialize_i8 8, deserialize_u16 deserialize_i16 16, deserialize_u32 deserialize_i32 32);
    forward!(deserialize_any deserialize_ignored_any deserialize_identifier => deserialize_u32);
    forward!(deserialize_u64 deserialize_u128 => deserialize_u32);
    forward!(deserialize_i64 deserialize_i128 deserialize_f32 deserialize_f64 => deserialize_i32);
    forward!(deserialize_str => deserialize_string);
    forward!(deserialize_bytes => deserialize_byte_buf);

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_bool(self.rng.below(2) == 1)
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_string(self.word(self.key_count.min(LETTER_COUNT)))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_string(self.word(self.key_count))
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_byte_buf(self.word(self.key_count).into_bytes())
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.rng.below(2) == 0 { visitor.visit_none() } else { visitor.visit_some(self.part()?) }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value> {
        // Such a name asks serde_json for raw JSON, as `Value` does.
        if name.starts_with('$') {
            let number = serde_json::Value::from(self.rng.below(self.key_count));
            return number.deserialize_newtype_struct(name, visitor);
        }
        visitor.visit_newtype_struct(self.part()?)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements { left: self.length(), data: self })
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(Elements { left: self.length(), data: self })
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        visitor.visit_seq(Elements { left: length, data: self })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let index = self.rng.below(variants.len().max(1) as u64) as u32;
        visitor.visit_enum(Variant { index, data: self.part()? })
    }
}

/// The remaining elements of a list, entries of a map or fields of a struct.
struct Elements<'a, 'b> {
    left: usize,
    data: &'a mut RandomData<'b>,
}

impl<'de> SeqAccess<'de> for Elements<'_, '_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(self.data.part()?).map(Some)
    }
}

impl<'de> MapAccess<'de> for Elements<'_, '_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        seed.deserialize(&mut *self.data)
    }
}

/// The variant of an enum that was drawn.
struct Variant<'a, 'b> {
    index: u32,
    data: &'a mut RandomData<'b>,
}

impl<'de> EnumAccess<'de> for Variant<'_, '_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self)> {
        Ok((seed.deserialize(U32Deserializer::<Error>::new(self.index))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        seed.deserialize(self.data)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        self.data.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        self.data.deserialize_tuple(fields.len(), visitor)
    }
}
