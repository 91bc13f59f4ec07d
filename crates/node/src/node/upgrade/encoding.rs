//! How data passes from one version of a node to the other. This module knows no node.

use std::any::Any;
use std::error::Error;

use crate::node::Data;
use crate::node::stored_state::{read_state, write_state};
use crate::node::wire::{decode, encoded, type_of};

/// The form in which the two versions of an [`Upgrade`](super::Upgrade) exchange and store their data.
///
/// ```ignore
/// struct Postcard;
///
/// impl Encoding for Postcard {
///     fn convert<T: Data>(value: &impl Data) -> Result<T, Box<dyn Error>> {
///         Ok(postcard::from_bytes(&postcard::to_stdvec(value)?)?)
///     }
/// }
/// ```
pub trait Encoding: 'static {
    /// Encodes a message, a request or a response of one version, and decodes it as one of the other.
    ///
    /// # Errors
    /// If the other version cannot read it.
    fn convert<T: Data>(value: &impl Data) -> Result<T, Box<dyn Error>>;

    /// Does the same for a durable state. By default that has the encoding of messages.
    ///
    /// # Errors
    /// If the other version cannot read it.
    fn convert_state<T: Data + Default>(state: &impl Data) -> Result<T, Box<dyn Error>> {
        Self::convert(state)
    }
}

/// The encoding of served nodes. A stored field that the reader lacks is an error, as it is for them.
#[derive(Debug)]
#[non_exhaustive]
pub struct Json;

impl Encoding for Json {
    fn convert<T: Data>(value: &impl Data) -> Result<T, Box<dyn Error>> {
        let body = encoded(value).map_err(|error| error.to_string())?;
        Ok(decode(type_of(value).unwrap_or_default(), &body).map_err(|error| error.to_string())?)
    }

    fn convert_state<T: Data + Default>(state: &impl Data) -> Result<T, Box<dyn Error>> {
        Ok(read_state(&write_state(state)?.json)?)
    }
}

/// Returns a value as a `T` if that is its type, and otherwise what `convert` makes of it.
pub(super) fn cast_or<S: 'static, T: 'static, E>(
    value: S,
    convert: impl FnOnce(&S) -> Result<T, E>,
) -> Result<T, E> {
    // `Any` only lends a value, so it is moved out of an `Option`.
    let mut slot = Some(value);
    match (&mut slot as &mut dyn Any).downcast_mut::<Option<T>>().and_then(Option::take) {
        Some(same) => Ok(same),
        None => convert(&slot.expect("a value of another type stays in its slot")),
    }
}
