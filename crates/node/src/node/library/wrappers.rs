//! Wrappers that make [`Data`](crate::node::Data) of a library's own types, for messages and durable state.
//!
//! Both take the `type` of a message from the start of its `Debug` text, and format no more of it unless the
//! message is hashed or shown.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Write as _};
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::{Mutex, PoisonError};

use serde::de::{self, DeserializeOwned, EnumAccess, IgnoredAny, VariantAccess as _, Visitor};
use serde::ser::SerializeStructVariant as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value as Json;

use crate::base::hash::hash_of;
use crate::base::value::{contains_identity, feed_unreadable};

/// Why a node with an [`Opaque`] cannot be served.
pub(crate) const NOT_SERVABLE: &str = "an `Opaque` exists only in simulations; use `Portable` if its content \
    implements serde's traits, or else encode it in a `Packet`";

/// Markers in hashes, outside the range of `Value::identity`: of content that cannot be parsed, and of
/// content that may change without a change of its hash.
const OPAQUE: i128 = 3 << 64;
const INEXACT: i128 = 4 << 64;

/// A message or a durable state of any type that is `Clone + Debug`. Reports show its `Debug` text.
///
/// ```
/// use rumormill_node::library::Opaque;
///
/// #[derive(Clone, Debug)]
/// enum Message {
///     Vote { term: u64 },
/// }
///
/// // The node has `type Message = Opaque<Message>`.
/// let Opaque(Message::Vote { term }) = Opaque(Message::Vote { term: 7 });
/// ```
///
/// It cannot be parsed, so it works only in simulations, and not with
/// [`FilesOnSync`](crate::node::Durability::FilesOnSync). [`Portable`] has neither limit. The text is part
/// of a run's digest, so it must not contain a memory address.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Opaque<T>(pub T);

/// Like [`Opaque`], for a type that also implements serde's traits in any form. A node with it can be served.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Portable<T>(pub T);

macro_rules! impl_transparency {
    ($($wrapper:ident),*) => {$(
        impl<T: Debug> Debug for $wrapper<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl<T> Deref for $wrapper<T> {
            type Target = T;

            fn deref(&self) -> &T {
                &self.0
            }
        }

        impl<T> DerefMut for $wrapper<T> {
            fn deref_mut(&mut self) -> &mut T {
                &mut self.0
            }
        }
    )*};
}

impl_transparency!(Opaque, Portable);

impl<T: Debug> Hash for Opaque<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_i128(OPAQUE);
        state.write_i128(INEXACT);
        feed_unreadable(state);
        format!("{self:?}").hash(state);
    }
}

impl<T: Debug> Serialize for Opaque<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct_variant("Opaque", 0, find_name(self), 1)?;
        fields.serialize_field("rust_debug", &format_args!("{self:?}"))?;
        fields.end()
    }
}

impl<'de, T> Deserialize<'de> for Opaque<T> {
    fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Opaque<T>, D::Error> {
        Err(de::Error::custom(NOT_SERVABLE))
    }
}

impl<T: Serialize> Hash for Portable<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_i128(INEXACT);
        feed_unreadable(state);
        // Content without a form in JSON is refused when it is sent or stored.
        serde_json::to_value(&self.0).ok().map(|json| hash_in_any_order(&json)).hash(state);
    }
}

/// Hashes JSON regardless of the order of fields and items, which parsing changes for a `HashSet`.
fn hash_in_any_order(json: &Json) -> u64 {
    let mut sum = 0_u64;
    match json {
        Json::Array(items) => {
            for item in items {
                sum = sum.wrapping_add(hash_in_any_order(item));
            }
        }
        Json::Object(fields) => {
            for (key, value) in fields {
                sum = sum.wrapping_add(hash_of(&(key, hash_in_any_order(value))));
            }
        }
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => return hash_of(&json.to_string()),
    }
    hash_of(&sum)
}

impl<T: Debug + Serialize> Serialize for Portable<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct_variant("Portable", 0, find_name(self), 1)?;
        fields.serialize_field("value", &self.0)?;
        fields.end()
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Portable<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Portable<T>, D::Error> {
        deserializer.deserialize_enum("Portable", &[], PortableVisitor(None))
    }
}

