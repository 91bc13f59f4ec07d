//! Advice for the content of an enum variant that is written without the variant's name, such as
//! `{ "min": "5ms", "max": "50ms" }` for a uniform distribution.
//!
//! This module knows no enum. It tries each allowed name, and suggests those with which the object is valid.

use super::error::Cause;
use super::{Item, ItemKind, ScenarioError};

/// Adds the correct form to an error about an object that names no variant. Other errors stay as they are.
/// `find_error` reads a changed copy of `root`.
pub(super) fn suggest_variant(
    root: &Item,
    mut error: ScenarioError,
    find_error: &dyn Fn(&Item) -> Option<ScenarioError>,
) -> ScenarioError {
    let path = match *error.cause {
        Cause::MissingVariant => &error.path,
        Cause::UnknownVariant => error.path.rsplit_once('.').map_or("", |(parent, _)| parent),
        Cause::RefusedNull | Cause::MissingKey(_) | Cause::UnknownKey | Cause::Other => return error,
    };
    let Some(object) = root.find(path) else { return error };
    let keys: Vec<&str> = path.split_terminator('.').collect();

    let mut forms = Vec::new();
    for name in &error.allowed {
        let variant = wrap_in_variant(object, name);
        let mut changed = root.clone();
        if changed.set_path(&keys, variant.clone()).is_ok()
            && find_error(&changed).is_none_or(|next| !is_below(&next.path, &keys))
        {
            forms.push(variant.json());
        }
    }

    if !forms.is_empty() {
        error.text =
            format!("these settings must be inside the name of their kind; write {}", forms.join(" or "));
        error.path = path.to_owned();
    }
    error
}

/// Returns `{ name: object }`. A field that only states the name, such as `"type": "uniform"`, is left out.
fn wrap_in_variant(object: &Item, name: &str) -> Item {
    let mut content = object.clone();
    if let ItemKind::Object(fields) = &mut content.kind {
        fields.retain(|(_, item)| !matches!(&item.kind, ItemKind::Text(text) if text == name));
    }
    Item { origin: object.origin.clone(), kind: ItemKind::Object(vec![(name.to_owned(), content)]) }
}

/// Returns whether a dotted path begins with these keys.
fn is_below(path: &str, keys: &[&str]) -> bool {
    path.split('.').collect::<Vec<_>>().starts_with(keys)
}
