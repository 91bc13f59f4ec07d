//! Lets null switch off any optional key, whatever its type.
//!
//! A deserializer must announce a key before it learns whether the key's type has a null, as an `Option`
//! does. So the value is read as it is written, and read again without each null that a type refuses.

use std::borrow::Cow;

use super::error::Cause;
use super::{Item, ItemKind, ScenarioError};

/// Maximum number of times that a value is read again. The same key in all entries of a list counts once.
const MAX_RETRIES: usize = 200;

/// A value without the nulls that were refused so far.
pub(super) struct WithoutNulls<'a> {
    item: Cow<'a, Item>,
    /// The errors about the removed nulls.
    refusals: Vec<ScenarioError>,
}

impl<'a> WithoutNulls<'a> {
    pub(super) fn new(item: &'a Item) -> WithoutNulls<'a> {
        WithoutNulls { item: Cow::Borrowed(item), refusals: Vec::new() }
    }

    pub(super) fn item(&self) -> &Item {
        &self.item
    }

    /// Removes the null that caused `error`, and returns `Ok` so that the caller reads the value again.
    /// Returns the error to report if `error` has another cause, if no null is found at its path, or if
    /// `MAX_RETRIES` is reached.
    pub(super) fn remove_refused(&mut self, error: ScenarioError) -> Result<(), ScenarioError> {
        match *error.cause {
            Cause::RefusedNull if self.refusals.len() < MAX_RETRIES => {
                let keys: Vec<&str> = error.path.split('.').collect();
                if remove_nulls(self.item.to_mut(), &keys) == 0 {
                    return Err(error);
                }
                self.refusals.push(error);
                Ok(())
            }
            // A required key may be missing only because its null was removed earlier. Then report the error
            // about that null, which describes what the user wrote.
            Cause::MissingKey(key) => {
                let path =
                    if error.path.is_empty() { key.to_owned() } else { format!("{}.{key}", error.path) };
                let refusal = self.refusals.iter().find(|refusal| refusal.path == path);
                Err(refusal.cloned().unwrap_or(error))
            }
            Cause::RefusedNull
            | Cause::UnknownKey
            | Cause::MissingVariant
            | Cause::UnknownVariant
            | Cause::Other => Err(error),
        }
    }
}

/// Removes the nulls at a path, and returns their number.
/// An index in the path stands for all entries of its list.
fn remove_nulls(item: &mut Item, keys: &[&str]) -> usize {
    let [key, deeper_keys @ ..] = keys else { return 0 };
    match &mut item.kind {
        ItemKind::List(items) => items.iter_mut().map(|item| remove_nulls(item, deeper_keys)).sum(),
        ItemKind::Object(fields) => match fields.iter().position(|(name, _)| name == key) {
            Some(index) if deeper_keys.is_empty() && fields[index].1.is_null() => {
                fields.remove(index);
                1
            }
            Some(index) => remove_nulls(&mut fields[index].1, deeper_keys),
            None => 0,
        },
        ItemKind::Null | ItemKind::Bool(_) | ItemKind::Number(_) | ItemKind::Text(_) => 0,
    }
}