/// A parser of an enum whose variant has any name, and the field `value`.
struct PortableVisitor<T>(Option<T>);

impl<'de, T: DeserializeOwned> Visitor<'de> for PortableVisitor<T> {
    type Value = Portable<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a variant with the field `value`")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Portable<T>, A::Error> {
        #[derive(Deserialize)]
        struct Fields<T> {
            value: T,
        }
        let (IgnoredAny, variant) = data.variant()?;
        variant.newtype_variant().map(|Fields { value }| Portable(value))
    }
}

/// Returns whether data contains an [`Opaque`], and so is not meant to leave the simulator.
pub fn has_opaque_parts(data: &impl Hash) -> bool {
    contains_identity(data, OPAQUE)
}

/// Returns whether data may change without a change of its hash.
pub(crate) fn has_inexact_hash(data: &impl Hash) -> bool {
    contains_identity(data, INEXACT)
}

/// Returns the name of the variant or the struct with which a `Debug` text begins, or else "message".
fn find_name(content: &dyn Debug) -> &'static str {
    /// serde wants names that live forever. There is one for each variant of the program.
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

    let mut reader = NameReader(String::new());
    // The reader stops the formatting with an error, once it has the name.
    _ = write!(reader, "{content:?}");
    let NameReader(name) = reader;
    if !name.starts_with(|c: char| c.is_ascii_uppercase()) {
        return "message";
    }

    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name.as_str()) {
        return known;
    }

    let name = name.leak();
    names.insert(name);
    name
}

/// The first word of a text, after the parentheses of tuples.
struct NameReader(String);

impl fmt::Write for NameReader {
    /// Appends the characters of the name, and skips any `(` before it.
    /// Returns an error at the first other character, which stops the formatting.
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            if character.is_ascii_alphanumeric() || character == '_' {
                self.0.push(character);
            } else if character != '(' || !self.0.is_empty() {
                return Err(fmt::Error);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::data_folder::encode_state;
    use crate::node::wire::{check_round_trip, encoded, type_of};

    #[derive(Clone, Debug, Serialize, Deserialize)]
    enum Message {
        Vote(u64, bool),
        Stop,
    }

    #[test]
    fn the_type_of_a_message_is_the_name_of_its_variant() {
        let vote = Opaque(Message::Vote(7, true));
        assert_eq!(encoded(&vote).unwrap(), r#"{"type": "Vote", "rust_debug": "Vote(7, true)"}"#);
        assert_eq!(type_of(&Opaque((Message::Stop, 1))), Some("Stop"));
        assert_eq!(type_of(&Portable(Message::Stop)), Some("Stop"));
        assert_eq!(type_of(&Opaque("Text")), Some("message"));
        assert_ne!(hash_of(&vote), hash_of(&Opaque(Message::Vote(7, false))));
    }

    #[test]
    fn finding_the_type_formats_no_field() {
        #[derive(Debug)]
        struct Append(Expensive);
        struct Expensive;
        impl Debug for Expensive {
            fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
                panic!("the field is formatted")
            }
        }
        assert_eq!(type_of(&Opaque(Append(Expensive))), Some("Append"));
    }

    #[test]
    fn only_portable_content_can_be_sent_and_stored() {
        let body = check_round_trip(&Portable(Message::Vote(7, true))).unwrap();
        assert_eq!(body, r#"{"type": "Vote", "value": {"Vote": [7, true]}}"#);
        encode_state(&Portable(Message::Stop)).unwrap();

        assert!(check_round_trip(&Opaque(1)).unwrap_err().to_string().contains("use `Portable`"));
        assert!(encode_state(&Opaque(1)).unwrap_err().to_string().contains("use `Portable`"));
    }

    #[test]
    #[expect(clippy::disallowed_types, reason = "libraries use it")]
    fn portable_content_may_change_its_order_when_it_is_parsed() {
        let set = Portable((0..100).collect::<std::collections::HashSet<u32>>());
        check_round_trip(&set).unwrap();
        encode_state(&set).unwrap();
    }
}
