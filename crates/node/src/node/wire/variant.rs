//! Reads a request or a message whose type is known only at run time.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{EnumAccess, VariantAccess as _, Visitor};
use serde::{Deserialize, Deserializer};

/// Returns the name of a variant, and its fields.
pub fn read_variant<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<(String, T), D::Error> {
    deserializer.deserialize_enum("Variant", &[], VariantVisitor(PhantomData))
}

struct VariantVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for VariantVisitor<T> {
    type Value = (String, T);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with a type")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<(String, T), A::Error> {
        let (name, variant) = data.variant()?;
        Ok((name, variant.newtype_variant()?))
    }
}
